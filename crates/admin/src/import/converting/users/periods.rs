//! Turns the start and end dates of a row into the period of the memberships that it adds.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::{parse_ahead, parse_until};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::place::Bounds;

use super::Findings;
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::users::UserImport;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::{END_DATE, START_DATE};
use crate::import::recognising::dates::{DateOrder, DateParser};

/// Sets the period of each row that names a group.
pub(super) fn resolve(rows: &mut [UserImport], now: Tick, findings: &mut Findings<'_>) {
    let layout = findings.layout;
    let texts = rows.iter().flat_map(|row| [row.start.as_deref(), row.end.as_deref()]).flatten();
    let parser = DateParser::new(texts, layout.users.date_order, layout.syntax);
    if let Some(order) = parser.inferred {
        let first = if order == DateOrder::Dmy { "day" } else { "month" };
        findings.notes.assumed.push(format!("dates are read with the {first} first"));
    }

    for row in rows {
        if row.group_cells.is_empty() {
            if row.has_dates() {
                findings.note(UserNote::DatesUnused, row);
            }
            continue;
        }
        match period(row, &parser, now) {
            Ok(period) => row.period = period,
            Err(error) => findings.errors.push(error),
        }
    }
}

/// Includes both days, in UTC. A start that has passed is dropped, so that the users who already
/// work join a group in one change.
fn period(row: &UserImport, parser: &DateParser, now: Tick) -> Result<Bounds, RowError> {
    let invalid = |column: &str, message: String| {
        RowError::new(row.line, column, RowErrorCode::InvalidValue, message)
    };
    let parse = |column: &str, text: Option<&str>| {
        text.map(|text| parser.parse(text)).transpose().map_err(|message| invalid(column, message))
    };
    let start = parse(START_DATE, row.start.as_deref())?;
    let end = parse(END_DATE, row.end.as_deref())?;

    if let Some((start, end)) = start.zip(end)
        && end < start
    {
        let text = abbreviate(row.end.as_deref().unwrap_or_default());
        let message = format!("`{text}` is before the start date, {start}: correct one of them");
        return Err(invalid(END_DATE, message));
    }

    // Only a day before 1970 fails to convert.
    let start = start.map(|day| parse_ahead(&day.to_string()).map_or(Tick(0), |at| at.from(now)));
    let end = end.map(|day| parse_until(&day.to_string()).map_or(Tick(0), |at| at.from(now)));
    Ok(Bounds { not_before: start.filter(|start| *start > now), not_after: end })
}

/// What a row does about one of its groups.
pub(super) enum Membership {
    Add,
    /// The note says why the user does not get the row's period.
    Skip(Option<UserNote>),
}

/// An import changes no membership, except that a row with future dates renews an expired one.
pub(super) fn compare(wanted: Bounds, held: Option<Bounds>, now: Tick) -> Membership {
    let has_ended = |period: Bounds| period.not_after.is_some_and(|end| end <= now);
    let differs = |wanted: Option<Tick>, held: Option<Tick>| wanted.is_some() && wanted != held;

    match held {
        Some(_) if wanted.is_always() => Membership::Skip(None),
        Some(held) if !has_ended(held) => {
            let has_other_dates = differs(wanted.not_before, held.not_before)
                || differs(wanted.not_after, held.not_after);
            Membership::Skip(has_other_dates.then_some(UserNote::PeriodKept))
        }
        _ if has_ended(wanted) => Membership::Skip(Some(UserNote::PeriodOver)),
        _ => Membership::Add,
    }
}

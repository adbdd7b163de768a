//! Reads the weekly opening hours from a store file. A blank cell changes nothing, because removing
//! a store's own hours can grant access.

mod notation;
#[cfg(test)]
mod tests;
mod tokens;
mod week;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bailiwick_policy::command::{Command, StoreRow};
use bailiwick_policy::condition::Window;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::HOURS_WINDOWS_MAX;
use bailiwick_policy::model::hours::{Hours, Opening, WrittenOpening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::{Delta, Meta, Object};
use bailiwick_policy::place::Place;

use self::week::Week;
use super::notes::Notes;
use crate::backend::Reader;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::reading::table::{Record, Table};
use crate::import::recognising::columns::{DAILY_HOURS, WEEKLY_HOURS};

/// The cell of a store that never opens.
const CLOSED: &str = "closed";
/// The cell of a store without weekly hours of its own.
const INHERIT: &str = "inherit";
/// The size is fixed, so that an import that has already changed some hours has fewer batches, and
/// is not resumed at the wrong store.
const BATCH_STORES: usize = 200;
/// How many different remarks about the cells become warnings.
const REMARKS_LISTED: usize = 20;

/// The hours in a store file.
#[derive(Clone, Debug, Default)]
pub(super) struct StoreHours {
    wanted: Vec<(StoreCode, RowHours)>,
    changes: Vec<Delta>,
}

#[derive(Clone, Debug)]
struct RowHours {
    /// `None` for a store that inherits its hours.
    opening: Option<Opening>,
    /// The row's error, unless it repeats the stored hours.
    ambiguity: Option<RowError>,
}

/// What is noticed in the cells of one row.
#[derive(Default)]
struct Findings {
    /// What is not kept, or was assumed.
    remarks: Vec<String>,
    /// Why the hours are not acceptable as new ones.
    ambiguity: Option<String>,
}

impl StoreHours {
    /// Finds the hours that differ from the stored ones. Only those are sent, so that importing an
    /// export does not require an owner.
    pub async fn compare(
        &mut self,
        reader: &impl Reader,
        org: &OrgCode,
        errors: &mut Vec<RowError>,
    ) -> Result<(), ImportError> {
        if self.wanted.is_empty() {
            return Ok(());
        }
        let stored = reader.hours(org).await?;
        let stored = weekly_by_store(&stored);

        for (store, RowHours { opening, ambiguity }) in std::mem::take(&mut self.wanted) {
            let before = stored.get(&store).copied();
            if before.map(|hours| &hours.opening) == opening.as_ref() {
                continue;
            }
            errors.extend(ambiguity);

            let place = Place::Store(store);
            let meta = Meta::default();
            let after = opening.map(|opening| Hours { org: org.clone(), place, opening, meta });
            let before = before.cloned().map(Object::from);
            self.changes.push(Delta { before, after: after.map(Object::from) });
        }
        Ok(())
    }

    /// The commands that change the hours, once the stores exist.
    pub fn commands(&self, org: &OrgCode) -> Vec<Command> {
        let batches = self.changes.chunks(BATCH_STORES).map(<[Delta]>::to_vec);
        batches
            .map(|changes| Mutation::Apply { org: org.clone(), changes }.into_command())
            .collect()
    }
}

/// Reads the hours of the stores, which are on these lines.
pub(super) fn read(
    table: &Table,
    stores: &[StoreRow],
    lines: &[u64],
    errors: &mut Vec<RowError>,
    notes: &mut Notes,
) -> StoreHours {
    let mut by_line = HashMap::new();
    let mut first_rows = HashMap::new();
    let mut remarks: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for record in &table.records {
        let code = table.cell(record, "code");
        let cells = Cells::of(table, record);
        let mut report = |column: &str, kind, message: String| {
            errors.push(RowError::new(record.line, column, kind, message));
        };

        let (line, first) =
            *first_rows.entry(code.to_ascii_lowercase()).or_insert((record.line, cells));
        if !code.is_empty() && first != cells {
            let message = format!("duplicate `{}`: line {line} has other hours", abbreviate(code));
            report("code", RowErrorCode::ConflictingRows, message);
        }
        if cells == Cells::default() {
            continue;
        }

        let mut found = Findings::default();
        match cells.parse(&mut found) {
            Ok(opening) => {
                let column = if cells.week.is_empty() { "row" } else { WEEKLY_HOURS };
                let ambiguity = found.ambiguity.map(|message| {
                    RowError::new(record.line, column, RowErrorCode::InvalidValue, message)
                });
                by_line.insert(record.line, RowHours { opening, ambiguity });
            }
            Err((column, message)) => report(column, RowErrorCode::InvalidValue, message),
        }
        for remark in BTreeSet::from_iter(found.remarks) {
            remarks.entry(remark).or_default().push(record.line);
        }
    }
    notes.warnings.extend(describe_remarks(remarks));

    let mut hours = StoreHours::default();
    for (store, line) in stores.iter().zip(lines) {
        hours.wanted.extend(by_line.remove(line).map(|row| (store.code.clone(), row)));
    }
    hours
}

/// The weekly hours that are set on stores themselves.
pub(crate) fn weekly_by_store(all: &[Hours]) -> HashMap<&StoreCode, &Hours> {
    let own = all.iter().filter_map(|hours| match (&hours.place, &hours.opening) {
        (Place::Store(store), Opening::Weekly(_)) => Some((store, hours)),
        _other => None,
    });
    own.collect()
}

/// The cell of a store with these weekly hours.
pub(crate) fn format_cell(hours: Option<&Hours>) -> String {
    match hours.map(|hours| &hours.opening) {
        Some(Opening::Weekly(windows)) if windows.is_empty() => CLOSED.to_owned(),
        Some(weekly @ Opening::Weekly(_)) => weekly.written().join("; "),
        Some(Opening::Dated { .. }) | None => INHERIT.to_owned(),
    }
}

/// The cells of one row that hold hours.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
struct Cells<'a> {
    week: &'a str,
    days: [&'a str; 7],
}

impl<'a> Cells<'a> {
    fn of(table: &'a Table, record: &'a Record) -> Self {
        let cell = |column| table.cell(record, column);
        Self { week: cell(WEEKLY_HOURS), days: DAILY_HOURS.map(cell) }
    }

    /// Returns `None` for a store that inherits its hours, or an error with its column.
    fn parse(&self, found: &mut Findings) -> Result<Option<Opening>, (&'static str, String)> {
        let in_week = |message| (WEEKLY_HOURS, message);
        let has_days = self.days.iter().any(|cell| !cell.is_empty());

        let windows = match self.week {
            "" => parse_days(self.days, found)?,
            _ if has_days => {
                let message = "the row also has hours for single days: import only one of the two";
                return Err(in_week(message.to_owned()));
            }
            week if week.eq_ignore_ascii_case(INHERIT) => return Ok(None),
            week => parse_week(week, found).map_err(in_week)?,
        };

        if windows.len() > HOURS_WINDOWS_MAX {
            let count = windows.len();
            return Err(in_week(format!(
                "the hours have {count} windows: list at most {HOURS_WINDOWS_MAX}"
            )));
        }
        Ok(Some(Opening::Weekly(windows)))
    }
}

fn parse_week(cell: &str, found: &mut Findings) -> Result<Vec<Window>, String> {
    match parse_exported_form(cell) {
        Some(WrittenOpening { opening: Opening::Weekly(windows), ambiguity }) => {
            notation::check_times(cell, found);
            found.ambiguity = ambiguity.map(|window| window.cause);
            Ok(windows)
        }
        Some(_) | None => notation::parse_week(cell, found)?.windows(),
    }
}

fn parse_days(
    cells: [&str; 7],
    found: &mut Findings,
) -> Result<Vec<Window>, (&'static str, String)> {
    let mut week = Week::default();
    for (day, (column, cell)) in DAILY_HOURS.into_iter().zip(cells).enumerate() {
        if cell.is_empty() {
            let remark =
                format!("{column} is blank or missing, so the store is closed on that day");
            found.remarks.push(remark);
            continue;
        }
        week.replace(day, notation::parse_day(cell, found).map_err(|message| (column, message))?);
    }
    week.windows().map_err(|message| (WEEKLY_HOURS, message))
}

/// Parses hours as an export has them. Their windows are stored as they are written.
fn parse_exported_form(cell: &str) -> Option<WrittenOpening> {
    let texts = cell.split([';', ',', '\n', '\r']).filter(|text| !text.trim().is_empty());
    let texts = Vec::from_iter(texts.map(with_plain_dashes));
    WrittenOpening::parse(None, &texts).ok().filter(|_| !texts.is_empty())
}

/// Removes the dashes and spaces that word processors and spreadsheets put into a range.
fn with_plain_dashes(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.split(['-', '–', '—']).map(str::trim).collect::<Vec<_>>().join("-")
}

/// One warning for each remark, with its first line, in the order of the file.
fn describe_remarks(remarks: BTreeMap<String, Vec<u64>>) -> Vec<String> {
    let mut remarks = Vec::from_iter(remarks);
    remarks.sort_by_key(|(_, lines)| lines.first().copied());

    let mut warnings = Vec::new();
    for (remark, lines) in remarks.iter().take(REMARKS_LISTED) {
        let first = lines.first().copied().unwrap_or_default();
        warnings.push(format!("line {first}: {remark} ({})", counted(lines.len() as u64, "row")));
    }
    if let Some((_, lines)) = remarks.get(REMARKS_LISTED) {
        let more = counted((remarks.len() - REMARKS_LISTED) as u64, "more remark");
        let first = lines.first().copied().unwrap_or_default();
        warnings.push(format!("the hours from line {first} on have {more} like these"));
    }
    warnings
}

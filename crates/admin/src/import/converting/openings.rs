//! Reads the access group and the tills from a store file, so that one file can open stores.

use std::collections::HashMap;

use bailiwick_policy::command::{
    AllocationRow, Command, Field, GroupRef, PutMode, StoreRow, TillRow,
};
use bailiwick_policy::ids::{OrgCode, StoreCode, TillCode};
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::list::{Item, List};

use super::allocations::find_group;
use crate::backend::Reader;
use crate::cell;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::reading::table::Table;
use crate::import::recognising::columns::{ACCESS_GROUP, TILLS};
use crate::import::spelling::did_you_mean;

/// Maximum number of tills that a cell can ask for. A larger number is more likely a code.
const COUNT_MAX: usize = 99;

/// What a store gets besides its own fields. A blank cell changes nothing.
#[derive(Clone, Debug)]
pub(super) struct Opening {
    store: StoreCode,
    group: Option<GroupRef>,
    tills: Vec<TillCode>,
}

/// Reads the access group and the tills of the stores, which are on these lines. The result is
/// empty if no store has either.
pub(super) fn read(
    table: &Table,
    stores: &[StoreRow],
    lines: &[u64],
    errors: &mut Vec<RowError>,
) -> Vec<Opening> {
    let mut by_line = HashMap::new();
    let mut first_rows = HashMap::new();
    for record in &table.records {
        let cells @ [group, tills] = [ACCESS_GROUP, TILLS].map(|column| table.cell(record, column));
        let code = table.cell(record, "code");
        let (line, first) =
            *first_rows.entry(code.to_ascii_lowercase()).or_insert((record.line, cells));
        if !code.is_empty() && first != cells {
            let message = format!(
                "duplicate `{}`: line {line} has another access group or other tills",
                abbreviate(code)
            );
            errors.push(RowError::new(record.line, "code", RowErrorCode::ConflictingRows, message));
        }

        match parse_tills(tills) {
            Ok(tills) if group.is_empty() && tills.is_empty() => {}
            Ok(tills) => {
                let group: Option<GroupRef> = (!group.is_empty()).then(|| group.into());
                by_line.insert(record.line, (group, tills));
            }
            Err(message) => {
                errors.push(RowError::new(record.line, TILLS, RowErrorCode::InvalidValue, message))
            }
        }
    }
    if by_line.is_empty() {
        return Vec::new();
    }

    let mut openings = Vec::new();
    for (store, line) in stores.iter().zip(lines) {
        let (group, tills) = by_line.remove(line).unwrap_or_default();
        openings.push(Opening { store: store.code.clone(), group, tills });
    }
    openings
}

/// Parses a number, which stands for `t1`, `t2` and so on, or a list of codes.
fn parse_tills(text: &str) -> Result<Vec<TillCode>, String> {
    let expected =
        format!("expected a number of tills up to {COUNT_MAX}, or their codes separated by `;`");
    // A spreadsheet may write a number as `3.00`.
    let text = match text.split_once(['.', ',']) {
        Some((whole, "0" | "00")) if is_count(whole) => whole,
        _other => text,
    };

    let mut codes = match text.parse::<usize>() {
        Ok(count @ ..=COUNT_MAX) => (1..=count).map(|number| format!("t{number}")).collect(),
        _ if is_ambiguous(text) => {
            return Err(format!("invalid value `{}`: {expected}", abbreviate(text)));
        }
        _ => cell::split(text, &[';', ',']),
    };
    codes.sort();
    codes.dedup();
    codes.iter().map(|code| code.parse().map_err(|error| format!("{error}: {expected}"))).collect()
}

fn is_count(text: &str) -> bool {
    text.trim().parse::<usize>().is_ok()
}

/// Whether a text is a number, a range or a remark, although it may be a valid code too.
fn is_ambiguous(text: &str) -> bool {
    text.parse::<f64>().is_ok()
        || text.split_once('-').is_some_and(|(first, last)| is_count(first) && is_count(last))
        || ["none", "no", "yes", "tbc", "tbd"].iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Reports the rows whose access group does not exist or is inactive.
pub(super) async fn check_groups(
    reader: &impl Reader,
    org: &OrgCode,
    openings: &[Opening],
    lines: &[u64],
    errors: &mut Vec<RowError>,
) -> Result<(), ImportError> {
    if openings.iter().all(|opening| opening.group.is_none()) {
        return Ok(());
    }

    let mut groups = Vec::new();
    let mut names = Vec::new();
    for item in reader.list(org, List::Groups { active: Some(true) }).await? {
        if let Item::Group { group, .. } = item {
            groups.push((group.id.clone(), fold(group.name.as_str())));
            names.push(group.name.clone());
        }
    }

    for (opening, line) in openings.iter().zip(lines) {
        let Some(GroupRef(name)) = &opening.group else { continue };
        if find_group(&groups, name).is_some() {
            continue;
        }
        let guess = did_you_mean(name, names.iter().map(|name| name.as_str()));
        let message = format!("no active access group is called `{}`{guess}", abbreviate(name));
        let code = RowErrorCode::Rejected(RejectionCode::GroupUnknown.as_str().to_owned());
        errors.push(RowError::new(*line, ACCESS_GROUP, code, message));
    }
    Ok(())
}

/// The command that allocates the groups, if any row has one.
pub(super) fn allocation(openings: &[Opening], org: &OrgCode) -> Option<Command> {
    let named = openings.iter().filter(|opening| opening.group.is_some());
    let rows: Vec<_> = named
        .map(|it| AllocationRow {
            store: it.store.clone(),
            group: it.group.clone(),
            trial: Field::Keep,
        })
        .collect();
    (!rows.is_empty()).then(|| Command::PutAllocations { org: org.clone(), rows })
}

/// The commands that create the missing tills.
pub(super) fn till_commands(openings: &[Opening], org: &OrgCode) -> Vec<Command> {
    let rows = openings.iter().flat_map(|opening| {
        opening.tills.iter().map(|code| TillRow {
            store: opening.store.clone(),
            code: code.clone(),
            name: Field::Keep,
        })
    });
    let command = |rows: &[TillRow]| Command::PutTills {
        org: org.clone(),
        mode: PutMode::Import,
        rows: rows.to_vec(),
    };
    rows.collect::<Vec<_>>().chunks(IMPORT_ROWS_MAX).map(command).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_or_a_remark_is_not_the_code_of_a_till() {
        assert_eq!(parse_tills("2,0"), parse_tills("t1;t2"));
        assert!(["1-4", "none", "2.5"].into_iter().all(|text| parse_tills(text).is_err()));
    }

    #[test]
    fn tills_are_a_number_or_a_list() {
        let tills = |text| {
            parse_tills(text)
                .map(|all| all.iter().map(TillCode::as_str).collect::<Vec<_>>().join(" "))
        };
        for (text, codes) in
            [("", ""), ("0", ""), ("3", "t1 t2 t3"), ("b; a,b", "a b"), ("101;", "101")]
        {
            assert_eq!(tills(text).as_deref(), Ok(codes), "{text}");
        }
        for text in ["100", "-1", "2.5", "a/b"] {
            assert!(tills(text).is_err_and(|error| error.contains("number of tills")), "{text}");
        }
    }
}

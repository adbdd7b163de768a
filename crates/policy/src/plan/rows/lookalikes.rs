//! Finds rows of an import that would create something beside an object that they probably mean
//! (AG-40): a store `12` beside `0012`, whose zeros a spreadsheet has dropped, or a zone `NORTH`
//! beside `north`. Both may exist, but that is hardly ever intended. So an import reports it as a
//! fault; single commands may do it.

use std::borrow::Borrow;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use imbl::OrdMap;

use super::RowFault;
use crate::model::command::{Command, PutMode};
use crate::model::ids::{StoreCode, TillCode};
use crate::model::name::{abbreviate, fold};
use crate::model::outcome::RejectionCode;
use crate::model::state::OrgState;

/// Number of leading zeros that are tried.
const ZEROS_MAX: usize = 12;
/// Number of spellings that are followed from letter to letter. An org could have thousands, and
/// each would cost every row its steps.
const SPELLINGS_MAX: usize = 16;
const ZEROS_DROPPED: &str =
    "spreadsheets drop leading zeros unless the column is formatted as Text";

/// Adds a fault for each row of an import that would create such a lookalike, and a hint to faults
/// about unknown stores.
pub(super) fn add_faults(org: &OrgState, command: &Command, faults: &mut Vec<RowFault>) {
    let mut report =
        |row: usize, column: &'static str, what: &str, new: &str, present: Option<&str>| {
            let Some(present) = present else { return };
            let is_number = new.bytes().all(|byte| byte.is_ascii_digit());
            let why = if is_number {
                ZEROS_DROPPED
            } else {
                "they differ only in letter case or invisible characters"
            };
            let (new, present) = (abbreviate(new), abbreviate(present));
            let cause = format!(
                "new {what} `{new}` resembles the existing `{present}`: {why}; if both are \
                 intended, create the new {what} individually"
            );
            faults.push(RowFault { row, column, code: RejectionCode::KeyRepeated.into(), cause });
        };
    let store = |code: &StoreCode| lookalike(code.as_str(), &|from| first(&org.stores, from));
    let mut named: Vec<&StoreCode> = Vec::new();
    match command {
        Command::PutZones { mode: PutMode::Import, rows, .. } => {
            for (at, code) in rows.iter().map(|row| row.code.as_str()).enumerate() {
                report(at, "code", "zone", code, lookalike(code, &|from| first(&org.zones, from)));
            }
        }
        Command::PutConcepts { mode: PutMode::Import, rows, .. } => {
            for (at, code) in rows.iter().map(|row| row.code.as_str()).enumerate() {
                report(
                    at,
                    "code",
                    "concept",
                    code,
                    lookalike(code, &|from| first(&org.concepts, from)),
                );
            }
        }
        Command::PutStores { mode: PutMode::Import, rows, .. } => {
            rows.iter().enumerate().for_each(|(at, row)| {
                report(at, "code", "store", row.code.as_str(), store(&row.code))
            });
        }
        Command::PutTills { mode: PutMode::Import, rows, .. } => {
            for (at, row) in rows.iter().enumerate() {
                let first = |from: &str| {
                    let from: TillCode = from.parse().ok()?;
                    let ((store, code), _) = org.tills.range((row.store.clone(), from)..).next()?;
                    (*store == row.store).then(|| code.as_str())
                };
                report(at, "code", "till", row.code.as_str(), lookalike(row.code.as_str(), &first));
            }
            named.extend(rows.iter().map(|row| &row.store));
        }
        Command::PutUsers { mode: PutMode::Import, rows, .. } => {
            for (at, id) in rows.iter().map(|row| row.id.as_str()).enumerate() {
                report(at, "id", "user", id, lookalike(id, &|from| first(&org.users, from)));
            }
        }
        Command::PutEndpoints { mode: PutMode::Import, rows, .. } => {
            // Names of resources are any text, and there are few of them.
            let folded = LazyCell::new(|| {
                org.resources
                    .keys()
                    .map(|id| (fold(id.as_str()), id.as_str()))
                    .collect::<BTreeMap<_, _>>()
            });
            let given =
                rows.iter().enumerate().filter_map(|(at, row)| Some((at, row.resource.value()?)));
            for (at, new) in given.filter(|(_, id)| !org.resources.contains_key(*id)) {
                report(
                    at,
                    "resource",
                    "resource",
                    new.as_str(),
                    folded.get(&fold(new.as_str())).copied(),
                );
            }
        }
        Command::PutAllocations { rows, .. } => named.extend(rows.iter().map(|row| &row.store)),
        _no_import => {}
    }
    for fault in faults.iter_mut().filter(|fault| fault.code == RejectionCode::StoreUnknown) {
        if let Some(present) = named.get(fault.row).and_then(|code| store(code)) {
            fault.cause.push_str(&format!("; did you mean `{present}`? ({ZEROS_DROPPED})"));
        }
    }
}

/// Returns the first code of a map that is `from` or comes after it.
fn first<'a, K: Borrow<str> + AsRef<str> + Ord, V>(
    codes: &'a OrdMap<K, V>,
    from: &str,
) -> Option<&'a str> {
    codes
        .range::<_, str>((Bound::Included(from), Bound::<&str>::Unbounded))
        .next()
        .map(|(code, _)| code.as_ref())
}

/// Returns the existing code that equals a new one but for capitals, or for zeros before a number.
/// `first` gives the first existing code that is a text or comes after it. So a row takes a few
/// steps, however many codes there are.
fn lookalike<'a>(new: &str, first: &dyn Fn(&str) -> Option<&'a str>) -> Option<&'a str> {
    let existing = |code: &str| first(code).filter(|found| *found == code);
    if existing(new).is_some() {
        return None;
    }
    if new.bytes().all(|byte| byte.is_ascii_digit()) {
        return (1..=ZEROS_MAX).find_map(|zeros| existing(&("0".repeat(zeros) + new)));
    }
    // Each letter may be a capital or not. Only what existing codes begin with is followed further.
    let mut starts = vec![String::new()];
    for letter in new.chars() {
        let either = BTreeSet::from([letter.to_ascii_lowercase(), letter.to_ascii_uppercase()]);
        let longer = starts
            .iter()
            .flat_map(|start| either.iter().map(move |letter| format!("{start}{letter}")));
        starts = longer
            .filter(|start| first(start).is_some_and(|found| found.starts_with(start.as_str())))
            .take(SPELLINGS_MAX)
            .collect();
    }
    starts.iter().find_map(|code| existing(code))
}

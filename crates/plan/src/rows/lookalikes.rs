//! Finds rows of an import that would create something beside an object that they probably mean
//! (AG-40): a store `12` beside `0012`, whose zeros a spreadsheet has dropped, or a zone `NORTH`
//! beside `north`. Both may exist, but that is hardly ever intended. So an import reports it as a
//! fault; single commands may do it.

use std::borrow::Borrow;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use bailiwick_model::command::{Command, EndpointRow, PutMode, TillRow};
use bailiwick_model::ids::{StoreCode, TillCode};
use bailiwick_model::name::{abbreviate, fold};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::state::OrgState;
use imbl::OrdMap;

use super::RowFault;

/// Number of leading zeros that are tried.
const ZEROS_MAX: usize = 12;
/// Number of prefixes that the search keeps after each letter. An org could have thousands of
/// spellings of one code, and each would cost lookups for every row.
const SPELLINGS_MAX: usize = 16;
const ZEROS_DROPPED: &str =
    "spreadsheets drop leading zeros unless the column is formatted as Text";

/// Adds a fault for each row of an import that would create such a lookalike, and a hint to faults
/// about unknown stores.
pub(super) fn add_faults(org: &OrgState, command: &Command, faults: &mut Vec<RowFault>) {
    match command {
        Command::PutZones { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.zones, "code", "zone"));
        }
        Command::PutConcepts { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.concepts, "code", "concept"));
        }
        Command::PutStores { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.stores, "code", "store"));
        }
        Command::PutTills { mode: PutMode::Import, rows, .. } => {
            for (index, row) in rows.iter().enumerate() {
                if let Some(existing) = till_lookalike(org, row) {
                    faults.push(fault(index, "code", "till", row.code.as_str(), existing));
                }
            }
            suggest_stores(org, &Vec::from_iter(rows.iter().map(|row| &row.store)), faults);
        }
        Command::PutUsers { mode: PutMode::Import, rows, .. } => {
            let ids = rows.iter().map(|row| row.id.as_str());
            faults.extend(key_faults(ids, &org.users, "id", "user"));
        }
        Command::PutEndpoints { mode: PutMode::Import, rows, .. } => {
            faults.extend(resource_faults(org, rows));
        }
        Command::PutAllocations { rows, .. } => {
            suggest_stores(org, &Vec::from_iter(rows.iter().map(|row| &row.store)), faults);
        }
        _no_import => {}
    }
}

/// Returns a fault for each row whose key resembles one in `existing`.
fn key_faults<'a, K: Borrow<str> + AsRef<str> + Ord, V>(
    keys: impl Iterator<Item = &'a str>,
    existing: &OrdMap<K, V>,
    column: &'static str,
    noun: &str,
) -> Vec<RowFault> {
    let mut faults = Vec::new();
    for (index, key) in keys.enumerate() {
        if let Some(similar) = lookalike(key, &|from| first(existing, from)) {
            faults.push(fault(index, column, noun, key, similar));
        }
    }
    faults
}

/// Returns the till of the same store that a row's code resembles.
fn till_lookalike<'a>(org: &'a OrgState, row: &TillRow) -> Option<&'a str> {
    let first_in_store = |from: &str| {
        let from: TillCode = from.parse().ok()?;
        let ((store, code), _) = org.tills.range((row.store.clone(), from)..).next()?;
        (*store == row.store).then(|| code.as_str())
    };
    lookalike(row.code.as_str(), &first_in_store)
}

fn resource_faults(org: &OrgState, rows: &[EndpointRow]) -> Vec<RowFault> {
    // Names of resources are any text, and there are few of them.
    let folded = LazyCell::new(|| {
        org.resources.keys().map(|id| (fold(id.as_str()), id.as_str())).collect::<BTreeMap<_, _>>()
    });

    let mut faults = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        if let Some(new) = row.resource.value()
            && !org.resources.contains_key(new)
            && let Some(similar) = folded.get(&fold(new.as_str()))
        {
            faults.push(fault(index, "resource", "resource", new.as_str(), similar));
        }
    }
    faults
}

fn fault(row: usize, column: &'static str, noun: &str, new: &str, existing: &str) -> RowFault {
    let is_number = new.bytes().all(|byte| byte.is_ascii_digit());
    let why = if is_number {
        ZEROS_DROPPED
    } else {
        "they differ only in letter case or invisible characters"
    };

    let cause = format!(
        "new {noun} `{}` resembles the existing `{}`: {why}; if both are intended, create the new \
         {noun} individually",
        abbreviate(new),
        abbreviate(existing)
    );
    RowFault { row, column, code: RejectionCode::KeyRepeated.into(), cause }
}

/// Adds the store that was probably meant to each fault about an unknown one. `stores` has the
/// store of each row.
fn suggest_stores(org: &OrgState, stores: &[&StoreCode], faults: &mut [RowFault]) {
    for fault in faults.iter_mut().filter(|fault| fault.code == RejectionCode::StoreUnknown) {
        if let Some(code) = stores.get(fault.row)
            && let Some(similar) = lookalike(code.as_str(), &|from| first(&org.stores, from))
        {
            fault.cause.push_str(&format!("; did you mean `{similar}`? ({ZEROS_DROPPED})"));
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

/// Returns the existing code that differs from a new one only in letter case or leading zeros.
/// `first` returns the first existing code at or after a text, so that the search takes a few
/// lookups, however many codes there are.
fn lookalike<'a>(new: &str, first: &dyn Fn(&str) -> Option<&'a str>) -> Option<&'a str> {
    let existing = |code: &str| first(code).filter(|found| *found == code);
    if existing(new).is_some() {
        return None;
    }

    if new.bytes().all(|byte| byte.is_ascii_digit()) {
        return (1..=ZEROS_MAX).find_map(|zeros| existing(&("0".repeat(zeros) + new)));
    }

    // Try each letter in both cases, and keep only the prefixes of existing codes.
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

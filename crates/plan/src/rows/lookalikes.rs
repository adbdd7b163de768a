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
use bailiwick_model::name::{Name, abbreviate, fold};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::state::OrgState;
use imbl::OrdMap;

use super::RowFault;

/// Number of leading zeros that are tried.
const ZEROS_MAX: usize = 12;
/// Number of prefixes that the search keeps after each letter. An org could have thousands of
/// spellings of one code, and each would cost lookups for every row.
const SPELLINGS_MAX: usize = 16;

/// Adds a fault for each row of an import that would create such a lookalike, and a hint to faults
/// about unknown stores.
pub(super) fn add_faults(org: &OrgState, command: &Command, faults: &mut Vec<RowFault>) {
    match command {
        Command::PutZones { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.zones, "code", "zone"));
            let stored = |code| org.zones.get(code).map(|zone| &zone.name);
            faults.extend(name_faults(rows.iter().map(|row| (&row.name, stored(&row.code)))));
        }
        Command::PutConcepts { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.concepts, "code", "concept"));
            let stored = |code| org.concepts.get(code).map(|concept| &concept.name);
            faults.extend(name_faults(rows.iter().map(|row| (&row.name, stored(&row.code)))));
        }
        Command::PutStores { mode: PutMode::Import, rows, .. } => {
            let codes = rows.iter().map(|row| row.code.as_str());
            faults.extend(key_faults(codes, &org.stores, "code", "store"));
            let stored = |code| org.stores.get(code).map(|store| &store.name);
            faults.extend(name_faults(rows.iter().map(|row| (&row.name, stored(&row.code)))));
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
            let stored = |id| org.users.get(id).map(|user| &user.name);
            faults.extend(name_faults(rows.iter().map(|row| (&row.name, stored(&row.id)))));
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

/// Returns a fault for each row whose name is the stored one with `?` for some of its letters.
/// `names` has the row's name and the stored one.
fn name_faults<'a>(
    names: impl Iterator<Item = (&'a Option<Name>, Option<&'a Name>)>,
) -> Vec<RowFault> {
    let mut faults = Vec::new();
    for (row, (new, stored)) in names.enumerate() {
        if let (Some(new), Some(stored)) = (new, stored)
            && has_lost_letters(new.as_str(), stored.as_str())
        {
            let cause = format!(
                "`{new}` is the stored name with `?` for letters that the file's encoding lacks: \
                 save the original as CSV UTF-8"
            );
            let code = RejectionCode::TextInvalid.into();
            faults.push(RowFault { row, column: "name", code, cause });
        }
    }
    faults
}

fn has_lost_letters(new: &str, stored: &str) -> bool {
    let is_kept_or_lost = |(new, old): (char, char)| new == old || (new == '?' && !old.is_ascii());
    new != stored
        && new.chars().count() == stored.chars().count()
        && new.chars().zip(stored.chars()).all(is_kept_or_lost)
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
    let why = difference(new, existing);
    let cause = format!(
        "new {noun} `{}` resembles the existing `{}`: {why}; if both are intended, create the new \
         {noun} individually",
        abbreviate(new),
        abbreviate(existing)
    );
    RowFault { row, column, code: RejectionCode::KeyRepeated.into(), cause }
}

/// Says how a code probably came to differ from its lookalike.
fn difference(new: &str, existing: &str) -> &'static str {
    match whole_number(new) {
        Some(_) if new.contains('.') || existing.contains('.') => {
            "data tools add `.0` to a code unless the column is read as text"
        }
        Some(_) => "spreadsheets drop leading zeros unless the column is formatted as Text",
        None => "they differ only in letter case or invisible characters",
    }
}

/// The digits of a code such as `4100` or `4100.0`.
fn whole_number(code: &str) -> Option<&str> {
    let (whole, fraction) = code.split_once('.').unwrap_or((code, "0"));
    let is_number = whole.bytes().all(|byte| byte.is_ascii_digit());
    (is_number && matches!(fraction, "0" | "00")).then_some(whole)
}

/// Adds the store that was probably meant to each fault about an unknown one. `stores` has the
/// store of each row.
fn suggest_stores(org: &OrgState, stores: &[&StoreCode], faults: &mut [RowFault]) {
    for fault in faults.iter_mut().filter(|fault| fault.code == RejectionCode::StoreUnknown) {
        if let Some(code) = stores.get(fault.row)
            && let Some(similar) = lookalike(code.as_str(), &|from| first(&org.stores, from))
        {
            let why = difference(code.as_str(), similar);
            fault.cause.push_str(&format!("; did you mean `{similar}`? ({why})"));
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

/// Returns the existing code that differs from a new one only in case, leading zeros or `.0`.
/// `first` returns the first existing code at or after a text, so that the search takes a few
/// lookups, however many codes there are.
fn lookalike<'a>(new: &str, first: &dyn Fn(&str) -> Option<&'a str>) -> Option<&'a str> {
    let existing = |code: &str| first(code).filter(|found| *found == code);
    if existing(new).is_some() {
        return None;
    }

    if let Some(whole) = whole_number(new) {
        let padded = (0..=ZEROS_MAX).map(|zeros| "0".repeat(zeros) + whole);
        return padded.chain([format!("{whole}.0")]).find_map(|code| existing(&code));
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

//! Reads the weekly opening hours from a store file. A blank cell changes nothing, because removing
//! a store's own hours can grant access.

#[cfg(test)]
mod tests;

use std::collections::HashMap;

use bailiwick_policy::command::{Command, StoreRow};
use bailiwick_policy::condition::Window;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::HOURS_WINDOWS_MAX;
use bailiwick_policy::model::hours::{Hours, Opening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::Meta;
use bailiwick_policy::place::Place;
use bailiwick_policy::stored::{Delta, Stored};

use crate::backend::Reader;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::reading::table::Table;
use crate::import::recognising::columns::WEEKLY_HOURS;

/// The cell of a store that never opens.
const CLOSED: &str = "closed";
/// The cell of a store without weekly hours of its own.
const INHERIT: &str = "inherit";
/// The size is fixed, so that an import that has already changed some hours has fewer batches, and
/// is not resumed at the wrong store.
const BATCH_STORES: usize = 200;

/// The hours in a store file.
#[derive(Clone, Debug, Default)]
pub(super) struct StoreHours {
    /// `None` for a store that inherits its hours.
    wanted: Vec<(StoreCode, Option<Opening>)>,
    changes: Vec<Delta>,
}

impl StoreHours {
    /// Finds the hours that differ from the stored ones. Only those are sent, so that importing an
    /// export does not require an owner.
    pub async fn compare(
        &mut self,
        reader: &impl Reader,
        org: &OrgCode,
    ) -> Result<(), ImportError> {
        if self.wanted.is_empty() {
            return Ok(());
        }
        let stored = reader.hours(org).await?;
        let stored = weekly_by_store(&stored);

        for (store, opening) in std::mem::take(&mut self.wanted) {
            let before = stored.get(&store).copied();
            if before.map(|hours| &hours.opening) == opening.as_ref() {
                continue;
            }
            let place = Place::Store(store);
            let meta = Meta::default();
            let after = opening.map(|opening| Hours { org: org.clone(), place, opening, meta });
            let before = before.cloned().map(Stored::from);
            self.changes.push(Delta { before, after: after.map(Stored::from) });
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
) -> StoreHours {
    let mut by_line = HashMap::new();
    let mut first_rows = HashMap::new();
    for record in &table.records {
        let code = table.cell(record, "code");
        let cell = table.cell(record, WEEKLY_HOURS);
        let mut report = |column: &str, kind, message: String| {
            errors.push(RowError::new(record.line, column, kind, message));
        };

        let (line, first) = *first_rows.entry(code).or_insert((record.line, cell));
        if !code.is_empty() && first != cell {
            let message = format!("duplicate `{}`: line {line} has other hours", abbreviate(code));
            report("code", RowErrorCode::ConflictingRows, message);
        }
        if cell.is_empty() {
            continue;
        }
        match parse_cell(cell) {
            Ok(opening) => _ = by_line.insert(record.line, opening),
            Err(message) => report(WEEKLY_HOURS, RowErrorCode::InvalidValue, message),
        }
    }

    let mut hours = StoreHours::default();
    for (store, line) in stores.iter().zip(lines) {
        hours.wanted.extend(by_line.remove(line).map(|opening| (store.code.clone(), opening)));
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
        Some(Opening::Weekly(windows)) => {
            windows.iter().map(Window::to_string).collect::<Vec<_>>().join("; ")
        }
        Some(Opening::Dated { .. }) | None => INHERIT.to_owned(),
    }
}

fn parse_cell(cell: &str) -> Result<Option<Opening>, String> {
    if cell.eq_ignore_ascii_case(INHERIT) {
        return Ok(None);
    }
    if cell.eq_ignore_ascii_case(CLOSED) {
        return Ok(Some(Opening::Weekly(Vec::new())));
    }

    let texts = cell.split([';', ',', '\n', '\r']).filter(|text| !text.trim().is_empty());
    let windows: Vec<Window> = texts.map(parse_window).collect::<Result<_, _>>()?;
    if !(1..=HOURS_WINDOWS_MAX).contains(&windows.len()) {
        return Err(format!(
            "the cell has {} windows: list 1 to {HOURS_WINDOWS_MAX}, or write `{CLOSED}` or \
             `{INHERIT}`",
            windows.len()
        ));
    }
    Ok(Some(Opening::Weekly(windows)))
}

/// Accepts the dashes and spaces that word processors and spreadsheets put into a range.
fn parse_window(text: &str) -> Result<Window, String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.to_lowercase().ends_with(CLOSED) {
        return Err(format!(
            "invalid hours `{}`: list only the days on which the store opens",
            abbreviate(&text)
        ));
    }
    text.split(['-', '–', '—']).map(str::trim).collect::<Vec<_>>().join("-").parse()
}

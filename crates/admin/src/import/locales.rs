//! Normalises the time zones, languages and currencies in a file of stores.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::impact::counted;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::StoreDetails;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::Serialize;

use super::parse::{ParsedFile, Rows};
use crate::backend::{CallError, Reader};
use crate::locale::Setting;

/// How many unrecognised values of each column the text form lists.
const WARNINGS_LISTED: usize = 20;

/// A time zone, language or currency that is not in its standard form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "ImportValue")]
pub struct ValueNote {
    pub column: &'static str,
    /// The value as the file has it.
    pub value: String,
    /// What is stored instead. Null if the value is not recognised, and is stored as written.
    pub normalized: Option<String>,
    /// The first line with the value.
    pub line: u64,
    /// The number of rows with the value.
    pub rows: u64,
}

/// Normalises the rows of stores, and notes what it changed or did not recognise. A value that the
/// store already has is kept, so that importing an export changes nothing.
pub(super) async fn normalize(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
) -> Result<(), CallError> {
    let (Rows::Stores(rows), true) = (&mut file.rows, file.errors.is_empty()) else {
        return Ok(());
    };
    let mut standards: HashMap<(Setting, Arc<str>), Option<String>> = HashMap::new();
    let mut notes: BTreeMap<(Setting, Arc<str>), ValueNote> = BTreeMap::new();
    let mut stores = None;
    for (row, line) in rows.iter_mut().zip(&file.lines) {
        for setting in Setting::ALL {
            let Some(value) = setting.field(row).value().cloned() else { continue };
            let key = (setting, value.clone());
            let standard =
                standards.entry(key.clone()).or_insert_with(|| setting.normalize(&value));
            if standard.as_deref() == Some(&*value) {
                continue;
            }
            if let Some(standard) = standard.as_deref() {
                if stores.is_none() {
                    stores = Some(details_by_store(reader, org).await?);
                }
                let current = stores.as_ref().and_then(|stores| stores.get(&row.code));
                if current.and_then(|details| setting.value_in(details)) == Some(&*value) {
                    continue;
                }
                *setting.field(row) = Field::To(standard.into());
            }
            let note = notes.entry(key).or_insert_with(|| ValueNote {
                column: setting.name(),
                value: value.to_string(),
                normalized: standard.clone(),
                line: *line,
                rows: 0,
            });
            note.rows += 1;
        }
    }
    file.notes.values = notes.into_values().collect();
    file.notes.values.sort_by_key(|note| note.line);
    Ok(())
}

async fn details_by_store(
    reader: &impl Reader,
    org: &OrgCode,
) -> Result<BTreeMap<StoreCode, StoreDetails>, CallError> {
    let all = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let details = |item: Item| match item {
        Item::Store { store, .. } => Some((store.code.clone(), store.details.as_deref()?.clone())),
        _ => None,
    };
    Ok(reader.list(org, all).await?.into_iter().filter_map(details).collect())
}

/// For each column, one line about all normalised values, and a warning for each unknown one.
pub(super) fn describe(notes: &[ValueNote]) -> Vec<String> {
    let mut lines = Vec::new();
    for setting in Setting::ALL {
        let column = setting.name();
        let (normalized, unknown): (Vec<&ValueNote>, Vec<&ValueNote>) = notes
            .iter()
            .filter(|note| note.column == column)
            .partition(|note| note.normalized.is_some());
        if let Some(ValueNote { value, normalized: Some(standard), line, .. }) = normalized.first()
        {
            let rows: u64 = normalized.iter().map(|note| note.rows).sum();
            lines.push(format!(
                "{rows} × {column} normalised, such as `{}` to `{standard}` on line {line}",
                abbreviate(value)
            ));
        }
        for ValueNote { value, line, rows, .. } in unknown.iter().take(WARNINGS_LISTED) {
            let (warning, rows) = (setting.warning(value), counted(*rows, "row"));
            lines.push(format!("warning: line {line}: {column}: {warning} ({rows})"));
        }
        if unknown.len() > WARNINGS_LISTED {
            let more = counted((unknown.len() - WARNINGS_LISTED) as u64, "more unknown value");
            lines.push(format!("warning: {column}: {more}, which the JSON output lists"));
        }
    }
    lines
}

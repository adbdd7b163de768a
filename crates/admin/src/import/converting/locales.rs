//! Normalises the time zones, languages and currencies in a file of stores.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::object::StoreDetails;
use bailiwick_policy::report::list::{Item, List};

use super::notes::values::ValueNote;
use super::parsed::{ParsedFile, Rows};
use crate::backend::{CallError, Reader};
use crate::locale::Setting;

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
    // The stores are listed only if a value would change.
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

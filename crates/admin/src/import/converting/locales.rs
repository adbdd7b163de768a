//! Normalises the time zones, languages and currencies in a file of stores.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::condition::explicit_time_zone;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::object::StoreDetails;
use bailiwick_policy::report::list::{Item, List};

use super::notes::values::ValueNote;
use super::parsed::{ParsedFile, Rows};
use crate::backend::{CallError, Reader};
use crate::locale::{Setting, TimeZoneAlias};

/// Normalises the rows of stores, and notes what it changed or did not recognise. A value that the
/// store already has is kept, so that importing an export changes nothing.
pub(super) async fn normalize(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
    aliases: &[TimeZoneAlias],
) -> Result<(), CallError> {
    let Rows::Stores(rows) = &mut file.rows else { return Ok(()) };

    let mut standards: HashMap<(Setting, Arc<str>), Option<String>> = HashMap::new();
    let mut notes: BTreeMap<(Setting, Arc<str>), ValueNote> = BTreeMap::new();
    // The stores are listed only if a row may repeat a stored value that is not standard.
    let mut stores = None;

    for (row, line) in rows.iter_mut().zip(&file.lines) {
        for setting in Setting::ALL {
            let Some(value) = setting.field(row).value().cloned() else { continue };
            let is_time_zone = setting == Setting::TimeZone;
            let alias = aliases.iter().find_map(|it| it.zone_of(&value)).filter(|_| is_time_zone);

            let key = (setting, value.clone());
            let standard = standards
                .entry(key.clone())
                .or_insert_with(|| alias.map(str::to_owned).or_else(|| setting.normalize(&value)));
            let is_standard = standard.as_deref() == Some(&*value);

            let may_repeat = !is_standard || value.starts_with("Etc/");
            if alias.is_none() && standard.is_some() && may_repeat {
                if stores.is_none() {
                    stores = Some(details_by_store(reader, org).await?);
                }
                let current = stores.as_ref().and_then(|stores| stores.get(&row.code));
                if let Some(stored) = current.and_then(|details| setting.value_in(details))
                    && [stored, explicit_time_zone(stored)].contains(&&*value)
                {
                    *setting.field(row) = Field::To(stored.into());
                    continue;
                }
            }

            match standard.as_deref() {
                _ if is_standard => continue,
                Some(standard) => *setting.field(row) = Field::To(standard.into()),
                // The policy refuses an unknown time zone.
                None if is_time_zone => continue,
                None => {}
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

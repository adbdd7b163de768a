//! Suggests the place that a row meant if its code differs only as people and spreadsheets alter
//! codes: in letter case, leading zeros or a final full stop.

use std::collections::HashMap;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::list::{Item, List};

use super::parsed::{ParsedFile, Rows};
use crate::backend::{CallError, Reader};

/// The existing codes by their simplified form, for each kind of place that was not found.
#[derive(Default)]
pub(super) struct NearMisses(HashMap<&'static str, HashMap<String, String>>);

impl NearMisses {
    /// The code that a row probably meant, given the code of its rejection.
    pub async fn find(
        &mut self,
        reader: &impl Reader,
        org: &OrgCode,
        file: &ParsedFile,
        row: usize,
        rejection: &str,
    ) -> Result<Option<&str>, CallError> {
        let Some((kind, list, code)) = unknown_place(&file.rows, row, rejection) else {
            return Ok(None);
        };

        if !self.0.contains_key(kind) {
            let items = reader.list(org, list).await?;
            let is_tree = matches!(file.rows, Rows::Zones(_) | Rows::Concepts(_));
            let mut codes: Vec<String> = items.iter().filter_map(code_of).collect();
            if is_tree {
                codes.extend(file.keys.iter().cloned());
            }
            // Sorting makes the choice among several similar codes deterministic.
            codes.sort();
            self.0.insert(kind, codes.into_iter().map(|code| (simplified(&code), code)).collect());
        }

        let found = self.0.get(kind).and_then(|codes| codes.get(&simplified(code)));
        Ok(found.map(String::as_str).filter(|found| *found != code))
    }
}

/// The kind of place that was not found, the list of such places, and the row's code for it.
fn unknown_place<'a>(
    rows: &'a Rows,
    row: usize,
    rejection: &str,
) -> Option<(&'static str, List, &'a str)> {
    let store = if let Rows::Stores(rows) = rows { rows.get(row) } else { None };
    if rejection == RejectionCode::ZoneUnknown.as_str() {
        let zone = store.and_then(|store| store.zone.value()).map(|zone| zone.as_str());
        return Some(("zone", List::Zones, zone.or(rows.parent(row))?));
    }
    if rejection == RejectionCode::ConceptUnknown.as_str() {
        let concept = store.and_then(|store| store.concept.value()).map(|it| it.as_str());
        return Some(("concept", List::Concepts, concept.or(rows.parent(row))?));
    }

    let code = match rows {
        Rows::Tills(rows) => rows.get(row)?.store.as_str(),
        Rows::Allocations(rows) => rows.get(row)?.row.store.as_str(),
        Rows::Endpoints(_)
        | Rows::Zones(_)
        | Rows::Concepts(_)
        | Rows::Stores(_)
        | Rows::Users(_) => return None,
    };
    let all = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    (rejection == RejectionCode::StoreUnknown.as_str()).then_some(("store", all, code))
}

fn code_of(item: &Item) -> Option<String> {
    match item {
        Item::Zone { zone, .. } => Some(zone.code.to_string()),
        Item::Concept { concept, .. } => Some(concept.code.to_string()),
        Item::Store { store, .. } => Some(store.code.to_string()),
        _ => None,
    }
}

pub(super) fn simplified(code: &str) -> String {
    code.trim_start_matches('0').trim_end_matches(".0").trim_end_matches('.').to_lowercase()
}

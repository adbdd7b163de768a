//! Finds the zones, concepts, stores and tills that open or close.

use std::collections::BTreeSet;

use bailiwick_model::ids::{ObjectId, StoreCode};
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::report::impact::PlacesRow;
use bailiwick_model::state::OrgState;

use super::{Omitted, Side};

/// Returns a row for the places that open, and one for those that close. `stores` is the result of
/// [`named_stores`].
pub fn rows(
    before: &Side<'_>,
    after: &Side<'_>,
    changes: &[&Delta],
    stores: &BTreeSet<StoreCode>,
    omitted: &mut Omitted,
) -> Vec<PlacesRow> {
    // If the whole org opens or closes, that is reported for its users and applications instead.
    if !before.org.org.active || !after.org.org.active {
        return Vec::new();
    }

    let mut opening = BTreeSet::new();
    let mut closing = BTreeSet::new();
    for id in candidates(before.org, after.org, changes, stores) {
        match (is_open(before.org, &id), is_open(after.org, &id)) {
            (false, true) => _ = opening.insert(id),
            (true, false) => _ = closing.insert(id),
            (true, true) | (false, false) => {}
        }
    }

    let mut rows = Vec::new();
    for (opens, places) in [(true, opening), (false, closing)] {
        if !places.is_empty() {
            rows.push(PlacesRow {
                opens,
                places: places.len() as u64,
                examples: omitted
                    .examples(&places)
                    .iter()
                    .map(|id| id.to_string().into())
                    .collect(),
                org: after.code.cloned(),
            });
        }
    }
    rows
}

/// Returns the stores that changes name, directly or by their tills, and those that a suspended
/// zone or concept closes or opens.
pub fn named_stores(old: &OrgState, new: &OrgState, changes: &[&Delta]) -> BTreeSet<StoreCode> {
    let has_suspensions = has_suspended_places(old, new);
    let places = changes.iter().filter_map(|change| match change.object()? {
        Object::Store(store) => Some(Place::Store(store.code.clone())),
        Object::Till(till) => Some(Place::Store(till.store.clone())),
        Object::Zone(zone) if has_suspensions => Some(Place::Zone(zone.code.clone())),
        Object::Concept(concept) if has_suspensions => Some(Place::Concept(concept.code.clone())),
        _other => None,
    });
    places.flat_map(|place| [old, new].map(|org| org.stores_in(&place))).flatten().collect()
}

/// Returns the objects that may open or close.
fn candidates(
    old: &OrgState,
    new: &OrgState,
    changes: &[&Delta],
    stores: &BTreeSet<StoreCode>,
) -> Vec<ObjectId> {
    let mut ids = Vec::new();
    for id in changes.iter().filter_map(|change| change.id()) {
        // A suspended zone or concept also closes those below it.
        if has_suspended_places(old, new) {
            ids.extend(descendants(old, &id));
            ids.extend(descendants(new, &id));
        }
        ids.push(id);
    }

    ids.extend(stores.iter().map(|code| ObjectId::Store(new.org.org.clone(), code.clone())));
    ids
}

/// Unless a zone or a concept is suspended on either side, changing one closes nothing below it.
fn has_suspended_places(old: &OrgState, new: &OrgState) -> bool {
    old.suspended_places + new.suspended_places > 0
}

fn descendants(org: &OrgState, id: &ObjectId) -> Vec<ObjectId> {
    match id {
        ObjectId::Zone(org_code, zone) => {
            let below = org.zones_below(zone).into_iter();
            below.map(|code| ObjectId::Zone(org_code.clone(), code)).collect()
        }
        ObjectId::Concept(org_code, concept) => {
            let below = org.concepts_below(concept).into_iter();
            below.map(|code| ObjectId::Concept(org_code.clone(), code)).collect()
        }
        _no_tree => Vec::new(),
    }
}

/// Whether an object is a place that exists and is open. An active till is open with its store.
fn is_open(org: &OrgState, id: &ObjectId) -> bool {
    let place = match id {
        ObjectId::Zone(_, code) => Place::Zone(code.clone()),
        ObjectId::Concept(_, code) => Place::Concept(code.clone()),
        ObjectId::Store(_, code) => Place::Store(code.clone()),
        ObjectId::Till(_, store, till)
            if org.tills.get(&(store.clone(), till.clone())).is_some_and(|till| till.active) =>
        {
            Place::Store(store.clone())
        }
        _no_place => return false,
    };
    place.is_known(org) && org.is_place_open(&place)
}

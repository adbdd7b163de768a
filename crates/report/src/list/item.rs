//! Rows of lists: an object, with further data about it.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::Visibility;
use bailiwick_model::access::Class;
use bailiwick_model::ids::*;
use bailiwick_model::object::*;
use bailiwick_model::place::Place;
pub use bailiwick_model::report::list::Item;
use bailiwick_model::state::OrgState;

use crate::trials;

pub(super) fn org_item(visibility: &Visibility<'_>, o: &OrgState) -> Item {
    let (stores, tills) = match visibility.store_sets() {
        None => (o.stores.len(), o.tills.len()),
        Some(sets) => {
            let seen: BTreeSet<&StoreCode> =
                sets.iter().flatten().filter(|code| visibility.sees_store(code)).collect();
            (seen.len(), seen.iter().map(|code| o.tills_of(code).count()).sum())
        }
    };
    Item::Org { org: o.org.clone(), stores: stores as u64, tills: tills as u64 }
}

pub(super) fn zone_item(visibility: &Visibility<'_>, org: &OrgState, zone: &Arc<Zone>) -> Item {
    let below = OrgState::stores_of(&org.zones_below(&zone.code), &org.zone_stores);
    let below = below.into_iter().map(|stores| visibility.stores(Some(stores))).sum();
    let closed_by = visibility.place_closed_by(org, Place::Zone(zone.code.clone()));
    Item::Zone {
        zone: zone.clone(),
        stores: visibility.stores(org.zone_stores.get(&zone.code)),
        below,
        closed_by,
    }
}

pub(super) fn concept_item(
    visibility: &Visibility<'_>,
    org: &OrgState,
    concept: &Arc<Concept>,
) -> Item {
    let below = OrgState::stores_of(&org.concepts_below(&concept.code), &org.concept_stores);
    let below = below.into_iter().map(|stores| visibility.stores(Some(stores))).sum();
    let closed_by = visibility.place_closed_by(org, Place::Concept(concept.code.clone()));
    Item::Concept {
        concept: concept.clone(),
        stores: visibility.stores(org.concept_stores.get(&concept.code)),
        below,
        closed_by,
    }
}

pub(super) fn store_item(visibility: &Visibility<'_>, org: &OrgState, store: &Arc<Store>) -> Item {
    let effective = org.effective_group(store);
    let trial = org.trial_of(store).and_then(|id| org.groups.get(id));
    Item::Store {
        store: store.clone(),
        group: effective.map(|(g, _)| (g.id.clone(), g.name.as_str().into())),
        via: effective.map(|(_, via)| via),
        trial: trial.map(|group| (group.id.clone(), group.name.as_str().into())),
        tills: org.tills_of(&store.code).count() as u64,
        over: org.overrides.get(&store.code).cloned(),
        closed_by: visibility.closed_by(org, store),
    }
}

pub(super) fn till_item(visibility: &Visibility<'_>, org: &OrgState, till: &Arc<Till>) -> Item {
    Item::Till {
        till: till.clone(),
        closed_by: visibility.place_closed_by(org, Place::Store(till.store.clone())),
    }
}

pub(super) fn resource_item(org: &OrgState, resource: &Arc<Resource>) -> Item {
    let count = |class: Class| {
        org.resource_endpoints.get(&resource.id).map_or(0, |ids| {
            ids.iter().filter(|id| org.endpoints.get(*id).is_some_and(|e| e.class == class)).count()
                as u64
        })
    };
    Item::Resource {
        resource: resource.clone(),
        data: count(Class::Data),
        config: count(Class::Config),
    }
}

pub(super) fn group_item(visibility: &Visibility<'_>, org: &OrgState, group: &Arc<Group>) -> Item {
    let default = org.org.default_group.as_ref() == Some(&group.id);
    let inherited = if default { trials::inheriting(visibility, org) } else { 0 };
    Item::Group {
        group: group.clone(),
        explicit: visibility.stores(org.allocated.get(&group.id)),
        inherited,
        default,
        trial: trials::of_group(visibility, org, &group.id),
    }
}

/// Returns the row of a credential, without its secret's hash.
pub(super) fn credential_item(credential: &Arc<Credential>) -> Item {
    let mut shown = (**credential).clone();
    shown.secret = match shown.secret {
        Secret::TokenHash(_) => Secret::TokenHash([0; 32]),
        Secret::CertificateFingerprint(_) => Secret::CertificateFingerprint([0; 32]),
    };
    Item::Credential { credential: Arc::new(shown) }
}

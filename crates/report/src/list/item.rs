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
    Item::Store {
        store: store.clone(),
        group: effective.map(|(g, _)| (g.id.clone(), g.name.as_str().into())),
        via: effective.map(|(_, via)| via),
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
    let inherits = |code: &StoreCode| {
        visibility.sees_store(code)
            && org.stores.get(code).is_some_and(|store| store.group.is_none())
    };
    let inherited = match visibility.store_sets().filter(|_| default) {
        Some(sets) => sets
            .iter()
            .flatten()
            .collect::<BTreeSet<_>>()
            .into_iter()
            .filter(|code| inherits(code))
            .count() as u64,
        None => org.stores_inherited(&group.id),
    };
    Item::Group {
        group: group.clone(),
        explicit: visibility.stores(org.allocated.get(&group.id)),
        inherited,
        default,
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

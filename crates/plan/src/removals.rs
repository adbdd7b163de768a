//! Removes objects that nothing refers to, and moves tills. The ids of removed places are retired,
//! so that a reference that still exists somewhere can't apply to a new place (AG-25, AG-37).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::*;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use super::access::{hours, rules};
use super::draft::Draft;
use super::org as org_of;
use super::staff::{group_sets, placed_memberships};

/// Removes an object, if its kind can be removed. Validation refuses the result if the object is
/// still in use.
pub(super) fn remove(
    draft: &mut Draft<'_>,
    target: &ObjectId,
    force: bool,
) -> Result<(), Rejection> {
    prepare_removal(draft, target, force)?;

    // The IDs of resources and endpoints can be used again.
    if !matches!(target, ObjectId::Resource(..) | ObjectId::Endpoint(..)) {
        retire(draft, target);
    }
    draft.remove(target);
    Ok(())
}

/// Checks that an object exists and can be removed, and plans what follows for other objects.
fn prepare_removal(draft: &mut Draft<'_>, target: &ObjectId, force: bool) -> Result<(), Rejection> {
    match target {
        ObjectId::Zone(org, code) => {
            let org = org_of(draft.state, org)?;
            if !org.zones.contains_key(code) {
                let message = format!("zone `{code}` not found");
                return Err(Rejection::new(RejectionCode::ZoneUnknown, message));
            }
            if force {
                forget_place(draft, org, &Place::Zone(code.clone()));
            }
        }
        ObjectId::Concept(org, code) => {
            let org = org_of(draft.state, org)?;
            if !org.concepts.contains_key(code) {
                let message = format!("concept `{code}` not found");
                return Err(Rejection::new(RejectionCode::ConceptUnknown, message));
            }
            if force {
                forget_place(draft, org, &Place::Concept(code.clone()));
            }
        }
        ObjectId::Store(org, code) => prepare_store_removal(draft, org, code, force)?,
        ObjectId::Till(org, store, code) => {
            if !org_of(draft.state, org)?.tills.contains_key(&(store.clone(), code.clone())) {
                return Err(not_found::till(store, code));
            }
        }
        ObjectId::Resource(org, id) => {
            if !org_of(draft.state, org)?.resources.contains_key(id) {
                return Err(super::access::catalogue::resource_unknown(std::iter::once(id)));
            }
        }
        ObjectId::Endpoint(org, id) => {
            if !org_of(draft.state, org)?.endpoints.contains_key(id) {
                let message = format!("endpoint `{id}` not found");
                return Err(Rejection::new(RejectionCode::EndpointUnknown, message));
            }
        }
        ObjectId::Role(org, id) => super::staff::roles::remove(draft, org, id, force)?,
        ObjectId::Application(org, id) => super::identity::applications::remove(draft, org, id)?,
        ObjectId::User(org, id) => super::staff::users::remove(draft, org, id)?,
        ObjectId::Set(org, id) => super::staff::sets::remove(draft, org, id, force)?,
        ObjectId::Scope(org, id) => super::access::scopes::remove(draft, org, id)?,
        ObjectId::Entity(org, id) => super::access::scopes::remove_entity(draft, org, id)?,
        ObjectId::Control(org, id) => super::access::controls::remove(draft, org, id, force)?,
        ObjectId::UserGroup(org, id) => super::staff::user_groups::remove(draft, org, id, force)?,
        ObjectId::Cluster
        | ObjectId::Org(_)
        | ObjectId::Group(..)
        | ObjectId::Credential(_)
        | ObjectId::Override(..)
        | ObjectId::Settings(_)
        | ObjectId::Platform
        | ObjectId::Clock
        | ObjectId::Proposal(..)
        | ObjectId::Retired(..) => {
            let message = format!(
                "`{target}` cannot be removed: suspend, deactivate or revoke it instead, where \
                 that applies"
            );
            return Err(Rejection::new(RejectionCode::WrongKind, message));
        }
    }
    Ok(())
}

/// Ends a store's break-glass. A store with tills needs `force`, which removes the tills in the
/// same entry (AG-37).
fn prepare_store_removal(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    code: &StoreCode,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !state.stores.contains_key(code) {
        return Err(not_found::store(code));
    }

    if force {
        forget_place(draft, state, &Place::Store(code.clone()));
    }
    draft.remove(&ObjectId::Override(org.clone(), code.clone()));

    if force {
        for till in state.tills_of(code) {
            let id = ObjectId::Till(org.clone(), code.clone(), till.code.clone());
            retire(draft, &id);
            draft.remove(&id);
        }
    }
    Ok(())
}

/// Removes a place from all users, assignments and rules, and removes its hours. An assignment or
/// a rule without any places left is removed too, since an empty list would mean the whole org
/// (AG-37).
fn forget_place(draft: &mut Draft<'_>, org: &OrgState, place: &Place) {
    group_sets::remove_place(draft, org, place);
    rules::forget_place(draft, org, place);
    hours::ids_at(org, place).for_each(|id| draft.remove(&id));
    for user in org.attachments.placed_at(place) {
        placed_memberships::end(draft, org, user, |it| it.place == *place);
    }

    let (users, groups) = naming(org, &BTreeSet::from([place.clone()]));
    for user in users {
        let mut more = user.more().clone();
        more.places.retain(|other| other != place);
        more.sets.iter_mut().for_each(|grant| grant.places.retain(|other| other != place));
        more.sets.retain(|grant| !grant.places.is_empty());
        more.sets.sort();
        draft.put(Object::User(Arc::new(user.with_more(more))));
    }

    for group in groups {
        let controls = group.controls.iter().filter_map(|grant| without_place(grant, place));
        let controls = Arc::new(controls.collect());
        draft.put(Object::UserGroup(Arc::new(UserGroup { controls, ..(**group).clone() })));
    }
}

/// Returns a grant without a place, or `None` if that was its only one.
fn without_place(grant: &ControlGrant, place: &Place) -> Option<ControlGrant> {
    let places: Vec<Place> = grant.places.iter().filter(|other| *other != place).cloned().collect();
    let is_whole_org = grant.places.is_empty();
    (is_whole_org || !places.is_empty()).then(|| ControlGrant { places, ..grant.clone() })
}

/// Returns the users and user groups whose assignments name one of these places.
fn naming<'a>(
    org: &'a OrgState,
    places: &BTreeSet<Place>,
) -> (Vec<&'a Arc<User>>, Vec<&'a Arc<UserGroup>>) {
    let names_any = |named: &[Place]| named.iter().any(|place| places.contains(place));

    let mut users = candidate_users(org, places);
    users.retain(|user| {
        let more = user.more();
        names_any(&more.places) || more.sets.iter().any(|grant| names_any(&grant.places))
    });
    users.sort_by(|one, other| one.id.cmp(&other.id));
    users.dedup_by(|one, other| one.id == other.id);

    let groups = org
        .user_groups
        .values()
        .filter(|group| group.controls.iter().any(|grant| names_any(&grant.places)))
        .collect();
    (users, groups)
}

/// Returns a superset of the users who name one of these places, possibly with repetitions. The
/// places of owners and of direct permission sets are not indexed.
fn candidate_users<'a>(org: &'a OrgState, places: &BTreeSet<Place>) -> Vec<&'a Arc<User>> {
    /// Looking a user up costs about as much as reading this many in order.
    const LOOKUP_COST: usize = 4;

    let assignments: usize = org.set_users.values().map(|users| users.len()).sum();
    if assignments * LOOKUP_COST > org.users.len() {
        return org.users.values().collect();
    }

    let mut users = org.users_with_places(places);
    users.extend(org.owners());
    users.extend(org.set_users.values().flatten().filter_map(|id| org.users.get(id)));
    users
}

/// Checks that nothing names a removed place.
pub(super) fn check_places_unused(
    org: &OrgState,
    places: &BTreeSet<Place>,
) -> Result<(), Rejection> {
    let Some(place) = places.first() else { return Ok(()) };
    let code = match place {
        Place::Zone(_) => RejectionCode::ZoneInUse,
        Place::Concept(_) => RejectionCode::ConceptInUse,
        Place::Store(_) | Place::Org => RejectionCode::StoreInUse,
    };
    let removed = if places.len() == 1 {
        format!("`{place}`")
    } else {
        "the places being removed".to_owned()
    };

    let message = format!(
        "assignments refer to {removed}: remove them first, or force the removal, which also \
         removes the place from them"
    );
    Rejection::new(code, message).if_any(holders_at(org, places))?;

    let rules = rules::naming(org, places).map(|rule| AccessRule::object_id(&rule.org, &rule.id));
    let hours = places.iter().flat_map(|place| hours::ids_at(org, place));
    let message = format!(
        "rules or opening hours refer to {removed}: change them first, or force the removal"
    );
    Rejection::new(code, message).if_any(rules.chain(hours))
}

/// Lists the users and user groups that name one of these places, themselves or in an attachment.
fn holders_at(org: &OrgState, places: &BTreeSet<Place>) -> Vec<String> {
    let (users, groups) = naming(org, places);
    let placed = places.iter().flat_map(|place| org.attachments.placed_at(place));
    let users: BTreeSet<&UserId> = users.into_iter().map(|user| &user.id).chain(placed).collect();
    let groups: BTreeSet<&UserGroupId> = groups
        .into_iter()
        .map(|group| &group.id)
        .chain(group_sets::groups_naming(org, places))
        .collect();

    let users = users.iter().map(|user| format!("user:{user}"));
    users.chain(groups.iter().map(|group| format!("user-group:{group}"))).collect()
}

pub(super) fn check_zone_unused(org: &OrgState, code: &ZoneCode) -> Result<(), Rejection> {
    let children = org
        .zones
        .values()
        .filter(|zone| zone.parent.as_ref() == Some(code))
        .map(|zone| format!("zone:{}", zone.code));
    let stores =
        org.zone_stores.get(code).into_iter().flatten().map(|store| format!("store:{store}"));

    let message = format!("zone `{code}` contains stores or zones: move them first");
    Rejection::new(RejectionCode::ZoneInUse, message).if_any(children.chain(stores))
}

pub(super) fn check_concept_unused(org: &OrgState, code: &ConceptCode) -> Result<(), Rejection> {
    let children = org
        .concepts
        .values()
        .filter(|concept| concept.parent.as_ref() == Some(code))
        .map(|concept| format!("concept:{}", concept.code));
    let stores =
        org.concept_stores.get(code).into_iter().flatten().map(|store| format!("store:{store}"));

    let message = format!("concept `{code}` contains stores or concepts: move them first");
    Rejection::new(RejectionCode::ConceptInUse, message).if_any(children.chain(stores))
}

pub(super) fn check_store_unused(org: &OrgState, code: &StoreCode) -> Result<(), Rejection> {
    let tills = org.tills_of(code).map(|till| format!("till:{code}/{}", till.code));
    let message = format!(
        "store `{code}` has tills: move them first, or force the removal to remove them too"
    );
    Rejection::new(RejectionCode::StoreInUse, message).if_any(tills)
}

pub(super) fn check_resource_unused(org: &OrgState, id: &ResourceId) -> Result<(), Rejection> {
    let endpoints = org.resource_endpoints.get(id).into_iter().flatten();
    let message = format!("resource `{id}` has endpoints: move or remove them first");
    Rejection::new(RejectionCode::ResourceInUse, message).if_any(endpoints)
}

/// Records that an ID may never be used again.
pub(super) fn retire(draft: &mut Draft<'_>, id: &ObjectId) {
    if let Some(org) = id.org() {
        let retired = Tombstone::new(org.clone(), id.to_string().into(), draft.new_meta());
        draft.put(Object::Tombstone(Arc::new(retired)));
    }
}

/// Refuses an id that is retired in its org.
pub(super) fn check_not_retired(org: &OrgState, id: &ObjectId) -> Result<(), Rejection> {
    if org.is_retired(id) {
        return Err(Rejection::new(RejectionCode::IdRetired, retired_text(id)));
    }
    Ok(())
}

pub(super) fn retired_text(id: &ObjectId) -> String {
    let or_undo = matches!(
        id,
        ObjectId::Zone(..) | ObjectId::Concept(..) | ObjectId::Store(..) | ObjectId::Till(..)
    );
    format!(
        "`{id}` was removed, and IDs are never reused: choose another{}",
        if or_undo { ", or undo its removal" } else { "" }
    )
}

/// Moves a till. From the next check on, the new store's group applies to it. Its old id can be
/// used again (AG-25).
pub(super) fn move_till(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    store: &StoreCode,
    till: &TillCode,
    to: &StoreCode,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record = state
        .tills
        .get(&(store.clone(), till.clone()))
        .ok_or_else(|| not_found::till(store, till))?;
    if !state.stores.contains_key(to) {
        return Err(not_found::store(to));
    }

    if store == to {
        return Ok(());
    }
    if state.tills.contains_key(&(to.clone(), till.clone())) {
        // Removing the other till wouldn't help, because that retires its ID.
        let message = format!(
            "store `{to}` already has a till `{till}`: move that till to another store first, or \
             create a till with another code in `{to}`"
        );
        return Err(Rejection::new(RejectionCode::TillExists, message));
    }

    draft.read(ObjectId::Store(org.clone(), to.clone()));
    draft.remove(&ObjectId::Till(org.clone(), store.clone(), till.clone()));
    draft.put(Object::Till(Arc::new(Till {
        store: to.clone(),
        meta: draft.new_meta(),
        ..(**record).clone()
    })));
    Ok(())
}

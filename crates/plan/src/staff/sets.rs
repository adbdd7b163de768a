//! Permission sets: made, edited, and assigned to users at places (UM-7 to UM-14, UM-17, UM-22).

pub(crate) mod no_effect;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::rights;
use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::command::{Assign, Reference, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::{Actions, ModuleGrant, Permission};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::{OrgState, SET, State};

use super::{group_sets, periods, user_groups, users};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::names::Bundles;
use crate::objects::list_items;
use crate::org as org_of;

/// The places of a holder's assignments, by set and period.
type AssignedPlaces = BTreeMap<(SetId, Bounds), Vec<Place>>;

/// The set that a reference means: the org's own or a standard one.
pub(crate) fn find(
    state: &State,
    org: &OrgState,
    reference: &Reference,
) -> Result<SetId, Rejection> {
    let unknown = || {
        Rejection::new(RejectionCode::SetUnknown, format!("permission set `{reference}` not found"))
    };
    Bundles::new(state, org, SET)
        .find(&reference.0)
        .and_then(|id| id.parse().ok())
        .ok_or_else(unknown)
}

fn check_not_standard(state: &State, org: &OrgState, id: &SetId) -> Result<(), Rejection> {
    match (org.sets.get(id), state.platform.set(id.as_str())) {
        (None, Some(standard)) => {
            let message = format!(
                "permission set `{}` is a standard set and cannot be changed: clone it instead",
                standard.name
            );
            Err(Rejection::new(RejectionCode::BuiltinImmutable, message))
        }
        (Some(_), _) | (None, None) => Ok(()),
    }
}

/// Creates a permission set, either empty or as a copy of another one. Grants that the catalogue
/// doesn't offer are left out of a copy, and listed in a warning (UM-14).
pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    description: &Arc<str>,
    grants: &[ModuleGrant],
    clone_of: Option<&Reference>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let base = match clone_of {
        Some(source) => copy_offered_grants(draft, state, source)?,
        None => Vec::new(),
    };

    let set = PermissionSet {
        org: org.clone(),
        id: Bundles::new(draft.state, state, SET).id_for(name)?,
        name: name.clone(),
        description: description.clone(),
        grants: Arc::new(merged(&base, grants)),
        meta: draft.new_meta(),
    };
    draft.put(Object::Set(Arc::new(set)));
    Ok(())
}

/// Returns the grants of a set that a custom set may have, and warns of the others.
fn copy_offered_grants(
    draft: &mut Draft<'_>,
    org: &OrgState,
    source: &Reference,
) -> Result<Vec<ModuleGrant>, Rejection> {
    let source = find(draft.state, org, source)?;

    let mut copied = Vec::new();
    for grant in grants_of_set(draft.state, org, &source) {
        let offered = offered_actions(draft.state, org, &grant.module);
        let dropped = grant.actions - offered;
        if !dropped.is_empty() {
            draft.warn(format!(
                "`{}` {dropped} was not copied: the catalogue does not offer it to custom sets",
                grant.module
            ));
        }
        copied.push(ModuleGrant { module: grant.module.clone(), actions: grant.actions & offered });
    }
    Ok(copied)
}

/// The actions of a sub-module that the catalogue offers to custom sets.
fn offered_actions(state: &State, org: &OrgState, module: &ModuleId) -> Actions {
    org.offered(&state.platform, module.as_str()).unwrap_or(Actions::empty())
}

/// Edits a custom set. Grants that the catalogue has dropped stay in it without effect, until their
/// sub-module is edited.
pub(crate) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    name: Option<&Name>,
    description: Option<&Arc<str>>,
    grants: &[ModuleGrant],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let id = find(draft.state, state, reference)?;
    check_not_standard(draft.state, state, &id)?;
    let Some(present) = state.sets.get(&id) else { return Err(not_found::set(&id)) };

    let mut set = (**present).clone();
    set.name = name.unwrap_or(&set.name).clone();
    set.description = description.unwrap_or(&set.description).clone();
    set.grants = Arc::new(merged(&set.grants, grants));
    draft.put(Object::Set(Arc::new(set)));
    Ok(())
}

/// Merges sub-modules into the present ones. A sub-module without actions is removed.
fn merged(present: &[ModuleGrant], grants: &[ModuleGrant]) -> Vec<ModuleGrant> {
    let mut named: BTreeMap<ModuleId, Actions> = BTreeMap::new();
    for grant in grants {
        *named.entry(grant.module.clone()).or_default() |= grant.actions;
    }

    let mut all: BTreeMap<ModuleId, Actions> =
        present.iter().map(|grant| (grant.module.clone(), grant.actions)).collect();
    all.extend(named);
    all.into_iter()
        .filter(|(_, actions)| !actions.is_empty())
        .map(|(module, actions)| ModuleGrant { module, actions })
        .collect()
}

/// Checks that a custom set only grants what the catalogue offers (UM-13), and nothing that its
/// users may not hold.
pub(crate) fn validate(org: Transition<'_>, set: &PermissionSet) -> Result<(), Rejection> {
    if org.after.platform.set(set.id.as_str()).is_some() {
        let message =
            format!("permission set `{}` is a standard set and cannot be changed", set.id);
        return Err(Rejection::new(RejectionCode::BuiltinImmutable, message));
    }

    check_new_grants_offered(org, set)?;
    if set.grants.iter().any(|grant| grant.actions.is_empty())
        || !set.grants.is_sorted_by(|a, b| a.module < b.module)
    {
        let message = format!(
            "the grants of permission set `{}` must be sorted, unique and not empty",
            set.name
        );
        return Err(Rejection::new(RejectionCode::PermissionUnavailable, message));
    }

    check_holders(org, &set.id)
}

/// Checks that the catalogue offers each new or changed grant of a set.
fn check_new_grants_offered(org: Transition<'_>, set: &PermissionSet) -> Result<(), Rejection> {
    let old = org.old.sets.get(&set.id);
    let changed =
        set.grants.iter().filter(|grant| !old.is_some_and(|old| old.grants.contains(grant)));

    let mut unavailable = Vec::new();
    for grant in changed {
        let missing = grant.actions - offered_actions(org.after, org.new, &grant.module);
        if !missing.is_empty() {
            unavailable.push(format!("{} {missing}", grant.module));
        }
    }

    let message = "the catalogue does not offer these permissions to custom sets";
    Rejection::new(RejectionCode::PermissionUnavailable, message).if_any(unavailable)
}

/// Checks that editing a set gives no reserved permission to a user group or a standard user.
fn check_holders(org: Transition<'_>, id: &SetId) -> Result<(), Rejection> {
    if let Some(group) = org.new.attachments.groups_with_set(id.as_str()).next() {
        group_sets::check_not_reserved(org.after, org.new, group, id)?;
    }

    // Every type of user may hold a set without reserved permissions.
    if rights::reserved(grants_of_set(org.after, org.new, id)).is_none() {
        return Ok(());
    }
    let holders = org.new.set_users.get(id).into_iter().flatten();
    for user in holders.filter_map(|user| org.new.users.get(user)) {
        check_may_hold(org.after, org.new, user.user_type, id)?;
    }
    Ok(())
}

/// Checks that no user or user group has a set that is removed by undoing its creation.
pub(crate) fn check_unassigned(org: &OrgState, set: &PermissionSet) -> Result<(), Rejection> {
    let users = org.set_users.get(&set.id).into_iter().flatten().map(UserId::to_string);
    let groups = org.attachments.groups_with_set(set.id.as_str());
    let holders = users.chain(groups.map(|group| format!("user-group:{group}")));
    let message = format!(
        "permission set `{}` is assigned: remove it from its users and user groups first, or \
         force the removal",
        set.name
    );
    Rejection::new(RejectionCode::SetAssigned, message).if_any(holders)
}

/// Removes a custom set. An assigned set needs `force`, which also takes it from all users
/// and user groups (UM-22).
pub(crate) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &SetId,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    check_not_standard(draft.state, state, id)?;
    if !state.sets.contains_key(id) {
        return Err(not_found::set(id));
    }
    if !force {
        return Ok(());
    }

    group_sets::remove_set(draft, state, id);
    let holders = state.set_users.get(id).into_iter().flatten();
    for user in holders.filter_map(|user| state.users.get(user)) {
        let mut more = user.more().clone();
        more.sets.retain(|grant| grant.set != *id);
        draft.put(Object::User(Arc::new(user.with_more(more))));
    }
    Ok(())
}

/// Changes the permission sets of a user, at places (UM-8, UM-9).
pub(crate) fn assign(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    user: &UserId,
    verb: Verb,
    sets: &[Assign],
    permissions: &[Permission],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !permissions.is_empty() {
        let message = "a permission cannot be assigned directly to a user: add it to a permission \
                       set, and assign the set";
        return Err(Rejection::new(RejectionCode::DirectPermissionForbidden, message)
            .with_examples(permissions));
    }

    let record = state.users.get(user).ok_or_else(|| not_found::user(user))?;
    let holder = ObjectId::User(org.clone(), user.clone());
    let mut more = record.more().clone();
    more.sets = reassigned(draft, state, &holder, &more.sets, verb, sets)?;

    // A request that changes nothing has no changes to derive its warnings from.
    if more.sets == record.more().sets {
        warn_of_idle_request(draft, state, record, verb, sets);
    }

    draft.put(Object::User(Arc::new(record.with_more(more))));
    Ok(())
}

/// Adds permission sets to a user whose own places the same change widens to include theirs.
pub(crate) fn add_within_reach(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &UserId,
    sets: &[Assign],
) -> Result<(), Rejection> {
    let record = org.users.get(user).ok_or_else(|| not_found::user(user))?;
    let holder = ObjectId::User(record.org.clone(), user.clone());
    let mut more = record.more().clone();
    more.sets = reassigned(draft, org, &holder, &more.sets, Verb::Add, sets)?;
    draft.put(Object::User(Arc::new(record.with_more(more))));
    Ok(())
}

/// Returns the sets of a user or a user group after an assignment. A set is assigned for only one
/// period at each place. Removing a set at a place also removes it at the places below.
pub(crate) fn reassigned(
    draft: &mut Draft<'_>,
    org: &OrgState,
    holder: &ObjectId,
    current: &[SetGrant],
    verb: Verb,
    sets: &[Assign],
) -> Result<Vec<SetGrant>, Rejection> {
    if sets.is_empty() && verb != Verb::Set {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no permission sets specified"));
    }
    user_groups::check_places_per_change(sets)?;

    let mut assigned = match verb {
        Verb::Set => AssignedPlaces::new(),
        Verb::Add | Verb::Remove => from_grants(current),
    };
    let mut removed = Vec::new();
    for assign in sets {
        match verb {
            Verb::Set | Verb::Add => add_places(draft, org, current, verb, assign, &mut assigned)?,
            Verb::Remove => {
                let id = held_or_found(draft.state, org, current, &assign.bundle)?;
                remove_places(org, &id, assign, &mut assigned)?;
                removed.push((id, &assign.places));
            }
        }
    }

    for (id, places) in removed {
        let remaining = unexpired_places(&assigned, &id, draft.later(0));
        warn_of_wider(draft, org, holder, &id, places, &remaining);
    }
    Ok(into_grants(assigned))
}

/// Assigns a set at some places, for the assignment's period instead of any that they had.
fn add_places(
    draft: &mut Draft<'_>,
    org: &OrgState,
    current: &[SetGrant],
    verb: Verb,
    assign: &Assign,
    assigned: &mut AssignedPlaces,
) -> Result<(), Rejection> {
    let id = find(draft.state, org, &assign.bundle)?;
    users::check_places_known(org, &assign.places)?;
    let kept = match verb {
        Verb::Add => kept_places(draft, current, &id, assign),
        Verb::Set | Verb::Remove => BTreeSet::new(),
    };

    user_groups::check_future_bounds(draft, assign.bounds)?;
    if assign.places.is_empty() {
        return Err(place_required(&id));
    }

    drop_places(assigned, &id, |place| assign.places.contains(place) && !kept.contains(place));
    let added = assign.places.iter().filter(|place| !kept.contains(place));
    assigned.entry((id, assign.bounds)).or_default().extend(added.cloned());
    Ok(())
}

/// Removes a set at some places and those below them, or everywhere if none is named.
fn remove_places(
    org: &OrgState,
    id: &SetId,
    assign: &Assign,
    assigned: &mut AssignedPlaces,
) -> Result<(), Rejection> {
    users::check_places_known(org, &assign.places)?;
    user_groups::reject_bounds_on_removal("permission sets", assign.bounds)?;

    let named = PlaceSet::new(org, &assign.places);
    drop_places(assigned, id, |place| assign.places.is_empty() || named.covers(place));
    Ok(())
}

/// Finds a set to remove. A set that no longer exists can still be taken away.
fn held_or_found(
    state: &State,
    org: &OrgState,
    held: &[SetGrant],
    reference: &Reference,
) -> Result<SetId, Rejection> {
    match held.iter().find(|grant| grant.set.as_str() == &*reference.0) {
        Some(grant) => Ok(grant.set.clone()),
        None => find(state, org, reference),
    }
}

/// Drops places from every period of a set.
fn drop_places(assigned: &mut AssignedPlaces, id: &SetId, is_dropped: impl Fn(&Place) -> bool) {
    for (_, places) in assigned.iter_mut().filter(|((set, _), _)| set == id) {
        places.retain(|place| !is_dropped(place));
    }
}

fn unexpired_places(assigned: &AssignedPlaces, id: &SetId, now: Tick) -> Vec<Place> {
    assigned
        .iter()
        .filter(|((set, bounds), _)| set == id && bounds.not_after.is_none_or(|until| now < until))
        .flat_map(|(_, places)| places)
        .cloned()
        .collect()
}

fn from_grants(grants: &[SetGrant]) -> AssignedPlaces {
    let mut assigned = AssignedPlaces::new();
    for SetGrant { set, places, bounds } in grants {
        assigned.entry((set.clone(), *bounds)).or_default().extend_from_slice(places);
    }
    assigned
}

/// Returns the stored form: sorted, without duplicates, and without grants that have no place.
fn into_grants(assigned: AssignedPlaces) -> Vec<SetGrant> {
    let mut grants = Vec::new();
    for ((set, bounds), mut places) in assigned {
        places.sort();
        places.dedup();
        if !places.is_empty() {
            grants.push(SetGrant { set, places, bounds });
        }
    }
    grants.sort();
    grants
}

/// Returns the places whose period an `add` leaves as it is: if it names a further place, those at
/// which the set is already assigned. Otherwise it replaces their period.
fn kept_places<'a>(
    draft: &mut Draft<'_>,
    current: &'a [SetGrant],
    id: &SetId,
    assign: &Assign,
) -> BTreeSet<&'a Place> {
    let named: BTreeSet<&Place> = assign.places.iter().collect();
    let mut held: BTreeMap<Bounds, Vec<&Place>> = BTreeMap::new();
    for grant in current.iter().filter(|it| it.set == *id && periods::is_current(draft, it.bounds))
    {
        for place in grant.places.iter().filter(|place| named.contains(place)) {
            held.entry(grant.bounds).or_default().push(place);
        }
    }

    let all: BTreeSet<&Place> = held.values().flatten().copied().collect();
    let keeps = all.len() < named.len() && !draft.state.replays_version_1();
    if !keeps {
        return BTreeSet::new();
    }

    for (period, places) in held {
        let what = format!("permission set `{id}` at {}", list_items(places));
        periods::warn_of_kept(draft, &what, period, assign.bounds);
    }
    all
}

/// Warns that the holder keeps a removed set at a place that may include where it was removed.
fn warn_of_wider(
    draft: &mut Draft<'_>,
    org: &OrgState,
    holder: &ObjectId,
    id: &SetId,
    removed: &[Place],
    remaining: &[Place],
) {
    let remaining_names = list_overlapping(org, remaining, removed);
    let removed_names = list_overlapping(org, removed, remaining);
    if !removed_names.is_empty() {
        draft.warn(format!(
            "`{holder}` still has permission set `{id}` at {remaining_names}, which may include \
             {removed_names}: remove it there as well"
        ));
    }
}

/// Lists those of `places` that may overlap one of `others`.
fn list_overlapping(org: &OrgState, places: &[Place], others: &[Place]) -> String {
    let others = PlaceSet::new(org, others);
    list_items(places.iter().filter(|place| others.may_meet(place)))
}

pub(crate) fn place_required(id: &SetId) -> Rejection {
    let message = format!(
        "permission set `{id}` must be assigned at a place: `org`, a zone, a concept or a store"
    );
    Rejection::new(RejectionCode::PlaceRequired, message)
}

fn warn_of_idle_request(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &User,
    verb: Verb,
    sets: &[Assign],
) {
    let now = draft.later(0);
    for assign in sets {
        let warnings = match (verb, find(draft.state, org, &assign.bundle)) {
            (Verb::Set | Verb::Add, _) => {
                no_effect::of_assignment(org, user, &assign.places, assign.bounds, now)
            }
            (Verb::Remove, Ok(id)) => Vec::from_iter(no_effect::of_removal(org, user, &id, now)),
            // A set that no longer exists grants nothing.
            (Verb::Remove, Err(_)) => Vec::new(),
        };
        warnings.into_iter().for_each(|warning| draft.warn(warning));
    }
}

/// Checks whether a user of this type may have a set.
pub(crate) fn check_may_hold(
    state: &State,
    org: &OrgState,
    user_type: UserType,
    id: &SetId,
) -> Result<(), Rejection> {
    match (user_type, rights::reserved_for_admins(state, org, id)) {
        (UserType::Standard, Some(reserved)) => {
            let message = format!(
                "permission set `{id}` contains `{reserved}`, which is for admins and owners only: \
                 a standard user can hold only View on it, through a custom set"
            );
            Err(Rejection::new(RejectionCode::PermissionUnavailable, message))
        }
        (UserType::Standard, None) | (UserType::Admin | UserType::Owner, _) => Ok(()),
    }
}

//! Permission sets of user groups: assigning them, and what makes them valid (UM-25, UM-26).
//! `authority::group_sets` decides who may change them.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::rights::reserved;
use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::group_sets::{AssignGroupSets, normalise};
use bailiwick_model::ids::{ObjectId, OrgCode, SetId, UserGroupId};
use bailiwick_model::limits::{GROUP_SETS_MAX, MEMBER_PERMISSIONS_MAX, SETS_ASSIGNED_MAX};
use bailiwick_model::memberships::EffectiveMembership;
use bailiwick_model::not_found;
use bailiwick_model::object::{
    Attachment, AttachmentKind, AttachmentValue, Audience, Delta, Grants, Object, SetGrant, User,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::{sets, user_groups, users};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::org as org_of;

pub(crate) fn assign(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    request: &AssignGroupSets,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let group = user_groups::find(state, &request.group)?;
    let target = ObjectId::UserGroup(org.clone(), group.id.clone());
    let current = state.attachments.group_sets(&group.id);
    let wanted = sets::reassigned(draft, state, &target, current, request.verb, &request.sets)?;
    draft.read(target);
    put(draft, org, &group.id, wanted);
    Ok(())
}

/// Replaces a group's sets. An empty list is not stored.
pub(crate) fn put(draft: &mut Draft<'_>, org: &OrgCode, group: &UserGroupId, sets: Vec<SetGrant>) {
    match stored(draft, org, group, sets) {
        Some(object) => draft.put(object),
        None => {
            let target = ObjectId::UserGroup(org.clone(), group.clone());
            draft.remove(&AttachmentKind::PermissionSets.id(org, &target));
        }
    }
}

/// The object that stores a group's sets; `None` if there are none.
pub(crate) fn stored(
    draft: &Draft<'_>,
    org: &OrgCode,
    group: &UserGroupId,
    mut sets: Vec<SetGrant>,
) -> Option<Object> {
    if sets.is_empty() {
        return None;
    }
    normalise(&mut sets);
    let target = ObjectId::UserGroup(org.clone(), group.clone());
    let value = AttachmentValue::PermissionSets(sets);
    Some(Attachment { org: org.clone(), target, value, meta: draft.new_meta() }.into())
}

/// Takes a set from every group that has it.
pub(crate) fn remove_set(draft: &mut Draft<'_>, org: &OrgState, set: &SetId) {
    for group in org.attachments.groups_with_set(set.as_str()) {
        let mut sets = org.attachments.group_sets(group).to_vec();
        sets.retain(|grant| grant.set != *set);
        put(draft, &org.org.org, group, sets);
    }
}

/// Removes a place from the sets of every group, and the assignments that have no other place.
pub(crate) fn remove_place(draft: &mut Draft<'_>, org: &OrgState, place: &Place) {
    for group in groups_naming(org, &BTreeSet::from([place.clone()])) {
        let mut sets = org.attachments.group_sets(group).to_vec();
        sets.iter_mut().for_each(|grant| grant.places.retain(|other| other != place));
        sets.retain(|grant| !grant.places.is_empty());
        put(draft, &org.org.org, group, sets);
    }
}

/// The groups that have a set at one of the places.
pub(crate) fn groups_naming<'a>(
    org: &'a OrgState,
    places: &BTreeSet<Place>,
) -> Vec<&'a UserGroupId> {
    let groups = org.attachments.all_group_sets();
    let naming = groups.filter(|(_, sets)| places_of(sets).any(|place| places.contains(place)));
    naming.map(|(group, _)| group).collect()
}

/// Validates a group's new or changed sets. An assignment that the group already had may stay.
pub(crate) fn validate(
    org: Transition<'_>,
    target: &ObjectId,
    sets: &[SetGrant],
) -> Result<(), Rejection> {
    let ObjectId::UserGroup(_, id) = target else { return Ok(()) };
    if org.new.user_groups.get(id).is_some_and(|group| group.audience == Audience::Customer) {
        let message =
            format!("user group `{id}` is for customers: only employees can have permission sets");
        return Err(Rejection::new(RejectionCode::AudienceMismatch, message));
    }

    let had = org.old.attachments.group_sets(id);
    if sets.len() > GROUP_SETS_MAX.max(had.len()) {
        let message = format!(
            "user group `{id}` would have {} permission set assignments, but the maximum is \
             {GROUP_SETS_MAX}: combine related sets, or split the group",
            sets.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    users::check_place_count(&target.to_string(), places_of(had).count(), places_of(sets).count())?;

    let mut normalised = sets.to_vec();
    normalise(&mut normalised);
    if sets.is_empty() || normalised != sets {
        let message = format!(
            "the permission sets of user group `{id}` must be sorted, unique and not empty"
        );
        return Err(Rejection::new(RejectionCode::KeyRepeated, message));
    }

    for grant in sets.iter().filter(|grant| !had.contains(grant)) {
        validate_grant(org, id, had, grant)?;
    }

    // The new places must suit the designation of every member.
    let old_places: BTreeSet<&Place> = places_of(had).collect();
    let new_places = one_per_level(places_of(sets).filter(|place| !old_places.contains(place)));
    org.new
        .members_of(id)
        .iter()
        .filter_map(|member| org.new.users.get(member))
        .try_for_each(|member| check_designation(member, id, &new_places))
}

fn validate_grant(
    org: Transition<'_>,
    group: &UserGroupId,
    had: &[SetGrant],
    grant: &SetGrant,
) -> Result<(), Rejection> {
    let earlier = || had.iter().filter(|had| had.set == grant.set);
    let exists = org.new.sets.contains_key(&grant.set)
        || org.after.platform.set(grant.set.as_str()).is_some();
    if !exists && earlier().next().is_none() {
        return Err(not_found::set(&grant.set));
    }

    if grant.places.is_empty() {
        return Err(sets::place_required(&grant.set));
    }
    users::check_new_places_known(org.new, earlier().flat_map(|had| &had.places), &grant.places)?;
    users::validate_bounds(grant.bounds)?;

    // The platform may have added to a set since it was assigned. Its places can still be reduced.
    let is_reduced = earlier().any(|had| {
        had.bounds == grant.bounds && grant.places.iter().all(|place| had.places.contains(place))
    });
    if is_reduced { Ok(()) } else { check_not_reserved(org.after, org.new, group, &grant.set) }
}

/// A group can have only sets that a standard user may hold, because a directory may choose its
/// members.
pub(crate) fn check_not_reserved(
    state: &State,
    org: &OrgState,
    group: &UserGroupId,
    set: &SetId,
) -> Result<(), Rejection> {
    let Some(module) = reserved(grants_of_set(state, org, set)) else { return Ok(()) };
    let message = format!(
        "user group `{group}` cannot have permission set `{set}` with `{module}`, which is for \
         admins and owners only: assign such a set directly to them"
    );
    Err(Rejection::new(RejectionCode::PermissionUnavailable, message))
}

/// Checks the designations of new members, and the limits on all groups together.
pub(crate) fn check(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    if org.new.attachments.all_group_sets().next().is_none() {
        return Ok(());
    }

    let mut may_grow = false;
    for object in changes.iter().filter_map(|change| change.after.as_ref()) {
        may_grow |= match object {
            Object::User(user) => check_member(org, user)?,
            Object::Set(_) => true,
            other => match other.attached_grants() {
                Grants::PlacedMemberships(id, _) => {
                    org.new.users.get(id).map_or(Ok(false), |user| check_member(org, user))?
                }
                grants => matches!(grants, Grants::GroupSets(..)),
            },
        };
    }
    if may_grow { check_totals(org) } else { Ok(()) }
}

/// Checks a user's designation against the sets of their groups. Returns whether the user joins a
/// group that has sets.
fn check_member(org: Transition<'_>, user: &User) -> Result<bool, Rejection> {
    let old = org.old.users.get(&user.id);
    let is_redesignated = old.is_none_or(|old| old.more().designation != user.more().designation);
    let had = old.into_iter().flat_map(|old| org.old.memberships_of(old));
    let had: BTreeSet<_> = had.map(|membership| (membership.group, membership.place)).collect();

    let mut joins = false;
    for EffectiveMembership { group, place, .. } in org.new.memberships_of(user) {
        let sets = org.new.attachments.group_sets(group);
        if sets.is_empty() {
            continue;
        }
        let is_new = !had.contains(&(group, place));
        joins |= is_new;
        if (is_new || is_redesignated) && user.more().designation.is_some() {
            check_designation(user, group, &one_per_level(places_of(sets)))?;
        }
    }
    Ok(joins)
}

/// A designation limits the places of inherited sets as it does those of direct ones (UM-17).
fn check_designation(user: &User, group: &UserGroupId, places: &[&Place]) -> Result<(), Rejection> {
    let Some(designation) = &user.more().designation else { return Ok(()) };
    let Some(place) = places.iter().find(|place| place.level() != designation.level) else {
        return Ok(());
    };
    let message = format!(
        "`user:{}` has the designation `{}`, which requires assignments at {} level, but user \
         group `{group}` would give them a permission set at `{place}`: change the designation, \
         or use another group",
        user.id, designation.name, designation.level
    );
    Err(Rejection::new(RejectionCode::LevelMismatch, message))
}

/// An organisation that is already over a limit may stay so, but cannot grow.
fn check_totals(org: Transition<'_>) -> Result<(), Rejection> {
    let assigned = |of: &OrgState| -> usize {
        of.attachments.all_group_sets().map(|(_, sets)| sets.len()).sum()
    };
    let assignments = assigned(org.new);
    if assignments > SETS_ASSIGNED_MAX && assignments > assigned(org.old) {
        let message = format!(
            "the user groups would have {assignments} permission set assignments in total, but \
             the maximum is {SETS_ASSIGNED_MAX}: combine related sets"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let inherited = inherited_total(org.after, org.new);
    if inherited > MEMBER_PERMISSIONS_MAX && inherited > inherited_total(org.after, org.old) {
        let message = format!(
            "the members of all user groups would inherit {inherited} permissions and places in \
             total, but the maximum is {MEMBER_PERMISSIONS_MAX}: give each group only the sets \
             that its members need, and use zones or concepts instead of stores"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

/// The permissions and places in the sets of all groups, counted once per member.
fn inherited_total(state: &State, org: &OrgState) -> usize {
    let mut sizes: BTreeMap<&SetId, usize> = BTreeMap::new();
    let mut total = 0_usize;
    for (group, sets) in org.attachments.all_group_sets() {
        let members = org.membership_count(group);
        if members == 0 {
            continue;
        }
        for grant in sets {
            let permissions = *sizes.entry(&grant.set).or_insert_with(|| {
                let modules = grants_of_set(state, org, &grant.set).iter();
                modules.map(|module| module.actions.each().count()).sum()
            });
            total = total.saturating_add(members * (permissions + grant.places.len()));
        }
    }
    total
}

fn places_of(sets: &[SetGrant]) -> impl Iterator<Item = &Place> {
    sets.iter().flat_map(|grant| &grant.places)
}

/// The first place of each kind.
fn one_per_level<'a>(places: impl Iterator<Item = &'a Place>) -> Vec<&'a Place> {
    let mut levels = BTreeSet::new();
    places.filter(|place| levels.insert(place.level())).collect()
}

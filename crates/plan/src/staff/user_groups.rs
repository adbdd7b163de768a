//! User groups: their controls and their members (AC-2, AC-5 to AC-8, AC-21, AC-22).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::command::{Assign, Reference, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::limits::{
    ALLOCATE_STORES_MAX, CONTROLS_ASSIGNED_MAX, GROUP_CONTROLS_MAX, GROUP_SCOPES_MAX,
    MEMBER_SCOPES_AVERAGE_MAX, MEMBER_SCOPES_MAX, MEMBERS_MAX,
};
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::scopes::{of_control, tighter};
use bailiwick_model::state::{OrgState, State, USER_GROUP};

use super::{may_assign, periods, placed_memberships, users};
use crate::access::{controls, rules};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::names::Bundles;
use crate::objects::{list_items, list_names};
use crate::org as org_of;

/// Finds a user group by ID, or by name if none has that ID.
pub(crate) fn find<'a>(
    org: &'a OrgState,
    reference: &Reference,
) -> Result<&'a Arc<UserGroup>, Rejection> {
    let named = || org.named(USER_GROUP, &reference.0).and_then(|id| org.user_groups.get(&**id));
    org.user_groups
        .get(&*reference.0)
        .or_else(named)
        .ok_or_else(|| not_found::user_group(&reference.0))
}

pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    description: &Arc<str>,
    audience: Audience,
) -> Result<UserGroupId, Rejection> {
    let state = org_of(draft.state, org)?;
    let group = UserGroup {
        org: org.clone(),
        id: Bundles::new(draft.state, state, USER_GROUP).id_for(name)?,
        name: name.clone(),
        description: description.clone(),
        audience,
        controls: Arc::default(),
        meta: draft.new_meta(),
    };
    let id = group.id.clone();
    draft.put(Object::UserGroup(Arc::new(group)));
    Ok(id)
}

pub(crate) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    name: Option<&Name>,
    description: Option<&Arc<str>>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let mut group = (**find(state, reference)?).clone();
    group.name = name.unwrap_or(&group.name).clone();
    group.description = description.unwrap_or(&group.description).clone();
    draft.put(Object::UserGroup(Arc::new(group)));
    Ok(())
}

/// Changes the access controls of a group. A control that is added again keeps its places, and gets
/// the new ones too. Setting an empty list removes all controls.
pub(crate) fn assign_controls(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    verb: Verb,
    named: &[Assign],
    direct: &[UserId],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !direct.is_empty() {
        let message = "an access control cannot be assigned directly to a user: add the user to a \
                       user group that has it";
        return Err(
            Rejection::new(RejectionCode::DirectControlForbidden, message).with_examples(direct)
        );
    }

    let group = find(state, reference)?;
    if named.is_empty() && verb != Verb::Set {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no access controls specified"));
    }
    check_places_per_change(named)?;
    let requested = requested_grants(draft, state, group, verb, named)?;

    let mut grants: BTreeMap<ControlId, ControlGrant> =
        group.controls.iter().map(|grant| (grant.control.clone(), grant.clone())).collect();
    match verb {
        Verb::Set => grants = requested,
        Verb::Add => {
            for (control, grant) in requested {
                let grant = match grants.get(&control) {
                    Some(had) => combine_grants(draft, state, had, grant)?,
                    None => grant,
                };
                grants.insert(control, grant);
            }
        }
        Verb::Remove => grants.retain(|control, _| !requested.contains_key(control)),
    }

    let controls = Arc::new(grants.into_values().collect());
    draft.put(Object::UserGroup(Arc::new(UserGroup { controls, ..(**group).clone() })));
    Ok(())
}

/// Limits the number of places that the assignments of one change name together.
pub(crate) fn check_places_per_change(assignments: &[Assign]) -> Result<(), Rejection> {
    let places: usize = assignments.iter().map(|assign| assign.places.len()).sum();
    if places <= ALLOCATE_STORES_MAX {
        return Ok(());
    }
    let message = format!(
        "one change can have at most {ALLOCATE_STORES_MAX} places: use zones or concepts instead \
         of stores"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

/// Resolves the access controls that a command names. Repetitions must be identical.
fn requested_grants(
    draft: &mut Draft<'_>,
    org: &OrgState,
    group: &UserGroup,
    verb: Verb,
    named: &[Assign],
) -> Result<BTreeMap<ControlId, ControlGrant>, Rejection> {
    let mut requested: BTreeMap<ControlId, ControlGrant> = BTreeMap::new();
    for assign in named {
        let grant = match verb {
            Verb::Set | Verb::Add => grant_to_add(draft, org, group, assign)?,
            Verb::Remove => grant_to_remove(draft.state, org, group, assign)?,
        };
        if requested.get(&grant.control).is_some_and(|other| *other != grant) {
            let message = format!(
                "access control `{}` is specified twice with different places or time limits: a \
                 user group can have it only once",
                grant.control
            );
            return Err(Rejection::new(RejectionCode::KeyRepeated, message));
        }
        requested.insert(grant.control.clone(), grant);
    }
    Ok(requested)
}

/// Combines a group's grant of a control with a new one. A group has each control once, so all its
/// places share one period.
fn combine_grants(
    draft: &mut Draft<'_>,
    org: &OrgState,
    had: &ControlGrant,
    grant: ControlGrant,
) -> Result<ControlGrant, Rejection> {
    if supersedes(draft.state, &grant, had) || !periods::is_current(draft, had.bounds) {
        return Ok(grant);
    }

    if had.bounds != grant.bounds {
        let places =
            if had.places.is_empty() { list_names(&["org"]) } else { list_items(&had.places) };
        let message = format!(
            "the user group already has access control `{}` at {places} with different time \
             limits, and can have it only once: use the same time limits, or remove it first",
            grant.control
        );
        return Err(Rejection::new(RejectionCode::KeyRepeated, message));
    }

    // A grant without places covers the whole org, and so the new places too.
    if had.places.is_empty() {
        users::check_places_known(org, &grant.places)?;
        return Ok(had.clone());
    }

    let places = whole_or_sorted(&[&had.places[..], &grant.places].concat());
    Ok(ControlGrant { places, ..grant })
}

/// Whether a new grant replaces an old one. It must include all the old places. If it adds places,
/// it must not shorten the period at the old ones.
fn supersedes(state: &State, new: &ControlGrant, old: &ControlGrant) -> bool {
    let includes_period = tighter(old.bounds, new.bounds) == old.bounds;
    let may_shorten = old.places == new.places || state.replays_version_1();

    // An empty list of places means the whole org.
    match (old.places.is_empty(), new.places.is_empty()) {
        (true, is_whole_org) => is_whole_org,
        (false, true) => includes_period,
        (false, false) => {
            old.places.iter().all(|place| new.places.contains(place))
                && (includes_period || may_shorten)
        }
    }
}

/// Returns the control to assign. Its time limit must not have ended yet.
fn grant_to_add(
    draft: &mut Draft<'_>,
    org: &OrgState,
    group: &UserGroup,
    assign: &Assign,
) -> Result<ControlGrant, Rejection> {
    let control = controls::find(draft.state, org, &assign.bundle)?;
    check_future_bounds(draft, assign.bounds)?;
    if org.controls.contains_key(&control) {
        draft.read(ObjectId::Control(group.org.clone(), control.clone()));
    }
    Ok(ControlGrant { control, places: whole_or_sorted(&assign.places), bounds: assign.bounds })
}

/// Returns the control to remove. It may be one that the catalogue has dropped.
fn grant_to_remove(
    state: &State,
    org: &OrgState,
    group: &UserGroup,
    assign: &Assign,
) -> Result<ControlGrant, Rejection> {
    if !assign.places.is_empty() || !assign.bounds.is_always() {
        let message = format!(
            "access control `{}` can only be removed entirely: omit the places and time limits, \
             or assign it again with different ones",
            assign.bundle
        );
        return Err(Rejection::new(RejectionCode::PlaceForbidden, message));
    }

    let held = group.controls.iter().find(|grant| grant.control.as_str() == &*assign.bundle.0);
    let control = match held {
        Some(grant) => grant.control.clone(),
        None => controls::find(state, org, &assign.bundle)?,
    };
    Ok(ControlGrant { control, places: Vec::new(), bounds: Bounds::ALWAYS })
}

/// Returns places sorted and without duplicates; an empty list if one of them is the whole org.
pub(crate) fn whole_or_sorted(places: &[Place]) -> Vec<Place> {
    if places.contains(&Place::Org) {
        return Vec::new();
    }
    let all: BTreeSet<Place> = places.iter().cloned().collect();
    all.into_iter().collect()
}

/// Checks that a control and a group are for the same audience (AC-5).
fn check_audience(
    state: &State,
    org: &OrgState,
    group: &UserGroup,
    control: &ControlId,
) -> Result<(), Rejection> {
    match controls::audience_of(state, org, control) {
        Some(audience) if audience != group.audience => {
            let message = format!(
                "access control `{control}` is for the {audience} audience, but user group `{}` \
                 is for the {} audience",
                group.name, group.audience
            );
            Err(Rejection::new(RejectionCode::AudienceMismatch, message))
        }
        Some(_) | None => Ok(()),
    }
}

/// Checks that a period ends after it begins, and in the future. While the cluster's clock is ahead
/// of now, also refuses times that it has passed, because they would take effect at once.
pub(crate) fn check_future_bounds(draft: &Draft<'_>, bounds: Bounds) -> Result<(), Rejection> {
    users::validate_bounds(bounds)?;

    let now = draft.now();
    if bounds.not_after.is_some_and(|until| until <= now) {
        return Err(Rejection::new(
            RejectionCode::BoundsInvalid,
            "the expiry time is in the past: specify a future time",
        ));
    }

    let clock = draft.later(0);
    if bounds.moments().any(|moment| now < moment && moment <= clock) {
        let minutes = (clock.0 - now.0).div_ceil(60_000);
        let message = format!(
            "the cluster's clock is {minutes} minutes ahead, because the nodes' clocks were \
             wrong: specify a later time"
        );
        return Err(Rejection::new(RejectionCode::BoundsInvalid, message));
    }
    Ok(())
}

/// Refuses time limits on a removal, which is always immediate and permanent.
pub(crate) fn reject_bounds_on_removal(what: &str, bounds: Bounds) -> Result<(), Rejection> {
    if bounds.is_always() {
        return Ok(());
    }
    Err(Rejection::new(
        RejectionCode::BoundsInvalid,
        format!(
            "{what} are removed immediately and permanently: omit the time limits, or add them \
             again with an expiry time"
        ),
    ))
}

/// Changes the members of a group. A member who is added again gets the new time limits, so adding
/// twice is the same as once (AC-21). Setting an empty list removes all ordinary members. Only a
/// removal also ends placed memberships (UM-43).
pub(crate) fn assign_members(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    verb: Verb,
    named: &[UserId],
    bounds: Bounds,
    applications: &[ApplicationId],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !applications.is_empty() {
        let message = "an application cannot be a member of a user group: grant the scopes to the \
             application instead";
        return Err(
            Rejection::new(RejectionCode::MemberForbidden, message).with_examples(applications)
        );
    }

    let group = find(state, reference)?;
    if named.is_empty() && verb != Verb::Set {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no users specified"));
    }
    let named = known_users(state, named)?;

    let members = state.group_users.get(&group.id).into_iter().flatten();
    let leaving: Vec<&UserId> = match verb {
        Verb::Set => members.filter(|user| !named.contains(user)).collect(),
        Verb::Add => Vec::new(),
        Verb::Remove => members.filter(|user| named.contains(user)).collect(),
    };
    check_batch_size(named.len() + leaving.len())?;

    match verb {
        Verb::Set | Verb::Add => {
            check_future_bounds(draft, bounds)?;
            draft.read(ObjectId::UserGroup(org.clone(), group.id.clone()));
            for user in named.iter().filter_map(|id| state.users.get(*id)) {
                join(draft, user, &group.id, bounds);
            }
        }
        Verb::Remove => reject_bounds_on_removal("members", bounds)?,
    }
    for user in leaving.into_iter().filter_map(|id| state.users.get(id)) {
        remove_member(draft, user, &group.id);
    }

    match verb {
        Verb::Add => {}
        Verb::Set => warn_of_placed_members(draft, state, &group.id, &named),
        Verb::Remove => {
            for user in named {
                placed_memberships::end(draft, state, user, |it| it.group == group.id);
            }
        }
    }
    Ok(())
}

/// Checks that users exist, and returns each once.
pub(crate) fn known_users<'a>(
    org: &OrgState,
    named: &'a [UserId],
) -> Result<BTreeSet<&'a UserId>, Rejection> {
    let named = BTreeSet::from_iter(named);
    let unknown: Vec<&UserId> =
        named.iter().copied().filter(|id| !org.users.contains_key(*id)).collect();
    if unknown.is_empty() { Ok(named) } else { Err(not_found::users(&unknown)) }
}

/// Warns of the placed members whom a new list of members omits, and who have no ordinary membership
/// for it to end. It names no user, because the actor may not see those from other places.
fn warn_of_placed_members(
    draft: &mut Draft<'_>,
    org: &OrgState,
    group: &UserGroupId,
    named: &BTreeSet<&UserId>,
) {
    let is_ordinary =
        |user: &UserId| org.group_users.get(group).is_some_and(|it| it.contains(user));
    let mut placed = placed_memberships::unexpired_members(org, group, draft.later(0));
    if placed.any(|user| !named.contains(user) && !is_ordinary(user)) {
        draft.warn(format!(
            "user group `{group}` also has placed members, whom setting its members does not \
             replace: remove them by name if they should leave"
        ));
    }
}

/// Limits the number of users whose membership one change sets or ends.
pub(crate) fn check_batch_size(users: usize) -> Result<(), Rejection> {
    if users <= MEMBERS_MAX {
        return Ok(());
    }
    let message = format!(
        "too many users ({users}): one change can have at most {MEMBERS_MAX}; send them in batches"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

pub(crate) fn join(draft: &mut Draft<'_>, user: &User, group: &UserGroupId, bounds: Bounds) {
    let mut more = user.more().clone();
    more.groups.retain(|membership| membership.group != *group);
    more.groups.push(Membership { group: group.clone(), bounds });
    more.groups.sort();
    draft.put(Object::User(Arc::new(user.with_more(more))));
}

pub(crate) fn remove_member(draft: &mut Draft<'_>, user: &User, group: &UserGroupId) {
    let mut more = user.more().clone();
    more.groups.retain(|membership| membership.group != *group);
    draft.put(Object::User(Arc::new(user.with_more(more))));
}

/// Removes a group. A group in use needs `force`, which also removes its memberships, its rules and
/// the rights to assign it in the same entry (AC-21).
pub(crate) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &UserGroupId,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !state.user_groups.contains_key(id) {
        return Err(not_found::user_group(id.as_str()));
    }
    if !force {
        return Ok(());
    }

    let members = state.members_of(id);
    if members.len() > MEMBERS_MAX {
        let message = format!(
            "user group `{id}` has {} members, but one change can remove at most {MEMBERS_MAX}: \
             remove members in batches first",
            members.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    for user in members.iter().filter_map(|user| state.users.get(user)) {
        remove_member(draft, user, id);
        placed_memberships::end(draft, state, &user.id, |it| it.group == *id);
    }
    rules::forget_group(draft, state, id);
    may_assign::forget_group(draft, state, id);
    Ok(())
}

/// Checks that nothing refers to a removed group.
pub(crate) fn check_unused(org: &OrgState, id: &UserGroupId) -> Result<(), Rejection> {
    let message = format!("user group `{id}` has members: remove them first, or force the removal");
    Rejection::new(RejectionCode::UserGroupInUse, message).if_any(org.members_of(id))?;

    let message = format!("user group `{id}` has rules: remove them first, or force the removal");
    let rules = org.rules.of_group(id).filter_map(|rule| org.written_rule(&rule.id));
    let rules = rules.map(|rule| format!("rule:{}", rule.id));
    Rejection::new(RejectionCode::UserGroupInUse, message).if_any(rules)?;

    let message = format!(
        "other groups may assign user group `{id}`: take that right away first, or force the removal"
    );
    Rejection::new(RejectionCode::UserGroupInUse, message).if_any(may_assign::assigners(org, id))
}

/// The number of scopes that the access controls of a group have together.
fn scope_count(platform: &Platform, org: &OrgState, group: &UserGroup) -> usize {
    group
        .controls
        .iter()
        .filter_map(|grant| of_control(platform, org, &grant.control))
        .map(<[ScopeId]>::len)
        .sum()
}

/// Limits the total number of access controls in an org's groups, and of scopes that their members
/// get from them. An org that is already above a limit may stay there, but not grow.
pub(crate) fn check_member_count(org: Transition<'_>) -> Result<(), Rejection> {
    let controls = total_controls(org.new);
    if controls > CONTROLS_ASSIGNED_MAX && controls > total_controls(org.old) {
        let message = format!(
            "the user groups would have {controls} access controls in total, but the maximum is \
             {CONTROLS_ASSIGNED_MAX}: combine related scopes into one access control"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let platform = &org.after.platform;
    let scopes = total_member_scopes(platform, org.new);
    let maximum = member_scopes_max(org.after, org.new);
    if scopes > maximum && scopes > total_member_scopes(platform, org.old) {
        let message = format!(
            "the members of all user groups would have {scopes} scopes in total, but the maximum \
             is {maximum}: give each group only the scopes that its members need"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

fn total_controls(org: &OrgState) -> usize {
    org.user_groups.values().map(|group| group.controls.len()).sum()
}

/// Counts the scopes of each group once for each of its members.
fn total_member_scopes(platform: &Platform, org: &OrgState) -> usize {
    org.user_groups
        .values()
        .map(|group| (group, org.membership_count(&group.id)))
        .filter(|(_, members)| *members > 0)
        .map(|(group, members)| members * scope_count(platform, org, group))
        .sum()
}

/// The number of scopes that all members may hold, which grows with a large organisation.
fn member_scopes_max(state: &State, org: &OrgState) -> usize {
    if state.replays_version_1() {
        return MEMBER_SCOPES_MAX;
    }
    MEMBER_SCOPES_MAX.max(org.users.len().saturating_mul(MEMBER_SCOPES_AVERAGE_MAX))
}

/// Checks that the access controls of a group don't have too many scopes together, unless they had
/// already.
pub(crate) fn check_scope_count(org: Transition<'_>, group: &UserGroup) -> Result<(), Rejection> {
    let platform = &org.after.platform;
    let old = org.old.user_groups.get(&group.id);
    let scopes = scope_count(platform, org.new, group);
    if scopes > GROUP_SCOPES_MAX
        && scopes > old.map_or(0, |old| scope_count(platform, org.old, old))
    {
        let message = format!(
            "the access controls of user group `{}` have {scopes} scopes in total, but the \
             maximum is {GROUP_SCOPES_MAX}: split the group",
            group.id
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

/// Checks that a group has each control once, at existing places, and only controls for its own
/// audience.
pub(crate) fn validate(org: Transition<'_>, group: &UserGroup) -> Result<(), Rejection> {
    let old = org.old.user_groups.get(&group.id);
    if old.is_some_and(|old| old.audience != group.audience) {
        return Err(Rejection::new(
            RejectionCode::AudienceImmutable,
            format!("the audience of user group `{}` cannot be changed", group.name),
        ));
    }

    if group.controls.len() > GROUP_CONTROLS_MAX {
        let message = format!(
            "too many access controls ({}): a user group can have at most {GROUP_CONTROLS_MAX}",
            group.controls.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    check_scope_count(org, group)?;
    check_canonical_order(group)?;
    users::check_place_count(
        &format!("user-group:{}", group.id),
        old.map_or(0, |old| old.places_named()),
        group.places_named(),
    )?;

    for grant in group.controls.iter() {
        let had = old.and_then(|old| old.controls.iter().find(|had| had.control == grant.control));
        if had != Some(grant) {
            validate_grant(org, group, grant, had)?;
        }
    }
    Ok(())
}

/// Checks that a group's controls, and the places of each, are sorted and unique.
fn check_canonical_order(group: &UserGroup) -> Result<(), Rejection> {
    let controls_sorted = group.controls.is_sorted_by(|a, b| a.control < b.control);
    if controls_sorted
        && group.controls.iter().all(|grant| whole_or_sorted(&grant.places) == grant.places)
    {
        return Ok(());
    }
    let message =
        format!("the access controls of user group `{}` must be sorted and unique", group.name);
    Err(Rejection::new(RejectionCode::KeyRepeated, message))
}

/// Checks a new or changed grant. It may name a removed control or place that `had` names too.
fn validate_grant(
    org: Transition<'_>,
    group: &UserGroup,
    grant: &ControlGrant,
    had: Option<&ControlGrant>,
) -> Result<(), Rejection> {
    if had.is_none() && of_control(&org.after.platform, org.new, &grant.control).is_none() {
        return Err(not_found::control(grant.control.as_str()));
    }
    check_audience(org.after, org.new, group, &grant.control)?;

    let old_places = had.into_iter().flat_map(|had| &had.places);
    users::check_new_places_known(org.new, old_places, &grant.places)?;
    users::validate_bounds(grant.bounds)
}

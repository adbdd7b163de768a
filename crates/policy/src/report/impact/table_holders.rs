//! Finds the users whom a changed action table can affect, in classes that it affects alike.

use std::collections::{BTreeMap, BTreeSet};

use super::Side;
use super::tables::EntityActions;
use crate::model::ids::{ControlId, ScopeId, Tick, UserGroupId, UserId};
use crate::model::object::{Audience, User, UserType};
use crate::model::place::{Bounds, Place};
use crate::model::scopes;

/// A user group, and the position of one of its access controls.
type GrantId<'a> = (&'a UserGroupId, usize);

/// Some access controls of each user group, by position and with their time limits.
type GrantsByGroup<'a> = BTreeMap<&'a UserGroupId, Vec<(usize, Bounds)>>;

/// All that decides which rows of the changed tables a user holds, and where.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Class<'a> {
    user_type: UserType,
    is_active: bool,
    audience: Audience,
    places: &'a [Place],
    /// The grants in force now, and after each start or end of one. An impact only says "later", so
    /// the times are left out.
    timeline: Vec<Vec<GrantId<'a>>>,
    /// A user with temporary places shares a class with nobody.
    alone: Option<&'a UserId>,
}

/// Returns the owners and the holders of the changed rows' scopes, apart from those in `except`.
/// The users of one class gain and lose the same actions.
pub fn classes<'a>(
    side: &Side<'a>,
    entities: &[&EntityActions<'_>],
    except: &BTreeSet<UserId>,
) -> Vec<Vec<&'a UserId>> {
    let changed = grants_of(side, entities.iter().flat_map(|it| it.changed_scopes()).collect());
    // An unchanged row can permit what a changed one no longer does.
    let relevant = grants_of(side, entities.iter().flat_map(|it| it.scopes()).collect());

    let mut classes: BTreeMap<Class<'a>, Vec<&'a UserId>> = BTreeMap::new();
    for user in side.org.users.values() {
        let is_holder = user.user_type == UserType::Owner
            || user.more().groups.iter().any(|membership| changed.contains_key(&membership.group));
        if is_holder && !except.contains(&user.id) {
            classes.entry(class_of(side, user, &relevant)).or_default().push(&user.id);
        }
    }
    classes.into_values().collect()
}

/// Finds the grants through which user groups give any of these scopes, now or later.
fn grants_of<'a>(side: &Side<'a>, wanted: BTreeSet<ScopeId>) -> GrantsByGroup<'a> {
    let controls = controls_giving(side, wanted);

    let mut grants = GrantsByGroup::new();
    for group in side.org.user_groups.values() {
        for (position, grant) in group.controls.iter().enumerate() {
            if controls.contains(&grant.control) {
                grants.entry(&group.id).or_default().push((position, grant.bounds));
            }
        }
    }
    grants
}

fn controls_giving(side: &Side<'_>, mut wanted: BTreeSet<ScopeId>) -> BTreeSet<ControlId> {
    let platform = &side.state.platform;
    let org = side.org;

    // A scope for all instances extends an own scope to them (AC-17).
    let wider = Vec::from_iter(wanted.iter().flat_map(|scope| scopes::wider(platform, org, scope)));
    wanted.extend(wider);
    let includes_wanted = |listed: &[ScopeId]| {
        scopes::closure(platform, org, listed).keys().any(|scope| wanted.contains(scope))
    };

    // Every control also gives the platform's default scopes (AC-4).
    let is_default = platform.default_scopes.iter().any(|(_, listed)| includes_wanted(listed));
    let mut controls = BTreeSet::new();
    for control in org.control_groups.keys() {
        let listed = scopes::of_control(platform, org, control).unwrap_or_default();
        if is_default || includes_wanted(listed) {
            controls.insert(control.clone());
        }
    }
    controls
}

fn class_of<'a>(side: &Side<'a>, user: &'a User, relevant: &GrantsByGroup<'a>) -> Class<'a> {
    let has_temporary_places = !side.org.temporary_places(&user.id).is_empty();
    Class {
        user_type: user.user_type,
        is_active: user.active,
        audience: user.audience(),
        places: &user.more().places,
        timeline: timeline(user, relevant, side.state.clock),
        alone: has_temporary_places.then_some(&user.id),
    }
}

fn timeline<'a>(user: &'a User, relevant: &GrantsByGroup<'a>, now: Tick) -> Vec<Vec<GrantId<'a>>> {
    let mut held: Vec<(GrantId<'a>, Bounds)> = Vec::new();
    let mut moments = BTreeSet::from([now]);
    for membership in &user.more().groups {
        for (position, bounds) in relevant.get(&membership.group).into_iter().flatten() {
            let period = scopes::tighter(membership.bounds, *bounds);
            moments.extend(period.moments().filter(|moment| *moment > now));
            held.push(((&membership.group, *position), period));
        }
    }

    let mut timeline = Vec::new();
    for moment in moments {
        let in_force = held.iter().filter(|(_, period)| period.hold(moment));
        timeline.push(in_force.map(|(grant, _)| *grant).collect());
    }
    timeline
}

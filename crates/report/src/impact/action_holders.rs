//! Finds the users whom a changed action can affect, in classes that it affects alike.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::ids::{ControlId, ScopeId, UserGroupId, UserId};
use bailiwick_model::object::{Audience, User, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::scopes;

use super::Side;
use super::actions::{Action, PlaceChanges};
use super::ways::Alternative;

/// The grants that a user group has for one period, and the place of a placed membership.
type GrantId<'a> = (&'a UserGroupId, Bounds, Option<&'a Place>);

/// The periods of some access controls and rules of each user group.
type GrantsByGroup<'a> = BTreeMap<&'a UserGroupId, BTreeSet<Bounds>>;

/// All that decides which alternatives of the changed actions a user holds, and where.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Class<'a> {
    user_type: UserType,
    is_active: bool,
    audience: Audience,
    places: &'a [Place],
    /// The grants in force now, and after each start or end of one. An impact only says "later", so
    /// the periods of memberships are left out.
    timeline: Vec<Vec<GrantId<'a>>>,
    /// A user with temporary places shares a class with nobody.
    alone: Option<&'a UserId>,
}

/// Returns the owners and the holders of the changed rows and rules, apart from those in `except`.
/// The users of one class gain and lose the same actions.
pub fn classes<'a>(
    side: &Side<'a>,
    actions: &[&Action<'a>],
    places: PlaceChanges<'_>,
    except: &BTreeSet<UserId>,
) -> Vec<Vec<&'a UserId>> {
    // An unchanged alternative can permit what a changed one no longer does.
    let relevant = grants_of(side, actions.iter().flat_map(|action| action.alternatives()));

    let mut classes: BTreeMap<Class<'a>, Vec<&'a UserId>> = BTreeMap::new();
    for user in holders(side, actions, places) {
        if !except.contains(&user.id) {
            classes.entry(class_of(side, user, &relevant)).or_default().push(&user.id);
        }
    }
    classes.into_values().collect()
}

/// Returns the owners, and the users who hold an alternative that the change affects: a rule, a
/// table row or a standard action. If a rule changes only at some places, the users elsewhere are
/// not read.
fn holders<'a>(
    side: &Side<'a>,
    actions: &[&Action<'a>],
    places: PlaceChanges<'_>,
) -> Vec<&'a User> {
    let org = side.org;
    let edited = actions.iter().flat_map(|action| action.edited_alternatives());
    let (local, org_wide): (Vec<_>, Vec<_>) =
        edited.partition(|it| it.rule.is_some_and(|rule| !rule.terms.at.is_empty()));
    let local = Vec::from_iter(local.into_iter().filter_map(|alternative| alternative.rule));

    // A rule changes at some places if it is edited and limited to them, or if the places or the
    // opening hours that it depends on change. Take the members of its group who act there.
    let mut users = org.users_with_places(places.surrounding());
    for place in BTreeSet::from_iter(local.iter().flat_map(|rule| &rule.terms.at)) {
        users.extend(org.users_at(place));
    }
    let affected = actions.iter().flat_map(|it| it.rules()).filter(|rule| places.affect(rule));
    let groups = BTreeSet::from_iter(affected.chain(local).map(|rule| &rule.terms.group));
    users.retain(|user| org.memberships_of(user).any(|it| groups.contains(it.group)));

    // For any other alternative, take all members of the groups that grant it.
    for group in grants_of(side, org_wide.into_iter()).into_keys() {
        users.extend(org.members_of(group).iter().filter_map(|id| org.users.get(id)));
    }
    users.extend(org.owners());

    users.sort_by(|one, other| one.id.cmp(&other.id));
    users.dedup_by(|one, other| one.id == other.id);
    users.into_iter().map(|user| &**user).collect()
}

/// Finds the grants through which user groups give any of these alternatives, now or later.
fn grants_of<'a: 'b, 'b>(
    side: &Side<'a>,
    alternatives: impl Iterator<Item = &'b Alternative<'a>>,
) -> GrantsByGroup<'a> {
    let mut grants = GrantsByGroup::new();
    let mut wanted = BTreeSet::new();
    for alternative in alternatives {
        wanted.extend(alternative.scopes.iter().cloned());
        if let Some(rule) = alternative.rule {
            grants.entry(&rule.terms.group).or_default().insert(rule.terms.bounds);
        }
    }
    if wanted.is_empty() {
        return grants;
    }

    let controls = controls_giving(side, wanted);
    for group in side.org.user_groups.values() {
        for grant in group.controls.iter().filter(|grant| controls.contains(&grant.control)) {
            grants.entry(&group.id).or_default().insert(grant.bounds);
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
        timeline: timeline(side, user, relevant),
        alone: has_temporary_places.then_some(&user.id),
    }
}

fn timeline<'a>(
    side: &Side<'a>,
    user: &'a User,
    relevant: &GrantsByGroup<'a>,
) -> Vec<Vec<GrantId<'a>>> {
    let now = side.state.clock;

    let mut held: Vec<(GrantId<'a>, Bounds)> = Vec::new();
    let mut moments = BTreeSet::from([now]);
    for membership in side.org.memberships_of(user) {
        for bounds in relevant.get(membership.group).into_iter().flatten() {
            let period = scopes::tighter(membership.bounds, *bounds);
            moments.extend(period.moments().filter(|moment| *moment > now));
            held.push(((membership.group, *bounds, membership.place), period));
        }
    }

    let mut timeline = Vec::new();
    for moment in moments {
        let in_force = held.iter().filter(|(_, period)| period.hold(moment));
        timeline.push(in_force.map(|(grant, _)| *grant).collect());
    }
    timeline
}

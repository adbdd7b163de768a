//! Finds assignments without effect, because their places lie outside those where their user may
//! act (UM-2).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ControlId, ObjectId, SetId, Tick};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{ControlGrant, Delta, Object, User, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::reach::Reach;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::has_time_left;

use crate::authority::requirements::control_places;
use crate::authority::visibility::{Viewer, visible};

/// Maximum number of users and user groups that are looked at. The warnings of a larger change are
/// examples anyway.
const CHANGES_MAX: usize = 100;
/// Maximum number of places or rights that a warning names.
const ITEMS_NAMED: usize = 3;

/// The permission sets that a user has directly, at places where the user does not act now or
/// later.
pub fn inactive_sets<'a>(
    org: &'a OrgState,
    user: &'a User,
    clock: Tick,
) -> Vec<(&'a SetId, &'a Place)> {
    if user.user_type == UserType::Owner || user.more().sets.is_empty() {
        return Vec::new();
    }

    let temporary = org.temporary_places(&user.id).iter().map(|it| &it.place);
    let own = PlaceSet::new(org, user.more().places.iter().chain(temporary));
    let sets = user.more().sets.iter().filter(|grant| has_time_left(grant.bounds, clock));
    let placed = sets.flat_map(|grant| grant.places.iter().map(move |place| (&grant.set, place)));
    placed.filter(|(_, place)| !own.may_meet(place)).collect()
}

/// Returns warnings about controls without effect that the changes assign. If there are many, only
/// the first ones. They name no user whom the actor doesn't see.
pub fn warnings(state: &State, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let assignments = changes
        .iter()
        .filter(|change| matches!(change.after, Some(Object::User(_) | Object::UserGroup(_))));

    let mut warnings = Vec::new();
    for change in assignments.take(CHANGES_MAX) {
        let Some(org) = change.org().and_then(|code| state.orgs.get(code)) else { continue };
        let (has, users) = controls(org, change.after.as_ref());
        let (had, _) = controls(org, change.before.as_ref());

        for (control, places) in has.difference(&had) {
            let granted = Reach::of_grant(places);
            for user in &users {
                if !granted.may_meet(org, &Reach::of_user(user)) && may_name(state, actor, user) {
                    warnings.push(no_effect_warning(org, control, &granted, user));
                }
                if warnings.len() >= EXAMPLES_MAX {
                    return warnings;
                }
            }
        }
    }
    warnings
}

fn may_name(state: &State, actor: &Actor, user: &User) -> bool {
    let id = ObjectId::User(user.org.clone(), user.id.clone());
    Viewer::of_actor(state, actor).is_none_or(|viewer| visible(&viewer, state, &id))
}

fn no_effect_warning(
    org: &OrgState,
    control: &ControlId,
    granted: &Reach,
    user: &User,
) -> Arc<str> {
    let at = first_few(granted.places(org));
    let warning = format!(
        "access control `{control}` at {at} has no effect for `user:{}`, because that is outside \
         their own places",
        user.id
    );
    warning.into()
}

/// Warns of the assignments that stop applying where users no longer act. Names no user whom the
/// actor doesn't see. `state` is the state before the changes.
pub fn warn_of_lost_places(state: &State, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let Some(viewer) = Viewer::of_actor(state, actor) else { return Vec::new() };
    let warnings = changes.iter().filter_map(|change| lost_places_warning(state, &viewer, change));
    warnings.take(EXAMPLES_MAX).collect()
}

fn lost_places_warning(state: &State, viewer: &Viewer, change: &Delta) -> Option<Arc<str>> {
    let (Some(Object::User(old)), Some(Object::User(new))) = (&change.before, &change.after) else {
        return None;
    };
    if old.more().places == new.more().places || new.user_type == UserType::Owner {
        return None;
    }
    let id = change.id().filter(|id| visible(viewer, state, id))?;
    let org = state.orgs.get(&new.org)?;

    let loss = PlaceLoss::new(org, old, new, state.clock);
    let rights = loss.stopped_rights(new);
    if rights.is_empty() {
        return None;
    }

    let is_movable = new.more().sets.iter().any(|set| loss.stops(&set.places, set.bounds));
    let fix = if is_movable { "; to take the sets along, move the user instead" } else { "" };
    let lost = first_few(&loss.lost);
    let rights = first_few(rights);
    let warning =
        format!("`{id}` no longer acts at {lost}, so these stop applying there: {rights}{fix}");
    Some(warning.into())
}

/// How the own places of one user change.
struct PlaceLoss<'a> {
    org: &'a OrgState,
    now: Tick,
    /// The user's places after the change.
    kept: PlaceSet<'a>,
    /// The earlier places that `kept` does not cover.
    lost: Vec<&'a Place>,
    lost_set: PlaceSet<'a>,
    /// The new places that lie apart from the lost ones.
    destinations: Vec<&'a Place>,
}

impl<'a> PlaceLoss<'a> {
    fn new(org: &'a OrgState, old: &'a User, new: &'a User, now: Tick) -> Self {
        let had = &old.more().places;
        let has = &new.more().places;

        let kept = PlaceSet::new(org, has);
        let lost: Vec<&Place> = had.iter().filter(|it| !kept.covers(it)).collect();
        let lost_set = PlaceSet::new(org, lost.iter().copied());
        let destinations =
            has.iter().filter(|it| !had.contains(it) && !lost_set.may_meet(it)).collect();
        Self { org, now, kept, lost, lost_set, destinations }
    }

    /// Names the user's assignments that stop applying. Placed memberships are left out, because
    /// they do not depend on the user's own places.
    fn stopped_rights(&self, user: &User) -> BTreeSet<String> {
        let org = self.org;
        let mut rights = BTreeSet::new();

        for set in org.sets_of(user).filter(|set| set.member_at.is_none()) {
            if self.stops(&set.grant.places, set.bounds) {
                rights.insert(format!("permission set `{}`", set.grant.set));
            }
        }

        let groups = user.more().groups.iter().filter_map(|it| org.user_groups.get(&it.group));
        for grant in groups.flat_map(|group| group.controls.iter()) {
            if self.stops(control_places(grant), grant.bounds) {
                rights.insert(format!("access control `{}`", grant.control));
            }
        }

        for held in org.rules_of(user).filter(|held| held.member_at().is_none()) {
            if self.stops(&held.rule.terms.reach().places(org), held.bounds) {
                rights.insert(format!("rule `{}`", org.written_id(&held.rule.id)));
            }
        }
        rights
    }

    /// Whether an unexpired grant stops applying at a lost place. One that applies at the place to
    /// which the user moves is not lost.
    fn stops(&self, places: &[Place], bounds: Bounds) -> bool {
        bounds.not_after.is_none_or(|end| self.now < end)
            && places.iter().any(|place| self.lost_set.may_meet(place) && !self.kept.covers(place))
            && !self.destinations.iter().any(|to| places.iter().any(|at| at.covers(self.org, to)))
    }
}

fn first_few(all: impl IntoIterator<Item = impl ToString>) -> String {
    let mut all = all.into_iter();
    let named: Vec<String> = all.by_ref().take(ITEMS_NAMED).map(|it| it.to_string()).collect();
    named.join(", ") + if all.next().is_some() { " and more" } else { "" }
}

/// Returns the controls of a user or a user group with their places, and the users who have them.
fn controls<'a>(
    org: &'a OrgState,
    object: Option<&'a Object>,
) -> (BTreeSet<(&'a ControlId, &'a [Place])>, Vec<&'a User>) {
    let control = |grant: &'a ControlGrant| (&grant.control, &*grant.places);

    match object {
        Some(Object::User(user)) => {
            let groups = user.more().groups.iter().filter_map(|it| org.user_groups.get(&it.group));
            let controls = groups.flat_map(|group| group.controls.iter().map(control));
            (controls.collect(), vec![user])
        }
        Some(Object::UserGroup(group)) => {
            let ids = org.group_users.get(&group.id).into_iter().flatten();
            let members = ids.filter_map(|id| org.users.get(id)).map(|user| &**user);
            (group.controls.iter().map(control).collect(), members.take(EXAMPLES_MAX).collect())
        }
        _holds_nothing => (BTreeSet::new(), Vec::new()),
    }
}

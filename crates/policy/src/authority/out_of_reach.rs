//! Finds assignments without effect, because their places lie outside those where their user may
//! act (UM-2).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::authority::visibility::{Viewer, visible};
use crate::limits::EXAMPLES_MAX;
use crate::model::command::Actor;
use crate::model::ids::{ControlId, ObjectId, SetId, Tick};
use crate::model::object::{ControlGrant, User, UserType};
use crate::model::place::{Bounds, Place};
use crate::model::place_set::PlaceSet;
use crate::model::reach::Reach;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Stored};
use crate::model::temporary_places::has_time_left;

/// Maximum number of users and user groups that are looked at. The warnings of a larger change are
/// examples anyway.
const CHANGES_MAX: usize = 100;
/// Maximum number of places or rights that a warning names.
const ITEMS_NAMED: usize = 3;

/// The permission sets that a user has directly, at places where the user does not act now or later.
pub(crate) fn inactive_sets<'a>(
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
pub(crate) fn warnings(state: &State, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let is_seen = |user: &&&User| {
        let id = ObjectId::User(user.org.clone(), user.id.clone());
        Viewer::of_actor(state, actor).is_none_or(|viewer| visible(&viewer, state, &id))
    };
    let mut all = Vec::new();
    let assigns =
        |change: &&Delta| matches!(change.after, Some(Stored::User(_) | Stored::UserGroup(_)));
    let looked_at = changes.iter().filter(assigns).take(CHANGES_MAX);
    for (org, change) in
        looked_at.filter_map(|change| Some((state.orgs.get(change.org()?)?, change)))
    {
        let (given, users) = controls(org, change.after.as_ref());
        let (before, _) = controls(org, change.before.as_ref());
        for (control, places) in given.difference(&before) {
            let is_vain =
                |user: &&&User| !Reach::of_grant(places).may_meet(org, &Reach::of_user(user));
            let text = |user: &&User| {
                let at = first_few(Reach::of_grant(places).places(org));
                format!(
                    "access control `{control}` at {at} has no effect for `user:{}`, because \
                     that is outside their own places",
                    user.id
                )
                .into()
            };
            all.extend(
                users
                    .iter()
                    .filter(is_vain)
                    .filter(is_seen)
                    .take(EXAMPLES_MAX - all.len())
                    .map(text),
            );
            if all.len() >= EXAMPLES_MAX {
                return all;
            }
        }
    }
    all
}

/// Warns of the assignments that stop applying where users no longer act. Names no user whom the
/// actor doesn't see. `state` is the state before the changes.
pub(crate) fn warn_of_lost_places(
    state: &State,
    changes: &[Delta],
    actor: &Actor,
) -> Vec<Arc<str>> {
    let viewer = Viewer::of_actor(state, actor);
    let warning = |change: &Delta| {
        let (Some(Stored::User(old)), Some(Stored::User(new))) = (&change.before, &change.after)
        else {
            return None;
        };
        if old.more().places == new.more().places || new.user_type == UserType::Owner {
            return None;
        }
        let id =
            change.id().filter(|id| viewer.as_ref().is_some_and(|it| visible(it, state, id)))?;
        let org = state.orgs.get(&new.org)?;
        let kept = PlaceSet::new(org, &new.more().places);
        let lost: Vec<&Place> = old.more().places.iter().filter(|it| !kept.covers(it)).collect();
        let lost_set = PlaceSet::new(org, lost.iter().copied());
        // A right that applies at the place to which the user moves is not lost.
        let destinations = new
            .more()
            .places
            .iter()
            .filter(|it| !old.more().places.contains(it) && !lost_set.may_meet(it));
        let destinations: Vec<&Place> = destinations.collect();
        let stops = |places: &[Place], bounds: Bounds| {
            bounds.not_after.is_none_or(|end| state.clock < end)
                && places.iter().any(|place| lost_set.may_meet(place) && !kept.covers(place))
                && !destinations.iter().any(|to| places.iter().any(|at| at.covers(org, to)))
        };
        // A placed membership does not depend on the user's own places.
        let sets = org.sets_of(new).filter(|set| set.member_at.is_none());
        let sets = sets.filter(|set| stops(&set.grant.places, set.bounds));
        let rules = org.rules_of(new).filter(|held| held.member_at().is_none());
        let rules = rules.filter(|held| stops(&held.rule.terms.reach().places(org), held.bounds));
        let groups = new.more().groups.iter().filter_map(|it| org.user_groups.get(&it.group));
        let controls = groups.flat_map(|group| group.controls.iter()).filter(|grant| {
            stops(if grant.places.is_empty() { &[Place::Org] } else { &grant.places }, grant.bounds)
        });
        let rights: BTreeSet<String> = sets
            .map(|set| format!("permission set `{}`", set.grant.set))
            .chain(controls.map(|grant| format!("access control `{}`", grant.control)))
            .chain(rules.map(|held| format!("rule `{}`", held.rule.id)))
            .collect();
        (!rights.is_empty()).then(|| {
            let (lost, rights) = (first_few(lost), first_few(rights));
            let is_movable = new.more().sets.iter().any(|set| stops(&set.places, set.bounds));
            let fix =
                if is_movable { "; to take the sets along, move the user instead" } else { "" };
            format!("`{id}` no longer acts at {lost}, so these stop applying there: {rights}{fix}")
                .into()
        })
    };
    changes.iter().filter_map(warning).take(EXAMPLES_MAX).collect()
}

fn first_few(all: impl IntoIterator<Item = impl ToString>) -> String {
    let mut all = all.into_iter();
    let named: Vec<String> = all.by_ref().take(ITEMS_NAMED).map(|it| it.to_string()).collect();
    named.join(", ") + if all.next().is_some() { " and more" } else { "" }
}

/// Returns the controls of a user or a user group with their places, and the users who have them.
fn controls<'a>(
    org: &'a OrgState,
    object: Option<&'a Stored>,
) -> (BTreeSet<(&'a ControlId, &'a [Place])>, Vec<&'a User>) {
    let control = |grant: &'a ControlGrant| (&grant.control, &*grant.places);
    match object {
        Some(Stored::User(user)) => {
            let groups = user
                .more()
                .groups
                .iter()
                .filter_map(|membership| org.user_groups.get(&membership.group));
            (groups.flat_map(|group| group.controls.iter().map(control)).collect(), vec![user])
        }
        Some(Stored::UserGroup(group)) => {
            let members = org
                .group_users
                .get(&group.id)
                .into_iter()
                .flatten()
                .filter_map(|id| org.users.get(id));
            (
                group.controls.iter().map(control).collect(),
                members.take(EXAMPLES_MAX).map(|user| &**user).collect(),
            )
        }
        _holds_nothing => (BTreeSet::new(), Vec::new()),
    }
}

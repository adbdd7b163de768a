//! Compares the entitlements of one user or application before and after a change.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::ids::{EndpointId, ObjectId, Tick};
use bailiwick_model::object::User;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::report::entitlements::{Entitlement, What};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, State};

use super::Side;
use super::actions::{Action, PlaceChanges};
use super::calls::Call;
use super::covering::ByPlace;
use super::own_lists::{self, Lists};
use super::ways::Holder;
use crate::cancel;
use crate::entitlements::{Held, administers};

/// What a subject loses and gains. The order of the fields decides the order in which rows are
/// hashed, and so the digest.
#[derive(PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Difference {
    pub lost: BTreeSet<Entitlement>,
    pub gained: BTreeSet<Entitlement>,
}

impl Difference {
    /// Whether an administrative right is gained. What remains of a narrowed one does not count.
    pub fn gains_administration(&self, org_before: &OrgState) -> bool {
        let losses = LazyCell::new(|| ByPlace::new(org_before, &self.lost));
        let mut gained = self.gained.iter();
        gained.any(|right| {
            (right.what == What::Everything || administers(&right.what))
                && losses.covering(right).is_empty()
        })
    }
}

/// How a change affects one subject.
#[derive(Default)]
pub struct Effect {
    /// Each difference once, with whether it arises only later.
    pub differences: Vec<(bool, Difference)>,
    /// The scopes and endpoints whose lists lose some of the subject's own instances.
    pub narrowed_lists: BTreeSet<String>,
}

/// Which entitlements of a subject are compared.
#[derive(Clone, Copy)]
pub enum Compared {
    Everything,
    /// Only the changed actions, for a subject that has the same scopes and memberships as before.
    ChangedActions,
}

/// A change of one org.
pub struct Comparer<'a> {
    pub before: Side<'a>,
    pub after: Side<'a>,
    pub calls: &'a [Call<'a>],
    pub places: PlaceChanges<'a>,
    pub actions: &'a [Action<'a>],
    /// The actions that are edited, or that have a rule which `places` affect.
    pub changed: &'a [&'a Action<'a>],
}

impl Comparer<'_> {
    /// Returns how a subject's access changes, now and at each moment when one of its time limits
    /// begins or ends.
    pub fn effect_on(&self, subject: Subject<'_>, compared: Compared) -> Effect {
        let later = self.later_moments(subject).into_iter().map(Some);

        let mut reported = Difference::default();
        let mut effect = Effect::default();
        for moment in [None].into_iter().chain(later) {
            cancel::checkpoint();
            let Difference { lost, gained } =
                self.difference_at(moment, subject, compared, &mut effect.narrowed_lists);

            let fresh =
                Difference { lost: &lost - &reported.lost, gained: &gained - &reported.gained };
            if fresh != Difference::default() {
                effect.differences.push((moment.is_some(), fresh));
            }
            reported.lost.extend(lost);
            reported.gained.extend(gained);
        }
        effect
    }

    fn later_moments(&self, subject: Subject<'_>) -> BTreeSet<Tick> {
        let clock = self.before.state.clock.max(self.after.state.clock);

        let mut moments = BTreeSet::new();
        for period in bounds(&self.before, subject).into_iter().chain(bounds(&self.after, subject))
        {
            moments.extend(period.moments().filter(|moment| *moment > clock));
        }
        moments
    }

    /// Compares at a later moment, or with `None` at the present. A comparison of everything also
    /// adds to `narrowed_lists`.
    fn difference_at(
        &self,
        moment: Option<Tick>,
        subject: Subject<'_>,
        compared: Compared,
        narrowed_lists: &mut BTreeSet<String>,
    ) -> Difference {
        let old_state = projected(&self.before, moment, subject);
        let new_state = projected(&self.after, moment, subject);
        let before = self.before.within(&old_state);
        let after = self.after.within(&new_state);

        let mut difference = match compared {
            Compared::Everything => {
                self.compare_everything(&before, &after, subject, narrowed_lists)
            }
            Compared::ChangedActions => self.compare_changed_actions(&before, &after, subject),
        };
        drop_covered_losses(&mut difference, after.org);
        drop_narrower_gains(&mut difference, after.org);
        difference
    }

    fn compare_changed_actions(
        &self,
        before: &Side<'_>,
        after: &Side<'_>,
        subject: Subject<'_>,
    ) -> Difference {
        // Finding a subject's scopes costs more than all the rest, and rules need none.
        let mut alternatives = self.changed.iter().flat_map(|action| action.alternatives());
        let needs_scopes = alternatives.any(|alternative| !alternative.scopes.is_empty());
        let held =
            needs_scopes.then(|| Held::by_subject(after.state, after.org, subject)).flatten();

        let holders = [before, after].map(|side| Holder::new(side, subject, held.as_ref()));
        let moved = self.places.moves.within_reach([before.org, after.org], subject);

        let mut difference = Difference::default();
        for action in self.changed {
            let [lost, gained] = action.compare(&holders, self.places, &moved);
            difference.lost.extend(lost);
            difference.gained.extend(gained);
        }
        difference
    }

    fn compare_everything(
        &self,
        before: &Side<'_>,
        after: &Side<'_>,
        subject: Subject<'_>,
        narrowed_lists: &mut BTreeSet<String>,
    ) -> Difference {
        let was = Held::by_subject(before.state, before.org, subject);
        let is = Held::by_subject(after.state, after.org, subject);
        let held = [was.as_ref(), is.as_ref()];

        // Gaining or losing ownership is reported as one entitlement, which includes all others.
        let owned = held.map(|held| held.is_some_and(|held| held.is_owner));
        if let [true, false] | [false, true] = owned {
            let [lost, gained] =
                owned.map(|is_owner| BTreeSet::from_iter(is_owner.then(Entitlement::everything)));
            return Difference { lost, gained };
        }

        // Otherwise compare the rights themselves, then the endpoints, and then the actions.
        let moved = self.places.moves.within_reach([before.org, after.org], subject);
        let lists = [Lists::new(*before, subject), Lists::new(*after, subject)];
        let mut difference = Difference::default();

        let rights = held.map(|held| facts(held, &moved));
        self.add_missing(&mut difference, &rights);
        narrowed_lists.extend(own_lists::narrowed(&lists, &rights, [None, None]));

        for call in self.calls {
            let sides = [was.as_ref().zip(call.before), is.as_ref().zip(call.after)];
            let is_local = sides.iter().flatten().any(|(held, it)| held.has_local_privilege(it));
            let moved = is_local.then_some(&moved);

            let permitted = sides.map(|side| calls(side, call.id, moved));
            self.add_missing(&mut difference, &permitted);
            let endpoints = [call.before, call.after];
            narrowed_lists.extend(own_lists::narrowed(&lists, &permitted, endpoints));
        }

        let holders =
            [Holder::new(before, subject, was.as_ref()), Holder::new(after, subject, is.as_ref())];
        for action in self.actions {
            let [lost, gained] = action.compare(&holders, self.places, &moved);
            difference.lost.extend(lost);
            difference.gained.extend(gained);
        }
        difference
    }

    /// Adds the entitlements that only one side has.
    fn add_missing(&self, difference: &mut Difference, [could, can]: &[BTreeSet<Entitlement>; 2]) {
        difference.lost.extend(self.missing(could, can, self.after.org));
        difference.gained.extend(self.missing(can, could, self.before.org));
    }

    /// The entitlements that `others` lack. A store that moves into or out of a place with the same
    /// entitlement keeps it, although it is listed only on one side.
    fn missing(
        &self,
        all: &BTreeSet<Entitlement>,
        others: &BTreeSet<Entitlement>,
        org_of_others: &OrgState,
    ) -> Vec<Entitlement> {
        let by_place = LazyCell::new(|| ByPlace::new(org_of_others, others));

        let mut missing = Vec::new();
        for one in all.difference(others) {
            let is_at_moved_store =
                matches!(one.place, Place::Store(_)) && self.places.moves.contains(&one.place);
            if !is_at_moved_store || by_place.covering(one).is_empty() {
                missing.push(one.clone());
            }
        }
        missing
    }
}

/// The state of one side at a moment, as far as a subject is concerned.
fn projected(side: &Side<'_>, moment: Option<Tick>, subject: Subject<'_>) -> State {
    let user = match subject {
        Subject::User(id) => side.org.users.get(id),
        Subject::Application(_) | Subject::Store(_) | Subject::Till(_) => None,
    };
    let user = user.map(|user| ObjectId::User(user.org.clone(), user.id.clone()));
    side.state.projected(moment.unwrap_or(side.state.clock), user)
}

/// What is held apart from endpoints and actions, also at each of the moved places.
fn facts(held: Option<&Held<'_>>, moved: &BTreeSet<Place>) -> BTreeSet<Entitlement> {
    let Some(held) = held else { return BTreeSet::new() };

    let mut facts = held.facts();
    for place in moved {
        facts.extend(held.facts_at(place));
    }
    facts
}

/// The permitted calls of an endpoint, also at each of the moved places.
fn calls(
    side: Option<(&Held<'_>, MatchedEndpoint<'_>)>,
    id: &EndpointId,
    moved: Option<&BTreeSet<Place>>,
) -> BTreeSet<Entitlement> {
    let Some((held, called)) = side else { return BTreeSet::new() };

    let calls = held.endpoint(id, &called);
    let at_moved = moved.into_iter().flatten().filter_map(|place| held.call_at(&calls, place));
    let mut all = BTreeSet::from_iter(at_moved);
    all.extend(calls);
    all
}

/// If something is now held at more places or with fewer obligations, nothing is lost.
fn drop_covered_losses(Difference { lost, gained }: &mut Difference, org: &OrgState) {
    if !lost.is_empty() {
        let gains = ByPlace::new(org, gained);
        lost.retain(|one| gains.covering(one).is_empty());
    }
}

/// A scope that no longer gives access to its entity is not a gain.
fn drop_narrower_gains(Difference { lost, gained }: &mut Difference, org: &OrgState) {
    let losses = ByPlace::new(org, lost);
    gained.retain(|one| losses.covering(one).iter().all(|was| was.what == one.what));
}

/// The bounds of all that a subject is assigned, and of an application's keys.
fn bounds(side: &Side<'_>, subject: Subject<'_>) -> Vec<Bounds> {
    match subject {
        Subject::User(id) => {
            side.org.users.get(id).map_or_else(Vec::new, |user| bounds_of_user(side.org, user))
        }
        Subject::Application(id) => {
            side.org.applications.get(id).map_or_else(Vec::new, |application| {
                side.state
                    .keys_of(application)
                    .map(|key| key.bounds)
                    .chain(application.roles.iter().map(|grant| grant.bounds))
                    .collect()
            })
        }
        Subject::Store(_) | Subject::Till(_) => Vec::new(),
    }
}

fn bounds_of_user(org: &OrgState, user: &User) -> Vec<Bounds> {
    let mut all = Vec::new();
    for membership in org.memberships_of(user) {
        all.push(membership.bounds);
        let controls =
            org.user_groups.get(membership.group).into_iter().flat_map(|it| it.controls.iter());
        all.extend(controls.map(|grant| grant.bounds));
    }

    all.extend(org.rules_of(user).map(|rule| rule.bounds));
    all.extend(org.sets_of(user).map(|set| set.bounds));
    all.extend(org.temporary_places(&user.id).iter().map(|place| place.bounds));
    all.extend(user.more().roles.iter().map(|grant| grant.bounds));
    all
}

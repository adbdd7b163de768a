//! Only owners change rules and opening hours (UM-4), or how they apply to a store.
//!
//! A place that leaves an exception, or gets longer hours, gains access that nobody held there, so
//! no other user can grant it. The places of a rule are ignored here: a store could otherwise make
//! the same move in two steps, by way of a zone where the rule does not apply.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::RuleTerms;
use bailiwick_model::hours::opens_beyond;
use bailiwick_model::ids::Tick;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::has_time_left;

use super::action_tables::{may_change_time_zone, recycles_store_code};
use super::rights::AdminRights;

/// Checks the plan of a user other than an owner. `new` is their organisation after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    new: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    let moved = Vec::from_iter(changes.iter().filter_map(moved_place));
    check_local_limits(rights.org, new, &moved)?;
    changes.iter().try_for_each(|change| check_follows_removal(rights, new, change))?;

    let old = rights.org;
    if moved.is_empty() && !changes.iter().any(|it| may_change_time_zone(old, new, it)) {
        return Ok(());
    }

    let now = rights.state.clock;
    let mut rules = Vec::from_iter(new.rules.iter().map(|rule| &rule.terms));
    rules.retain(|terms| has_time_left(terms.bounds, now));
    let guard = PlaceGuard { old, new, now, rules };
    guard.check_time_zones(changes)?;
    guard.check_store_codes(changes)?;
    guard.check_exceptions(&moved)?;
    guard.check_hours(&moved)
}

/// A place inherits the limits of the zones and concepts around it.
fn check_local_limits(old: &OrgState, new: &OrgState, moved: &[Place]) -> Result<(), Rejection> {
    if moved.is_empty() {
        return Ok(());
    }

    let limited = BTreeSet::from_iter(old.all_local_limits().flat_map(|(_, all)| all.places()));
    let inherits_anew = |place: &&Place| {
        limited.iter().any(|around| around.covers(old, place) != around.covers(new, place))
    };
    let message = "the move changes where local limits apply: ask an owner to make the change";
    Rejection::new(RejectionCode::DelegationExceedsOwn, message)
        .if_any(moved.iter().filter(inherits_anew))
}

/// A rule or some hours may change only because their place or their user group is removed.
fn check_follows_removal(
    rights: &AdminRights<'_>,
    new: &OrgState,
    change: &Delta,
) -> Result<(), Rejection> {
    let follows_removal = match (&change.before, &change.after) {
        (Some(Object::Rule(before)), Some(Object::Rule(after))) => {
            let removed = before.terms.except.iter().filter(|place| !place.is_known(new));
            let message = "removing a place that a rule excepts can grant access: ask an owner to \
                           make the change";
            Rejection::new(RejectionCode::DelegationExceedsOwn, message).if_any(removed)?;

            remainder(new, &before.terms).as_ref() == Some(&after.terms)
        }
        (Some(Object::Rule(rule)), None) => remainder(new, &rule.terms).is_none(),
        (Some(Object::Hours(hours)), None) => !hours.place.is_known(new),
        (_, after) => !matches!(after, Some(Object::Rule(_) | Object::Hours(_))),
    };
    if follows_removal { Ok(()) } else { Err(rights.owner_required("changing rules or hours")) }
}

/// What remains of a rule without the places and user groups that no longer exist.
fn remainder(org: &OrgState, terms: &RuleTerms) -> Option<RuleTerms> {
    let at = Vec::from_iter(terms.at.iter().filter(|place| place.is_known(org)).cloned());
    let applies_somewhere = terms.at.is_empty() || !at.is_empty();
    let remains = applies_somewhere && org.user_groups.contains_key(&terms.group);
    remains.then(|| RuleTerms { at, ..terms.clone() })
}

fn moved_place(change: &Delta) -> Option<Place> {
    match (change.before.as_ref()?, change.after.as_ref()?) {
        (Object::Store(old), Object::Store(new)) => {
            let has_moved = old.zone != new.zone || old.concept != new.concept;
            has_moved.then(|| Place::Store(new.code.clone()))
        }
        (Object::Zone(old), Object::Zone(new)) => {
            (old.parent != new.parent).then(|| Place::Zone(new.code.clone()))
        }
        (Object::Concept(old), Object::Concept(new)) => {
            (old.parent != new.parent).then(|| Place::Concept(new.code.clone()))
        }
        _other => None,
    }
}

/// Checks changes of places. Its messages name no rule, because the actor may not see rules.
struct PlaceGuard<'a> {
    old: &'a OrgState,
    new: &'a OrgState,
    now: Tick,
    /// The rules that are in force or start later.
    rules: Vec<&'a RuleTerms>,
}

impl PlaceGuard<'_> {
    fn check_time_zones(&self, changes: &[Delta]) -> Result<(), Rejection> {
        if !self.rules.iter().any(|terms| terms.reads_time()) {
            return Ok(());
        }

        let stores = changes.iter().filter(|it| may_change_time_zone(self.old, self.new, it));
        let message = "a rule depends on the local time, so changing the time zone of a store, or \
                       undoing its creation or removal, requires an owner";
        Rejection::new(RejectionCode::OwnerOnly, message).if_any(stores.filter_map(Delta::id))
    }

    /// A store that is removed and restored could come back outside an exception.
    fn check_store_codes(&self, changes: &[Delta]) -> Result<(), Rejection> {
        if self.rules.iter().all(|terms| terms.except.is_empty()) {
            return Ok(());
        }

        let stores = changes.iter().filter(|it| recycles_store_code(self.old, self.new, it));
        let message = "a rule has an exception, so undoing the creation or removal of a store \
                       requires an owner";
        Rejection::new(RejectionCode::OwnerOnly, message).if_any(stores.filter_map(Delta::id))
    }

    fn check_exceptions(&self, moved: &[Place]) -> Result<(), Rejection> {
        let mut leaving = BTreeSet::<&Place>::new();
        for except in BTreeSet::from_iter(self.rules.iter().map(|terms| &terms.except)) {
            let [before, after] = [self.old, self.new].map(|org| PlaceSet::new(org, except));
            leaving.extend(moved.iter().filter(|it| before.covers(it) && !after.covers(it)));
        }

        let message = "moving a place out of the exception of a rule grants access there: ask an \
                       owner to make the change";
        Rejection::new(RejectionCode::DelegationExceedsOwn, message).if_any(leaving)
    }

    fn check_hours(&self, moved: &[Place]) -> Result<(), Rejection> {
        if !self.rules.iter().any(|terms| terms.reads_hours()) {
            return Ok(());
        }

        let changed = moved.iter().filter(|place| self.may_open_longer(place));
        let message = "the move changes opening hours that a rule depends on, so it can grant \
                       access: ask an owner to make the change";
        Rejection::new(RejectionCode::DelegationExceedsOwn, message).if_any(changed)
    }

    /// Whether a move can extend opening hours. For a zone or a concept any difference counts,
    /// because its stores combine its entries with their own.
    fn may_open_longer(&self, place: &Place) -> bool {
        let [before, after] = [self.old, self.new].map(|org| org.effective_hours(place));
        let is_same = before.iter().map(|it| &it.opening).eq(after.iter().map(|it| &it.opening));
        let is_store = matches!(place, Place::Store(_));

        !is_same && (!is_store || opens_beyond(&after, &before, self.now))
    }
}

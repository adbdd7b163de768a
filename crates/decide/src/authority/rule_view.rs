//! Removes from a state the rules and local limits of other people's places (UM-3).
//!
//! Rules only permit, so the result decides as the whole state does at the viewer's places. It
//! would let a change drop or escape what is hidden, so nothing may be planned from it.

use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::ids::OrgCode;
use bailiwick_model::local_limits::LocalLimits;
use bailiwick_model::object::{Meta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::state::{OrgState, Rules, State};
use bailiwick_model::temporary_places::has_time_left;

use super::rights::AdminRights;
use super::visibility::Viewer;

/// The places whose rules a viewer sees: their own, and those to which they are lent.
#[derive(Clone, Debug)]
pub struct RuleView {
    org: OrgCode,
    reach: Reach,
}

impl RuleView {
    /// `None` if no rule is hidden because of its places.
    pub fn of(viewer: &Viewer, state: &State) -> Option<Self> {
        Self::for_user(&viewer.admin_rights(state)?)
    }

    pub(super) fn for_user(rights: &AdminRights<'_>) -> Option<Self> {
        if rights.reaches(&Place::Org) {
            return None;
        }

        let mut places = rights.user.more().places.clone();
        let placed = rights.org.attachments.placed_memberships(&rights.user.id).iter();
        let unexpired = placed.filter(|it| has_time_left(it.bounds, rights.state.clock));
        places.extend(unexpired.map(|it| it.place.clone()));
        Some(Self { org: rights.user.org.clone(), reach: Reach::of_places(&places) })
    }

    /// The state for lists of rules. A rule keeps the places that contain or cross the viewer's.
    pub fn definitions(&self, state: &State) -> State {
        self.with_rules(state, |org, terms| {
            if terms.at.is_empty() {
                return Some(Vec::new());
            }
            Some(self.visible_places(org, &terms.at)).filter(|places| !places.is_empty())
        })
    }

    /// The state for reports of what people may do. Rules apply only at the viewer's places, since
    /// a hidden limit could make any statement about another place false.
    pub fn access(&self, state: &State) -> State {
        self.with_rules(state, |org, terms| {
            let places = terms.reach().and(org, &self.reach).places(org);
            Some(places).filter(|places| !places.is_empty())
        })
    }

    /// Whether a place may have rules that the viewer does not see.
    pub fn hides(&self, org: &OrgState, place: &Place) -> bool {
        !org.rules.is_empty() && !self.reach.covers(org, place)
    }

    /// Gives each rule the places that `narrow` returns, and drops those for which it has none.
    fn with_rules(
        &self,
        state: &State,
        narrow: impl Fn(&OrgState, &RuleTerms) -> Option<Vec<Place>>,
    ) -> State {
        let mut seen = state.clone();
        let Some(org) = state.orgs.get(&self.org).filter(|org| !org.rules.is_empty()) else {
            return seen;
        };

        let mut without_rules = OrgState::clone(org);
        without_rules.rules = Rules::default();
        seen.orgs.insert(self.org.clone(), Arc::new(without_rules));

        for rule in org.rules.iter() {
            let Some(at) = narrow(org, &rule.terms) else { continue };
            let except = self.visible_places(org, &rule.terms.except);
            let terms = RuleTerms { at, except, ..rule.terms.clone() };
            seen.put(&Object::Rule(Arc::new(AccessRule { terms, ..AccessRule::clone(rule) })));
        }

        for (rule, all) in org.all_local_limits() {
            let limits = self.visible_limits(org, all, &seen);
            if limits == LocalLimits::default() {
                seen.remove(&LocalLimits::object_id(&self.org, rule));
            } else {
                seen.put(&limits.into_stored(&self.org, rule, Meta::default()));
            }
        }
        seen
    }

    fn visible_limits(&self, org: &OrgState, all: &LocalLimits, seen: &State) -> LocalLimits {
        let mut limits = all.clone();
        limits.limits.retain(|limit| self.meets(org, &limit.place));
        limits.exceptions.retain(|place| self.meets(org, place));
        limits.derived.retain(|id| seen.get(&AccessRule::object_id(&self.org, id)).is_some());
        limits
    }

    fn visible_places(&self, org: &OrgState, places: &[Place]) -> Vec<Place> {
        places.iter().filter(|place| self.meets(org, place)).cloned().collect()
    }

    /// Whether a place lies within, around or across the viewer's.
    pub(super) fn meets(&self, org: &OrgState, place: &Place) -> bool {
        let shared = Reach::of_places(std::slice::from_ref(place)).and(org, &self.reach);
        !shared.places(org).is_empty()
    }
}

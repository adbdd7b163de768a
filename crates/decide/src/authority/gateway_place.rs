//! What an enforcement point may learn if it is limited to a place. Its key lies on a store's
//! computer, so it gets no more from a node than that store's follower has.

use bailiwick_model::credential::Principal;
use bailiwick_model::object::UserType;
use bailiwick_model::place::Place;
use bailiwick_model::reach::intersection;
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, State};

use super::visibility::Viewer;
use crate::evaluate::people::named_place;

impl Viewer {
    /// The place of an enforcement point that may not ask about its whole organisation.
    pub fn limited_to(&self) -> Option<&Place> {
        let Principal::EnforcementPoint { place, .. } = &self.principal else { return None };
        Some(place).filter(|place| **place != Place::Org)
    }

    /// Reduces the places of a permit to their parts within [`Self::limited_to`].
    pub fn narrow(&self, state: &State, places: Vec<Place>) -> Vec<Place> {
        let Some(own) = self.limited_to() else { return places };
        let org = self.org().and_then(|org| state.orgs.get(org));
        org.map(|org| intersection(org, &places, std::slice::from_ref(own))).unwrap_or_default()
    }

    /// Whether a subject may act within [`Self::limited_to`].
    pub(super) fn is_local_subject(&self, state: &State, subject: Subject<'_>) -> bool {
        self.holds_at_own_place(state, |org, own| acts_at(org, own, subject))
    }

    /// Whether a place lies within [`Self::limited_to`], or above it.
    pub(super) fn is_local_place(&self, state: &State, place: &str) -> bool {
        self.holds_at_own_place(state, |org, own| {
            named_place(org, place, true)
                .is_ok_and(|place| own.covers(org, &place) || place.covers(org, own))
        })
    }

    /// Always true for a viewer who is not limited.
    fn holds_at_own_place(
        &self,
        state: &State,
        test: impl FnOnce(&OrgState, &Place) -> bool,
    ) -> bool {
        let Some(own) = self.limited_to() else { return true };
        self.org().and_then(|org| state.orgs.get(org)).is_some_and(|org| test(org, own))
    }
}

fn acts_at(org: &OrgState, place: &Place, subject: Subject<'_>) -> bool {
    let has_store = |code: &str| code.parse().is_ok_and(|it| place.covers(org, &Place::Store(it)));

    match subject {
        // The store without a code stands for the anonymous caller of an open endpoint.
        Subject::Application(_) | Subject::Store("") => true,
        Subject::Store(code) => has_store(code),
        Subject::Till(id) => id.rsplit_once('/').is_some_and(|(code, _)| has_store(code)),
        Subject::User(id) => org.users.get(id).is_some_and(|user| {
            let placed = org.memberships_of(user).filter_map(|membership| membership.place);
            user.user_type == UserType::Owner
                || user.more().places.iter().chain(placed).any(|own| own.may_meet(org, place))
        }),
    }
}

//! Finds the users whom a request may permit, and the places at which it does.
//!
//! A permit at a place needs one or more grants to cover that place, together with the user's own
//! places or the place of a membership. The covering places either nest, and then the user is also
//! permitted at the smallest of them, or include a zone and a concept, and then the place is a store
//! in both. So it is enough to check the places that relevant assignments name, and the stores where
//! named zones and concepts cross. The exceptions of a rule are left to the caller.

use std::collections::BTreeSet;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use bailiwick_decide::evaluate::people::named_place;
use bailiwick_decide::index::Index;
use bailiwick_decide::selection::Target;
use bailiwick_decide::{decide, evaluate};
use bailiwick_model::object::User;
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::reach::{Reach, intersection};
use bailiwick_model::request::{Ask, Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use super::relevance::Relevance;
use crate::cancel;
use crate::impact::places_covering;
use crate::who_can::SubjectlessRequest;

/// Returns the users whom a target may permit, ordered by ID from `start`. At a store, these are
/// only the users whose own places or placed memberships cover it (UM-2).
pub fn candidate_users<'a>(
    state: &State,
    org: &'a OrgState,
    target: &Target<'_>,
    start: Bound<&str>,
) -> Box<dyn Iterator<Item = &'a Arc<User>> + 'a> {
    if let Some(text) = target.context().place
        && let Ok(Place::Store(store)) = named_place(org, text, true)
        && !target.alternatives().iter().any(|(ask, _)| is_open_endpoint(state, org, *ask))
    {
        let local = org.users_at_store(&store, start);
        let placed = placed_members(org, &Place::Store(store), start);
        let both = local.merge_by(placed, |one, other| one.id <= other.id);
        return Box::new(both.dedup_by(|one, other| one.id == other.id));
    }

    let range: (Bound<&str>, Bound<&str>) = (start, Bound::Unbounded);
    Box::new(org.users.range::<_, str>(range).map(|(_, user)| user))
}

/// The users with a placed membership that covers a place, ordered by ID from `start`.
fn placed_members<'a>(org: &'a OrgState, place: &Place, start: Bound<&str>) -> Vec<&'a Arc<User>> {
    let mut ids = BTreeSet::new();
    for outer in places_covering(org, place) {
        ids.extend(org.attachments.placed_at(&outer).map(|id| id.as_str()));
    }

    ids.retain(|id| RangeBounds::<str>::contains(&(start, Bound::Unbounded), *id));
    ids.into_iter().filter_map(|id| org.users.get(id)).collect()
}

/// Returns the candidates that follow a cursor, which is a subject of any kind.
pub(super) fn candidates_after<'a>(
    state: &State,
    org: &'a OrgState,
    target: &Target<'_>,
    after: Option<&str>,
) -> Box<dyn Iterator<Item = &'a Arc<User>> + 'a> {
    match after.map(|subject| subject.strip_prefix("user:")) {
        None => candidate_users(state, org, target, Bound::Unbounded),
        Some(Some(id)) => candidate_users(state, org, target, Bound::Excluded(id)),
        // Users come first, so the cursor is past them.
        Some(None) => Box::new(std::iter::empty()),
    }
}

pub(super) struct UserSearch<'a> {
    relevance: Relevance<'a>,
    index: &'a Index,
    org: &'a OrgState,
    request: SubjectlessRequest<'a>,
    within: Place,
    /// `within`, as a request names it.
    within_text: String,
}

impl<'a> UserSearch<'a> {
    pub fn new(
        state: &'a State,
        index: &'a Index,
        org: &'a OrgState,
        request: SubjectlessRequest<'a>,
        within: Place,
    ) -> Self {
        // A till stands for its store, but must itself be active, so its own text is kept.
        let within_text = request.context.place.unwrap_or("org").to_owned();
        let relevance = Relevance::new(state, org, vec![request.ask]);
        Self { relevance, index, org, request, within, within_text }
    }

    /// Whether the user is permitted anywhere within the requested place.
    pub fn is_permitted(&self, user: &User) -> bool {
        cancel::checkpoint();
        let whole = self.check(user, &self.within_text);
        if !depends_on_place(whole) {
            return whole.verdict() == Verdict::Permit;
        }

        // Most holders are permitted at one of their own places, which are the cheapest to find.
        let permits = |place: &Place| self.permit(user, place).is_some();
        let own = user.more().places.iter();
        if own.filter(|place| self.within.covers(self.org, place)).any(permits) {
            return true;
        }

        let named = self.named_places(user);
        named.iter().any(permits) || self.crossings(&named).iter().any(permits)
    }

    /// The places at which the user is permitted, with the decisions. Every other such place lies
    /// in one of them. The requested place comes first if it is among them.
    pub fn permits(&self, user: &User) -> Vec<(Place, Decision)> {
        let mut places = self.named_places(user);
        places.extend(self.crossings(&places));
        places.remove(&self.within);
        let candidates = std::iter::once(self.within.clone()).chain(places);
        candidates.filter_map(|place| Some((place.clone(), self.permit(user, &place)?))).collect()
    }

    /// The places that the user's relevant assignments name, limited to the user's own places or a
    /// placed membership, and to the requested place.
    fn named_places(&self, user: &User) -> BTreeSet<Place> {
        let within = Reach::of_places(std::slice::from_ref(&self.within));
        let placed = self.org.attachments.placed_memberships(&user.id).iter();

        let mut named = BTreeSet::new();
        for member_at in placed.map(|membership| Some(&membership.place)).chain([None]) {
            let reached = Reach::of_member(user, member_at).and(self.org, &within).places(self.org);
            if reached.is_empty() {
                continue;
            }
            for places in self.relevance.assigned_places(user, member_at) {
                named.extend(intersection(self.org, &reached, places));
            }
            named.extend(reached);
        }
        named
    }

    /// The stores that lie in one of the zones and in one of the concepts.
    fn crossings(&self, named: &BTreeSet<Place>) -> Vec<Place> {
        let set = PlaceSet::new(self.org, named);
        set.crossing(&set)
    }

    fn permit(&self, user: &User, place: &Place) -> Option<Decision> {
        let decision = self.check(user, &place.to_string());
        (decision.verdict() == Verdict::Permit).then_some(decision)
    }

    fn check(&self, user: &User, place: &str) -> Decision {
        let request = Request {
            context: Context { place: Some(place), ..self.request.context },
            ..self.request.by(Subject::User(user.id.as_str()))
        };
        decide(self.index, &request)
    }
}

/// Whether a denial at a place leaves open that a part of the place is permitted. `not_owner`
/// outranks `out_of_scope`, so it can hide a grant at a smaller place.
fn depends_on_place(decision: Decision) -> bool {
    matches!(decision.reason, Reason::OutOfScope | Reason::NotOwner)
}

/// Whether a request calls an endpoint that is open to everybody, whatever their places.
fn is_open_endpoint(state: &State, org: &OrgState, ask: Ask<'_>) -> bool {
    // No store has this code, so only an open endpoint permits it.
    let subject = Subject::Store("");
    let request = Request { org: org.org.org.as_str(), subject, ask, context: Context::default() };
    evaluate::decide(state, &request).reason == Reason::PermitOpen
}

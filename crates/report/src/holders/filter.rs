//! List filters: the instances on which a subject may act, as conditions for a database query.
//!
//! A filter is made of ordinary checks at the places that the subject's assignments name, once for
//! anyone's instance and once for the subject's own.

mod describe;

use std::collections::BTreeMap;
use std::ops::Bound;

use bailiwick_decide::selection::{StoreFacts, Target};
use bailiwick_decide::{PolicyView, decide};
use bailiwick_model::ids::{StoreCode, Tick};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::reach::Reach;
use bailiwick_model::request::{Context, Obligations, Request, Subject, Verdict};
use bailiwick_model::state::OrgState;
use serde::Serialize;

pub use self::describe::FilterTest;
use self::describe::Residual;
use super::users::UserSearch;
use crate::cancel;
use crate::who_can::SubjectlessRequest;

/// The instances that meet all of these conditions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct FilterClause {
    /// The instance's store lies in one of these places.
    pub places: Vec<Place>,
    /// Its store is none of these.
    pub except_stores: Vec<StoreCode>,
    /// One page of the stores that `places` and `except_stores` describe, if requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stores: Option<Vec<StoreCode>>,
    /// The subject is its creator or assignee.
    pub own_only: bool,
    pub tests: Vec<FilterTest>,
    /// The other obligations of the permit.
    pub obligations: Obligations,
}

impl FilterClause {
    /// Whether a test has an operand. A caller that ignored it would list too much.
    pub fn has_operands(&self) -> bool {
        self.tests.iter().any(|test| test.operand.is_some())
    }
}

/// Returns the filter for a subject. It applies the tests of the store, of the action, of the context,
/// and of the resource properties that the target has. The clauses carry the others.
pub fn clauses(
    view: &PolicyView,
    org: &str,
    subject: Subject<'_>,
    target: &Target<'_>,
    now: Tick,
) -> Vec<FilterClause> {
    clauses_noting(view, org, subject, target, now, &|_| {})
}

/// Like [`clauses`]. Passes to `on_use` the checks whose permits the filter rests on.
pub fn clauses_noting(
    view: &PolicyView,
    org: &str,
    subject: Subject<'_>,
    target: &Target<'_>,
    now: Tick,
    on_use: &dyn Fn(&Request<'_>),
) -> Vec<FilterClause> {
    let facts = target.facts(subject);
    let context = Context { place: None, assigned_to: None, ..target.context() };
    let mut all = Vec::new();
    for (ask, clause) in target.alternatives() {
        cancel::checkpoint();
        if let Some(residual) = Residual::of(&clause, &facts) {
            let request = Request { org, subject, ask, context };
            all.extend(alternative_clauses(view, &request, &residual, now, on_use));
        }
    }
    all.dedup();
    all
}

fn alternative_clauses(
    view: &PolicyView,
    request: &Request<'_>,
    residual: &Residual<'_>,
    now: Tick,
    on_use: &dyn Fn(&Request<'_>),
) -> Vec<FilterClause> {
    let Some(org) = view.state.orgs.get(request.org) else { return Vec::new() };
    let subject = request.subject.to_string();
    let mut by_terms: BTreeMap<(bool, Obligations), Vec<Place>> = BTreeMap::new();
    for created_by in [None, Some(subject.as_str())] {
        let context = Context { instance: true, created_by, ..request.context };
        for (place, obligations) in permits(view, org, &Request { context, ..*request }) {
            let text = place.to_string();
            on_use(&Request { context: Context { place: Some(&text), ..context }, ..*request });

            let is_own = created_by.is_some() || obligations.contains(Obligations::OWN_ONLY);
            by_terms.entry((is_own, obligations - Obligations::OWN_ONLY)).or_default().push(place);
        }
    }

    let mut all: Vec<FilterClause> = Vec::new();
    for ((own_only, obligations), places) in by_terms {
        let mut places = org.within_extent(Reach::of_places(&places)).places(org);
        for wider in all.iter().filter(|it| obligations.contains(it.obligations)) {
            let covered = Reach::of_places(&wider.places);
            places.retain(|place| !covered.covers(org, place));
        }
        if !places.is_empty() {
            let created_by = own_only.then_some(subject.as_str());
            let request = Request {
                context: Context { instance: true, created_by, ..request.context },
                ..*request
            };
            let except_stores = exceptions(view, org, &request, &places, residual, now);
            all.push(FilterClause {
                places,
                except_stores,
                stores: None,
                own_only,
                tests: residual.instance_tests.clone(),
                obligations,
            });
        }
    }
    all
}

/// Lists in the clauses a page of at most `max` stores that follow `after`. Returns the stores of
/// the page, and whether more follow.
pub fn expand<'a>(
    org: &'a OrgState,
    clauses: &mut [FilterClause],
    after: &str,
    max: usize,
) -> (Vec<&'a StoreCode>, bool) {
    let described = clauses.to_vec();
    let sets: Vec<_> =
        described.iter().map(|it| (PlaceSet::new(org, &it.places), &it.except_stores)).collect();
    let has = |(within, except): &(PlaceSet<'_>, &Vec<StoreCode>), code: &StoreCode| {
        within.covers(&Place::Store(code.clone())) && except.binary_search(code).is_err()
    };
    let following = org.stores.range::<_, str>((Bound::Excluded(after), Bound::Unbounded));
    let mut all =
        following.map(|(code, _)| code).filter(|code| sets.iter().any(|set| has(set, code)));
    let page: Vec<&StoreCode> = all.by_ref().take(max).collect();
    for (clause, set) in clauses.iter_mut().zip(&sets) {
        clause.stores = Some(page.iter().copied().filter(|code| has(set, code)).cloned().collect());
    }
    (page, all.next().is_some())
}

/// Places that together cover everywhere that a request is permitted.
fn permits(view: &PolicyView, org: &OrgState, request: &Request<'_>) -> Vec<(Place, Obligations)> {
    let Request { org: code, subject, ask, context } = *request;
    let user = if let Subject::User(id) = subject { org.users.get(id) } else { None };
    let decisions = match user {
        Some(user) => {
            let request = SubjectlessRequest { org: code, ask, context };
            UserSearch::new(&view.state, &view.index, org, request, Place::Org).permits(user)
        }
        None => {
            let context = Context { place: Some("org"), ..context };
            vec![(Place::Org, decide(&view.index, &Request { context, ..*request }))]
        }
    };
    let permits = decisions.into_iter().filter(|(_, it)| it.verdict() == Verdict::Permit);
    permits.map(|(place, decision)| (place, decision.obligations)).collect()
}

/// The stores within some places that are suspended, or that fail a test of the store.
fn exceptions(
    view: &PolicyView,
    org: &OrgState,
    request: &Request<'_>,
    places: &[Place],
    residual: &Residual<'_>,
    now: Tick,
) -> Vec<StoreCode> {
    let within = PlaceSet::new(org, places);
    let is_denied = |place: &Place| {
        let text = place.to_string();
        let context = Context { place: Some(&text), ..request.context };
        decide(&view.index, &Request { context, ..*request }).verdict() != Verdict::Permit
    };
    let is_exception = |code: &&StoreCode| {
        let place = Place::Store((*code).clone());
        let facts = StoreFacts::new(org, code, Some(now));
        within.covers(&place)
            && ((!org.is_place_open(&place) && is_denied(&place))
                || !residual.store_tests.iter().all(|test| test.holds(&facts)))
    };
    org.stores.keys().filter(is_exception).cloned().collect()
}

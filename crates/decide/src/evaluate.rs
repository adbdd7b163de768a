//! The reference evaluator: it follows the rules of a decision one by one, as they are written
//! down.
//!
//! It is simple on purpose, and slow. Tests compare the index that checks use with it on random
//! states. It returns a trace of what it looked at, which explanations, usage counts and "who can"
//! lists are made from.

use std::sync::Arc;

use bailiwick_model::access::Levels;
pub use bailiwick_model::cell::Cell;
use bailiwick_model::object::{Application, Group, Store, Till};
use bailiwick_model::path::RequestPath;
use bailiwick_model::place::Place;
use bailiwick_model::request::{Ask, Decision, Obligations, Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State, Via};

pub use endpoint::{MatchedEndpoint, OwnReach, Templates, endpoints, matched};
pub use outcomes::{Attempt, Basis, Outcomes, nearness};
use people::Principal;

mod endpoint;
mod outcomes;
pub mod people;

/// What an evaluation looked at, in the order of the rules. Fields of steps after the last one
/// taken are `None`.
#[derive(Clone, Debug, Default)]
pub struct Trace<'a> {
    /// The org, suspended or not.
    pub org: Option<&'a OrgState>,
    /// The user or application whose access is checked, suspended or not.
    pub principal: Option<Principal<'a>>,
    /// The path of a call, well formed.
    pub path: Option<RequestPath<'a>>,
    /// The endpoint of a call.
    pub endpoint: Option<MatchedEndpoint<'a>>,
    /// The store, if the subject is a store or a till.
    pub store: Option<&'a Arc<Store>>,
    /// The till, if the subject is one.
    pub till: Option<&'a Arc<Till>>,
    /// The group in force, if the subject is a store or a till.
    pub group: Option<(&'a Arc<Group>, Via)>,
    /// The group on trial, if the group in force permits the call.
    pub trial: Option<&'a Arc<Group>>,
    /// For a user or an application: the place that the request names, or the reason why nothing is
    /// permitted there.
    pub place: Option<Result<Place, Reason>>,
    /// Every grant that was tried. `None` if a store or a till calls an endpoint.
    pub outcomes: Option<Outcomes<'a>>,
}

/// Answers a request from the state.
pub fn decide(state: &State, request: &Request<'_>) -> Decision {
    evaluate(state, request).0
}

/// Answers a request from the state, and returns what the answer is based on.
pub fn evaluate<'a>(state: &'a State, request: &Request<'a>) -> (Decision, Trace<'a>) {
    let mut trace = Trace::default();
    let mut decision = trace.follow(state, request).unwrap_or_else(Decision::from);

    // An open endpoint ends the evaluation early, but its permit has obligations too (APP-9).
    if decision.reason == Reason::PermitOpen
        && let Some(principal) = trace.principal
    {
        decision.obligations = people::always(state, principal, trace.endpoint);
    }
    (decision, trace)
}

/// The decision on a request as it would be without a trial, so that `would_deny` means that the
/// store is open. Reports of who has access use this.
pub fn without_trial(state: &State, request: &Request<'_>, decision: Decision) -> Decision {
    let Some(org) = state.orgs.get(request.org) else { return decision };
    let store = codes(request.subject).and_then(|(store, _)| org.stores.get(store));
    let Some(store) = store.filter(|store| org.trial_of(store).is_some()) else { return decision };
    if !org.observes(store) {
        return Decision { would_deny: None, ..decision };
    }

    let (_, trace) = evaluate(state, request);
    match trace.group.zip(trace.endpoint) {
        Some(((group, via), endpoint)) => check_group(org, group, via, true, endpoint),
        None => decision,
    }
}

impl<'a> Trace<'a> {
    /// Takes the steps, numbered as in `decide`. `Err` ends the evaluation early.
    fn follow(&mut self, state: &'a State, request: &Request<'a>) -> Result<Decision, Reason> {
        // 2. The org.
        let org = state.orgs.get(request.org).ok_or(Reason::OrgUnknown)?;
        self.org = Some(org);
        if !org.org.active {
            return Err(Reason::OrgSuspended);
        }

        // 3. The user or the application. A till or a store is judged in step 6.
        let principal = Principal::find(org, request.subject)?;
        self.principal = Some(principal);
        principal.check_active(state, request.context.by_token)?;

        // 4 and 5. The endpoint of a call, or the sub-module of the back office.
        match request.ask {
            Ask::Endpoint { method, path } => {
                self.reach_endpoint(state, org, request, method, path)?
            }
            Ask::Module { module, .. } if org.offered(&state.platform, module).is_none() => {
                return Err(Reason::ModuleUnknown);
            }
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => {}
        }

        // 6. The place; 7. the subject's grants; 8. else the nearest deny.
        let outcomes = match principal {
            Principal::Place => {
                let store = self.enter(org, request.subject)?;
                match &self.endpoint {
                    Some(endpoint) => return self.check_store(org, store, *endpoint),
                    None => Outcomes::none(request.ask),
                }
            }
            Principal::User(_) | Principal::Application(_) => {
                self.enter_named_place(org, request)?;
                let at = self.place.as_ref().and_then(|place| place.as_ref().ok());
                people::outcomes(state, org, principal, request, self.endpoint, at)
            }
        };

        let decision = outcomes.decision();
        self.outcomes = Some(outcomes);
        Ok(decision)
    }

    /// Steps 4 and 5 for a call. An open endpoint ends the evaluation with `Err(PermitOpen)`.
    fn reach_endpoint(
        &mut self,
        state: &'a State,
        org: &'a OrgState,
        request: &Request<'a>,
        method: &str,
        path: &'a str,
    ) -> Result<(), Reason> {
        let found = MatchedEndpoint::find(&state.platform, org, method, path);
        self.path = RequestPath::parse(path)
            .filter(|_| found.as_ref().err() != Some(&Reason::PathMalformed));
        let endpoint = found?;
        self.endpoint = Some(endpoint);

        if endpoint.routes().is_some_and(|routes| routes.open) {
            return Err(Reason::PermitOpen);
        }
        if endpoint.is_unmapped(org) {
            return Err(Reason::EndpointUnmapped);
        }

        let is_application = matches!(request.subject, Subject::Application(_));
        if is_application && endpoint.is_forbidden(org, path, request.context.body_type) {
            return Err(Reason::ForbiddenToApplications);
        }
        Ok(())
    }

    /// Step 6: the store and the till must exist and be active; the store is checked first. A store
    /// as subject is treated like one of its tills.
    fn enter(&mut self, org: &'a OrgState, subject: Subject<'_>) -> Result<&'a Store, Reason> {
        let (store, till) = codes(subject).ok_or(Reason::TillUnknown)?;
        let store = org.stores.get(store).ok_or(Reason::StoreUnknown)?;
        self.store = Some(store);
        if !org.is_open(store) {
            return Err(Reason::StoreInactive);
        }

        if let Some(till) = till {
            let till = till
                .parse()
                .ok()
                .and_then(|code| org.tills.get(&(store.code.clone(), code)))
                .ok_or(Reason::TillUnknown)?;
            self.till = Some(till);
            if !till.active {
                return Err(Reason::TillSuspended);
            }
        }
        Ok(store)
    }

    /// Step 6 for a user or an application: checks the place, if the request names one.
    fn enter_named_place(&mut self, org: &OrgState, request: &Request<'_>) -> Result<(), Reason> {
        let Some(text) = request.context.place else { return Ok(()) };
        let place = people::named_place(org, text, people::administers(request.ask));
        match self.place.insert(place) {
            Ok(_) => Ok(()),
            Err(reason) => Err(*reason),
        }
    }

    /// Step 7 for a till: checks the store's group, or the org's default group (AG-16, AG-19,
    /// AG-24). A trial only marks the permits that it would deny (AG-33).
    fn check_store(
        &mut self,
        org: &'a OrgState,
        store: &Store,
        endpoint: MatchedEndpoint<'a>,
    ) -> Result<Decision, Reason> {
        let (group, via) = org.effective_group(store).ok_or(Reason::NoAccessGroup)?;
        self.group = Some((group, via));
        let decision = check_group(org, group, via, org.observes(store), endpoint);

        let trial = org.trial_of(store).and_then(|id| org.groups.get(id));
        self.trial = trial.filter(|_| decision.verdict() == Verdict::Permit);
        Ok(self.trial.map_or(decision, |trial| check_group(org, trial, via, true, endpoint)))
    }
}

/// Returns the codes of the store and the till that a subject names. `None` for a till's id without
/// a slash, and for users and applications.
pub fn codes(subject: Subject<'_>) -> Option<(&str, Option<&str>)> {
    match subject {
        Subject::Store(store) => Some((store, None)),
        Subject::Till(id) => id.rsplit_once('/').map(|(store, till)| (store, Some(till))),
        Subject::User(_) | Subject::Application(_) => None,
    }
}

/// Returns a group's decision about an endpoint. A group that only observes permits what it would
/// deny, and the decision says so (AG-33).
pub fn check_group(
    org: &OrgState,
    group: &Group,
    via: Via,
    observes: bool,
    endpoint: MatchedEndpoint<'_>,
) -> Decision {
    let reason = endpoint
        .mapped(org)
        .map_or(Reason::ResourceNone, |mapped| check_cell(Cell::for_endpoint(group, mapped), via));
    if observes && reason.verdict() == Verdict::Deny {
        Decision {
            reason: permit(via),
            would_deny: Some(reason),
            obligations: Obligations::empty(),
        }
    } else {
        reason.into()
    }
}

/// Step 7 for a cell: the call is permitted if the cell grants any of the needed levels and covers
/// the endpoint. Otherwise the reason names what is missing (AG-1 to AG-6).
pub fn check_cell(cell: Cell, via: Via) -> Reason {
    let Cell { held, needed, admitted } = cell;
    if held.intersects(needed) {
        if admitted { permit(via) } else { Reason::EndpointExcluded }
    } else if held.is_empty() {
        Reason::ResourceNone
    } else if needed == Levels::R {
        Reason::NeedsRead
    } else {
        // If Read or Write were enough, any cell with a level would have permitted the call. So
        // Write alone is needed.
        Reason::NeedsWrite
    }
}

fn permit(via: Via) -> Reason {
    match via {
        Via::Explicit => Reason::PermitGroup,
        Via::Default => Reason::PermitDefaultGroup,
    }
}

/// Returns the access group that is allocated to an application itself (AG-36).
pub fn own_group<'a>(org: &'a OrgState, application: &Application) -> Option<&'a Arc<Group>> {
    application.group.as_ref().and_then(|id| org.groups.get(id))
}

//! Explains a decision: the facts that led to it, as data and as text. For a deny, also what was
//! missing, and the smallest changes that would permit the request.
//!
//! Explanations are computed from the state on demand, never during a check. The steps are those of
//! the reference evaluation, and contain everything that the decision depends on.

use bailiwick_decide::evaluate::people::{Principal, places_of};
use bailiwick_decide::evaluate::{MatchedEndpoint, Trace, evaluate};
use bailiwick_model::access::{Class, Level, Levels};
use bailiwick_model::cell::Cell;
use bailiwick_model::object::Group;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::explain::prose;
pub use bailiwick_model::report::explain::{Explanation, Miss, Remedy, Step, Way};
use bailiwick_model::request::{Ask, Decision, Obligations, Reason, Request, Verdict};
use bailiwick_model::state::{OrgState, State};

mod action;
mod assign;
mod miss;
mod remedy;
mod rule;
mod way;

pub use action::explain_selected;
pub use remedy::{as_request, without_approval};

/// Explains the answer to a request.
pub fn explain(state: &State, request: &Request<'_>) -> Explanation {
    let mut explanation = explain_without_remedies(state, request);
    if explanation.reason.verdict() == Verdict::Deny || explanation.would_deny.is_some() {
        explanation.remedies = remedy::remedies(state, &[*request]);
    }
    explanation
}

fn explain_without_remedies(state: &State, request: &Request<'_>) -> Explanation {
    let (decision, trace) = evaluate(state, request);
    let Decision { reason, would_deny, obligations } = decision;

    let limited = obligations.contains(Obligations::PLACES);
    let places = trace
        .org
        .zip(trace.outcomes.as_ref())
        .filter(|_| limited)
        .map(|(org, outcomes)| places_of(org, request.ask, outcomes));

    let mut explanation = Explanation {
        org: request.org.into(),
        subject: request.subject.to_string().into(),
        method: request.method().into(),
        path: request.path().into(),
        asked: prose::asked(as_written(state, request)).into(),
        places: places.unwrap_or_default(),
        reason,
        would_deny,
        obligations,
        steps: steps(request, reason, &trace),
        sentence: String::new(),
        miss: None,
        remedies: Vec::new(),
    };

    explanation.miss = miss::nearest(state, request, &explanation);
    explanation.sentence =
        rule::denial(state, request, reason).unwrap_or_else(|| prose::sentence(&explanation));
    if reason == Reason::KeyExpired && trace.org.is_some_and(|org| org.tokens_name_applications()) {
        explanation.sentence +=
            ", or have the application authenticate with a token from an identity provider";
    }
    explanation
}

/// What a request asks for, naming a derived rule by the rule that has its limit.
fn as_written<'a>(state: &'a State, request: &Request<'a>) -> Ask<'a> {
    let Ask::Rule { rule } = request.ask else { return request.ask };
    let general = state.orgs.get(request.org).and_then(|org| org.derived_from(rule));
    general.map_or(request.ask, |general| Ask::Rule { rule: general.as_str() })
}

/// Converts the trace of an evaluation to steps that can be sent and shown.
fn steps(request: &Request<'_>, reason: Reason, trace: &Trace<'_>) -> Vec<Step> {
    let Some(org) = trace.org else { return Vec::new() };

    let mut steps = vec![Step::Org {
        org: org.org.org.clone(),
        name: org.org.name.as_str().into(),
        active: org.org.active,
    }];

    steps.extend(trace.principal.and_then(|principal| subject(principal, reason)));
    steps.extend(trace.path.map(|path| Step::Path {
        segments: path.segments().map(|segment| segment.decoded().into()).collect(),
    }));
    if let Some(found) = trace.endpoint {
        let mapped = found.mapped(org);
        let own = if let MatchedEndpoint::Own(endpoint) = found { Some(endpoint) } else { None };
        steps.push(Step::Endpoint {
            endpoint: found.id().clone(),
            template: found.template().into(),
            name: own.and_then(|endpoint| endpoint.name.as_ref()).map(|name| name.as_str().into()),
            resource: own.and_then(|endpoint| endpoint.resource.clone()),
            mapped: mapped.is_some(),
            class: own.map_or(Class::Data, |endpoint| endpoint.class),
            level: own.map_or(Level::of_method(request.method()), |endpoint| endpoint.level),
            needed: own.map_or(Levels::empty(), |endpoint| endpoint.needed()),
            open: found.routes().is_some_and(|routes| routes.open),
            routed: !found.is_unmapped(org),
        });
    }

    steps.extend((reason == Reason::ForbiddenToApplications).then_some(Step::Forbidden {}));
    steps.extend(trace.store.map(|store| {
        Step::Store {
            store: store.code.clone(),
            name: store.name.as_str().into(),
            zone: store.zone.clone(),
            zone_name: store
                .zone
                .as_ref()
                .and_then(|zone| org.zones.get(zone))
                .map(|zone| zone.name.as_str().into()),
            active: org.is_open(store),
            closed_by: org.closed_by(store),
        }
    }));
    steps
        .extend(trace.till.map(|till| Step::Till { till: till.code.clone(), active: till.active }));

    if let Some((group, via)) = trace.group {
        let observe = trace.store.is_some_and(|store| org.observes(store));
        steps.push(Step::Group {
            group: group.id.clone(),
            name: group.name.as_str().into(),
            kind: group.kind,
            via,
            observe,
        });
        steps.extend(cell(org, group, trace));
    }
    if let Some(group) = trace.trial {
        steps.push(Step::Trial { group: group.id.clone(), name: group.name.as_str().into() });
        steps.extend(cell(org, group, trace));
    }

    steps.extend(trace.place.as_ref().map(|place| {
        let closed = place.as_ref().err().copied();
        let closed_by = closed.and_then(|_| remedy::closing_place(org, request, trace));
        Step::Place { place: request.context.place.unwrap_or_default().into(), closed, closed_by }
    }));

    steps.extend(trace.outcomes.as_ref().map(|outcomes| Step::Ways {
        ways: outcomes.attempts.iter().map(|attempt| way::describe(org, attempt)).collect(),
        otherwise: outcomes.otherwise,
        always: outcomes.always,
    }));
    steps
}

/// A group's cell for the endpoint of a trace, if that has a resource.
fn cell(org: &OrgState, group: &Group, trace: &Trace<'_>) -> Option<Step> {
    let (endpoint, resource) = trace.endpoint?.mapped(org)?;
    let Cell { held, needed, admitted } = Cell::for_endpoint(group, (endpoint, resource));
    Some(Step::Cell {
        resource: resource.clone(),
        class: endpoint.class,
        held,
        needed,
        narrow: group.cell(resource, endpoint.class).and_then(|cell| cell.narrow.clone()),
        left_out: !admitted,
    })
}

fn subject(principal: Principal<'_>, reason: Reason) -> Option<Step> {
    match principal {
        Principal::Place => None,
        Principal::User(user) => {
            let places =
                if let Reach::At(places) = Reach::of_user(user) { places } else { Vec::new() };
            let kind = format!("{} {}", user.user_type, user.audience()).into();
            Some(Step::Subject {
                name: user.name.as_str().into(),
                kind,
                active: user.active,
                keyed_out: false,
                places,
            })
        }
        Principal::Application(application) => Some(Step::Subject {
            name: application.name.as_str().into(),
            kind: application.kind.to_string().into(),
            active: application.active,
            keyed_out: reason == Reason::KeyExpired,
            places: Vec::new(),
        }),
    }
}

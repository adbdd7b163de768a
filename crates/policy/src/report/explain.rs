//! Explains a decision: the facts that led to it, as data and as text. For a deny, also what was
//! missing, and the smallest changes that would permit the request.
//!
//! Explanations are computed from the state on demand, never during a check. The steps are those of
//! the reference evaluation, and contain everything that the decision depends on.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::decide::evaluate::people::{Principal, places_of};
use crate::decide::evaluate::{Cell, MatchedEndpoint, Trace, evaluate};
use crate::decide::request::{Decision, Obligations, Reason, Request, Verdict};
use crate::model::access::{Class, Level, Levels, Narrow};
use crate::model::command::Command;
use crate::model::ids::*;
use crate::model::object::GroupKind;
use crate::model::place::Place;
use crate::model::reach::Reach;
use crate::model::state::{State, Via};

mod action;
mod assign;
mod miss;
mod prose;
mod remedy;
mod rule;
mod way;

#[doc(hidden)]
pub use action::explain_selected;
#[doc(hidden)]
pub use remedy::{as_request, without_approval};
pub use way::Way;

/// A decision with its explanation. Later versions may add kinds of steps and misses; older
/// consoles read them as `Unknown`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Explanation {
    /// The org asked about.
    pub org: Arc<str>,
    /// The subject, as `type:id`.
    pub subject: Arc<str>,
    pub method: Arc<str>,
    /// The path, as sent.
    pub path: Arc<str>,
    /// The request in words. For a call, its method and path.
    #[serde(default)]
    pub asked: Arc<str>,
    /// The places where the permit holds, if it has the obligation `places`.
    #[serde(default)]
    pub places: Vec<Place>,
    /// The answer.
    pub reason: Reason,
    /// For a permit only because the group observes: the reason for which it would have been denied
    /// (AG-33).
    #[serde(default)]
    pub would_deny: Option<Reason>,
    /// Obligations of a permit.
    #[serde(default)]
    pub obligations: Obligations,
    /// The facts in the order they were looked at, up to the one that ended it.
    pub steps: Vec<Step>,
    /// One sentence that says what permitted the request, or what was missing.
    #[serde(default)]
    pub sentence: String,
    /// For a deny: what was missing, as data.
    #[serde(default)]
    pub miss: Option<Miss>,
    /// For a deny: changes that would allow it, the smallest first. Each was tried on a copy of the
    /// state.
    #[serde(default)]
    pub remedies: Vec<Remedy>,
}

/// One fact of the chain.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "snake_case")]
pub enum Step {
    /// The org is known.
    Org {
        org: OrgCode,
        name: Arc<str>,
        /// Not suspended.
        active: bool,
    },
    /// The path is well formed; these are its segments, decoded.
    Path {
        /// From the left.
        segments: Vec<Arc<str>>,
    },
    /// The path matches this endpoint.
    Endpoint {
        /// Method and canonical template.
        endpoint: EndpointId,
        /// The template with its parameters named.
        template: Arc<str>,
        #[serde(default)]
        name: Option<Arc<str>>,
        /// The resource it names.
        #[serde(default)]
        resource: Option<ResourceId>,
        /// Whether the org's catalogue has that resource.
        mapped: bool,
        /// Data or Config.
        class: Class,
        /// Read or Write.
        level: Level,
        /// The levels that permit the call. One is enough.
        needed: Levels,
        /// Whether everybody may call it.
        #[serde(default)]
        open: bool,
        /// Whether there are ways to get access other than by the resource.
        #[serde(default)]
        routed: bool,
    },
    /// The store is known.
    Store {
        store: StoreCode,
        name: Arc<str>,
        /// Its zone; `None` for a store directly under the org.
        #[serde(default)]
        zone: Option<ZoneCode>,
        /// The zone's name.
        #[serde(default)]
        zone_name: Option<Arc<str>>,
        /// The store is open: it and all places above it are active.
        active: bool,
        /// The place that closes the store.
        #[serde(default)]
        closed_by: Option<Place>,
    },
    /// The till is known.
    Till {
        till: TillCode,
        /// Not suspended.
        active: bool,
    },
    /// This group is in force for the store.
    Group {
        group: GroupId,
        name: Arc<str>,
        /// Built-in or custom.
        kind: GroupKind,
        /// Allocated, or inherited from the org's default.
        via: Via,
        /// Whether the group only observes: calls that it would deny are permitted and marked.
        #[serde(default)]
        observe: bool,
    },
    /// The cell of the group for the endpoint's resource and class.
    Cell {
        resource: ResourceId,
        /// Data or Config.
        class: Class,
        /// The levels that the cell grants.
        held: Levels,
        /// The levels that permit the call. One is enough.
        needed: Levels,
        /// The endpoints that the cell is narrowed to or excludes, if it is narrowed.
        #[serde(default)]
        narrow: Option<Narrow>,
        /// Whether the narrowing excludes the endpoint.
        #[serde(default)]
        left_out: bool,
    },
    /// The user or the application is known.
    Subject {
        name: Arc<str>,
        /// The subject's type, like "standard employee" or "extension".
        kind: Arc<str>,
        /// Not suspended.
        active: bool,
        /// Whether it has keys, none of which is valid.
        keyed_out: bool,
        /// The places where it may act, unless it may act everywhere (UM-2).
        #[serde(default)]
        places: Vec<Place>,
    },
    /// The endpoint is about registrations, and the type isn't known to be an extension's (APP-4).
    Forbidden {},
    /// The place that the request is about.
    Place {
        /// The place as the request names it.
        place: Arc<str>,
        /// The reason why nothing is permitted there, if that is so.
        #[serde(default)]
        closed: Option<Reason>,
        /// The place that closes it.
        #[serde(default)]
        closed_by: Option<Place>,
    },
    /// The grants that were tried. One permit is enough.
    Ways {
        /// The grants. The first one that permits gives the reason.
        ways: Vec<Way>,
        /// The reason if there are no grants.
        otherwise: Reason,
        /// Obligations that every permit has.
        #[serde(default)]
        always: Obligations,
    },
    /// A fact of a kind that this version doesn't know.
    #[serde(other)]
    Unknown,
}

/// What was missing for a permit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "miss", rename_all = "snake_case")]
pub enum Miss {
    /// The org is unknown or suspended.
    Org,
    /// The path is malformed.
    Path,
    /// No endpoint matches.
    Endpoint {
        /// Methods for which the path matches an endpoint.
        methods: Vec<Arc<str>>,
        /// The endpoint of the same method that has the most segments in common with the path, from
        /// the left.
        #[serde(default)]
        nearest: Option<EndpointId>,
    },
    /// The endpoint has no resource that the catalogue knows.
    Resource {
        /// The resource it names, if any.
        #[serde(default)]
        named: Option<ResourceId>,
    },
    /// The store is unknown or suspended.
    Store,
    /// The till is unknown or suspended.
    Till,
    /// The user or the application is unknown or suspended, or its keys have ended.
    Subject,
    /// Neither the store nor the org has a group.
    Group,
    /// The cell lacks a level.
    Cell {
        group: GroupId,
        resource: ResourceId,
        /// Data or Config.
        class: Class,
        /// The levels that the cell grants.
        held: Levels,
        /// The levels that permit the call. One is enough.
        needed: Levels,
    },
    /// The cell has the needed level, but is narrowed to exclude the endpoint.
    Narrowed {
        group: GroupId,
        resource: ResourceId,
        /// Data or Config.
        class: Class,
        endpoint: EndpointId,
    },
    /// The grants that came nearest to a permit.
    Ways {
        /// The nearest first.
        ways: Vec<Way>,
    },
    /// A miss of a kind that this version doesn't know.
    #[serde(other)]
    Unknown,
}

/// Changes that would permit a denied request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Remedy {
    /// The commands in their order; usually one.
    pub commands: Vec<Command>,
    /// What the commands do and whom they affect, for people.
    pub text: String,
}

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
        asked: prose::asked(request.ask).into(),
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

impl Explanation {
    /// The answer.
    pub fn decision(&self) -> Decision {
        Decision { reason: self.reason, would_deny: self.would_deny, obligations: self.obligations }
    }

    /// Returns lines for a terminal: the decision, the steps, and what would permit the request.
    pub fn lines(&self) -> Vec<String> {
        self.lines_with_reason(self.reason.as_str())
    }

    /// Like [`Self::lines`], with the reply's reason, which can be newer than [`Reason`].
    pub fn lines_with_reason(&self, code: &str) -> Vec<String> {
        prose::lines(self, code)
    }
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
        if let Some((endpoint, resource)) = trace.endpoint.and_then(|endpoint| endpoint.mapped(org))
        {
            let Cell { held, needed, admitted } = Cell::for_endpoint(group, (endpoint, resource));
            let narrow = group.cell(resource, endpoint.class).and_then(|cell| cell.narrow.clone());
            steps.push(Step::Cell {
                resource: resource.clone(),
                class: endpoint.class,
                held,
                needed,
                narrow,
                left_out: !admitted,
            });
        }
    }
    steps.extend(trace.place.as_ref().map(|place| {
        let closed = place.as_ref().err().copied();
        let closed_by = closed.and_then(|_| remedy::closing(org, request, trace));
        Step::Place { place: request.context.place.unwrap_or_default().into(), closed, closed_by }
    }));
    steps.extend(trace.outcomes.as_ref().map(|outcomes| Step::Ways {
        ways: outcomes.attempts.iter().map(|attempt| Way::new(org, attempt)).collect(),
        otherwise: outcomes.otherwise,
        always: outcomes.always,
    }));
    steps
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

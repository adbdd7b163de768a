//! The explanation of a decision.

pub mod prose;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{Class, Level, Levels, Narrow};
use crate::command::Command;
use crate::ids::{EndpointId, GroupId, OrgCode, ResourceId, StoreCode, TillCode, ZoneCode};
use crate::object::GroupKind;
use crate::place::Place;
use crate::request::{Decision, Obligations, Reason};
use crate::state::Via;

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
    /// For a permit: the reason for which the group on trial, or the group of an open store, would
    /// have denied the request (AG-33).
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
        /// Whether the store is open: calls that the group would deny are permitted.
        #[serde(default)]
        observe: bool,
    },
    /// The request is permitted, and this group is on trial at the store (AG-33).
    Trial { group: GroupId, name: Arc<str> },
    /// The cell of the preceding step's group for the endpoint's resource and class.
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

impl Explanation {
    /// The answer.
    pub fn decision(&self) -> Decision {
        Decision { reason: self.reason, would_deny: self.would_deny, obligations: self.obligations }
    }

    /// The ID and the name of the group that denies the request, or would: the group on trial, or
    /// else the one in force.
    pub fn denying_group(&self) -> Option<(&GroupId, &str)> {
        self.steps.iter().rev().find_map(|step| match step {
            Step::Group { group, name, .. } | Step::Trial { group, name } => Some((group, &**name)),
            _other => None,
        })
    }

    /// Whether a group on trial has judged the request.
    pub fn has_trial(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Trial { .. }))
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

/// A grant that was tried, with its result.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Way {
    /// What would permit: `scope:…`, `rule:…`, `permission:…`, `privilege:…`, `access-group:…` or
    /// `owner`.
    pub what: Arc<str>,
    /// The assignments by which the subject holds it, starting from the subject; empty if the
    /// subject doesn't hold it.
    #[serde(default)]
    pub through: Vec<Arc<str>>,
    /// Where it is held; empty means the whole org.
    #[serde(default)]
    pub places: Vec<Place>,
    /// The decision that this grant alone would give.
    pub reason: Reason,
    /// Obligations of a permit by this grant.
    #[serde(default)]
    pub obligations: Obligations,
    /// The places where a permit by this grant holds, if it has the obligation `places`. With
    /// `store_inactive`, the closed places where it would hold.
    #[serde(default)]
    pub limits: Vec<Place>,
    /// Whether the grant holds at the requested place, but the place is outside the subject's own
    /// places (UM-2).
    #[serde(default)]
    pub beyond_own: bool,
}

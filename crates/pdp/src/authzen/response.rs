//! The bodies of responses to evaluations. Revision and staleness are not in them, so that equal
//! decisions have equal bodies.

use bailiwick_policy::decide::request::{Decision, Obligations, Reason, Verdict};
use bailiwick_policy::decide::selection::Selected;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::place::Place;
use serde::Serialize;

use super::OBLIGATION_TYPE;
use super::request::MissingField;

/// The result of a request for evaluations.
pub(crate) struct EvaluationsReply {
    pub body: EvaluationsBody,
    pub revision: Revision,
    pub staleness_ms: u64,
}

#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum EvaluationsBody {
    Single(Answer),
    Batch { evaluations: Vec<Answer> },
}

/// AuthZEN's Decision.
#[derive(Default, Serialize)]
pub(crate) struct Answer {
    pub decision: bool,
    #[serde(skip_serializing_if = "Context::is_empty")]
    context: Context,
}

#[derive(Default, Serialize)]
struct Context {
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    /// The test that has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    would_deny: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    obligations: Vec<Obligation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<ItemError>,
}

impl Context {
    fn is_empty(&self) -> bool {
        let Self { reason, detail: _, would_deny, obligations, error } = self;
        reason.is_none() && would_deny.is_none() && obligations.is_empty() && error.is_none()
    }
}

#[derive(Serialize)]
struct ItemError {
    status: u16,
    message: String,
}

impl Answer {
    /// The answer for a decision whose obligations, if any, the caller enforces.
    pub fn new(
        decision: Decision,
        selected: &Selected<'_>,
        detail: Option<String>,
        places: &[Place],
    ) -> Self {
        Self {
            decision: decision.verdict() == Verdict::Permit,
            context: Context {
                reason: Some(selected.reason(decision).as_str()),
                detail,
                would_deny: decision.would_deny.map(Reason::as_str),
                obligations: Obligation::list(decision.obligations, places),
                error: None,
            },
        }
    }

    pub fn denied(reason: &'static str) -> Self {
        Self { decision: false, context: Context { reason: Some(reason), ..Context::default() } }
    }

    /// The answer for an item of a batch that lacks a field.
    pub fn incomplete(missing: MissingField) -> Self {
        let error = Some(ItemError { status: 400, message: missing.to_string() });
        Self { decision: false, context: Context { error, ..Context::default() } }
    }

    pub fn without_reasons(self) -> Self {
        Self {
            context: Context { reason: None, detail: None, would_deny: None, ..self.context },
            ..self
        }
    }

    /// The number of places that the answer lists.
    pub fn place_count(&self) -> usize {
        Obligation::place_count(&self.context.obligations)
    }
}

/// An obligation in the format of the draft obligations profile.
#[derive(Debug, Serialize)]
pub(super) struct Obligation {
    id: &'static str,
    #[serde(rename = "type")]
    kind: &'static str,
    properties: ObligationProperties,
}

#[derive(Debug, Serialize)]
struct ObligationProperties {
    vendor: &'static str,
    name: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    places: Option<Vec<String>>,
}

impl Obligation {
    pub fn list(obligations: Obligations, places: &[Place]) -> Vec<Self> {
        let obligation = |name: &'static str| {
            let places = (name == "places").then(|| places.iter().map(Place::to_string).collect());
            Self {
                id: name,
                kind: OBLIGATION_TYPE,
                properties: ObligationProperties { vendor: "bailiwick", name, places },
            }
        };
        obligations.names().map(obligation).collect()
    }

    pub fn place_count(obligations: &[Self]) -> usize {
        obligations.iter().filter_map(|it| it.properties.places.as_ref()).map(Vec::len).sum()
    }
}

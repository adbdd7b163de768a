//! Decisions and their explanations.

use std::sync::Arc;

use bailiwick_policy::access::{Class, Level, Levels};
use bailiwick_policy::explain::{Explanation, Miss, Step};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ApiError, CheckReply};
use schemars::JsonSchema;
use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use serde_json::Value;

use super::schema;
use crate::backend::CallError;

/// The code of a decision that could not be made (AG-35).
const INDETERMINATE: u16 = 4001;

/// The decision of a node.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Decision {
    /// `permit`, `deny` or `indeterminate`.
    pub decision: String,
    pub code: u16,
    pub reason: String,
    /// With the reason `condition_failed`: the row and the test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    pub obligations: Vec<String>,
    #[schemars(with = "u64")]
    pub revision: Revision,
    /// `None` if the node does not know how stale its state is.
    pub staleness_ms: Option<u64>,
    /// The reason for which the call would be denied by the group on trial, or if the store
    /// were not open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub would_deny: Option<String>,
    /// The places to which a permit is limited.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
}

impl From<&CheckReply> for Decision {
    fn from(reply: &CheckReply) -> Self {
        let (reason, detail) = reply.reason_and_detail();
        Self {
            decision: reply.decision.clone(),
            code: reply.code,
            reason: reason.to_owned(),
            detail: detail.map(str::to_owned),
            obligations: reply.obligations.clone(),
            revision: reply.revision,
            staleness_ms: (reply.staleness_ms != u64::MAX).then_some(reply.staleness_ms),
            would_deny: reply.would_deny.clone(),
            places: reply.places.clone(),
        }
    }
}

/// Stands in for a [`Decision`] when no node could make one. It has the same fields.
#[derive(Clone, Debug, Serialize)]
pub struct NoDecision {
    decision: &'static str,
    code: u16,
    pub reason: String,
    obligations: Vec<String>,
    revision: Option<Revision>,
    staleness_ms: Option<u64>,
    pub message: String,
}

impl TryFrom<CallError> for NoDecision {
    /// The error itself, if it means that the request was invalid or not authorized.
    type Error = CallError;

    fn try_from(error: CallError) -> Result<Self, CallError> {
        let reason = match error.code() {
            ApiError::UNAVAILABLE | ApiError::OVERLOADED => ApiError::UNAVAILABLE,
            code @ (ApiError::BEHIND | ApiError::COMPACTED | "state_unavailable") => code,
            _ => return Err(error),
        };
        Ok(Self {
            decision: "indeterminate",
            code: INDETERMINATE,
            reason: reason.to_owned(),
            obligations: Vec::new(),
            revision: None,
            staleness_ms: None,
            message: error.to_string(),
        })
    }
}

/// How a decision was reached.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExplanationRecord {
    pub subject: Arc<str>,
    pub method: Arc<str>,
    pub path: Arc<str>,
    #[serde(serialize_with = "with_display_names")]
    #[schemars(with = "Vec<schema::ExplanationStep>")]
    pub chain: Vec<Step>,
    /// For a denial, what was missing for a permit.
    #[serde(serialize_with = "with_display_names")]
    #[schemars(with = "Option<schema::NearestMiss>")]
    pub nearest_miss: Option<Miss>,
    pub sentence: String,
    pub remedies: Vec<String>,
    /// The whole explanation as text.
    pub lines: Vec<String>,
}

impl ExplanationRecord {
    pub fn new(explanation: Explanation, reply: &CheckReply) -> Self {
        Self {
            lines: explanation.lines_with_reason(reply.reason_and_detail().0),
            subject: explanation.subject,
            method: explanation.method,
            path: explanation.path,
            chain: explanation.steps,
            nearest_miss: explanation.miss,
            sentence: explanation.sentence,
            remedies: explanation.remedies.into_iter().map(|remedy| remedy.text).collect(),
        }
    }
}

/// Serialises a wire type, but spells levels and classes as all other results do.
fn with_display_names<S: Serializer>(
    value: &impl Serialize,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let mut value = serde_json::to_value(value).map_err(S::Error::custom)?;
    replace_wire_names(&mut value);
    value.serialize(serializer)
}

fn replace_wire_names(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (field, value) in fields {
                match display_name(field, value) {
                    Some(name) => *value = Value::String(name),
                    None => replace_wire_names(value),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(replace_wire_names),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn display_name(field: &str, value: &Value) -> Option<String> {
    match field {
        "held" | "needed" | "levels" => {
            Some(Levels::from_bits(u8::try_from(value.as_u64()?).ok()?)?.to_string())
        }
        "class" => Some(value.as_str()?.parse::<Class>().ok()?.to_string()),
        "level" => Some(value.as_str()?.parse::<Level>().ok()?.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_staleness_is_null() {
        let reply = CheckReply { staleness_ms: u64::MAX, ..CheckReply::default() };
        let json = serde_json::to_value(Decision::from(&reply)).expect("JSON");
        assert_eq!(json.get("staleness_ms"), Some(&Value::Null));
    }
}

//! The messages of the reads `check_assuming` and `test_checks`.

use bailiwick_model::ids::Tick;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{
    At, CHECKS_MAX, CheckContext, CheckReply, PREVIEW_COMMANDS_MAX, RejectionBody, bounded,
};

/// Checks to decide as if the caller had made a change. Nothing is changed or recorded.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AssumedChecksRequest {
    /// The organisation; by default, the caller's own.
    pub org: Option<String>,
    /// The encoded commands of the change, in order.
    #[serde(deserialize_with = "bounded::<PREVIEW_COMMANDS_MAX, _, _>")]
    pub given: Vec<ByteBuf>,
    #[serde(deserialize_with = "bounded::<CHECKS_MAX, _, _>")]
    pub checks: Vec<AssumedCheck>,
    /// The state to which the change is applied.
    pub at: At,
}

/// One check. Its fields are those of a [`CheckRequest`](super::CheckRequest).
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AssumedCheck {
    pub subject: String,
    pub action: String,
    pub resource: String,
    pub context: CheckContext,
}

/// The decisions after a change.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AssumedChecksReply {
    /// Why the change would be rejected. There are no answers then.
    pub rejected: Option<RejectionBody>,
    /// One answer for each check, in order.
    pub answers: Vec<AssumedAnswer>,
}

/// The decision on one check.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AssumedAnswer {
    /// The decision, without the list of places.
    pub reply: CheckReply,
    /// Whether the scope or entity does not exist. Only owners and operators are told.
    pub is_resource_unknown: bool,
}

/// The checks of policy tests, to decide as if the caller had made a change, which may be empty.
/// Nothing is changed or recorded.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestChecksRequest {
    pub assumed: AssumedChecksRequest,
    /// For each check, the time that replaces the cluster's, if any.
    #[serde(deserialize_with = "bounded::<CHECKS_MAX, _, _>")]
    pub times: Vec<Option<Tick>>,
}

/// The decisions on the checks of policy tests.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestChecksReply {
    pub assumed: AssumedChecksReply,
    /// For each answer, what could make a test pass by accident.
    pub findings: Vec<TestFindings>,
}

/// What a decision depends on besides the policy.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestFindings {
    /// The properties that no decision reads or that have the wrong type, each with a description.
    pub property_faults: Vec<(String, String)>,
    /// Whether the check has no time, although its action has opening hours.
    pub reads_hours: bool,
    /// For a check without a time: when the start or the end of a period changes its decision.
    pub changes_at: Option<Tick>,
    /// The error for a subject or a place that has several meanings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ambiguity: Option<String>,
}

impl From<AssumedChecksRequest> for TestChecksRequest {
    fn from(assumed: AssumedChecksRequest) -> Self {
        Self { assumed, times: Vec::new() }
    }
}

/// The reply of a node that has no `test_checks`. It has no findings.
impl From<AssumedChecksReply> for TestChecksReply {
    fn from(assumed: AssumedChecksReply) -> Self {
        Self { assumed, findings: Vec::new() }
    }
}

//! An access group derived from a log of calls, or from the calls that nodes have recorded (AG-33).

mod usage;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::SuggestReply;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::usage::*;
use super::object::GrantRecord;
use super::time::Timestamp;
use crate::suggest::CallLog;

/// The smallest access group that permits the calls of a log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SuggestedGroup {
    pub grants: Vec<GrantRecord>,
    /// The number of calls that the group permits.
    pub covered: u64,
    /// Some of the `left_total` distinct calls that no group can permit.
    pub left: Vec<UncoveredCall>,
    pub left_total: u64,
    /// The number of distinct calls in the log.
    pub different_calls: usize,
    /// The number of distinct calls that were skipped because the log had too many.
    pub not_asked: usize,
    /// Present if a decision log was read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decision_log: Option<DecisionLogSummary>,
    /// Why the group may deny calls that are needed.
    pub warnings: Vec<String>,
    #[schemars(with = "u64")]
    pub revision: Revision,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UncoveredCall {
    pub method: String,
    pub path: String,
    pub reason: String,
    pub count: u64,
}

/// The period of a decision log's calls, and the numbers of lines that were skipped.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, JsonSchema)]
pub struct DecisionLogSummary {
    pub first: Option<Timestamp>,
    pub last: Option<Timestamp>,
    pub denied: u64,
    /// Calls that matched no endpoint, and whose path is not logged.
    pub unmatched: u64,
    /// Calls before the requested period.
    pub earlier: u64,
    pub other_orgs: u64,
    /// Users' requests, other kinds of request, failed authentication and changes.
    pub other_records: u64,
    /// Lines that are cut or damaged.
    pub unreadable: u64,
}

impl SuggestedGroup {
    pub fn new(reply: SuggestReply, log: CallLog) -> Self {
        let call = |(method, path, reason, count)| UncoveredCall { method, path, reason, count };
        Self {
            grants: reply.grants.iter().map(Into::into).collect(),
            covered: reply.covered,
            left: reply.left.into_iter().map(call).collect(),
            left_total: reply.left_total,
            different_calls: log.different,
            not_asked: log.unasked,
            warnings: log.decisions.iter().flat_map(DecisionLogSummary::warnings).collect(),
            decision_log: log.decisions,
            revision: reply.revision,
        }
    }
}

impl DecisionLogSummary {
    pub(crate) fn extend_period(&mut self, at: Tick) {
        self.first = Some(self.first.map_or(at, |first| first.0.min(at)).into());
        self.last = Some(self.last.map_or(at, |last| last.0.max(at)).into());
    }

    /// Lists the skipped lines by cause, if there are any.
    pub(crate) fn describe_skipped(&self) -> Option<String> {
        let causes = [
            (self.denied, "denied call", ""),
            (self.unmatched, "call", " of unknown paths"),
            (self.earlier, "earlier call", ""),
            (self.other_orgs, "line", " of other organisations"),
            (self.other_records, "line", " about something else"),
            (self.unreadable, "unreadable line", " (expected one JSON object per line)"),
        ];

        let causes = causes.into_iter().filter(|(count, ..)| *count > 0);
        let parts = Vec::from_iter(causes.map(|(count, noun, rest)| counted(count, noun) + rest));
        (!parts.is_empty()).then(|| format!("skipped {}", parts.join(", ")))
    }

    /// A log does not say whether it was sampled, so it never counts as complete.
    pub fn warnings(&self) -> Vec<String> {
        let period = self.first.zip(self.last);
        let period = period.map(|(first, last)| format!(" from {first} to {last}"));
        let incomplete = format!(
            "the calls{} may be only a sample: a decision log has one node's decisions, by default \
             1 in 100, so rare calls may be missing",
            period.unwrap_or_default()
        );
        [incomplete].into_iter().chain(self.describe_skipped()).collect()
    }
}

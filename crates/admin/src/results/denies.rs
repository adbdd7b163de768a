//! Denied calls, and the changes that led to a past decision and to the current one.

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::moment::moment;
use bailiwick_rpc::api::{
    CheckReply, DecisionHistoryReply, DecisionOrigin, Denial, DenialGroup, DenialsReply,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::audit::AuditRecord;
use super::decision::Decision;
use super::schema;
use super::time::Timestamp;

/// The causes of a decision that no audit log entry describes.
const TIME_LIMIT: &str = "a time limit took effect";
const HIDDEN_CHANGE: &str = "a change that you are not permitted to see";
const NOT_SEARCHED: &str = "older changes were not searched";

/// Denied calls, collected from all nodes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "DenialsReport")]
pub struct DeniesReport {
    /// The denials by endpoint, reason and access group, the most recent first.
    pub groups: Vec<DeniedGroup>,
    /// The same denials by subject and place.
    pub rows: Vec<DeniedCall>,
    /// The number of matching groups, including those beyond the limit.
    pub groups_total: u64,
    /// The number of matching rows, including those beyond the limit.
    pub rows_total: u64,
    /// Whether the period divides an interval that has only one count, so that counts are estimates.
    pub approximate: bool,
    pub answered_by: Vec<u64>,
    /// The nodes that did not answer. The calls that they denied are missing.
    pub silent: Vec<u64>,
    #[schemars(with = "schema::Milliseconds")]
    pub since: Tick,
    /// The number of denials that the nodes had no room to record.
    pub dropped: u64,
    /// Whether the rows are limited to the subjects that the caller sees.
    pub visible_only: bool,
}

impl From<DenialsReply> for DeniesReport {
    fn from(reply: DenialsReply) -> Self {
        Self {
            groups: reply.groups.into_iter().map(Into::into).collect(),
            rows: reply.rows.into_iter().map(Into::into).collect(),
            groups_total: reply.groups_total,
            rows_total: reply.rows_total,
            approximate: reply.is_approximate,
            answered_by: reply.answered_by,
            silent: reply.silent,
            since: reply.since,
            dropped: reply.dropped,
            visible_only: reply.visible_only,
        }
    }
}

/// Denials with the same endpoint or other resource, reason, access group and mode.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DeniedGroup {
    /// `*` for unknown paths, resources and subjects.
    pub method: String,
    /// The endpoint's template or another resource, or `*`.
    pub resource: String,
    pub reason: String,
    /// The ID of the access group that lacks the grant, if that is the reason.
    pub access_group: Option<String>,
    pub access_group_name: Option<String>,
    /// `enforced`, or else why the calls were permitted: `trial` or `open`.
    pub mode: &'static str,
    pub count: u64,
    pub stores: u64,
    pub subjects: u64,
    pub first_time: Timestamp,
    pub last_time: Timestamp,
    /// The row with the last denial.
    pub latest: DeniedCall,
}

impl From<DenialGroup> for DeniedGroup {
    fn from(group: DenialGroup) -> Self {
        Self {
            method: group.key.method,
            resource: group.key.resource,
            reason: group.key.reason,
            access_group: group.key.access_group.map(|id| id.to_string()),
            access_group_name: group.access_group_name,
            mode: group.key.mode.as_str(),
            count: group.count,
            stores: group.stores,
            subjects: group.subjects,
            first_time: group.first.into(),
            last_time: group.latest.last.into(),
            latest: group.latest.into(),
        }
    }
}

/// The denials of one group that have the same subject and place.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DeniedCall {
    pub subject: String,
    pub method: String,
    /// The path of a recent request, or another resource.
    pub path: String,
    /// A few other requests that the count includes, each as `METHOD PATH`.
    pub other_requests: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    pub reason: String,
    /// The ID of the access group that lacks the grant, if that is the reason.
    pub access_group: Option<String>,
    /// `enforced`, or else why the calls were permitted: `trial` or `open`.
    pub mode: &'static str,
    /// Whether the calls were permitted nonetheless.
    pub observed: bool,
    pub count: u64,
    #[schemars(with = "schema::Milliseconds")]
    pub first: Tick,
    #[schemars(with = "schema::Milliseconds")]
    pub last: Tick,
    pub first_time: Timestamp,
    pub last_time: Timestamp,
    /// The revision of the last denial. `None` if its node is too old to record it.
    #[schemars(with = "Option<u64>")]
    pub revision: Option<Revision>,
    /// Why the call was denied at that revision, if an explanation was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sentence: Option<String>,
    /// A change that would have permitted the call then, if an explanation was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// The current decision, if an explanation was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub now: Option<CurrentDecision>,
}

impl From<Denial> for DeniedCall {
    fn from(row: Denial) -> Self {
        Self {
            mode: row.mode().as_str(),
            access_group: row.access_group.map(|id| id.to_string()),
            other_requests: row.other_requests,
            subject: row.subject,
            method: row.method,
            path: row.path,
            place: row.place,
            reason: row.reason,
            observed: row.observed,
            count: row.count,
            first: row.first,
            last: row.last,
            first_time: row.first.into(),
            last_time: row.last.into(),
            revision: row.revision,
            sentence: None,
            remedy: None,
            now: None,
        }
    }
}

/// The current decision on a request that was also decided at an earlier revision.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct CurrentDecision {
    #[serde(flatten)]
    pub decision: Decision,
    /// The last revision that changed the outcome. `None` if none was found.
    #[schemars(with = "Option<u64>")]
    pub changed_at: Option<Revision>,
    /// The outcome and since when it holds, as in `permitted since r42`.
    pub summary: String,
    /// The change that led to the outcome, or why it is unknown. `None` if nothing has changed.
    pub cause: Option<String>,
    /// The audit log entry of that change, as far as the caller sees it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry: Option<AuditRecord>,
    /// The change that led to the earlier decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<PastDecision>,
}

/// Since when a past decision had held.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PastDecision {
    /// The last revision before it that changed the outcome. `None` if none was found.
    #[schemars(with = "Option<u64>")]
    pub changed_at: Option<Revision>,
    /// The outcome and since when it held, as in `denied since r25`.
    pub summary: String,
    /// The change that led to the outcome, or why it is unknown.
    pub cause: String,
}

impl From<&DecisionOrigin> for PastDecision {
    fn from(origin: &DecisionOrigin) -> Self {
        let outcome = outcome(&origin.decision);
        let summary = match origin.changed_at {
            Some(revision) => format!("{outcome} since r{revision}"),
            None => format!("{outcome} at r{}", origin.decision.revision),
        };

        let cause = match &origin.change {
            _ if origin.is_time_limit => TIME_LIMIT.to_owned(),
            Some(change) => {
                let reason = quoted(change.reason.as_deref());
                format!("{} {} at {}{reason}", change.actor, change.action, moment(change.at))
            }
            None if origin.changed_at.is_some() => HIDDEN_CHANGE.to_owned(),
            None => NOT_SEARCHED.to_owned(),
        };
        Self { changed_at: origin.changed_at, summary, cause }
    }
}

impl From<&DecisionHistoryReply> for CurrentDecision {
    fn from(reply: &DecisionHistoryReply) -> Self {
        let outcome = outcome(&reply.current);
        let summary = match reply.changed_at {
            Some(revision) => format!("{outcome} since r{revision}"),
            None if reply.is_truncated => format!("{outcome} at r{}", reply.current.revision),
            None => format!("still {outcome} at r{}", reply.current.revision),
        };
        let entry = reply.entry.as_ref().map(AuditRecord::from);
        let cause = if reply.is_time_limit {
            Some(TIME_LIMIT.to_owned())
        } else if let Some(entry) = &entry {
            Some(describe(entry))
        } else if reply.changed_at.is_some() {
            Some(HIDDEN_CHANGE.to_owned())
        } else if reply.is_truncated {
            Some(NOT_SEARCHED.to_owned())
        } else {
            None
        };
        let decision = (&reply.current).into();
        let origin = reply.origin.as_ref().map(PastDecision::from);
        Self { decision, changed_at: reply.changed_at, summary, cause, entry, origin }
    }
}

fn outcome(decision: &CheckReply) -> &'static str {
    match (decision.decision.as_str(), &decision.would_deny) {
        ("permit", None) => "permitted",
        ("permit", Some(_)) => "permitted but counted as a denial",
        _ => "denied",
    }
}

fn quoted(reason: Option<&str>) -> String {
    reason.map(|reason| format!(" “{reason}”")).unwrap_or_default()
}

/// Describes an entry, as in `allocate store:north-7, by Ada at 2026-12-21T09:30:00Z “pilot”`.
fn describe(entry: &AuditRecord) -> String {
    let object = entry.changes.iter().find_map(|change| change.id.as_deref()).unwrap_or_default();
    let more = match entry.changes_total.saturating_sub(1) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let reason = quoted(entry.reason.as_deref());
    let (command, actor, time) = (&entry.command, &entry.actor_label, moment(entry.at));
    format!("{command} {object}{more}, by {actor} at {time}{reason}")
}

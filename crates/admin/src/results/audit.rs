//! The audit log, differences between revisions, and the stream of changes.

use bailiwick_policy::audit_retention::Retention;
use bailiwick_policy::ids::{OrgCode, RequestId, Revision, Tick};
use bailiwick_rpc::api::{
    AuditEntry, DiffReply, Event, HistoryEvent, Proposed, Receipt, events_of,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::change::{ChangeRecord, ImpactReport};
use super::schema;
use super::time::Timestamp;

/// Entries of the audit log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AuditPage {
    pub entries: Vec<AuditRecord>,
    /// The cursor of the next page, if there is one.
    #[schemars(with = "Option<u64>")]
    pub next: Option<Revision>,
    /// The oldest revision that the answering node retains.
    #[schemars(with = "u64")]
    pub floor: Revision,
    #[schemars(with = "u64")]
    pub revision: Revision,
    /// The revision that was in effect at the end of the requested period.
    #[schemars(with = "Option<u64>")]
    pub in_force: Option<Revision>,
}

/// One entry of the audit log. `changes` may hold fewer than `changes_total`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AuditRecord {
    #[schemars(with = "u64")]
    pub revision: Revision,
    #[schemars(with = "schema::Milliseconds")]
    pub at: Tick,
    pub time: Timestamp,
    #[schemars(with = "Option<String>")]
    pub org: Option<OrgCode>,
    pub actor: Option<String>,
    pub actor_label: String,
    pub user: Option<String>,
    #[schemars(with = "Option<u64>")]
    pub undone_by: Option<Revision>,
    #[schemars(with = "String")]
    pub request_id: RequestId,
    #[schemars(with = "Option<String>")]
    pub job: Option<RequestId>,
    pub reason: Option<String>,
    pub command: String,
    #[schemars(with = "Option<schema::ApprovedProposal>")]
    pub proposed: Option<Proposed>,
    pub changes: Vec<ChangeRecord>,
    pub changes_total: u64,
    /// In the history of an object, what the entry did to its relations, such as who joined it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<RelationEvent>,
}

/// A change in the relation of another object to the one whose history is listed.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RelationEvent {
    /// The other object, such as `user:kit`.
    pub subject: String,
    /// `added`, `removed`, `changed` or `expired`. `omitted` stands for events that did not fit.
    pub action: String,
    /// The user group through which a user got or lost a permission set.
    pub through: Option<String>,
    /// The event as a sentence.
    pub text: String,
}

/// A line of an export or a stream of the audit log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AuditLine {
    #[serde(flatten)]
    pub record: AuditRecord,
    /// Identifies the entry, and resumes a stream after it.
    #[schemars(with = "Option<String>")]
    pub receipt: Option<Receipt>,
    /// The head of the hash chain after the entry, if the caller may see all of the entry.
    pub hash: Option<String>,
}

impl From<&AuditEntry> for AuditRecord {
    fn from(entry: &AuditEntry) -> Self {
        let changes = entry.changes.iter().map(Into::into).collect();
        Self { changes, ..Self::without_changes(entry) }
    }
}

impl AuditRecord {
    /// Converts an entry, with those of a page's events that belong to it.
    pub fn with_events(entry: &AuditEntry, events: &[HistoryEvent]) -> Self {
        let convert = |HistoryEvent { subject, action, through, text, .. }| RelationEvent {
            subject,
            action,
            through,
            text,
        };
        let events = events_of(events, entry.revision).iter().cloned().map(convert).collect();
        Self { events, ..entry.into() }
    }

    /// Converts an entry but not its changes, of which there may be thousands.
    pub fn without_changes(entry: &AuditEntry) -> Self {
        Self {
            revision: entry.revision,
            at: entry.at,
            time: entry.at.into(),
            org: entry.org.clone(),
            actor: entry.actor.clone(),
            actor_label: entry.actor_label.clone(),
            user: entry.user.clone(),
            undone_by: entry.undone_by,
            request_id: entry.request_id,
            job: entry.job,
            reason: entry.reason.clone(),
            command: entry.command.clone(),
            proposed: entry.proposed.clone(),
            changes: Vec::new(),
            changes_total: entry.changes_total,
            events: Vec::new(),
        }
    }
}

/// What changed in an organisation between two revisions.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RevisionDiff {
    #[schemars(with = "u64")]
    pub from: Revision,
    #[schemars(with = "u64")]
    pub to: Revision,
    pub changes: Vec<ChangeRecord>,
    pub changes_total: u64,
    pub impact: ImpactReport,
}

impl From<&DiffReply> for RevisionDiff {
    fn from(reply: &DiffReply) -> Self {
        Self {
            from: reply.from,
            to: reply.to,
            changes: reply.changes.iter().map(Into::into).collect(),
            changes_total: reply.changes_total,
            impact: (&reply.impact).into(),
        }
    }
}

/// A committed change, as a watch reports it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WatchEvent {
    #[schemars(with = "u64")]
    pub revision: Revision,
    /// Resumes a watch after this event.
    #[schemars(with = "Option<String>")]
    pub receipt: Option<Receipt>,
    #[schemars(with = "schema::Milliseconds")]
    pub at: Tick,
    #[schemars(with = "Option<String>")]
    pub org: Option<OrgCode>,
    pub actor: String,
    pub command: String,
    pub reason: Option<String>,
    pub objects: Vec<String>,
    pub objects_total: u64,
}

impl WatchEvent {
    /// Converts an event, given the receipt of the reply that contained it.
    pub fn new(event: Event, reply_receipt: Option<&Receipt>) -> Self {
        let Event { revision, at, org, actor, command, reason, objects, objects_total } = event;
        let receipt = reply_receipt
            .and_then(Receipt::parts)
            .map(|(cluster, incarnation, _)| Receipt::new(cluster, incarnation, revision));
        Self { revision, receipt, at, org, actor, command, reason, objects, objects_total }
    }
}

/// How long the audit log is kept.
#[derive(Clone, Debug, Serialize)]
pub struct RetentionRecord {
    /// `None` if entries are kept forever.
    pub days: Option<u32>,
    /// The revision before which entries have been deleted, if any have.
    pub pruned_before: Option<Revision>,
}

impl From<Retention> for RetentionRecord {
    fn from(Retention { days, floor }: Retention) -> Self {
        Self { days, pruned_before: floor.map(|floor| floor.revision) }
    }
}

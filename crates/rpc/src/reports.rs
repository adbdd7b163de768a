//! The messages that read the audit log, differences, denials, lint findings and access reports.

use std::collections::BTreeMap;

use bailiwick_model::access::Grant;
use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_model::mutation::EntryKind;
use bailiwick_model::name::search_form;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::report::audit::who;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::report::what_can::WhatCan;
use bailiwick_model::report::whoami::WhoAmI as Holdings;
use bailiwick_model::scopes::HeldScope;
use bailiwick_model::state::State;
use serde::{Deserialize, Serialize};

use crate::api::{At, CheckContext};

/// Maximum number of entries in one page of the audit log.
// limits.md: requests
pub const AUDIT_PAGE_MAX: usize = 500;
/// Maximum number of groups, and of rows, that `audit denies` returns.
// limits.md: requests
pub const DENIES_MAX: usize = 1_000;
/// Maximum number of distinct calls that `access-group suggest` analyses.
// limits.md: requests
pub const SUGGEST_CALLS_MAX: usize = 50_000;
/// Maximum number of uncovered calls that `access-group suggest` lists.
// limits.md: requests
pub const SUGGEST_LEFT_MAX: usize = 1_000;
/// Maximum number of rows in one page of `who-can`, `what-can`, `user scopes` or an AuthZEN search.
// limits.md: requests
pub const REACH_PAGE_MAX: usize = 1_000;
/// Maximum number of findings that `policy lint` lists. The rest are only counted.
// limits.md: requests
pub const LINT_MAX: usize = 5_000;

/// Selects entries of the audit log. Every given filter must match.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditQuery {
    /// Selects the entries of one organisation.
    pub org: Option<OrgCode>,
    /// Selects the entries by one credential. `user:PERSON`, with a user's ID, name or email
    /// address, selects those by all of that user's credentials.
    pub actor: Option<String>,
    /// Selects the entries that changed this object.
    pub object: Option<ObjectId>,
    /// Text in the command, the actor, the reason or the objects. An empty text matches all.
    pub text: String,
    /// Selects the entries at or after this time.
    pub since: Option<Tick>,
    /// Selects the entries before this time.
    pub until: Option<Tick>,
    /// The `next` of the previous page. The page starts with the entry before this revision or,
    /// with `oldest_first`, the one after it.
    pub cursor: Option<Revision>,
    /// Whether to list the oldest entries first, instead of the newest.
    pub oldest_first: bool,
    /// The maximum number of entries. 0 requests a full page.
    pub max: usize,
    /// The consistency level. Pass a change's receipt to make sure that its entry is included.
    pub at: At,
}

/// An entry of the audit log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AuditEntry {
    /// The revision that the change created.
    pub revision: Revision,
    /// The time of the change, by the cluster's clock.
    pub at: Tick,
    /// The organisation that was changed, if the change concerns one.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The ID of the author's credential. `None` if the cluster itself made the change.
    #[serde(default)]
    pub actor: Option<String>,
    /// The author's display name. For a user's credential, this is the user's name.
    pub actor_label: String,
    /// The ID of the user who holds the credential.
    #[serde(default)]
    pub user: Option<String>,
    /// The request ID of the change.
    pub request_id: RequestId,
    /// The ID of the import of which this change is a batch.
    #[serde(default)]
    pub job: Option<RequestId>,
    /// The reason that the author gave.
    #[serde(default)]
    pub reason: Option<String>,
    /// The name of the command.
    pub command: String,
    /// The changed objects. In a page, an entry has only its first few changes, or those to the
    /// query's object. An entry that is read alone has as many as fit into one message.
    #[serde(default)]
    pub changes: Vec<Delta>,
    /// The total number of changed objects.
    #[serde(default)]
    pub changes_total: u64,
    /// The proposal that this entry decides. For an approval, `actor` is the approver.
    #[serde(default)]
    pub proposed: Option<Proposed>,
    /// The revision that undid this entry, unless that undo was itself undone.
    #[serde(default)]
    pub undone_by: Option<Revision>,
}

impl AuditEntry {
    pub fn of(row: &AuditRow, state: &State) -> Self {
        Self::from_row(row, state)
    }

    /// Builds an entry without its changes. The actor is named as in `state`.
    pub fn from_row(row: &AuditRow, state: &State) -> Self {
        let by = who(state, &row.actor, &row.actor_label);
        Self {
            revision: row.revision,
            at: row.at,
            org: row.org.clone(),
            actor: match &row.actor {
                Actor::System => None,
                Actor::Credential(id) => Some(id.to_string()),
            },
            actor_label: by.name.to_string(),
            user: by.user.map(|user| user.to_string()),
            request_id: row.request_id,
            job: row.job,
            reason: row.reason.as_deref().map(str::to_owned),
            command: row.command.to_string(),
            changes: Vec::new(),
            changes_total: row.changes.len() as u64,
            proposed: Proposed::settled_by(row, state),
            undone_by: None,
        }
    }

    /// Whether the command, the actor, the reason or one of the changed objects contains a text,
    /// which must be in its form for searches. An entry of a page has only some of its changes, so
    /// they are given separately.
    pub fn mentions(&self, changes: &[Delta], text: &str) -> bool {
        let has = |field: &str| search_form(field).contains(text);
        has(&self.command)
            || has(&self.actor_label)
            || self.actor.as_deref().is_some_and(has)
            || self.reason.as_deref().is_some_and(has)
            || changes.iter().filter_map(Delta::id).any(|id| has(&id.subject().to_string()))
    }
}

/// A proposal that an audit log entry decides.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Proposed {
    /// The proposal's ID.
    pub id: RequestId,
    /// The proposer's display name.
    pub by: String,
    /// The ID of the proposer's credential.
    pub credential: String,
    /// The name of the proposed command.
    pub command: String,
    /// When the change was proposed, by the cluster's clock.
    pub at: Tick,
    /// The reason that the proposer gave.
    pub reason: Option<String>,
}

impl Proposed {
    pub fn of(row: &AuditRow, state: &State) -> Option<Self> {
        Self::settled_by(row, state)
    }

    /// The proposal that an entry settles. Other entries only expire or void proposals, and have
    /// none.
    pub fn settled_by(row: &AuditRow, state: &State) -> Option<Self> {
        if !matches!(row.kind()?, EntryKind::Approve | EntryKind::Decline | EntryKind::Withdraw) {
            return None;
        }
        row.changes.iter().find_map(|change| match (&change.before, &change.after) {
            (Some(Object::Proposal(proposal)), None) => Some(Self {
                id: proposal.id,
                by: who(
                    state,
                    &Actor::Credential(proposal.maker.clone()),
                    &proposal.meta.created_by,
                )
                .name
                .to_string(),
                credential: proposal.maker.to_string(),
                command: proposal.requested().name().to_owned(),
                at: proposal.meta.created_at,
                reason: proposal.reason.as_deref().map(str::to_owned),
            }),
            _unsettled => None,
        })
    }
}

/// A page of the audit log. A node scans a limited number of entries for each request, so a page
/// can be short or empty although another follows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditReply {
    /// The matching entries, in the requested order.
    pub entries: Vec<AuditEntry>,
    /// The cursor of the next page, if there is one.
    pub next: Option<Revision>,
    /// The oldest revision that the node retains.
    pub floor: Revision,
    /// The current revision.
    pub revision: Revision,
    /// The revision that was current at the query's `until`. `None` without `until`, or if that
    /// revision is no longer retained. The caller may be unable to see its entry, as for the expiry
    /// of a time limit.
    pub in_force: Option<Revision>,
}

/// The differences between two revisions of an organisation.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DiffReply {
    /// Up to a page of the objects that differ, each with its value at `from` and at `to`.
    pub changes: Vec<Delta>,
    /// The total number of objects that differ.
    pub changes_total: u64,
    /// The access that subjects gain or lose between the revisions.
    pub impact: Impact,
    /// The revision that is compared from.
    pub from: Revision,
    /// The revision that is compared to.
    pub to: Revision,
}

/// A request to derive an access group from the calls of a log.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SuggestRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// The method, the path or template, and the count of each call.
    pub calls: Vec<(String, String, u64)>,
    /// Whether to grant only the endpoints that were called, instead of whole resources.
    pub narrow: bool,
}

/// The smallest access group that permits the calls.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SuggestReply {
    /// The grants of the suggested group.
    pub grants: Vec<Grant>,
    /// The sum of the counts of the calls that the group permits.
    pub covered: u64,
    /// The method, path, reason and count of each call that no group can permit. The most frequent
    /// come first, up to [`SUGGEST_LEFT_MAX`].
    pub left: Vec<(String, String, String, u64)>,
    /// The total number of distinct calls that no group can permit.
    pub left_total: u64,
    /// The revision at which the API catalogue was read.
    pub revision: Revision,
}

/// The likely mistakes in an organisation's policy.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LintReply {
    /// The findings, up to [`LINT_MAX`].
    pub findings: Vec<Finding>,
    /// The number of findings with each code, including those that are not listed.
    pub counts: BTreeMap<String, u64>,
    /// The revision at which the policy was read.
    pub revision: Revision,
}

/// A request for a page of the subjects that may perform an action.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhoCanRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// The action, as in a check.
    pub action: String,
    /// The resource, as in a check.
    pub resource: String,
    /// The context, as in a check.
    pub context: CheckContext,
    /// Lists only subjects of this kind: `user`, `application`, `store` or `till`.
    pub kind: Option<String>,
    /// The `next` of the previous page. It pins the revision, so `at` is then ignored.
    pub cursor: Option<String>,
    /// The maximum number of rows. 0 requests a full page.
    pub max: usize,
    /// The consistency level of the first page.
    pub at: At,
}

/// A subject that is permitted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbleRow {
    /// The subject, as `type:id`.
    pub subject: String,
    /// The reason code of the permit.
    pub reason: String,
    /// The obligations that the enforcement point must apply.
    pub obligations: Vec<String>,
    /// The places at which the permit applies, if it has the obligation `places`.
    pub places: Vec<String>,
    /// If the subject is permitted only at an open store, the reason for which it would be denied.
    pub would_deny: Option<String>,
}

/// A page of the subjects that may perform an action.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhoCanReply {
    /// The subjects, by kind and then by ID.
    pub rows: Vec<AbleRow>,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// The total number of subjects of each kind. Only the first page has it.
    pub totals: Vec<(String, u64)>,
    /// The revision of all pages.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// A request for a page of the actions that a subject may perform.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhatCanRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// The subject, as `type:id`. An empty subject is the caller.
    pub subject: String,
    /// Whether to list only the nodes of the back office's navigation tree.
    pub nodes: bool,
    /// The context in which the actions would be checked, such as their place.
    pub context: CheckContext,
    /// The `next` of the previous page. It pins the revision, so `at` is then ignored.
    pub cursor: Option<String>,
    /// The maximum number of rows. 0 requests a full page.
    pub max: usize,
    /// The consistency level of the first page.
    pub at: At,
}

/// A page of what a subject may do. Pages run through the lists of [`WhatCan`] in the order of its
/// fields.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhatCanReply {
    /// The rows of this page.
    pub can: WhatCan,
    /// The total number of rows on all pages.
    pub total: u64,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// A request for the scopes that a subject holds, with their sources.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScopesRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// `user:ID` or `application:ID`. An empty subject is the caller.
    pub subject: String,
    /// The `next` of the previous page. It pins the revision, so `at` is then ignored.
    pub cursor: Option<String>,
    /// The maximum number of rows. 0 requests a full page.
    pub max: usize,
    /// The consistency level of the first page.
    pub at: At,
}

/// A page of scopes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScopesReply {
    /// One row for each scope and source, sorted.
    pub scopes: Vec<HeldScope>,
    /// The total number of rows on all pages.
    pub total: u64,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// A request for the rights that are assigned to a user or an application.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldingsRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// `user:ID` or `application:ID`. An empty subject is the caller.
    pub subject: String,
    /// The consistency level.
    pub at: At,
}

/// The rights of a user or an application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HoldingsReply {
    /// The rights, with the revision at which they were read.
    pub held: Holdings,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    #[serde(default)]
    pub staleness_ms: u64,
}

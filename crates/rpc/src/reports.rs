//! Messages of understanding: the audit, differences, denials, lint, a group from a log. Lenient
//! like all of the wire.

use std::collections::BTreeMap;

use bailiwick_model::access::Grant;
use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_model::mutation::EntryKind;
use bailiwick_model::name::fold;
use bailiwick_model::outcome::{AuditRow, Change};
use bailiwick_model::report::audit::who;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::report::what_can::WhatCan;
use bailiwick_model::report::whoami::WhoAmI as Holdings;
use bailiwick_model::scopes::HeldScope;
use bailiwick_model::state::State;
use bailiwick_model::stored::Stored;
use serde::{Deserialize, Serialize};

use crate::api::{At, CheckContext};

/// Maximum number of entries in one page of the audit log.
// limits.md: requests
pub const AUDIT_PAGE_MAX: usize = 500;
/// Maximum number of rows that `denies` returns.
// limits.md: requests
pub const DENIES_MAX: usize = 1_000;
/// Maximum number of distinct calls that `suggest` analyses.
// limits.md: requests
pub const SUGGEST_CALLS_MAX: usize = 50_000;
/// Maximum number of uncovered calls that `suggest` lists.
// limits.md: requests
pub const SUGGEST_LEFT_MAX: usize = 1_000;
/// Maximum number of rows in one page of `who-can`, `what-can`, `user scopes` or an AuthZEN search.
// limits.md: requests
pub const REACH_PAGE_MAX: usize = 1_000;
/// Maximum number of findings that `lint` lists. The rest are only counted.
// limits.md: requests
pub const LINT_MAX: usize = 5_000;

/// Which entries of the audit.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditQuery {
    /// Of this org alone.
    pub org: Option<OrgCode>,
    /// By this credential alone; or `user:PERSON`, by the id, name or address of a person, for all
    /// credentials of theirs.
    pub actor: Option<String>,
    /// About this object alone.
    pub object: Option<ObjectId>,
    /// With this text in their command, actor, reason or objects; blank for all.
    pub text: String,
    /// Not before this moment.
    pub since: Option<Tick>,
    /// Before this moment.
    pub until: Option<Tick>,
    /// Where to go on: the next older than this, or with `oldest_first` the next newer.
    pub cursor: Option<Revision>,
    /// From the oldest on.
    pub oldest_first: bool,
    /// Entries wanted; 0 is as many as a page has.
    pub max: usize,
    /// Which state it may come from: with a receipt, the entry of that change is among them.
    pub at: At,
}

/// An entry of the audit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AuditEntry {
    /// The revision it made.
    pub revision: Revision,
    /// Replicated time.
    pub at: Tick,
    /// The org it is about.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The credential; the cluster itself has none.
    #[serde(default)]
    pub actor: Option<String>,
    /// Who that is, in words: of a user the name.
    pub actor_label: String,
    /// The user whose credential it is.
    #[serde(default)]
    pub user: Option<String>,
    /// The request.
    pub request_id: RequestId,
    /// The import it was part of.
    #[serde(default)]
    pub job: Option<RequestId>,
    /// Why, in the actor's words.
    #[serde(default)]
    pub reason: Option<String>,
    /// What was asked for.
    pub command: String,
    /// What changed. In a page at most the first few of each entry, or what is about the object
    /// asked for; alone, all that fits one message.
    #[serde(default)]
    pub changes: Vec<Change>,
    /// How many changes there are.
    #[serde(default)]
    pub changes_total: u64,
    /// What it settles: an approval says who proposed, and its actor is who approved.
    #[serde(default)]
    pub proposed: Option<Proposed>,
    /// The entry that undid this one, unless that was undone in turn.
    #[serde(default)]
    pub undone_by: Option<Revision>,
}

impl AuditEntry {
    #[doc(hidden)]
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
    /// which must be folded. An entry of a page has only some of its changes, so they are given
    /// separately.
    pub fn mentions(&self, changes: &[Change], text: &str) -> bool {
        let has = |field: &str| fold(field).contains(text);
        has(&self.command)
            || has(&self.actor_label)
            || self.actor.as_deref().is_some_and(has)
            || self.reason.as_deref().is_some_and(has)
            || changes.iter().filter_map(Change::id).any(|id| has(&id.subject().to_string()))
    }
}

/// A proposal that an entry of the audit settles.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Proposed {
    /// Its id.
    pub id: RequestId,
    /// Who proposed it, in words.
    pub by: String,
    /// By which credential.
    pub credential: String,
    /// What was proposed.
    pub command: String,
    /// When, in replicated time.
    pub at: Tick,
    /// Why, in its maker's words.
    pub reason: Option<String>,
}

impl Proposed {
    #[doc(hidden)]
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
            (Some(Stored::Proposal(proposal)), None) => Some(Self {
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

/// A page of the audit. It may be short, or even empty, and still go on: a node looks through so
/// many entries at once.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditReply {
    /// The entries.
    pub entries: Vec<AuditEntry>,
    /// The cursor of the next page; none at the end.
    pub next: Option<Revision>,
    /// The first revision that is kept.
    pub floor: Revision,
    /// The present revision.
    pub revision: Revision,
    /// The revision that was in force at the end of the time asked for; none if no end was given,
    /// or if that one is no longer kept. Its entry may be one that the viewer doesn't see, such as
    /// the end of a time limit.
    pub in_force: Option<Revision>,
}

/// What differs between two revisions of an org.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DiffReply {
    /// Objects that differ, each once, before as in the first and after as in the second; at most a
    /// page.
    pub changes: Vec<Change>,
    /// How many differ.
    pub changes_total: u64,
    /// Whose access differs.
    pub impact: Impact,
    /// The first revision.
    pub from: Revision,
    /// The second.
    pub to: Revision,
}

/// Which denials.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DeniesRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// Part of method, subject, path or reason, in any case; blank is all.
    pub text: String,
    /// Rows wanted; 0 is as many as an answer has.
    pub max: usize,
    /// Only what a group that observes would have denied, or only what was denied; none is both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed: Option<bool>,
}

/// Calls that were refused, or would have been, alike.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenyRow {
    /// `type:id`.
    pub subject: String,
    /// The method.
    pub method: String,
    /// The path, as sent.
    pub path: String,
    /// Why it was refused, or would have been.
    pub reason: String,
    /// It was permitted, since the group only observes (AG-33).
    pub observed: bool,
    /// How often.
    pub count: u64,
    /// When first, by the clock of the node that saw it.
    pub first: Tick,
    /// When last.
    pub last: Tick,
}

/// The deny feed: the latest first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DeniesReply {
    /// The rows.
    pub rows: Vec<DenyRow>,
    /// Nodes that answered.
    pub answered_by: Vec<u64>,
    /// Nodes that didn't.
    pub silent: Vec<u64>,
    /// All of these nodes have watched from here on, each by its own clock.
    pub since: Tick,
    /// Refusals that are in no row, for want of room.
    pub dropped: u64,
}

/// A group to be derived from what was called.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SuggestRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// Method, path, and how often.
    pub calls: Vec<(String, String, u64)>,
    /// Narrow each cell to the endpoints that were called.
    pub narrow: bool,
}

/// The smallest group under which every call would have passed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SuggestReply {
    /// Its cells.
    pub grants: Vec<Grant>,
    /// Calls that it permits, each as often as it came.
    pub covered: u64,
    /// Calls that no group can permit: method, path, why, how often; the most frequent first, at
    /// most a page.
    pub left: Vec<(String, String, String, u64)>,
    /// How many different ones there are in all.
    pub left_total: u64,
    /// The revision of the catalogue.
    pub revision: Revision,
}

/// What the lint finds in an org.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LintReply {
    /// The findings; at most a page.
    pub findings: Vec<Finding>,
    /// How many there are of each code, those of no page included.
    pub counts: BTreeMap<String, u64>,
    /// The revision they were found at.
    pub revision: Revision,
}

/// Who may do something: every subject, page by page, all pages at one revision.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhoCanRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// As in a check.
    pub action: String,
    /// As in a check.
    pub resource: String,
    /// As in a check.
    pub context: CheckContext,
    /// Only `user`s, `application`s, `store`s or `till`s.
    pub kind: Option<String>,
    /// Where to go on, as the page before said. It names the revision: `at` is then of no account.
    pub cursor: Option<String>,
    /// Rows wanted; 0 is as many as a page has.
    pub max: usize,
    /// Which state the first page comes from.
    pub at: At,
}

/// A subject that may.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbleRow {
    /// `type:id`.
    pub subject: String,
    /// Why it is permitted.
    pub reason: String,
    /// What has to be seen to.
    pub obligations: Vec<String>,
    /// With the obligation `places`: where it holds.
    pub places: Vec<String>,
    /// Set where only an observing group permits it: why it would have been denied (AG-33).
    pub would_deny: Option<String>,
}

/// A page of those that may.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhoCanReply {
    /// They, by kind and then by id.
    pub rows: Vec<AbleRow>,
    /// The cursor of the next page; none at the end.
    pub next: Option<String>,
    /// How many there are of each kind on all pages; on the first page only.
    pub totals: Vec<(String, u64)>,
    /// The revision of all pages.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
}

/// What a subject may do, page by page, all pages at one revision.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhatCanRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// `type:id`; blank is the caller.
    pub subject: String,
    /// Only nodes of the navigation tree (AC-14).
    pub nodes: bool,
    /// Where it would be done.
    pub context: CheckContext,
    /// Where to go on, as in [`WhoCanRequest`].
    pub cursor: Option<String>,
    /// Rows wanted; 0 is as many as a page has.
    pub max: usize,
    /// Which state the first page comes from.
    pub at: At,
}

/// A page of what a subject may do. Rows are counted over all lists, in the order in which they
/// stand.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WhatCanReply {
    /// The rows of this page.
    pub can: WhatCan,
    /// How many rows there are on all pages.
    pub total: u64,
    /// The cursor of the next page; none at the end.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
}

/// The scopes that a subject holds, and how (AC-23).
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScopesRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// `user:ID` or `application:ID`; blank is the caller.
    pub subject: String,
    /// Where to go on, as in [`WhoCanRequest`].
    pub cursor: Option<String>,
    /// Rows wanted; 0 is as many as a page has.
    pub max: usize,
    /// Which state the first page comes from.
    pub at: At,
}

/// A page of scopes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScopesReply {
    /// Each way in which each scope is held, sorted.
    pub scopes: Vec<HeldScope>,
    /// How many ways there are in all.
    pub total: u64,
    /// The cursor of the next page; none at the end.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
}

/// What a user or an application holds.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldingsRequest {
    /// The org; none is the caller's own.
    pub org: Option<OrgCode>,
    /// `user:ID` or `application:ID`; blank is the caller (APP-17).
    pub subject: String,
    /// Which state.
    pub at: At,
}

/// All of it. It says its revision itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HoldingsReply {
    /// What is held.
    pub held: Holdings,
    /// How stale that can be, in milliseconds.
    #[serde(default)]
    pub staleness_ms: u64,
}

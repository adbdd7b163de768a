//! The messages of the read `audit_feed`.

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};

use super::{AuditEntry, AuditQuery, HistoryEvent, Receipt};

/// A request for the next entries of the audit log, oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditFeedRequest {
    /// The filters, the page size and the consistency level. `cursor` and `oldest_first` are
    /// ignored.
    pub query: AuditQuery,
    /// Where the page starts.
    pub start: FeedStart,
    /// How long to wait if there is no entry yet, up to [`super::WATCH_WAIT_MS_MAX`].
    pub wait_ms: u64,
}

/// A position in the audit log.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FeedStart {
    /// Before the oldest entry that the node retains.
    #[default]
    Oldest,
    /// After the newest entry.
    Now,
    /// After the entry with this receipt. If a restore has discarded that entry, before the entry
    /// of the restore.
    After(Receipt),
}

/// A page of the audit feed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditFeedReply {
    /// The entries, each with as many of its changes as fit into one reply.
    pub entries: Vec<FeedEntry>,
    /// Where the next page starts. It also skips the entries that were filtered out. `None` if the
    /// node no longer retains the entries after the requested position.
    pub next: Option<Receipt>,
    /// Whether more entries may be available at once.
    pub has_more: bool,
    /// The oldest revision that the node retains.
    pub floor: Revision,
    /// The receipts of the restores in this page's range, even if their entries were filtered out.
    pub restores: Vec<Receipt>,
    /// Whether a restore has discarded the whole incarnation of the requested position. The node
    /// then cannot tell which entries before that restore the caller has read.
    pub is_incarnation_discarded: bool,
    /// What the entries did to the relations of the query's object.
    pub events: Vec<HistoryEvent>,
}

/// An audit log entry with its identity.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FeedEntry {
    /// The entry.
    pub entry: AuditEntry,
    /// The receipt of the change, with the incarnation in which it was made.
    pub receipt: Receipt,
    /// The head of the hash chain after the entry, in hex. `None` if the caller may see only a part
    /// of the entry, because the hash would confirm guesses about the rest.
    #[serde(default)]
    pub hash: Option<String>,
}

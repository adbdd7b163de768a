//! The messages of the client services.
//!
//! Messages are decoded leniently, so that different releases can communicate: fields have
//! defaults, unknown ones are ignored, and reasons and codes are open strings. A command is the
//! exception. It is sent as bytes that the node decodes strictly, because ignoring a field would
//! change its meaning.

use std::fmt;
use std::marker::PhantomData;

use bailiwick_model::ids::{OrgCode, Revision, Tick};
use bailiwick_model::limits::REVERT_CHANGES_MAX;
use bailiwick_model::report::list::{Item, Window};
use serde::de::{IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

pub use crate::reports::*;
pub use crate::services::{
    Admin, AdminClient, Browse, BrowseClient, Check, CheckClient, Cluster, ClusterClient, Reports,
    ReportsClient, SingleSignOn, SingleSignOnClient, Versions, VersionsClient,
};
pub use abilities::*;
pub use assumed::*;
pub use attachments::*;
pub use audit_feed::*;
pub use audit_verification::*;
pub use backup::*;
pub use change::*;
pub use check::*;
pub use denials::*;
pub use directories::*;
pub use history::*;
pub use holders::*;
pub use matrix::*;
pub use members::*;
pub use object_history::*;
pub use overview::*;
pub use reviews::*;
pub use rights::*;
pub use rules::*;
pub use schedules::*;
pub use sign_in::*;
pub use usage::*;
pub use versions::*;

mod abilities;
mod assumed;
mod attachments;
mod audit_feed;
mod audit_verification;
mod backup;
mod change;
mod check;
mod denials;
mod directories;
mod history;
mod holders;
mod matrix;
mod members;
mod object_history;
mod overview;
mod reviews;
mod rights;
mod rules;
mod schedules;
mod sign_in;
mod usage;
mod versions;

/// The services that every release offers, as the preface names them.
pub const SERVICES: [&str; 4] = ["check", "admin", "browse", "cluster"];
/// The name of the [`Reports`] service. Nodes up to release 4a0de200 do not offer it.
pub const REPORTS_SERVICE: &str = "reports";
/// The name of the [`Versions`] service. Nodes up to release 4a0de200 do not offer it.
pub const VERSIONS_SERVICE: &str = "versions";
/// The name of the [`SingleSignOn`] service. Nodes up to release 4a0de200 do not offer it.
pub const SIGN_IN_SERVICE: &str = "sign-in";

/// Milliseconds by which the deadline of a long poll exceeds its wait.
pub const LONG_POLL_SLACK_MS: u64 = 3_000;
/// Longest time that one watch request waits for a change.
// limits.md: requests
pub const WATCH_WAIT_MS_MAX: u64 = 30_000;
/// Maximum number of checks in one batch.
// limits.md: requests
pub const CHECKS_MAX: usize = 10_000;
/// Maximum number of commands or batches in one preview, `explain --if` or `test --if`.
// limits.md: requests
pub const PREVIEW_COMMANDS_MAX: usize = 64;
/// Maximum number of objects that one change lists for conflict detection.
///
/// More than the largest changes need.
// limits.md: requests
pub const READS_MAX: usize = 4 * REVERT_CHANGES_MAX;

/// Decodes a list, and truncates it to `MAX + 1` elements, so that the handler can still refuse it
/// as too long. Small elements can take a hundred times their encoded size in memory.
fn bounded<'de, const MAX: usize, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Vec<T>, D::Error> {
    struct Elements<T, const MAX: usize>(PhantomData<T>);

    impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for Elements<T, MAX> {
        type Value = Vec<T>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Vec<T>, A::Error> {
            let mut kept = Vec::new();
            while kept.len() <= MAX {
                let Some(element) = elements.next_element()? else { return Ok(kept) };
                kept.push(element);
            }
            while elements.next_element::<IgnoredAny>()?.is_some() {}
            Ok(kept)
        }
    }

    from.deserialize_seq(Elements::<T, MAX>(PhantomData))
}

/// The consistency level of a read.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum At {
    /// A consistent prefix, not staler than the node's bound.
    #[default]
    Local,
    /// Everything acknowledged more than so many milliseconds ago.
    MaxStaleness(u64),
    /// The change that returned this receipt.
    AtLeast(Receipt),
    /// A read index taken after the request arrived.
    Linearizable,
    /// Exactly this revision.
    AtExactly(Revision),
}

/// What a write returns: opaque to callers, `CLUSTER.INCARNATION.REVISION` to nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Receipt(pub String);

impl Receipt {
    /// Creates the receipt of a revision.
    pub fn new(cluster: &str, incarnation: u64, revision: Revision) -> Self {
        Self(format!("{cluster}.{incarnation}.{revision}"))
    }

    /// Parses the receipt into its cluster, incarnation and revision.
    pub fn parts(&self) -> Option<(&str, u64, Revision)> {
        let (rest, revision) = self.0.rsplit_once('.')?;
        let (cluster, incarnation) = rest.rsplit_once('.')?;
        Some((cluster, incarnation.parse().ok()?, Revision(revision.parse().ok()?)))
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Why a call could not be answered. Not a rejection: those are outcomes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{code}: {message}")]
pub struct ApiError {
    /// One of the identifiers below, or one that a newer node knows.
    pub code: String,
    /// A sentence: what, where, and the remedy.
    pub message: String,
}

impl ApiError {
    /// The request can't be read: a bad id, an unknown field of a command, a text too long.
    pub const BAD_REQUEST: &'static str = "bad_request";
    /// The credential may not ask this.
    pub const FORBIDDEN: &'static str = "forbidden";
    /// What is asked for isn't there, or not to be seen.
    pub const NOT_FOUND: &'static str = "not_found";
    /// No leader could be asked, or the node's state is too stale. Nothing was proposed.
    pub const UNAVAILABLE: &'static str = "unavailable";
    /// The node has not reached the revision asked for.
    pub const BEHIND: &'static str = "behind";
    /// The revision asked for is no longer held.
    pub const COMPACTED: &'static str = "compacted";
    /// No reachable node offers the service, because their version is too old.
    pub const UNSUPPORTED: &'static str = "unsupported";
    /// The node admits no more work now. Nothing was proposed.
    pub const OVERLOADED: &'static str = "overloaded";
    /// The disk is nearly full: what grows is refused, what takes away is not.
    pub const DISK_FULL: &'static str = "disk_full";
    /// A membership change or an upgrade was started, and its outcome is unknown. A retry is safe.
    pub const OUTCOME_UNKNOWN: &'static str = "outcome_unknown";
    /// The node is a member already, and not as asked.
    pub const NODE_KNOWN: &'static str = "node_known";
    /// The id was a node's that was removed; ids are never used again.
    pub const NODE_RETIRED: &'static str = "node_retired";
    /// No member has this id.
    pub const NODE_UNKNOWN: &'static str = "node_unknown";
    /// The node to be added has a log of its own already.
    pub const NODE_NOT_EMPTY: &'static str = "node_not_empty";
    /// Another member has this address.
    pub const ADDRESS_TAKEN: &'static str = "address_taken";
    /// Leadership is for voters, and the node is a learner.
    pub const NOT_VOTER: &'static str = "not_voter";
    /// The learner lacks too much of the log, or was not heard lately.
    pub const LEARNER_BEHIND: &'static str = "learner_behind";
    /// The voter that leadership was to move to lacks too much of the log, or was not heard lately.
    pub const VOTER_BEHIND: &'static str = "voter_behind";
    /// Too few of the voters were heard lately for the change to be safe.
    pub const QUORUM_AT_RISK: &'static str = "quorum_at_risk";
    /// The node has no such backup (any more): begin another.
    pub const BACKUP_GONE: &'static str = "backup_gone";
    /// Without this voter there would be none.
    pub const LAST_VOTER: &'static str = "last_voter";
    /// A node's build does not support the cluster version that the request needs.
    pub const VERSION_UNSUPPORTED: &'static str = "version_unsupported";
    /// An upgrade needs the confirmation of a member that did not respond.
    pub const NODE_UNREACHABLE: &'static str = "node_unreachable";
    /// The member to replace is running.
    pub const NODE_RUNNING: &'static str = "node_running";

    /// Creates an error.
    pub fn new(code: &str, message: impl Into<String>) -> Self {
        Self { code: code.to_owned(), message: message.into() }
    }
}

/// Who the caller is.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WhoAmI {
    /// The credential's id.
    pub credential: String,
    /// What it is for.
    pub label: String,
    /// `operator`, `user`, `enforcement_point`, `application` or `invitation`.
    pub kind: String,
    /// The org it is bound to.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The user it is of.
    #[serde(default)]
    pub user: Option<String>,
    /// The application it is a key of.
    #[serde(default)]
    pub application: Option<String>,
    /// From when it no longer lets in, in replicated time.
    #[serde(default)]
    pub until: Option<Tick>,
    /// Whether there is anything that it may change; none where the node doesn't say.
    #[serde(default)]
    pub administers: Option<bool>,
    /// Whether it reads all of its org, or of every org; none where the node doesn't say. An
    /// auditor does too, so this implies no right to change anything.
    #[serde(default)]
    pub sees_all: Option<bool>,
    /// The cluster.
    pub cluster: String,
    /// The node that answered.
    pub node: u64,
    /// What its clock says, so that a length of time runs from there whatever the caller's clock
    /// says.
    #[serde(default)]
    pub now: Option<Tick>,
}

/// Rows of a list.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ListReply {
    /// The rows.
    pub window: Window,
    /// The revision they are of.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
}

/// One object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GetReply {
    /// The object, as a list would show it.
    pub item: Item,
    /// The revision it is of.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
}

/// A long poll for what changes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WatchRequest {
    /// Only what is about this org; none is all that the caller sees.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// Events after this revision; none starts at the present one.
    #[serde(default)]
    pub from: Option<Revision>,
    /// The receipt of the last answer, or of a change. If a backup was restored since then, the
    /// answer is `compacted`.
    #[serde(default)]
    pub receipt: Option<Receipt>,
    /// At most so many.
    pub max: usize,
    /// How long to wait for the first, in milliseconds; at most 30,000.
    pub wait_ms: u64,
}

/// One change, as a watcher sees it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Event {
    /// The revision it made.
    pub revision: Revision,
    /// When, in replicated time.
    pub at: Tick,
    /// Whose.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// Who.
    pub actor: String,
    /// Which command.
    pub command: String,
    /// Why.
    #[serde(default)]
    pub reason: Option<String>,
    /// At most 20 of the objects it changed, as `kind:id`.
    #[serde(default)]
    pub objects: Vec<String>,
    /// How many it changed.
    pub objects_total: u64,
}

/// Events.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WatchReply {
    /// In order.
    pub events: Vec<Event>,
    /// Go on from here.
    pub next: Revision,
    /// The receipt of `next`: send both with the next request.
    #[serde(default)]
    pub receipt: Option<Receipt>,
    /// Events before this revision are gone, or a backup was restored: read the lists again, then
    /// go on from `next`.
    #[serde(default)]
    pub compacted: Option<Revision>,
}

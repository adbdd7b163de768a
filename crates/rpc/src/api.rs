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
pub use matrix_comparison::*;
pub use members::*;
pub use object_history::*;
pub use overview::*;
pub use reviews::*;
pub use rights::*;
pub use rules::*;
pub use schedules::*;
pub use sign_in::*;
pub use suggest::*;
pub use time_zones::*;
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
mod matrix_comparison;
mod members;
mod object_history;
mod overview;
mod reviews;
mod rights;
mod rules;
mod schedules;
mod sign_in;
mod suggest;
mod time_zones;
mod usage;
mod versions;

/// The name of the [`Versions`](crate::services::Versions) service.
pub const VERSIONS_SERVICE: &str = "versions";
/// The name of the [`SingleSignOn`](crate::services::SingleSignOn) service.
pub const SIGN_IN_SERVICE: &str = "sign-in";

/// Milliseconds by which the deadline of a long poll exceeds its wait.
pub const LONG_POLL_SLACK_MS: u64 = 3_000;
/// Longest time that one watch request waits for a change.
// limits.md: requests
pub const WATCH_WAIT_MS_MAX: u64 = 30_000;
/// Maximum number of checks in one batch.
// limits.md: requests
pub const CHECKS_MAX: usize = 10_000;
/// Maximum number of commands or batches in one preview, `explain --if` or `policy test --if`.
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
    /// The node's own state, provided that it is within the node's staleness bound.
    #[default]
    Local,
    /// Includes every change that was acknowledged more than this many milliseconds ago.
    MaxStaleness(u64),
    /// Includes the change that returned this receipt.
    AtLeast(Receipt),
    /// Includes every change that was acknowledged before the request arrived.
    Linearizable,
    /// The policy as it was at this revision.
    AtExactly(Revision),
}

/// Identifies a committed change, so that a later read can require it. Clients should treat it as
/// opaque. Nodes read it as `CLUSTER.INCARNATION.REVISION`.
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

/// Why a node could not serve a call. A rejected change is not an error, but a [`SubmitReply`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{code}: {message}")]
pub struct ApiError {
    /// One of the constants of this type. A newer node can return other codes.
    pub code: String,
    /// What is wrong, where, and how to correct it. The text can change between releases.
    pub message: String,
}

impl ApiError {
    /// The request is invalid, for example because of a malformed ID or an unknown field.
    pub const BAD_REQUEST: &'static str = "bad_request";
    /// The caller's credential does not permit this request.
    pub const FORBIDDEN: &'static str = "forbidden";
    /// The object does not exist, or is hidden from the caller.
    pub const NOT_FOUND: &'static str = "not_found";
    /// No leader is reachable, or the node's state is too stale. Nothing was proposed.
    pub const UNAVAILABLE: &'static str = "unavailable";
    /// The node has not yet applied the requested revision.
    pub const BEHIND: &'static str = "behind";
    /// The requested revision is no longer retained.
    pub const COMPACTED: &'static str = "compacted";
    /// No reachable node offers the service, because their version is too old.
    pub const UNSUPPORTED: &'static str = "unsupported";
    /// The node is at capacity, or the caller exceeded a quota. Nothing was proposed.
    pub const OVERLOADED: &'static str = "overloaded";
    /// A voter's disk is nearly full. Revocations are accepted for longer than other changes.
    pub const DISK_FULL: &'static str = "disk_full";
    /// A membership change or an upgrade was started, and its outcome is unknown. A retry is safe.
    pub const OUTCOME_UNKNOWN: &'static str = "outcome_unknown";
    /// The node is already a member, with other addresses or another role than requested.
    pub const NODE_KNOWN: &'static str = "node_known";
    /// The ID belonged to a node that was removed. Node IDs are never reused.
    pub const NODE_RETIRED: &'static str = "node_retired";
    /// No member has this ID.
    pub const NODE_UNKNOWN: &'static str = "node_unknown";
    /// The node to add already has a Raft log.
    pub const NODE_NOT_EMPTY: &'static str = "node_not_empty";
    /// Another member has this address.
    pub const ADDRESS_TAKEN: &'static str = "address_taken";
    /// The node is a learner, and only a voter can become the leader.
    pub const NOT_VOTER: &'static str = "not_voter";
    /// The learner lags too far behind the leader, or has not responded recently.
    pub const LEARNER_BEHIND: &'static str = "learner_behind";
    /// The target of a leadership transfer lags too far behind, or has not responded recently.
    pub const VOTER_BEHIND: &'static str = "voter_behind";
    /// Too few voters have responded recently for the change to be safe.
    pub const QUORUM_AT_RISK: &'static str = "quorum_at_risk";
    /// The node no longer has this backup. Start a new one.
    pub const BACKUP_GONE: &'static str = "backup_gone";
    /// The node is the only voter, and cannot be removed.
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

/// The caller's identity, and the node that authenticated it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WhoAmI {
    /// The credential's ID.
    pub credential: String,
    /// The credential's label, which describes its purpose.
    pub label: String,
    /// `operator`, `user`, `enforcement_point`, `application` or `invitation`.
    pub kind: String,
    /// The organisation that the credential belongs to. A platform operator has none.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The ID of the user, if this is a user's credential.
    #[serde(default)]
    pub user: Option<String>,
    /// The ID of the application, if this is an application's key.
    #[serde(default)]
    pub application: Option<String>,
    /// When the credential expires, by the cluster's clock.
    #[serde(default)]
    pub until: Option<Tick>,
    /// Whether the caller may change anything. `None` if the node does not report it.
    #[serde(default)]
    pub administers: Option<bool>,
    /// Whether the caller may read its whole organisation, or every organisation. An auditor may,
    /// so this implies no right to make changes. `None` if the node does not report it.
    #[serde(default)]
    pub sees_all: Option<bool>,
    /// The cluster's name.
    pub cluster: String,
    /// The ID of the node that answered.
    pub node: u64,
    /// The node's current time. Compute durations from it, because the caller's clock may be wrong.
    #[serde(default)]
    pub now: Option<Tick>,
    /// The cluster version of the node's state. `None` if the node does not report it.
    #[serde(default)]
    pub cluster_version: Option<ClusterVersion>,
}

/// A window of a list.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ListReply {
    /// The requested rows.
    pub window: Window,
    /// The revision at which the rows were read.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// One object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GetReply {
    /// The object, in the same form as a row of its list.
    pub item: Item,
    /// The revision at which the object was read.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// A long poll for changes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WatchRequest {
    /// Selects the changes of one organisation. Defaults to all that the caller may see.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// Selects the changes after this revision. Defaults to the current revision.
    #[serde(default)]
    pub from: Option<Revision>,
    /// The receipt of the previous reply, or of a change. If a backup has been restored since, the
    /// reply sets `compacted`.
    #[serde(default)]
    pub receipt: Option<Receipt>,
    /// The maximum number of events in the reply.
    pub max: usize,
    /// How long to wait for the first event, in milliseconds, up to [`WATCH_WAIT_MS_MAX`].
    pub wait_ms: u64,
}

/// A summary of one committed change.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Event {
    /// The revision that the change created.
    pub revision: Revision,
    /// The time of the change, by the cluster's clock.
    pub at: Tick,
    /// The organisation that was changed, if the change concerns one.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The author of the change.
    pub actor: String,
    /// The name of the command.
    pub command: String,
    /// The reason that the author gave.
    #[serde(default)]
    pub reason: Option<String>,
    /// Up to 20 of the changed objects, each as `kind:id`.
    #[serde(default)]
    pub objects: Vec<String>,
    /// The total number of changed objects.
    pub objects_total: u64,
}

/// The reply to a [`WatchRequest`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WatchReply {
    /// The events, oldest first.
    pub events: Vec<Event>,
    /// The value of `from` for the next request.
    pub next: Revision,
    /// The receipt of `next`. Send both with the next request.
    #[serde(default)]
    pub receipt: Option<Receipt>,
    /// Set if the events before this revision are no longer retained, or a backup was restored.
    /// Reload any cached lists, and then continue from `next`.
    #[serde(default)]
    pub compacted: Option<Revision>,
}

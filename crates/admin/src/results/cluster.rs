//! Backups and membership changes.

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::MemberChangeReply;
use serde::Serialize;

/// A complete backup whose hash has been verified.
#[derive(Clone, Debug, Serialize)]
pub struct Backup {
    pub file: String,
    pub revision: Revision,
    pub bytes: u64,
    pub sha256: String,
    /// The node that took it.
    pub node: u64,
}

/// The outcome of a membership change.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum MembershipOutcome {
    Done(MemberChangeReply),
    /// The membership already was as requested.
    Unchanged(MemberChangeReply),
    DryRun(MemberChangeReply),
    /// The change may or may not have been applied.
    Unknown {
        code: String,
        message: String,
    },
}

impl MembershipOutcome {
    /// The cluster's reply, unless the outcome is unknown.
    pub fn reply(&self) -> Option<&MemberChangeReply> {
        match self {
            Self::Done(reply) | Self::Unchanged(reply) | Self::DryRun(reply) => Some(reply),
            Self::Unknown { .. } => None,
        }
    }
}

impl From<MemberChangeReply> for MembershipOutcome {
    fn from(reply: MemberChangeReply) -> Self {
        match (reply.done, reply.changed) {
            (true, true) => Self::Done(reply),
            (true, false) => Self::Unchanged(reply),
            (false, _) => Self::DryRun(reply),
        }
    }
}

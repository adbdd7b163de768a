//! Backups, membership changes, builds and upgrades.

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{Build, ClusterVersion, MemberChangeReply, UpgradeReply, VersionRange};
use serde::Serialize;

/// A complete backup whose hash has been verified.
#[derive(Clone, Debug, Serialize)]
pub struct Backup {
    pub file: String,
    pub revision: Revision,
    /// The size before encryption.
    pub bytes: u64,
    /// The hash before encryption.
    pub sha256: String,
    /// The node that took it.
    pub node: u64,
    pub encrypted: bool,
    /// The older files that `--keep` deleted.
    pub deleted: Vec<String>,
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

/// The build of a node. A field is `None` if the node did not report it.
#[derive(Clone, Debug, Default, Serialize)]
pub struct NodeBuild {
    /// The package version.
    pub build: Option<String>,
    pub commit: Option<String>,
    /// The supported cluster versions.
    pub versions: Option<VersionRange>,
}

impl From<Build> for NodeBuild {
    fn from(Build { version, commit, supports }: Build) -> Self {
        Self { build: version, commit, versions: Some(supports) }
    }
}

/// A member that was asked to confirm an upgrade.
#[derive(Clone, Debug, Serialize)]
pub struct MemberBuild {
    pub id: u64,
    #[serde(flatten)]
    pub build: NodeBuild,
}

/// An upgrade of the cluster version.
#[derive(Clone, Debug, Serialize)]
pub struct Upgrade {
    pub from: ClusterVersion,
    pub to: ClusterVersion,
    /// The revision of its audit log entry, if this command made one.
    pub revision: Option<Revision>,
    /// What the new version enables.
    pub enables: Vec<String>,
    pub nodes: Vec<MemberBuild>,
}

/// The outcome of an upgrade.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum UpgradeOutcome {
    Done(Upgrade),
    /// The cluster already had the newest version. A dry run can have this outcome too.
    Unchanged(Upgrade),
    DryRun(Upgrade),
    /// The version may or may not have been raised.
    Unknown {
        code: String,
        message: String,
    },
}

impl UpgradeOutcome {
    /// Classifies the cluster's reply to a request.
    pub fn new(reply: UpgradeReply, is_dry_run: bool) -> Self {
        let UpgradeReply { from, to, revision, enables, report } = reply;
        let nodes = report.nodes.into_iter().map(|node| MemberBuild {
            id: node.id,
            build: node.build.map(Into::into).unwrap_or_default(),
        });
        let upgrade = Upgrade { from, to, revision, enables, nodes: nodes.collect() };
        match (from == to, is_dry_run) {
            (true, _) => Self::Unchanged(upgrade),
            (false, true) => Self::DryRun(upgrade),
            (false, false) => Self::Done(upgrade),
        }
    }
}

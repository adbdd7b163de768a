//! The builds of the members, and the cluster version.

use bailiwick_model::ids::Revision;
pub use bailiwick_model::version::{ClusterVersion, VersionRange};
use serde::{Deserialize, Serialize};

/// The identity of a binary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Build {
    /// The package version, unless the build is too old to report it.
    pub version: Option<String>,
    /// The abbreviated git commit, if it is known.
    pub commit: Option<String>,
    /// The cluster versions that the build supports.
    pub supports: VersionRange,
}

impl Build {
    /// The running binary. `commit` is empty if the build script could not determine it.
    pub fn current(commit: &str) -> Self {
        Self {
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            commit: (!commit.is_empty()).then(|| commit.to_owned()),
            supports: VersionRange::SUPPORTED,
        }
    }

    /// The package version, or `unknown`.
    pub fn version_text(&self) -> &str {
        self.version.as_deref().unwrap_or("unknown")
    }

    /// The commit, or `unknown`.
    pub fn commit_text(&self) -> &str {
        self.commit.as_deref().unwrap_or("unknown")
    }

    /// The output of `--version`, after the program's name.
    pub fn long_version(&self) -> String {
        let (version, commit) = (self.version_text(), self.commit_text());
        format!("{version}\ncommit: {commit}\ncluster versions: {}", self.supports)
    }
}

/// What one member reports. A member that did not respond has only `id`, `name` and `error`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberVersion {
    /// The node ID.
    pub id: u64,
    /// The member's name in `initial_members` of the node that made the report.
    pub name: Option<String>,
    /// The binary that the node runs.
    pub build: Option<Build>,
    /// The cluster version of the node's state, if it has a state.
    pub cluster_version: Option<ClusterVersion>,
    /// Why the node did not respond.
    pub error: Option<String>,
}

/// The builds of all members, including learners.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct VersionReport {
    /// The members, ordered by ID.
    pub nodes: Vec<MemberVersion>,
}

impl VersionReport {
    /// The cluster version. It never falls, so a member that reports a lower one is lagging.
    pub fn cluster_version(&self) -> Option<ClusterVersion> {
        self.nodes.iter().filter_map(|node| node.cluster_version).max()
    }

    /// The newest version that all responding members support.
    pub fn common_max(&self) -> Option<ClusterVersion> {
        self.maxima().min()
    }

    /// The newest version that any responding member supports.
    pub fn newest(&self) -> Option<ClusterVersion> {
        self.maxima().max()
    }

    /// The version to which the cluster can be raised now: a newer one that every member confirms.
    pub fn available_upgrade(&self) -> Option<ClusterVersion> {
        let (current, common) = (self.cluster_version()?, self.common_max()?);
        let is_complete = self.nodes.iter().all(|node| node.build.is_some());
        (is_complete && common > current).then_some(common)
    }

    /// The build of a member, if it responded.
    pub fn build_of(&self, id: u64) -> Option<&Build> {
        self.nodes.iter().find(|node| node.id == id)?.build.as_ref()
    }

    /// The name of a member, if it has one.
    pub fn name_of(&self, id: u64) -> Option<&str> {
        self.nodes.iter().find(|node| node.id == id)?.name.as_deref()
    }

    fn maxima(&self) -> impl Iterator<Item = ClusterVersion> {
        self.nodes.iter().filter_map(|node| Some(node.build.as_ref()?.supports.max))
    }
}

/// A request to raise the cluster version.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UpgradeRequest {
    /// The newest version to raise to, such as the one that a dry run reported. By default, the
    /// newest one that all members support.
    pub up_to: Option<ClusterVersion>,
    /// Whether to report the result without changing anything.
    pub dry_run: bool,
    /// The reason for the audit log.
    pub reason: Option<String>,
}

/// What an upgrade did, or would do.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UpgradeReply {
    /// The cluster version before the request.
    pub from: ClusterVersion,
    /// The cluster version after it. It equals `from` if there was nothing to do.
    pub to: ClusterVersion,
    /// The revision of the audit log entry, if this request raised the version.
    pub revision: Option<Revision>,
    /// What the versions after `from`, up to `to`, enable.
    pub enables: Vec<String>,
    /// The members' replies on which the decision was based.
    pub report: VersionReport,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_long_version_starts_with_the_package_version() {
        let lines = |commit| Build::current(commit).long_version();
        assert_eq!(lines("0123abcd"), "0.2.0\ncommit: 0123abcd\ncluster versions: 1 to 6");
        assert!(lines("").contains("\ncommit: unknown\n"));
    }

    #[test]
    fn an_upgrade_is_available_only_if_every_member_confirms_it() {
        let member = |build: Option<Build>, version: Option<u32>| MemberVersion {
            build,
            cluster_version: version.map(ClusterVersion),
            ..MemberVersion::default()
        };
        let new = |version| member(Some(Build::current("")), version);
        let available =
            |other| VersionReport { nodes: vec![new(Some(1)), other] }.available_upgrade();
        assert_eq!(available(new(Some(1))), Some(ClusterVersion::V6));
        assert_eq!(available(new(None)), Some(ClusterVersion::V6), "an empty learner");
        assert_eq!(available(new(Some(6))), None, "the first member only lags");
        let supports = VersionRange { min: ClusterVersion::V1, max: ClusterVersion::V1 };
        let older = Build { supports, ..Build::current("") };
        assert_eq!(available(member(Some(older), Some(1))), None);
        assert_eq!(available(member(None, None)), None);
    }
}

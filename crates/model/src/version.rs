//! The cluster version: a replicated number that limits what a cluster may store, so that nodes of
//! different builds can read each other's data.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::outcome::{Rejection, RejectionCode};

/// The rules under which the commands in a log of cluster version 1 are planned. This number never
/// changes: see `State::replays_version_1`.
pub const RULES: u32 = 15;

/// A cluster version. Nothing lowers it. A leader plans only at version 5, so versions 1 to 4
/// describe data that older releases have stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClusterVersion(pub u32);

impl ClusterVersion {
    /// The Raft log holds commands, which every node plans under rules version 15.
    pub const V1: Self = Self(1);
    /// The leader plans, and the Raft log holds the resulting objects. Proposals are stored as
    /// patches, and the audit log records membership changes.
    pub const V2: Self = Self(2);
    /// The state records the intent of deferred changes, the authors of credentials and reviews,
    /// revoked provider sessions, and the IDs of erased users.
    pub const V3: Self = Self(3);
    /// The state holds rules, opening hours, placed memberships and `may-assign`. Omitting all of
    /// them never widens access, on which older followers and exports rely.
    pub const V4: Self = Self(4);
    /// Rules store their local limits. Decisions read only the ordinary rules that are derived from
    /// them, so older followers and exports need nothing new.
    pub const V5: Self = Self(5);
}

impl Default for ClusterVersion {
    fn default() -> Self {
        Self::V1
    }
}

impl fmt::Display for ClusterVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Something that only clusters from a version on can store or run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Feature {
    pub version: ClusterVersion,
    /// The subject of "… requires cluster version 2".
    pub name: &'static str,
    /// What to do instead of upgrading.
    pub alternative: &'static str,
}

impl Feature {
    pub const IDEMPOTENCY: Self = Self::v2("an idempotency key", "omit the key");
    pub const ERASURE: Self = Self::v2("erasing a user", "only remove the user");
    pub const SCHEDULES: Self = Self::v2("a scheduled change", "make it directly");
    pub const REVIEWS: Self = Self::v2("an access review", "review an export of the users");
    pub const AUDIT_RETENTION: Self = Self::v3("a retention period", "keep the whole audit log");
    pub const RULES: Self = Self::v4("a rule", "use an action table");
    pub const HOURS: Self = Self::v4("a place with opening hours", "omit them");
    pub const LOCAL_LIMITS: Self = Self::v5("a local limit", "give the place its own rule");
    pub const AMENDMENTS: Self = Self::v5("amending a rule", "replace its tests");

    pub const fn v2(name: &'static str, alternative: &'static str) -> Self {
        Self { version: ClusterVersion::V2, name, alternative }
    }

    pub const fn v3(name: &'static str, alternative: &'static str) -> Self {
        Self { version: ClusterVersion::V3, name, alternative }
    }

    pub const fn v4(name: &'static str, alternative: &'static str) -> Self {
        Self { version: ClusterVersion::V4, name, alternative }
    }

    pub const fn v5(name: &'static str, alternative: &'static str) -> Self {
        Self { version: ClusterVersion::V5, name, alternative }
    }

    /// The first of the features that need the highest version.
    pub fn newest(all: impl IntoIterator<Item = Self>) -> Option<Self> {
        all.into_iter().min_by_key(|feature| std::cmp::Reverse(feature.version))
    }

    /// Rejects the feature if a cluster at this version lacks it.
    pub fn check(self, cluster: ClusterVersion) -> Result<(), Rejection> {
        let Self { version, name, alternative } = self;
        if version <= cluster {
            return Ok(());
        }
        let message = format!(
            "{name} requires cluster version {version}, but the cluster is at version {cluster}: \
             upgrade every node, then raise the cluster version, or {alternative}"
        );
        Err(Rejection::new(RejectionCode::VersionRequired, message))
    }
}

/// The cluster versions that a build supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct VersionRange {
    /// The oldest one.
    pub min: ClusterVersion,
    /// The newest one.
    pub max: ClusterVersion,
}

impl VersionRange {
    /// The range of this build.
    pub const SUPPORTED: Self = Self { min: ClusterVersion::V1, max: ClusterVersion::V5 };
    /// The range of a build that does not report one.
    pub const UNVERSIONED: Self = Self { min: ClusterVersion::V1, max: ClusterVersion::V1 };

    /// Whether the range includes a version.
    pub fn contains(self, version: ClusterVersion) -> bool {
        (self.min..=self.max).contains(&version)
    }
}

impl fmt::Display for VersionRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.min == self.max {
            self.min.fmt(f)
        } else {
            write!(f, "{} to {}", self.min, self.max)
        }
    }
}

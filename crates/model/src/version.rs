//! The cluster version: a replicated number that limits what a cluster may store, so that nodes of
//! different builds can read each other's data.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::outcome::{Rejection, RejectionCode};

/// The rules under which the commands in a log of cluster version 1 are planned. This number never
/// changes: see `State::replays_version_1`.
pub const RULES: u32 = 15;

/// The oldest cluster version at which a leader plans. It raises an older cluster to this version
/// without asking the members, so every peer and follower must support it.
pub const WRITABLE_MIN: ClusterVersion = ClusterVersion::V5;

/// What each version after [`WRITABLE_MIN`] enables, as operators and owners are told.
const FEATURES: &[(ClusterVersion, &str)] = &[
    (ClusterVersion::V6, "a sync ends the dated jobs whose rows are deleted"),
    (ClusterVersion::V6, "a sync resumes whom it suspended as missing"),
    (ClusterVersion::V6, "imports cannot recreate removed or erased users"),
    (ClusterVersion::V6, "any gateway's key can be limited to a place"),
    (ClusterVersion::V6, "an access group can be put on trial"),
    (ClusterVersion::V6, "matrix edits can be proposed and scheduled"),
];

/// A cluster version. Nothing lowers it. A leader plans only from version 5 on, so versions 1 to 4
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
    /// The state holds rules, opening hours, placed memberships and `may-assign`.
    pub const V4: Self = Self(4);
    /// Rules store their local limits. Decisions read only the rules derived from them.
    pub const V5: Self = Self(5);
    /// The state records what a sync gave or suspended, hashes of the identifiers of removed users,
    /// the place of a gateway's key, trials, and deferred edits of matrix cells.
    pub const V6: Self = Self(6);

    /// What an upgrade from this version to `newer` enables.
    pub fn features_up_to(self, newer: Self) -> impl Iterator<Item = &'static str> {
        let enabled = FEATURES.iter().filter(move |(since, _)| self < *since && *since <= newer);
        enabled.map(|(_, feature)| *feature)
    }

    /// The features of this build that a cluster at this version lacks until it is upgraded.
    pub fn awaited_features(self) -> impl Iterator<Item = &'static str> {
        self.features_up_to(VersionRange::SUPPORTED.max)
    }

    /// Rejects a change that needs a newer version than this one, which is the cluster's.
    pub fn require(self, needed: Self) -> Result<(), Rejection> {
        if needed <= self {
            return Ok(());
        }

        let message = format!(
            "this change requires cluster version {needed}, but the cluster is at version {self}: \
             upgrade every node, raise the cluster version, then retry"
        );
        Err(Rejection::new(RejectionCode::VersionRequired, message))
    }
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
    pub const SUPPORTED: Self = Self { min: ClusterVersion::V1, max: ClusterVersion::V6 };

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

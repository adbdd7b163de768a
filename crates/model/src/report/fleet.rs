//! The status of followers, and the users whose rights differ in an old copy.

mod processes;

use serde::{Deserialize, Serialize};

pub use self::processes::Processes;
use crate::follower::Follower;
use crate::ids::{CredentialId, Revision, Tick, UserId};
use crate::limits::FOLLOWER_OFFLINE_MS_MIN;
use crate::place::Place;

/// What a follower last told a node. A later contact compares as greater.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Contact {
    pub at: Tick,
    /// When its copy was last known to be current. `None` if it has no usable copy.
    pub confirmed_at: Option<Tick>,
    /// The revision of that copy. A node forgets it when it restarts.
    pub revision: Option<Revision>,
    /// Why it could not use or save the last copy.
    pub problem: Option<String>,
    /// Whether its build is too old to decode every copy, so that it can miss revocations.
    pub is_outdated: bool,
    pub machine: Machine,
    /// The offline period in its copy, which an edit may not have reached.
    pub offline_seconds: Option<u64>,
    /// Whether it has confirmed that it deleted its copy, after its revocation.
    pub is_wiped: bool,
    /// The credential of the key that it used.
    pub key: Option<CredentialId>,
    pub processes: Processes,
}

/// What a follower says of itself. The first followers say none of it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Machine {
    /// Its version and commit.
    pub build: Option<String>,
    /// How far its clock is ahead of the cluster's. Negative if it is behind.
    pub clock_error_ms: Option<i64>,
    pub lacks_hardware_clock: bool,
    /// When the certificate of its HTTPS listener expires.
    pub certificate_expires: Option<Tick>,
    /// The first of the users whom the shop has blocked, and the number of all.
    pub blocked: Vec<UserId>,
    pub blocked_count: u64,
    /// A random ID of its process, by which nodes notice a clone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub process: Option<u64>,
}

/// Whether changes reach a follower.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FollowerStatus {
    /// Its copy was confirmed within the last minute.
    Current,
    /// It has an older copy, or reports a problem.
    Late,
    /// Its offline period has ended, or it is not known to have a copy.
    #[serde(other)]
    Silent,
}

/// A follower and its status.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FollowerRow {
    pub id: CredentialId,
    pub settings: Follower,
    /// The revision that last changed the settings.
    pub edited: Revision,
    pub status: FollowerStatus,
    pub contact: Option<Contact>,
    /// Whether its disk may still hold a user who has been erased.
    pub is_erasure_pending: bool,
    /// The time until its certificate expires, or 0 if it has.
    #[serde(default)]
    pub certificate_left_ms: Option<u64>,
    /// When it stops deciding at the latest, unless it makes contact. `None` if it is not known to
    /// be deciding.
    #[serde(default)]
    pub decides_until: Option<Tick>,
    /// Whether its key is revoked or has expired.
    #[serde(default)]
    pub is_revoked: bool,
    /// The credentials of its valid keys, oldest first.
    #[serde(default)]
    pub keys: Vec<CredentialId>,
    /// Whether the caller does not see the follower. Its ID and its settings are then placeholders.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_hidden: bool,
}

impl FollowerStatus {
    pub const ALL: &'static [Self] = &[Self::Current, Self::Late, Self::Silent];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::Late => "late",
            Self::Silent => "silent",
        }
    }
}

impl Contact {
    pub fn is_current(&self, now: Tick) -> bool {
        let age_ms = self.confirmed_at.map(|at| now.0.saturating_sub(at.0));
        self.problem.is_none() && age_ms.is_some_and(|age| age <= FOLLOWER_OFFLINE_MS_MIN)
    }

    /// When a clone last polled, if it can still be deciding by that copy.
    pub fn clone_seen_at(&self, offline_ms: u64, now: Tick) -> Option<Tick> {
        self.processes.last_overlap().filter(|at| now.0 < at.0.saturating_add(offline_ms))
    }
}

impl FollowerRow {
    pub fn new(id: CredentialId, settings: Follower, status: FollowerStatus) -> Self {
        Self {
            id,
            settings,
            edited: Revision::default(),
            status,
            contact: None,
            is_erasure_pending: false,
            certificate_left_ms: None,
            decides_until: None,
            is_revoked: false,
            keys: Vec::new(),
            is_hidden: false,
        }
    }

    /// Removes everything but the status, and until when the follower decides.
    pub fn hide(&mut self) {
        let Ok(id) = "hidden".parse() else { return };
        let blank = Self::new(id, Follower::new(Place::Org), self.status);
        *self = Self { decides_until: self.decides_until, is_hidden: true, ..blank };
    }

    /// Whether it is expected to fetch a change at once.
    pub fn is_reachable(&self) -> bool {
        self.status == FollowerStatus::Current && !self.is_revoked
    }

    /// Whether its copy is known to have all changes up to a revision.
    pub fn has_received(&self, revision: Revision) -> bool {
        self.contact.as_ref().is_some_and(|it| it.is_wiped || it.revision >= Some(revision))
    }
}

/// A user who is active in a follower's copy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyUser {
    pub id: UserId,
    pub name: String,
    pub standing: Standing,
    /// When the copy or the user's loan ends, whichever is first.
    pub until: Tick,
    /// Whether the shop had blocked the user at its last contact.
    pub is_blocked: bool,
}

impl CopyUser {
    pub fn new(
        id: UserId,
        name: String,
        standing: Standing,
        until: Tick,
        is_blocked: bool,
    ) -> Self {
        Self { id, name, standing, until, is_blocked }
    }
}

/// What has happened to a user since a copy was made, the gravest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Standing {
    Removed,
    Suspended,
    /// The user no longer has the follower's place.
    Moved,
    /// The user's own assignments or identifiers differ.
    Changed,
    Unchanged,
    /// A standing that only a newer build knows.
    #[serde(other)]
    Unknown,
}

impl Standing {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Removed => "removed",
            Self::Suspended => "suspended",
            Self::Moved => "moved",
            Self::Changed => "changed",
            Self::Unchanged => "unchanged",
            Self::Unknown => "unknown",
        }
    }
}

//! Followers and their status.

use bailiwick_policy::report::fleet::{
    CERTIFICATE_NOTICE_MS, CLOCK_NOTICE_MS, CopyUser, Follower, FollowerRow, FollowerStatus,
};
use bailiwick_rpc::call::{FollowerCopy, FollowerReply, FollowersReply};
use schemars::JsonSchema;
use serde::Serialize;

use super::overview::RecentChange;
use super::time::Timestamp;

/// An organisation's followers.
#[derive(Serialize, JsonSchema)]
pub struct FollowerList {
    /// The followers that are not revoked.
    pub followers: Vec<FollowerRecord>,
    /// The revoked followers whose copies may still be in use.
    pub revoked: Vec<FollowerRecord>,
    /// The nodes that did not answer. The contacts of their last seconds may be missing.
    pub silent_nodes: Vec<u64>,
    pub revision: u64,
}

/// A follower, and what the nodes last heard from it.
#[derive(Serialize, JsonSchema)]
pub struct FollowerRecord {
    pub id: String,
    #[serde(flatten)]
    pub settings: FollowerSettings,
    /// `current`, `late`, `silent` or `revoked`.
    pub status: &'static str,
    pub last_contact: Option<Timestamp>,
    /// When it stops deciding at the latest, unless it makes contact.
    pub decides_until: Option<Timestamp>,
    /// The revision of its copy, if that is known.
    pub revision: Option<u64>,
    /// Why it could not use or save the last copy.
    pub problem: Option<String>,
    /// Whether its disk may still hold a user who has been erased.
    pub erasure_pending: bool,
    /// Whether its build is too old for the cluster, so that it may miss revocations.
    pub outdated: bool,
    /// Its version and commit.
    pub build: Option<String>,
    /// How far its clock is ahead of the cluster's. Negative if it is behind.
    pub clock_error_ms: Option<i64>,
    /// Whether it reports that its machine has no hardware clock.
    pub lacks_hardware_clock: bool,
    #[serde(skip)]
    certificate_left_ms: Option<u64>,
    /// When the certificate of its HTTPS listener expires.
    pub certificate_expires: Option<Timestamp>,
    /// The IDs of the first 20 users whom the shop has blocked.
    pub blocked: Vec<String>,
    /// The number of all blocked users.
    pub blocked_count: u64,
    /// The credentials of its valid keys, oldest first. Only owners and operators see them.
    pub keys: Vec<String>,
    /// The credential of the key that it used last.
    pub key_in_use: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct FollowerSettings {
    pub place: String,
    /// How long it decides without contact.
    pub offline_seconds: u64,
    /// The gateways and services that may call it.
    pub enforcement_points: Vec<String>,
    /// Whether its copy has the owners, and the users of the whole organisation.
    pub org_wide_users: bool,
    /// Whether its copy has email addresses.
    pub emails: bool,
}

/// A follower, and what its copy holds.
#[derive(Serialize, JsonSchema)]
pub struct FollowerDetails {
    #[serde(flatten)]
    pub follower: FollowerRecord,
    /// Absent without a known contact, or if the audit log no longer reaches back to it.
    pub copy: Option<CopyRecord>,
    pub silent_nodes: Vec<u64>,
}

#[derive(Serialize, JsonSchema)]
pub struct CopyRecord {
    /// The first users who can act by the copy. Those who no longer should come first.
    pub users: Vec<CopyUserRecord>,
    pub users_total: u64,
    /// The latest changes that the copy lacks, as far as the caller sees them.
    pub missed: Vec<RecentChange>,
    pub missed_total: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct CopyUserRecord {
    pub id: String,
    pub name: String,
    /// `removed`, `suspended`, `moved`, `changed` or `unchanged` since the copy was made.
    pub standing: &'static str,
    pub until: Timestamp,
    /// Whether the shop had blocked the user at its last contact.
    pub blocked: bool,
}

/// The IDs of the followers that are late or silent.
pub fn not_current(reply: &FollowersReply) -> Vec<String> {
    let rows = reply.followers.iter().filter(|row| row.status != FollowerStatus::Current);
    rows.map(|row| row.id.to_string()).collect()
}

impl FollowerRecord {
    /// What needs attention, apart from the status.
    pub fn note(&self) -> String {
        let blocks = self.blocks_note();
        let has_wrong_clock =
            self.clock_error_ms.is_some_and(|it| it.unsigned_abs() > CLOCK_NOTICE_MS);

        let notes = [
            self.erasure_pending.then_some("an erasure has not reached it"),
            self.outdated.then_some("upgrade it: it may miss revocations"),
            self.problem.as_deref(),
            blocks.as_deref(),
            self.certificate_note(),
            self.keys_note(),
            has_wrong_clock.then_some("its clock is wrong"),
            self.lacks_hardware_clock.then_some("no hardware clock"),
        ];
        Vec::from_iter(notes.into_iter().flatten()).join("; ")
    }

    fn blocks_note(&self) -> Option<String> {
        let mut names: Vec<String> = self.blocked.iter().map(|id| format!("user:{id}")).collect();
        let unnamed = self.blocked_count.saturating_sub(names.len() as u64);
        if unnamed > 0 {
            names.push(format!("{unnamed} more"));
        }

        (!names.is_empty()).then(|| format!("blocked in the shop: {}", names.join(", ")))
    }

    fn keys_note(&self) -> Option<&'static str> {
        if self.key_in_use.as_ref()? != self.keys.last()? {
            return Some("it does not use its newest key");
        }
        (self.keys.len() > 1).then_some("its old key can be retired")
    }

    fn certificate_note(&self) -> Option<&'static str> {
        match self.certificate_left_ms? {
            0 => Some("its certificate has expired"),
            1..CERTIFICATE_NOTICE_MS => Some("its certificate expires soon"),
            _later => None,
        }
    }
}

impl FollowerSettings {
    /// The offline period as it is typed, such as `72h`.
    pub fn offline_for(&self) -> String {
        match self.offline_seconds {
            seconds if seconds.is_multiple_of(3_600) => format!("{}h", seconds / 3_600),
            seconds if seconds.is_multiple_of(60) => format!("{}m", seconds / 60),
            seconds => format!("{seconds}s"),
        }
    }
}

impl From<FollowersReply> for FollowerList {
    fn from(reply: FollowersReply) -> Self {
        let followers = reply.followers.iter().map(Into::into).collect();
        let revoked = reply.revoked.iter().map(Into::into).collect();
        Self { followers, revoked, silent_nodes: reply.silent, revision: reply.revision.0 }
    }
}

impl From<FollowerReply> for FollowerDetails {
    fn from(reply: FollowerReply) -> Self {
        Self {
            follower: (&reply.follower).into(),
            copy: reply.copy.map(Into::into),
            silent_nodes: reply.silent,
        }
    }
}

impl From<FollowerCopy> for CopyRecord {
    fn from(copy: FollowerCopy) -> Self {
        Self {
            users: copy.users.into_iter().map(Into::into).collect(),
            users_total: copy.users_total,
            missed: copy.missed.into_iter().map(Into::into).collect(),
            missed_total: copy.missed_total,
        }
    }
}

impl From<CopyUser> for CopyUserRecord {
    fn from(user: CopyUser) -> Self {
        Self {
            id: user.id.to_string(),
            name: user.name,
            standing: user.standing.as_str(),
            until: user.until.into(),
            blocked: user.is_blocked,
        }
    }
}

impl From<&FollowerRow> for FollowerRecord {
    fn from(row: &FollowerRow) -> Self {
        let contact = row.contact.as_ref();
        let machine = contact.map(|it| it.machine.clone()).unwrap_or_default();

        Self {
            id: row.id.to_string(),
            settings: (&row.settings).into(),
            status: if row.is_revoked { "revoked" } else { row.status.as_str() },
            decides_until: row.decides_until.map(Timestamp),
            last_contact: contact.map(|it| it.at.into()),
            revision: contact.and_then(|it| Some(it.revision?.0)),
            problem: contact.and_then(|it| it.problem.clone()),
            erasure_pending: row.is_erasure_pending,
            outdated: contact.is_some_and(|it| it.is_outdated),
            build: machine.build,
            clock_error_ms: machine.clock_error_ms,
            lacks_hardware_clock: machine.lacks_hardware_clock,
            certificate_left_ms: row.certificate_left_ms,
            certificate_expires: machine.certificate_expires.map(Timestamp),
            blocked: machine.blocked.iter().map(ToString::to_string).collect(),
            blocked_count: machine.blocked_count,
            keys: row.keys.iter().map(ToString::to_string).collect(),
            key_in_use: contact.and_then(|it| it.key.as_ref()).map(ToString::to_string),
        }
    }
}

impl From<&Follower> for FollowerSettings {
    fn from(follower: &Follower) -> Self {
        Self {
            place: follower.place.to_string(),
            offline_seconds: follower.offline_seconds,
            enforcement_points: follower
                .enforcement_points
                .iter()
                .map(ToString::to_string)
                .collect(),
            org_wide_users: follower.org_wide_users,
            emails: follower.emails,
        }
    }
}

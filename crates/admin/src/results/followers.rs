//! Followers and their status.

use bailiwick_policy::report::fleet::{Follower, FollowerRow, FollowerStatus};
use bailiwick_rpc::call::FollowersReply;
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Timestamp;

/// The followers that are not revoked.
#[derive(Serialize, JsonSchema)]
pub struct FollowerList {
    pub followers: Vec<FollowerRecord>,
    /// The nodes that did not answer. Contacts that only they have had are missing.
    pub silent_nodes: Vec<u64>,
    pub revision: u64,
}

/// A follower, and what the nodes last heard from it.
#[derive(Serialize, JsonSchema)]
pub struct FollowerRecord {
    pub id: String,
    #[serde(flatten)]
    pub settings: FollowerSettings,
    /// `current`, `late` or `silent`.
    pub status: &'static str,
    pub last_contact: Option<Timestamp>,
    /// The revision of its copy, if that is known.
    pub revision: Option<u64>,
    /// Why it could not use or save the last copy.
    pub problem: Option<String>,
    /// Whether its disk may still hold a user who has been erased.
    pub erasure_pending: bool,
    /// Whether its build is too old for some of its place's objects, which its copy therefore lacks.
    pub outdated: bool,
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

/// The IDs of the followers that are late or silent.
pub fn not_current(reply: &FollowersReply) -> Vec<String> {
    let rows = reply.followers.iter().filter(|row| row.status != FollowerStatus::Current);
    rows.map(|row| row.id.to_string()).collect()
}

impl FollowerRecord {
    /// What needs attention, apart from the status.
    pub fn note(&self) -> String {
        let erasure = self.erasure_pending.then_some("an erasure has not reached it");
        let outdated = self.outdated.then_some("upgrade it: it ignores rules, hours and loans");
        Vec::from_iter(erasure.into_iter().chain(outdated).chain(self.problem.as_deref()))
            .join("; ")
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
        Self { followers, silent_nodes: reply.silent, revision: reply.revision.0 }
    }
}

impl From<&FollowerRow> for FollowerRecord {
    fn from(row: &FollowerRow) -> Self {
        let contact = row.contact.as_ref();
        Self {
            id: row.id.to_string(),
            settings: (&row.settings).into(),
            status: row.status.as_str(),
            last_contact: contact.map(|it| it.at.into()),
            revision: contact.and_then(|it| Some(it.revision?.0)),
            problem: contact.and_then(|it| it.problem.clone()),
            erasure_pending: row.is_erasure_pending,
            outdated: contact.is_some_and(|it| it.is_outdated),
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

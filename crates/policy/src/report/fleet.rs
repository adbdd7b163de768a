//! Which followers are current, and which of the others a change concerns.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::projection::{Projector, Selection};
use crate::limits::FOLLOWER_OFFLINE_MS_MIN;
pub use crate::model::follower::Follower;
use crate::model::ids::{CredentialId, ObjectId, OrgCode, Revision, Tick, UserId};
use crate::model::state::{OrgState, State};
use crate::model::stored::AttachmentKind;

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
    /// Whether its build is too old for some of its place's objects, which its copy therefore lacks.
    pub is_outdated: bool,
    pub machine: Machine,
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

/// The last contact of each follower.
#[doc(hidden)]
pub type Contacts = BTreeMap<CredentialId, Contact>;

#[doc(hidden)]
pub fn rows(state: &State, org: &OrgState, contacts: &Contacts, now: Tick) -> Vec<FollowerRow> {
    let erasure = org.erasures.values().map(|it| &it.meta).max_by_key(|meta| meta.revision);
    let row = |(id, settings): (&CredentialId, &Follower)| {
        let mut contact = contacts.get(id).cloned();
        if let Some(contact) = &mut contact {
            // The follower may not know of an erasure yet.
            contact.machine.blocked.retain(|user| org.users.contains_key(user));
        }

        let Contact { confirmed_at, revision, problem, .. } = contact.clone().unwrap_or_default();
        let status = match confirmed_at.map(|at| now.0.saturating_sub(at.0)) {
            Some(..=FOLLOWER_OFFLINE_MS_MIN) if problem.is_none() => FollowerStatus::Current,
            Some(age_ms) if age_ms / 1_000 < settings.offline_seconds => FollowerStatus::Late,
            Some(_) | None => FollowerStatus::Silent,
        };
        let is_erasure_pending = erasure.is_some_and(|erasure| {
            let is_newer =
                state.credentials.get(id).is_some_and(|it| it.meta.revision > erasure.revision);
            let has_applied = revision >= Some(erasure.revision);
            !(is_newer || has_applied && problem.is_none())
        });
        let stored =
            org.attachments.get(&ObjectId::Credential(id.clone()), AttachmentKind::Follower);
        let edited = stored.map(|it| it.meta.revision).unwrap_or_default();
        let expiry = contact.as_ref().and_then(|it| it.machine.certificate_expires);

        FollowerRow {
            id: id.clone(),
            settings: settings.clone(),
            edited,
            status,
            contact,
            is_erasure_pending,
            certificate_left_ms: expiry.map(|at| at.0.saturating_sub(now.0)),
        }
    };
    state.followers(org).map(row).collect()
}

/// Those of some followers whose copies or settings differ between two states.
#[doc(hidden)]
pub fn affected<'a>(
    before: &State,
    after: &State,
    org: &OrgCode,
    followers: &'a [FollowerRow],
) -> Vec<&'a FollowerRow> {
    let (Some(old), Some(new)) = (before.orgs.get(org), after.orgs.get(org)) else {
        return Vec::new();
    };
    let sides = [Projector::new(before, old), Projector::new(after, new)];
    let differ = |[old, new]: [Selection; 2]| old != new && old.redact() != new.redact();
    let concerns_all = old.issuers() != new.issuers()
        || old.last_erasure() != new.last_erasure()
        || differ(sides.each_ref().map(|it| it.common(|_, _| Vec::new())));
    let remaining = BTreeMap::from_iter(after.followers(new));
    let is_affected = |row: &&FollowerRow| {
        concerns_all
            || remaining.get(&row.id) != Some(&&row.settings)
            || differ(sides.each_ref().map(|it| it.local(&row.settings)))
    };
    followers.iter().filter(is_affected).collect()
}

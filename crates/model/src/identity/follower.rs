//! Followers: servers outside the cluster that decide from a copy of what one place needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::codec::Compound;
use crate::command::Command;
use crate::ids::{CredentialId, ObjectId, OrgCode, Revision};
use crate::name::{Name, fold};
use crate::object::{AttachmentEdit, AttachmentValue, Credential, CredentialKind, Secret};
use crate::place::Place;
use crate::reach::Reach;
use crate::state::{OrgState, State};

const OFFLINE_SECONDS_DEFAULT: u64 = 72 * 60 * 60;

/// What an enrolment appends to a follower's ID to name its enforcement point.
pub const GATEWAY_SUFFIX: &str = "-gateway";

/// The settings of a follower, which are attached to its credential. The JSON form is stored.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Follower {
    pub place: Place,
    /// How long it decides without contact.
    pub offline_seconds: u64,
    /// The gateways and services that may call it.
    pub enforcement_points: BTreeSet<CredentialId>,
    /// Whether its copy has the owners, and the users of the whole organisation.
    pub org_wide_users: bool,
    /// Whether its copy has the users' email addresses.
    pub emails: bool,
}

/// Ties a key to a follower. The JSON form is stored.
///
/// A follower's own credential is its first key. Revoking that ends the follower, so an old key is
/// retired instead.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct FollowerKey {
    pub follower: CredentialId,
    pub retired: bool,
}

/// What a follower's copy of an organisation covers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Extent {
    pub place: Place,
    pub has_emails: bool,
    /// The names that several subjects share, of whom the copy may have only one.
    pub ambiguous_names: BTreeSet<Arc<str>>,
    /// The certificates by which the cluster identifies callers. A copy that lacks such a credential
    /// must not take its caller for someone else.
    pub certificates: Arc<BTreeSet<Secret>>,
}

impl Follower {
    pub fn new(place: Place) -> Self {
        Self {
            place,
            offline_seconds: OFFLINE_SECONDS_DEFAULT,
            enforcement_points: BTreeSet::new(),
            org_wide_users: false,
            emails: false,
        }
    }

    /// The edit that gives a follower these settings.
    pub fn into_edit(self, id: CredentialId) -> AttachmentEdit {
        AttachmentEdit::Set {
            target: ObjectId::Credential(id),
            value: AttachmentValue::Follower(self),
        }
    }
}

impl FollowerKey {
    /// The edit that retires one of a follower's keys.
    pub fn retire(follower: CredentialId, key: CredentialId) -> AttachmentEdit {
        Self { follower, retired: true }.into_edit(key)
    }

    fn into_edit(self, key: CredentialId) -> AttachmentEdit {
        AttachmentEdit::Set {
            target: ObjectId::Credential(key),
            value: AttachmentValue::FollowerKey(self),
        }
    }
}

/// The change that creates followers.
pub fn create(
    org: &OrgCode,
    followers: impl IntoIterator<Item = (CredentialId, Secret, Follower)>,
) -> Compound {
    let parts = followers.into_iter().map(|(id, secret, follower)| {
        (create_key(org, id.clone(), secret), follower.into_edit(id))
    });
    let (commands, attachments) = parts.unzip();
    Compound { org: org.clone(), commands, attachments }
}

/// The change that adds keys. Each item has the key's ID, its secret and its follower.
pub fn add_keys(
    org: &OrgCode,
    keys: impl IntoIterator<Item = (CredentialId, Secret, CredentialId)>,
) -> Compound {
    let parts = keys.into_iter().map(|(id, secret, follower)| {
        let key = FollowerKey { follower, retired: false };
        (create_key(org, id.clone(), secret), key.into_edit(id))
    });
    let (commands, attachments) = parts.unzip();
    Compound { org: org.clone(), commands, attachments }
}

fn create_key(org: &OrgCode, id: CredentialId, secret: Secret) -> Command {
    let label: Name = "follower".parse().expect("this is a valid name");
    let kind = CredentialKind::EnforcementPoint { org: org.clone(), place: None };
    Command::CreateCredential { id, label, kind, secret }
}

impl State {
    /// The credential of the follower to which a key belongs. Either may be invalid.
    pub fn follower_of<'a>(&'a self, key: &'a Credential) -> Option<&'a Credential> {
        let attachments = &self.orgs.get(key.kind.org()?)?.attachments;
        match attachments.follower_key(&key.id) {
            Some(record) => self.credentials.get(&record.follower).map(|it| &**it),
            None => attachments.followers().contains_key(&key.id).then_some(key),
        }
    }

    /// The place to which an enforcement point is limited, if it has one.
    pub fn gateway_place<'a>(&'a self, key: &'a Credential) -> Option<&'a Place> {
        let CredentialKind::EnforcementPoint { org, place } = &key.kind else { return None };
        place.as_ref().or_else(|| Some(&self.enrolled_with(org, key)?.place))
    }

    /// The follower that was enrolled together with a key. Below cluster version 6 an enrolment
    /// stores no place, so the key's ID and time of creation are all that tie the two together.
    fn enrolled_with(&self, org: &OrgCode, key: &Credential) -> Option<&Follower> {
        let id = key.id.as_str().strip_suffix(GATEWAY_SUFFIX)?;
        let follower = self.orgs.get(org)?.attachments.followers().get(id)?;
        (self.credentials.get(id)?.meta.created_at == key.meta.created_at).then_some(follower)
    }

    /// Whether a follower at a place may accept an enforcement point. A copy has no limits of
    /// keys, so the key must be allowed to ask about all of it.
    pub fn may_call_follower(&self, org: &OrgState, key: &Credential, place: &Place) -> bool {
        self.gateway_place(key).is_none_or(|own| own.covers(org, place))
    }

    /// Whether a credential is a follower's key that was retired, or has ended with its follower.
    pub fn is_retired_key(&self, key: &Credential) -> bool {
        let org = key.kind.org().and_then(|org| self.orgs.get(org));
        let record = org.and_then(|org| org.attachments.follower_key(&key.id));
        record.is_some_and(|it| it.retired || self.credential_in_force(&it.follower).is_none())
    }

    /// The valid keys of a follower, oldest first.
    pub fn follower_keys(&self, org: &OrgState, follower: &CredentialId) -> Vec<CredentialId> {
        let ids = std::iter::once(follower).chain(org.attachments.added_keys(follower));
        let mut keys = Vec::from_iter(ids.filter_map(|id| self.credential_in_force(id)));

        keys.retain(|key| !self.is_retired_key(key));
        keys.sort_by_key(|key| key.meta.revision);
        keys.into_iter().map(|key| key.id.clone()).collect()
    }

    pub fn credential_in_force(&self, id: &CredentialId) -> Option<&Arc<Credential>> {
        self.credentials.get(id).filter(|it| !it.revoked && it.bounds.hold(self.clock))
    }

    /// An organisation's followers whose credentials are valid, ordered by ID.
    pub fn followers<'a>(
        &'a self,
        org: &'a OrgState,
    ) -> impl Iterator<Item = (&'a CredentialId, &'a Follower)> {
        org.attachments.followers().iter().filter(|(id, _)| self.credential_in_force(id).is_some())
    }
}

impl OrgState {
    /// The revision of the last erasure, or zero.
    pub fn last_erasure(&self) -> Revision {
        self.erasures.values().map(|it| it.meta.revision).max().unwrap_or_default()
    }

    /// Whether this is a copy, and the name means several subjects in the whole organisation.
    pub fn hides_namesake(&self, name: &str) -> bool {
        self.extent.as_ref().is_some_and(|extent| extent.ambiguous_names.contains(name))
    }

    /// Whether this is a copy that cannot tell whether a name means one of its subjects.
    pub fn may_lack_name(&self, name: &str, is_known: bool) -> bool {
        self.extent.as_ref().is_some_and(|extent| {
            (!is_known && !extent.has_emails && fold(name).contains('@'))
                || extent.ambiguous_names.iter().any(|it| fold(name).contains(&fold(it)))
        })
    }

    /// Limits a reach to the place of a copy, which does not know what is closed elsewhere.
    pub fn within_extent(&self, reach: Reach) -> Reach {
        match &self.extent {
            Some(extent) => reach.and(self, &Reach::of_places(std::slice::from_ref(&extent.place))),
            None => reach,
        }
    }
}

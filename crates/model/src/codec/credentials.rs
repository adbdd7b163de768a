//! Platform roles, directories and credential lifetimes. A build without them rejects the command,
//! or grants the credential nothing.

use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, LazyLock};

use crate::command::Command;
use crate::credential::{PlatformRole, Principal};
use crate::ids::{OrgCode, Tick};
use crate::object::{Credential, CredentialKind, Delta, Meta, Object};
use crate::place::{Bounds, Place};
use crate::state::State;

/// The reserved organisation code under which platform roles are stored.
pub const PLATFORM_ORG: &str = "bailiwick.platform";

impl PlatformRole {
    /// The kind of a credential that has this role. It is an application of [`PLATFORM_ORG`], so
    /// code that does not look for the role grants it nothing.
    pub fn kind(self) -> CredentialKind {
        CredentialKind::Application {
            org: reserved_org().clone(),
            application: constant(self.name()),
        }
    }
}

impl CredentialKind {
    /// The organisation that the credential belongs to. Platform operators and roles have none.
    pub fn org(&self) -> Option<&OrgCode> {
        match self {
            Self::Operator => None,
            Self::Application { .. } if platform_role(self).is_some() => None,
            Self::User { org, .. }
            | Self::EnforcementPoint { org, .. }
            | Self::Application { org, .. }
            | Self::Invitation { org, .. } => Some(org),
        }
    }
}

impl From<&CredentialKind> for Principal {
    /// A kind alone does not reveal a directory or a follower: see [`State::principal`].
    fn from(kind: &CredentialKind) -> Self {
        match kind.clone() {
            CredentialKind::Operator => Self::Operator,
            CredentialKind::User { org, user } => Self::User { org, user },
            CredentialKind::EnforcementPoint { org, place } => {
                Self::EnforcementPoint { org, place: place.unwrap_or(Place::Org) }
            }
            CredentialKind::Application { org, application } => {
                platform_role(kind).map_or(Self::Application { org, application }, Self::Platform)
            }
            CredentialKind::Invitation { org, user } => Self::Invitation { org, user },
        }
    }
}

impl State {
    /// Who holds a credential. A directory is stored as an application with an
    /// attachment, so it has an application's keys, suspension and removal. A follower is stored as
    /// an enforcement point with an attachment, so only owners see and revoke it.
    pub fn principal(&self, credential: &Credential) -> Principal {
        let is_directory = |org, id| {
            self.orgs.get(org).is_some_and(|it| it.attachments.directory(org, id).is_some())
        };
        match &credential.kind {
            CredentialKind::EnforcementPoint { org, .. }
                if self.follower_of(credential).is_some() =>
            {
                Principal::Follower { org: org.clone() }
            }
            CredentialKind::EnforcementPoint { org, .. } => Principal::EnforcementPoint {
                org: org.clone(),
                place: self.gateway_place(credential).cloned().unwrap_or(Place::Org),
            },
            CredentialKind::Application { org, application } if is_directory(org, application) => {
                Principal::Directory { org: org.clone(), id: application.clone() }
            }
            other => other.into(),
        }
    }
}

/// Reverses [`PlatformRole::kind`]. Returns `None` for any other kind.
pub fn platform_role(kind: &CredentialKind) -> Option<PlatformRole> {
    let CredentialKind::Application { org, application } = kind else { return None };
    if org.as_str() != PLATFORM_ORG {
        return None;
    }
    PlatformRole::ALL.into_iter().find(|role| role.name() == application.as_str())
}

/// The code that no organisation can have from cluster version 2 on.
pub fn reserved_org() -> &'static OrgCode {
    static CODE: LazyLock<OrgCode> = LazyLock::new(|| constant(PLATFORM_ORG));
    &CODE
}

impl Command {
    /// Makes the credential that this command creates expire at `until`. The command is wrapped in
    /// an `Apply` of that credential, which a policy file cannot contain. Commands other than
    /// `CreateCredential` and `RedeemInvitation` are returned unchanged.
    pub fn with_expiry(self, until: Tick) -> Self {
        let (id, label, kind, secret) = match self {
            Self::CreateCredential { id, label, kind, secret } if kind != *REDEEMED => {
                (id, label, kind, secret)
            }
            Self::RedeemInvitation { id, label, secret } => (id, label, REDEEMED.clone(), secret),
            other => return other,
        };
        let org = kind.org().cloned().unwrap_or_else(|| reserved_org().clone());
        let bounds = Bounds { not_before: None, not_after: Some(until) };
        let credential =
            Credential { id, label, kind, secret, revoked: false, meta: Meta::default(), bounds };
        let after = Some(Object::Credential(Arc::new(credential)));
        Self::Apply { org, changes: vec![Delta { before: None, after }] }
    }
}

/// Reverses [`Command::with_expiry`]. Returns `None` for any other command.
pub(super) fn unwrap_expiry(wrapped: &Command) -> Option<(Command, Tick)> {
    let Command::Apply { changes, .. } = wrapped else { return None };
    let [Delta { before: None, after: Some(Object::Credential(credential)) }] = &changes[..] else {
        return None;
    };
    let Credential { id, label, kind, secret, bounds, .. } = Credential::clone(credential);
    let command = if kind == *REDEEMED {
        Command::RedeemInvitation { id, label, secret }
    } else {
        Command::CreateCredential { id, label, kind, secret }
    };
    let until = bounds.not_after?;
    (command.clone().with_expiry(until) == *wrapped).then_some((command, until))
}

/// Stands for the kind of a redeemed invitation's credential, which only the cluster knows.
static REDEEMED: LazyLock<CredentialKind> = LazyLock::new(|| CredentialKind::Invitation {
    org: reserved_org().clone(),
    user: constant("redeemed"),
});

fn constant<T: FromStr<Err: fmt::Debug>>(id: &'static str) -> T {
    id.parse().expect("the IDs in this file are valid")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::object::Secret;

    #[test]
    fn a_role_is_recognised_only_under_the_reserved_code() {
        for role in PlatformRole::ALL {
            assert_eq!((platform_role(&role.kind()), role.kind().org()), (Some(role), None));
            // This form is stored, so it must never change.
            let stored = format!("application:{}", role.name());
            let holder = role.kind().holder();
            assert_eq!(
                (holder.to_string(), holder.org()),
                (stored, Some(&constant("bailiwick.platform")))
            );
            let (org, application) = (constant("acme"), constant(role.name()));
            assert_eq!(platform_role(&CredentialKind::Application { org, application }), None);
        }
    }

    #[test]
    fn an_expiry_survives_wrapping() {
        let (id, label, secret) = (|| constant("c"), || constant("C"), Secret::TokenHash([1; 32]));
        let create = |kind| Command::CreateCredential {
            id: id(),
            label: label(),
            kind,
            secret: secret.clone(),
        };
        for command in [
            create(CredentialKind::Operator),
            create(PlatformRole::Audit.kind()),
            create(CredentialKind::EnforcementPoint { org: constant("acme"), place: None }),
            Command::RedeemInvitation { id: id(), label: label(), secret: secret.clone() },
        ] {
            assert_eq!(unwrap_expiry(&command), None);
            let mut wrapped = command.clone().with_expiry(Tick(9));
            assert_eq!(unwrap_expiry(&wrapped), Some((command, Tick(9))));
            if let Command::Apply { org, .. } = &mut wrapped {
                *org = constant("other");
            }
            assert_eq!(unwrap_expiry(&wrapped), None);
        }
    }
}

//! Who holds a credential.

mod certificate_name;

pub use crate::codec::PLATFORM_ORG;
use crate::ids::{ApplicationId, OrgCode, UserId};
use crate::place::Place;
pub use certificate_name::{CertificateName, InvalidCertificateName};

/// Who holds a credential.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Principal {
    /// A platform operator: everything, in every organisation.
    Operator,
    User {
        org: OrgCode,
        user: UserId,
    },
    /// A gateway or a service that can check the subjects at its place, and list nothing.
    EnforcementPoint {
        org: OrgCode,
        place: Place,
    },
    Application {
        org: OrgCode,
        application: ApplicationId,
    },
    /// An external system that provisions users and user groups.
    Directory {
        org: OrgCode,
        id: ApplicationId,
    },
    /// A server that can only download its copy of the policy, and report on its use.
    Follower {
        org: OrgCode,
    },
    /// The holder of a one-time code, which can only be exchanged for a credential of its user.
    Invitation {
        org: OrgCode,
        user: UserId,
    },
    Platform(PlatformRole),
}

impl Principal {
    /// The principal's organisation. Operators and platform roles have none.
    pub fn org(&self) -> Option<&OrgCode> {
        match self {
            Self::Operator | Self::Platform(_) => None,
            Self::User { org, .. }
            | Self::EnforcementPoint { org, .. }
            | Self::Follower { org }
            | Self::Application { org, .. }
            | Self::Directory { org, .. }
            | Self::Invitation { org, .. } => Some(org),
        }
    }

    /// The principal as the subject of a check. Only users and applications are subjects.
    pub fn subject(&self) -> Option<String> {
        match self {
            Self::User { user, .. } => Some(format!("user:{user}")),
            Self::Application { application: id, .. } | Self::Directory { id, .. } => {
                Some(format!("application:{id}"))
            }
            Self::Operator
            | Self::EnforcementPoint { .. }
            | Self::Follower { .. }
            | Self::Invitation { .. }
            | Self::Platform(_) => None,
        }
    }

    /// Whether this is the given user or, without one, an operator. All operators count as one
    /// person, because an operator can create another one.
    pub(crate) fn is_person(&self, author: Option<&UserId>) -> bool {
        match self {
            Self::Operator => author.is_none(),
            Self::User { user, .. } => author == Some(user),
            Self::EnforcementPoint { .. }
            | Self::Follower { .. }
            | Self::Application { .. }
            | Self::Directory { .. }
            | Self::Invitation { .. }
            | Self::Platform(_) => false,
        }
    }
}

/// A single platform-wide task, to which a credential can be limited.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PlatformRole {
    /// Takes backups.
    Backup,
    /// Reads the audit log of every organisation.
    Audit,
    /// Reads metrics.
    Metrics,
}

impl PlatformRole {
    /// Every role.
    pub const ALL: [Self; 3] = [Self::Backup, Self::Audit, Self::Metrics];

    /// The name in commands and in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Audit => "audit",
            Self::Metrics => "metrics",
        }
    }

    /// What the role permits, as in "this credential can only …".
    pub fn task(self) -> &'static str {
        match self {
            Self::Backup => "take backups",
            Self::Audit => "read the audit log",
            Self::Metrics => "read metrics",
        }
    }
}

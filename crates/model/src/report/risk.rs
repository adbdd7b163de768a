//! How risky a change is. A node assesses that from the whole change, so that no client has to guess
//! it from an abridged preview.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::report::wording::among;

/// Shown in place of a risk that a preview lacks.
pub const NOT_ASSESSED: &str = "the node is too old to assess the risk of this change";

/// The risk of a change's final effect.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Risk {
    pub level: RiskLevel,
    /// Whether the access of several stores, subjects or places changes.
    pub is_wide: bool,
    /// One for each kind that applies, in the order of the kinds.
    pub hazards: Vec<Hazard>,
}

impl Risk {
    /// Whether the change destroys something that no undo restores.
    pub fn is_irreversible(&self) -> bool {
        self.hazards.iter().any(|hazard| hazard.kind.category() == Category::Irreversible)
    }
}

/// The highest of these that describes a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RiskLevel {
    /// The change has no hazard, and nobody loses access.
    Low,
    /// The change has a hazard.
    Sensitive,
    /// Somebody loses access.
    Loss,
    /// Many lose access, or the change is irreversible. A newer node's level counts as this too.
    #[serde(other)]
    Severe,
}

/// A consequence of a change that matters however few objects it concerns.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hazard {
    pub kind: HazardKind,
    /// The number of objects that it concerns.
    pub count: u64,
    /// Some of those that the viewer may see, as `type:id`.
    pub examples: Vec<Arc<str>>,
}

/// The kinds of hazard, the most serious first. Each comment says what the examples name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HazardKind {
    /// The organisation from which a user is erased.
    Erasure,
    /// A user, or an application with keys, that is removed.
    Removal,
    /// A key or a token that is revoked or retired.
    Revocation,
    /// A review that is deleted.
    ReviewDeletion,
    /// The cluster, whose audit log is kept for a shorter time.
    AuditRetention,
    /// A new credential of a platform operator.
    Operator,
    /// A user who becomes an owner.
    Owner,
    /// A user who becomes an admin.
    Admin,
    /// Any other user or directory that administers more than before, now or later.
    Administration,
    /// A user or an application that gets a credential or an invitation.
    Credential,
    /// A new credential of a gateway, a follower or a platform role.
    ServiceKey,
    /// A user or an application whose suspension ends.
    Resumption,
    /// An issuer that is added, or whose other tokens are accepted.
    Issuer,
    /// A user or an application whose email address or external ID changes.
    Identifier,
    /// The organisation that stops requiring approval.
    Approval,
    /// A service account that becomes a person.
    ServiceAccount,
    /// An exclusion that is removed or weakened.
    Exclusion,
    /// An organisation or a store that starts to observe, or an endpoint that becomes public.
    Enforcement,
    /// The organisation whose new applications get the default role again.
    LeastPrivilege,
    /// A directory that is suspended or removed, or from which something is unlinked.
    Provisioning,
    /// The organisation in which a removed user can be created again.
    Readmission,
    /// A pending schedule that is cancelled or voided.
    Schedule,
    /// The credential of a gateway or a follower that is trusted with more.
    Disclosure,
    /// A kind that only a newer node knows.
    #[serde(other)]
    Unknown,
}

/// What a kind of hazard is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Category {
    Irreversible,
    Administration,
    SignIn,
    Identity,
    Safeguard,
    Unknown,
}

impl HazardKind {
    pub fn category(self) -> Category {
        match self {
            Self::Erasure
            | Self::Removal
            | Self::Revocation
            | Self::ReviewDeletion
            | Self::AuditRetention => Category::Irreversible,
            Self::Operator | Self::Owner | Self::Admin | Self::Administration => {
                Category::Administration
            }
            Self::Credential | Self::ServiceKey | Self::Resumption | Self::Issuer => {
                Category::SignIn
            }
            Self::Identifier => Category::Identity,
            Self::Approval
            | Self::ServiceAccount
            | Self::Exclusion
            | Self::Enforcement
            | Self::LeastPrivilege
            | Self::Provisioning
            | Self::Readmission
            | Self::Schedule
            | Self::Disclosure => Category::Safeguard,
            Self::Unknown => Category::Unknown,
        }
    }
}

impl fmt::Display for Hazard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_one = self.count == 1;
        let [s, is] = if is_one { ["s", "is"] } else { ["", "are"] };
        let who = match self.examples.as_slice() {
            [] if is_one => "1 object that you cannot see".to_owned(),
            [] => format!("{} objects that you cannot see", self.count),
            examples => among(examples, self.count),
        };

        match self.kind {
            HazardKind::Erasure => write!(f, "personal data in {who} is erased permanently"),
            HazardKind::Removal => write!(f, "{who} {is} removed, and cannot be restored"),
            HazardKind::Revocation => {
                write!(f, "{who} stop{s} working at once, and cannot be restored")
            }
            HazardKind::ReviewDeletion => write!(f, "{who} {is} deleted, and cannot be restored"),
            HazardKind::AuditRetention => {
                f.write_str("older entries of the audit log are deleted permanently")
            }
            HazardKind::Operator => write!(f, "{who} give{s} full access to every organisation"),
            HazardKind::Owner if is_one => write!(f, "{who} becomes an owner"),
            HazardKind::Owner => write!(f, "{who} become owners"),
            HazardKind::Admin if is_one => write!(f, "{who} becomes an admin"),
            HazardKind::Admin => write!(f, "{who} become admins"),
            HazardKind::Administration => write!(f, "{who} gain{s} administrative rights"),
            HazardKind::Credential => write!(f, "{who} get{s} a new way to sign in"),
            HazardKind::ServiceKey => write!(f, "{who} let{s} another service authenticate"),
            HazardKind::Resumption => write!(f, "{who} {is} resumed, and can sign in as before"),
            HazardKind::Issuer => write!(f, "further tokens of {who} are accepted"),
            HazardKind::Identifier => {
                write!(f, "the email address or external ID of {who} changes")
            }
            HazardKind::Approval => write!(f, "changes in {who} stop needing approval"),
            HazardKind::ServiceAccount => {
                write!(f, "{who} stop{s} being a service account, and so can approve changes")
            }
            HazardKind::Exclusion => write!(f, "{who} {is} removed or weakened"),
            HazardKind::Enforcement => write!(f, "{who} permit{s} calls that nothing grants"),
            HazardKind::LeastPrivilege => {
                write!(f, "applications that register in {who} without roles get the default role")
            }
            HazardKind::Provisioning => write!(f, "{who} stop{s} ending the access of leavers"),
            HazardKind::Readmission => write!(f, "a removed user can be created again in {who}"),
            HazardKind::Schedule => write!(f, "{who} will not run"),
            HazardKind::Disclosure => write!(f, "{who} {is} trusted with more of the policy"),
            HazardKind::Unknown => {
                write!(f, "the change puts {who} at a risk that only a newer client can describe")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_and_the_hazards_of_a_newer_node_are_not_harmless() {
        let json = r#"{"level": "new", "is_wide": false,
            "hazards": [{"kind": "new", "count": 2, "examples": ["user:kit"]}]}"#;
        let risk: Risk = serde_json::from_str(json).unwrap();

        assert_eq!(risk.level, RiskLevel::Severe);
        assert!(risk.hazards.iter().any(|it| it.to_string().contains("user:kit and 1 more")));
    }
}

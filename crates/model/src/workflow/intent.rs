//! What a proposal or a schedule meant when it was submitted. `plan` has the rules. The
//! JSON forms are stored, so they must never change.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access_rule::RuleAction;
use crate::condition::Property;
use crate::ids::{CredentialId, ObjectId, RuleId, UserGroupId};
use crate::object::Delta;

/// Stored beside a pending proposal or schedule. Work from before cluster version 3 has none.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Intent {
    /// The references in the command that matched an object.
    pub references: BTreeSet<ResolvedReference>,
    /// The objects that the command changed or depended on, except for credentials.
    pub objects: BTreeSet<ObjectId>,
    /// The changes that a scheduled command is meant to make: to the policy as it was, and then to
    /// the policy as earlier schedules would leave it. Without any list, the command runs as it was
    /// written. Any other proposed command has its difference in its proposal.
    pub differences: Vec<Vec<Delta>>,
    /// The credential that approved a schedule.
    pub approver: Option<CredentialId>,
    /// Whether the proposer may not make the change, so that its approver makes it instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_request: bool,
    /// The rule that a local limit or an amendment was meant for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<IntendedRule>,
}

/// What a rule is about. A deferred limit or amendment survives every other change of its rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IntendedRule {
    pub id: RuleId,
    pub group: UserGroupId,
    pub allow: RuleAction,
    /// The limited property, if the command has an amount.
    pub property: Option<Property>,
}

/// An ID or a name in a command, with the ID of the object that it matched.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResolvedReference {
    pub kind: BundleKind,
    pub text: Arc<str>,
    pub id: Arc<str>,
}

/// The kinds of object that a command can refer to by name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BundleKind {
    AccessGroup,
    AccessControl,
    UserGroup,
    PermissionSet,
    Role,
}

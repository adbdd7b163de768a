//! What became of a command: committed with a revision, or rejected with a reason. Both are
//! replicated.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::{Actor, Idempotency};
use crate::ids::*;
use crate::limits::{EXAMPLES_MAX, OUTCOME_BYTES_MAX};
use crate::object::Delta;

/// Declares an enum whose variants have stable identifiers.
#[macro_export]
macro_rules! codes {
    ($(#[$doc:meta])* $name:ident { $($(#[$vdoc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum $name { $($(#[$vdoc])* $variant,)* }

        impl $name {
            /// All values.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The identifier of the API.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.as_str())
            }
        }
    };
}

codes! {
    /// Why a command was refused. The error code reference explains each code.
    RejectionCode {
        /// The actor may not do this.
        Forbidden = "forbidden",
        /// The credential is unknown or revoked.
        CredentialRefused = "credential_refused",
        /// An object that the client had read has changed since.
        Conflict = "conflict",
        /// The request id is older than the outcomes that are kept.
        RequestExpired = "request_expired",
        /// The request id lies too far in the future.
        RequestAhead = "request_ahead",
        /// Another actor used this request id.
        RequestIdTaken = "request_id_taken",
        /// The cluster has been initialised.
        ClusterInitialised = "cluster_initialised",
        /// The cluster has not been initialised yet.
        ClusterUninitialised = "cluster_uninitialised",
        /// There is no such org, or the actor may not see it.
        OrgUnknown = "org_unknown",
        /// The org exists.
        OrgExists = "org_exists",
        /// No such zone.
        ZoneUnknown = "zone_unknown",
        /// The zone exists.
        ZoneExists = "zone_exists",
        /// The zone has stores or children (AG-37).
        ZoneInUse = "zone_in_use",
        /// No such concept.
        ConceptUnknown = "concept_unknown",
        /// The concept exists.
        ConceptExists = "concept_exists",
        /// The concept has stores or children (AG-37).
        ConceptInUse = "concept_in_use",
        /// A place would lie below itself (AG-37).
        TreeCycle = "tree_cycle",
        /// More than five levels (AG-37).
        TreeTooDeep = "tree_too_deep",
        /// No such store (AG-18).
        StoreUnknown = "store_unknown",
        /// The store exists.
        StoreExists = "store_exists",
        /// No such till.
        TillUnknown = "till_unknown",
        /// The till exists.
        TillExists = "till_exists",
        /// A till can't have a group of its own (AG-24).
        TillOverrideForbidden = "till_override_forbidden",
        /// An org with several stores needs a default group first (AG-26).
        DefaultGroupRequired = "default_group_required",
        /// No such resource (AG-9).
        ResourceUnknown = "resource_unknown",
        /// The resource exists.
        ResourceExists = "resource_exists",
        /// Endpoints belong to the resource.
        ResourceInUse = "resource_in_use",
        /// No such endpoint.
        EndpointUnknown = "endpoint_unknown",
        /// The endpoint exists.
        EndpointExists = "endpoint_exists",
        /// The method or path can't be read.
        EndpointInvalid = "endpoint_invalid",
        /// No such access group.
        GroupUnknown = "group_unknown",
        /// The group is inactive (AG-18).
        GroupInactive = "group_inactive",
        /// A built-in can't be edited (AG-11).
        BuiltinImmutable = "builtin_immutable",
        /// Another has this name (AG-9).
        NameTaken = "name_taken",
        /// A new object needs a name.
        NameRequired = "name_required",
        /// A text is too long or has control characters.
        TextInvalid = "text_invalid",
        /// The same key occurs twice with different values.
        KeyRepeated = "key_repeated",
        /// More rows or stores than one entry may have.
        TooMany = "too_many",
        /// The command names no object.
        NothingNamed = "nothing_named",
        /// Objects of this kind can't be suspended or removed.
        WrongKind = "wrong_kind",
        /// No such user.
        UserUnknown = "user_unknown",
        /// The last active owner of an org stays (UM-6).
        LastOwner = "last_owner",
        /// No such credential.
        CredentialUnknown = "credential_unknown",
        /// A credential with this id or this secret exists.
        CredentialExists = "credential_exists",
        /// Actors can't take their own last credential or their own last administrative right;
        /// another person must do it.
        SelfLockout = "self_lockout",
        /// The group is allocated to stores (AG-27).
        GroupAllocated = "group_allocated",
        /// The group is the org's default (AG-27).
        GroupIsDefault = "group_is_default",
        /// A cell can't be narrowed to nothing, or to endpoints that aren't its own (AG-6).
        NarrowInvalid = "narrow_invalid",
        /// A store has tills (AG-37).
        StoreInUse = "store_in_use",
        /// The id belonged to a deleted object and can't be used again.
        IdRetired = "id_retired",
        /// The changes of this entry can't be undone.
        NotUndoable = "not_undoable",
        /// No such scope in any tier (AC-11).
        ScopeUnknown = "scope_unknown",
        /// The scope, or a domain of that name, exists in some tier (AC-13).
        ScopeExists = "scope_exists",
        /// Controls, applications or endpoints name the scope.
        ScopeInUse = "scope_in_use",
        /// No such custom entity.
        EntityUnknown = "entity_unknown",
        /// No such access control.
        ControlUnknown = "control_unknown",
        /// The access control is assigned to groups (AC-9).
        ControlAssigned = "control_assigned",
        /// An access control has at least one scope, each once (AC-1).
        ControlEmpty = "control_empty",
        /// The control or group is for the other audience (AC-5, UM-24).
        AudienceMismatch = "audience_mismatch",
        /// The audience of a control or a user never changes (AC-5).
        AudienceImmutable = "audience_immutable",
        /// An access control can be assigned to groups only, not to a user (AC-2).
        DirectControlForbidden = "direct_control_forbidden",
        /// An application is never a member of a group (AC-6).
        MemberForbidden = "member_forbidden",
        /// No such user group.
        UserGroupUnknown = "user_group_unknown",
        /// The user group has members (AC-21).
        UserGroupInUse = "user_group_in_use",
        /// The user exists.
        UserExists = "user_exists",
        /// Another user has this address.
        EmailTaken = "email_taken",
        /// The text is no address.
        EmailInvalid = "email_invalid",
        /// Only an owner may do this (UM-3).
        OwnerOnly = "owner_only",
        /// An actor can only grant what they hold, at places where they hold it (UM-4).
        DelegationExceedsOwn = "delegation_exceeds_own",
        /// A permission can't be granted to a user directly (UM-7).
        DirectPermissionForbidden = "direct_permission_forbidden",
        /// An assignment needs a place; the org is one (UM-9).
        PlaceRequired = "place_required",
        /// An assignment of this kind has no place.
        PlaceForbidden = "place_forbidden",
        /// The designation is for places of another kind (UM-17).
        LevelMismatch = "level_mismatch",
        /// The catalogue does not offer this (UM-13).
        PermissionUnavailable = "permission_unavailable",
        /// No such permission set.
        SetUnknown = "set_unknown",
        /// The permission set is assigned to users (UM-22).
        SetAssigned = "set_assigned",
        /// The time limit would end before it begins, or would end ownership (UM-6).
        BoundsInvalid = "bounds_invalid",
        /// No such role.
        RoleUnknown = "role_unknown",
        /// The role exists (APP-11).
        RoleExists = "role_exists",
        /// The role is assigned.
        RoleAssigned = "role_assigned",
        /// No such privilege (APP-11).
        RightUnknown = "right_unknown",
        /// No such application.
        ApplicationUnknown = "application_unknown",
        /// The application exists.
        ApplicationExists = "application_exists",
        /// Privileges of applications never go to a user (APP-5).
        ApplicationOnlyPrivilege = "application_only_privilege",
        /// A role of users never goes to an application.
        InternalOnlyRole = "internal_only_role",
        /// Endpoint privileges are predefined (APP-6).
        EndpointPrivilegeReadonly = "endpoint_privilege_readonly",
        /// A key lasts a day to a year, or for ever (APP-19).
        KeyLifetime = "key_lifetime",
        /// The requested duration is zero, or longer than allowed.
        LifetimeInvalid = "lifetime_invalid",
        /// The platform catalogue contradicts itself, or its version isn't the next.
        CatalogueInvalid = "catalogue_invalid",
        /// This command needs a reason.
        ReasonRequired = "reason_required",
        /// In this org a second person approves each change: it is to be proposed.
        ApprovalRequired = "approval_required",
        /// There is no such proposal, or it has been approved, declined or withdrawn.
        ProposalUnknown = "proposal_unknown",
        /// The person who proposed a change can't approve or decline it.
        SelfApproval = "self_approval",
        /// Approval needs two people who can approve each other's changes; otherwise nothing could
        /// be changed any more.
        ApproversRequired = "approvers_required",
        /// No such issuer of tokens.
        IssuerUnknown = "issuer_unknown",
        /// The issuer's tokens would prove nothing, or could be confused with another issuer's.
        IssuerInvalid = "issuer_invalid",
        /// Nodes may not call this host: no operator has allowed it.
        HostNotAllowed = "host_not_allowed",
        ActionTableInvalid = "action_table_invalid",
        ApproverConflict = "approver_conflict",
        DirectoryInUse = "directory_in_use",
        DirectoryInvalid = "directory_invalid",
        DirectoryOwned = "directory_owned",
        DirectoryProtected = "directory_protected",
        DirectoryUnknown = "directory_unknown",
        ErasureAmbiguous = "erasure_ambiguous",
        ExclusionInvalid = "exclusion_invalid",
        ExclusionViolated = "exclusion_violated",
        ExternalIdTaken = "external_id_taken",
        FollowerInvalid = "follower_invalid",
        HoursInvalid = "hours_invalid",
        HoursUnknown = "hours_unknown",
        TimeZoneInvalid = "time_zone_invalid",
        IdTokenUsed = "id_token_used",
        IdempotencyKeyReused = "idempotency_key_reused",
        IdentifierRetired = "identifier_retired",
        LimitUnchanged = "limit_unchanged",
        LimitUnlinked = "limit_unlinked",
        MayAssignInvalid = "may_assign_invalid",
        ReviewClosed = "review_closed",
        ReviewExists = "review_exists",
        ReviewOpen = "review_open",
        ReviewUnknown = "review_unknown",
        RightNotHeld = "right_not_held",
        RuleExists = "rule_exists",
        RuleInvalid = "rule_invalid",
        RuleUnknown = "rule_unknown",
        ScheduleFinished = "schedule_finished",
        ScheduleNotDue = "schedule_not_due",
        ScheduleUnknown = "schedule_unknown",
        SelfReview = "self_review",
        ServiceAccountForbidden = "service_account_forbidden",
        SessionRevoked = "session_revoked",
        SignInEnded = "sign_in_ended",
        UserActive = "user_active",
        UserErased = "user_erased",
        UserNameTaken = "user_name_taken",
        VersionRequired = "version_required",
        /// A broader endpoint would permit the calls of a removed one (AG-41).
        EndpointFallback = "endpoint_fallback",
        /// A cell has neither the value that the author of an edit saw, nor the new one.
        CellConflict = "cell_conflict",
        /// A cell cannot have the requested value.
        CellInvalid = "cell_invalid",
    }
}

/// The code of a rejection. It is stored and sent as a string.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "Arc<str>", into = "Arc<str>")]
pub enum Code {
    Known(RejectionCode),
    /// A code from outside planning, or from a newer leader.
    Other(Arc<str>),
}

impl Code {
    /// The code as the API spells it.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Known(code) => code.as_str(),
            Self::Other(code) => code,
        }
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl From<RejectionCode> for Code {
    fn from(code: RejectionCode) -> Self {
        Self::Known(code)
    }
}

impl From<Arc<str>> for Code {
    fn from(text: Arc<str>) -> Self {
        let known = RejectionCode::ALL.iter().find(|code| code.as_str() == &*text);
        known.map_or(Self::Other(text), |code| Self::Known(*code))
    }
}

impl From<Code> for Arc<str> {
    fn from(code: Code) -> Self {
        code.as_str().into()
    }
}

impl PartialEq<RejectionCode> for Code {
    fn eq(&self, other: &RejectionCode) -> bool {
        *self == Self::Known(*other)
    }
}

/// The refusal of a command.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rejection {
    pub code: Code,
    /// A sentence that says what is wrong, where, and how to mend it.
    pub message: Arc<str>,
    /// At most 20 of the objects it is about.
    #[serde(default)]
    pub examples: Vec<Arc<str>>,
    /// The number of these objects in all.
    #[serde(default)]
    pub count: u64,
}

/// A text, or its beginning if it has more than so many bytes.
fn shortened(text: Arc<str>, bytes_max: usize) -> Arc<str> {
    if text.len() <= bytes_max {
        text
    } else {
        format!("{}…", &text[..text.floor_char_boundary(bytes_max)]).into()
    }
}

/// The first warnings of a change, as many as an outcome may have, and how many there are besides.
pub fn few_warnings(warnings: Vec<Arc<str>>) -> Vec<Arc<str>> {
    let (count, mut left) = (warnings.len(), OUTCOME_BYTES_MAX);
    let mut few: Vec<Arc<str>> = Vec::new();
    for warning in warnings {
        if left == 0 {
            few.push(
                format!("{} more warnings: preview the change to see them", count - few.len())
                    .into(),
            );
            break;
        }
        let warning = shortened(warning, left);
        left = left.saturating_sub(warning.len());
        few.push(warning);
    }
    few
}

impl Rejection {
    /// One without examples.
    pub fn new(code: impl Into<Code>, message: impl Into<Arc<str>>) -> Self {
        let message = shortened(message.into(), OUTCOME_BYTES_MAX);
        Self { code: code.into(), message, examples: Vec::new(), count: 0 }
    }

    /// The code as the API spells it.
    pub fn code_name(&self) -> &str {
        self.code.as_str()
    }

    /// Returns the rejection with the objects that it is about: the first 20, and their number.
    pub fn with_examples(mut self, all: impl IntoIterator<Item = impl ToString>) -> Self {
        for item in all {
            if self.examples.len() < EXAMPLES_MAX {
                self.examples.push(item.to_string().into());
            }
            self.count += 1;
        }
        self
    }

    /// Returns this rejection as an error if there are any objects to name, and `Ok` otherwise.
    pub fn if_any(self, all: impl IntoIterator<Item = impl ToString>) -> Result<(), Self> {
        let rejection = self.with_examples(all);
        if rejection.count == 0 { Ok(()) } else { Err(rejection) }
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code_name(), self.message)?;
        if !self.examples.is_empty() {
            write!(f, " ({}", self.examples.join(", "))?;
            let rest = self.count.saturating_sub(self.examples.len() as u64);
            if rest > 0 {
                write!(f, " and {rest} more")?;
            }
            f.write_str(")")?;
        }
        Ok(())
    }
}

impl std::error::Error for Rejection {}

/// The result of a command.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// In force from this revision on.
    Committed {
        /// The revision it made, or the present one if it changed nothing.
        revision: Revision,
        /// Whether anything changed.
        changed: bool,
        /// Warnings for the actor about a command that succeeded.
        #[serde(default)]
        warnings: Vec<Arc<str>>,
    },
    /// Refused; nothing has changed.
    Rejected(Rejection),
}

/// The stored result of a request. A retry gets it instead of being applied again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Recorded {
    /// Who asked.
    pub actor: Actor,
    /// When it was applied.
    pub at: Tick,
    /// What became of it.
    pub outcome: Outcome,
    /// The idempotency key of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency: Option<Box<Idempotency>>,
}

/// An accepted change as the audit log stores it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AuditRow {
    /// The revision it made.
    pub revision: Revision,
    pub at: Tick,
    /// The org it is about.
    pub org: Option<OrgCode>,
    /// Who made the change.
    pub actor: Actor,
    /// The actor in words: `user:ID`, or the label that another credential had.
    pub actor_label: Arc<str>,
    pub request_id: RequestId,
    /// The import that it is a batch of.
    pub job: Option<RequestId>,
    /// The reason that the actor gave.
    pub reason: Option<Arc<str>>,
    /// Name of the command.
    pub command: Arc<str>,
    /// The changed objects, before and after.
    pub changes: Vec<Delta>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_kept_of_each_change_is_short() {
        let long: Arc<str> = "é".repeat(OUTCOME_BYTES_MAX).into();
        let rejection = Rejection::new(RejectionCode::Conflict, long.clone());
        assert!(
            rejection.message.ends_with("é…") && rejection.message.len() <= OUTCOME_BYTES_MAX + 3
        );
        let few = few_warnings(vec!["first".into(), long.clone(), long, "last".into()]);
        assert_eq!(
            few.iter().map(|warning| warning.chars().next()).collect::<Vec<_>>(),
            [Some('f'), Some('é'), Some('2')],
            "{few:?}"
        );
        assert_eq!(
            few_warnings(vec!["first".into(), "last".into()]),
            ["first".into(), "last".into()] as [Arc<str>; 2]
        );
    }
}

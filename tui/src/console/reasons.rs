//! Short descriptions of the reason codes of decisions.

use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Reason;
use bailiwick_rpc::api::RejectionBody;

use crate::cli::rejection::examples_in_brackets;

/// Describes a reason code. Returns `None` for an unknown code, which a newer node may send.
pub fn describe(code: &str) -> Option<&'static str> {
    let reason = match DecisionReason::from_code(code)? {
        DecisionReason::ConditionFailed => return Some("a limit or condition is not met"),
        DecisionReason::ActionUnknown => return Some("unknown action"),
        DecisionReason::Access(reason) => reason,
    };

    Some(match reason {
        Reason::PermitGroup => "granted by the access group",
        Reason::PermitDefaultGroup => "granted by the default group",
        Reason::PermitOpen => "the endpoint is open to all",
        Reason::PermitOwner => "the user is an owner",
        Reason::PermitScope => "granted by a scope",
        Reason::PermitOwn => "the subject owns the instance",
        Reason::PermitSet => "granted by a permission set",
        Reason::PermitEndpointPrivilege => "granted by an endpoint privilege",
        Reason::PermitPrivilege => "granted by a privilege",
        Reason::NoAccessGroup => "no access group",
        Reason::ResourceNone => "no grant on the resource",
        Reason::NeedsRead => "Read access required",
        Reason::NeedsWrite => "Write access required",
        Reason::EndpointExcluded => "endpoint excluded from the grant",
        Reason::PathMalformed => "malformed path",
        Reason::EndpointUnknown => "unknown endpoint",
        Reason::EndpointUnmapped => "endpoint has no resource",
        Reason::OrgUnknown => "unknown organisation",
        Reason::OrgSuspended => "organisation suspended",
        Reason::StoreUnknown => "unknown store",
        Reason::StoreInactive => "store or place suspended",
        Reason::TillUnknown => "unknown till",
        Reason::TillSuspended => "till suspended",
        Reason::ScopeMissing => "required scope not granted",
        Reason::NotOwner => "not the instance's owner",
        Reason::OutOfScope => "not granted at this place",
        Reason::PermissionMissing => "no permission set grants it",
        Reason::PrivilegeMissing => "required privilege not granted",
        Reason::ForbiddenToApplications => "not available to applications",
        Reason::SubjectUnknown => "unknown user or application",
        Reason::SubjectInactive => "user or application suspended",
        Reason::KeyExpired => "application has no valid key",
        Reason::StateUnavailable => "node state missing or too stale",
        Reason::Behind => "node behind the requested revision",
        Reason::Unavailable => "leader unreachable",
        Reason::Compacted => "revision compacted",
        Reason::PlaceUnknown => "unknown place",
        Reason::ModuleUnknown => "unknown sub-module",
    })
}

/// Why a change was rejected, without the code that programs read.
pub fn refusal(body: &RejectionBody) -> String {
    format!("{}{}", body.message, examples_in_brackets(body))
}

//! Why a directory's request failed. No message names an object that is not linked to it.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ApplicationId, UserGroupId};
use bailiwick_policy::name::abbreviate;
use bailiwick_rpc::api::RejectionBody;

use super::LinkedUser;

/// Why a directory's request failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ProvisionError {
    #[error(transparent)]
    Service(#[from] Error),
    /// The object does not exist, or is not linked to the directory.
    #[error("{0}")]
    NotFound(String),
    /// An attribute has an invalid value.
    #[error("{0}")]
    Invalid(String),
    /// Another object has a value that must be unique.
    #[error("{0}")]
    Duplicate(String),
    /// The directory may not change this attribute of this user.
    #[error("{0}")]
    Protected(String),
    /// No owner of the organisation would be able to sign in.
    #[error("{0}")]
    LastOwner(String),
    #[error("other requests keep changing this user: retry")]
    Conflict,
    #[error("the change may have been applied ({0}): read the resource, and retry if needed")]
    OutcomeUnknown(String),
}

impl ProvisionError {
    pub(super) fn not_found(kind: &str, id: &str) -> Self {
        Self::NotFound(format!(
            "{kind} `{}` not found: it does not exist, or is not linked to this directory",
            abbreviate(id)
        ))
    }

    pub(super) fn duplicate(kind: &str, attribute: &str) -> Self {
        Self::Duplicate(format!(
            "another {kind} already has this {attribute}: if both are the same {kind}, have an \
             owner link the existing one with `bailiwick directory link`; otherwise choose another \
             value"
        ))
    }

    /// The value belongs to another of the directory's own users, so linking would not help.
    pub(super) fn held_by_user(
        holder: &LinkedUser,
        attribute: &str,
        directory: &ApplicationId,
    ) -> Self {
        let id = &holder.id;
        Self::Duplicate(if holder.attributes.active {
            format!(
                "user `{id}` of this directory already has this {attribute}: update `Users/{id}` \
                 instead, or choose another value"
            )
        } else {
            format!(
                "the inactive user `{id}` of this directory still has this {attribute}: to \
                 reactivate them with their earlier access, update `Users/{id}` with `active` set \
                 to true; to start without access, first delete `Users/{id}`, or have an owner run \
                 `bailiwick directory unlink {directory} --user {id}`, `bailiwick user remove {id}` \
                 and `bailiwick user readmit {id}`"
            )
        })
    }

    /// The value belongs to another of the directory's own groups.
    pub(super) fn held_by_group(id: &UserGroupId, attribute: &str) -> Self {
        Self::Duplicate(format!(
            "group `{id}` of this directory already has this {attribute}: update or delete \
             `Groups/{id}`, or choose another value"
        ))
    }

    /// Whether the request's content was refused, so that a part of it might still succeed.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self, Self::Invalid(_) | Self::Duplicate(_) | Self::Protected(_))
    }
}

impl From<RejectionBody> for ProvisionError {
    fn from(RejectionBody { code, message, .. }: RejectionBody) -> Self {
        match code.as_str() {
            "conflict" => Self::Conflict,
            "last_owner" => Self::LastOwner(message),
            "directory_protected" => Self::Protected(message),
            "user_unknown" | "user_group_unknown" => Self::NotFound(
                "a user or group of this request was deleted or unlinked: read it again".to_owned(),
            ),
            "user_name_taken" => Self::duplicate("user", "user name"),
            "email_taken" => Self::duplicate("user", "email address"),
            "external_id_taken" => Self::duplicate("user", "external ID or email address"),
            "id_retired" => Self::Duplicate(message),
            "identifier_retired" => {
                Self::Duplicate(format!("{message}, with `bailiwick user readmit VALUE`"))
            }
            "name_taken" => Self::duplicate("group", "name"),
            "credential_refused" => Error::Unauthenticated(message).into(),
            // The node makes the request ID, so these mean that its clock is wrong.
            "request_expired" | "request_ahead" => Error::Unavailable(message).into(),
            "text_invalid" | "email_invalid" | "name_required" | "directory_invalid"
            | "too_many" => Self::Invalid(message),
            // Other messages can name objects that the directory must not see.
            _ => Self::Invalid(format!(
                "the organisation's policy rejected the change with the error code `{code}`: ask \
                 an owner to check the directory and its linked groups"
            )),
        }
    }
}

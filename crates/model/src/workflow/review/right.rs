//! Identifies one of a user's rights in a review.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::limits::NAME_CHARS_MAX;
use crate::name::abbreviate;

/// A right of a user, written `KIND:ID`. All assignments of one permission set are one right.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RightKey {
    pub kind: RightKind,
    pub id: Arc<str>,
}

/// The kinds of rights. They are revoked in this order, because a user must lose the permission
/// sets that are reserved for admins before ceasing to be one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RightKind {
    PermissionSet,
    UserGroup,
    Role,
    /// Being an admin or an owner.
    UserType,
}

impl RightKind {
    const ALL: [Self; 4] = [Self::PermissionSet, Self::UserGroup, Self::Role, Self::UserType];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::PermissionSet => "permission-set",
            Self::UserGroup => "user-group",
            Self::Role => "role",
            Self::UserType => "user-type",
        }
    }
}

impl fmt::Display for RightKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind.as_str(), self.id)
    }
}

impl FromStr for RightKey {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let key = text.split_once(':').and_then(|(kind, id)| {
            let kind = RightKind::ALL.into_iter().find(|it| it.as_str() == kind)?;
            let is_valid = (1..=NAME_CHARS_MAX).contains(&id.chars().count())
                && !id.chars().any(char::is_control);
            is_valid.then(|| Self { kind, id: id.into() })
        });
        key.ok_or_else(|| {
            format!(
                "invalid right `{}`: expected `permission-set:ID`, `user-group:ID`, `role:ID`, \
                 `user-type:admin` or `user-type:owner`",
                abbreviate(text)
            )
        })
    }
}

impl TryFrom<String> for RightKey {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<RightKey> for String {
    fn from(key: RightKey) -> Self {
        key.to_string()
    }
}

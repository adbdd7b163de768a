//! Directories: external systems, such as Entra ID or Okta, that provision users and user groups.
//!
//! A directory is an application with a [`Directory`] attachment, so it has an application's keys,
//! suspension and removal. A [`Link`] attachment hands some fields of a user or a user group over
//! to one directory. The JSON forms of both are stored, so they must never change.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{ApplicationId, ExternalId, UserGroupId, UserId};
use crate::limits::NAME_CHARS_MAX;
use crate::mutation::EntryKind;
use crate::name::{BadName, Name};
use crate::object::{Profile, User};
use crate::place::Place;

/// The settings of a directory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Directory {
    /// The places of the users that the directory creates. Sorted, and never empty.
    pub places: Vec<Place>,
}

/// Ties a user or a user group to a directory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Link {
    pub directory: ApplicationId,
    /// A user's name in the directory, where it is unique ignoring case. Groups have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_name: Option<Arc<str>>,
    /// The directory's own ID for the object. For a user it also works as an external ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_id: Option<ExternalId>,
    /// The directory sent no display name, so the user's name is derived from other attributes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub name_derived: bool,
    /// The directory has deactivated the user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deactivated: bool,
    /// An administrator has suspended the user. Planning maintains this flag.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// See [`DirectoryUser::active_unassigned`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub active_unassigned: bool,
    /// See [`DirectoryUser::email_secondary`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub email_secondary: bool,
}

/// The attributes of a user that a directory owns.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DirectoryUser {
    pub user_name: Arc<str>,
    pub external_id: Option<ExternalId>,
    pub display_name: Option<Name>,
    pub email: Option<Arc<str>>,
    pub profile: Profile,
    /// The directory's flag. The user may be suspended locally although it is set.
    pub active: bool,
    /// The directory has removed its `active` attribute. No decision reads this.
    #[serde(default)]
    pub active_unassigned: bool,
    /// The directory has marked the email address as not primary. No decision reads this.
    #[serde(default)]
    pub email_secondary: bool,
}

/// The attributes of a user group that a directory owns, apart from its members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DirectoryGroup {
    pub name: Name,
    pub external_id: Option<ExternalId>,
}

/// One atomic change by the directory whose key submits it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Provision {
    /// Creates a standard employee at the directory's places.
    CreateUser { id: UserId, user: Box<DirectoryUser> },
    /// Replaces a user's attributes. It is rejected as a conflict unless they equal `before`.
    EditUser { id: UserId, before: Box<DirectoryUser>, user: Box<DirectoryUser> },
    /// Removes a user, and revokes their credentials.
    RemoveUser { id: UserId },
    /// Creates a group without any access. Its ID is derived from its name.
    CreateGroup { group: DirectoryGroup, members: Vec<UserId> },
    /// Changes a group's attributes, if they are given, and its members.
    EditGroup {
        id: UserGroupId,
        group: Option<DirectoryGroup>,
        add: Vec<UserId>,
        remove: Vec<UserId>,
    },
    /// Removes a group. One that also has members of other origin, or that an exclusion names, only
    /// loses the directory's members and its link.
    RemoveGroup { id: UserGroupId },
}

impl Link {
    /// A link without any attributes.
    pub fn new(directory: ApplicationId) -> Self {
        Self {
            directory,
            user_name: None,
            external_id: None,
            name_derived: false,
            deactivated: false,
            suspended: false,
            active_unassigned: false,
            email_secondary: false,
        }
    }

    /// Whether the linked user is active: neither side has blocked them.
    pub fn is_active(&self) -> bool {
        !self.deactivated && !self.suspended
    }

    /// Whether two links differ at most in the local suspension.
    pub fn has_same_attributes(&self, other: &Self) -> bool {
        *self == Self { suspended: self.suspended, ..other.clone() }
    }
}

impl DirectoryUser {
    pub fn of(user: &User, link: &Link) -> Self {
        Self::from_linked(user, link)
    }

    /// Reads the attributes of a linked user.
    pub fn from_linked(user: &User, link: &Link) -> Self {
        Self {
            user_name: link.user_name.clone().unwrap_or_default(),
            external_id: link.external_id.clone(),
            display_name: (!link.name_derived).then(|| user.name.clone()),
            email: user.more().email.clone(),
            profile: user.more().profile.clone(),
            active: !link.deactivated,
            active_unassigned: link.active_unassigned,
            email_secondary: link.email_secondary,
        }
    }

    /// The user's name: the display name, else the first and last names, else the user name.
    pub fn name(&self) -> Result<Name, BadName> {
        if let Some(name) = &self.display_name {
            return Ok(name.clone());
        }
        let parts = [&self.profile.first, &self.profile.last];
        let full = parts.into_iter().filter_map(Option::as_deref).collect::<Vec<_>>().join(" ");
        let text = if full.trim().is_empty() { &*self.user_name } else { &full };
        text.chars().take(NAME_CHARS_MAX).collect::<String>().trim().parse()
    }
}

impl Provision {
    /// The name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::CreateUser { .. } => "provision user create",
            Self::EditUser { .. } => "provision user edit",
            Self::RemoveUser { .. } => "provision user remove",
            Self::CreateGroup { .. } => EntryKind::ProvisionGroupCreate.name(),
            Self::EditGroup { .. } => EntryKind::ProvisionGroupEdit.name(),
            Self::RemoveGroup { .. } => EntryKind::ProvisionGroupRemove.name(),
        }
    }

    /// Whether the change only takes access away.
    pub fn revokes(&self) -> bool {
        match self {
            Self::RemoveUser { .. } | Self::RemoveGroup { .. } => true,
            Self::EditUser { before, user, .. } => before.active && !user.active,
            Self::EditGroup { group, add, .. } => group.is_none() && add.is_empty(),
            Self::CreateUser { .. } | Self::CreateGroup { .. } => false,
        }
    }
}

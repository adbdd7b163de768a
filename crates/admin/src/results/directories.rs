//! Directories, and the links of users and user groups to them.

use std::sync::Arc;

use bailiwick_policy::directory::{Directory, Link};
use bailiwick_policy::report::directories::{
    MANAGED_GROUP_FIELDS, MANAGED_USER_FIELDS, managed_fields,
};
use bailiwick_rpc::api::{DirectoriesReply, DirectoryRow};
use bailiwick_rpc::call::Skipped;
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Timestamp;

/// What makes an application a directory.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectorySettings {
    /// The places of the users that the directory creates.
    pub places: Vec<String>,
}

/// The link of a user or a user group to the directory that manages it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectoryLink {
    /// The directory's ID.
    pub directory: String,
    /// A user's name in the directory. It is null for a user group.
    pub user_name: Option<Arc<str>>,
    /// The directory's own ID for the user or the user group.
    pub external_id: Option<String>,
    /// The fields that only the directory can change.
    pub managed_fields: Vec<String>,
    /// Whether the directory has deactivated the user.
    pub deactivated: bool,
    /// Whether an administrator has suspended the user, which the directory cannot reverse.
    pub suspended: bool,
}

/// The directories of an organisation.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectoryReport {
    pub directories: Vec<DirectoryStatus>,
    /// The base URL to enter at a provider. It is null unless the node has a `public_url`.
    pub scim_url: Option<String>,
    /// The nodes that did not answer, whose requests are missing from `last_request_at`.
    pub silent: Vec<u64>,
    pub revision: u64,
}

/// A directory, with what is linked to it and when it last synchronised.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectoryStatus {
    pub id: String,
    pub name: String,
    /// False if the directory is suspended.
    pub active: bool,
    /// The places of the users that the directory creates.
    pub places: Vec<String>,
    pub linked_users: u64,
    /// The linked users whom the directory has deactivated.
    pub deactivated_users: u64,
    pub linked_groups: u64,
    /// The valid keys, newest first.
    pub keys: Vec<DirectoryKey>,
    /// The fields of linked users that only the directory can change.
    pub managed_user_fields: Vec<String>,
    /// The same for linked user groups.
    pub managed_group_fields: Vec<String>,
    /// The later of `last_change_at` and `last_request_at`.
    pub last_sync_at: Option<Timestamp>,
    /// The time of the directory's latest change that the audit log still holds.
    pub last_change_at: Option<Timestamp>,
    pub last_change_revision: Option<u64>,
    /// The time of the latest request that any node has received since it started.
    pub last_request_at: Option<Timestamp>,
    /// What the nodes skipped in the latest requests since they started, newest first.
    pub skipped: Vec<SkippedPart>,
}

/// A part of a directory's request that was skipped, such as an unknown member of a group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SkippedPart {
    pub at: Timestamp,
    pub message: String,
}

/// A valid key of a directory.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectoryKey {
    /// The ID of the key's credential.
    pub key: String,
    /// When the key expires. It is null if the key never does.
    pub until: Option<Timestamp>,
}

fn texts(values: &[impl ToString]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}

impl From<&Directory> for DirectorySettings {
    fn from(directory: &Directory) -> Self {
        Self { places: texts(&directory.places) }
    }
}

impl From<&Link> for DirectoryLink {
    fn from(link: &Link) -> Self {
        Self {
            directory: link.directory.to_string(),
            user_name: link.user_name.clone(),
            external_id: link.external_id.as_ref().map(ToString::to_string),
            managed_fields: texts(managed_fields(link)),
            deactivated: link.deactivated,
            suspended: link.suspended,
        }
    }
}

impl DirectoryReport {
    pub fn with_skipped(mut self, all: Vec<Skipped>) -> Self {
        for Skipped { directory, at, message, .. } in all {
            if let Some(status) = self.directories.iter_mut().find(|it| it.id == directory.as_str())
            {
                status.skipped.push(SkippedPart { at: Timestamp(at), message });
            }
        }
        self
    }
}

impl From<&DirectoriesReply> for DirectoryReport {
    fn from(reply: &DirectoriesReply) -> Self {
        Self {
            directories: reply.directories.iter().map(Into::into).collect(),
            scim_url: reply.scim_url.clone(),
            silent: reply.silent.clone(),
            revision: reply.revision.0,
        }
    }
}

impl From<&DirectoryRow> for DirectoryStatus {
    fn from(row: &DirectoryRow) -> Self {
        let summary = &row.summary;
        let keys = summary.keys.iter();
        Self {
            id: summary.id.to_string(),
            name: summary.name.to_string(),
            active: summary.active,
            places: texts(&summary.places),
            linked_users: summary.linked_users,
            deactivated_users: summary.deactivated_users,
            linked_groups: summary.linked_groups,
            keys: keys
                .map(|key| DirectoryKey {
                    key: key.id.to_string(),
                    until: key.until.map(Timestamp),
                })
                .collect(),
            managed_user_fields: texts(MANAGED_USER_FIELDS),
            managed_group_fields: texts(MANAGED_GROUP_FIELDS),
            last_sync_at: row.last_sync().map(Timestamp),
            last_change_at: row.last_change.map(|(_, at)| Timestamp(at)),
            last_change_revision: row.last_change.map(|(revision, _)| revision.0),
            last_request_at: row.last_request.map(Timestamp),
            skipped: Vec::new(),
        }
    }
}

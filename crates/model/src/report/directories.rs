//! The summary of a directory that provisions users.

use serde::{Deserialize, Serialize};

use crate::ids::{ApplicationId, CredentialId, Tick};
use crate::name::Name;
use crate::place::Place;

/// A directory at one revision.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DirectorySummary {
    pub id: ApplicationId,
    pub name: Name,
    /// False if the directory is suspended.
    pub active: bool,
    /// The places of the users that the directory creates.
    pub places: Vec<Place>,
    pub linked_users: u64,
    /// The linked users whom the directory has deactivated.
    pub deactivated_users: u64,
    pub linked_groups: u64,
    /// The valid keys, newest first.
    pub keys: Vec<DirectoryKey>,
}

/// A valid key of a directory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DirectoryKey {
    pub id: CredentialId,
    /// When the key expires, if it does.
    pub until: Option<Tick>,
}

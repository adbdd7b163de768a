//! The messages of the read `directories`.

use bailiwick_model::ids::{OrgCode, Revision, Tick};
use bailiwick_model::report::directories::DirectorySummary;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the read `directories`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DirectoriesRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    pub at: At,
}

/// The directories of an organisation.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DirectoriesReply {
    /// In order of their IDs.
    pub directories: Vec<DirectoryRow>,
    /// The base URL of the SCIM API, if the node has a public URL.
    pub scim_url: Option<String>,
    /// The nodes that did not report their last requests.
    pub silent: Vec<u64>,
    pub revision: Revision,
    pub staleness_ms: u64,
}

/// A directory, and when it last synchronised.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DirectoryRow {
    pub summary: DirectorySummary,
    /// The directory's latest change that the audit log still holds.
    #[serde(default)]
    pub last_change: Option<(Revision, Tick)>,
    /// The latest request that any node has received since it started. A report about a past
    /// revision has none.
    #[serde(default)]
    pub last_request: Option<Tick>,
}

impl DirectoryRow {
    /// When the directory was last known to be in contact.
    pub fn last_sync(&self) -> Option<Tick> {
        self.last_request.max(self.last_change.map(|(_, at)| at))
    }
}

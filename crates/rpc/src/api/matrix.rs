//! The messages of the read `matrix`.

use bailiwick_model::ids::{OrgCode, Revision};
use bailiwick_model::report::matrix::query::MatrixQuery;
use bailiwick_model::report::matrix::window::MatrixWindow;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for a window of a permission matrix.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixRequest {
    /// The organisation. Defaults to the caller's own.
    pub org: Option<OrgCode>,
    /// The matrix, its filters and the window.
    pub query: MatrixQuery,
    /// The state to read.
    pub at: At,
    /// An earlier revision to compare with.
    pub compare_with: Option<Revision>,
}

/// A window of a permission matrix.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixReply {
    /// The headings and cells that the caller may see.
    pub window: MatrixWindow,
    /// The revision that the window shows.
    pub revision: Revision,
    /// How stale the node's state may be, in milliseconds.
    pub staleness_ms: u64,
    /// The [key](crate::cluster_id::ClusterId::key) of the cluster that counts that revision.
    pub cluster: String,
}

//! Errors as results.

use serde::Serialize;

/// An operation that failed.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "outcome", rename = "error")]
pub struct Failure {
    /// A stable identifier, for programs.
    pub code: String,
    pub message: String,
}

//! An event in the history of one object.

use serde::{Deserialize, Serialize};

use crate::ids::Revision;

/// A change in the relation of another object to the one whose history is read.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HistoryEvent {
    /// The audit log entry.
    pub revision: Revision,
    /// The other object, such as `user:kit`.
    pub subject: String,
    /// `added`, `removed`, `changed` or `expired`.
    pub action: String,
    /// The user group through which a user got or lost a permission set.
    pub through: Option<String>,
    /// The event as a sentence.
    pub text: String,
}

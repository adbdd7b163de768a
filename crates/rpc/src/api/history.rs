//! The messages of `Reports::revision_at`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::revision_at`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RevisionAtRequest {}

/// The revision that was current at a time.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RevisionAtReply {}

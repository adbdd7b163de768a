//! The messages of `Reports::denials`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::denials`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsRequest {}

/// Recently denied requests that the caller may see, with their revisions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsReply {}

//! The messages of `Reports::abilities`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::abilities`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbilitiesRequest {}

/// What the caller may change and assign.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbilitiesReply {}

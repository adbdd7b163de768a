//! The messages of `Reports::rights`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::rights`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RightsRequest {}

/// The rights of one subject, with where, through what and until when.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RightsReply {}

//! The messages of `Reports::holders`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::holders`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldersRequest {}

/// Everyone who may do something within a place, with where, through what and until when.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldersReply {}

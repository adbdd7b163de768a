//! The messages of `Reports::overview`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::overview`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OverviewRequest {}

/// An organisation's key figures.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OverviewReply {}

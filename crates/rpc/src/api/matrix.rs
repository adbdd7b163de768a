//! The messages of `Reports::matrix`.

use serde::{Deserialize, Serialize};

/// A request for `Reports::matrix`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixRequest {}

/// A window of a permission matrix.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixReply {}

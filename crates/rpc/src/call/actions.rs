//! Requests for the actions of subjects and user groups.
//!
//! The replies have rules only on request. Otherwise every entry is a row of an action table.

use std::ops::Not;

use bailiwick_model::ids::OrgCode;
use serde::{Deserialize, Serialize};

use crate::api::At;

/// Reads the rows of action tables that each user group gives to its members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionMatrixRequest {
    pub org: Option<OrgCode>,
    pub at: At,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub with_rules: bool,
}

/// Lists the rows of action tables that a subject can use, anywhere or at a place. An empty subject
/// is the caller.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionsRequest {
    pub org: Option<OrgCode>,
    pub subject: String,
    pub place: Option<String>,
    pub at: At,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub with_rules: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub with_may_assign: bool,
}

impl ActionMatrixRequest {
    /// Creates the request.
    pub fn new(org: Option<OrgCode>, at: At) -> Self {
        Self { org, at, with_rules: false }
    }

    /// Also requests the rules of each group.
    #[must_use]
    pub fn with_rules(self) -> Self {
        Self { with_rules: true, ..self }
    }
}

impl ActionsRequest {
    /// Creates the request.
    pub fn new(org: Option<OrgCode>, subject: String, place: Option<String>, at: At) -> Self {
        Self { org, subject, place, at, with_rules: false, with_may_assign: false }
    }

    /// Also requests the user groups that the subject may assign.
    #[must_use]
    pub fn with_may_assign(self) -> Self {
        Self { with_may_assign: true, ..self }
    }

    /// Also requests the rules that the subject holds.
    #[must_use]
    pub fn with_rules(self) -> Self {
        Self { with_rules: true, ..self }
    }
}

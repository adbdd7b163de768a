//! The messages of the read `rights`.

use bailiwick_model::ids::OrgCode;
use bailiwick_model::report::rights::Rights;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the read `rights`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RightsRequest {
    /// The organisation; `None` means the caller's own.
    pub org: Option<OrgCode>,
    /// `user:ID`, `application:ID`, `store:CODE` or `till:STORE/TILL`.
    pub subject: String,
    pub at: At,
}

/// The rights of one subject, with where, through what and until when.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RightsReply {
    pub rights: Rights,
    pub staleness_ms: u64,
}

//! The messages of the read `time_zones`.

use bailiwick_model::ids::{OrgCode, UserId};
use bailiwick_model::place::Place;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the time zones of the stores at some places, or else at some users' own places, or
/// else of all stores.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TimeZonesRequest {
    pub org: Option<OrgCode>,
    pub places: Vec<Place>,
    pub users: Vec<UserId>,
    pub at: At,
}

/// The time zones of the stores concerned.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TimeZonesReply {
    /// The valid names that the stores have.
    pub zones: Vec<String>,
    /// Whether the answer depends on stores that the caller may not see. `zones` is then empty.
    pub is_hidden: bool,
}

//! The messages of the read `abilities`.

use bailiwick_model::report::abilities::Abilities;
use serde::{Deserialize, Serialize};

/// A request for the abilities of the caller, in the state of the node that answers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbilitiesRequest {}

/// What the caller may change and assign.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AbilitiesReply {
    pub abilities: Abilities,
}

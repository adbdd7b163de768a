//! The action tables of cluster version 2, as `bailiwick-client` exposes them. These types are
//! frozen.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::action_table::Condition;
use crate::ids::ScopeId;

/// The action table of an entity.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActionTable {
    /// The resource property that names the creator of an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator_property: Option<Arc<str>>,
    /// The rows. The first one that matches applies.
    pub rows: Vec<ActionRow>,
}

/// The scopes that an action requires.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActionRow {
    /// The action's name in requests.
    pub action: Arc<str>,
    /// Limits the row to some requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Condition>,
    /// Any one of these scopes is sufficient.
    pub scopes: Vec<ScopeId>,
}

impl ActionTable {
    /// The first row for an action whose condition, if any, is met.
    pub fn row_for(&self, action: &str, is_met: impl Fn(&Condition) -> bool) -> Option<&ActionRow> {
        self.rows.iter().find(|row| *row.action == *action && row.when.as_ref().is_none_or(&is_met))
    }

    /// The scopes of all rows, with repetitions.
    pub fn scopes(&self) -> impl Iterator<Item = &ScopeId> {
        self.rows.iter().flat_map(|row| &row.scopes)
    }
}

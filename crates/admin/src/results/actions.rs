//! The rows of action tables and the rules that subjects and user groups have.

use bailiwick_policy::report::actions::ActionRight;
use bailiwick_rpc::call::ActionMatrixReply;
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Validity;

/// The actions that user groups give to their members.
#[derive(Serialize, JsonSchema)]
pub struct GroupActionReport {
    pub rows: Vec<GroupAction>,
    pub revision: u64,
}

/// A row of an action table, or a rule, that a user group has.
#[derive(Serialize, JsonSchema)]
pub struct GroupAction {
    pub group: String,
    pub group_name: String,
    #[serde(flatten)]
    pub right: ConditionalAction,
}

/// A row of an action table, or a rule, that someone has.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConditionalAction {
    pub entity: String,
    pub action: String,
    /// The row's number in its table, from 1. It is 0 for a rule.
    pub row: usize,
    /// The tests, joined with `and`. Empty if there are none.
    pub conditions: String,
    pub own_only: bool,
    /// For a rule, the places are split at its exceptions.
    pub places: Vec<String>,
    /// The ID of the rule. Omitted for a row.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    #[serde(flatten)]
    pub validity: Validity,
}

impl From<&ActionRight> for ConditionalAction {
    fn from(right: &ActionRight) -> Self {
        Self {
            entity: right.entity.to_string(),
            action: right.action.to_string(),
            row: right.row,
            conditions: right.conditions.clone(),
            own_only: right.own_only,
            places: right.places.iter().map(ToString::to_string).collect(),
            rule: right.written_rule().map(ToString::to_string),
            validity: right.bounds.into(),
        }
    }
}

impl From<&ActionMatrixReply> for GroupActionReport {
    fn from(reply: &ActionMatrixReply) -> Self {
        let rows = reply.matrix.groups.iter().flat_map(|group| {
            group.rights.iter().map(|right| GroupAction {
                group: group.id.clone(),
                group_name: group.name.clone(),
                right: right.into(),
            })
        });
        Self { rows: rows.collect(), revision: reply.revision.0 }
    }
}

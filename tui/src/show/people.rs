//! Formats scopes, users, applications and their bundles for people and scripts.

use bailiwick_admin::results::object::ProposalRecord;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::Proposal;
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::{Bounds, Place};
use serde_json::{Map, Value, json};

use super::word;
use crate::time::moment;

/// Who proposed a change.
pub fn proposer(proposal: &Proposal) -> String {
    ProposalRecord::from(proposal).proposed_by
}

/// What a set grants, by sub-module.
pub fn module_grants(grants: &[ModuleGrant]) -> Vec<Value> {
    grants
        .iter()
        .map(|grant| json!({"module": grant.module, "actions": grant.actions.to_string()}))
        .collect()
}

/// A value with the places at which it holds and the moments between which it is in force.
pub fn placed(value: Value, places: &[Place], bounds: Bounds) -> Value {
    let mut value = bounded(value, bounds);
    if let Value::Object(fields) = &mut value {
        fields.insert("places".to_owned(), json!(places));
    }
    value
}

/// A value with the moments between which it is in force, if it has any.
pub fn bounded(mut value: Value, bounds: Bounds) -> Value {
    if let Value::Object(fields) = &mut value {
        let mut put = |name: &str, at: Option<Tick>| {
            if let Some(at) = at {
                fields.insert(name.to_owned(), json!(moment(at)));
            }
        };
        put("from", bounds.not_before);
        put("until", bounds.not_after);
    }
    value
}

/// Describes an assignment or a grant in one phrase: `membercare-explore at zone:north until 2026-12-31T00:00:00Z`.
pub fn phrase(fields: &Map<String, Value>) -> Option<String> {
    const NAMED: [&str; 8] = ["key", "scope", "control", "set", "role", "group", "user", "module"];
    let name = NAMED.iter().find_map(|field| fields.get(*field))?;
    let mut text = word(name);
    let mut add = |before: &str, field: &str| {
        let value = fields.get(field).map(word).filter(|value| !value.is_empty());
        if let Some(value) = value {
            text.push_str(&format!("{before}{value}"));
        }
    };
    add(" ", "actions");
    add(" · ", "name");
    add(" at ", "places");
    add(" from ", "from");
    add(" until ", "until");
    Some(text)
}

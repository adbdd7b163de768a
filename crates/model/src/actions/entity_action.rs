//! The standard actions on entities, and the scopes that permit them.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::ScopeId;
use crate::name::abbreviate;
use crate::platform::ScopeLevel;
use crate::scopes;
use crate::state::{OrgState, State};

/// The actions on an entity whose action table has no rows: the name, the action of the check, and
/// whether it is about a single instance. `view` must not become the check's `view`, which opens a
/// navigation node even without a scope (AC-14).
pub const STANDARD_ACTIONS: [(&str, EntityAction, bool); 9] = [
    ("read", EntityAction::Read, true),
    ("view", EntityAction::Read, true),
    ("list", EntityAction::Read, false),
    ("create", EntityAction::Create, false),
    ("write", EntityAction::Manage, true),
    ("update", EntityAction::Manage, true),
    ("edit", EntityAction::Manage, true),
    ("delete", EntityAction::Manage, true),
    ("manage", EntityAction::Manage, true),
];

/// What is done to an entity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntityAction {
    /// Seeing its navigation node (AC-14).
    View,
    /// Reading instances.
    Read,
    /// Creating an instance.
    Create,
    /// Changing instances.
    Manage,
}

impl fmt::Display for EntityAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::View => "view",
            Self::Read => "read",
            Self::Create => "create",
            Self::Manage => "manage",
        })
    }
}

impl std::str::FromStr for EntityAction {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim().to_ascii_lowercase().as_str() {
            "view" => Ok(Self::View),
            "read" => Ok(Self::Read),
            "create" => Ok(Self::Create),
            "manage" => Ok(Self::Manage),
            _other => Err(format!(
                "invalid entity action `{}`: expected view, read, create or manage",
                abbreviate(text)
            )),
        }
    }
}

/// Returns the scopes of which any permits an action on an entity, custom or the platform's.
pub fn scopes_of_entity(
    state: &State,
    org: &OrgState,
    entity: &str,
    action: EntityAction,
) -> Vec<ScopeId> {
    let levels = match action {
        EntityAction::View | EntityAction::Read => [ScopeLevel::Read, ScopeLevel::ReadOwn],
        EntityAction::Create | EntityAction::Manage => [ScopeLevel::Manage, ScopeLevel::ManageOwn],
    };
    if let Some((entity, _)) = org.entities.get_key_value(entity) {
        return levels.iter().filter_map(|level| scopes::generated(entity, *level)).collect();
    }
    let of_entity = state
        .platform
        .scopes
        .iter()
        .filter(|scope| scope.entity.as_str() == entity && levels.contains(&scope.level));
    of_entity.map(|scope| scope.id.clone()).collect()
}

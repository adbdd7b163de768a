//! The author of a change, by name.

use std::sync::Arc;

use crate::command::Actor;
use crate::ids::{OrgCode, UserId};
use crate::object::CredentialKind;
use crate::state::State;

/// The person or program that made a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Who {
    /// The present name of a user, and `user:ID` for one who was removed. For other actors, the
    /// label that their credential had.
    pub name: Arc<str>,
    /// The user's id, if the actor is a user.
    pub user: Option<UserId>,
}

/// Returns who made a change, by the actor and the label in the audit log.
pub fn who(state: &State, actor: &Actor, label: &Arc<str>) -> Who {
    let credential = match actor {
        Actor::Credential(id) => state.credentials.get(id),
        Actor::System => None,
    };
    let Some((org, id)) = credential.and_then(|credential| holder(&credential.kind)) else {
        return Who { name: label.clone(), user: None };
    };
    let user = state.orgs.get(org).and_then(|org| org.users.get(id));
    Who {
        name: user.map_or_else(|| format!("user:{id}").into(), |user| user.name.as_str().into()),
        user: Some(id.clone()),
    }
}

pub fn holder(kind: &CredentialKind) -> Option<(&OrgCode, &UserId)> {
    match kind {
        CredentialKind::User { org, user } | CredentialKind::Invitation { org, user } => {
            Some((org, user))
        }
        CredentialKind::Operator
        | CredentialKind::EnforcementPoint { .. }
        | CredentialKind::Application { .. } => None,
    }
}

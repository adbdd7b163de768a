//! Forces the removal of endpoints whose calls a broader endpoint would then permit (AG-41).
//!
//! `Apply` and `Revert` have no field for that. A forced one starts with a change that restates one
//! of the endpoints that it removes. Every release plans such a change as nothing, so a proposal or
//! a schedule can store it at any cluster version.

use super::Mutation;
use crate::command::Command;
use crate::ids::{EndpointId, ObjectId};
use crate::object::{Delta, Object};

impl Command {
    /// If `force` is set, lets a policy file or an undo remove any endpoint.
    #[must_use]
    pub fn with_force(mut self, force: bool) -> Self {
        if force
            && let Self::Apply { changes, .. } | Self::Revert { changes, .. } = &mut self
            && let Some(removal) = changes.iter().find(|it| is_endpoint(it) && it.after.is_none())
        {
            let endpoint = removal.before.clone();
            changes.insert(0, Delta { before: endpoint.clone(), after: endpoint });
        }
        self
    }
}

impl Mutation {
    /// Whether the sender has forced the removal of an endpoint.
    pub fn forces_removal_of(&self, endpoint: &EndpointId) -> bool {
        match self {
            Self::Basic(Command::Remove { target: ObjectId::Endpoint(_, id), force }) => {
                *force && id == endpoint
            }
            Self::Apply { changes, .. } | Self::Revert { changes, .. } => {
                changes.first().is_some_and(|it| is_endpoint(it) && it.before == it.after)
            }
            Self::Compound { parts, .. } => parts.iter().any(|it| it.forces_removal_of(endpoint)),
            _other => false,
        }
    }
}

fn is_endpoint(change: &Delta) -> bool {
    matches!(change.before, Some(Object::Endpoint(_)))
}

//! Changes that derive users' assignments from existing ones: those at another place, of another
//! user, or of another bundle (UM-39 to UM-41).

use serde::{Deserialize, Serialize};

use crate::command::{Command, Reference, UserRow};
use crate::ids::{OrgCode, UserId};
use crate::mutation::Mutation;
use crate::place::Place;

/// Proposals and schedules store the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Reassignment {
    /// Moves users to another place, with the permission sets that they have there.
    Move { users: Vec<UserId>, from: Place, to: Place },
    /// Creates a user with the assignments of another.
    Copy { row: Box<UserRow>, like: UserId },
    /// Gives the holders of one bundle another one instead. No `users` means every holder,
    /// including user groups and applications.
    Transfer { kind: Transferable, from: Reference, to: Reference, users: Vec<UserId> },
}

/// The kinds of bundle that a user can hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Transferable {
    PermissionSet,
    UserGroup,
    Role,
}

impl Reassignment {
    /// See [`Command::name`].
    pub fn name(&self) -> &'static str {
        match self {
            Self::Move { .. } => "user move",
            Self::Copy { .. } => "user create",
            Self::Transfer { kind: Transferable::PermissionSet, .. } => "permission-set transfer",
            Self::Transfer { kind: Transferable::UserGroup, .. } => "user-group transfer",
            Self::Transfer { kind: Transferable::Role, .. } => "role transfer",
        }
    }

    /// The command that a client sends.
    pub fn into_command(self, org: OrgCode) -> Command {
        Mutation::Reassign { org, request: self }.into_command()
    }
}

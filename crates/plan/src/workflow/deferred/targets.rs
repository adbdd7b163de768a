//! The objects that a deferred command is about. They are read from the command, because a schedule
//! keeps nothing else once it has finished.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleCommand};
use bailiwick_model::command::Command;
use bailiwick_model::hours::{Hours, HoursCommand};
use bailiwick_model::ids::{ObjectId, StoreCode, UserId};
use bailiwick_model::intent::BundleKind;
use bailiwick_model::local_limits::copies;
use bailiwick_model::matrix_cells::Column;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::Delta;
use bailiwick_model::reassignment::Reassignment;
use bailiwick_model::state::{OrgState, State};

use super::references;
use crate::endpoint_id;

/// The objects that a mutation creates, changes or removes by name. An object whose ID is derived
/// from its name is left out until it exists.
pub fn targets(state: &State, org: &OrgState, mutation: &Mutation) -> BTreeSet<ObjectId> {
    Finder { state, org }.of_mutation(mutation).into_iter().collect()
}

struct Finder<'a> {
    state: &'a State,
    org: &'a OrgState,
}

impl Finder<'_> {
    fn of_mutation(&self, mutation: &Mutation) -> Vec<ObjectId> {
        match mutation {
            Mutation::Basic(command) | Mutation::Expiring { command, .. } => {
                self.of_command(command)
            }
            Mutation::Apply { changes, .. } => {
                changes.iter().filter_map(Delta::id).map(ObjectId::subject).collect()
            }
            Mutation::Compound { parts, edits, .. } => {
                let of_parts = parts.iter().flat_map(|part| self.of_mutation(part));
                of_parts.chain(edits.iter().map(|edit| edit.target().clone())).collect()
            }
            Mutation::SetUsersActive { users, .. } => self.users(users),
            Mutation::AssignGroupSets { request, .. } => {
                self.bundle(BundleKind::UserGroup, &request.group.0)
            }
            Mutation::Widen { org, request } => self.of_command(&request.assignment(org)),
            Mutation::Reassign { request, .. } => self.of_reassignment(request),
            Mutation::Rule { org, id, request: RuleCommand::Limit(_) } => {
                let general = copies::general_rule(self.org, id, self.state.clock);
                vec![AccessRule::object_id(org, general.as_ref().map_or(id, |rule| &rule.id))]
            }
            Mutation::Rule { org, id, .. } => vec![AccessRule::object_id(org, id)],
            Mutation::Hours { org, place, request } => {
                let date = match request {
                    HoursCommand::Set(opening) => opening.date(),
                    HoursCommand::Remove { date } => *date,
                };
                vec![Hours::object_id(org, place, date), place.id(org)]
            }
            Mutation::PlaceMembers { request, .. } => {
                let group = self.bundle(BundleKind::UserGroup, &request.group.0);
                [group, self.users(&request.users)].concat()
            }
            Mutation::MayAssign { request, .. } => {
                self.bundle(BundleKind::UserGroup, &request.group.0)
            }
            Mutation::EndTrial { request, .. } => match &request.stores {
                Some(stores) => self.stores(stores),
                // The group stands for all the stores that try it.
                None => self.bundle(BundleKind::AccessGroup, &request.group.0),
            },
            Mutation::EditCells { org, request } => {
                let columns = request.columns.iter().flat_map(|edit| self.column(&edit.column));
                let scopes = request.scopes.iter().cloned();
                columns.chain(scopes.map(|id| ObjectId::Scope(org.clone(), id))).collect()
            }
            // These cannot be scheduled.
            Mutation::Revert { .. }
            | Mutation::Propose { .. }
            | Mutation::Provision { .. }
            | Mutation::SignIn { .. }
            | Mutation::EraseUser { .. }
            | Mutation::ReadmitUser { .. }
            | Mutation::Schedule { .. }
            | Mutation::CancelSchedule { .. }
            | Mutation::RunSchedule { .. }
            | Mutation::FailSchedule { .. }
            | Mutation::Review { .. }
            | Mutation::RecordReview { .. }
            | Mutation::SetAuditRetention { .. }
            | Mutation::PruneAudit { .. } => Vec::new(),
        }
    }

    fn of_reassignment(&self, request: &Reassignment) -> Vec<ObjectId> {
        match request {
            Reassignment::Copy { row, .. } => self.users([&row.id]),
            // The bundle stands for all of its holders.
            Reassignment::Transfer { kind, from, users, .. } if users.is_empty() => {
                self.bundle(references::kind_of(*kind), &from.0)
            }
            Reassignment::Move { users, .. } | Reassignment::Transfer { users, .. } => {
                self.users(users)
            }
        }
    }

    /// New commands are variants of `Mutation`, so the last arm cannot miss one.
    fn of_command(&self, command: &Command) -> Vec<ObjectId> {
        let org = || self.org.org.org.clone();
        match command {
            Command::Suspend { target }
            | Command::Resume { target }
            | Command::Remove { target, .. } => vec![target.clone()],
            Command::EditOrg { .. } | Command::SetDefault { .. } => vec![ObjectId::Org(org())],
            Command::EditSettings { .. }
            | Command::PutIssuer { .. }
            | Command::RemoveIssuer { .. } => vec![ObjectId::Settings(org())],

            Command::PutZones { rows, .. } => {
                rows.iter().map(|row| ObjectId::Zone(org(), row.code.clone())).collect()
            }
            Command::PutConcepts { rows, .. } => {
                rows.iter().map(|row| ObjectId::Concept(org(), row.code.clone())).collect()
            }
            Command::PutStores { rows, .. } => self.stores(rows.iter().map(|row| &row.code)),
            Command::PutAllocations { rows, .. } => self.stores(rows.iter().map(|row| &row.store)),
            Command::SetStoresActive { stores, .. } | Command::Allocate { stores, .. } => {
                self.stores(stores)
            }
            Command::PutTills { rows, .. } => {
                let tills = rows.iter();
                tills
                    .map(|row| ObjectId::Till(org(), row.store.clone(), row.code.clone()))
                    .collect()
            }
            Command::MoveTill { store, till, to, .. } => {
                Vec::from([store, to].map(|at| ObjectId::Till(org(), at.clone(), till.clone())))
            }

            Command::CreateResource { id, .. } => vec![ObjectId::Resource(org(), id.clone())],
            Command::CreateScope { id, .. } => vec![ObjectId::Scope(org(), id.clone())],
            Command::CreateEntity { id, .. } => vec![ObjectId::Entity(org(), id.clone())],
            Command::CreateRole { id, .. } => vec![ObjectId::Role(org(), id.clone())],
            Command::PutEndpoints { rows, .. } => {
                let ids = rows.iter().filter_map(|row| endpoint_id(&row.method, &row.path).ok());
                ids.map(|(id, _)| ObjectId::Endpoint(org(), id)).collect()
            }

            Command::PutUsers { rows, .. } => self.users(rows.iter().map(|row| &row.id)),
            Command::AssignSets { user, .. } | Command::AssignUserRoles { user, .. } => {
                self.users([user])
            }
            Command::AssignMembers { group, users, .. } => {
                [self.bundle(BundleKind::UserGroup, &group.0), self.users(users)].concat()
            }
            Command::RegisterApplication { id: application, .. }
            | Command::EditApplication { application, .. }
            | Command::AssignRoles { application, .. } => {
                vec![ObjectId::Application(org(), application.clone())]
            }
            other => match edited_bundle(other) {
                Some((kind, reference)) => self.bundle(kind, &reference),
                None => Vec::new(),
            },
        }
    }

    fn column(&self, column: &Column) -> Vec<ObjectId> {
        match (column.object(&self.org.org.org), references::of_column(column)) {
            (None, Some((kind, name))) => self.bundle(kind, &name),
            (id, _) => Vec::from_iter(id),
        }
    }

    fn users<'u>(&self, users: impl IntoIterator<Item = &'u UserId>) -> Vec<ObjectId> {
        let org = &self.org.org.org;
        users.into_iter().map(|user| ObjectId::User(org.clone(), user.clone())).collect()
    }

    fn stores<'s>(&self, stores: impl IntoIterator<Item = &'s StoreCode>) -> Vec<ObjectId> {
        let org = &self.org.org.org;
        stores.into_iter().map(|store| ObjectId::Store(org.clone(), store.clone())).collect()
    }

    fn bundle(&self, kind: BundleKind, reference: &Arc<str>) -> Vec<ObjectId> {
        let org = self.org.org.org.clone();
        let Some(id) = references::find(self.state, self.org, kind, reference) else {
            return Vec::new();
        };
        Vec::from_iter(match kind {
            BundleKind::AccessGroup => id.parse().ok().map(|id| ObjectId::Group(org, id)),
            BundleKind::AccessControl => id.parse().ok().map(|id| ObjectId::Control(org, id)),
            BundleKind::UserGroup => id.parse().ok().map(|id| ObjectId::UserGroup(org, id)),
            BundleKind::PermissionSet => id.parse().ok().map(|id| ObjectId::Set(org, id)),
            BundleKind::Role => id.parse().ok().map(|id| ObjectId::Role(org, id)),
        })
    }
}

/// The ID or name of the bundle that a command creates or edits.
fn edited_bundle(command: &Command) -> Option<(BundleKind, Arc<str>)> {
    Some(match command {
        Command::CreateGroup { name, .. } => (BundleKind::AccessGroup, name.as_str().into()),
        Command::CreateControl { name, .. } => (BundleKind::AccessControl, name.as_str().into()),
        Command::CreateUserGroup { name, .. } => (BundleKind::UserGroup, name.as_str().into()),
        Command::CreateSet { name, .. } => (BundleKind::PermissionSet, name.as_str().into()),
        Command::EditGroup { group, .. }
        | Command::DeactivateGroup { group, .. }
        | Command::ReactivateGroup { group, .. } => (BundleKind::AccessGroup, group.0.clone()),
        Command::EditControl { control, .. } => (BundleKind::AccessControl, control.0.clone()),
        Command::EditUserGroup { group, .. } | Command::AssignControls { group, .. } => {
            (BundleKind::UserGroup, group.0.clone())
        }
        Command::EditSet { set, .. } => (BundleKind::PermissionSet, set.0.clone()),
        Command::EditRole { role, .. } => (BundleKind::Role, role.0.clone()),
        _other => return None,
    })
}

//! Classifies the deferred commands that take access away, and those that would give it back.

use std::borrow::Cow;
use std::sync::Arc;

use bailiwick_model::access_rule::RuleCommand;
use bailiwick_model::command::{Assign, Command, Reference, Verb};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::intent::{BundleKind, Intent};
use bailiwick_model::matrix_cells::{Column, ColumnEdit};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::schedule::Schedule;
use bailiwick_model::state::{OrgState, State};

use super::references;

/// Whether a mutation can only take access away, and can be undone. Removing an object does not
/// count: that is permanent for a user, and can widen access for an endpoint or a place. Nor does
/// taking a set or a control from a group, whose required rights depend on what the run changes.
pub(crate) fn only_revokes(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Compound { parts, edits, .. } => {
            edits.is_empty() && parts.iter().all(only_revokes)
        }
        Mutation::Basic(Command::Suspend { .. }) => true,
        Mutation::Basic(Command::SetStoresActive { active, .. })
        | Mutation::SetUsersActive { active, .. } => !active,
        Mutation::Basic(
            Command::AssignMembers { verb, .. }
            | Command::AssignSets { verb, .. }
            | Command::AssignUserRoles { verb, .. }
            | Command::AssignRoles { verb, .. },
        ) => *verb == Verb::Remove,
        Mutation::MayAssign { request, .. } => request.verb == Verb::Remove,
        Mutation::PlaceMembers { request, .. } => request.change.verb() == Verb::Remove,
        Mutation::Rule { request, .. } => matches!(request, RuleCommand::Remove),
        Mutation::EditCells { request, .. } => {
            request.scopes.is_empty() && request.columns.iter().all(only_unassigns)
        }
        _other => false,
    }
}

fn only_unassigns(ColumnEdit { column, cells }: &ColumnEdit) -> bool {
    matches!(column, Column::User(_) | Column::Application(_))
        && cells.iter().all(|cell| !cell.value.is_granted())
}

/// If a schedule removes a user, the same schedule with their suspension instead. That ends the
/// same access, and can be undone.
pub(crate) fn as_suspension(schedule: &Schedule) -> Option<Schedule> {
    let Command::Remove { target: target @ ObjectId::User(..), .. } = &*schedule.command else {
        return None;
    };
    let command = Arc::new(Command::Suspend { target: target.clone() });
    Some(Schedule { command, ..schedule.clone() })
}

/// Drops from a revocation what has been removed since it was scheduled, so that the rest runs.
pub(super) struct Survivors<'a> {
    pub(super) state: &'a State,
    pub(super) org: &'a OrgState,
    pub(super) intent: &'a Intent,
}

impl Survivors<'_> {
    /// `None` if nothing is left to revoke.
    pub(super) fn of(&self, revocation: &Mutation) -> Option<Mutation> {
        let mut rest = revocation.clone();
        let is_any_left = match &mut rest {
            Mutation::Compound { parts, .. } => {
                *parts = parts.iter().filter_map(|part| self.of(part)).collect();
                !parts.is_empty()
            }
            Mutation::Basic(command) => self.reduce(command),
            Mutation::SetUsersActive { users, .. } => {
                keep(users, |user| self.org.users.contains_key(user))
            }
            Mutation::PlaceMembers { request, .. } => {
                self.exists(BundleKind::UserGroup, &request.group)
                    && keep(&mut request.users, |user| self.org.users.contains_key(user))
            }
            Mutation::MayAssign { request, .. } => {
                self.exists(BundleKind::UserGroup, &request.group)
                    && keep(&mut request.targets, |it| self.exists(BundleKind::UserGroup, it))
            }
            Mutation::EditCells { request, .. } => keep(&mut request.columns, |edit| {
                edit.column.find(&self.state.platform, self.org).is_some()
            }),
            Mutation::Rule { id, .. } => self.org.rules.get(id.as_str()).is_some(),
            _other => true,
        };
        is_any_left.then_some(rest)
    }

    /// Returns whether anything is left of the command.
    fn reduce(&self, command: &mut Command) -> bool {
        let org = self.org;
        match command {
            Command::Suspend { target } => self.state.get(target).is_some(),
            Command::SetStoresActive { stores, .. } => {
                keep(stores, |store| org.stores.contains_key(store))
            }
            Command::AssignMembers { group, users, .. } => {
                self.exists(BundleKind::UserGroup, group)
                    && keep(users, |user| org.users.contains_key(user))
            }
            Command::AssignSets { user, sets, .. } => {
                org.users.contains_key(&*user) && self.reduce_all(BundleKind::PermissionSet, sets)
            }
            Command::AssignUserRoles { user, roles, .. } => {
                org.users.contains_key(&*user) && self.reduce_all(BundleKind::Role, roles)
            }
            Command::AssignRoles { application, roles, .. } => {
                org.applications.contains_key(&*application)
                    && self.reduce_all(BundleKind::Role, roles)
            }
            _other => true,
        }
    }

    /// A removal without places applies everywhere, so one that loses its last place is dropped.
    fn reduce_all(&self, kind: BundleKind, all: &mut Vec<Assign>) -> bool {
        all.retain_mut(|Assign { bundle, places, .. }| {
            self.exists(kind, bundle)
                && (places.is_empty() || keep(places, |place| place.is_known(self.org)))
        });
        !all.is_empty()
    }

    /// A bundle that was only renamed still exists, and must not be skipped silently.
    fn exists(&self, kind: BundleKind, Reference(text): &Reference) -> bool {
        let mut resolved = self.intent.references.iter();
        let id = resolved.find(|it| it.kind == kind && it.text == *text).map_or(text, |it| &it.id);
        references::find(self.state, self.org, kind, id).is_some()
    }
}

/// Keeps the items that exist, and returns whether there are any.
fn keep<T>(items: &mut Vec<T>, exists: impl Fn(&T) -> bool) -> bool {
    items.retain(exists);
    !items.is_empty()
}

/// The users whom a mutation suspends when it takes effect, even if they are suspended already.
/// A scheduled suspension counts only in that case: otherwise it starts a leave, whose end is
/// usually scheduled too.
pub(super) fn suspended(state: &State, mutation: &Mutation) -> Vec<ObjectId> {
    match mutation {
        Mutation::Compound { parts, .. } => {
            parts.iter().flat_map(|part| suspended(state, part)).collect()
        }
        Mutation::Basic(Command::Approve { .. }) => match state.effective_mutation(mutation) {
            Cow::Owned(approved) => suspended(state, &approved),
            Cow::Borrowed(_) => Vec::new(),
        },
        Mutation::RunSchedule { org, id } => {
            let found = state.orgs.get(org).and_then(|org| org.records.schedule(*id));
            let Some((_, schedule)) = found else { return Vec::new() };

            let mut all = suspended(state, &Mutation::from(&*schedule.command));
            all.retain(|id| matches!(state.get(id), Some(Object::User(user)) if !user.active));
            all
        }
        other => {
            other.suspended().into_iter().filter(|id| matches!(id, ObjectId::User(..))).collect()
        }
    }
}

/// The users whom a pending proposal or schedule would resume.
pub fn pending_resumptions(org: &OrgState) -> Vec<ObjectId> {
    super::Pending::all(org).flat_map(|work| resumed_users(&work.mutation())).collect()
}

/// The users whom a deferred mutation would resume.
pub(super) fn resumed_users(mutation: &Mutation) -> Vec<ObjectId> {
    match mutation {
        Mutation::Schedule { scheduled, .. } => resumed_users(&scheduled.mutation),
        Mutation::Compound { parts, .. } => parts.iter().flat_map(resumed_users).collect(),
        Mutation::Basic(Command::Resume { target: target @ ObjectId::User(..) }) => {
            vec![target.clone()]
        }
        Mutation::SetUsersActive { org, users, active: true, .. } => {
            users.iter().map(|user| ObjectId::User(org.clone(), user.clone())).collect()
        }
        Mutation::Apply { changes, .. } | Mutation::Revert { changes, .. } => {
            changes.iter().filter(|change| resumes_user(change)).filter_map(Delta::id).collect()
        }
        _other => Vec::new(),
    }
}

fn resumes_user(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => !old.active && new.active,
        _other => false,
    }
}

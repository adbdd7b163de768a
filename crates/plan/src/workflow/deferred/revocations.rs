//! Classifies the deferred commands that take access away, and those that would give it back.

use std::borrow::Cow;

use bailiwick_model::access_rule::RuleCommand;
use bailiwick_model::command::{Command, Verb};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::state::State;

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
        _other => false,
    }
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

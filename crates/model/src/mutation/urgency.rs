//! How long a mutation is accepted while a disk fills up. Whether an edit takes access away or adds
//! data depends on the value that it replaces, so this refines [`Operation::urgency`] by the state.
//!
//! [`Operation::urgency`]: super::Operation::urgency

use super::Mutation;
use super::Urgency::{self, Growth, Ordinary, Urgent};
use crate::action_table::Table;
use crate::command::{Command, Verb};
use crate::follower::Follower;
use crate::ids::{ModuleId, ObjectId, RuleId};
use crate::matrix_cells::{ColumnEdit, EditCells};
use crate::object::{AttachmentEdit, AttachmentValue, Delta, Object};
use crate::permission::{Actions, ModuleGrant};
use crate::sign_in::SignInCommand;
use crate::state::{OrgState, SET, State};

impl State {
    /// The urgency of a mutation on this state. A revocation is urgent even if it needs approval.
    pub fn urgency(&self, mutation: &Mutation) -> Urgency {
        match of_mutation(self, &self.effective_mutation(mutation)) {
            Urgent => Urgent,
            Growth | Ordinary => of_mutation(self, mutation),
        }
    }

    /// Whether a mutation takes access away, or gives it in an emergency, and so must not wait for
    /// previews. A sign-in is urgent only on a full disk.
    pub fn is_revocation(&self, mutation: &Mutation) -> bool {
        if let Mutation::SignIn { request, .. } = mutation {
            return matches!(request, SignInCommand::End { .. });
        }
        self.urgency(mutation) == Urgent
    }
}

fn of_mutation(state: &State, mutation: &Mutation) -> Urgency {
    let operation = mutation.operation();
    let Some(org) = operation.org.and_then(|code| state.orgs.get(code)) else {
        return operation.urgency;
    };

    let refined = match mutation {
        Mutation::Compound { parts, edits, .. } => {
            let of_parts = parts.iter().map(|part| of_mutation(state, part));
            of_parts.chain(edits.iter().map(|edit| of_edit(org, edit))).min()
        }
        Mutation::Apply { changes, .. } | Mutation::Revert { changes, .. } => {
            changes.iter().map(|change| of_change(org, change)).min()
        }
        Mutation::Basic(command) => shrinks_bundle(org, command).then_some(Urgent),
        Mutation::Rule { id, .. } => Some(of_rule(org, id)),
        Mutation::EditCells { request, .. } => shrinks_cells(state, org, request).then_some(Urgent),
        Mutation::Propose { .. }
        | Mutation::Expiring { .. }
        | Mutation::Provision { .. }
        | Mutation::SetUsersActive { .. }
        | Mutation::SignIn { .. }
        | Mutation::EraseUser { .. }
        | Mutation::ReadmitUser { .. }
        | Mutation::AssignGroupSets { .. }
        | Mutation::Widen { .. }
        | Mutation::Reassign { .. }
        | Mutation::Hours { .. }
        | Mutation::PlaceMembers { .. }
        | Mutation::MayAssign { .. }
        | Mutation::EndTrial { .. }
        | Mutation::Schedule { .. }
        | Mutation::CancelSchedule { .. }
        | Mutation::RunSchedule { .. }
        | Mutation::FailSchedule { .. }
        | Mutation::Review { .. }
        | Mutation::RecordReview { .. }
        | Mutation::SetAuditRetention { .. }
        | Mutation::PruneAudit { .. } => None,
    };
    operation.urgency.max(refined.unwrap_or(Growth))
}

/// Whether a command takes rights out of an access control, a role or a permission set.
fn shrinks_bundle(org: &OrgState, command: &Command) -> bool {
    match command {
        Command::EditControl { verb, .. } | Command::EditRole { verb, .. } => *verb == Verb::Remove,
        Command::EditSet { set, grants, .. } => {
            let by_name = || org.sets.get(&**org.named(SET, &set.0)?);
            let Some(set) = org.sets.get(&*set.0).or_else(by_name) else { return false };
            !grants.is_empty() && grants.iter().all(|grant| is_granted(&set.grants, grant))
        }
        _other => false,
    }
}

/// Whether edits of cells create nothing, and grant nothing that the cells lack.
fn shrinks_cells(state: &State, org: &OrgState, request: &EditCells) -> bool {
    let shrinks = |ColumnEdit { column, cells }: &ColumnEdit| {
        column.find(&state.platform, org).is_some_and(|holder| {
            cells.iter().all(|cell| holder.value(&cell.row).contains(cell.value))
        })
    };
    request.scopes.is_empty() && request.columns.iter().all(shrinks)
}

fn is_granted(present: &[ModuleGrant], grant: &ModuleGrant) -> bool {
    let held = present.iter().find(|it| it.module == grant.module);
    held.map_or(Actions::empty(), |it| it.actions).contains(grant.actions)
}

/// A change of an undo or a policy file counts like the edit that would make it.
fn of_change(org: &OrgState, change: &Delta) -> Urgency {
    match (&change.before, &change.after) {
        (_, Some(Object::Attachment(it))) => of_value(org, &it.target, &it.value),
        (_, Some(Object::Rule(rule))) => of_rule(org, &rule.id),
        (_, Some(Object::Hours(hours))) => urgent_if(hours.opening.is_closed(), Growth),
        (Some(Object::User(old)), Some(Object::User(new))) => {
            urgent_if(old.active && !new.active, Growth)
        }
        (Some(Object::Attachment(_) | Object::Rule(_) | Object::User(_)), None) => Urgent,
        _other => Growth,
    }
}

/// Replacing a rule adds no object, and is how a limit is lowered.
fn of_rule(org: &OrgState, id: &RuleId) -> Urgency {
    urgent_if(org.rules.get(id.as_str()).is_some(), Growth)
}

/// Removing an attachment or one of its entries is urgent, like removing an object.
fn of_edit(org: &OrgState, edit: &AttachmentEdit) -> Urgency {
    match edit {
        AttachmentEdit::Set { target, value } => of_value(org, target, value),
        AttachmentEdit::Clear { .. } | AttachmentEdit::Exclusion { exclusion: None, .. } => Urgent,
        // An exclusion takes nothing from those who violate it.
        AttachmentEdit::Exclusion { exclusion: Some(_), .. } => Growth,
        AttachmentEdit::Module { id, offered, .. } => {
            urgent_if(is_offered(org, id, *offered), Growth)
        }
        AttachmentEdit::Labels { edits, .. } => {
            urgent_if(edits.values().all(Option::is_none), Growth)
        }
        AttachmentEdit::Issuer { options, .. } => urgent_if(options.only_restricts(), Ordinary),
    }
}

fn of_value(org: &OrgState, target: &ObjectId, new: &AttachmentValue) -> Urgency {
    let old = org.attachments.get(target, new.kind()).map(|attachment| &attachment.value);
    if old == Some(new) {
        return Urgent;
    }

    match (new, old) {
        (AttachmentValue::ActionTable(new), Some(AttachmentValue::ActionTable(old))) => {
            urgent_if(is_no_larger(new, old), Growth)
        }
        (AttachmentValue::Follower(new), Some(AttachmentValue::Follower(old))) => {
            urgent_if(is_no_wider(org, new, old), Ordinary)
        }
        (AttachmentValue::PermissionSets(new), Some(AttachmentValue::PermissionSets(old))) => {
            urgent_if(new.iter().all(|grant| old.contains(grant)), Growth)
        }
        (AttachmentValue::TemporaryPlaces(new), Some(AttachmentValue::TemporaryPlaces(old))) => {
            urgent_if(new.iter().all(|place| old.contains(place)), Growth)
        }
        (
            AttachmentValue::PlacedMemberships(new),
            Some(AttachmentValue::PlacedMemberships(old)),
        ) => urgent_if(new.is_subset(old), Growth),
        (AttachmentValue::MayAssign(new), Some(AttachmentValue::MayAssign(old))) => {
            urgent_if(new.is_subset(old), Growth)
        }
        (AttachmentValue::Modules(new), _) => {
            urgent_if(new.iter().all(|(id, offered)| is_offered(org, id, *offered)), Growth)
        }
        (AttachmentValue::FollowerKey(key), _) if key.retired => Urgent,
        // Like replacing a rule, this is how an amount is lowered.
        (AttachmentValue::Limits(_), _) => Urgent,
        // A service account cannot approve.
        (AttachmentValue::ServiceAccount, _) => Urgent,
        (
            AttachmentValue::ExternalId(_)
            | AttachmentValue::Directory(_)
            | AttachmentValue::Link(_)
            | AttachmentValue::IssuerOptions(_),
            Some(_),
        ) => Ordinary,
        (
            AttachmentValue::ExternalId(_)
            | AttachmentValue::Directory(_)
            | AttachmentValue::Link(_)
            | AttachmentValue::IssuerOptions(_)
            | AttachmentValue::ActionTable(_)
            | AttachmentValue::Follower(_)
            | AttachmentValue::FollowerKey(_)
            | AttachmentValue::PermissionSets(_)
            | AttachmentValue::TemporaryPlaces(_)
            | AttachmentValue::PlacedMemberships(_)
            | AttachmentValue::MayAssign(_)
            | AttachmentValue::SearchRight
            | AttachmentValue::SignIn(_)
            | AttachmentValue::Labels(_)
            | AttachmentValue::Exclusions(_)
            | AttachmentValue::Author(_)
            | AttachmentValue::Intent(_)
            | AttachmentValue::ProviderSessions(_),
            _,
        ) => Growth,
    }
}

fn urgent_if(takes_away: bool, otherwise: Urgency) -> Urgency {
    if takes_away { Urgent } else { otherwise }
}

fn is_offered(org: &OrgState, module: &ModuleId, actions: Actions) -> bool {
    org.custom_modules().get(module).copied().unwrap_or(Actions::empty()).contains(actions)
}

/// Tests are not counted, because a further test only takes access away.
fn is_no_larger(new: &Table, old: &Table) -> bool {
    new.rows.len() <= old.rows.len() && new.scopes().count() <= old.scopes().count()
}

fn is_no_wider(org: &OrgState, new: &Follower, old: &Follower) -> bool {
    let Follower { place, offline_seconds, enforcement_points, org_wide_users, emails } = new;
    old.place.covers(org, place)
        && *offline_seconds <= old.offline_seconds
        && enforcement_points.is_subset(&old.enforcement_points)
        && (old.org_wide_users || !org_wide_users)
        && (old.emails || !emails)
}

//! The references in a deferred command. A name can pass to another object before the command takes
//! effect, and its author's authority must not follow it.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::RuleCommand;
use bailiwick_model::ceiling::Ceiling;
use bailiwick_model::command::{Assign, Command, GroupRef, Reference};
use bailiwick_model::intent::{BundleKind, IntendedRule, Intent, ResolvedReference};
use bailiwick_model::local_limits::{LimitCommand, copies};
use bailiwick_model::matrix_cells::{self, Column};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::abbreviate;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::reassignment::{Reassignment, Transferable};
use bailiwick_model::state::{OrgState, State};

use super::Pending;
use crate::access::controls;
use crate::staff::{roles, sets, user_groups};

type References = BTreeSet<(BundleKind, Arc<str>)>;

/// Resolves the references of a mutation. One that matches nothing is left out.
pub(super) fn resolve(state: &State, mutation: &Mutation) -> BTreeSet<ResolvedReference> {
    let Some(org) = mutation.operation().org.and_then(|org| state.orgs.get(org)) else {
        return BTreeSet::new();
    };
    let resolved = |(kind, text): (BundleKind, Arc<str>)| {
        Some(ResolvedReference { kind, id: find(state, org, kind, &text)?, text })
    };
    of_mutation(mutation).into_iter().filter_map(resolved).collect()
}

/// The rule that a local limit or an amendment is meant for, if the mutation is one.
pub(super) fn intended_rule(state: &State, mutation: &Mutation) -> Option<IntendedRule> {
    let (rule, has_amount) = match mutation {
        Mutation::Schedule { scheduled, .. } => return intended_rule(state, &scheduled.mutation),
        Mutation::Rule { org, id, request: RuleCommand::Limit(command) } => {
            let rule = copies::general_rule(state.orgs.get(org)?, id, state.clock)?;
            (rule, matches!(command, LimitCommand::Set(_)))
        }
        Mutation::Rule { org, id, request: RuleCommand::Amend(amendment) } => {
            (state.orgs.get(org)?.written_rule(id)?, amendment.up_to.is_some())
        }
        _other => return None,
    };

    let ceiling = Ceiling::of(&rule.terms.tests).filter(|_| has_amount);
    Some(IntendedRule {
        id: rule.id.clone(),
        group: rule.terms.group.clone(),
        allow: rule.terms.allow.clone(),
        property: ceiling.map(|ceiling| ceiling.property),
    })
}

/// Rejects a mutation if a reference matches another object than it did. Planning reports one that
/// no longer matches any.
pub(super) fn check_unchanged(
    state: &State,
    mutation: &Mutation,
    intent: &Intent,
) -> Result<(), Rejection> {
    if let Some(rule) = intended_rule(state, mutation)
        && intent.rule.as_ref() != Some(&rule)
    {
        let message = format!(
            "rule `{}` has another user group, action or limited property than when the change was \
             submitted: submit it again",
            rule.id
        );
        return Err(Rejection::new(RejectionCode::Conflict, message));
    }

    let current = resolve(state, mutation);
    let Some(moved) = current.difference(&intent.references).next() else { return Ok(()) };

    let message = format!(
        "`{}` now refers to another object than when the change was submitted: submit it again",
        abbreviate(&moved.text)
    );
    Err(Rejection::new(RejectionCode::Conflict, message))
}

/// Whether a reference of pending work matches its object before a change, but not after it.
pub(super) fn is_any_lost(work: Pending<'_>, before: &State, after: &State) -> bool {
    let id = work.id();
    let matches = |state: &State, reference: &ResolvedReference| {
        let org = id.org().and_then(|org| state.orgs.get(org));
        let found = org.and_then(|org| find(state, org, reference.kind, &reference.text));
        found.as_ref() == Some(&reference.id)
    };

    let mut references = work.intent(before).into_iter().flat_map(|intent| &intent.references);
    references.any(|reference| matches(before, reference) && !matches(after, reference))
}

/// Resolves the ID or name of a bundle to its ID.
pub(super) fn find(
    state: &State,
    org: &OrgState,
    kind: BundleKind,
    text: &Arc<str>,
) -> Option<Arc<str>> {
    let reference = &Reference(text.clone());
    Some(match kind {
        BundleKind::AccessGroup => org.group(text)?.id.clone().into(),
        BundleKind::AccessControl => controls::find(state, org, reference).ok()?.into(),
        BundleKind::UserGroup => user_groups::find(org, reference).ok()?.id.clone().into(),
        BundleKind::PermissionSet => sets::find(state, org, reference).ok()?.into(),
        BundleKind::Role => roles::find(&state.platform, org, reference).ok()?.id().clone().into(),
    })
}

fn of_mutation(mutation: &Mutation) -> References {
    match mutation {
        Mutation::Basic(command) | Mutation::Expiring { command, .. } => of_command(command),
        Mutation::Compound { parts, .. } => parts.iter().flat_map(of_mutation).collect(),
        Mutation::Propose { proposed: nested, .. }
        | Mutation::Schedule { scheduled: nested, .. } => of_mutation(&nested.mutation),
        Mutation::AssignGroupSets { request, .. } => {
            &one(BundleKind::UserGroup, &request.group)
                | &assigned(BundleKind::PermissionSet, &request.sets)
        }
        Mutation::Rule { request, .. } => match request {
            RuleCommand::Set(terms) | RuleCommand::Create(terms) => user_groups([&terms.group]),
            RuleCommand::Edit(edit) => user_groups(&edit.group),
            RuleCommand::Amend(amendment) => user_groups(&amendment.edit.group),
            RuleCommand::Remove | RuleCommand::Limit(_) => References::new(),
        },
        Mutation::PlaceMembers { request, .. } => user_groups([&request.group]),
        Mutation::MayAssign { request, .. } => {
            user_groups(request.targets.iter().chain([&request.group]))
        }
        Mutation::EndTrial { request, .. } => access_groups([&request.group]),
        Mutation::EditCells { request, .. } => {
            request.columns.iter().filter_map(|edit| of_column(&edit.column)).collect()
        }
        Mutation::Widen { org, request } => of_command(&request.assignment(org)),
        Mutation::Reassign { request: Reassignment::Transfer { kind, from, to, .. }, .. } => {
            let kind = kind_of(*kind);
            &one(kind, from) | &one(kind, to)
        }
        Mutation::Reassign {
            request: Reassignment::Move { .. } | Reassignment::Copy { .. },
            ..
        }
        | Mutation::Hours { .. }
        | Mutation::Apply { .. }
        | Mutation::Revert { .. }
        | Mutation::Provision { .. }
        | Mutation::SetUsersActive { .. }
        | Mutation::SignIn { .. }
        | Mutation::EraseUser { .. }
        | Mutation::ReadmitUser { .. }
        | Mutation::CancelSchedule { .. }
        | Mutation::RunSchedule { .. }
        | Mutation::FailSchedule { .. }
        | Mutation::Review { .. }
        | Mutation::RecordReview { .. }
        | Mutation::SetAuditRetention { .. }
        | Mutation::PruneAudit { .. } => References::new(),
    }
}

/// New commands are variants of `Mutation`, so the last arm cannot miss a new reference.
fn of_command(command: &Command) -> References {
    use BundleKind::{AccessControl, PermissionSet, Role, UserGroup};
    match command {
        Command::SetDefault { group, .. } | Command::Allocate { group, .. } => access_groups(group),
        Command::EditGroup { group, .. }
        | Command::DeactivateGroup { group, .. }
        | Command::ReactivateGroup { group, .. }
        | Command::BreakGlass { group, .. } => access_groups([group]),
        Command::PutAllocations { rows, .. } => {
            access_groups(rows.iter().flat_map(|row| row.group.iter().chain(row.trial.value())))
        }
        Command::EditApplication { group, .. } => access_groups(group.value()),
        Command::RegisterApplication { group, roles, .. } => {
            &access_groups(group) | &assigned(Role, roles.as_deref().unwrap_or_default())
        }
        Command::EditControl { control, .. } => one(AccessControl, control),
        Command::EditUserGroup { group, .. } | Command::AssignMembers { group, .. } => {
            one(UserGroup, group)
        }
        Command::AssignControls { group, controls, .. } => {
            &one(UserGroup, group) | &assigned(AccessControl, controls)
        }
        Command::CreateSet { clone_of: Some(set), .. } | Command::EditSet { set, .. } => {
            one(PermissionSet, set)
        }
        Command::AssignSets { sets, .. } => assigned(PermissionSet, sets),
        Command::EditRole { role, .. } => one(Role, role),
        Command::AssignUserRoles { roles, .. } | Command::AssignRoles { roles, .. } => {
            assigned(Role, roles)
        }
        _only_ids => References::new(),
    }
}

/// The ID or name of a column's bundle. Users and applications are not bundles.
pub(super) fn of_column(column: &Column) -> Option<(BundleKind, Arc<str>)> {
    use matrix_cells::BundleKind::{Control, Group, Role, Set};
    let kind = match column {
        Column::Group(_) | Column::New(Group, _) => BundleKind::AccessGroup,
        Column::Set(_) | Column::New(Set, _) => BundleKind::PermissionSet,
        Column::Control(_) | Column::New(Control, _) => BundleKind::AccessControl,
        Column::Role(_) | Column::New(Role, _) => BundleKind::Role,
        Column::UserGroup(_) => BundleKind::UserGroup,
        Column::User(_) | Column::Application(_) => return None,
    };
    Some((kind, column.as_str().into()))
}

pub(super) fn kind_of(kind: Transferable) -> BundleKind {
    match kind {
        Transferable::PermissionSet => BundleKind::PermissionSet,
        Transferable::UserGroup => BundleKind::UserGroup,
        Transferable::Role => BundleKind::Role,
    }
}

fn one(kind: BundleKind, reference: &Reference) -> References {
    References::from([(kind, reference.0.clone())])
}

fn assigned(kind: BundleKind, all: &[Assign]) -> References {
    all.iter().map(|assign| (kind, assign.bundle.0.clone())).collect()
}

fn access_groups<'a>(all: impl IntoIterator<Item = &'a GroupRef>) -> References {
    all.into_iter().map(|group| (BundleKind::AccessGroup, group.0.clone())).collect()
}

fn user_groups<'a>(all: impl IntoIterator<Item = &'a Reference>) -> References {
    all.into_iter().map(|group| (BundleKind::UserGroup, group.0.clone())).collect()
}

//! Requests: proposals of changes that their proposers may not make.
//!
//! A request is not planned when it is submitted, so that its proposer learns nothing from it. It
//! carries no authority: its approver makes the change, or proposes it where two people must agree.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::access_rule::{AccessRule, RuleCommand, RuleEdit};
use bailiwick_model::command::{Command, PutMode, UserRow, Verb};
use bailiwick_model::hours::{Hours, HoursCommand};
use bailiwick_model::ids::{OrgCode, UserId};
use bailiwick_model::intent::Intent;
use bailiwick_model::limits::REQUEST_BYTES_MAX;
use bailiwick_model::matrix_cells::{BundleKind, Column, ColumnEdit};
use bailiwick_model::mutation::{Deferred, Mutation, Submission};
use bailiwick_model::object::Proposal;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::reassignment::Reassignment;
use bailiwick_model::state::State;

use super::deferred::{self, Pending};
use super::proposals;
use crate::access::limits;
use crate::draft::Draft;
use crate::{Plan, org as org_of};

/// Whether a proposal that is refused in this way becomes a request.
pub(crate) fn is_possible(state: &State, proposed: &Deferred, refusal: &Rejection) -> bool {
    !state.replays_version_1() && can_be_requested(&proposed.sent, refusal.code_name())
}

/// Whether a command that was rejected with this code can be proposed all the same.
pub fn can_be_requested(command: &Command, code: &str) -> bool {
    let lacks_rights =
        [RejectionCode::Forbidden, RejectionCode::OwnerOnly, RejectionCode::DelegationExceedsOwn];

    lacks_rights.iter().any(|it| it.as_str() == code)
        && is_requestable(&Mutation::from(command))
        && serde_json::to_vec(command).is_ok_and(|json| json.len() <= REQUEST_BYTES_MAX)
}

/// Only these changes can be requested. None of them has a secret, or an address to sign in with,
/// that the proposer could choose.
fn is_requestable(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Basic(
            Command::Allocate { .. }
            | Command::CreateGroup { .. }
            | Command::Resume { .. }
            | Command::AssignSets { verb: Verb::Add, .. }
            | Command::AssignMembers { verb: Verb::Add, .. }
            | Command::AssignUserRoles { verb: Verb::Add, .. }
            | Command::AssignRoles { verb: Verb::Add, .. },
        )
        | Mutation::Reassign { request: Reassignment::Move { .. }, .. }
        | Mutation::Widen { .. }
        | Mutation::Rule { .. }
        | Mutation::Hours { .. } => true,
        Mutation::PlaceMembers { request, .. } => request.change.verb() == Verb::Add,
        Mutation::EditCells { request, .. } => {
            request.scopes.is_empty() && request.columns.iter().all(is_requestable_column)
        }
        Mutation::Basic(Command::PutUsers { mode: PutMode::Edit, rows, .. }) => {
            rows.iter().all(changes_only_name)
        }
        Mutation::Compound { parts, edits, .. } => {
            edits.is_empty() && parts.iter().all(is_requestable)
        }
        _other => false,
    }
}

/// Whether the commands that make the same edits could be requested.
fn is_requestable_column(ColumnEdit { column, cells }: &ColumnEdit) -> bool {
    match column {
        Column::New(BundleKind::Group, _) => true,
        Column::User(_) | Column::Application(_) => cells.iter().all(|it| it.value.is_granted()),
        _other => false,
    }
}

fn changes_only_name(row: &UserRow) -> bool {
    *row == UserRow { name: row.name.clone(), ..UserRow::new(row.id.clone()) }
}

/// Refuses a request for a rule or hours that have changed since. It replaces whole lists, so it
/// could otherwise drop the exception that another store was granted meanwhile.
pub(crate) fn check_current(
    state: &State,
    request: &Proposal,
    requested: &Mutation,
) -> Result<(), Rejection> {
    let id = match requested {
        // These replace no list, and other places' limits change the rule's revision.
        Mutation::Rule { request: RuleCommand::Limit(_), .. } => return Ok(()),
        Mutation::Rule { request: RuleCommand::Amend(amendment), .. }
            if amendment.edit == RuleEdit::default() =>
        {
            return Ok(());
        }
        Mutation::Rule { org, id, .. } => AccessRule::object_id(org, id),
        Mutation::Hours { org, place, request: HoursCommand::Set(opening) } => {
            Hours::object_id(org, place, opening.date())
        }
        Mutation::Hours { org, place, request: HoursCommand::Remove { date } } => {
            Hours::object_id(org, place, *date)
        }
        Mutation::Compound { parts, .. } => {
            return parts.iter().try_for_each(|part| check_current(state, request, part));
        }
        _other => return Ok(()),
    };

    if state.get(&id).is_none_or(|object| object.meta().revision <= request.planned_at) {
        return Ok(());
    }
    let message = format!(
        "`{id}` has changed since it was requested: decline the request, and ask `{}` to submit it \
         again",
        request.meta.created_by
    );
    Err(Rejection::new(RejectionCode::Conflict, message))
}

/// Whether a requested move starts at a place that its user has before a change, but not after it.
pub(crate) fn loses_origin(requested: &Mutation, before: &State, after: &State) -> bool {
    match requested {
        Mutation::Reassign { org, request: Reassignment::Move { users, from, .. } } => users
            .iter()
            .any(|user| has_place(before, org, user, from) && !has_place(after, org, user, from)),
        Mutation::Compound { parts, .. } => {
            parts.iter().any(|part| loses_origin(part, before, after))
        }
        _other => false,
    }
}

/// Whether a user acts at a place, or has a permission set or a placed membership there.
fn has_place(state: &State, org: &OrgCode, user: &UserId, place: &Place) -> bool {
    let Some(org) = state.orgs.get(org) else { return false };
    let Some(user) = org.users.get(user) else { return false };

    let more = user.more();
    more.places.contains(place)
        || more.sets.iter().any(|grant| grant.places.contains(place))
        || org.attachments.placed_memberships(&user.id).iter().any(|it| it.place == *place)
}

/// The intent of a new request.
pub(crate) fn intent(
    draft: &mut Draft<'_>,
    author: &Viewer,
    requested: &Mutation,
) -> Result<Intent, Rejection> {
    draft.warn(
        "you may not make this change, so the proposal is a request: it is checked only when \
         someone who may make the change approves it",
    );
    if let Mutation::Rule { org, id, request: RuleCommand::Limit(command) } = requested {
        limits::requests::describe(draft, author, org_of(draft.state, org)?, id, command)?;
    }

    Ok(Intent { is_request: true, ..deferred::intent(draft.state, requested, &Plan::default()) })
}

/// Makes or proposes a requested change, as its approver.
pub(crate) fn grant(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    request: &Proposal,
) -> Result<(), Rejection> {
    let plan = Pending::Proposal(request).plan_as(draft.state, submission.actor, draft.now())?;
    let requested =
        Deferred { sent: request.requested().clone(), mutation: Box::new(request.into()) };
    let nested = submission.nested(&requested.mutation);

    let outcome = if proposals::check_approval_not_required(draft.state, nested).is_ok() {
        draft.take(plan);
        "it is made with your rights"
    } else {
        let reason = submission.reason.or(request.reason.as_ref());
        let submission = Submission { reason, ..submission };
        proposals::propose(draft, submission, &request.org, &requested, None)?;
        "it becomes your proposal, which a second person must approve"
    };

    draft.warn(format!("`{}` may not make this change, so {outcome}", request.meta.created_by));
    Ok(())
}

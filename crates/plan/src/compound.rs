//! Plans a compound change: several commands and attachment edits as one atomic change.

use std::collections::BTreeSet;

use bailiwick_model::command::Command;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision};
use bailiwick_model::limits::{ATTACHMENT_EDITS_MAX, COMPOUND_PARTS_MAX};
use bailiwick_model::mutation::{Mutation, Nesting, Operation, Submission};
use bailiwick_model::not_found;
use bailiwick_model::object::{AttachmentEdit, AttachmentKind, Delta};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

use super::draft::Draft;
use super::{Origin, attachments, plan_with_origin};

/// Plans each part on the result of the previous one, and adds the net changes to the draft. The
/// caller then authorizes and validates those like the changes of any other mutation.
pub(super) fn plan(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    org: &OrgCode,
    parts: &[Mutation],
    edits: &[AttachmentEdit],
) -> Result<(), Rejection> {
    // The credentials that accompany an edit do not count as parts.
    let allowance: usize = edits.iter().map(credentials_for).sum();
    let credentials =
        parts.iter().filter(|it| matches!(it.command(), Some(Command::CreateCredential { .. })));
    check_size(parts.len() - credentials.count().min(allowance), edits.len())?;

    let mut result = Parts::new(draft);
    for part in parts {
        check_combinable(org, part)?;
        result.plan(draft, submission.nested(part))?;
    }
    for edit in edits {
        let meta = draft.new_meta();
        let id = attachments::edit(&mut result.state, submission.actor, org, edit, meta)?;
        result.changed.push(id);
    }
    result.finish(draft)
}

/// Like [`plan`], for parts that planning itself has derived.
pub(super) fn plan_in_order(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    parts: &[Mutation],
) -> Result<(), Rejection> {
    let mut result = Parts::new(draft);
    parts.iter().try_for_each(|part| result.plan(draft, submission.nested(part)))?;
    result.finish(draft)
}

/// The result of the parts that have been planned so far.
pub(super) struct Parts {
    pub(super) state: State,
    changed: Vec<ObjectId>,
}

impl Parts {
    pub(super) fn new(draft: &Draft<'_>) -> Self {
        Self { state: draft.state.clone(), changed: Vec::new() }
    }

    pub(super) fn plan(
        &mut self,
        draft: &mut Draft<'_>,
        part: Submission<'_>,
    ) -> Result<(), Rejection> {
        let before = draft.state;

        let mut plan = plan_with_origin(&self.state, part, draft.now(), Origin::Part)?;
        self.changed.extend(plan.changes.iter().filter_map(Delta::id));
        // Reads of what an earlier part has written are not reads of the state.
        plan.reads.retain(|(id, read)| {
            before.get(id).map_or(Revision(0), |object| object.meta().revision) == *read
        });

        draft.depend_on(plan.reads, plan.warnings);
        if let Some(after) = plan.after {
            self.state = after;
        }
        Ok(())
    }

    /// Adds the net change of each object to the draft, in the order of their first changes.
    pub(super) fn finish(self, draft: &mut Draft<'_>) -> Result<(), Rejection> {
        let mut seen = BTreeSet::<&ObjectId>::new();
        for id in self.changed.iter().filter(|id| seen.insert(id)) {
            draft.put_or_remove(id, self.state.get(id));
        }
        draft.can_be_undone()
    }
}

/// How many new credentials may accompany an edit. Each is as cheap to plan as the edit.
fn credentials_for(edit: &AttachmentEdit) -> usize {
    match edit.kind() {
        // The follower's key, and that of its enforcement point.
        AttachmentKind::Follower => 2,
        AttachmentKind::FollowerKey => 1,
        _other => 0,
    }
}

fn check_size(parts: usize, edits: usize) -> Result<(), Rejection> {
    if parts + edits == 0 {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no changes specified"));
    }
    for (count, max) in [(parts, COMPOUND_PARTS_MAX), (edits, ATTACHMENT_EDITS_MAX)] {
        if count > max {
            let message =
                format!("the change has {count} parts, but the maximum is {max}: split it");
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }
    }
    Ok(())
}

fn check_combinable(own: &OrgCode, part: &Mutation) -> Result<(), Rejection> {
    match part.operation() {
        Operation { org: Some(org), .. } if org != own => Err(not_found::org(org)),
        Operation { org: Some(_), nesting: Nesting::Compound, .. } => Ok(()),
        Operation { name, .. } => Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("`{name}` cannot be combined with other changes: submit it separately"),
        )),
    }
}

//! Applies a deferred change as a patch: only the difference that a proposal or a schedule was
//! meant to make.
//!
//! Many commands replace a whole value, such as a cell or a profile, and clients fill in the parts
//! that they don't mean to change. Replaying such a command later would undo whatever changed
//! since. The changes that the command made when it was submitted are therefore stored. It is
//! planned again, and each resulting change is reduced to that stored difference before the plan is
//! authorized and validated. `assignments` then checks that the result grants nothing unintended,
//! and that a move or a transfer leaves nothing behind.

mod assignments;
mod memberships;
mod merge;

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::group_sets::stored_sets;
use bailiwick_model::ids::{ObjectId, OrgCode, StoreCode};
use bailiwick_model::intent::Intent;
use bailiwick_model::labels::{difference, edited};
use bailiwick_model::limits::PROPOSAL_PLACES_MAX;
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::mutation::{Edit, Mutation};
use bailiwick_model::object::{
    Attachment, AttachmentKind, Delta, Meta, Object, Proposal, Settings,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::reassignment::Reassignment;
use bailiwick_model::state::State;
use bailiwick_model::temporary_places::{self, without_temporary};

use super::deferred::Pending;
use crate::draft::Draft;
use crate::identity::issuer_options;
use crate::invariants::places_rewritten;
use crate::objects::list_items;
use crate::staff::{group_sets, placed_memberships};
use crate::{collections, labels};
use assignments::Run;
use merge::{Conflict, Versions};

/// The changes of a command, by object.
type Patch<'a> = BTreeMap<ObjectId, &'a Delta>;

/// What a stored difference records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// What the command did when it was submitted.
    Submission,
    /// What the approver of a schedule saw. That can be the result of a merge, and so less than the
    /// command would do to the same object.
    Approval,
}

impl Source {
    /// The source of a schedule's differences.
    pub(crate) fn of(intent: Option<&Intent>) -> Self {
        let is_approved = intent.is_some_and(|intent| intent.approver.is_some());
        if is_approved { Self::Approval } else { Self::Submission }
    }
}

/// Adds the planned changes to a new proposal, if its approval will need them.
pub(crate) fn attach(
    state: &State,
    proposal: Proposal,
    mutation: &Mutation,
    changes: &[Delta],
) -> Result<Proposal, Rejection> {
    if state.replays_version_1() || mutation.operation().edit == Edit::Exact {
        return Ok(proposal);
    }
    Ok(proposal.with_patch(storable(changes)?))
}

/// The part of some planned changes that is stored as their difference.
pub(crate) fn storable(changes: &[Delta]) -> Result<Vec<Delta>, Rejection> {
    // The later plan expands the local limits that the rules have then.
    let mut changes = written_changes(changes).into_owned();

    let places = places_rewritten(&changes);
    if places > PROPOSAL_PLACES_MAX {
        let message = format!(
            "the affected users and user groups refer to {places} places and user groups in \
             total, but the maximum for a proposal or a schedule is {PROPOSAL_PLACES_MAX}: \
             change fewer at once"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    // The later plan derives revoked invitations again, from the merged result.
    changes.retain(|change| !matches!(change.id(), Some(ObjectId::Credential(_))));
    Ok(changes)
}

/// Reduces the draft of a proposal's command to what the proposal was meant to change.
pub(crate) fn rebase(
    draft: &mut Draft<'_>,
    proposal: &Proposal,
    mutation: &Mutation,
) -> Result<(), Rejection> {
    if draft.state.replays_version_1() {
        return Ok(());
    }
    match proposal.patch() {
        Some(patch) => reduce(draft, mutation, &[patch], Source::Submission),
        // A request was never planned. Its approver reviews what it does now.
        None if Pending::Proposal(proposal).is_request(draft.state) => Ok(()),
        None => check_unchanged(draft, proposal, mutation),
    }
}

/// Reduces the draft of a deferred command to its stored differences.
pub(crate) fn reduce(
    draft: &mut Draft<'_>,
    mutation: &Mutation,
    patches: &[Vec<Delta>],
    source: Source,
) -> Result<(), Rejection> {
    let patches: Vec<Patch<'_>> = patches.iter().map(|patch| by_object(patch)).collect();
    let replanned = with_temporary_places(draft)?;
    merge_changes(draft, &patches, source)?;
    placed_memberships::repeat_removals(draft, &replanned);
    let merged = with_temporary_places(draft)?;
    warn_if_reduced(draft, &replanned, &merged);

    let run = Run {
        state: draft.state,
        now: draft.later(0),
        reviewed: &patches,
        replanned: by_object(&replanned),
        merged: by_object(&merged),
    };
    let message = "assignments have changed since the change was submitted, so it would no longer \
                   grant what was intended: withdraw or cancel it, and submit it again";
    Rejection::new(RejectionCode::Conflict, message).if_any(run.conflicting_holders())?;

    if reassigns(mutation) {
        end_leftovers(draft, &run);
    }
    Ok(())
}

/// Whether a mutation takes assignments away in order to give others.
fn reassigns(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Compound { parts, .. } => parts.iter().any(reassigns),
        Mutation::Reassign { request, .. } => !matches!(request, Reassignment::Copy { .. }),
        _other => false,
    }
}

/// Ends the assignments that were made while a move or a transfer waited, and that an immediate one
/// would take away. They get no replacement, because nobody has reviewed one.
fn end_leftovers(draft: &mut Draft<'_>, run: &Run<'_>) {
    let leftovers = run.leftovers();
    if leftovers.names.is_empty() {
        return;
    }

    draft.rewrite(leftovers.without);
    draft.clear_warnings();
    draft.warn(format!(
        "these assignments were made after the change was submitted, so it ends them without a \
         replacement: {}; assign what is still needed once it has taken effect",
        list_items(leftovers.names)
    ));
}

fn by_object(changes: &[Delta]) -> Patch<'_> {
    changes.iter().filter_map(|change| Some((change.id()?, change))).collect()
}

/// The draft's changes, with what follows from them for temporary places.
fn with_temporary_places(draft: &Draft<'_>) -> Result<Vec<Delta>, Rejection> {
    let mut completed = draft.clone();
    crate::staff::temporary_places::follow(&mut completed)?;
    Ok(completed.take_changes())
}

/// Replaces each change of the draft by the result of applying the patches to its object.
fn merge_changes(
    draft: &mut Draft<'_>,
    patches: &[Patch<'_>],
    source: Source,
) -> Result<(), Rejection> {
    let mut conflicts = Vec::new();
    for mut replanned in draft.take_changes() {
        let Some(id) = replanned.id() else { continue };
        if let Some(Object::Rule(stored)) = &mut replanned.before
            && let Some(org) = draft.state.orgs.get(&stored.org)
            && let Some(limits) = org.local_limits(&stored.id)
        {
            *stored = limits.written_rule(stored);
        }

        let Ok(result) = merged_in_turn(draft, patches, source, &id, &replanned) else {
            conflicts.push(id);
            continue;
        };
        match result {
            Some(object) => draft.put(merge::without_opening(object, &replanned)),
            None => draft.remove(&id),
        }
    }

    let message = "the change conflicts with a later change to the same setting: withdraw or \
                   cancel it, and submit it again";
    Rejection::new(RejectionCode::Conflict, message).if_any(conflicts)
}

/// Says so if the result is not what the command would do now.
fn warn_if_reduced(draft: &mut Draft<'_>, replanned: &[Delta], merged: &[Delta]) {
    let merged = by_object(merged);
    let differs = |(id, change): (ObjectId, &Delta)| {
        let result = merged.get(&id).map_or(&change.before, |it| &it.after);
        content(result.as_ref()) != content(change.after.as_ref())
    };

    if by_object(replanned).into_iter().any(differs) {
        // The command's own warnings describe a result that is not applied.
        draft.clear_warnings();
        draft.warn(
            "the policy has changed since the change was submitted: only the proposed difference \
             is applied, and the later changes are kept",
        );
    }
}

/// Rejects a proposal from cluster version 1, which has no patch, if it would replace values in an
/// object that has changed since.
fn check_unchanged(
    draft: &Draft<'_>,
    proposal: &Proposal,
    mutation: &Mutation,
) -> Result<(), Rejection> {
    if mutation.operation().edit != Edit::Replacing {
        return Ok(());
    }
    let overwritten = draft.changes().iter().filter_map(|change| change.before.as_ref());
    let changed = overwritten.filter(|object| object.meta().revision > proposal.planned_at);
    let message = "the proposal predates the cluster upgrade and could overwrite a later change: \
                   decline or withdraw it, and propose the change again";
    Rejection::new(RejectionCode::Conflict, message).if_any(changed.map(Object::id))
}

/// Applies each patch to the result of the previous one. A later patch of the same object resolves
/// a conflict, because it expects the change that caused it.
fn merged_in_turn(
    draft: &Draft<'_>,
    patches: &[Patch<'_>],
    source: Source,
    id: &ObjectId,
    replanned: &Delta,
) -> Result<Option<Object>, Conflict> {
    let mut result = Ok(replanned.before.clone());
    for patch in patches {
        let before = match &result {
            Ok(object) if content(object.as_ref()) == content(replanned.after.as_ref()) => break,
            Ok(object) => object.clone(),
            Err(Conflict) if patch.contains_key(id) => replanned.before.clone(),
            Err(Conflict) => continue,
        };
        result =
            merged(draft, patch, source, id, &Delta { before, after: replanned.after.clone() });
    }
    result
}

/// Applies one patch to an object. Returns the object that remains, if any.
fn merged(
    draft: &Draft<'_>,
    patch: &Patch<'_>,
    source: Source,
    id: &ObjectId,
    replanned: &Delta,
) -> Result<Option<Object>, Conflict> {
    // Break-glass must end if and only if the allocation that replaces it is applied. Otherwise
    // the store would keep the emergency group permanently.
    if let ObjectId::Override(org, store) = id {
        let ends = reallocates(draft.state, patch, org, store);
        return Ok(if ends { &replanned.after } else { &replanned.before }.clone());
    }
    if let ObjectId::Store(org, store) = id
        && patch.contains_key(&ObjectId::Override(org.clone(), store.clone()))
    {
        return Ok(replanned.after.clone());
    }

    if let Some((AttachmentKind::TemporaryPlaces, user)) = &replanned.attachment_key() {
        return Ok(merged_temporary_places(draft, patch, user, replanned));
    }
    let temporary = match id {
        ObjectId::User(org, user) => {
            patch.get(&temporary_places::attachment_id(org, user)).copied()
        }
        _other => None,
    };

    // An object that the patch doesn't mention stays as it is.
    let Some(proposed) = patch.get(id) else {
        // The proposal made a temporary place permanent, and that place has expired since.
        if temporary.is_some() && places_of(&replanned.before) != places_of(&replanned.after) {
            return Err(Conflict);
        }
        return Ok(replanned.before.clone());
    };

    // An object that hasn't changed since needs no merge. Metadata is ignored, because an earlier
    // schedule runs at another revision and time than it was projected with.
    if content(proposed.before.as_ref()) == content(replanned.before.as_ref()) {
        let was_shown = source == Source::Approval && proposed.before.is_some();
        return Ok(if was_shown { &proposed.after } else { &replanned.after }.clone());
    }

    let versions = Versions {
        base: proposed.before.as_ref(),
        wanted: proposed.after.as_ref(),
        current: replanned.before.as_ref(),
    };
    match replanned.object().and_then(Object::attachment) {
        Some(attachment) => merged_attachment(draft, attachment, versions),
        None => merged_object(draft, id, versions, temporary).map(Some),
    }
}

/// Merges an object that is not an attachment. For a user, `temporary` is the proposed change of
/// their temporary places.
fn merged_object(
    draft: &Draft<'_>,
    id: &ObjectId,
    versions: Versions<Option<&Object>>,
    temporary: Option<&Delta>,
) -> Result<Object, Conflict> {
    let Versions { base, wanted, current } = versions;

    // Only permanent places are merged. The temporary ones follow from the merged result.
    if let Some(temporary) = temporary
        && let [Some(Object::User(base)), Some(Object::User(wanted)), Some(current)] =
            [base, wanted, current]
    {
        let base = Object::User(Arc::new(without_temporary(base, temporary.before.as_ref())));
        let wanted = Object::User(Arc::new(without_temporary(wanted, temporary.after.as_ref())));
        return merge::object(Versions { base: &base, wanted: &wanted, current });
    }

    // Default settings are not stored.
    let default = match id {
        ObjectId::Settings(org) => {
            Some(Object::Settings(Arc::new(Settings::blank(org.clone(), draft.new_meta()))))
        }
        _ => None,
    };
    match [base, wanted, current].map(|version| version.or(default.as_ref())) {
        [Some(base), Some(wanted), Some(current)] => {
            merge::object(Versions { base, wanted, current })
        }
        // The object has been created or removed since.
        _ => Err(Conflict),
    }
}

/// Merges an attachment that consists of entries. `stored` is any version of it.
fn merged_attachment(
    draft: &Draft<'_>,
    stored: &Attachment,
    versions: Versions<Option<&Object>>,
) -> Result<Option<Object>, Conflict> {
    let Attachment { org, target, .. } = stored;
    let with_value = |value| Object::from(Attachment { value, ..stored.clone() });

    Ok(match (stored.value.kind(), target) {
        (AttachmentKind::IssuerOptions, _) => {
            let all = merge::by_id(&versions.map(issuer_options::stored_options))?;
            Attachment::of_issuer_options(org, all, draft.new_meta()).map(Object::from)
        }
        (AttachmentKind::PermissionSets, ObjectId::UserGroup(_, group)) => {
            group_sets::stored(draft, org, group, merge::set_grants(versions.map(stored_sets))?)
        }
        (AttachmentKind::Labels, _) => {
            let Versions { base, wanted, current } = versions.map(labels::stored_labels);
            let all = edited(&current, &difference(&base, &wanted));
            labels::to_stored(org, target, all, draft.new_meta())
        }
        (AttachmentKind::Exclusions, _) => {
            let all = merge::by_id(&versions.map(collections::exclusions))?;
            collections::of_exclusions(stored, all)
        }
        (AttachmentKind::Modules, _) => {
            let all = merge::by_id(&versions.map(collections::modules))?;
            collections::of_modules(stored, all)
        }
        (AttachmentKind::PlacedMemberships, _) => memberships::placed(versions)?.map(with_value),
        (AttachmentKind::MayAssign, _) => memberships::may_assign(versions).map(with_value),
        _indivisible => return Err(Conflict),
    })
}

/// Returns the temporary places that the approval leaves to a user.
fn merged_temporary_places(
    draft: &Draft<'_>,
    patch: &Patch<'_>,
    user: &ObjectId,
    replanned: &Delta,
) -> Option<Object> {
    // Commands add and drop single temporary places, and keep the others.
    if replanned.id().is_some_and(|id| patch.contains_key(&id)) {
        return replanned.after.clone();
    }
    let Some(Delta { before, after: Some(Object::User(wanted)) }) = patch.get(user).copied() else {
        return replanned.before.clone();
    };

    // A place that the proposal adds is permanent, although the user may have it temporarily now.
    let is_added =
        |place: &Place| wanted.more().places.contains(place) && !places_of(before).contains(place);
    let mut kept = temporary_places::stored_places(replanned.before.as_ref()).to_vec();
    kept.retain(|it| !is_added(&it.place));
    temporary_places::to_stored(wanted, kept, draft.new_meta())
}

fn places_of(object: &Option<Object>) -> &[Place] {
    match object {
        Some(Object::User(user)) => &user.more().places,
        _other => &[],
    }
}

/// Whether the approval applies the proposed allocation to a store.
fn reallocates(state: &State, patch: &Patch<'_>, org: &OrgCode, store: &StoreCode) -> bool {
    if patch.contains_key(&ObjectId::Override(org.clone(), store.clone())) {
        return true;
    }
    let id = ObjectId::Store(org.clone(), store.clone());
    let Some(proposed) = patch.get(&id) else { return false };
    match (&proposed.before, &proposed.after, &state.get(&id)) {
        (Some(Object::Store(base)), Some(Object::Store(wanted)), Some(Object::Store(current))) => {
            let stores = Versions { base, wanted, current };
            merge::applies_allocation(stores.map(|store| (&store.group, store.observe)))
        }
        _ => false,
    }
}

/// An object without its metadata. Default settings count as absent.
fn content(object: Option<&Object>) -> Option<Object> {
    let mut object = object?.clone();
    *object.meta_mut() = Meta::default();
    let is_default = matches!(&object, Object::Settings(settings) if settings.is_blank());
    (!is_default).then_some(object)
}

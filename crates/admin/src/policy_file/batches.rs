//! Splits the changes of a policy file into batches, each of which is applied atomically.
//!
//! The policy between two batches is in force too. So the objects that users share come first, and
//! all changes of one user stay in one batch. A new user then gets their final access at once. An
//! existing user who is changed later has their old assignments under the new definitions for a
//! while, and so has a store. [`has_interim_access`] finds out whether that gives or takes access.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, UserId};
use bailiwick_policy::impact::{Impact, impact};
use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::model::local_limits::expand;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{AttachmentKind, Delta, Meta, Object, User, UserType};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::encode_command;

use super::PolicyFileError;
use crate::submit::BATCH_BYTES_MAX;

/// Maximum number of objects in one batch of `policy apply`. Each batch is applied atomically.
///
/// Large objects get smaller batches.
// limits.md: requests
const BATCH_CHANGES_MAX: usize = 1_000;

/// Returns the commands that make the changes, which must be in an order that can be loaded.
pub(super) fn split(org: &OrgState, changes: Vec<Delta>) -> Result<Vec<Command>, PolicyFileError> {
    if changes.len() <= BATCH_CHANGES_MAX {
        let batches = cut(org, &changes)?;
        if batches.len() <= 1 {
            return Ok(batches);
        }
    }

    cut(org, &in_stages(changes))
}

/// Whether one of the batches from [`plan`](super::plan) may give or take access that a later one
/// reverses. The impact of the whole change does not show such access.
pub fn has_interim_access(state: &State, commands: &[Command]) -> bool {
    if commands.len() <= 1 {
        return false;
    }

    let mut batches: Vec<Vec<Delta>> = commands.iter().map(changes_of).collect();
    for batch in &mut batches {
        batch.retain(|change| can_be_interim(state, change));
    }
    batches.retain(|batch| !batch.is_empty());

    // Each user changes in a single batch.
    let all = batches.concat();
    if batches.len() <= 1 || all.iter().all(|change| user_of(change).is_some()) {
        return false;
    }

    let before = expanded(state, &all);
    let mut current = before.clone();
    let mut gains = 0;
    let mut losses = 0;
    let mut all_stored = Vec::new();
    for batch in &batches {
        let (next, stored) = applied(&current, batch);
        let [gained, lost] = count_differences(&impact(&current, &next, &stored));
        gains += gained;
        losses += lost;
        all_stored.extend(stored);
        current = next;
    }

    // Access that changes and then changes back is an extra gain and an extra loss in the batches.
    // A right that only grows or shrinks in two steps is just one of those.
    let [gained, lost] = count_differences(&impact(&before, &current, &all_stored));
    gains > 0 && losses > 0 && gains + losses > gained + lost
}

/// When a change is applied.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Everything but users, such as groups, stores and rules.
    Shared,
    /// The organisation must have a new owner before it loses the old one.
    Owners,
    /// Users who give up something that another may take, such as an external ID.
    ReleasingUsers,
    /// Users whose access may change. They are in the first batch if there is room.
    ReassignedUsers,
    OtherUsers,
    /// Exclusions and pruned objects, which are valid only once the users have changed.
    Last,
}

/// Sorts the changes by stage and by user, and otherwise keeps their order.
fn in_stages(changes: Vec<Delta>) -> Vec<Delta> {
    let mut user_stages: BTreeMap<UserId, Stage> = BTreeMap::new();
    for change in &changes {
        if let Some(user) = user_of(change) {
            let stage = user_stages.entry(user.clone()).or_insert(Stage::OtherUsers);
            *stage = stage_of_user_change(change).min(*stage);
        }
    }

    let removals_start =
        changes.iter().rposition(|change| change.after.is_some()).map_or(0, |last| last + 1);
    let removed: BTreeSet<ObjectId> =
        changes.iter().skip(removals_start).filter_map(Delta::id).collect();

    let mut staged = Vec::with_capacity(changes.len());
    for (index, change) in changes.into_iter().enumerate() {
        let is_final_removal = index >= removals_start;
        let is_last = match change.attachment_key() {
            Some((AttachmentKind::Exclusions, _)) => true,
            Some((AttachmentKind::Limits, _)) => false,
            Some((_, target)) => is_final_removal && removed.contains(&target),
            // No user refers to these, and new members must not get a rule that is being removed.
            None if matches!(change.object(), Some(Object::Rule(_) | Object::Hours(_))) => false,
            None => is_final_removal,
        };
        let stage = match user_of(&change).and_then(|user| user_stages.get(user)) {
            Some(stage) => *stage,
            None if is_last => Stage::Last,
            None => Stage::Shared,
        };
        staged.push((stage, change));
    }
    staged.sort_by_cached_key(|(stage, change)| (*stage, user_of(change).cloned()));
    staged.into_iter().map(|(_, change)| change).collect()
}

/// The user whom a change is about, directly or through an attachment.
fn user_of(change: &Delta) -> Option<&UserId> {
    let object = change.object()?;
    if let Object::User(user) = object {
        return Some(&user.id);
    }
    match &object.attachment()?.target {
        ObjectId::User(_, id) => Some(id),
        _ => None,
    }
}

fn stage_of_user_change(change: &Delta) -> Stage {
    match (&change.before, &change.after) {
        (_, Some(Object::User(user))) if user.user_type == UserType::Owner && user.active => {
            Stage::Owners
        }
        (Some(Object::User(old)), Some(Object::User(new))) => {
            if old.more().email != new.more().email {
                Stage::ReleasingUsers
            } else if has_same_assignments(old, new) {
                Stage::OtherUsers
            } else {
                Stage::ReassignedUsers
            }
        }
        (Some(_), _) => Stage::ReleasingUsers,
        (None, _) => Stage::OtherUsers,
    }
}

fn has_same_assignments(old: &User, new: &User) -> bool {
    let mut more = new.more().clone();
    more.profile = old.more().profile.clone();
    old.user_type == new.user_type && old.active == new.active && *old.more() == more
}

/// New users get their final access at once, and a profile gives none. Leaving them out spares the
/// largest files most of the work.
fn can_be_interim(state: &State, change: &Delta) -> bool {
    if let (Some(Object::User(old)), Some(Object::User(new))) = (&change.before, &change.after) {
        return !has_same_assignments(old, new);
    }
    let Some(user) = user_of(change) else { return true };
    let org = change.org().and_then(|code| state.orgs.get(code));
    org.is_some_and(|org| org.users.contains_key(user))
}

/// The numbers of gains and of losses of all subjects, including the places that open or close.
fn count_differences(impact: &Impact) -> [u64; 2] {
    let mut gains = impact.gained;
    let mut losses = impact.lost;
    for row in &impact.people {
        gains += row.subjects * row.gained;
        losses += row.subjects * row.lost;
    }
    for row in &impact.places {
        *(if row.opens { &mut gains } else { &mut losses }) += row.places;
    }
    [gains, losses]
}

/// The changes in a batch.
pub(super) fn changes_of(command: &Command) -> Vec<Delta> {
    match Mutation::from(command) {
        Mutation::Apply { changes, .. } => changes,
        _other => Vec::new(),
    }
}

/// The state after the changes, which are not validated, and the changes of its stored objects.
pub(super) fn applied(state: &State, changes: &[Delta]) -> (State, Vec<Delta>) {
    let Some(code) = changes.iter().find_map(Delta::org) else {
        return (state.clone(), Vec::new());
    };
    let mut written = state.as_written(code).into_owned();
    changes.iter().for_each(|change| written.apply(change));
    let after = expanded(&written, changes);

    let mut stored = changes.to_vec();
    stored.retain(|change| !matches!(change.object(), Some(Object::Rule(_))));
    if let Some((old, new)) = state.orgs.get(code).zip(after.orgs.get(code)) {
        let rules = new.rules.differing(&old.rules);
        let ids = BTreeSet::from_iter(rules.map(|rule| AccessRule::object_id(code, &rule.id)));
        stored.extend(ids.iter().map(|id| Delta { before: state.get(id), after: after.get(id) }));
    }
    (after, stored)
}

/// A state with the rules that the cluster would derive from the limits of the organisation that
/// some changes concern. The cluster reports invalid limits when the file is applied.
pub(super) fn expanded(state: &State, changes: &[Delta]) -> State {
    let Some(code) = changes.iter().find_map(Delta::org) else { return state.clone() };
    let written = state.as_written(code);

    let mut result = State::clone(&written);
    for (id, limits) in written.orgs.get(code).into_iter().flat_map(|org| org.all_local_limits()) {
        let Some(org) = result.orgs.get(code) else { continue };
        let limits = limits.filtered(|limit| limit.place.is_known(org));
        let rewrites = expand(org, id, limits, state.clock, &Meta::default()).unwrap_or_default();
        result.rewrite(&rewrites);
    }
    result
}

/// Cuts the changes into batches, in their order.
fn cut(org: &OrgState, changes: &[Delta]) -> Result<Vec<Command>, PolicyFileError> {
    let mut batches = Vec::new();
    let mut remaining = changes;
    while !remaining.is_empty() {
        let (batch, rest) = split_near(remaining, BATCH_CHANGES_MAX);
        push_batches(org, batch, &mut batches)?;
        remaining = rest;
    }
    Ok(batches)
}

/// Halves the changes until each command fits into a log entry. Inseparable changes that are too
/// large are left for the cluster to refuse.
fn push_batches(
    org: &OrgState,
    changes: &[Delta],
    batches: &mut Vec<Command>,
) -> Result<(), PolicyFileError> {
    let command =
        Mutation::Apply { org: org.org.org.clone(), changes: changes.to_vec() }.into_command();
    let fits = encode_command(&command).map_err(PolicyFileError::Encode)?.len() <= BATCH_BYTES_MAX;
    let (first, second) = split_near(changes, changes.len() / 2);
    if fits || second.is_empty() {
        batches.push(command);
        return Ok(());
    }
    push_batches(org, first, batches)?;
    push_batches(org, second, batches)
}

/// Splits at the last possible position up to `index`, or else at the first one after it. The first
/// part is empty only if `changes` is.
fn split_near(changes: &[Delta], index: usize) -> (&[Delta], &[Delta]) {
    let index = index.min(changes.len());
    let mut positions = (1..=index).rev().chain(index + 1..changes.len());
    let position = positions.find(|position| can_split_at(changes, *position));
    changes.split_at(position.unwrap_or(changes.len()))
}

/// The changes of one user stay together. A removal stays with the change after it, which may reuse
/// the removed object's name. Settings stay with the options of their issuers, and rules with their
/// limits.
fn can_split_at(changes: &[Delta], position: usize) -> bool {
    let Some([previous, next]) = changes.get(position.saturating_sub(1)..=position) else {
        return true;
    };
    if user_of(previous).is_some() {
        return user_of(previous) != user_of(next);
    }
    let may_pass_name = previous.after.is_none() && next.after.is_some();
    !may_pass_name
        && !matches!(
            next.attachment_key(),
            Some((AttachmentKind::IssuerOptions | AttachmentKind::Limits, _))
        )
}

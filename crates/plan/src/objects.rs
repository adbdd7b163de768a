//! Replaces whole objects: to undo an entry of the audit log, and to apply the difference between a
//! policy file and the org.
//!
//! The node can't tell whether the changes that a client sends really come from the audit log or
//! from a file. So every object must still be as the changes say it was, and the result is checked
//! like that of any other plan: by `invariants`, and by the actor's rights.

use std::collections::BTreeSet;

use bailiwick_model::ids::*;
use bailiwick_model::limits::REVERT_CHANGES_MAX;
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::state::{State, bounds_of};
use itertools::Itertools;

use super::draft::Draft;
use super::{collections, removals};
use crate::access::limits;

/// Adds the changes to the draft. `retires` selects the removed objects whose IDs are retired.
pub(super) fn put(draft: &mut Draft<'_>, changes: &[Delta], retires: impl Fn(&Object) -> bool) {
    for change in changes {
        let current = change.id().and_then(|id| draft.state.get(&id));
        let change = collections::rebased(change, current.as_ref());
        match (&change.after, &change.before) {
            (Some(object), before) => {
                let mut object = object.clone();
                if before.is_none() {
                    // The client could claim any creator. The original one is in the audit log.
                    *object.meta_mut() = draft.new_meta();
                }
                draft.put(object);
            }
            (None, Some(removed)) => {
                if retires(removed) {
                    removals::retire(draft, &removed.id());
                }
                draft.remove(&removed.id());
            }
            (None, None) => {}
        }
    }
}

/// Returns the org that the changes are about. Fails if there are several orgs, or if a change is
/// about two different objects.
pub(super) fn one_org(changes: &[Delta]) -> Result<OrgCode, Rejection> {
    match changes.len() {
        0 => return Err(Rejection::new(RejectionCode::NothingNamed, "no changes specified")),
        n if n > REVERT_CHANGES_MAX => {
            return Err(Rejection::new(
                RejectionCode::TooMany,
                format!("too many changes ({n}): one entry can have at most {REVERT_CHANGES_MAX}"),
            ));
        }
        _fits => {}
    }

    let first = changes.first().and_then(Delta::org);
    let is_valid = |change: &Delta| is_about_one_object(change) && change.org() == first;
    match first.filter(|_| changes.iter().all(is_valid)) {
        Some(org) => Ok(org.clone()),
        None => Err(Rejection::new(
            RejectionCode::NotUndoable,
            "only entries that belong to one organisation can be undone",
        )),
    }
}

fn is_about_one_object(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(before), Some(after)) => before.id() == after.id(),
        (Some(_), None) | (None, Some(_)) => true,
        (None, None) => false,
    }
}

/// Checks that every object is as the changes expect it, no matter who changed it when.
pub(super) fn check_unchanged(
    state: &State,
    changes: &[Delta],
    message: &str,
) -> Result<(), Rejection> {
    let ids = changes.iter().filter_map(|change| Some((change.id()?, change)));
    let changed = ids.filter(|(id, change)| has_changed(state.get(id), change)).map(|(id, _)| id);

    let written = limits::written_ids(changes);
    let changed = changed.map(|id| written.get(&id).cloned().unwrap_or(id));
    Rejection::new(RejectionCode::Conflict, message).if_any(changed.unique())
}

fn has_changed(current: Option<Object>, change: &Delta) -> bool {
    let expected = collections::rebased(change, current.as_ref()).before;
    current.map(without_meta) != expected.map(without_meta)
}

fn without_meta(mut object: Object) -> Object {
    *object.meta_mut() = Meta::default();
    object
}

/// Warns of new assignments that have already expired, and of those that start early because the
/// cluster's clock is ahead. They are not rejected, because applying an export that has them must
/// produce an equal org.
pub(super) fn warn_of_elapsed_bounds(draft: &mut Draft<'_>, changes: &[Delta]) {
    let now = draft.now();
    let clock = draft.later(0);

    let expired =
        gaining_bounds(changes, |bounds| bounds.not_after.is_some_and(|end| end <= clock));
    if !expired.is_empty() {
        draft.warn(format!(
            "assignments that have already expired grant nothing; check `until` in {}",
            list_items(expired)
        ));
    }

    let early = gaining_bounds(changes, |bounds| {
        bounds.hold(clock) && bounds.not_before.is_some_and(|start| now < start)
    });
    if !early.is_empty() {
        draft.warn(format!(
            "assignments start immediately, because the cluster's clock is ahead; check `from` in \
             {}",
            list_items(early)
        ));
    }
}

/// The objects to which the changes add time limits that meet a test.
fn gaining_bounds(changes: &[Delta], test: impl Fn(&Bounds) -> bool) -> Vec<ObjectId> {
    let gains = |change: &&Delta| {
        let old = change.before.as_ref().map(bounds_of).unwrap_or_default();
        let new = change.after.as_ref().map(bounds_of).unwrap_or_default();
        new.iter().any(|bounds| test(bounds) && !old.contains(bounds))
    };
    written_changes(changes).iter().filter(gains).filter_map(Delta::id).collect()
}

/// Lists the first names, and the number of the others.
pub(super) fn list_names(names: &[&str]) -> String {
    const SHOWN: usize = 8;
    let shown =
        names.iter().take(SHOWN).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// Like [`list_names`], for anything that can be displayed.
pub(super) fn list_items(items: impl IntoIterator<Item = impl ToString>) -> String {
    let names: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    list_names(&Vec::from_iter(names.iter().map(String::as_str)))
}

/// Returns the stores at which break-glass ends: removed stores, and those whose group changes.
/// That ends break-glass just as allocating a group does.
pub(super) fn stores_ending_break_glass(changes: &[Delta]) -> BTreeSet<&StoreCode> {
    let stores = changes.iter().filter_map(|change| match (&change.before, &change.after) {
        (Some(Object::Store(old)), Some(Object::Store(new))) => {
            (old.group != new.group || old.observe != new.observe).then_some(&old.code)
        }
        (Some(Object::Store(removed)), None) => Some(&removed.code),
        (Some(Object::Override(removed)), None) => Some(&removed.store),
        _other => None,
    });
    stores.collect()
}

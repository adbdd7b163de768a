//! Replaces whole objects: to undo an entry of the audit log, and to apply the difference between a
//! policy file and the org.
//!
//! The node can't tell whether the changes that a client sends really come from the audit log or
//! from a file. So every object must still be as the changes say it was, and the result is checked
//! like that of any other plan: by `invariants`, and by the actor's rights.

use std::collections::BTreeSet;

use super::draft::Draft;
use super::{collections, removals};
use crate::limits::REVERT_CHANGES_MAX;
use crate::model::ids::*;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::Bounds;
use crate::model::state::{State, bounds_of};
use crate::model::stored::{Delta, Stored};

pub(super) fn put(draft: &mut Draft<'_>, changes: &[Delta], retires: impl Fn(&Stored) -> bool) {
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
            (None, Some(gone)) => {
                if retires(gone) {
                    removals::retire(draft, &gone.id());
                }
                draft.remove(&gone.id());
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
    let is_whole = |change: &Delta| match (&change.before, &change.after) {
        (Some(before), Some(after)) => before.id() == after.id(),
        (Some(_), None) | (None, Some(_)) => true,
        (None, None) => false,
    };
    let first = changes.first().and_then(Delta::org);
    match first.filter(|_| changes.iter().all(|change| is_whole(change) && change.org() == first)) {
        Some(org) => Ok(org.clone()),
        None => Err(Rejection::new(
            RejectionCode::NotUndoable,
            "only entries that belong to one organisation can be undone",
        )),
    }
}

/// Checks that every object is as the changes expect it, no matter who changed it when.
pub(super) fn check_unchanged(
    state: &State,
    changes: &[Delta],
    otherwise: &str,
) -> Result<(), Rejection> {
    let ids = changes.iter().filter_map(|change| Some((change.id()?, change)));
    let moved = ids.filter(|(id, change)| has_changed(state.get(id), change)).map(|(id, _)| id);
    Rejection::new(RejectionCode::Conflict, otherwise).if_any(moved)
}

fn has_changed(current: Option<Stored>, change: &Delta) -> bool {
    let expected = collections::rebased(change, current.as_ref()).before;
    current.map(without_meta) != expected.map(without_meta)
}

fn without_meta(mut object: Stored) -> Stored {
    *object.meta_mut() = Meta::default();
    object
}

/// Warns of new assignments that have ended already, and of those that begin too early, because the
/// clock that judges them is ahead. They are made all the same: an export can have them, and makes
/// an equal org.
pub(super) fn warn_of_elapsed_bounds(draft: &mut Draft<'_>, changes: &[Delta]) {
    let limits = |object: &Option<Stored>| object.as_ref().map(bounds_of).unwrap_or_default();
    let (now, clock) = (draft.now(), draft.later(0));
    let mut warn = |message: &str, is_meant: &dyn Fn(&Bounds) -> bool| {
        let is_new = |change: &&Delta| {
            let had = limits(&change.before);
            limits(&change.after).iter().any(|bounds| is_meant(bounds) && !had.contains(bounds))
        };
        let ids: Vec<String> =
            changes.iter().filter(is_new).filter_map(Delta::id).map(|id| id.to_string()).collect();
        if !ids.is_empty() {
            let names: Vec<&str> = ids.iter().map(String::as_str).collect();
            draft.warn(format!("{message} {}", list_names(&names)));
        }
    };
    warn(
        "assignments that have already expired grant nothing; check `until` in",
        &|bounds: &Bounds| bounds.not_after.is_some_and(|until| until <= clock),
    );
    let is_early =
        |bounds: &Bounds| bounds.hold(clock) && bounds.not_before.is_some_and(|from| now < from);
    warn(
        "assignments start immediately, because the cluster's clock is ahead; check `from` in",
        &is_early,
    );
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
    let ends = |change: &&Delta| match (&change.before, &change.after) {
        (Some(Stored::Store(before)), Some(Stored::Store(after))) => {
            (&before.group, before.observe) != (&after.group, after.observe)
        }
        (Some(Stored::Store(_) | Stored::Override(_)), None) => true,
        (Some(_) | None, Some(_) | None) => false,
    };
    changes
        .iter()
        .filter(ends)
        .filter_map(|change| match &change.before {
            Some(Stored::Store(store)) => Some(&store.code),
            Some(Stored::Override(running)) => Some(&running.store),
            Some(_) | None => None,
        })
        .collect()
}

//! Replaces whole objects: to undo an entry of the audit log, and to apply the difference between a policy file and the org.
//!
//! The node can't tell whether the changes that a client sends really come from the audit log or from a file. So every
//! object must still be as the changes say it was, and the result is checked like that of any other plan: by `law`, and by
//! the actor's rights.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::credentials::is_open_invitation;
use super::draft::Draft;
use super::{removals, time};
use crate::limits::REVERT_CHANGES_MAX;
use crate::model::command::Command;
use crate::model::ids::*;
use crate::model::mutation::Mutation;
use crate::model::object::*;
use crate::model::outcome::{AuditRow, Rejection, RejectionCode};
use crate::model::place::Bounds;
use crate::model::state::{State, bounds_of};
use crate::model::stored::{Delta, Stored};

/// Returns the command that undoes an entry of the audit log: its inverted changes, the last one first. For an approval
/// these are the changes that it made; the proposal itself isn't restored, nor is an invitation that ended, nor are users who were
/// removed beside other things. A store that was removed during break-glass comes back with the group that it had before.
pub fn inverse(row: &AuditRow) -> Command {
    Mutation::Revert { of: row.revision, changes: inverse_changes(row) }.into_command()
}

/// The changes of [`inverse`].
pub fn inverse_changes(row: &AuditRow) -> Vec<Delta> {
    inverted(&row.changes, undoes(row).is_some())
}

/// Returns whether the entry that a command makes with these changes can be undone, as long as nobody changes the same objects again.
pub fn is_undoable(command: &Command, changes: &[Delta]) -> bool {
    let is_undo = matches!(command, Command::Revert { .. }) || approved_undo(changes).is_some();
    inverted(changes, is_undo).iter().all(|change| undoable(Revision(0), change).is_ok())
}

/// Returns the changes that undo those of an entry. `is_undo` says whether that entry undid another one: then all of it is
/// inverted, since undoing a part of it would leave what neither entry takes back.
fn inverted(changes: &[Delta], is_undo: bool) -> Vec<Delta> {
    // If nothing else was changed, the command has these changes, and is refused with the reason.
    let lost = Some(lost(changes))
        .filter(|lost| !is_undo && !changes.iter().all(|change| is_settled(change, lost)))
        .unwrap_or_default();
    let only_that = changes.iter().all(|change| is_settled(change, &lost));
    let gone = changes
        .iter()
        .filter(|change| change.after.is_none())
        .filter_map(|change| change.before.as_ref());
    let stores: BTreeSet<&StoreCode> = gone
        .clone()
        .filter_map(|gone| if let Stored::Store(store) = gone { Some(&store.code) } else { None })
        .collect();
    let lent = gone.filter_map(|gone| {
        if let Stored::Override(lent) = gone { Some((&lent.store, lent)) } else { None }
    });
    let lent: BTreeMap<&StoreCode, _> = lent.filter(|(store, _)| stores.contains(store)).collect();
    let back = |change: &Delta| match (&change.before, &change.after) {
        (Some(Stored::Override(ended)), None) if lent.contains_key(&ended.store) => None,
        (Some(Stored::Store(store)), None) => {
            let lent =
                lent.get(&store.code).filter(|lent| store.group.as_ref() == Some(&lent.group));
            let before = lent.map(|lent| {
                lent.before.clone().map_or((None, false), |(group, observe)| (Some(group), observe))
            });
            let (group, observe) = before.unwrap_or_else(|| (store.group.clone(), store.observe));
            Some(Delta {
                before: None,
                after: Some(Stored::Store(Arc::new(Store { group, observe, ..(**store).clone() }))),
            })
        }
        _other => Some(change.inverse()),
    };
    changes
        .iter()
        .rev()
        .filter(|change| only_that || !is_settled(change, &lost))
        .filter_map(back)
        .collect()
}

/// Returns the entry that another entry undoes, directly or by approving a proposed undo.
pub fn undoes(row: &AuditRow) -> Option<Revision> {
    match row.command.strip_prefix("undo ") {
        Some(of) => of.parse().ok().map(Revision),
        None => approved_undo(&row.changes).filter(|_| &*row.command == "approve"),
    }
}

/// Returns the entry that is undone if these changes come from the approval of a proposed undo.
fn approved_undo(changes: &[Delta]) -> Option<Revision> {
    changes.iter().find_map(|change| match (&change.before, &change.after) {
        (Some(Stored::Proposal(settled)), None) => match &**settled.requested() {
            Command::Revert { of, .. } => Some(*of),
            _other => None,
        },
        _unsettled => None,
    })
}

/// Returns the ids of those who don't come back when an entry is undone: removed users, and removed applications whose keys were
/// revoked.
fn lost(changes: &[Delta]) -> BTreeSet<String> {
    let gone: BTreeSet<ObjectId> =
        changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id).collect();
    let shut_out = changes.iter().filter_map(|change| match &change.after {
        Some(Stored::Credential(credential)) if credential.revoked => {
            Some(credential.kind.holder())
        }
        _other => None,
    });
    let users = gone.iter().filter(|id| matches!(id, ObjectId::User(..))).cloned();
    users.chain(shut_out.filter(|holder| gone.contains(holder))).map(|id| id.to_string()).collect()
}

/// Whether a change stays when its entry is undone: a proposal is settled, a record has advanced,
/// an invitation has ended, or somebody is lost.
fn is_settled(change: &Delta, lost: &BTreeSet<String>) -> bool {
    if change.changes_record() {
        return true;
    }
    if let Some((_, target)) = change.attachment_key() {
        return lost.contains(&target.to_string());
    }
    match (&change.before, &change.after) {
        (Some(Stored::Credential(before)), Some(Stored::Credential(after))) => {
            after.revoked
                && (is_open_invitation(before) || lost.contains(&before.kind.holder().to_string()))
        }
        (None, Some(Stored::Tombstone(retired))) => lost.contains(&*retired.what),
        (_, after) => change.id().is_some_and(|id| {
            matches!(id, ObjectId::Proposal(..))
                || (after.is_none() && lost.contains(&id.to_string()))
        }),
    }
}

/// Undoes entry `of`.
pub(super) fn revert(
    draft: &mut Draft<'_>,
    of: Revision,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // This is checked first, so that an entry that can never be undone is reported as such, whatever has changed since.
    let erasure = changes.iter().find(|change| change.marks_erasure());
    erasure.into_iter().chain(changes).try_for_each(|change| undoable(of, change))?;
    let org = one_org(changes)?;
    check_unchanged(
        draft.state,
        changes,
        &format!(
            "entry {of} cannot be undone, because its objects have changed since: undo the later \
             changes first"
        ),
    )?;
    // A removed user still appears in the audit log as an actor, so nobody else may get that id. Ids of other objects can be
    // used again.
    put(draft, changes, |gone| matches!(gone, Stored::User(_)));
    stores_ending_break_glass(changes)
        .into_iter()
        .for_each(|store| time::settle(draft, &org, store));
    warn_of_unrestored(draft, &org, of, changes);
    warn_of_elapsed_bounds(draft, changes);
    Ok(())
}

/// Warns of those whom the entry removed and who stay away. The ids that it retired come back with all others.
fn warn_of_unrestored(draft: &mut Draft<'_>, org: &OrgCode, of: Revision, changes: &[Delta]) {
    let state = draft.state;
    let back: BTreeSet<ObjectId> = changes.iter().filter_map(Delta::id).collect();
    let retired = state
        .orgs
        .get(org)
        .into_iter()
        .flat_map(|org| org.retired.values())
        .filter(|retired| retired.meta.revision == of);
    let lost = retired.filter(|retired| !back.contains(&retired.id()));
    let lost: Vec<&str> = lost.map(|retired| &*retired.what).collect();
    if !lost.is_empty() {
        draft.warn(format!(
            "removed users and applications are not restored, nor are their credentials: create \
             replacements for {}",
            few(&lost)
        ));
    }
}

/// Applies the changes that make an org what a policy file describes.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    changes: &[Delta],
) -> Result<(), Rejection> {
    changes.iter().try_for_each(documented)?;
    if one_org(changes)? != *org {
        return Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("a change belongs to an organisation other than `{org}`"),
        ));
    }
    check_unchanged(
        draft.state,
        changes,
        "the policy has changed since the differences were computed: compute them again",
    )?;
    // Ids of removed objects are retired, except for kinds that nothing refers to after the removal.
    let unnamed = |gone: &Stored| {
        matches!(
            gone,
            Stored::Resource(_)
                | Stored::Endpoint(_)
                | Stored::Group(_)
                | Stored::Settings(_)
                | Stored::Override(_)
                | Stored::Attachment(_)
        )
    };
    // A till that only goes to another store may come back, as after `till move`.
    let till = |object: &Stored| {
        if let Stored::Till(till) = object { Some(till.code.clone()) } else { None }
    };
    let come: BTreeSet<TillCode> = changes
        .iter()
        .filter(|change| change.before.is_none())
        .filter_map(|change| till(change.after.as_ref()?))
        .collect();
    put(draft, changes, |gone| {
        !unnamed(gone) && !till(gone).is_some_and(|code| come.contains(&code))
    });
    stores_ending_break_glass(changes)
        .into_iter()
        .for_each(|store| time::settle(draft, org, store));
    let shut_out = shut_out(draft.state, changes);
    tell(draft, changes, &shut_out);
    warn_of_elapsed_bounds(draft, changes);
    shut_out.into_iter().for_each(|credential| draft.put(Stored::Credential(credential)));
    Ok(())
}

fn put(draft: &mut Draft<'_>, changes: &[Delta], retires: impl Fn(&Stored) -> bool) {
    for change in changes {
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

/// Returns the org that the changes are about. Fails if there are several orgs, or if a change is about two different
/// objects.
fn one_org(changes: &[Delta]) -> Result<OrgCode, Rejection> {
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
fn check_unchanged(state: &State, changes: &[Delta], otherwise: &str) -> Result<(), Rejection> {
    let blank = |object: Option<Stored>| {
        object.map(|mut object| {
            *object.meta_mut() = Meta::default();
            object
        })
    };
    let ids = changes.iter().filter_map(|change| Some((change.id()?, change)));
    let moved = ids
        .filter(|(id, change)| blank(state.get(id)) != blank(change.before.clone()))
        .map(|(id, _)| id);
    Rejection::new(RejectionCode::Conflict, otherwise).if_any(moved)
}

fn undoable(of: Revision, change: &Delta) -> Result<(), Rejection> {
    let no = |why: &str| {
        Err(Rejection::new(
            RejectionCode::NotUndoable,
            format!("entry {of} cannot be undone: {why}"),
        ))
    };
    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Stored::Cluster(_)) => no("it changes the cluster itself"),
        Some(Stored::Credential(_)) => {
            no("it creates or revokes a key or credential, which is permanent; revert its other \
                 changes manually")
        }
        Some(Stored::Platform(_)) => {
            no("the platform catalogue cannot be rolled back; apply the older catalogue as a \
                 new version")
        }
        Some(Stored::Erasure(_)) => no("an erasure is permanent"),
        Some(Stored::Record(_)) => {
            no("it changes only a schedule or a review; use their own commands")
        }
        Some(Stored::Clock(_)) => no("it advances the cluster's clock"),
        Some(Stored::Proposal(_)) => {
            no("it changes a proposal; withdraw the proposal or propose the change again")
        }
        // The inverted change has no reason, and could allocate the group for ever.
        Some(Stored::Override(_)) if change.after.is_some() => {
            no("break-glass access requires a new reason; start it again instead")
        }
        Some(Stored::Org(_)) if change.after.is_none() || change.before.is_none() => {
            no("an organisation cannot be removed; suspend it instead")
        }
        Some(Stored::User(_)) if change.before.is_none() => {
            no("a removed user cannot be restored; create a new user")
        }
        Some(
            Stored::Org(_)
            | Stored::User(_)
            | Stored::Zone(_)
            | Stored::Concept(_)
            | Stored::Store(_)
            | Stored::Till(_)
            | Stored::Resource(_)
            | Stored::Endpoint(_)
            | Stored::Group(_)
            | Stored::Scope(_)
            | Stored::Entity(_)
            | Stored::Control(_)
            | Stored::UserGroup(_)
            | Stored::Set(_)
            | Stored::Role(_)
            | Stored::Application(_)
            | Stored::Override(_)
            | Stored::Settings(_)
            | Stored::Attachment(_)
            | Stored::Tombstone(_),
        )
        | None => Ok(()),
    }
}

/// Returns the credentials of removed users and applications, revoked. They are revoked as with any other removal. Other
/// users and applications keep their keys, since no file contains keys.
fn shut_out(state: &State, changes: &[Delta]) -> Vec<Arc<Credential>> {
    let gone = changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id);
    let let_in = gone
        .flat_map(|holder| state.credentials_of(holder))
        .filter(|credential| !credential.revoked);
    let revoked = let_in.map(|credential| {
        (&credential.id, Arc::new(Credential { revoked: true, ..(**credential).clone() }))
    });
    revoked.collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Adds warnings about keys and credentials, which the file itself can't mention.
fn tell(draft: &mut Draft<'_>, changes: &[Delta], shut_out: &[Arc<Credential>]) {
    if !shut_out.is_empty() {
        let names: Vec<&str> = shut_out.iter().map(|credential| credential.id.as_str()).collect();
        let message = "this change revokes the credentials of the users and applications that it \
                       removes, and an undo does not restore them";
        draft.warn(format!("{message}; revoked: {}", few(&names)));
    }
    let come = |change: &'_ Delta| match (&change.before, &change.after) {
        (None, Some(Stored::Application(application))) => Some(application.id.to_string()),
        (Some(_) | None, Some(_) | None) => None,
    };
    let come: Vec<String> = changes.iter().filter_map(come).collect();
    if !come.is_empty() {
        let names: Vec<&str> = come.iter().map(String::as_str).collect();
        draft.warn(format!("policy files contain no keys: issue a new key for {}", few(&names)));
    }
}

/// Warns of new assignments that have ended already, and of those that begin too early, because the clock that judges them is ahead. They
/// are made all the same: an export can have them, and makes an equal org.
fn warn_of_elapsed_bounds(draft: &mut Draft<'_>, changes: &[Delta]) {
    let limits = |object: &Option<Stored>| object.as_ref().map(bounds_of).unwrap_or_default();
    let (now, clock) = (draft.now(), draft.later(0));
    let mut tell = |message: &str, is_meant: &dyn Fn(&Bounds) -> bool| {
        let is_new = |change: &&Delta| {
            let had = limits(&change.before);
            limits(&change.after).iter().any(|bounds| is_meant(bounds) && !had.contains(bounds))
        };
        let ids: Vec<String> =
            changes.iter().filter(is_new).filter_map(Delta::id).map(|id| id.to_string()).collect();
        if !ids.is_empty() {
            let names: Vec<&str> = ids.iter().map(String::as_str).collect();
            draft.warn(format!("{message} {}", few(&names)));
        }
    };
    tell(
        "assignments that have already expired grant nothing; check `until` in",
        &|bounds: &Bounds| bounds.not_after.is_some_and(|until| until <= clock),
    );
    let is_early =
        |bounds: &Bounds| bounds.hold(clock) && bounds.not_before.is_some_and(|from| now < from);
    tell(
        "assignments start immediately, because the cluster's clock is ahead; check `from` in",
        &is_early,
    );
}

/// Lists the first names, and the number of the others.
pub(super) fn few(names: &[&str]) -> String {
    const SHOWN: usize = 8;
    let shown =
        names.iter().take(SHOWN).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// Returns the stores at which break-glass ends: removed stores, and those whose group changes. That ends break-glass
/// just as allocating a group does.
fn stores_ending_break_glass(changes: &[Delta]) -> BTreeSet<&StoreCode> {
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

/// Checks that a policy file may contain a change. A file can't create or remove orgs, and contains neither credentials nor
/// objects that end by themselves.
fn documented(change: &Delta) -> Result<(), Rejection> {
    let both = change.before.is_some() && change.after.is_some();
    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Stored::Org(_)) if both => Ok(()),
        // The file describes the store with the group from break-glass, so the group stays and break-glass ends.
        Some(Stored::Override(_)) if change.after.is_none() => Ok(()),
        Some(
            Stored::Zone(_)
            | Stored::Concept(_)
            | Stored::Store(_)
            | Stored::Till(_)
            | Stored::Resource(_)
            | Stored::Endpoint(_)
            | Stored::Group(_)
            | Stored::User(_)
            | Stored::Scope(_)
            | Stored::Entity(_)
            | Stored::Control(_)
            | Stored::UserGroup(_)
            | Stored::Set(_)
            | Stored::Role(_)
            | Stored::Application(_)
            | Stored::Settings(_)
            | Stored::Attachment(_),
        ) => Ok(()),
        Some(
            other @ (Stored::Org(_)
            | Stored::Cluster(_)
            | Stored::Credential(_)
            | Stored::Tombstone(_)
            | Stored::Record(_)
            | Stored::Erasure(_)
            | Stored::Override(_)
            | Stored::Platform(_)
            | Stored::Clock(_)
            | Stored::Proposal(_)),
        ) => Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("`{}` cannot be set by a policy file", other.id()),
        )),
        None => Err(Rejection::new(
            RejectionCode::NothingNamed,
            "a change must have a `before` or an `after` object",
        )),
    }
}

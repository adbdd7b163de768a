//! Chooses the commands that take away what the lost cluster had taken away. None of them is
//! forced, because `--force` also removes tills, rules and assignments that may have to stay.

use std::collections::BTreeSet;

use bailiwick_policy::ids::{OrgCode, Revision};
use serde::Serialize;
use serde_json::Value;

use super::Loss;
use super::erasures::Erasure;
use super::files::Entry;
use super::objects::Changed;
use crate::quoted;

/// The kinds of objects that have a command `suspend`.
const SUSPENDABLE: [&str; 7] = ["org", "zone", "concept", "store", "till", "user", "application"];

/// The commands, and what they leave undone.
pub(super) struct Plan {
    pub repeat: Vec<Repeat>,
    pub losses: Vec<Loss>,
}

/// One change to repeat.
#[derive(Serialize)]
pub(super) struct Repeat {
    revision: Revision,
    time: String,
    org: Option<OrgCode>,
    /// `revoke`, `suspend`, `remove`, `move` or `erase`.
    action: &'static str,
    /// The ID in the restored cluster, such as `user:kim`.
    object: String,
    /// The arguments of `bailiwick` that repeat it.
    pub command: String,
}

/// An object's organisation and ID.
type Key<'a> = (&'a Option<OrgCode>, &'a str);

pub(super) fn plan(entries: &[Entry], mut objects: Vec<Changed<'_>>, erasures: &[Erasure]) -> Plan {
    let mut plan = Plan { repeat: Vec::new(), losses: Vec::new() };
    let created = BTreeSet::from_iter(objects.iter().filter(|it| it.is_new()).map(key));
    let is_complete = entries.iter().all(Entry::is_complete);

    // The restored cluster does not know a pseudonym, so no command may name one.
    let unknown = erasures.iter().filter(|it| it.user.is_none());
    let unknown = BTreeSet::from_iter(unknown.map(|it| format!("user:{}", it.pseudonym)));
    objects.retain(|it| !unknown.contains(it.target.unwrap_or(it.id)));

    let moves = possible_moves(&objects, &created);
    let moved = BTreeSet::from_iter(moves.iter().map(|till| key(till)));
    let removed = possible_removals(&objects, &moved, is_complete);

    // The commands before the moves can use the backup's IDs. A store is empty only after them.
    let mut store_removals = Vec::new();
    for object in objects.iter().filter(|it| !it.is_new()) {
        match action(object, &removed) {
            Some("remove") if object.kind() == "store" => store_removals.push(object),
            Some(action) => plan.repeat.push(Repeat::of(object, action, &[])),
            None => {}
        }
    }
    for till in moves {
        plan.repeat.push(Repeat::of(till, "move", &["--to", store_of(till.last_id)]));
    }
    plan.repeat.extend(store_removals.into_iter().map(|store| Repeat::of(store, "remove", &[])));

    plan.add_erasures(entries, erasures, &created);
    plan.add_losses(objects, &moved, &removed);
    for (position, entry) in entries.iter().enumerate().filter(|(_, it)| !it.is_complete()) {
        let object = format!("entry:{}", entry.revision);
        plan.losses.push(Loss::of_entry(position, entry, object, "incomplete"));
    }
    plan
}

/// How to take an object's access away, if the lost cluster had done so. An object that cannot be
/// removed is suspended instead.
fn action(object: &Changed<'_>, removed: &BTreeSet<Key<'_>>) -> Option<&'static str> {
    let is_revoked = |state: &Value| state.get("revoked").is_some_and(|it| it == true);
    let is_suspended = is_active(object.first) && !is_active(object.last);

    if removed.contains(&key(object)) {
        Some("remove")
    } else if is_revoked(object.last) && !is_revoked(object.first) && !is_invitation(object) {
        Some("revoke")
    } else if ["zone", "concept"].contains(&object.kind()) && object.is_removed() {
        // Suspending it would close the stores that had been moved out of it.
        None
    } else {
        (is_suspended && SUSPENDABLE.contains(&object.kind())).then_some("suspend")
    }
}

/// The moved tills, in an order in which each finds its new ID free. This leaves out those whose
/// store is newer than the backup, and those that have swapped places.
fn possible_moves<'a, 'b>(
    objects: &'b [Changed<'a>],
    created: &BTreeSet<Key<'_>>,
) -> Vec<&'b Changed<'a>> {
    // A retired ID is taken too.
    let taken = objects.iter().filter(|it| !it.is_new());
    let mut taken =
        BTreeSet::from_iter(taken.map(|it| (it.org, it.id.trim_start_matches("retired:"))));

    let has_new_store = |till: &Changed<'_>| {
        created.contains(&(till.org, format!("store:{}", store_of(till.last_id)).as_str()))
    };
    let mut waiting =
        Vec::from_iter(objects.iter().filter(|it| it.is_moved() && !has_new_store(it)));

    let mut moves = Vec::new();
    loop {
        let free = waiting.extract_if(.., |till| !taken.contains(&(till.org, till.last_id)));
        let free = Vec::from_iter(free);
        if free.is_empty() {
            return moves;
        }
        for till in free {
            taken.remove(&key(till));
            taken.insert((till.org, till.last_id));
            moves.push(till);
        }
    }
}

/// The removed users, applications, tills and stores that a command can remove safely.
fn possible_removals<'a>(
    objects: &[Changed<'a>],
    moved: &BTreeSet<Key<'_>>,
    is_complete: bool,
) -> BTreeSet<Key<'a>> {
    // A removal retires the ID, which another till may have had at the end.
    let in_use = objects.iter().filter(|it| !it.last.is_null());
    let in_use = BTreeSet::from_iter(in_use.map(|it| (it.org, it.last_id)));

    // The missing part of an entry could undo any removal but a user's.
    let candidates = objects.iter().filter(|it| it.is_removed() && !in_use.contains(&key(it)));
    let candidates = candidates.filter(|it| is_complete || it.kind() == "user");
    let subjects =
        candidates.clone().filter(|it| ["user", "application", "till"].contains(&it.kind()));
    let mut removed = BTreeSet::from_iter(subjects.map(key));

    // Whatever refers to a removed store in the backup was changed too, and so is among `objects`.
    let mut needed = BTreeSet::new();
    for object in objects.iter().filter(|it| !it.is_new() && !is_part_of(it, &removed)) {
        if object.kind() != "till" {
            add_stores(object.first, &mut |store| needed.extend([(object.org, store)]));
        } else if !moved.contains(&key(object)) {
            needed.insert((object.org, store_of(object.id)));
        }
    }

    let stores =
        candidates.filter(|it| it.kind() == "store" && !needed.contains(&(it.org, it.code())));
    removed.extend(stores.map(key));
    removed
}

/// Reports the code of each store that a state has as a place.
fn add_stores<'a>(state: &'a Value, add: &mut impl FnMut(&'a str)) {
    match state {
        Value::String(text) => text.strip_prefix("store:").into_iter().for_each(add),
        Value::Array(items) => items.iter().for_each(|item| add_stores(item, add)),
        Value::Object(fields) => fields.values().for_each(|field| add_stores(field, add)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

impl Plan {
    fn add_erasures(
        &mut self,
        entries: &[Entry],
        erasures: &[Erasure],
        created: &BTreeSet<Key<'_>>,
    ) {
        for erasure in erasures {
            let Some(entry) = entries.get(erasure.entry) else { continue };
            let id = erasure.user.as_ref().map_or(erasure.pseudonym.as_str(), |id| id.as_str());
            let object = format!("user:{id}");

            if created.contains(&(&entry.org, object.as_str())) {
                continue;
            }
            if erasure.user.is_some() {
                self.repeat.push(Repeat::new(entry, &entry.org, &object, "erase", &[]));
            } else {
                self.losses.push(Loss::of_entry(erasure.entry, entry, object, "erased"));
            }
        }
    }

    fn add_losses(
        &mut self,
        objects: Vec<Changed<'_>>,
        moved: &BTreeSet<Key<'_>>,
        removed: &BTreeSet<Key<'_>>,
    ) {
        for object in objects {
            // A tombstone only accompanies a removal, and the restore has cancelled all invitations.
            if object.kind() == "retired" || is_invitation(&object) || is_part_of(&object, removed)
            {
                continue;
            }

            // A new till can have the ID that a moved one has in the backup.
            let is_moved = object.is_moved() && moved.contains(&key(&object));
            let repeated_fields: &[&str] = match action(&object, removed) {
                Some("revoke") => &["revoked"],
                Some("suspend") => &["active", "status"],
                _none => &[],
            };
            let is_repeated = is_moved || !repeated_fields.is_empty();
            let Some(mut loss) = Loss::of_object(object) else { continue };

            loss.fields.retain(|field| !repeated_fields.contains(&field.as_str()));
            if is_moved {
                loss.change = "changed";
                loss.moved_to = None;
            }
            if !(is_repeated && loss.change == "changed" && loss.fields.is_empty()) {
                self.losses.push(loss);
            }
        }
    }
}

impl Repeat {
    fn of(object: &Changed<'_>, action: &'static str, options: &[&str]) -> Self {
        Self::new(object.entry, object.org, object.id, action, options)
    }

    fn new(
        entry: &Entry,
        org: &Option<OrgCode>,
        object: &str,
        action: &'static str,
        options: &[&str],
    ) -> Self {
        let (kind, id) = object.split_once(':').unwrap_or_default();
        let words = org.iter().flat_map(|org| ["--org", org.as_str()]);
        let words = words.chain([kind, action, id]).chain(options.iter().copied());

        Self {
            revision: entry.revision,
            time: entry.time.clone(),
            org: org.clone(),
            action,
            object: object.to_owned(),
            command: quoted(words),
        }
    }
}

fn key<'a>(object: &Changed<'a>) -> Key<'a> {
    (object.org, object.id)
}

/// Whether an object is in a set, or is an attachment of one that is.
fn is_part_of(object: &Changed<'_>, set: &BTreeSet<Key<'_>>) -> bool {
    set.contains(&(object.org, object.target.unwrap_or(object.id)))
}

/// The code of the store in an ID such as `till:york/t1`.
fn store_of(till: &str) -> &str {
    till.trim_start_matches("till:").split_once('/').unwrap_or_default().0
}

fn is_active(state: &Value) -> bool {
    state.get("active").is_some_and(|active| active == true)
        || state.get("status").is_some_and(|status| status == "active")
}

fn is_invitation(object: &Changed<'_>) -> bool {
    object.first.get("kind").is_some_and(|kind| kind == "invitation")
}

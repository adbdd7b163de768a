//! Follows each object through the lost entries, from its state in the backup to its last one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bailiwick_policy::ids::OrgCode;
use serde_json::Value;

use super::files::{Change, Entry, RESTORE};

/// The fields that only say who changed an object, and when.
const META_FIELDS: [&str; 5] = ["created_by", "created_at", "updated_by", "updated_at", "revision"];

/// An object that the lost entries changed.
pub(super) struct Changed<'a> {
    pub org: &'a Option<OrgCode>,
    /// The ID in the backup, or the last ID of a newer object.
    pub id: &'a str,
    /// Differs from `id` for a till that is in another store.
    pub last_id: &'a str,
    /// The object to which an attachment belongs.
    pub target: Option<&'a str>,
    /// The state in the backup. Null if the object is newer.
    pub first: &'a Value,
    /// The state at the end. Null if the object was gone.
    pub last: &'a Value,
    /// The last entry that changed the object.
    pub entry: &'a Entry,
    /// The positions of all such entries.
    pub entries: Vec<usize>,
}

/// The objects in the order of their first changes.
pub(super) fn compare(entries: &[Entry]) -> Vec<Changed<'_>> {
    let mut objects = Objects::default();
    for (position, entry) in entries.iter().enumerate() {
        if entry.command == RESTORE {
            objects.return_to_backup();
        } else {
            objects.apply(position, entry);
        }
    }
    objects.all
}

#[derive(Default)]
struct Objects<'a> {
    all: Vec<Changed<'a>>,
    /// The position in `all` of the object that has an ID, or was removed under it.
    by_id: BTreeMap<(&'a str, &'a Option<OrgCode>), usize>,
}

impl<'a> Objects<'a> {
    fn apply(&mut self, position: usize, entry: &'a Entry) {
        let moves = find_moves(entry);
        let departures = BTreeSet::from_iter(moves.values().map(|from| from.id.as_str()));

        for change in entry.changes.iter().filter(|it| !departures.contains(it.id.as_str())) {
            let from = moves.get(change.id.as_str()).copied().unwrap_or(change);
            let Some(index) = self.find_or_add(entry, from) else { continue };
            let Some(object) = self.all.get_mut(index) else { continue };

            object.last = &change.after;
            object.last_id = &change.id;
            object.entry = entry;
            object.entries.push(position);
            if object.is_new() {
                object.id = &change.id;
            }

            self.by_id.remove(&(&from.id, object.org));
            self.by_id.insert((&change.id, object.org), index);
        }
    }

    fn find_or_add(&mut self, entry: &'a Entry, change: &'a Change) -> Option<usize> {
        let id = change.id.as_str();
        if entry.org.is_none() && !is_platform_object(id) {
            // The restored cluster applies time limits by itself, and a catalogue is listed as one
            // loss. Their entries name no organisation, so the previous state identifies an object.
            let namesakes = self.by_id.range((id, &None)..).take_while(|(key, _)| key.0 == id);
            let mut indices = namesakes.map(|(_, index)| *index);
            return indices
                .find(|at| self.all.get(*at).is_some_and(|it| *it.last == change.before));
        }

        // A credential's ID is unique, whichever organisation its entries name.
        let mut namesakes = self.by_id.range((id, &None)..).take_while(|(key, _)| key.0 == id);
        let known = namesakes.find(|(key, _)| *key.1 == entry.org || is_platform_object(id));
        if let Some((_, index)) = known {
            return Some(*index);
        }

        self.all.push(Changed {
            org: &entry.org,
            id,
            last_id: id,
            target: change.target.as_deref(),
            first: &change.before,
            last: &change.before,
            entry,
            entries: Vec::new(),
        });
        Some(self.all.len() - 1)
    }

    /// After a restore that was itself discarded, moved tills have their first IDs again. The
    /// changes before that restore still count, because nobody may have repeated them.
    fn return_to_backup(&mut self) {
        let in_backup = self.all.iter().enumerate().filter(|(_, object)| !object.is_new());
        self.by_id.extend(in_backup.map(|(index, object)| ((object.id, object.org), index)));
    }
}

fn is_platform_object(id: &str) -> bool {
    id.starts_with("credential:") || ["platform", "audit-retention"].contains(&id)
}

/// The change that takes each moved till from its store, by the till's new ID. A move replaces a
/// till with one of the same code. Unlike a removal and its undo, it changes no tombstone.
fn find_moves(entry: &Entry) -> BTreeMap<&str, &Change> {
    let retired = entry.changes.iter().filter_map(|it| it.id.strip_prefix("retired:"));
    let retired = BTreeSet::from_iter(retired);
    let tills = entry.changes.iter().filter(|it| !retired.contains(it.id.as_str()));
    let tills = tills.filter_map(|it| Some((it.id.strip_prefix("till:")?.split_once('/')?.1, it)));

    let mut departures = BTreeMap::<_, VecDeque<_>>::new();
    for (code, change) in tills.clone().filter(|(_, it)| it.after.is_null()) {
        departures.entry(code).or_default().push_back(change);
    }

    let arrivals = tills.filter(|(_, it)| it.before.is_null());
    arrivals
        .filter_map(|(code, to)| Some((to.id.as_str(), departures.get_mut(code)?.pop_front()?)))
        .collect()
}

impl<'a> Changed<'a> {
    pub fn kind(&self) -> &'a str {
        self.id.split_once(':').map_or(self.id, |(kind, _)| kind)
    }

    /// The ID without its kind.
    pub fn code(&self) -> &'a str {
        self.id.split_once(':').map_or("", |(_, code)| code)
    }

    pub fn is_new(&self) -> bool {
        self.first.is_null()
    }

    pub fn is_removed(&self) -> bool {
        !self.is_new() && self.last.is_null()
    }

    pub fn is_moved(&self) -> bool {
        self.id != self.last_id && !self.last.is_null()
    }

    /// The fields that differ between two existing states, apart from those that a move changes.
    pub fn changed_fields(&self) -> Vec<String> {
        let (Some(first), Some(last)) = (self.first.as_object(), self.last.as_object()) else {
            return Vec::new();
        };

        let is_place = |name: &str| self.kind() == "till" && ["id", "store"].contains(&name);
        let names = BTreeSet::from_iter(first.keys().chain(last.keys()));
        let names = names.into_iter().filter(|name| first.get(*name) != last.get(*name));
        names
            .filter(|name| !META_FIELDS.contains(&name.as_str()) && !is_place(name))
            .cloned()
            .collect()
    }

    /// An entry has only the number of an issuer's fixed keys, so a replaced key changes no field.
    pub fn may_hide_a_change(&self) -> bool {
        self.last.get("issuers").and_then(Value::as_array).is_some_and(|all| !all.is_empty())
    }
}

//! The objects as the operator saw them when staging a change. Comparing them with a preview shows
//! whether the change would overwrite somebody else's edit.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::results::object::ObjectRecord;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::Object;
use bailiwick_rpc::api::PreviewReply;
use serde_json::Value;

use crate::show::fields;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Baseline {
    objects: BTreeMap<ObjectId, Object>,
    /// Descriptions of others' edits that the change leaves intact.
    pub kept: BTreeSet<String>,
}

impl Baseline {
    /// Records an object, unless an earlier version of it is recorded.
    pub fn record(&mut self, object: Object) {
        self.objects.entry(object.id()).or_insert(object);
    }

    /// Takes the objects that a preview has read as seen by the operator.
    pub fn accept(&mut self, reply: &PreviewReply) {
        for object in reply.changes.iter().filter_map(|change| change.before.clone()) {
            self.objects.insert(object.id(), object);
        }
    }

    /// Compares a preview with the baseline. If the change overwrites a field that somebody else
    /// has edited, returns a message and the preview as it would have been on the baseline.
    /// Otherwise accepts the preview. `own` has the revisions that this console has made.
    pub fn compare(
        &mut self,
        reply: &PreviewReply,
        own: &BTreeSet<Revision>,
    ) -> Option<(String, PreviewReply)> {
        let mut message = None;
        let mut outdated = Vec::new();
        for (at, change) in reply.changes.iter().enumerate() {
            let Some(theirs) = &change.before else { continue };
            let id = theirs.id();
            let meta = theirs.meta();
            let Some(base) = self.objects.get(&id) else { continue };
            if base.meta().revision >= meta.revision || own.contains(&meta.revision) {
                continue;
            }

            let id = id.subject();
            let edit = format!("{} changed {id} in r{}", meta.updated_by, meta.revision);
            let mine = changed_parts(theirs, change.after.as_ref());
            if changed_parts(base, Some(theirs)).is_disjoint(&mine) {
                self.kept.insert(edit);
            } else {
                message.get_or_insert(format!("{edit}, and your change would overwrite that"));
                outdated.push((at, base.clone()));
            }
        }

        let Some(message) = message else {
            self.accept(reply);
            return None;
        };
        Some((message, preview_on_baseline(reply, outdated)))
    }
}

/// A copy of a preview that has read the baseline's versions of the `outdated` objects. Each of
/// these comes with its position among the preview's changes.
fn preview_on_baseline(reply: &PreviewReply, outdated: Vec<(usize, Object)>) -> PreviewReply {
    let mut earlier = reply.clone();
    for (at, base) in outdated {
        if let Some((_, revision)) = earlier.reads.iter_mut().find(|(id, _)| *id == base.id()) {
            *revision = base.meta().revision;
        }
        if let Some(change) = earlier.changes.get_mut(at) {
            change.before = Some(base);
        }
    }
    earlier
}

/// The names of the parts in which two versions of an object differ.
fn changed_parts(before: &Object, after: Option<&Object>) -> BTreeSet<String> {
    let before = parts(before);
    let after = after.map(parts).unwrap_or_default();
    let names = before.keys().chain(after.keys());
    names.filter(|name| before.get(*name) != after.get(*name)).cloned().collect()
}

/// The parts of an object that can be edited independently: its fields, and each entry of a list.
fn parts(object: &Object) -> BTreeMap<String, Value> {
    const METADATA: [&str; 3] = ["updated_by", "updated_at", "revision"];
    let Value::Object(record) = fields(&ObjectRecord::from(object)) else { return BTreeMap::new() };

    let mut parts = BTreeMap::new();
    for (name, value) in record.into_iter().filter(|(name, _)| !METADATA.contains(&name.as_str())) {
        let Value::Array(entries) = value else {
            parts.insert(name, value);
            continue;
        };

        for entry in entries {
            let key = entry_key(&entry);
            // A bundle can be assigned several times, with different periods.
            let part = parts.entry(format!("{name}/{key}")).or_insert(Value::Array(Vec::new()));
            if let Value::Array(versions) = part {
                versions.push(entry);
            }
        }
    }
    parts
}

/// What identifies an entry of a list: its key fields, or else its whole value.
fn entry_key(entry: &Value) -> String {
    const KEY_FIELDS: [&str; 7] =
        ["resource", "class", "module", "set", "role", "group", "control"];

    let key: String =
        KEY_FIELDS.iter().filter_map(|field| entry.get(field)).map(Value::to_string).collect();
    if key.is_empty() { entry.to_string() } else { key }
}

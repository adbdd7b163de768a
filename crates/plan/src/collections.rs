//! An organisation's exclusions are stored as one attachment, and so are its custom modules. Their
//! entries are unrelated, so a change concerns only those that it adds, edits or removes.

use std::collections::BTreeMap;

use bailiwick_model::exclusion::Exclusions;
use bailiwick_model::modules::CustomModules;
use bailiwick_model::object::{Attachment, AttachmentKind, AttachmentValue, Delta, Object};

/// Carries a change of exclusions or modules over to their current version: the entries that it
/// leaves alone get their current values on both sides. Any other change is returned as it is.
pub fn rebased(change: &Delta, current: Option<&Object>) -> Delta {
    let Some(attachment) = change.object().and_then(Object::attachment) else {
        return change.clone();
    };
    let versions = [change.before.as_ref(), change.after.as_ref(), current];
    let [before, after] = match attachment.value.kind() {
        AttachmentKind::Exclusions => {
            rebased_entries(versions.map(exclusions)).map(|all| of_exclusions(attachment, all))
        }
        AttachmentKind::Modules => {
            rebased_entries(versions.map(modules)).map(|all| of_modules(attachment, all))
        }
        _other => return change.clone(),
    };
    Delta { before, after }
}

/// The exclusions in a stored object. Empty unless it is an attachment of them.
pub(super) fn exclusions(object: Option<&Object>) -> Exclusions {
    match object.and_then(Object::attachment).map(|attachment| &attachment.value) {
        Some(AttachmentValue::Exclusions(all)) => all.clone(),
        _other => Exclusions::new(),
    }
}

/// The custom modules in a stored object. Empty unless it is an attachment of them.
pub(super) fn modules(object: Option<&Object>) -> CustomModules {
    match object.and_then(Object::attachment).map(|attachment| &attachment.value) {
        Some(AttachmentValue::Modules(all)) => all.clone(),
        _other => CustomModules::new(),
    }
}

/// A version of an attachment with other exclusions; `None` if there are none.
pub(super) fn of_exclusions(attachment: &Attachment, all: Exclusions) -> Option<Object> {
    (!all.is_empty()).then(|| with_value(attachment, AttachmentValue::Exclusions(all)))
}

/// A version of an attachment with other custom modules; `None` if there are none.
pub(super) fn of_modules(attachment: &Attachment, all: CustomModules) -> Option<Object> {
    (!all.is_empty()).then(|| with_value(attachment, AttachmentValue::Modules(all)))
}

fn with_value(attachment: &Attachment, value: AttachmentValue) -> Object {
    Attachment { value, ..attachment.clone() }.into()
}

fn rebased_entries<K: Ord + Clone, V: Clone + PartialEq>(
    [before, after, current]: [BTreeMap<K, V>; 3],
) -> [BTreeMap<K, V>; 2] {
    let is_changed = |key: &K| before.get(key) != after.get(key);
    [&before, &after].map(|side| {
        let changed = side.iter().filter(|(key, _)| is_changed(key));
        let others = current.iter().filter(|(key, _)| !is_changed(key));
        changed.chain(others).map(|(key, value)| (key.clone(), value.clone())).collect()
    })
}

//! Formats attachments as fields of their target.

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_admin::results::change::ChangeRecord;
use bailiwick_admin::results::item::ItemRecord;
use bailiwick_admin::results::object::{ObjectFields, ObjectRecord};
use bailiwick_policy::issuer::DEFAULT_AUDIENCE_CLAIM;
use bailiwick_policy::labels::LABEL_PREFIX;
use serde_json::{Map, Value};

use super::{blank, differences, fields, word};

/// The field with the rows of an action table, whose order matters.
pub(super) const ACTIONS: &str = "actions";
/// The field with the directory that a user or a user group is linked to.
const MANAGED_BY: &str = "managed_by";
const MANAGED_FIELDS: &str = "managed_fields";

/// The fields of a record for a table, in which a directory is a type of application, and a
/// follower a kind of credential.
pub fn table_row(record: &ItemRecord) -> Value {
    let Value::Object(mut row) = fields(record) else { return Value::Null };
    if record.attached.directory().is_some() {
        row.insert("type".to_owned(), "directory".into());
    }
    if record.attached.follower.is_some() {
        row.insert("kind".to_owned(), "follower".into());
    } else if let Some(key) = &record.attached.follower_key {
        let kind = if key.retired { "retired follower key" } else { "follower key" };
        row.insert("kind".to_owned(), kind.into());
    }
    if let Some(trial) = row.remove("effective_trial") {
        row.insert("trial".to_owned(), trial);
    }
    if let Some(link) = record.attached.link() {
        row.insert(MANAGED_BY.to_owned(), link.directory.as_str().into());
    }
    if let Some(labels) = &record.attached.labels {
        let all: Vec<Value> =
            labels.iter().map(|(key, value)| format!("{key}={value}").into()).collect();
        row.insert("labels".to_owned(), if all.is_empty() { Value::Null } else { all.into() });
    }
    Value::Object(row)
}

/// The attached fields that are set. An action table becomes its creator property and a line for
/// each row. A link and a directory's settings become a field for each of their parts.
pub fn attached(attached: &AttachedFields) -> Map<String, Value> {
    let Value::Object(mut all) = fields(attached) else { return Map::new() };
    if let Some(table) = attached.action_table() {
        all.insert("creator_property".to_owned(), fields(&table.creator_property));
        all.insert(ACTIONS.to_owned(), table.rows.iter().map(|row| row.text.as_str()).collect());
    }
    all.remove("directory");
    if let Some(directory) = attached.directory() {
        all.insert("directory_places".to_owned(), fields(&directory.places));
    }
    all.remove("link");
    if let Some(link) = attached.link() {
        let parts = [
            (MANAGED_BY, fields(&link.directory)),
            (MANAGED_FIELDS, fields(&link.managed_fields)),
            ("directory_user_name", fields(&link.user_name)),
            ("directory_external_id", fields(&link.external_id)),
            ("deactivated_in_directory", link.deactivated.into()),
            ("suspended_here", link.suspended.into()),
        ];
        all.extend(parts.map(|(name, value)| (name.to_owned(), value)));
    }
    if let Some(Value::Object(settings)) = all.remove("follower") {
        all.extend(settings.into_iter().map(|(name, value)| (format!("follower_{name}"), value)));
    }
    if let Some(Value::Object(key)) = all.remove("follower_key") {
        all.extend(key.into_iter().map(|(name, value)| (format!("key_{name}"), value)));
    }
    all.remove("exclusions");
    for exclusion in attached.exclusions.iter().flatten() {
        all.insert(format!("exclusion {}", exclusion.id), exclusion.describe().into());
    }
    all.remove("modules");
    for (id, offered) in attached.modules.iter().flatten() {
        all.insert(format!("sub-module {id}"), fields(offered));
    }
    all.remove("labels");
    for (key, value) in attached.labels.iter().flatten() {
        all.insert(format!("{LABEL_PREFIX}{key}"), value.as_str().into());
    }
    all.remove("issuer_options");
    for (issuer, options) in attached.issuer_options.iter().flatten() {
        let Value::Object(options) = fields(options) else { continue };
        let set = options.into_iter().filter(|(_, value)| *value != DEFAULT_AUDIENCE_CLAIM);
        all.extend(set.map(|(name, value)| (format!("issuer {issuer} {name}"), value)));
    }
    all.retain(|_, value| !blank(value) && *value != Value::Bool(false));
    all
}

/// Describes the change of an attachment as a change of its target's fields.
pub(super) fn attachment_differences(change: &ChangeRecord) -> Vec<String> {
    let side = |record: &Option<ObjectRecord>| match record.as_ref().map(|record| &record.fields) {
        Some(ObjectFields::Attachment(fields)) => attached(fields),
        _ => Map::new(),
    };
    let (mut before, mut after) = (side(&change.before), side(&change.after));
    // These follow from the kind of the target.
    before.remove(MANAGED_FIELDS);
    after.remove(MANAGED_FIELDS);
    let rows = |side: &mut Map<String, Value>| match side.remove(ACTIONS) {
        Some(Value::Array(rows)) => rows,
        _ => Vec::new(),
    };
    let rows = row_differences(&rows(&mut before), &rows(&mut after));
    let unset = |value: &Value| if value.is_boolean() { Value::Bool(false) } else { Value::Null };
    let names: Vec<_> =
        before.iter().chain(&after).map(|(name, value)| (name.clone(), unset(value))).collect();
    for (name, value) in names {
        before.entry(name.clone()).or_insert_with(|| value.clone());
        after.entry(name).or_insert(value);
    }
    [differences(&Value::Object(before), &Value::Object(after)), rows].concat()
}

/// The rows from the first to the last one that differs, so that a reordering is shown too.
fn row_differences<'a>(mut old: &'a [Value], mut new: &'a [Value]) -> Vec<String> {
    while let ([a, old_rest @ ..], [b, new_rest @ ..]) = (old, new)
        && a == b
    {
        (old, new) = (old_rest, new_rest);
    }
    while let ([old_rest @ .., a], [new_rest @ .., b]) = (old, new)
        && a == b
    {
        (old, new) = (old_rest, new_rest);
    }
    let removed = old.iter().map(|row| format!("{ACTIONS}: - {}", word(row)));
    removed.chain(new.iter().map(|row| format!("{ACTIONS}: + {}", word(row)))).collect()
}

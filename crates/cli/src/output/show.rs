//! Formats records as text: table cells, cards, and the differences between two states. Records are
//! defined in `bailiwick_admin::results`, and their JSON field names serve as column names.

mod attachments;
mod highlights;
pub mod impact;
mod rules;
pub mod warnings;

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::results::change::ChangeRecord;
use bailiwick_admin::results::item::ItemRecord;
pub use bailiwick_admin::results::item::object_of;
use bailiwick_admin::results::object::{ObjectFields, ObjectRecord};
use bailiwick_policy::access::Grant;
use bailiwick_policy::impact::{Impact, PeopleRow, PlacesRow, counted};
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::MemberSets;
use indicatif::HumanCount;
use serde::Serialize;
use serde_json::{Map, Value};

use self::attachments::{ACTIONS, attachment_differences};
pub(crate) use self::attachments::{attached, table_row};
pub use self::highlights::{TRIAL_IMPACT, highlights, only_starts_trial};
pub(crate) use self::rules::related_lines;
use self::rules::{HOURS, RULES, TESTS};

/// Stands for the SCIM base URL of a node that has no `public_url`.
pub const SCIM_URL_PATTERN: &str = "https://HOST/scim/v2";

/// The lists of texts that a card shows with one line for each.
const LINE_BY_LINE: [&str; 4] = [ACTIONS, HOURS, RULES, TESTS];

/// The fields of a record, by name.
pub fn fields(record: &impl Serialize) -> Value {
    // Only maps with keys that aren't strings fail to convert, and no record has one.
    serde_json::to_value(record).unwrap_or_default()
}

fn object(object: &Object) -> Value {
    fields(&ObjectRecord::from(object))
}

/// The fields of a row of a list.
pub fn item(item: &Item) -> Value {
    fields(&ItemRecord::from(item))
}

fn is_meta(field: &str) -> bool {
    matches!(field, "created_by" | "created_at" | "updated_by" | "updated_at" | "revision")
}

/// The name under which a field is shown. JSON has older names for being open to every call.
pub(crate) fn title(field: &str) -> &str {
    match field {
        "observe" => "open_group",
        "observing" => "open_access",
        "default_observe" => "open_default",
        other => other,
    }
}

/// Whether a field says nothing of interest. Few stores are open, so only those mention it.
fn is_unset(field: &str, value: &Value) -> bool {
    let is_about_being_open = matches!(field, "observe" | "observing" | "default_observe");
    blank(value) || is_about_being_open && value.as_bool() == Some(false)
}

/// The cluster's members.
pub(crate) fn members(sets: &MemberSets) -> String {
    let list = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    let voters = format!("voters {}", list(&sets.voters));
    if sets.learners.is_empty() {
        voters
    } else {
        format!("{voters}; learners {}", list(&sets.learners))
    }
}

/// The columns of a table with rows like `first`.
pub(crate) fn columns(first: &Item) -> &'static [&'static str] {
    match first {
        Item::Org { .. } => &["org", "name", "active", "default_group", "stores", "tills"],
        Item::Zone { .. } | Item::Concept { .. } => &["code", "name", "parent", "active", "stores"],
        Item::Store { .. } => &[
            "code",
            "name",
            "zone",
            "concept",
            "active",
            "access_group",
            "via",
            "trial",
            "observing",
            "tills",
            "labels",
        ],
        Item::Till { .. } => &["id", "name", "active"],
        Item::Resource { .. } => &["name", "data_endpoints", "config_endpoints", "description"],
        Item::Endpoint { .. } => {
            &["method", "path", "resource", "class", "level", "matchable", "name"]
        }
        Item::Group { .. } => &[
            "id",
            "name",
            "status",
            "kind",
            "default",
            "stores_explicit",
            "stores_inherited",
            "description",
        ],
        Item::User { .. } => &[
            "id",
            "name",
            "type",
            "active",
            "email",
            "places",
            "groups",
            "sets",
            "service_account",
            "external_id",
            "managed_by",
        ],
        Item::Scope { .. } => &["id", "tier", "domain", "own", "description"],
        Item::Entity { .. } => &["id", "name", "scopes"],
        Item::Control { .. } => &["id", "name", "predefined", "audience", "groups", "scopes"],
        Item::UserGroup { .. } => &[
            "id",
            "name",
            "audience",
            "members_total",
            "controls",
            "sets",
            "description",
            "managed_by",
        ],
        Item::Set { .. } => &["id", "name", "standard", "users", "description"],
        Item::Role { .. } => {
            &["id", "name", "predefined", "internal", "users", "applications", "rights"]
        }
        Item::Application { .. } => &[
            "id",
            "name",
            "type",
            "status",
            "keys",
            "roles",
            "group",
            "external",
            "source",
            "external_id",
        ],
        Item::Module { .. } => &["id", "offered"],
        Item::Privilege { .. } => &["id", "kind", "description"],
        Item::Settings { .. } => &["contact", "least_privilege_registration", "approval"],
        Item::Override { .. } => &["store", "group", "until", "before"],
        Item::Proposal { .. } => {
            &["id", "command", "proposed_by", "proposed_at", "until", "reason"]
        }
        Item::Platform { .. } => &["version"],
        Item::Credential { .. } => &[
            "id",
            "label",
            "kind",
            "org",
            "user",
            "application",
            "place",
            "until",
            "revoked",
            "allow_search",
        ],
    }
}

/// The cells of a row under these columns.
pub(crate) fn cells(row: &Value, columns: &[&str]) -> Vec<String> {
    columns.iter().map(|column| row.get(*column).map(word).unwrap_or_default()).collect()
}

/// A value as the text of a cell.
pub fn word(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.clone(),
        Value::Array(values) => values.iter().map(word).collect::<Vec<_>>().join(", "),
        Value::Object(fields) => {
            match (fields.get("resource"), fields.get("class"), fields.get("levels")) {
                (Some(resource), Some(class), Some(levels)) => {
                    let narrow = ["only", "except"].iter().find_map(|flag| {
                        fields.get(*flag).map(|of| format!(" {flag} {}", word(of)))
                    });
                    format!(
                        "{} ({}) {}{}",
                        word(resource),
                        word(class),
                        word(levels),
                        narrow.unwrap_or_default()
                    )
                }
                _other => phrase(fields).unwrap_or_else(|| value.to_string()),
            }
        }
    }
}

/// Describes an assignment or a grant in one phrase:
/// `membercare-explore at zone:north until 2026-12-31T00:00:00Z`.
fn phrase(fields: &Map<String, Value>) -> Option<String> {
    const NAMED: [&str; 9] =
        ["key", "scope", "control", "set", "role", "group", "user", "module", "place"];
    let (named_by, name) = NAMED.iter().find_map(|field| fields.get_key_value(*field))?;
    let mut text = word(name);
    let mut add = |before: &str, field: &str| {
        let value = fields.get(field).map(word).filter(|value| !value.is_empty());
        if let Some(value) = value {
            text.push_str(&format!("{before}{value}"));
        }
    };
    add(" ", "actions");
    add(" up to ", "up_to");
    add(" · ", "name");
    add(" at ", "places");
    if named_by != "place" {
        add(" at ", "place");
    }
    add(" through ", "through");
    add(" from ", "from");
    add(" until ", "until");
    Some(text)
}

/// One object in full, one line for each field. Only `--json` shows the times.
pub(crate) fn card(row: &Value) -> Vec<String> {
    let Value::Object(fields) = row else { return vec![word(row)] };
    let shown = fields
        .iter()
        .filter(|(name, _)| !matches!(name.as_str(), "created_at" | "updated_at"))
        .filter(|(name, value)| !is_unset(name, value))
        .map(|(name, value)| (title(name), value));
    let width = shown.clone().map(|(name, _)| name.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for (name, value) in shown {
        match value {
            Value::Array(values)
                if LINE_BY_LINE.contains(&name) || values.iter().any(Value::is_object) =>
            {
                lines.push(format!("{name}:"));
                lines.extend(values.iter().map(|value| format!("  {}", word(value))));
            }
            _other => lines.push(format!("{name:width$}  {}", word(value))),
        }
    }
    lines
}

/// Describes the first of `total` changes that were made or would be made, until there are
/// `lines_max` lines. The last line counts the rest.
pub fn changes_lines(
    changes: impl IntoIterator<Item: Into<ChangeRecord>>,
    total: u64,
    lines_max: usize,
) -> Vec<String> {
    let (changes, mut rest) = ChangeRecord::written(changes, total);
    let mut lines = Vec::new();
    for change in changes {
        if lines.len() >= lines_max {
            break;
        }
        lines.extend(change_lines(change));
        rest = rest.saturating_sub(1);
    }
    lines.extend((rest > 0).then(|| format!("and {rest} more")));
    lines
}

/// Describes a change: `+` for a new object, `-` for a removed one, `~` for a changed one with its
/// differences.
pub fn change_lines(change: impl Into<ChangeRecord>) -> Vec<String> {
    let change = change.into();
    if let Some(lines) = rules::limit_lines(&change).or_else(|| rules::change_lines(&change)) {
        return lines;
    }
    if let Some(target) = &change.target {
        let lines = attachment_differences(&change).into_iter().map(|line| format!("    {line}"));
        return std::iter::once(format!("~ {target}")).chain(lines).collect();
    }
    let id = change.id.unwrap_or_default();
    match (&change.before, &change.after) {
        (None, Some(after)) => {
            let fields = set_fields(&fields(after));
            vec![if fields.is_empty() {
                format!("+ {id}")
            } else {
                format!("+ {id}  {}", fields.join(", "))
            }]
        }
        (Some(_), None) => vec![format!("- {id}")],
        (Some(before), Some(after)) => {
            let mut lines = vec![format!("~ {id}")];
            lines.extend(
                differences(&fields(before), &fields(after))
                    .into_iter()
                    .map(|line| format!("    {line}")),
            );
            lines
        }
        (None, None) => Vec::new(),
    }
}

/// Describes what others have made of an object since a change was made from it: each field as it
/// was, as the change sets it, and as it is now. True marks the name of a field that both have
/// changed.
pub fn three_way_diff(mine: &Delta, theirs: Option<&Object>) -> Vec<(String, bool)> {
    let states = [mine.before.as_ref(), mine.after.as_ref(), theirs]
        .map(|state| state.map(texts).unwrap_or_default());
    let names: BTreeSet<&String> = states.iter().flat_map(BTreeMap::keys).collect();
    let mut lines = Vec::new();
    for name in names {
        let [base, mine, theirs] =
            states.each_ref().map(|state| state.get(name).map_or("none", String::as_str));
        if theirs != base {
            let is_both = mine != base && mine != theirs;
            lines.push((format!("{name}{}", if is_both { "  ▲ both" } else { "" }), is_both));
            lines.extend(
                [("base  ", base), ("mine  ", mine), ("theirs", theirs)]
                    .map(|(side, text)| (format!("  {side}  {text}"), false)),
            );
        }
    }
    lines
}

/// The fields of an object as texts, with one for each cell of a group's matrix. Leaves out who
/// changed the object, and when.
fn texts(of: &Object) -> BTreeMap<String, String> {
    let value = match ObjectFields::from(of) {
        ObjectFields::Attachment(fields) => Value::Object(attached(&fields)),
        _ => object(of),
    };
    let fields = value
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, value)| !is_meta(name) && !blank(value));
    let mut texts: BTreeMap<String, String> =
        fields.map(|(name, value)| (title(name).replace('_', " "), word(value))).collect();
    if let Object::Group(group) = of {
        texts.remove("grants");
        let narrow = |grant: &Grant| {
            grant.narrow.as_ref().map(|narrow| format!(", {narrow}")).unwrap_or_default()
        };
        texts.extend(group.grants.iter().map(|grant| {
            (
                format!("{} ({})", grant.resource, grant.class),
                format!("{}{}", grant.levels, narrow(grant)),
            )
        }));
    }
    texts
}

fn blank(value: &Value) -> bool {
    value.is_null() || value.as_str() == Some("") || value.as_array().is_some_and(Vec::is_empty)
}

fn set_fields(value: &Value) -> Vec<String> {
    let none = Map::new();
    let fields = value.as_object().unwrap_or(&none);
    fields
        .iter()
        .filter(|(name, _)| !is_meta(name) && !matches!(name.as_str(), "code" | "id" | "org"))
        .filter(|(name, value)| !is_unset(name, value))
        .map(|(name, value)| format!("{} {}", title(name), word(value)))
        .collect()
}

fn differences(before: &Value, after: &Value) -> Vec<String> {
    let none = Map::new();
    let (was, is) = (before.as_object().unwrap_or(&none), after.as_object().unwrap_or(&none));
    let mut lines = Vec::new();
    for (name, now) in is.iter().filter(|(name, _)| !is_meta(name)) {
        let then = was.get(name).unwrap_or(&Value::Null);
        if then == now {
            continue;
        }
        match (then, now) {
            (Value::Array(old), Value::Array(new)) => {
                lines.extend(
                    old.iter()
                        .filter(|v| !new.contains(v))
                        .map(|v| format!("{name}: - {}", word(v))),
                );
                lines.extend(
                    new.iter()
                        .filter(|v| !old.contains(v))
                        .map(|v| format!("{name}: + {}", word(v))),
                );
            }
            _other => {
                let shown =
                    |v: &Value| if word(v).is_empty() { "none".to_owned() } else { word(v) };
                lines.push(format!("{}: {} → {}", title(name), shown(then), shown(now)));
            }
        }
    }
    lines
}

/// An impact in one line: how many stores, tills and people are affected, and what they gain and
/// lose in total.
pub(crate) fn total(impact: &Impact) -> String {
    if impact.is_none() {
        return "no change in access".to_owned();
    }
    let mut parts = Vec::new();
    if impact.stores + impact.tills > 0 {
        let subjects: Vec<String> = [(impact.stores, "store"), (impact.tills, "till")]
            .into_iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, noun)| counted(count, noun))
            .collect();
        let change = gained_and_lost(impact.gained, impact.lost, "permission");
        parts.push(format!("{}: {change}", subjects.join(" and ")));
    }
    let people: u64 = impact.people.iter().map(|row| row.subjects).sum();
    if people > 0 {
        let sum = |of: fn(&PeopleRow) -> u64| {
            impact.people.iter().map(|row| row.subjects.saturating_mul(of(row))).sum()
        };
        let subjects = if people == 1 {
            "1 user or application".to_owned()
        } else {
            format!("{} users and applications", HumanCount(people))
        };
        let change = gained_and_lost(sum(|row| row.gained), sum(|row| row.lost), "right");
        parts.push(format!("{subjects}: {change}"));
    }
    parts.extend(impact.places.iter().map(|row| {
        format!("{} {}", count_places([row]), if row.opens { "opened" } else { "closed" })
    }));
    parts.join("; ")
}

/// Counts the places of some rows, by their kind if that is known, as in `1 till` or `30 places`.
pub fn count_places<'a>(rows: impl IntoIterator<Item = &'a PlacesRow> + Clone) -> String {
    let count: u64 = rows.clone().into_iter().map(|row| row.places).sum();
    let examples = rows.into_iter().flat_map(|row| &row.examples);
    let kinds = Vec::from_iter(examples.filter_map(|id| Some(id.split_once(':')?.0)));

    match kinds.first() {
        Some(kind) if kinds.len() as u64 == count && kinds.iter().all(|it| it == kind) => {
            counted(count, kind)
        }
        _ => counted(count, "place"),
    }
}

fn gained_and_lost(gained: u64, lost: u64, noun: &str) -> String {
    let plural = if gained == 1 { "" } else { "s" };
    format!("{} {noun}{plural} gained, {} lost", HumanCount(gained), HumanCount(lost))
}

/// Formats node IDs as `node 3` or `nodes 1, 2`.
pub fn node_list(ids: &[u64]) -> String {
    let list = ids.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    format!("{} {list}", if ids.len() == 1 { "node" } else { "nodes" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_admin::results::object::format_degrees;
    use bailiwick_policy::object::{Credential, CredentialKind, Meta, Secret, Store};
    use std::sync::Arc;

    fn store(name: &str, group: Option<&str>) -> Object {
        Object::Store(Arc::new(Store {
            org: "acme".parse().expect("a code"),
            code: "north-7".parse().expect("a code"),
            name: name.parse().expect("a name"),
            zone: None,
            concept: None,
            active: true,
            group: group.map(|g| g.parse().expect("an id")),
            details: None,
            meta: Meta::default(),
            observe: false,
            trial: None,
        }))
    }

    #[test]
    fn a_change_shows_what_differs_and_nothing_else() {
        let change = Delta {
            before: Some(store("Hexham", None)),
            after: Some(store("Hexham", Some("POS"))),
        };
        assert_eq!(change_lines(&change), ["~ store:north-7", "    group: none → POS"]);
        let new = Delta { before: None, after: Some(store("Hexham", None)) };
        assert_eq!(change_lines(&new), ["+ store:north-7  active yes, name Hexham"]);
    }

    #[test]
    fn a_field_that_both_have_changed_is_marked() {
        let diff = |mine: Object, theirs: Object| {
            three_way_diff(
                &Delta { before: Some(store("Hexham", None)), after: Some(mine) },
                Some(&theirs),
            )
        };
        let lines = |lines: [&str; 4], is_both: bool| {
            lines.map(|line| (line.to_owned(), is_both && !line.starts_with(' ')))
        };
        let alone = ["name", "  base    Hexham", "  mine    Hexham", "  theirs  Corbridge"];
        assert_eq!(
            diff(store("Hexham", Some("POS")), store("Corbridge", None)),
            lines(alone, false)
        );
        let both =
            ["name  ▲ both", "  base    Hexham", "  mine    Hexham 2", "  theirs  Corbridge"];
        assert_eq!(diff(store("Hexham 2", None), store("Corbridge", None)), lines(both, true));
    }

    #[test]
    fn no_secret_is_shown() {
        let credential = Object::Credential(Arc::new(Credential {
            id: "gateway-1".parse().expect("an id"),
            label: "Gateway".parse().expect("a name"),
            kind: CredentialKind::Operator,
            secret: Secret::TokenHash([7; 32]),
            revoked: false,
            meta: Meta::default(),
            bounds: Default::default(),
        }));
        let text = object(&credential).to_string();
        assert!(!text.contains('7') && !text.contains("secret"), "{text}");
    }

    #[test]
    fn degrees_round_trip() {
        for (e7, text) in
            [(544_850_000, "54.485"), (-6_141_000, "-0.6141"), (0, "0"), (-1, "-0.0000001")]
        {
            assert_eq!(format_degrees(e7), text);
            assert_eq!(
                bailiwick_admin::import::degrees::parse(
                    text,
                    bailiwick_admin::import::degrees::LONGITUDE
                ),
                Ok(e7)
            );
        }
    }
}

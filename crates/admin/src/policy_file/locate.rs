//! Finds the line of a policy file that an error is about.

use bailiwick_policy::name::abbreviate;
use bailiwick_policy::plan;
use bailiwick_rpc::api::RejectionBody;

use super::KIND;
use crate::yaml::{self, Budget, Node};

/// Returns the line of the value at a path of keys, or of the nearest value above it. The keys may
/// contain dots, and `-` may stand for `_`.
pub(super) fn line_of(text: &str, place: &str) -> Option<u64> {
    let place = place.replace('_', "-") + ".";
    let mut best = None;
    yaml::search(text, |node| {
        let path = node.dotted_path().replace('_', "-") + ".";
        if place.starts_with(&path) && best.is_none_or(|(length, _)| path.len() > length) {
            best = Some((path.len(), node.line));
        }
    });
    best.map(|(_, line)| line)
}

/// Returns the place in a file that caused the cluster to reject it, as in
/// ``line 3 (`stores.north-7.zone`)``. A rejection names objects but no lines, so this looks for
/// the entries and values that it quotes.
pub fn locate_rejection(bytes: &[u8], rejection: &RejectionBody) -> Option<String> {
    let text = yaml::decode(bytes, Budget::LOCAL, KIND).ok()?;
    locate_row(&text, &rejection.message)
        .or_else(|| locate_in_object(&text, rejection))
        .or_else(|| locate_limit(&text, &rejection.message))
        .or_else(|| locate_quoted(&text, &rejection.code, &rejection.message))
        .or_else(|| locate_section(&text, section_of_rule(&rejection.code)?))
}

/// Finds the object that a message names at its end, and the value in it that is at fault.
fn locate_in_object(text: &str, rejection: &RejectionBody) -> Option<String> {
    let (message, object) = rejection.message.rsplit_once(" (in `")?;
    let (kind, id) = object.split_once("`)")?.0.split_once(':')?;
    let entries = entries_of(kind, id);

    let quoted = message.split('`').skip(1).step_by(2);
    let named: Vec<&str> = quoted.chain(rejection.examples.iter().map(String::as_str)).collect();
    let mut entry = None;
    let mut value = None;
    yaml::search(text, |node| {
        let Some(keys) = entries.iter().find(|keys| is_within(node, keys)) else { return };
        if node.path.len() == keys.len() {
            entry.get_or_insert_with(|| place(node));
        } else if value.is_none() && named.iter().any(|name| has_value(node, name)) {
            value = Some(place(node));
        }
    });
    // An object that is pruned has no entry.
    value.or(entry).or_else(|| locate_section(text, entries.first()?.first()?))
}

/// Finds the limits of the rule and the place that a message names.
fn locate_limit(text: &str, message: &str) -> Option<String> {
    let keys = ["limits", message.split('`').nth(1)?].map(str::to_owned);
    let words = Vec::from_iter(message.split([' ', '`', ',']).map(|it| it.trim_end_matches(':')));

    let mut found = None;
    yaml::search(text, |node| {
        let is_named = node.path.len() == 3 && node.key().is_some_and(|key| words.contains(&key));
        if is_named && is_within(node, &keys) {
            found.get_or_insert_with(|| place(node));
        }
    });
    found
}

/// The paths under which a file describes an object.
fn entries_of(kind: &str, id: &str) -> Vec<Vec<String>> {
    let path = |keys: &[&str]| keys.iter().map(ToString::to_string).collect();
    match (kind, id.split_once('/')) {
        ("org" | "settings", _) => vec![path(&["org"])],
        ("till", Some((store, till))) => vec![path(&["stores", store, "tills", till])],
        ("hours", _) => {
            Vec::from_iter(id.rsplit_once(':').map(|(place, day)| path(&["hours", place, day])))
        }
        ("rule", _) => vec![path(&["rules", id]), path(&["limits", id])],
        ("entity", _) => vec![path(&["entities", id]), path(&["action-tables", id])],
        _ => vec![path(&[&format!("{kind}s"), id])],
    }
}

fn is_within(node: &Node<'_>, keys: &[String]) -> bool {
    let is_endpoint = node.key_at(0) == Some("endpoints");
    keys.iter().enumerate().all(|(position, key)| match node.key_at(position) {
        Some(own) if is_endpoint && position == 1 => endpoint_id(own).as_ref() == Some(key),
        Some(own) if position == 1 && node.key_at(0) == Some("stores") => {
            own.eq_ignore_ascii_case(key)
        }
        own => own == Some(key.as_str()),
    })
}

/// The ID of the endpoint with this key, in which parameters have no names.
fn endpoint_id(key: &str) -> Option<String> {
    let (method, path) = key.split_once(' ')?;
    let (id, _) = plan::endpoint_id(&method.to_ascii_uppercase(), path).ok()?;
    Some(id.to_string())
}

/// Whether a field's key or value is what a message names. Messages also name an object by its
/// display name, which is then not at fault.
fn has_value(node: &Node<'_>, name: &str) -> bool {
    let is_place = |text: &str| text.split_once(':').is_some_and(|(_, code)| code == name);
    let is_value = node.text().is_some_and(|text| text == name || is_place(text));
    node.key() == Some(name) || (is_value && node.key() != Some("name"))
}

/// The section that breaks a rule about the whole organisation.
fn section_of_rule(code: &str) -> Option<&'static str> {
    match code {
        "last_owner" => Some("users"),
        "exclusion_invalid" | "exclusion_violated" => Some("exclusions"),
        "scope_in_use" => Some("scopes"),
        _ => None,
    }
}

fn locate_section(text: &str, section: &str) -> Option<String> {
    let mut found = None;
    yaml::search(text, |node| {
        if node.path.len() == 1 && node.key() == Some(section) {
            found.get_or_insert_with(|| place(node));
        }
    });
    found
}

fn place(node: &Node<'_>) -> String {
    format!("line {} (`{}`)", node.line, abbreviate(&node.dotted_path()))
}

/// Finds the first entry or value that a message quotes.
fn locate_quoted(text: &str, code: &str, message: &str) -> Option<String> {
    let parts: Vec<&str> = message.split('`').collect();
    // Each quoted value, with the text before it.
    let quoted: Vec<(&str, &str)> = parts
        .chunks(2)
        .filter_map(|pair| Some((pair.first()?.trim_end(), *pair.get(1)?)))
        .collect();
    let ((before, first), (_, last)) = (*quoted.first()?, *quoted.last()?);
    let (mut named, mut values) = (None, Vec::new());
    let is_reference = code.ends_with("_unknown");
    yaml::search(text, |node| {
        let is_named = if is_reference {
            refers_to(node, before, first)
        } else {
            defines(node, before, first)
        };
        if is_named && named.is_none() {
            named = Some(place(node));
        }
        if node.text() == Some(last) && values.len() < 2 {
            values.push(place(node));
        }
    });
    // A value that occurs twice may be valid in one of its places.
    let only_value = values.pop().filter(|_| values.is_empty());
    named.or(only_value)
}

/// Finds the row of an action table that a message names by its number.
fn locate_row(text: &str, message: &str) -> Option<String> {
    let (entity, rest) = message.split_once("action table of `entity:")?.1.split_once("`: row ")?;
    let (number, problem) = rest.split_once(':')?;
    let (number, mut lines): (usize, _) = (number.parse().ok()?, Vec::new());
    let is_about_tests = problem.contains("test") || problem.contains("can meet");
    yaml::search(text, |node| {
        if [0, 1, 2].map(|at| node.key_at(at)) != ["action-tables", entity, "rows"].map(Some) {
            return;
        }
        match (node.path.len(), node.key_at(4), lines.last_mut()) {
            (4, ..) => lines.push(node.line),
            (5, Some("require"), Some(line)) if is_about_tests => *line = node.line,
            _other => {}
        }
    });
    Some(format!("line {} (`action-tables.{entity}`)", lines.get(number.checked_sub(1)?)?))
}

/// Whether the node is the entry of an object that a message names as ``zone `north` `` or as
/// `` `zone:north` ``.
fn defines(node: &Node<'_>, before: &str, quoted: &str) -> bool {
    let (2, Some(section), Some(key)) = (node.path.len(), node.key_at(0), node.key_at(1)) else {
        return false;
    };
    let kind = || section.trim_end_matches('s');
    if key == quoted {
        return before.ends_with(&kind().replace('-', " "));
    }
    quoted.split_once(':') == Some((kind(), key))
}

/// Whether the node refers to an object that a message names as ``zone `north` ``.
fn refers_to(node: &Node<'_>, before: &str, quoted: &str) -> bool {
    let Some(text) = node.text().filter(|text| text.ends_with(quoted)) else { return false };
    let noun = before.trim_end_matches(" with ID").rsplit(' ').next().unwrap_or_default();
    if text.split_once(':') == Some((noun, quoted)) {
        return true;
    }
    let is_field_of_kind = (1..node.path.len())
        .filter_map(|position| node.key_at(position))
        .any(|key| key.trim_end_matches('s').ends_with(noun) || key == "parent");
    text == quoted && is_field_of_kind
}

//! Finds the line of a policy file that an error is about.

use bailiwick_policy::name::abbreviate;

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
/// the first entry or value that the message quotes.
pub fn locate_rejection(bytes: &[u8], code: &str, message: &str) -> Option<String> {
    let text = yaml::decode(bytes, Budget::LOCAL, KIND).ok()?;
    if let Some(place) = locate_row(&text, message) {
        return Some(place);
    }
    let parts: Vec<&str> = message.split('`').collect();
    // Each quoted value, with the text before it.
    let quoted: Vec<(&str, &str)> = parts
        .chunks(2)
        .filter_map(|pair| Some((pair.first()?.trim_end(), *pair.get(1)?)))
        .collect();
    let ((before, first), (_, last)) = (*quoted.first()?, *quoted.last()?);
    let (mut named, mut values) = (None, Vec::new());
    let is_reference = code.ends_with("_unknown");
    yaml::search(&text, |node| {
        let place = || format!("line {} (`{}`)", node.line, abbreviate(&node.dotted_path()));
        let is_named = if is_reference {
            refers_to(node, before, first)
        } else {
            defines(node, before, first)
        };
        if is_named && named.is_none() {
            named = Some(place());
        }
        if node.text() == Some(last) && values.len() < 2 {
            values.push(place());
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

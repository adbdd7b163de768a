//! Replaces references of the form `type:id` in texts from the cluster with display names.

use std::collections::BTreeSet;

use bailiwick_admin::parse::parse_object;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::name::search_form;

use super::effect::{Read, Response};
use super::model::Model;
use super::query::{Fresh, Query, QueryKey};
use super::widgets::canvas::TextLine;
use crate::sentence::NAMES_MAX;

/// The fields of a diff whose values are bare IDs, each with the type of its IDs.
const ID_FIELDS: [(&str, &str); 4] = [
    ("group", "access-group"),
    ("default_group", "access-group"),
    ("zone", "zone"),
    ("concept", "concept"),
];

/// The query for the names of the first objects that the screen's text refers to.
pub fn query(model: &Model) -> Option<Query> {
    let mut ids = BTreeSet::new();
    for (line, _) in (model.view.screen().prose)(model) {
        if ids.len() >= NAMES_MAX {
            break;
        }

        let qualified = qualify_diff_ids(&line);
        let words = qualified.as_ref().unwrap_or(&line).split(' ');
        ids.extend(words.filter_map(|word| parse_reference(model, word)).map(|(_, id)| id));
    }

    (!ids.is_empty())
        .then(|| Query::read(QueryKey::Names, Read::Names(ids, model.at()), Fresh::OnChange))
}

/// The prose of a table that is scrolled to the row `top`. It covers two whole pages, so that names
/// are read again only once per page.
pub fn of_rows<T>(
    model: &Model,
    rows: &[T],
    top: usize,
    text: impl Fn(&T) -> String,
) -> Vec<TextLine> {
    let page = usize::from(model.size.1).max(1);
    let shown = rows.iter().skip(top / page * page).take(2 * page);
    shown.map(|row| (text(row), model.theme.text)).collect()
}

pub fn in_lines(model: &Model, lines: impl IntoIterator<Item = TextLine>) -> Vec<TextLine> {
    lines.into_iter().map(|(line, style)| (in_text(model, &line), style)).collect()
}

/// Replaces `user:kit` with `Kit Arden (kit)`, or with `user kit` while the name is unknown.
pub fn in_text(model: &Model, text: &str) -> String {
    match qualify_diff_ids(text) {
        Some(diff_line) => replace(model, &diff_line, name_or_key),
        None => replace(model, text, describe),
    }
}

/// Replaces `store:north-4` with the name alone, since a column has no room for the ID as well.
pub fn in_cell(model: &Model, text: &str) -> String {
    replace(model, text, |model, reference, id| {
        prefix_place_kind(id, name_or_key(model, reference, id))
    })
}

/// Replaces each reference in a text, and the backticks around it, with the result of `name`.
fn replace(model: &Model, text: &str, name: fn(&Model, &str, &ObjectId) -> String) -> String {
    let replace_word = |word: &str| match parse_reference(model, word) {
        Some((reference, id)) => {
            let unquoted = word.replace(&format!("`{reference}`"), reference);
            unquoted.replacen(reference, &name(model, reference, &id), 1)
        }
        None => word.to_owned(),
    };
    text.split(' ').map(replace_word).collect::<Vec<_>>().join(" ")
}

/// Turns the line `zone: none → north` of a diff into `zone: none → zone:north`.
fn qualify_diff_ids(line: &str) -> Option<String> {
    let (label, values) = line.split_once(": ")?;
    let (_, kind) = ID_FIELDS.iter().find(|(field, _)| *field == label.trim_start())?;
    let (old, new) = values.split_once(" → ")?;

    let [old, new] =
        [old, new].map(|key| if key == "none" { key.to_owned() } else { format!("{kind}:{key}") });
    Some(format!("{label}: {old} → {new}"))
}

/// The part of a word that refers to an object with a name, and that object.
fn parse_reference<'a>(model: &Model, word: &'a str) -> Option<(&'a str, ObjectId)> {
    let reference = word.trim_matches(['`', ',', ';', ':', '.', '(', ')']);
    let id = parse_object(reference, model.org.as_ref()).ok()?;

    let has_name = matches!(
        id,
        ObjectId::Zone(..)
            | ObjectId::Concept(..)
            | ObjectId::Store(..)
            | ObjectId::Group(..)
            | ObjectId::User(..)
            | ObjectId::Control(..)
            | ObjectId::UserGroup(..)
            | ObjectId::Set(..)
            | ObjectId::Role(..)
            | ObjectId::Application(..)
    );
    has_name.then_some((reference, id))
}

/// The name of an object, followed by its key unless the two differ only in case and punctuation.
fn describe(model: &Model, reference: &str, id: &ObjectId) -> String {
    let (kind, key) = reference.split_once(':').unwrap_or_default();
    let Some(name) = name_of(model, id) else { return format!("{} {key}", kind.replace('-', " ")) };

    let letters = |text: &str| search_form(text).replace(|c: char| !c.is_alphanumeric(), "");
    let name = if letters(name) == letters(key) { name.clone() } else { format!("{name} ({key})") };
    prefix_place_kind(id, name)
}

fn name_or_key(model: &Model, reference: &str, id: &ObjectId) -> String {
    let (_, key) = reference.split_once(':').unwrap_or_default();
    name_of(model, id).map_or(key, String::as_str).to_owned()
}

fn name_of<'a>(model: &'a Model, id: &ObjectId) -> Option<&'a String> {
    match model.requests.reply(QueryKey::Names) {
        Some((_, Response::Names(names))) => names.get(id),
        _ => None,
    }
}

/// Prefixes the name of a zone or a concept, which could otherwise be mistaken for a store.
fn prefix_place_kind(id: &ObjectId, name: String) -> String {
    match id {
        ObjectId::Zone(..) => format!("zone {name}"),
        ObjectId::Concept(..) => format!("concept {name}"),
        _ => name,
    }
}

//! Puts names into the texts of nodes, which refer to objects as `type:id`.

use std::collections::BTreeSet;

use bailiwick_admin::parse::parse_object;
use bailiwick_policy::ids::ObjectId;

use super::effect::{Read, Response};
use super::model::Model;
use super::query::{Fresh, Query, QueryKey};
use super::widgets::canvas::TextLine;

/// The query for the names of the objects that the screen's text refers to.
pub fn query(model: &Model) -> Option<Query> {
    let lines = (model.view.screen().prose)(model);
    let words = lines.iter().flat_map(|(line, _)| line.split(' '));
    let ids: BTreeSet<ObjectId> =
        words.filter_map(|word| Some(reference(model, word)?.1)).collect();
    (!ids.is_empty())
        .then(|| Query::read(QueryKey::Names, Read::Names(ids, model.at()), Fresh::OnChange))
}

pub fn in_lines(model: &Model, lines: impl IntoIterator<Item = TextLine>) -> Vec<TextLine> {
    lines.into_iter().map(|(line, style)| (in_text(model, &line), style)).collect()
}

/// Replaces `user:kit` with `Kit Arden (kit)`, or with `user kit` while the name is unknown.
pub fn in_text(model: &Model, text: &str) -> String {
    let replace = |word: &str| match reference(model, word) {
        Some((typed, id)) => {
            let name = describe(model, typed, &id);
            word.replace(&format!("`{typed}`"), typed).replacen(typed, &name, 1)
        }
        None => word.to_owned(),
    };
    text.split(' ').map(replace).collect::<Vec<_>>().join(" ")
}

/// The part of a word that refers to an object with a name, and that object.
fn reference<'a>(model: &Model, word: &'a str) -> Option<(&'a str, ObjectId)> {
    let typed = word.trim_matches(['`', ',', ';', ':', '.', '(', ')']);
    let id = parse_object(typed, model.org.as_ref()).ok()?;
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
    has_name.then_some((typed, id))
}

fn describe(model: &Model, typed: &str, id: &ObjectId) -> String {
    let (kind, key) = typed.split_once(':').unwrap_or_default();
    let name = match model.requests.reply(QueryKey::Names) {
        Some((_, Response::Names(names))) => names.get(id),
        _ => None,
    };
    let Some(name) = name else { return format!("{} {key}", kind.replace('-', " ")) };
    let letters = |text: &str| text.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let name = if letters(name) == letters(key) { name.clone() } else { format!("{name} ({key})") };
    match id {
        ObjectId::Zone(..) | ObjectId::Concept(..) => format!("{kind} {name}"),
        _ => name,
    }
}

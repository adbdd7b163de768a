//! Guesses which header holds a field, for a survey of a file's columns.

use super::columns::{ACCESS_GROUP, TILLS, lists_inherited_groups};
use super::kind::ImportKind;
use crate::import::spelling::letters;

/// Alternatives for one part of a header, in order of preference. An empty one omits the part.
type Words = &'static [&'static str];

const STORE: Words = &["store", "shop", "branch", "site", "location", ""];
const NUMBER: Words = &["code", "no", "nr", "number", "id", ""];
const NAME: Words = &["name"];
const ZONE: Words = &["zone", "region", "area", "district"];
const TILL: Words = &["till", "register", "lane", "terminal", ""];

/// The index of the header that probably holds a field, although it has another name.
pub(crate) fn guess_column(kind: ImportKind, field: &str, header: &[String]) -> Option<usize> {
    if field == ACCESS_GROUP && kind == ImportKind::Stores && lists_inherited_groups(header) {
        return None;
    }
    let (nouns, endings) = usual_words(kind, field)?;

    let names: Vec<String> = header.iter().map(|name| letters(name)).collect();
    let candidates =
        endings.iter().flat_map(|ending| nouns.iter().map(move |noun| format!("{noun}{ending}")));
    candidates
        .filter(|candidate| !candidate.is_empty())
        .find_map(|candidate| names.iter().position(|name| *name == candidate))
}

/// The nouns and the endings that form a field's usual headers, such as `store` and `no`.
fn usual_words(kind: ImportKind, field: &str) -> Option<(Words, Words)> {
    let own: Words = match kind {
        ImportKind::Zones => &["zone", "region", "area", "district", ""],
        ImportKind::Concepts => &["concept", "format", "brand", "banner", ""],
        ImportKind::Tills => TILL,
        ImportKind::Stores | ImportKind::Allocations => STORE,
        ImportKind::Users | ImportKind::Endpoints | ImportKind::OpenApi => &[""],
    };

    let words: (Words, Words) = match (field, kind) {
        ("code", _) => (own, NUMBER),
        ("name", _) => (own, NAME),
        ("store", ImportKind::Tills) => (STORE.split_last()?.1, NUMBER),
        ("store", _) => (STORE, NUMBER),
        ("zone", _) => (ZONE, &["code", "id", ""]),
        ("concept", _) => (&["concept", "format", "brand", "banner"], &["code", "id", ""]),
        ("parent", _) => (&["parent"], &["code", "id", "zone", "region"]),
        (ACCESS_GROUP, _) => (&["access", ""], &["group"]),
        (TILLS, _) => (&["", "numberof"], &["tills", "registers", "lanes", "checkouts"]),
        ("latitude", _) => (&[""], &["lat"]),
        ("longitude", _) => (&[""], &["lon", "lng", "long"]),
        ("time_zone", _) => (&[""], &["tz"]),
        ("email", _) => (&["", "work"], &["email", "emailaddress", "mail"]),
        ("firstName", _) => (&[""], &["givenname", "forename"]),
        ("lastName", _) => (&[""], &["surname", "familyname"]),
        ("path", _) => (&[""], &["url", "uri", "route", "endpoint"]),
        ("method", _) => (&["http", ""], &["method", "verb"]),
        _ => return None,
    };
    Some(words)
}

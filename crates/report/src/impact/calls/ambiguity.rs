//! Finds calls that reach an endpoint before a change, and are refused after it because a server
//! could route them to a new one, such as `/x/EXPORT` once `/x/export` exists.

use bailiwick_decide::index::matcher::{Match, Matcher};
use bailiwick_model::path::{Part, example, fill, fold};
use itertools::Itertools;

use super::Template;

/// Ways to write a segment: as it is, in another case, or with text that some servers drop.
const SPELLINGS: [fn(&str) -> String; 3] =
    [str::to_owned, str::to_uppercase, |text| format!("{text};v=1")];

/// Returns an example of the calls that a new template makes ambiguous.
pub(super) fn lost_call(
    added: &Template<'_>,
    templates: &[Template<'_>],
    [before, after]: &[Matcher; 2],
) -> Option<String> {
    let method = added.method;
    let is_lost = |path: &String| {
        matches!(before.find(method, path), Match::Endpoint(_))
            && matches!(after.find(method, path), Match::Malformed)
    };

    let existing = templates.iter().filter(|other| !other.is_added() && other.is_for(method));
    let path = existing.flat_map(|other| similar_paths(other, added)).find(is_lost)?;
    Some(format!("`{method} {path}`"))
}

/// Returns paths of an existing template that a server may read as paths of the added one.
fn similar_paths(existing: &Template<'_>, added: &Template<'_>) -> Vec<String> {
    let length = if existing.has_length(added.parts.len()) {
        added.parts.len()
    } else {
        existing.parts.len()
    };

    // To some servers a trailing slash is one more segment, which only a tail matches.
    let fits = added.has_length(if added.has_tail() { length + 1 } else { length });
    if !fits || have_different_literals(existing, added) {
        return Vec::new();
    }

    let mut paths = Vec::new();
    for spell in SPELLINGS {
        let segment = |at| {
            let theirs = spell(&fill(added.part(at).as_str(), "1"));
            let ours = existing.part(at);
            if ours.takes(&theirs) { theirs } else { fill(ours.as_str(), &theirs) }
        };

        let path = example(&format!("/{}", (0..length).map(segment).join("/")), "");
        let with_slash = format!("{path}/");
        paths.extend([path, with_slash]);
    }
    paths
}

/// Whether two templates have literals at the same position that differ by more than case.
fn have_different_literals(one: &Template<'_>, other: &Template<'_>) -> bool {
    one.parts.iter().zip(&other.parts).any(|pair| match pair {
        (Part::Literal(one), Part::Literal(other)) => one != other && fold(one) != fold(other),
        _has_parameter => false,
    })
}

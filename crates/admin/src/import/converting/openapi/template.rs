//! Derives an endpoint's path template, and a fallback for its resource, from an OpenAPI path.

use std::collections::BTreeSet;

use bailiwick_policy::name::abbreviate;
use bailiwick_policy::path::{self, Part, Template};

use crate::import::converting::notes::openapi::{NoteCode, Remarks};

/// Joins the base path and the path. `multi_segment` names the parameters whose values may contain
/// slashes.
pub(super) fn build(
    base: &str,
    path: &str,
    multi_segment: &BTreeSet<&str>,
    remarks: &mut Remarks,
) -> Result<Template, &'static str> {
    let mut text =
        if path == "/" && !base.is_empty() { base.to_owned() } else { [base, path].concat() };

    // Only the last parameter can match several segments, and is then written `{name+}`.
    let (_, last) = path.rsplit_once('/').unwrap_or_default();
    let tail = last.strip_prefix('{').and_then(|name| name.strip_suffix('}'));
    if tail.is_some_and(|name| multi_segment.contains(name)) {
        text.pop();
        text.push_str("+}");
    }

    let mut template = path::template(&text)?;
    // The row's path is parsed again, which would trim the last segment of `/orders /`.
    if template.shown.ends_with(char::is_whitespace) {
        template.shown.push('/');
    }

    if template.matchable {
        add_remarks(&template, multi_segment, remarks);
    }
    Ok(template)
}

/// Notes where a template matches other requests than the document's path suggests.
fn add_remarks(template: &Template, multi_segment: &BTreeSet<&str>, remarks: &mut Remarks) {
    let names = template.parameters.iter().map(String::as_str);
    for name in names.filter(|name| multi_segment.contains(name)) {
        remarks.push((NoteCode::SingleSegment, format!("`{}`", abbreviate(name))));
    }

    // OpenAPI has only `{name}`, but templates also give a meaning to `*`, `:name` and others.
    if path::canonical_segments(&template.canonical).any(|part| part == Part::Tail)
        || template.parameters.len() > template.shown.matches('{').count()
    {
        remarks.push((NoteCode::Wildcard, format!("imported as `{}`", template.shown)));
    }

    for note in &template.notes {
        remarks.push((NoteCode::PathNormalised, note.text().to_owned()));
    }
}

/// Whether a path equals a prefix or lies below it. `/search` does not cover `/search-config`.
pub(super) fn is_below(path: &str, prefix: &str) -> bool {
    let mut own = segments(path);
    segments(prefix).all(|segment| own.next() == Some(segment))
}

/// Whether a segment of a path suggests that a POST to it only reads.
pub(super) fn suggests_reading(path: &str) -> bool {
    segments(path).any(|segment| matches!(segment, "search" | "aggregate" | "query"))
}

/// The first segment that is not `api`, a version or a parameter.
pub(super) fn first_noun(path: &str) -> Option<&str> {
    segments(path).find(|segment| {
        !segment.eq_ignore_ascii_case("api")
            && !is_version(segment)
            && !segment.contains(['{', '*'])
            && !segment.starts_with(':')
    })
}

/// Whether a segment is like `v2` or `2024-01-01`.
fn is_version(segment: &str) -> bool {
    let number = segment.strip_prefix(['v', 'V']);
    number.is_some_and(|number| number.starts_with(|c: char| c.is_ascii_digit()))
        || segment.chars().all(|c| c.is_ascii_digit() || matches!(c, '.' | '-'))
}

fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|segment| !segment.is_empty())
}

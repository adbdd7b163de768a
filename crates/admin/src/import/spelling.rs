//! Compares names as people type them, and suggests corrections.

use bailiwick_policy::limits::NAME_CHARS_MAX;
use bailiwick_policy::name::abbreviate;

/// A name without case, spaces and punctuation: `Time zone` and `time_zone` are equal.
pub(super) fn letters(name: &str) -> String {
    folded_letters(name).collect()
}

/// Compares the [`letters`] of two names, and stops at the first difference.
pub(super) fn have_same_letters(one: &str, other: &str) -> bool {
    folded_letters(one).eq(folded_letters(other))
}

fn folded_letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
}

/// Whether a header is that of a column of passwords, or of their hashes.
pub(super) fn is_password(header: &str) -> bool {
    letters(header).contains("password")
}

/// The known name of which `text` is most likely a misspelling.
pub(super) fn closest<'a>(text: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let text = letters(text);
    let length = text.chars().count();
    let typos_max = match length {
        4..=6 => 1,
        7..=NAME_CHARS_MAX => 2,
        _ => return None,
    };

    let distances = known.into_iter().filter_map(|name| {
        let other = letters(name);
        // The distance is at least the difference in length, which is much cheaper to compute.
        let is_near = other.chars().count().abs_diff(length) <= typos_max;
        is_near.then(|| (strsim::osa_distance(&text, &other), name))
    });
    distances.filter(|(typos, _)| *typos <= typos_max).min().map(|(_, name)| name)
}

/// The end of a message that suggests the closest name; empty if none is close.
pub(super) fn did_you_mean<'a>(text: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    closest(text, known)
        .map(|name| format!("; did you mean `{}`?", abbreviate(name)))
        .unwrap_or_default()
}

//! Reads names from cells, into which people paste tabs and line breaks.

use bailiwick_policy::name::{BadName, Name, abbreviate, is_bidirectional_control};

/// Parses a name. Other whitespace than tabs and line breaks is valid in a name, so it is kept:
/// importing an export must not rename anything.
pub(super) fn parse(text: &str) -> Result<Name, String> {
    let text = if has_break(text) { collapse(text) } else { text.to_owned() };
    text.parse::<Name>().map_err(|error| describe_invalid(&text, &error))
}

/// Whether the text has a tab or a line break.
pub(super) fn has_break(text: &str) -> bool {
    text.contains(|c: char| c.is_control() && c.is_whitespace())
}

/// Replaces each run of whitespace with one space.
pub(super) fn collapse(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Quotes an invalid text, and names its first control character, which an editor does not show.
pub(super) fn describe_invalid(text: &str, error: &BadName) -> String {
    let is_control = |c: char| (c.is_control() && c != '\n') || is_bidirectional_control(c);
    let control = text.chars().enumerate().find(|(_, c)| is_control(*c));
    let remedy = control
        .map(|(index, c)| format!(": remove U+{:04X} at character {}", u32::from(c), index + 1));
    format!("`{}`: {error}{}", abbreviate(text), remedy.unwrap_or_default())
}

//! Escapes untrusted text, so that control and bidirectional characters never reach a terminal.
//! Right-to-left words are isolated, so that they don't reorder the text beside them.

use std::fmt::Write as _;

use bailiwick_policy::name::is_bidirectional_control;
use serde_json::Value;

pub(crate) fn is_unsafe(c: char) -> bool {
    c.is_control() || is_bidirectional_control(c) || matches!(c, '\u{2028}' | '\u{2029}')
}

/// The text in its printed form, for a terminal or for other outputs.
pub fn for_output(text: &str, terminal: bool) -> String {
    if terminal { isolate_right_to_left(&safe(text)) } else { safe(text) }
}

/// The text with every control and bidirectional character as an escape.
pub fn safe(text: &str) -> String {
    if !text.contains(is_unsafe) {
        return text.to_owned();
    }
    text.chars().fold(String::with_capacity(text.len() + 16), |mut shown, c| {
        if is_unsafe(c) {
            let _ = write!(shown, "\\u{{{:x}}}", c as u32);
        } else {
            shown.push(c);
        }
        shown
    })
}

/// JSON on one line. Unsafe characters are written as `\uXXXX`, which has the same meaning.
pub fn safe_json(value: &Value) -> String {
    escape_json(value.to_string())
}

/// Like [`safe_json`], but indented on many lines, for people and editors.
pub fn safe_json_lines(value: &Value) -> Vec<String> {
    let text = serde_json::to_string_pretty(value).unwrap_or_else(|_| value.to_string());
    text.lines().map(|line| escape_json(line.to_owned())).collect()
}

fn escape_json(text: String) -> String {
    if !text.contains(is_unsafe) {
        return text;
    }
    text.chars().fold(String::with_capacity(text.len() + 16), |mut shown, c| {
        if is_unsafe(c) {
            let _ = write!(shown, "\\u{:04x}", c as u32);
        } else {
            shown.push(c);
        }
        shown
    })
}

/// Characters that are written from right to left, by their Unicode blocks.
fn is_right_to_left(c: char) -> bool {
    matches!(c,
        '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefe}'
        | '\u{10800}'..='\u{10fff}' | '\u{1e800}'..='\u{1efff}')
}

/// Isolates each run of right-to-left words, so that a terminal that reorders them leaves adjacent
/// numbers and columns in place. Two spaces separate columns, and so end a run.
pub(crate) fn isolate_right_to_left(text: &str) -> String {
    const ISOLATE: &str = "\u{2068}";
    const END: &str = "\u{2069}";
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, from)) =
        rest.find(is_right_to_left).and_then(|start| rest.split_at_checked(start))
    {
        let other =
            from.find(|c: char| c.is_alphanumeric() && !is_right_to_left(c)).unwrap_or(from.len());
        let within = from.get(..from.find("  ").unwrap_or(from.len()).min(other)).unwrap_or(from);
        let end = within
            .char_indices()
            .rfind(|(_, c)| is_right_to_left(*c))
            .map_or(within.len(), |(at, c)| at + c.len_utf8());
        let (stretch, after) = from.split_at_checked(end).unwrap_or((from, ""));
        shown.extend([before, ISOLATE, stretch, END]);
        rest = after;
    }
    shown + rest
}

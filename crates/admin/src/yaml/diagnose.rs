//! Finds out why a file can't be read, if the cause is the tool or the step that produced it.

use bailiwick_policy::name::abbreviate;
use serde::de::IgnoredAny;

use super::{Location, YamlError};
use crate::sniff::{Content, sniff};

/// The delimiters of placeholders in Go templates, Jinja, shells and ERB.
const PLACEHOLDERS: [(&str, &str); 4] = [("${", "}"), ("{{", "}}"), ("{%", "%}"), ("<%", "%>")];
/// What a Go template prints for a value that is not set.
const UNSET_VALUES: [&str; 2] = ["<no value>", "%!s(<nil>)"];

/// Other kinds of YAML file, by a top-level key, with what to do about them.
const OTHER_KINDS: [(&str, &str, &str); 4] = [
    ("tests", "a test file", "run it with `bailiwick policy test`"),
    ("openapi", "an OpenAPI document", "import it with `bailiwick import openapi`"),
    ("swagger", "an OpenAPI document", "import it with `bailiwick import openapi`"),
    ("apiVersion", "a Kubernetes manifest", "render only the template of the file itself"),
];

/// Returns the likely cause of an error on `line`, if it is more useful than the error.
pub(crate) fn diagnose(text: &str, line: Option<u64>, expected: &'static str) -> Option<YamlError> {
    tool_output(text, expected)
        .or_else(|| wrong_content(sniff(text.as_bytes()), expected))
        .or_else(|| other_kind(text, expected))
        .or_else(|| placeholder_near(text, line))
        .or_else(|| pasted_text(text, line?))
}

/// Finds what version control or a terminal has left in a file. No valid file contains it.
pub(super) fn tool_output(text: &str, expected: &'static str) -> Option<YamlError> {
    let leftover = (1..).zip(text.lines()).find_map(|(line, content)| {
        let message = if content.starts_with("<<<<<<< ") || content.starts_with(">>>>>>> ") {
            format!("`{}` is a merge conflict marker: resolve the conflict", abbreviate(content))
        } else if content.contains("\u{1b}[") {
            "the text has ANSI colour codes: produce the file again without colours, for example \
             with NO_COLOR=1"
                .to_owned()
        } else {
            return None;
        };
        Some(YamlError::Leftover { line, message })
    })?;
    // Colour codes are control characters, so a short file with many of them looks binary.
    let content = sniff(text.as_bytes()).filter(|content| *content != Content::Binary);
    Some(wrong_content(content, expected).unwrap_or(leftover))
}

/// Finds a comment in a JSON document. As YAML, it would be a part of a key or a value.
pub(super) fn json_comment(text: &str) -> Option<YamlError> {
    let mut rest = text.trim_start();
    let mut comment = None;
    // The first tokens tell JSON from YAML. Comments may come before and between them.
    let mut expected = ['{', '"'].as_slice();
    while let Some(next) = rest.chars().next() {
        if comment.is_some() && expected.is_empty() {
            break;
        }
        if let Some(after) = skip_comment(rest) {
            comment = comment.or(Some(text.len() - rest.len()));
            rest = after.trim_start();
            continue;
        }
        if let Some((first, others)) = expected.split_first() {
            if *first != next {
                return None;
            }
            expected = others;
        }
        rest = skip_json_token(rest)?.trim_start();
    }

    let before = text.get(..comment.filter(|_| expected.is_empty())?)?;
    Some(YamlError::Invalid {
        location: Some(Location::after(before.as_bytes())),
        message: "JSON has no comments: remove this one, or write it as a YAML comment with `#`"
            .to_owned(),
    })
}

/// The text after the `//` or `/*` comment with which it starts.
fn skip_comment(text: &str) -> Option<&str> {
    let (_, end) = [("//", "\n"), ("/*", "*/")].into_iter().find(|it| text.starts_with(it.0))?;
    Some(text.split_once(end).map_or("", |(_, after)| after))
}

/// The text after its first token or YAML comment. `None` if that token is not JSON.
fn skip_json_token(text: &str) -> Option<&str> {
    if text.starts_with('#') {
        return text.split_once('\n').map(|(_, after)| after);
    }
    if let Some(after) = text.strip_prefix(['{', '}', '[', ']', ':', ',']) {
        return Some(after);
    }
    if text.starts_with('"') {
        let mut strings = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
        strings.next()?.ok()?;
        return text.get(strings.byte_offset()..);
    }

    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"+-.".contains(c))?;
    let (literal, after) = text.split_at_checked(end)?;
    serde_json::from_str::<IgnoredAny>(literal).is_ok().then_some(after)
}

/// The error for a file that is recognisably something else.
pub(super) fn wrong_content(content: Option<Content>, expected: &'static str) -> Option<YamlError> {
    match content? {
        Content::Json => None,
        Content::PolicyExport(_) if expected == crate::policy_file::KIND => None,
        Content::Empty => Some(YamlError::Empty(expected)),
        other => Some(YamlError::WrongContent(other.refusal(expected))),
    }
}

/// Returns the first placeholder in a value or a line.
pub(crate) fn find_placeholder(text: &str) -> Option<&str> {
    if !text.contains(['{', '<', '$']) {
        return None;
    }
    let is_variable = text.strip_prefix('$').is_some_and(|name| {
        name.starts_with(|c: char| c.is_ascii_uppercase())
            && name.len() > 1
            && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
    });
    if is_variable {
        return Some(text);
    }
    let delimited = PLACEHOLDERS.iter().find_map(|(open, close)| {
        let rest = text.get(text.find(open)?..)?;
        rest.get(..rest.find(close)? + close.len())
    });
    delimited.or_else(|| UNSET_VALUES.into_iter().find(|value| text.contains(value)))
}

/// Describes a placeholder.
pub(crate) fn unrendered(placeholder: &str) -> String {
    format!(
        "`{}` is an unrendered placeholder: render the template with all its variables set",
        abbreviate(placeholder)
    )
}

fn other_kind(text: &str, expected: &'static str) -> Option<YamlError> {
    let has_key = |key: &str| {
        let is_key = |rest: &str| rest.starts_with(':');
        text.lines().any(|line| line.strip_prefix(key).is_some_and(is_key))
    };
    let (_, kind, remedy) = OTHER_KINDS.iter().find(|(key, ..)| has_key(key))?;
    (*kind != expected).then(|| {
        YamlError::WrongContent(format!("the file looks like {kind}, not {expected}: {remedy}"))
    })
}

/// Finds a placeholder on the line of the error, or a template's statement on any line, which
/// can make the parser fail much later.
fn placeholder_near(text: &str, error_line: Option<u64>) -> Option<YamlError> {
    (1..).zip(text.lines()).find_map(|(line, content)| {
        let content = content.trim();
        let is_near = Some(line) == error_line;
        let value = content.rsplit([' ', ':']).next().unwrap_or_default();
        let placeholder =
            find_placeholder(content).or_else(|| find_placeholder(value).filter(|_| is_near))?;
        (is_near || content.starts_with(placeholder))
            .then(|| YamlError::Leftover { line, message: unrendered(placeholder) })
    })
}

/// Finds what editors and pasting leave on the line of the error or beside it. The parser can take
/// it for a part of a value, and notice only on the next line.
fn pasted_text(text: &str, error_line: u64) -> Option<YamlError> {
    let is_json = text.trim_start().starts_with(['{', '[']);
    let lines = (1_u64..).zip(text.lines()).skip_while(|(line, _)| line + 1 < error_line);
    lines.take_while(|(line, _)| *line <= error_line + 1).find_map(|(line, content)| {
        let start = content.trim_start();
        if start.is_empty() || start.starts_with('#') {
            return None;
        }
        let after_key = content.split_once(':').and_then(|(_, value)| value.chars().next());
        let mut spaces = content.chars().take_while(|c| c.is_whitespace()).chain(after_key);
        let message = if content.starts_with("```") {
            "the line is a Markdown code fence: remove it".to_owned()
        } else if start.starts_with("//") {
            "`//` does not start a comment in JSON or YAML: remove the line".to_owned()
        } else if !is_json && content.trim_start_matches(' ').starts_with('\t') {
            "the line is indented with a tab: indent it with spaces".to_owned()
        } else {
            let space = spaces.find(|c| c.is_whitespace() && !c.is_ascii())?;
            format!("U+{:04X} only looks like a space: replace it with one", u32::from(space))
        };
        Some(YamlError::Invalid { location: Some(Location { line, column: 1 }), message })
    })
}

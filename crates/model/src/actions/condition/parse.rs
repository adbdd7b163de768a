//! Parses tests, properties and values.

use std::str::FromStr;

use core::net::IpAddr;
use ipnet::IpNet;

use super::{Comparison, Operand, Property, PropertyType, Source, Test, Value};
use crate::limits::{NAME_CHARS_MAX, TEST_OPERANDS_MAX};
use crate::name::abbreviate;

const TEST_FORMS: &str = "expected PROPERTY OPERATOR VALUE with <, <=, >, >=, =, != or in, such as \
    `resource.amount >= 0`; `creator != subject`; or `time in Mon-Sat 08:00-20:00`";
const WINDOW_FORM: &str =
    "expected `time in DAYS FROM-TO`, such as `time in Mon-Fri|Sun 22:00-06:00`";

/// Longer operators come before their prefixes.
pub(super) const COMPARISONS: [Comparison; 4] =
    [Comparison::AtMost, Comparison::AtLeast, Comparison::Below, Comparison::Above];

/// Splits tests that are joined with `and`. An empty text has none.
pub fn split_tests(text: &str) -> Vec<&str> {
    if text.trim().is_empty() { Vec::new() } else { split_unquoted(text, " and ") }
}

/// Parses any test that can be stored. Also returns its text values that have no quotes.
pub(super) fn parse_with_bare_words(text: &str) -> Result<(Test, Vec<&str>), String> {
    let mut bare_words = Vec::new();
    let test = parse_test(text.trim(), &mut bare_words)
        .map_err(|problem| format!("invalid test `{}`: {problem}", abbreviate(text)))?;
    Ok((test, bare_words))
}

fn parse_stored(text: &str) -> Result<Test, String> {
    parse_with_bare_words(text).map(|(test, _)| test)
}

pub(super) fn parse_test<'a>(text: &'a str, bare_words: &mut Vec<&'a str>) -> Result<Test, String> {
    let (left, rest) = split_at_operator(text).ok_or(TEST_FORMS)?;
    let after = |operator: &str| rest.strip_prefix(operator).map(str::trim_start);
    match left {
        "time" => {
            let window = after("in ").and_then(|window| window.parse().ok());
            return Ok(Test::Time(window.ok_or(WINDOW_FORM)?));
        }
        "creator" if after("=") == Some("subject") => {
            return Ok(Test::Creator { is_subject: true });
        }
        "creator" if after("!=") == Some("subject") => {
            return Ok(Test::Creator { is_subject: false });
        }
        "creator" => return Err("expected `creator = subject` or `creator != subject`".to_owned()),
        _property => {}
    }
    let property: Property = left.parse()?;
    for comparison in COMPARISONS {
        if let Some(bound) = after(comparison.as_str()) {
            let form =
                "expected a decimal number with up to 19 digits before the point and 18 after it";
            return Ok(Test::Compare(property, comparison, bound.parse().map_err(|()| form)?));
        }
    }
    if let Some(operand) = after("!=") {
        let Operand::Value(value) = parse_operand(operand, bare_words)? else {
            return Err("an address can only be tested with `in`".to_owned());
        };
        return Ok(Test::NotEqual(property, value));
    }
    let operands = match (after("="), after("in ")) {
        (Some(operand), _) => vec![operand],
        (_, Some(list)) => split_unquoted(list, "|"),
        (None, None) => return Err(TEST_FORMS.to_owned()),
    };
    if operands.len() > TEST_OPERANDS_MAX {
        return Err(format!("it has more than {TEST_OPERANDS_MAX} values"));
    }
    let operands = operands.into_iter().map(|operand| parse_operand(operand.trim(), bare_words));
    Ok(Test::OneOf(property, operands.collect::<Result<_, _>>()?))
}

/// Splits a test into what it reads, and the rest from its operator on.
pub(super) fn split_at_operator(text: &str) -> Option<(&str, &str)> {
    let (left, rest) = text.split_at(text.find([' ', '<', '>', '=', '!'])?);
    Some((left, rest.trim_start()))
}

fn parse_operand<'a>(text: &'a str, bare_words: &mut Vec<&'a str>) -> Result<Operand, String> {
    if is_word(text) {
        bare_words.push(text);
    }
    if let Some(network) = parse_network(text) {
        return match network.trunc() {
            exact if exact == network => Ok(Operand::Network(network)),
            other => Err(format!("`{network}` is not the start of a network: write `{other}`")),
        };
    }
    match Value::parse(text) {
        Value::Text(value) if value.chars().count() > NAME_CHARS_MAX => {
            Err(format!("a value has more than {NAME_CHARS_MAX} characters"))
        }
        Value::Text(value) if value.contains(char::is_control) => {
            Err("a value has a control character".to_owned())
        }
        Value::Text(value) if *value == *text && !is_word(text) => Err(format!(
            "invalid value `{}`: expected a number, true, false, a network, a word, or text in \
             double quotes; a value cannot be another property",
            abbreviate(text)
        )),
        Value::Number(number) if number.to_decimal().is_none() => {
            Err("a number has more than 19 digits before the point or 18 after it".to_owned())
        }
        value => Ok(Operand::Value(value)),
    }
}

fn parse_network(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| Some(text.parse::<IpAddr>().ok()?.into()))
}

/// Whether a text parses as itself without quotes.
pub(super) fn is_word(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'))
        && !matches!(text, "true" | "false" | "and")
}

fn split_unquoted<'a>(text: &'a str, separator: &str) -> Vec<&'a str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (at, character) in text.char_indices() {
        let (before, rest) = text.split_at(at);
        if !is_quoted && at >= start && rest.starts_with(separator) {
            parts.push(before.split_at(start).1);
            start = at + separator.len();
        }
        is_quoted ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
    }
    parts.push(text.split_at(start).1);
    parts
}

impl Value {
    /// Reads a value as JSON, or else as text without quotes.
    pub fn parse(text: &str) -> Self {
        Self::from_json(text).unwrap_or_else(|| Self::Text(text.into()))
    }

    /// Reads a JSON string, boolean or number. A number never passes through a float.
    pub fn from_json(json: &str) -> Option<Self> {
        if json.starts_with('"') {
            return serde_json::from_str::<String>(json).ok().map(|text| Self::Text(text.into()));
        }
        json.parse().map(Self::Boolean).or_else(|_| json.parse().map(Self::Number)).ok()
    }
}

impl FromStr for Property {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name = |name: &str| {
            (1..=NAME_CHARS_MAX).contains(&name.len())
                && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':'))
        };
        let (of, name) = match text.split_once('.').filter(|(_, name)| is_name(name)) {
            Some(("resource", name)) => (Source::Resource, name),
            Some(("action", name)) => (Source::Action, name),
            Some(("context", name)) => (Source::Context, name),
            _other => {
                return Err(format!(
                    "invalid property `{}`: expected resource.NAME, action.NAME or context.NAME",
                    abbreviate(text)
                ));
            }
        };
        Ok(Self { of, name: name.into() })
    }
}

impl FromStr for PropertyType {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = [Self::Number, Self::Text, Self::Boolean, Self::Address];
        all.into_iter().find(|kind| kind.to_string() == text).ok_or_else(|| {
            format!(
                "invalid type `{}`: expected number, text, boolean or address",
                abbreviate(text)
            )
        })
    }
}

/// Serialises a type as text, with the given method and parser. The error is raised within the
/// visitor, which gives it a location.
macro_rules! as_text {
    ($name:ident, $expected:literal, $to_text:ident, $parse:path) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.$to_text())
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct Text;

                impl serde::de::Visitor<'_> for Text {
                    type Value = $name;

                    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                        f.write_str($expected)
                    }

                    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<$name, E> {
                        $parse(text).map_err(E::custom)
                    }
                }
                deserializer.deserialize_str(Text)
            }
        }
    };
}
pub(super) use as_text;

as_text!(Test, "a test such as `resource.amount <= 50`", stored_text, parse_stored);
as_text!(Property, "a property such as `resource.amount`", to_string, str::parse);

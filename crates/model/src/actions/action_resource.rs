//! The resource by which a check or a report names an action of a table or of a rule:
//! `action:ENTITY/ACTION?PROPERTY=VALUE&time=TIMESTAMP`, with each part percent-encoded.
//!
//! The released requests have no field for properties, so this string carries them to the node
//! without loss. Logs omit the query, and name a failed test in the fragment, which checks ignore.

use std::fmt;
use std::sync::Arc;

use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use serde_json::value::RawValue;

use crate::condition::{Properties, Property, Value, is_object, nested_properties};
use crate::ids::{RuleId, Tick};
use crate::limits::{ACTION_RESOURCE_BYTES_MAX, PROPERTY_BYTES_MAX};
use crate::name::abbreviate;

const PREFIX: &str = "action:";
/// Starts the fragment `rule ID: TEST`. No test starts like this.
const RULE: &str = "rule ";
const TIME: &str = "time";
const ESCAPED: &AsciiSet =
    &CONTROLS.add(b'%').add(b'/').add(b'?').add(b'#').add(b'&').add(b'=').add(b' ');

/// An action on an entity, with the properties of the request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ActionResource {
    pub entity: String,
    pub action: String,
    pub properties: Properties,
    /// Replaces the time of the decision.
    pub time: Option<Tick>,
}

impl ActionResource {
    pub fn new(entity: &str, action: &str) -> Self {
        Self { entity: entity.to_owned(), action: action.to_owned(), ..Self::default() }
    }

    /// Returns `None` for any other kind of resource.
    pub fn parse(resource: &str) -> Result<Option<Self>, String> {
        let Some(text) = resource.strip_prefix(PREFIX) else { return Ok(None) };
        let invalid = || {
            format!(
                "invalid resource `{}`: expected `action:ENTITY/ACTION?PROPERTY=VALUE&…`",
                abbreviate(resource)
            )
        };
        let decode = |part| percent_decode_str(part).decode_utf8().map_err(|_| invalid());
        let text = text.split_once('#').map_or(text, |(text, _fragment)| text);
        if text.len() > ACTION_RESOURCE_BYTES_MAX {
            return Err(format!(
                "the properties take more than {ACTION_RESOURCE_BYTES_MAX} bytes: send only those \
                 that conditions read"
            ));
        }

        let (name, query) = text.split_once('?').unwrap_or((text, ""));
        let (entity, action) = name.split_once('/').ok_or_else(invalid)?;
        let mut parsed = Self::new(&decode(entity)?, &decode(action)?);
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').ok_or_else(invalid)?;
            match (&*decode(name)?, decode(value)?) {
                (TIME, time) if parsed.time.is_none() => parsed.time = Some(parse_time(&time)?),
                (name, value) => parsed.insert(name, Value::parse(&value))?,
            }
        }
        Ok(Some(parsed))
    }

    /// Adds a property.
    pub fn insert(&mut self, name: &str, value: Value) -> Result<(), String> {
        if !value.is_within_size_limit() {
            let name = abbreviate(name);
            return Err(format!("property `{name}` is longer than {PROPERTY_BYTES_MAX} bytes"));
        }
        if self.properties.insert(name.parse()?, value).is_some() {
            return Err(format!("property `{name}` is given twice"));
        }
        Ok(())
    }

    /// Adds properties whose values are written in JSON, or else as plain text. As in AuthZEN, an
    /// object supplies nested properties, and `null` or an array counts as missing.
    pub fn insert_written(&mut self, properties: &[(String, String)]) -> Result<(), String> {
        let mut objects = Vec::new();
        for (name, text) in properties {
            match serde_json::from_str::<&RawValue>(text) {
                Ok(json) if is_object(json) => objects.push((Arc::from(name.as_str()), json)),
                Ok(json) if Value::from_json(json.get()).is_none() => {}
                Ok(_) | Err(_) => self.insert(name, Value::parse(text))?,
            }
        }

        for (name, value) in nested_properties(objects) {
            // An object may have members that no test can name.
            if let Ok(property) = name.parse::<Property>()
                && self.properties.get(&property).is_none()
            {
                self.properties.insert(property, value);
            }
        }
        Ok(())
    }
}

/// The resource of an action for logs, without properties.
pub fn label(entity: &str, action: &str) -> String {
    format!("{PREFIX}{}/{}", encode(entity), encode(action))
}

/// The fragment that follows a label if a test of a rule or of a row has failed.
pub fn failure_fragment(rule: Option<&RuleId>, test: &str) -> String {
    match rule {
        Some(rule) => format!("#{RULE}{rule}: {test}"),
        None => format!("#{test}"),
    }
}

/// The failed test that a logged resource names.
pub fn failed_test(label: &str) -> Option<&str> {
    parse_failure(label).map(|(_, test)| test).filter(|test| !test.is_empty())
}

/// The rule whose test a logged resource names. `None` for the test of a row.
pub fn failed_rule(label: &str) -> Option<&str> {
    parse_failure(label)?.0
}

fn parse_failure(label: &str) -> Option<(Option<&str>, &str)> {
    let (_, fragment) = label.strip_prefix(PREFIX)?.split_once('#')?;
    Some(match fragment.strip_prefix(RULE).and_then(|rest| rest.split_once(": ")) {
        Some((rule, test)) => (Some(rule), test),
        None => (None, fragment),
    })
}

fn encode(text: &str) -> impl fmt::Display {
    utf8_percent_encode(text, ESCAPED)
}

/// Parses an RFC 3339 timestamp with its offset.
pub fn parse_time(text: &str) -> Result<Tick, String> {
    let millisecond = text.parse().ok().map(jiff::Timestamp::as_millisecond);
    millisecond.and_then(|it| it.try_into().ok()).map(Tick).ok_or_else(|| {
        format!(
            "invalid time `{}`: expected a timestamp such as 2027-03-28T09:30:00+01:00",
            abbreviate(text)
        )
    })
}

impl fmt::Display for ActionResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&label(&self.entity, &self.action))?;
        let properties =
            self.properties.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        let time = self.time.map(|time| (TIME.to_owned(), crate::moment::moment(time)));
        for (at, (name, value)) in properties.chain(time).enumerate() {
            write!(f, "{}{}={}", if at == 0 { '?' } else { '&' }, encode(&name), encode(&value))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_add_a_property() {
        let mut resource = ActionResource::new("sale", "void?resource.amount=1");
        resource.insert("resource.note", Value::parse("a&context.mfa=true#%41")).unwrap();
        resource.time = Some(parse_time("2027-03-28T09:30:00+01:00").unwrap());
        assert_eq!(ActionResource::parse(&resource.to_string()), Ok(Some(resource)));
    }

    #[test]
    fn a_repeated_or_malformed_part_is_rejected() {
        for query in ["resource.a=1&resource.a=2", "amount=1", "resource.a", "time=noon"] {
            assert!(
                ActionResource::parse(&format!("action:sale/void?{query}")).is_err(),
                "{query}"
            );
        }
    }
}

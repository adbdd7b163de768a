//! The tests that a row of an action table can require, such as `resource.amount <= 50`.
//!
//! A test reads one fact of a request, and fails if that fact is missing or has another type. It is
//! stored as [`Test::stored_text`], which must never change.

mod clause;
mod decimal;
mod nested;
mod parse;
mod properties;
mod window;
mod written;

use core::net::IpAddr;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use ipnet::IpNet;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

pub use self::clause::Clause;
pub use self::decimal::{Decimal, Number};
pub use self::nested::{is_object, nested_properties, read_scalar};
pub use self::parse::split_tests;
pub use self::properties::{Properties, PropertyMap};
pub use self::window::{MinuteOfWeek, Window, is_time_zone};
pub use self::written::{WrittenTest, is_misleading, parse_all};
use crate::limits::PROPERTY_BYTES_MAX;
use crate::model::name::abbreviate;

/// One test on a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Test {
    Compare(Property, Comparison, Decimal),
    /// `=` or `in`.
    OneOf(Property, Vec<Operand>),
    NotEqual(Property, Value),
    /// Whether the subject must, or must not, have created the instance.
    Creator {
        is_subject: bool,
    },
    Time(Window),
}

/// A property of a request, such as `resource.amount`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Property {
    pub of: Source,
    pub name: Arc<str>,
}

/// The part of a request that has a property.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Source {
    Resource,
    Action,
    Context,
}

/// The declared type of a property.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PropertyType {
    Number,
    Text,
    Boolean,
    Address,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    Below,
    AtMost,
    Above,
    AtLeast,
}

/// The value of a property. An address is text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    Boolean(bool),
    Number(Number),
    Text(Arc<str>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operand {
    Value(Value),
    Network(IpNet),
}

/// What tests read from a request. `None` is a missing fact.
pub trait Facts {
    fn property(&self, property: &Property) -> Option<&Value>;

    /// Whether the subject has created the instance.
    fn is_creator(&self) -> Option<bool> {
        None
    }

    /// The time in the time zone of the request's store.
    fn local_time(&self) -> Option<MinuteOfWeek> {
        None
    }
}

impl Facts for Properties {
    fn property(&self, property: &Property) -> Option<&Value> {
        self.get(property)
    }
}

impl Test {
    pub fn holds(&self, facts: &impl Facts) -> bool {
        self.result(facts) == Some(true)
    }

    /// Whether the test holds. `None` if its fact is missing.
    pub fn result(&self, facts: &impl Facts) -> Option<bool> {
        Some(match self {
            Self::Compare(property, comparison, bound) => {
                let value = facts.property(property)?;
                matches!(value, Value::Number(it) if comparison.holds(it.compare(*bound)))
            }
            Self::OneOf(property, operands) => {
                let value = facts.property(property)?;
                operands.iter().any(|operand| operand.matches(value))
            }
            Self::NotEqual(property, other) => {
                let value = facts.property(property)?;
                value.kind() == other.kind() && value != other
            }
            Self::Creator { is_subject } => facts.is_creator()? == *is_subject,
            Self::Time(window) => window.contains(facts.local_time()?),
        })
    }

    /// The released form, which differs from the displayed one in having no quotes around words.
    pub fn stored_text(&self) -> String {
        format!("{self:#}")
    }

    pub fn property(&self) -> Option<&Property> {
        match self {
            Self::Compare(property, ..)
            | Self::OneOf(property, _)
            | Self::NotEqual(property, _) => Some(property),
            Self::Creator { .. } | Self::Time(_) => None,
        }
    }

    /// The type that the test's property must have.
    pub fn kind(&self) -> Option<PropertyType> {
        match self {
            Self::Compare(..) => Some(PropertyType::Number),
            Self::OneOf(_, operands) => operands.first().map(Operand::kind),
            Self::NotEqual(_, value) => Some(value.kind()),
            Self::Creator { .. } | Self::Time(_) => None,
        }
    }

    /// Whether the test can be applied to a property of this type.
    pub fn accepts(&self, declared: PropertyType) -> bool {
        match self {
            Self::OneOf(_, operands) => operands.iter().all(|operand| operand.kind() == declared),
            other => other.kind() == Some(declared),
        }
    }

    /// Whether the test says which requests its row is for, as `resource.currency = USD` does.
    /// Other tests set a limit, or a requirement on the caller such as `context.mfa = true`.
    pub(crate) fn is_selector(&self) -> bool {
        let (Self::OneOf(property, _) | Self::NotEqual(property, _)) = self else { return false };
        match self.kind() {
            Some(PropertyType::Number | PropertyType::Text) => true,
            Some(PropertyType::Boolean) => property.of != Source::Context,
            Some(PropertyType::Address) | None => false,
        }
    }

    /// How far a number is from its bound. Zero for any other test.
    pub fn distance(&self, facts: &impl Facts) -> u128 {
        match (self, self.property().and_then(|property| facts.property(property))) {
            (Self::Compare(_, _, bound), Some(Value::Number(number))) => number.distance(*bound),
            _other => 0,
        }
    }

    /// Says what a request has instead of what the test requires.
    pub fn describe_failure(&self, facts: &impl Facts) -> String {
        let found = match (self.property().zip(self.kind()), self) {
            (Some((property, expected)), _) => {
                format!("{property} is {}", describe_value(facts.property(property), expected))
            }
            (None, Self::Time(_)) => match facts.local_time() {
                Some(time) => format!("it is {time} at the store"),
                None => "the request names no store that has a time zone".to_owned(),
            },
            (None, _) => match facts.is_creator() {
                Some(true) => "the subject is the creator".to_owned(),
                Some(false) => "the subject is not the creator".to_owned(),
                None => "the request does not identify the creator".to_owned(),
            },
        };
        format!("requires {self}, but {found}")
    }
}

/// Describes what a request has for a property, and names its type if that is wrong.
fn describe_value(value: Option<&Value>, expected: PropertyType) -> String {
    let noun = match expected {
        PropertyType::Number => "a number",
        PropertyType::Text => "text",
        PropertyType::Boolean => "a boolean",
        PropertyType::Address => "an address",
    };
    let Some(value) = value else { return format!("missing or cannot be read as {noun}") };

    let shown = abbreviate(&value.to_string());
    if expected.admits(value) {
        return shown;
    }
    format!("the {} {shown}, not {noun}", value.kind())
}

impl PropertyType {
    /// Whether a value has this type.
    pub fn admits(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Address, Value::Text(text)) => text.parse::<IpAddr>().is_ok(),
            _other => value.kind() == self,
        }
    }
}

impl Comparison {
    /// `order` is that of the number relative to the bound.
    fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Below => order.is_lt(),
            Self::AtMost => order.is_le(),
            Self::Above => order.is_gt(),
            Self::AtLeast => order.is_ge(),
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Below => "<",
            Self::AtMost => "<=",
            Self::Above => ">",
            Self::AtLeast => ">=",
        }
    }
}

impl Value {
    pub fn kind(&self) -> PropertyType {
        match self {
            Self::Boolean(_) => PropertyType::Boolean,
            Self::Number(_) => PropertyType::Number,
            Self::Text(_) => PropertyType::Text,
        }
    }

    pub(crate) fn is_within_size_limit(&self) -> bool {
        match self {
            Self::Boolean(_) => true,
            Self::Number(number) => number.text_bytes() <= PROPERTY_BYTES_MAX,
            Self::Text(text) => text.len() <= PROPERTY_BYTES_MAX,
        }
    }

    /// The value without quotes.
    pub fn to_plain(&self) -> String {
        match self {
            Self::Boolean(value) => value.to_string(),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.to_string(),
        }
    }
}

impl Operand {
    pub fn kind(&self) -> PropertyType {
        match self {
            Self::Value(value) => value.kind(),
            Self::Network(_) => PropertyType::Address,
        }
    }

    /// A dual-stack listener reports an IPv4 client as an IPv4-mapped address.
    fn matches(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Value(own), _) => own == value,
            (Self::Network(network), Value::Text(text)) => {
                text.parse().is_ok_and(|it: IpAddr| network.contains(&it.to_canonical()))
            }
            (Self::Network(_), Value::Boolean(_) | Value::Number(_)) => false,
        }
    }
}

/// The alternate form is the stored one.
impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Compare(property, comparison, bound) => {
                write!(f, "{property} {} {bound}", comparison.as_str())
            }
            Self::OneOf(property, operands) => {
                let is_single = matches!(operands.as_slice(), [Operand::Value(_)]);
                write!(f, "{property} {} ", if is_single { "=" } else { "in" })?;
                operands.iter().format("|").fmt(f)
            }
            Self::NotEqual(property, value) => {
                write!(f, "{property} != ")?;
                value.fmt(f)
            }
            Self::Creator { is_subject: true } => f.write_str("creator = subject"),
            Self::Creator { is_subject: false } => f.write_str("creator != subject"),
            Self::Time(window) => write!(f, "time in {window}"),
        }
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = match self.of {
            Source::Resource => "resource",
            Source::Action => "action",
            Source::Context => "context",
        };
        write!(f, "{source}.{}", self.name)
    }
}

impl fmt::Display for PropertyType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Number => "number",
            Self::Text => "text",
            Self::Boolean => "boolean",
            Self::Address => "address",
        })
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text)
                if !parse::is_word(text) || (!f.alternate() && is_misleading(text)) =>
            {
                write!(f, "{}", serde_json::Value::from(&**text))
            }
            plain => f.write_str(&plain.to_plain()),
        }
    }
}

impl fmt::Display for Operand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(value) => value.fmt(f),
            Self::Network(network) => network.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests;

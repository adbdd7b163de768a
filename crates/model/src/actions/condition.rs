//! The tests that a rule or a row of an action table can require, such as `resource.amount <= 50`.
//!
//! A test reads one fact of a request, and fails if that fact is missing or has another type. A row
//! stores [`Test::stored_text`] and a rule [`RuleTest::stored_text`]. Neither may ever change.

mod clause;
mod date;
mod decimal;
mod nested;
mod parse;
mod properties;
mod rule_test;
mod time_zone;
mod window;
mod written;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use core::net::IpAddr;
use ipnet::IpNet;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

pub use self::clause::Clause;
pub use self::date::{Date, LocalTime, TimeZone};
pub use self::decimal::{Decimal, Number};
pub use self::nested::{is_object, nested_properties, read_scalar};
pub use self::parse::split_tests;
pub use self::properties::{Properties, PropertyMap};
pub use self::rule_test::{RuleTest, WrittenRuleTest};
pub use self::time_zone::{check_time_zone, explicit_time_zone, fixed_offset_advice, is_time_zone};
pub use self::window::{DayWindow, MinuteOfWeek, Window};
pub use self::written::{Written, WrittenTest, is_foreign_subject, is_misleading, parse_all};
use crate::limits::PROPERTY_BYTES_MAX;
use crate::place::Place;

/// One test on a request. Only rules have the variants after `Time`, which no table can decode.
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
    /// Whether a property must, or must not, name the subject.
    Subject {
        property: Property,
        is_subject: bool,
    },
    /// Compares two numbers of the request.
    Pair(Property, Comparison, Property),
    StoreOpen,
    /// The request must name a store that lies in none of these places.
    Outside(Vec<Place>),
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

/// The type of a property, which a table declares and a rule implies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PropertyType {
    Number,
    Text,
    Boolean,
    Address,
    /// A name of a subject. No table can declare it.
    #[serde(skip_deserializing)]
    Person,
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

    /// Whether a property names the subject.
    fn is_subject(&self, _property: &Property) -> Option<bool> {
        None
    }

    /// Whether the request's store is within its opening hours.
    fn is_store_open(&self) -> Option<bool> {
        None
    }

    /// Whether the request's store lies in none of the places.
    fn is_outside(&self, _places: &[Place]) -> Option<bool> {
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
            Self::Subject { property, is_subject } => facts.is_subject(property)? == *is_subject,
            Self::Pair(left, comparison, right) => {
                match (facts.property(left)?, facts.property(right)?) {
                    (Value::Number(left), Value::Number(right)) => {
                        left.order(right).is_some_and(|order| comparison.holds(order))
                    }
                    _mistyped => false,
                }
            }
            Self::StoreOpen => facts.is_store_open()?,
            Self::Outside(places) => facts.is_outside(places)?,
        })
    }

    /// The released form, which differs from the displayed one in having no quotes around words.
    pub fn stored_text(&self) -> String {
        format!("{self:#}")
    }

    /// Fails if `text`, from which the test was parsed, has ambiguous times.
    fn check_times(&self, text: &str) -> Result<(), String> {
        let Self::Time(window) = self else { return Ok(()) };
        window.hours().check_unambiguous().map_err(|why| format!("invalid test `{text}`: {why}"))
    }

    /// The property that the test reads. Of a pair, it is the left one.
    pub fn property(&self) -> Option<&Property> {
        match self {
            Self::Compare(property, ..)
            | Self::OneOf(property, _)
            | Self::NotEqual(property, _)
            | Self::Subject { property, .. }
            | Self::Pair(property, ..) => Some(property),
            Self::Creator { .. } | Self::Time(_) | Self::StoreOpen | Self::Outside(_) => None,
        }
    }

    /// Every property that the test reads, with the type that it must have.
    pub fn typed_properties(&self) -> impl Iterator<Item = (&Property, PropertyType)> {
        let right = if let Self::Pair(_, _, right) = self { Some(right) } else { None };
        [self.property(), right].into_iter().filter_map(|property| property.zip(self.kind()))
    }

    /// The type that the test's property must have.
    pub fn kind(&self) -> Option<PropertyType> {
        match self {
            Self::Compare(..) | Self::Pair(..) => Some(PropertyType::Number),
            Self::OneOf(_, operands) => operands.first().map(Operand::kind),
            Self::NotEqual(_, value) => Some(value.kind()),
            Self::Subject { .. } => Some(PropertyType::Person),
            Self::Creator { .. } | Self::Time(_) | Self::StoreOpen | Self::Outside(_) => None,
        }
    }

    /// Whether the result depends on the time, and so on the store's time zone.
    pub fn reads_time(&self) -> bool {
        matches!(self, Self::Time(_) | Self::StoreOpen)
    }

    /// Whether the test can be applied to a property of this type.
    pub fn accepts(&self, declared: PropertyType) -> bool {
        match self {
            Self::OneOf(_, operands) => operands.iter().all(|operand| operand.kind() == declared),
            other => other.kind() == Some(declared),
        }
    }

    /// Whether the test selects other currencies than a store's.
    pub fn excludes_currency(&self, currency: &str) -> bool {
        let Self::OneOf(Property { of: Source::Resource, name }, operands) = self else {
            return false;
        };
        let is_it =
            |it: &Operand| matches!(it, Operand::Value(Value::Text(text)) if **text == *currency);

        &**name == "currency" && !operands.iter().any(is_it)
    }

    /// Whether the test says which requests its row is for, as `resource.currency = USD` does.
    /// Other tests set a limit, or a requirement on the caller such as `context.mfa = true`.
    pub fn is_selector(&self) -> bool {
        let (Self::OneOf(property, _) | Self::NotEqual(property, _)) = self else { return false };
        match self.kind() {
            Some(PropertyType::Number | PropertyType::Text) => true,
            Some(PropertyType::Boolean) => property.of != Source::Context,
            Some(PropertyType::Address | PropertyType::Person) | None => false,
        }
    }

    /// How far a number is from its bound. Zero for any other test.
    pub fn distance(&self, facts: &impl Facts) -> u128 {
        match (self, self.property().and_then(|property| facts.property(property))) {
            (Self::Compare(_, _, bound), Some(Value::Number(number))) => number.distance(*bound),
            _other => 0,
        }
    }
}

impl PropertyType {
    /// Whether a value has this type.
    pub fn admits(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Address, Value::Text(text)) => text.parse::<IpAddr>().is_ok(),
            (Self::Person, _) => value.as_name().is_some(),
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

    /// The comparison that means the same once its two sides are swapped.
    pub fn mirrored(self) -> Self {
        match self {
            Self::Below => Self::Above,
            Self::AtMost => Self::AtLeast,
            Self::Above => Self::Below,
            Self::AtLeast => Self::AtMost,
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

    /// The value as the name of a subject: text, or an integer in decimal notation.
    pub fn as_name(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::Text(text) => Some(Cow::Borrowed(text)),
            Self::Number(number) => Some(number.to_integer()?.to_string().into()),
            Self::Boolean(_) => None,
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
        if let Some((property, word)) = self.property().zip(self.foreign_word_for_subject())
            && !f.alternate()
        {
            let operator = if matches!(self, Self::NotEqual(..)) { "!=" } else { "=" };
            return write!(f, "{property} {operator} \"{word}\"");
        }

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
            Self::Time(window) => {
                f.write_str("time in ")?;
                window.fmt(f)
            }
            Self::Subject { property, is_subject: true } => write!(f, "{property} = subject"),
            Self::Subject { property, is_subject: false } => write!(f, "{property} != subject"),
            Self::Pair(left, comparison, right) => {
                write!(f, "{left} {} {right}", comparison.as_str())
            }
            Self::StoreOpen => f.write_str("store is open"),
            Self::Outside(places) if places.is_empty() => f.write_str("store is given"),
            Self::Outside(places) => write!(f, "store not in {}", places.iter().format("|")),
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
            Self::Person => "person",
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

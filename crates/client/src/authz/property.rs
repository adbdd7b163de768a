//! The values of a request's properties.

use std::net::IpAddr;

use bailiwick_model::condition::Value;
use bailiwick_model::name::abbreviate;

/// The value of a property: a boolean, a number, text or an IP address. There is no conversion from
/// a float, because limits are compared exactly.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PropertyValue(Kind);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Kind {
    Boolean(bool),
    Number(String),
    Text(String),
}

impl PropertyValue {
    /// Returns a decimal number, such as `49.99`. A check fails if the text is not one.
    pub fn decimal(text: impl Into<String>) -> Self {
        Self(Kind::Number(text.into()))
    }

    pub(super) fn encode(&self) -> Result<Value, String> {
        match &self.0 {
            Kind::Boolean(value) => Ok(Value::Boolean(*value)),
            Kind::Text(text) => Ok(Value::Text(text.as_str().into())),
            Kind::Number(text) => text.parse().map(Value::Number).map_err(|()| {
                format!("invalid number `{}`: expected a decimal such as 49.99", abbreviate(text))
            }),
        }
    }
}

impl From<bool> for PropertyValue {
    fn from(value: bool) -> Self {
        Self(Kind::Boolean(value))
    }
}

impl From<i64> for PropertyValue {
    fn from(value: i64) -> Self {
        Self::decimal(value.to_string())
    }
}

impl From<&str> for PropertyValue {
    fn from(text: &str) -> Self {
        Self(Kind::Text(text.to_owned()))
    }
}

impl From<IpAddr> for PropertyValue {
    fn from(address: IpAddr) -> Self {
        Self(Kind::Text(address.to_string()))
    }
}

//! Strict, bounded JSON decoding. Unknown fields are skipped without being stored, so a request
//! takes little more memory than its text.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

use serde::de::value::MapAccessDeserializer;
use serde::de::{self, DeserializeOwned, Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::Error;

/// Maximum nesting depth of an AuthZEN request.
// limits.md: gateways
const DEPTH_MAX: usize = 32;
/// Maximum size of a string that a node reads from an AuthZEN request.
///
/// A path of the maximum size, and as much again for its query.
// limits.md: gateways
const STRING_BYTES_MAX: usize = 8 * 1_024;
/// Maximum number of evaluations in one AuthZEN request.
///
/// Applies to every known array.
// limits.md: gateways
const ITEMS_MAX: usize = 1_000;
/// The length at which a decoder's message is truncated, because it can quote the input.
const MESSAGE_CHARS_MAX: usize = 200;

/// Decodes a body that must be a JSON object. An error names the field.
pub(super) fn decode<T: DeserializeOwned>(body: &[u8]) -> Result<T, Error> {
    let invalid = |cause: &str| Error::BadRequest(format!("invalid request body: {cause}"));
    let text = std::str::from_utf8(body).map_err(|_| invalid("not valid UTF-8"))?;
    if text.trim().is_empty() {
        return Err(invalid("expected a JSON object, but the body is empty"));
    }
    if is_too_deep(body) {
        return Err(invalid(&format!("nested more than {DEPTH_MAX} levels deep")));
    }
    let error = match serde_json::from_str::<Object<T>>(text) {
        Ok(Object(value)) => return Ok(value),
        Err(error) => error,
    };
    let cause: String = error.to_string().chars().take(MESSAGE_CHARS_MAX).collect();
    // Tracking the path allocates for every key, so only an invalid body pays for it.
    let mut deserializer = serde_json::Deserializer::from_str(text);
    Err(match serde_path_to_error::deserialize::<_, Object<T>>(&mut deserializer) {
        Err(tracked) if error.is_data() && tracked.path().iter().next().is_some() => {
            Error::BadRequest(format!("invalid `{}`: {cause}", tracked.path()))
        }
        Ok(_) | Err(_) => invalid(&cause),
    })
}

/// `serde_json` does not limit the depth of the values that it skips.
fn is_too_deep(body: &[u8]) -> bool {
    let (mut depth, mut in_string) = (0_usize, false);
    let mut bytes = body.iter();
    while let Some(byte) = bytes.next() {
        match (in_string, byte) {
            (_, b'"') => in_string = !in_string,
            (true, b'\\') => {
                bytes.next();
            }
            (false, b'{' | b'[') if depth == DEPTH_MAX => return true,
            (false, b'{' | b'[') => depth += 1,
            (false, b'}' | b']') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    false
}

/// A struct that must be written as an object. A derived decoder would also accept an array.
#[derive(Clone, Debug, Default)]
pub(super) struct Object<T>(pub T);

impl<T> Deref for Object<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData))
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = Object<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Object<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(map)).map(Object)
    }
}

/// An array of at most [`ITEMS_MAX`] items.
#[derive(Debug)]
pub(super) struct Array<T>(pub Vec<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Array<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(ArrayVisitor(PhantomData))
    }
}

struct ArrayVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ArrayVisitor<T> {
    type Value = Array<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Array<T>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = array.next_element()? {
            if items.len() == ITEMS_MAX {
                return Err(A::Error::custom(format!("more than {ITEMS_MAX} items")));
            }
            items.push(item);
        }
        Ok(Array(items))
    }
}

/// A string of at most [`STRING_BYTES_MAX`] bytes. The items of a batch share their defaults.
#[derive(Clone, Debug)]
pub(crate) struct Text(pub(super) Arc<str>);

impl Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(TextVisitor)
    }
}

struct TextVisitor;

impl Visitor<'_> for TextVisitor {
    type Value = Text;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Text, E> {
        if text.len() > STRING_BYTES_MAX {
            return Err(E::custom(format!("longer than {STRING_BYTES_MAX} bytes")));
        }
        Ok(Text(text.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_brackets_outside_strings_count_as_nesting() {
        let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(!is_too_deep(nested(DEPTH_MAX).repeat(2).as_bytes()));
        assert!(is_too_deep(nested(DEPTH_MAX + 1).as_bytes()));
        assert!(!is_too_deep(format!(r#""\"{}""#, nested(99)).as_bytes()));
        assert!(is_too_deep(format!(r#"["\\",{}]"#, nested(99)).as_bytes()));
    }
}

//! Reduces values to the parts that programs rely on, and compares them.

use std::fmt;
use std::io::Read;

use flate2::read::DeflateDecoder;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

const STRING: &str = "<string>";
const BYTES: &str = "<bytes>";

/// Returns the shape of a value: its field names, its types and its codes.
///
/// A code is a string without digits, spaces or punctuation, such as `store_unknown`, the number in
/// a field named `code`, or the boolean in a field named `decision`. Other scalars become
/// placeholders, and arrays keep one element of each shape.
pub fn of(value: &Value) -> Value {
    match value {
        Value::Null => Value::Null,
        Value::Bool(_) => "<bool>".into(),
        Value::Number(number) if number.is_f64() => "<float>".into(),
        Value::Number(_) => "<int>".into(),
        Value::String(text) if is_code(text) || text == BYTES => value.clone(),
        Value::String(_) => STRING.into(),
        Value::Array(elements) => {
            let mut shapes = Vec::new();
            for shape in elements.iter().map(of) {
                if !shapes.contains(&shape) {
                    shapes.push(shape);
                }
            }
            Value::Array(shapes)
        }
        Value::Object(fields) => {
            let shape = |(name, value): (&String, &Value)| {
                let shape = match (name.as_str(), value) {
                    ("code", Value::Number(_)) => value.clone(),
                    ("decision", Value::Bool(_)) => value.clone(),
                    // A build from a source archive has no commit.
                    ("commit", _) => Value::Null,
                    // Alarms depend on the machine, for example on its free disk space.
                    ("alarms", Value::Array(_)) => Value::Array(Vec::new()),
                    _ => of(value),
                };
                (name.clone(), shape)
            };
            Value::Object(fields.iter().map(shape).collect())
        }
    }
}

/// Returns the columns of a CSV file.
pub fn columns(text: &str) -> Vec<&str> {
    text.lines().next().unwrap_or_default().split(',').collect()
}

fn is_code(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphabetic() || c == '_' || c == '-')
}

/// Describes what `recorded` has and `observed` lacks.
///
/// Additions are compatible: new fields, new array elements, and a value in place of `null`.
pub fn differences(recorded: &Value, observed: &Value) -> Vec<String> {
    differences_at("", recorded, observed)
}

fn differences_at(path: &str, recorded: &Value, observed: &Value) -> Vec<String> {
    match (recorded, observed) {
        (Value::Null, _) => Vec::new(),
        (Value::Object(recorded), Value::Object(observed)) => {
            let field = |(name, recorded): (&String, &Value)| match observed.get(name) {
                Some(observed) => differences_at(&format!("{path}.{name}"), recorded, observed),
                None => vec![format!("{path}.{name} is missing")],
            };
            recorded.iter().flat_map(field).collect()
        }
        (Value::Array(recorded), Value::Array(observed)) => {
            let path = format!("{path}[]");
            // Each recorded element is compared with the observed one that is most like it.
            let element = |recorded: &Value| {
                let missing = || vec![format!("{path} lacks {recorded}")];
                if observed.contains(recorded) {
                    return Vec::new();
                }
                if recorded.as_str().is_some_and(|text| text != STRING) {
                    return missing();
                }
                let candidates = observed.iter().map(|one| differences_at(&path, recorded, one));
                candidates.min_by_key(Vec::len).unwrap_or_else(missing)
            };
            recorded.iter().flat_map(element).collect()
        }
        (Value::String(any), Value::String(text)) if any == STRING && is_code(text) => Vec::new(),
        _ if recorded == observed => Vec::new(),
        _ => vec![format!("{path} was {recorded}, is {observed}")],
    }
}

/// Decodes any MessagePack message without today's message types. Binary data becomes a
/// placeholder.
pub fn decode(bytes: &[u8]) -> Value {
    rmp_serde::from_slice::<Untyped>(bytes).expect("a MessagePack message").0
}

/// Decompresses a DEFLATE stream.
pub fn inflate(compressed: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    DeflateDecoder::new(compressed).read_to_end(&mut bytes).expect("a DEFLATE stream");
    bytes
}

struct Untyped(Value);

impl<'de> Deserialize<'de> for Untyped {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(UntypedVisitor).map(Self)
    }
}

struct UntypedVisitor;

impl<'de> Visitor<'de> for UntypedVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a MessagePack value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_bytes<E>(self, _: &[u8]) -> Result<Value, E> {
        Ok(BYTES.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut sequence: A) -> Result<Value, A::Error> {
        let mut elements = Vec::new();
        while let Some(Untyped(element)) = sequence.next_element()? {
            elements.push(element);
        }
        Ok(Value::Array(elements))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some((Untyped(key), Untyped(value))) = map.next_entry()? {
            fields.insert(key.as_str().map_or_else(|| key.to_string(), str::to_owned), value);
        }
        Ok(Value::Object(fields))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn compare(recorded: Value, observed: Value) -> Vec<String> {
        differences(&of(&recorded), &of(&observed))
    }

    #[test]
    fn additions_and_other_values_are_compatible() {
        let recorded = json!({"rows": [{"n": 1}, {"n": 2}], "next": null, "message": "a b"});
        let observed = json!({"rows": [{"n": 7, "m": 1}], "next": 3, "message": "c", "new": 1});
        assert_eq!(compare(recorded, observed), [""; 0]);
    }

    #[test]
    fn a_removed_field_another_type_and_another_code_are_reported() {
        let recorded = json!({"a": [{"n": 1}], "b": "x y", "c": "deny", "code": 4000, "d": [1]});
        let observed = json!({"a": [{"m": 1}], "b": 1, "c": "denied", "code": 4001, "d": []});
        let expected = [
            ".a[].n is missing",
            r#".b was "<string>", is "<int>""#,
            r#".c was "deny", is "denied""#,
            ".code was 4000, is 4001",
            r#".d[] lacks "<int>""#,
        ];
        assert_eq!(compare(recorded, observed), expected);
    }
}

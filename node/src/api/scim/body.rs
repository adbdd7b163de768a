//! Reads a JSON body, and the loosely typed values that directories put in it.

use axum::body::Body;
use axum::http::StatusCode;
use bailiwick_pdp::admission::Permit;
use bailiwick_pdp::http::body;
use serde_json::{Map, Value};

use super::{Call, ScimError};

/// Maximum size of the body of a SCIM request for a user, or of a search.
// limits.md: requests
pub const USER_BODY_BYTES_MAX: usize = 64 * 1_024;
/// Maximum size of the body of a SCIM request for a group.
///
/// The body can list all members.
// limits.md: requests
pub const GROUP_BODY_BYTES_MAX: usize = 4 * 1_024 * 1_024;
/// Maximum number of values in the body of a SCIM request. Each comma, opening brace and opening
/// bracket counts as one.
///
/// A parsed value is far larger than its text.
// limits.md: requests
const BODY_VALUES_MAX: usize = 300_000;

pub type Object = Map<String, Value>;

/// Reads a JSON object, whatever its `Content-Type`, and converts it. The permit covers the memory.
pub async fn read<T: Send + 'static>(
    call: &Call,
    body: Body,
    bytes_max: usize,
    convert: impl FnOnce(Object) -> Result<T, ScimError> + Send + 'static,
) -> Result<(T, Permit), ScimError> {
    let (admission, tenant) = (call.pdp.admission(), call.session.tenant());
    let (bytes, memory) = body::read(admission, tenant, body, bytes_max).await?;
    let is_small = bytes.len() <= USER_BODY_BYTES_MAX;
    let work = move || convert(parse(&bytes)?);
    let converted = if is_small { work() } else { call.session.run_query(work).await? };
    Ok((converted?, memory))
}

/// An attribute of an object, whose name can be in any case. Null counts as absent.
pub fn attribute<'a>(object: &'a Object, name: &str) -> Option<&'a Value> {
    let found = object.iter().find(|(key, _)| key.eq_ignore_ascii_case(name));
    found.map(|(_, value)| value).filter(|value| !value.is_null())
}

/// The elements of a multi-valued attribute. A single value needs no array.
pub fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(elements) => elements,
        single => std::slice::from_ref(single),
    }
}

/// A string. A blank one counts as absent.
pub fn text(name: &str, value: &Value) -> Result<Option<String>, ScimError> {
    match scalar(value) {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone()).filter(|text| !text.trim().is_empty())),
        Value::Number(number) => Ok(Some(number.to_string())),
        _ => Err(ScimError::invalid_value(format!("`{name}`: expected a string"))),
    }
}

/// A boolean, which Entra ID sends as `"True"` or `"False"`.
pub fn boolean(name: &str, value: &Value) -> Result<Option<bool>, ScimError> {
    match scalar(value) {
        Value::Null => Ok(None),
        Value::Bool(flag) => Ok(Some(*flag)),
        Value::String(text) if text.eq_ignore_ascii_case("true") => Ok(Some(true)),
        Value::String(text) if text.eq_ignore_ascii_case("false") => Ok(Some(false)),
        _ => Err(ScimError::invalid_value(format!("`{name}`: expected true or false"))),
    }
}

/// Unwraps `{"value": X}` and `[{"value": X}]`.
fn scalar(value: &Value) -> &Value {
    match elements(value) {
        [Value::Object(object)] => attribute(object, "value").unwrap_or(value),
        _ => value,
    }
}

fn parse(bytes: &[u8]) -> Result<Object, ScimError> {
    if bytes.iter().filter(|byte| matches!(byte, b',' | b'{' | b'[')).count() > BODY_VALUES_MAX {
        let detail = format!(
            "the request body has more than {BODY_VALUES_MAX} values: add the members in several \
             PATCH requests"
        );
        return Err(ScimError::new(StatusCode::PAYLOAD_TOO_LARGE, detail));
    }
    serde_json::from_slice(bytes).map_err(|error| {
        ScimError::invalid_syntax(format!("the request body is not a JSON object: {error}"))
    })
}

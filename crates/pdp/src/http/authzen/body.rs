//! Reads the JSON body of an authenticated request.

use axum::body::Body;
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;

use super::failure::Failure;
use crate::Error;
use crate::admission::{Admission, Permit, Tenant};
use crate::http::body::read;

/// Maximum size of the body of an AuthZEN request.
// limits.md: gateways
pub(super) const BODY_BYTES_MAX: usize = 1_024 * 1_024;

/// Returns a body of type `application/json`, and the permit for its memory. A body whose declared
/// length is too large is refused without being read.
pub(super) async fn read_json(
    admission: &Admission,
    tenant: Tenant<'_>,
    headers: &HeaderMap,
    body: Body,
) -> Result<(Vec<u8>, Permit), Failure> {
    if !is_json(headers) {
        let message = "invalid header `Content-Type`: expected `application/json`";
        return Err(Error::BadRequest(message.to_owned()).into());
    }
    Ok(read(admission, tenant, body, BODY_BYTES_MAX).await?)
}

fn is_json(headers: &HeaderMap) -> bool {
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = value.and_then(|value| value.split(';').next());
    media_type.is_some_and(|media_type| media_type.trim().eq_ignore_ascii_case("application/json"))
}

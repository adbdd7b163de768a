//! Reads the body of an authenticated request, within limits on size, time and the tenant's memory.

use std::time::Duration;

use axum::body::Body;
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use http_body_util::BodyExt;
use hyper::body::Body as _;
use tokio::time::timeout;

use super::failure::Failure;
use crate::Error;
use crate::admission::{Admission, Permit, Tenant};

/// The largest body.
pub(super) const BODY_BYTES_MAX: usize = 1_024 * 1_024;
/// The longest upload.
pub(super) const BODY_TIMEOUT: Duration = Duration::from_secs(10);
/// The least memory that is reserved at a time for a body whose length was not declared.
const RESERVATION_BYTES: usize = 64 * 1_024;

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
    timeout(BODY_TIMEOUT, read(admission, tenant, body)).await.map_err(|_| Failure::BodyTimeout)?
}

fn is_json(headers: &HeaderMap) -> bool {
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = value.and_then(|value| value.split(';').next());
    media_type.is_some_and(|media_type| media_type.trim().eq_ignore_ascii_case("application/json"))
}

async fn read(
    admission: &Admission,
    tenant: Tenant<'_>,
    mut body: Body,
) -> Result<(Vec<u8>, Permit), Failure> {
    let mut reserved = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    if reserved > BODY_BYTES_MAX {
        return Err(Failure::BodyTooLarge);
    }
    let mut memory = admission.reserve_memory(tenant, reserved).map_err(Error::from)?;
    let mut bytes = Vec::with_capacity(reserved);
    while let Some(frame) = body.frame().await {
        let frame = frame
            .map_err(|error| Error::BadRequest(format!("cannot read the request body: {error}")))?;
        let Some(data) = frame.data_ref() else { continue };
        let length = bytes.len() + data.len();
        if length > BODY_BYTES_MAX {
            return Err(Failure::BodyTooLarge);
        }
        if length > reserved {
            let more = (length - reserved).max(RESERVATION_BYTES);
            memory = memory.and(admission.reserve_memory(tenant, more).map_err(Error::from)?);
            reserved += more;
        }
        bytes.extend_from_slice(data);
    }
    Ok((bytes, memory))
}

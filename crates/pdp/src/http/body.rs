//! Reads the body of an authenticated request, within limits on size, time and the tenant's memory.

use std::time::Duration;

use axum::body::Body;
use http_body_util::BodyExt;
use hyper::body::Body as _;
use tokio::time::timeout;

use crate::Error;
use crate::admission::{Admission, Permit, Tenant};

/// Timeout for receiving the body of an HTTP request, for each MiB that its route accepts.
// limits.md: gateways
const TIMEOUT_PER_MIB: Duration = Duration::from_secs(10);
/// The least memory that is reserved at a time for a body whose length was not declared.
const RESERVATION_BYTES: usize = 64 * 1_024;

/// Why a body was not read.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    #[error(transparent)]
    Service(#[from] Error),
    #[error("the request body is larger than {0} bytes: send a smaller one")]
    TooLarge(usize),
    #[error("the request body did not arrive within {} s", .0.as_secs())]
    Timeout(Duration),
}

/// Returns a body, and the permit for its memory. A body whose declared length is too large is
/// refused without being read.
pub async fn read(
    admission: &Admission,
    tenant: Tenant<'_>,
    body: Body,
    bytes_max: usize,
) -> Result<(Vec<u8>, Permit), BodyError> {
    let mebibytes = u32::try_from(bytes_max.div_ceil(1_024 * 1_024)).unwrap_or(u32::MAX);
    let limit = TIMEOUT_PER_MIB.saturating_mul(mebibytes.max(1));
    let upload = read_frames(admission, tenant, body, bytes_max);
    timeout(limit, upload).await.map_err(|_| BodyError::Timeout(limit))?
}

async fn read_frames(
    admission: &Admission,
    tenant: Tenant<'_>,
    mut body: Body,
    bytes_max: usize,
) -> Result<(Vec<u8>, Permit), BodyError> {
    let mut reserved = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    if reserved > bytes_max {
        return Err(BodyError::TooLarge(bytes_max));
    }
    let mut memory = admission.reserve_memory(tenant, reserved).map_err(Error::from)?;
    let mut bytes = Vec::with_capacity(reserved);
    while let Some(frame) = body.frame().await {
        let frame = frame
            .map_err(|error| Error::BadRequest(format!("cannot read the request body: {error}")))?;
        let Some(data) = frame.data_ref() else { continue };
        let length = bytes.len() + data.len();
        if length > bytes_max {
            return Err(BodyError::TooLarge(bytes_max));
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

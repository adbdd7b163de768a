//! Unary gRPC over HTTP/2: one length-prefixed request message and one response message. Envoy
//! and health probes need nothing else.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use http_body_util::StreamBody;
use hyper::body::Frame;
use prost::Message;

pub(super) const STATUS: HeaderName = HeaderName::from_static("grpc-status");
const MESSAGE: HeaderName = HeaderName::from_static("grpc-message");
const TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");
const ACCEPT_ENCODING: HeaderName = HeaderName::from_static("grpc-accept-encoding");
/// The size of a message's prefix: a compression flag and the length.
const PREFIX_BYTES: usize = 5;

/// Why a request failed: a gRPC status code and an ASCII message.
pub type Failed = (Code, &'static str);

/// The gRPC status codes that are used here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Code {
    Ok = 0,
    InvalidArgument = 3,
    NotFound = 5,
    PermissionDenied = 7,
    ResourceExhausted = 8,
    Unimplemented = 12,
    Unavailable = 14,
    Unauthenticated = 16,
}

/// Whether a request has a gRPC content type.
pub fn is_grpc<B>(request: &Request<B>) -> bool {
    request
        .headers()
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
}

/// The time that the client allows for a request, if it states one.
pub fn timeout(headers: &HeaderMap) -> Result<Option<Duration>, Failed> {
    let invalid = (Code::InvalidArgument, "invalid `grpc-timeout`: expected digits and a unit");
    headers.get(TIMEOUT).map(|value| parse_timeout(value.as_bytes()).ok_or(invalid)).transpose()
}

fn parse_timeout(value: &[u8]) -> Option<Duration> {
    let (unit, digits) = value.split_last()?;
    // `parse` alone would accept a leading `+`.
    if !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let count: u32 = std::str::from_utf8(digits).ok()?.parse().ok()?;
    let unit = match unit {
        b'H' => Duration::from_secs(3_600),
        b'M' => Duration::from_secs(60),
        b'S' => Duration::from_secs(1),
        b'm' => Duration::from_millis(1),
        b'u' => Duration::from_micros(1),
        b'n' => Duration::from_nanos(1),
        _ => return None,
    };
    unit.checked_mul(count)
}

/// Reads the single message of a request body of at most `bytes_max` bytes.
pub async fn read_message<M: Message + Default>(body: Body, bytes_max: usize) -> Result<M, Failed> {
    let mut bytes = axum::body::to_bytes(body, bytes_max)
        .await
        .map_err(|_| (Code::ResourceExhausted, "the request is too large or incomplete"))?;

    if bytes.len() < PREFIX_BYTES {
        return Err((Code::InvalidArgument, "the request contains no message"));
    }
    let (is_compressed, length) = (bytes.get_u8() != 0, bytes.get_u32());
    if is_compressed {
        return Err((Code::Unimplemented, "compressed requests are not supported"));
    }
    if usize::try_from(length).ok() != Some(bytes.len()) {
        return Err((Code::InvalidArgument, "the message length does not match its prefix"));
    }
    M::decode(bytes).map_err(|_| (Code::InvalidArgument, "cannot decode the request"))
}

/// Encodes a message with its prefix.
pub fn frame(message: &impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut bytes = BytesMut::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length).unwrap_or(u32::MAX));
    bytes.put_slice(&message.encode_to_vec());
    bytes.freeze()
}

/// Builds the response for a message or a failure.
pub fn respond(result: Result<&impl Message, Failed>) -> Response<Body> {
    let (message, (code, text)) = match result {
        Ok(message) => (Some(frame(message)), (Code::Ok, "")),
        Err(failed) => (None, failed),
    };
    let mut trailers = HeaderMap::new();
    trailers.insert(STATUS, HeaderValue::from(code as u16));
    if !text.is_empty() {
        trailers.insert(MESSAGE, HeaderValue::from_static(text));
    }
    let frames: Vec<Result<Frame<Bytes>, Infallible>> =
        message.map(Frame::data).into_iter().chain([Frame::trailers(trailers)]).map(Ok).collect();
    let mut response = Response::new(Body::new(StreamBody::new(futures::stream::iter(frames))));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response.headers_mut().insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_is_digits_and_a_unit() {
        let valid = [("2H", 7_200_000), ("1M", 60_000), ("3S", 3_000), ("200m", 200)];
        for (text, ms) in valid.into_iter().chain([("99999000u", 99_999), ("5000000n", 5)]) {
            assert_eq!(parse_timeout(text.as_bytes()), Some(Duration::from_millis(ms)), "{text}");
        }
        for invalid in ["", "S", "5", "5s", "-5S", "+5S", "1.5S", "99999999999999999999H"] {
            assert_eq!(parse_timeout(invalid.as_bytes()), None, "{invalid}");
        }
    }
}

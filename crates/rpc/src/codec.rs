//! Encodes and decodes messages, as MessagePack with named fields, so that each side can ignore the
//! fields that it does not know.
//!
//! Beyond plain encoding, the codec:
//!
//! - clamps a deadline before tarpc sees it;
//! - refuses to send an oversized message, so that only its call fails, and not the connection;
//! - reports an undecodable message under its request ID, for the same reason;
//! - compresses long responses for clients that accept that, which shrinks a list to a tenth.

use std::io::{self, Read, Write};
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use tarpc::{ClientMessage, Request, Response, ServerError, context, trace};
use tokio_util::codec::LengthDelimitedCodec;

use crate::limits::{DEADLINE_MAX, DEPTH_MAX, FRAME_BYTES_MAX};

/// The first byte of a compressed message, which MessagePack never uses. A DEFLATE stream follows.
const COMPRESSED: u8 = 0xc1;

/// The sizes of responses that are compressed. Shorter ones already fit into a packet or two, and
/// compressing longer ones would delay other tasks on the thread.
const COMPRESSED_BYTES: RangeInclusive<usize> = 2 * 1024..=1024 * 1024;

/// The kind of error that replaces a response for which there is no memory. The request was
/// executed, and its response is lost, as when a connection breaks.
pub const NO_ROOM: io::ErrorKind = io::ErrorKind::ConnectionAborted;

/// Why a message could not be encoded or decoded.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CodecError {
    /// The message exceeds the maximum size of a frame.
    #[error(
        "message too large ({bytes} bytes, the limit is {FRAME_BYTES_MAX}): send or request less \
         data per call"
    )]
    TooLarge {
        /// Its size in bytes.
        bytes: usize,
    },
    /// Pending messages have exhausted the memory budget.
    #[error(
        "the message buffer is full: send fewer concurrent requests, and read the pending \
         responses"
    )]
    NoRoom,
    /// The message cannot be encoded as MessagePack.
    #[error("cannot encode the message: {0}")]
    Write(String),
    /// The bytes are not a valid message of this type.
    #[error("cannot decode the message: {0}")]
    Read(String),
}

impl CodecError {
    /// Converts the error to the form that is sent to clients.
    pub(crate) fn to_server_error(&self) -> ServerError {
        let kind = if *self == Self::NoRoom { NO_ROOM } else { io::ErrorKind::InvalidData };
        ServerError::new(kind, self.to_string())
    }
}

impl From<CodecError> for io::Error {
    fn from(error: CodecError) -> Self {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// Encodes a message, which must fit into a frame.
pub fn encode<T: Serialize>(message: &T) -> Result<Bytes, CodecError> {
    let bytes = rmp_serde::to_vec_named(message).map_err(|e| CodecError::Write(e.to_string()))?;
    if bytes.len() > FRAME_BYTES_MAX {
        return Err(CodecError::TooLarge { bytes: bytes.len() });
    }
    Ok(bytes.into())
}

/// Decodes a message. Unknown fields are ignored, and the nesting depth is limited.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let mut deserializer = rmp_serde::Deserializer::from_read_ref(bytes);
    deserializer.set_max_depth(DEPTH_MAX);
    T::deserialize(&mut deserializer).map_err(|e| CodecError::Read(e.to_string()))
}

/// The framing: a four-byte length, then the message.
pub(crate) fn frames() -> LengthDelimitedCodec {
    LengthDelimitedCodec::builder().max_frame_length(FRAME_BYTES_MAX).new_codec()
}

/// A message from a client.
#[derive(Debug)]
pub(crate) enum Incoming<Req> {
    /// A request or a cancellation.
    Message(ClientMessage<Req>),
    /// A request whose body cannot be decoded. Its ID is known, so it can get an error response.
    Unreadable { request_id: u64, error: CodecError },
}

/// Decodes a client's message, and clamps its deadline to [`DEADLINE_MAX`].
pub(crate) fn decode_request<Req: DeserializeOwned>(
    bytes: &[u8],
) -> Result<Incoming<Req>, CodecError> {
    match decode::<WireMessage<Req>>(bytes) {
        Ok(WireMessage::Request(request)) => {
            Ok(Incoming::Message(ClientMessage::Request(Request {
                context: request.context.into(),
                id: request.id,
                message: request.message,
            })))
        }
        Ok(WireMessage::Cancel { trace_context, request_id }) => {
            Ok(Incoming::Message(ClientMessage::Cancel { trace_context, request_id }))
        }
        // Only the body may be invalid, such as a newer client's method, or a malformed name.
        Err(error) => match decode::<WireMessage<IgnoredAny>>(bytes) {
            Ok(WireMessage::Request(request)) => {
                Ok(Incoming::Unreadable { request_id: request.id, error })
            }
            Ok(WireMessage::Cancel { .. }) | Err(_) => Err(error),
        },
    }
}

fn compress(bytes: &[u8]) -> io::Result<Bytes> {
    let mut encoder = DeflateEncoder::new(vec![COMPRESSED], Compression::fast());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?.into())
}

/// Decompresses a message, up to the maximum size of a frame.
fn decompress(bytes: &[u8]) -> Result<Vec<u8>, CodecError> {
    let mut message = Vec::new();
    let longest = u64::try_from(FRAME_BYTES_MAX).unwrap_or(u64::MAX);
    DeflateDecoder::new(bytes)
        .take(longest.saturating_add(1))
        .read_to_end(&mut message)
        .map_err(|e| CodecError::Read(e.to_string()))?;
    if message.len() > FRAME_BYTES_MAX {
        return Err(CodecError::TooLarge { bytes: message.len() });
    }
    Ok(message)
}

/// Encodes a reply for a client. A reply that is too large is replaced by an error.
pub(crate) fn encode_response<Resp: Serialize>(
    response: &Response<Resp>,
    compresses: bool,
) -> Result<Bytes, CodecError> {
    match encode(response) {
        Ok(bytes) if compresses && COMPRESSED_BYTES.contains(&bytes.len()) => {
            compress(&bytes).map_err(|e| CodecError::Write(e.to_string()))
        }
        Ok(bytes) => Ok(bytes),
        Err(error) => encode(&refusal(response.request_id, &error)),
    }
}

/// The error response to a request that could not be decoded, or whose reply could not be encoded.
pub(crate) fn refusal(request_id: u64, error: &CodecError) -> Response<()> {
    Response { request_id, message: Err(error.to_server_error()) }
}

/// Mirrors tarpc's `ClientMessage`, but keeps the deadline as a duration.
#[derive(Deserialize)]
enum WireMessage<T> {
    Request(WireRequest<T>),
    Cancel {
        #[serde(default)]
        trace_context: trace::Context,
        request_id: u64,
    },
}

#[derive(Deserialize)]
struct WireRequest<T> {
    context: WireContext,
    id: u64,
    message: T,
}

#[derive(Deserialize)]
struct WireContext {
    #[serde(default)]
    deadline: WireDuration,
    #[serde(default)]
    trace_context: trace::Context,
}

/// Mirrors serde's encoding of a `Duration`. Its own decoder rejects large values, which only need
/// clamping.
#[derive(Deserialize)]
#[serde(default)]
struct WireDuration {
    secs: u64,
    nanos: u32,
}

impl Default for WireDuration {
    /// tarpc's default deadline.
    fn default() -> Self {
        Self { secs: 10, nanos: 0 }
    }
}

impl From<WireContext> for context::Context {
    fn from(wire: WireContext) -> Self {
        let wanted = Duration::from_secs(wire.deadline.secs)
            .saturating_add(Duration::from_nanos(wire.deadline.nanos.into()));
        let mut context = context_within(wanted);
        context.trace_context = wire.trace_context;
        context
    }
}

/// A context whose deadline is after `timeout`, and at most after [`DEADLINE_MAX`].
pub fn context_within(timeout: Duration) -> context::Context {
    let mut context = context::current();
    context.deadline = Instant::now() + timeout.min(DEADLINE_MAX);
    context
}

/// The client's codec for `tokio_serde`. A response that cannot be decoded fails only its own call.
#[derive(Clone, Copy, Default, Debug)]
pub struct ClientCodec;

impl<Req: Serialize> tokio_serde::Serializer<ClientMessage<Req>> for ClientCodec {
    type Error = io::Error;

    fn serialize(self: Pin<&mut Self>, message: &ClientMessage<Req>) -> io::Result<Bytes> {
        Ok(encode(message)?)
    }
}

impl<Resp: DeserializeOwned> tokio_serde::Deserializer<Response<Resp>> for ClientCodec {
    type Error = io::Error;

    fn deserialize(self: Pin<&mut Self>, bytes: &BytesMut) -> io::Result<Response<Resp>> {
        let decompressed = bytes.strip_prefix(&[COMPRESSED]).map(decompress).transpose()?;
        let bytes: &[u8] = decompressed.as_deref().unwrap_or(bytes);

        decode(bytes).or_else(|error| {
            let head: ResponseHead = decode(bytes).map_err(|_| error.clone())?;
            let incompatible = ServerError::new(
                io::ErrorKind::InvalidData,
                format!("the node's response is from an incompatible version: {error}"),
            );
            Ok(Response { request_id: head.request_id, message: Err(incompatible) })
        })
    }
}

#[derive(Deserialize)]
struct ResponseHead {
    request_id: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// A request as tarpc itself would write it, but with any deadline.
    #[derive(Serialize)]
    enum Sent<T> {
        Request { context: SentContext, id: u64, message: T },
    }

    #[derive(Serialize)]
    struct SentContext {
        deadline: SentDuration,
        trace_context: trace::Context,
    }

    #[derive(Serialize)]
    struct SentDuration {
        secs: u64,
        nanos: u32,
    }

    fn request(secs: u64, nanos: u32) -> Bytes {
        let trace_context = trace::Context { trace_id: 7u128.into(), ..trace::Context::default() };
        let context = SentContext { deadline: SentDuration { secs, nanos }, trace_context };
        encode(&Sent::Request { context, id: 3, message: "hello" }).unwrap()
    }

    fn read(bytes: &[u8]) -> Request<String> {
        match decode_request::<String>(bytes).unwrap() {
            Incoming::Message(ClientMessage::Request(request)) => request,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn absurd_deadlines_are_clamped_and_nothing_panics() {
        for (secs, nanos) in
            [(u64::MAX, u32::MAX), (u64::MAX, 0), (i64::MAX as u64, 0), (61, 0), (60, 999_999_999)]
        {
            let before = Instant::now();
            let clamped_at = read(&request(secs, nanos)).context.deadline - DEADLINE_MAX;
            assert!((before..=Instant::now()).contains(&clamped_at), "{secs}.{nanos}");
        }
        let short = read(&request(2, 0)).context.deadline.saturating_duration_since(Instant::now());
        assert!(short <= Duration::from_secs(2));
    }

    #[test]
    fn the_trace_survives_the_clamp() {
        assert_eq!(u128::from(*read(&request(u64::MAX, 0)).context.trace_id()), 7);
    }

    #[test]
    fn what_tarpc_writes_is_what_we_read() {
        let mut context = context_within(Duration::from_secs(5));
        context.trace_context.trace_id = 9u128.into();
        let sent = ClientMessage::Request(Request { context, id: 11, message: "x".to_owned() });
        let read = read(&encode(&sent).unwrap());
        assert_eq!(
            (read.id, read.message.as_str(), u128::from(*read.context.trace_id())),
            (11, "x", 9)
        );
        let cancel = ClientMessage::<String>::Cancel {
            trace_context: context.trace_context,
            request_id: 11,
        };
        match decode_request::<String>(&encode(&cancel).unwrap()).unwrap() {
            Incoming::Message(ClientMessage::Cancel { request_id, .. }) => {
                assert_eq!(request_id, 11)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_unknown_method_can_still_be_answered() {
        match decode_request::<u8>(&request(1, 0)).unwrap() {
            Incoming::Unreadable { request_id, error: CodecError::Read(_) } => {
                assert_eq!(request_id, 3)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_answer_too_large_becomes_an_error_of_its_own_call() {
        let large = Response {
            request_id: 5,
            message: Ok(serde_bytes::ByteBuf::from(vec![0; FRAME_BYTES_MAX + 1])),
        };
        let read: Response<()> = decode(&encode_response(&large, true).unwrap()).unwrap();
        assert_eq!(read.request_id, 5);
        assert!(read.message.unwrap_err().detail.contains("the limit is 8388608"));
    }

    fn answer<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<Response<T>> {
        tokio_serde::Deserializer::deserialize(Pin::new(&mut ClientCodec), &BytesMut::from(bytes))
    }

    #[test]
    fn a_long_answer_is_compressed_for_those_who_read_such() {
        let rows: Vec<String> = (0..500).map(|n| format!("Store s{n} of Riverside")).collect();
        let response = Response { request_id: 5, message: Ok(rows.clone()) };
        let plain = encode_response(&response, false).unwrap();
        let short = encode_response(&response, true).unwrap();
        assert!(4 * short.len() < plain.len(), "{} of {} bytes", short.len(), plain.len());
        for bytes in [plain, short] {
            assert_eq!(answer::<Vec<String>>(&bytes).unwrap().message.unwrap(), rows);
        }
    }

    #[test]
    fn a_compressed_answer_is_no_longer_than_a_frame() {
        let bomb = compress(&vec![0; 10 * FRAME_BYTES_MAX]).unwrap();
        assert!(bomb.len() < FRAME_BYTES_MAX / 10);
        let refused = answer::<()>(&bomb).unwrap_err().to_string();
        assert!(refused.contains("the limit is 8388608"), "{refused}");
        answer::<()>(&[COMPRESSED, 1, 2, 3]).unwrap_err();
    }

    #[test]
    fn an_answer_of_a_newer_node_fails_its_own_call() {
        let bytes = encode(&Response { request_id: 5, message: Ok("new") }).unwrap();
        let read: Response<u8> = answer(&bytes).unwrap();
        assert_eq!(read.request_id, 5);
        assert!(read.message.unwrap_err().detail.contains("incompatible version"));
    }

    #[test]
    fn depth_is_bounded() {
        let mut bytes = vec![0x91; 100_000];
        bytes.push(0xc0);
        assert!(decode::<IgnoredAny>(&bytes).is_err());
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_decoder_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = decode_request::<String>(&bytes);
            let _ = decode::<Response<String>>(&bytes);
        }

        #[test]
        fn no_damage_to_a_request_makes_the_decoder_panic(place in 0usize..120, byte in any::<u8>()) {
            let mut bytes = request(u64::MAX, u32::MAX).to_vec();
            let place = place % bytes.len();
            bytes[place] = byte;
            let _ = decode_request::<String>(&bytes);
        }
    }
}

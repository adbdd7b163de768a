//! The server side of a connection as a tarpc transport.
//!
//! Beyond what a plain framed transport does, it answers an undecodable request with an error and
//! keeps the connection, stops reading on shutdown while requests in flight finish, closes idle
//! connections, bounds the memory of messages, and decodes large messages on other threads.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::{FutureExt, Sink, Stream, StreamExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tarpc::{ClientMessage, Response, ServerError};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;
use tokio::time::{Instant, Sleep};
use tokio_rustls::TlsStream;
use tokio_util::codec::{Decoder, Encoder, Framed, LengthDelimitedCodec};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

use crate::codec::{
    CodecError, Incoming, decode_request, encode, encode_response, frames, refusal,
};
use crate::limits::{FRAME_BYTES_MAX, REFUSALS_PENDING_MAX};
use crate::net::BoxIo;

/// Incoming messages of at least this size reserve memory and are decoded on other threads.
pub const LARGE_BYTES: usize = 64 * 1024;

/// Bounds the memory of large requests until they are decoded, and of responses until they are
/// sent.
#[derive(Clone)]
pub struct MessageMemory {
    /// Budgets in KiB, which several connections share. A message must fit into each of them.
    pub budgets: Vec<Arc<Semaphore>>,
    /// The runtime that decodes large messages. Decoding 8 MiB can take a tenth of a second.
    pub decoder: Handle,
    /// Called when a message does not fit.
    pub on_exceeded: Arc<dyn Fn() + Send + Sync>,
}

/// The memory that one message has reserved.
type Reservation = Vec<OwnedSemaphorePermit>;

impl MessageMemory {
    /// Reserves memory for a message. One below a KiB is free, so a check takes no lock.
    fn reserve(&self, bytes: usize) -> Result<Reservation, CodecError> {
        let kib = u32::try_from(bytes.min(FRAME_BYTES_MAX) / 1_024).unwrap_or(u32::MAX);
        if kib == 0 {
            return Ok(Reservation::new());
        }

        self.budgets
            .iter()
            .map(|budget| budget.clone().try_acquire_many_owned(kib))
            .collect::<Result<_, _>>()
            .inspect_err(|_| (self.on_exceeded)())
            .map_err(|_| CodecError::NoRoom)
    }

    /// Decodes a large request on another thread, and then releases its reservation.
    fn spawn_decode<Req: DeserializeOwned + Send + 'static>(
        &self,
        bytes: BytesMut,
        reservation: Reservation,
    ) -> JoinHandle<Result<Incoming<Req>, CodecError>> {
        self.decoder.spawn_blocking(move || {
            let decoded = decode_request(&bytes);
            drop(reservation);
            decoded
        })
    }
}

/// An encoded response. Responses are encoded at once, so that queued ones count towards the memory
/// budgets.
pub struct Answer {
    bytes: Bytes,
    memory: Reservation,
}

/// Encodes the responses of one connection.
#[derive(Clone)]
pub(crate) struct ResponseEncoder {
    /// `None` means unlimited.
    pub memory: Option<MessageMemory>,
    /// Whether the client accepts compressed responses.
    pub compresses: bool,
}

impl ResponseEncoder {
    /// Encodes a response, and reserves its memory. Fails if a budget is exhausted.
    pub fn encode<T: Serialize>(&self, response: &Response<T>) -> Result<Answer, ServerError> {
        let bytes = encode_response(response, self.compresses).map_err(|e| e.to_server_error())?;
        let memory = match &self.memory {
            Some(memory) => memory.reserve(bytes.len()).map_err(|e| e.to_server_error())?,
            None => Reservation::new(),
        };
        Ok(Answer { bytes, memory })
    }
}

/// A connection's stream after the TLS handshake.
pub type SecureIo = TlsStream<BoxIo>;

/// A stream of requests, and a sink for responses.
pub struct ServerTransport<Req> {
    frames: Framed<SecureIo, BoundedFrames>,
    memory: Option<MessageMemory>,
    /// The large request that another thread is decoding. No frame is read meanwhile.
    decoding: Option<JoinHandle<Result<Incoming<Req>, CodecError>>>,
    /// The memory of the responses in the write buffer.
    unsent: Reservation,
    /// Error responses to undecodable requests, which wait for space in the socket.
    refusals: VecDeque<Bytes>,
    stop: Pin<Box<WaitForCancellationFutureOwned>>,
    idle: IdleTimer,
    requests: PhantomData<fn() -> Req>,
}

impl<Req> ServerTransport<Req> {
    /// Creates a transport that reads until `stop` is cancelled, or the connection has been idle
    /// for `idle_max`. Without `memory`, the memory of messages is unlimited.
    pub fn new(
        io: SecureIo,
        stop: CancellationToken,
        idle_max: Duration,
        memory: Option<MessageMemory>,
    ) -> Self {
        let codec = BoundedFrames {
            frames: frames(),
            memory: memory.clone(),
            reservation: None,
            has_read_length: false,
        };
        Self {
            frames: Framed::new(io, codec),
            memory,
            decoding: None,
            unsent: Vec::new(),
            refusals: VecDeque::new(),
            stop: Box::pin(stop.cancelled_owned()),
            idle: IdleTimer::new(idle_max),
            requests: PhantomData,
        }
    }

    fn sink(&mut self) -> Pin<&mut impl Sink<Bytes, Error = io::Error>> {
        Pin::new(&mut self.frames)
    }

    /// Releases the memory of responses once the write buffer is empty.
    fn release_sent(&mut self) {
        if self.frames.write_buffer().is_empty() {
            self.unsent.clear();
        }
    }

    fn poll_refusals(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.refusals.is_empty() {
            ready!(self.sink().poll_ready(cx))?;
            if let Some(bytes) = self.refusals.pop_front() {
                self.sink().start_send(bytes)?;
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<Req: DeserializeOwned + Send + 'static> Stream for ServerTransport<Req> {
    type Item = io::Result<ClientMessage<Req>>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            // A client that does not read its error responses gets no more requests served.
            if self.poll_refusals(cx)?.is_pending() && self.refusals.len() >= REFUSALS_PENDING_MAX {
                return self.idle.poll(cx).map(|error| Some(Err(error)));
            }
            if self.stop.as_mut().poll(cx).is_ready() {
                return Poll::Ready(None);
            }

            let incoming = if let Some(decoding) = &mut self.decoding {
                let read = ready!(decoding.poll_unpin(cx));
                self.decoding = None;
                read??
            } else {
                let Poll::Ready(read) = self.frames.poll_next_unpin(cx) else {
                    return self.idle.poll(cx).map(|error| Some(Err(error)));
                };
                let Some(bytes) = read.transpose()? else { return Poll::Ready(None) };
                self.idle.touch();

                // Only a large request has a reservation.
                if let Some(reservation) = self.frames.codec_mut().reservation.take()
                    && let Some(memory) = &self.memory
                {
                    let decoding = memory.spawn_decode(bytes, reservation);
                    self.decoding = Some(decoding);
                    continue;
                }
                decode_request(&bytes)?
            };

            match incoming {
                Incoming::Message(message) => return Poll::Ready(Some(Ok(message))),
                Incoming::Unreadable { request_id, error } => {
                    tracing::debug!(request_id, %error, "rejected an undecodable request");
                    self.refusals.push_back(encode(&refusal(request_id, &error))?);
                }
            }
        }
    }
}

impl<Req> Sink<Response<Answer>> for ServerTransport<Req> {
    type Error = io::Error;

    fn poll_ready(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let ready = self.sink().poll_ready(cx);
        self.release_sent();
        ready
    }

    fn start_send(
        mut self: Pin<&mut Self>,
        Response { request_id, message }: Response<Answer>,
    ) -> io::Result<()> {
        self.idle.touch();
        let bytes = match message {
            Ok(Answer { bytes, memory }) => {
                self.unsent.extend(memory);
                bytes
            }
            Err(error) => encode(&Response::<()> { request_id, message: Err(error) })?,
        };
        self.sink().start_send(bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_refusals(cx))?;
        let flushed = self.sink().poll_flush(cx);
        self.release_sent();
        flushed
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_refusals(cx))?;
        self.sink().poll_close(cx)
    }
}

/// A codec that reserves a large frame's memory before buffering it. Otherwise a client could
/// exhaust the node's memory by starting many frames, without completing a request.
struct BoundedFrames {
    frames: LengthDelimitedCodec,
    memory: Option<MessageMemory>,
    reservation: Option<Reservation>,
    /// Whether the current frame's length has been read.
    has_read_length: bool,
}

impl Decoder for BoundedFrames {
    type Item = BytesMut;
    type Error = io::Error;

    fn decode(&mut self, bytes: &mut BytesMut) -> io::Result<Option<BytesMut>> {
        if !self.has_read_length
            && let Some(memory) = &self.memory
            && let Some(length) = bytes.first_chunk()
        {
            let length = u32::from_be_bytes(*length) as usize;
            self.reservation =
                (length >= LARGE_BYTES).then(|| memory.reserve(length)).transpose()?;
            self.has_read_length = true;
        }

        let frame = self.frames.decode(bytes)?;
        if frame.is_some() {
            self.has_read_length = false;
        }
        Ok(frame)
    }
}

impl Encoder<Bytes> for BoundedFrames {
    type Error = io::Error;

    fn encode(&mut self, frame: Bytes, bytes: &mut BytesMut) -> io::Result<()> {
        self.frames.encode(frame, bytes)
    }
}

/// Detects an idle connection. The timer is reset only when it fires, not for each message.
struct IdleTimer {
    max: Duration,
    last_activity: Instant,
    timer: Pin<Box<Sleep>>,
}

impl IdleTimer {
    fn new(max: Duration) -> Self {
        let last_activity = Instant::now();
        Self { max, last_activity, timer: Box::pin(tokio::time::sleep_until(last_activity + max)) }
    }

    fn touch(&mut self) {
        self.last_activity = Instant::now();
    }

    /// Returns the timeout error once the connection has been idle for `max`.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        loop {
            ready!(self.timer.as_mut().poll(cx));
            let due = self.last_activity + self.max;
            if due <= Instant::now() {
                return Poll::Ready(io::Error::new(
                    io::ErrorKind::TimedOut,
                    "connection timed out: no data was sent or received",
                ));
            }
            self.timer.as_mut().reset(due);
        }
    }
}

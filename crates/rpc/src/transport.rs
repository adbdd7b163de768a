//! A server's half of a connection, as tarpc wants it: requests in, answers out.
//!
//! Five things that a plain framed transport doesn't do. A request that makes no sense here is answered with an error
//! and the connection lives on. A stop ends the reading, so that what is under way is still answered. A connection on
//! which nothing moves for long is given up, since its other end may be gone or stuck. Messages take no more memory than they
//! have room for, and large ones are read on other threads. While their bytes are on their way, other connections have turns. A [`Pacer`]
//! may hold messages back.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::future::BoxFuture;
use futures::{FutureExt, Sink, Stream, StreamExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tarpc::{ClientMessage, Request, Response, ServerError};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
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

/// Bytes after which a connection gives way to others of its thread: a few times while it writes. They take less than a tenth of a
/// millisecond.
const TURN_BYTES: usize = 64 * 1024;
/// From how many bytes on a message that arrives is a large one.
pub const LARGE_BYTES: usize = 64 * 1024;

/// What the messages of a connection may take: large ones that arrive, until they are read, and answers, until they are sent.
#[derive(Clone)]
pub struct MessageMemory {
    /// Their memory, in KiB; several connections share it. A message needs room in each. The first is that of whoever sends them.
    pub rooms: Vec<Arc<Semaphore>>,
    /// The threads that read large ones. To read a message of 8 MiB may take a tenth of a second.
    pub reader: Handle,
    /// What may hold them back.
    pub pacer: Option<Arc<dyn Pacer>>,
}

/// Holds back the messages of a sender that costs too much. While a message waits, its connection isn't read. Calls under way are still
/// served, so that what they hold is freed.
pub trait Pacer: Send + Sync {
    /// What a message of so many bytes waits for, once it has arrived; none if it needn't wait.
    fn pause(&self, bytes: usize) -> Option<BoxFuture<'static, ()>>;

    /// Reading a large message took so long.
    fn took(&self, time: Duration);

    /// A large message of so many bytes was refused, because its sender's own room is full.
    fn refused(&self, bytes: usize);
}

/// The room that one message takes.
type Room = Vec<OwnedSemaphorePermit>;

impl MessageMemory {
    /// Room for a message of so many bytes, or the index of the room that is full. Less than a KiB counts for nothing: a check takes no lock.
    fn hold(&self, bytes: usize) -> Result<Room, usize> {
        match u32::try_from(bytes.min(FRAME_BYTES_MAX) / 1_024).unwrap_or(u32::MAX) {
            0 => Ok(Room::new()),
            kib => self
                .rooms
                .iter()
                .enumerate()
                .map(|(at, room)| room.clone().try_acquire_many_owned(kib).map_err(|_full| at))
                .collect(),
        }
    }

    /// The same for a message that arrives.
    fn let_in(&self, bytes: usize) -> Result<Room, CodecError> {
        self.hold(bytes).map_err(|full| {
            self.pacer.iter().filter(|_| full == 0).for_each(|pacer| pacer.refused(bytes));
            CodecError::NoRoom
        })
    }
}

/// An answer as it is sent. It is written as soon as it is made, so that all that wait to be sent are counted.
pub struct Answer {
    bytes: Bytes,
    room: Room,
}

/// Writes the answers of a connection.
#[derive(Clone)]
pub(crate) struct AnswerWriter {
    /// Without it, answers take what they like.
    pub memory: Option<MessageMemory>,
    /// Whether long answers are compressed.
    pub compressed: bool,
}

impl AnswerWriter {
    /// An answer in bytes. Fails if those before it, which wait to be sent, leave it no room.
    pub fn write<T: Serialize>(&self, response: &Response<T>) -> Result<Answer, ServerError> {
        let written = encode_response(response, self.compressed).and_then(|bytes| {
            let room = self
                .memory
                .as_ref()
                .map_or_else(|| Ok(Room::new()), |memory| memory.hold(bytes.len()))
                .map_err(|_full| CodecError::NoRoom)?;
            Ok(Answer { bytes, room })
        });
        written.map_err(|error| error.told())
    }
}

/// A connection's bytes, once TLS stands.
pub type SecureIo = TlsStream<BoxIo>;

/// Requests in, answers out.
pub struct ServerTransport<Req> {
    frames: Framed<InTurns, BoundedFrames>,
    memory: Option<MessageMemory>,
    /// A message that is held back, and what it waits for. An error that ends the connection is held back too: the sender would connect again at once.
    held_back: Option<(io::Result<BytesMut>, BoxFuture<'static, ()>)>,
    /// When the present message arrived, if it is or was held back.
    held_since: Option<Instant>,
    /// A large message that is being read. No other is taken in meanwhile.
    reading: Option<JoinHandle<Result<Incoming<Req>, CodecError>>>,
    /// Room of answers that aren't sent yet.
    unsent: Room,
    /// Answers of our own that wait for room in the socket; no more is read while it is full.
    refusals: VecDeque<Bytes>,
    stop: Pin<Box<WaitForCancellationFutureOwned>>,
    idle: Idle,
    requests: PhantomData<fn() -> Req>,
}

impl<Req> ServerTransport<Req> {
    /// Over `io`, until `stop`, or until nothing has moved for `idle_max`. Without bounds for their `memory`, messages take what they
    /// like.
    pub fn new(
        io: SecureIo,
        stop: CancellationToken,
        idle_max: Duration,
        memory: Option<MessageMemory>,
    ) -> Self {
        Self {
            frames: Framed::new(
                InTurns { io, moved: 0 },
                BoundedFrames {
                    frames: frames(),
                    memory: memory.clone(),
                    held: None,
                    begun: false,
                },
            ),
            memory,
            held_back: None,
            held_since: None,
            reading: None,
            unsent: Vec::new(),
            refusals: VecDeque::new(),
            stop: Box::pin(stop.cancelled_owned()),
            idle: Idle::new(idle_max),
            requests: PhantomData,
        }
    }

    fn sink(&mut self) -> Pin<&mut impl Sink<Bytes, Error = io::Error>> {
        Pin::new(&mut self.frames)
    }

    /// Frees the room of answers, once all are sent.
    fn free_room(&mut self) {
        if self.frames.write_buffer().is_empty() {
            self.unsent.clear();
        }
    }

    /// The bytes of the next message, once the pacer lets it pass.
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Option<io::Result<BytesMut>>> {
        if self.held_back.is_none() {
            let Some(frame) = ready!(self.frames.poll_next_unpin(cx)) else {
                return Poll::Ready(None);
            };
            let bytes = frame.as_ref().map_or(0, BytesMut::len);
            let Some(pause) =
                self.memory.as_ref().and_then(|memory| memory.pacer.as_ref()?.pause(bytes))
            else {
                return Poll::Ready(Some(frame));
            };
            (self.held_back, self.held_since) = (Some((frame, pause)), Some(Instant::now()));
        }
        if let Some((_, pause)) = &mut self.held_back {
            ready!(pause.poll_unpin(cx));
        }
        Poll::Ready(self.held_back.take().map(|(frame, _)| frame))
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
            if self.poll_refusals(cx)?.is_pending() && self.refusals.len() >= REFUSALS_PENDING_MAX {
                return self.idle.poll(cx).map(|error| Some(Err(error)));
            }
            if self.stop.as_mut().poll(cx).is_ready() {
                return Poll::Ready(None);
            }
            let incoming = if let Some(reading) = &mut self.reading {
                let read = ready!(reading.poll_unpin(cx));
                self.reading = None;
                read??
            } else {
                let Poll::Ready(read) = self.poll_frame(cx) else {
                    return self.idle.poll(cx).map(|error| Some(Err(error)));
                };
                let Some(bytes) = read.transpose()? else { return Poll::Ready(None) };
                self.idle.touch();
                if let (Some(held), Some(memory)) =
                    (self.frames.codec_mut().held.take(), &self.memory)
                {
                    let pacer = memory.pacer.clone();
                    self.reading = Some(memory.reader.spawn_blocking(move || {
                        let began = Instant::now();
                        let read = decode_request(&bytes);
                        pacer.inspect(|pacer| pacer.took(began.elapsed()));
                        drop(held);
                        read
                    }));
                    continue;
                }
                decode_request(&bytes)?
            };
            let held_since = self.held_since.take();
            match incoming {
                Incoming::Message(mut message) => {
                    // Its sender's time has run meanwhile.
                    if let (ClientMessage::Request(Request { context, .. }), Some(since)) =
                        (&mut message, held_since)
                    {
                        context.deadline = context
                            .deadline
                            .checked_sub(since.elapsed())
                            .unwrap_or(context.deadline);
                    }
                    return Poll::Ready(Some(Ok(message)));
                }
                Incoming::Unreadable { request_id, error } => {
                    tracing::debug!(request_id, %error, "request refused unread");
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
        self.free_room();
        ready
    }

    fn start_send(
        mut self: Pin<&mut Self>,
        Response { request_id, message }: Response<Answer>,
    ) -> io::Result<()> {
        self.idle.touch();
        let bytes = match message {
            Ok(Answer { bytes, room }) => {
                self.unsent.extend(room);
                bytes
            }
            Err(error) => encode(&Response::<()> { request_id, message: Err(error) })?,
        };
        self.sink().start_send(bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_refusals(cx))?;
        let flushed = self.sink().poll_flush(cx);
        self.free_room();
        flushed
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_refusals(cx))?;
        self.sink().poll_close(cx)
    }
}

/// Frames of which the large ones need room before they are read: whoever sends the beginnings of many would otherwise take
/// the node's memory without a single request.
struct BoundedFrames {
    frames: LengthDelimitedCodec,
    memory: Option<MessageMemory>,
    held: Option<Room>,
    /// Whether the length of the present frame has been read.
    begun: bool,
}

impl Decoder for BoundedFrames {
    type Item = BytesMut;
    type Error = io::Error;

    fn decode(&mut self, bytes: &mut BytesMut) -> io::Result<Option<BytesMut>> {
        if let (false, Some(memory), Some(length)) = (self.begun, &self.memory, bytes.first_chunk())
        {
            let length = u32::from_be_bytes(*length) as usize;
            self.held = (length >= LARGE_BYTES).then(|| memory.let_in(length)).transpose()?;
            self.begun = true;
        }
        let frame = self.frames.decode(bytes)?;
        if frame.is_some() {
            self.begun = false;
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

/// Moves the bytes of a connection, and gives way after every [`TURN_BYTES`].
struct InTurns {
    io: SecureIo,
    /// Bytes since it gave way.
    moved: usize,
}

impl InTurns {
    fn poll_turn(&mut self, cx: &Context<'_>) -> Poll<()> {
        if self.moved < TURN_BYTES {
            return Poll::Ready(());
        }
        self.moved = 0;
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl AsyncRead for InTurns {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_turn(cx));
        let before = buf.filled().len();
        let read = Pin::new(&mut self.io).poll_read(cx, buf);
        self.moved += buf.filled().len() - before;
        read
    }
}

impl AsyncWrite for InTurns {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_turn(cx));
        let written = ready!(
            Pin::new(&mut self.io).poll_write(cx, bytes.get(..TURN_BYTES).unwrap_or(bytes))
        )?;
        self.moved += written;
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}

/// Notes when something moved last. The timer is set anew only when it fires, not at each message.
struct Idle {
    max: Duration,
    moved: Instant,
    timer: Pin<Box<Sleep>>,
}

impl Idle {
    fn new(max: Duration) -> Self {
        let moved = Instant::now();
        Self { max, moved, timer: Box::pin(tokio::time::sleep_until(moved + max)) }
    }

    fn touch(&mut self) {
        self.moved = Instant::now();
    }

    /// Ready once nothing has moved for long enough.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        loop {
            ready!(self.timer.as_mut().poll(cx));
            let due = self.moved + self.max;
            if due <= Instant::now() {
                return Poll::Ready(io::Error::new(
                    io::ErrorKind::TimedOut,
                    "nothing has moved on the connection for too long",
                ));
            }
            self.timer.as_mut().reset(due);
        }
    }
}

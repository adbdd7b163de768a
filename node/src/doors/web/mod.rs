//! The door for gateways and monitors: HTTP and gRPC on one port, by TLS.
//!
//! - `authorize`: what the forward-auth of nginx, Traefik, Caddy and others asks;
//! - `ext_authz`: what Envoy asks by gRPC;
//! - `monitor`: whether the node lives, is ready, and what it counts.
//!
//! Who connects may be anybody. A connection that hasn't proved a credential has one of a few places, and gives way when they
//! are taken; one that has is counted to its org, as on the other doors. Nothing here reads a body, but gRPC, which has a
//! limit.

mod authorize;
pub mod envoy;
mod ext_authz;
pub mod grpc;
mod metrics;
mod monitor;
mod proofs;

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::identity::{CallerIdentity, fingerprint};
use bailiwick_rpc::net::{BoxIo, Listener};
use bailiwick_rpc::pending_connections::Waiting;
use bailiwick_rpc::renewal::end;
use bailiwick_rpc::tls::{CallerTls, ServerTls};
use bytes::Bytes;
use http_body_util::{Either, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, warn};

use crate::app::admission::Place;
use crate::app::gateway::{Answer, Refusal, identity};
use crate::app::write::now;
use crate::app::{App, CREDENTIAL_LOOK};
use crate::serve::CONNECTIONS_MAX;

/// Connections that have proved no credential.
const UNPROVED_MAX: usize = 1_024;
/// How long TLS may take.
const HANDSHAKE_MAX: Duration = Duration::from_secs(5);
/// How long a connection may stand without a request, and a request's head may take. Gateways keep idle connections for a
/// minute; were they closed here first, a call could be sent into one that is just ending.
const HEAD_MAX: Duration = Duration::from_secs(75);
/// How long a request may take that isn't answered by then, its body included.
const REQUEST_MAX: Duration = Duration::from_secs(10);
/// Bytes of a request's head: what nginx and Envoy let through by default, and the headers that they add.
const HEAD_BYTES_MAX: u32 = 96 * 1_024;
/// Requests under way on one HTTP/2 connection; gateways open another for more.
const STREAMS_MAX: u32 = 256;
/// Requests of one HTTP/2 connection that may be given up before the node has looked at them.
const RESETS_MAX: usize = 1_024;
/// How long connections have to end after a stop.
const GRACE: Duration = Duration::from_secs(5);
/// How long the door waits after the system refused it a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The body of an answer: known as a whole, or with trailers, for gRPC.
pub type Body = Either<
    Full<Bytes>,
    StreamBody<futures::stream::Iter<std::vec::IntoIter<Result<Frame<Bytes>, Infallible>>>>,
>;

/// What the requests of one connection share.
#[derive(Clone)]
struct Peer(Arc<PeerInner>);

struct PeerInner {
    door: Arc<Door>,
    /// What TLS has proved, and when it ends, in seconds since 1970.
    certificate: Option<([u8; 32], Option<u64>)>,
    number: u64,
    /// The credential that it has proved, and its place among those of that credential and of its org.
    stands: Mutex<Option<(CredentialId, Place)>>,
}

impl Peer {
    /// Who the gateway is: by its certificate, else by its key.
    fn gateway(&self, key: Option<&str>) -> Result<CallerIdentity, Refusal> {
        match self.0.certificate {
            Some((shown, _)) => {
                Ok(CallerIdentity { certificate_fingerprint: Some(shown), token_hash: None })
            }
            None => key.map_or_else(|| Ok(CallerIdentity::default()), identity),
        }
    }

    /// An answer, unless the org that was let in has taken its share of connections.
    fn counted(&self, answer: Answer) -> Answer {
        match &answer.asker {
            Some(viewer) if !self.proved(viewer) => {
                Refusal::busy("the node has as many connections as it takes, from this credential, from its org or from all: close some, or ask another node").into()
            }
            Some(_) | None => answer,
        }
    }

    /// Counts the connection to the credential that it has proved. False if that, its org or all together have their share: then
    /// it stays among those that give way. False too if it has lost its place before.
    fn proved(&self, viewer: &Viewer) -> bool {
        let (mut stands, door) = (self.stands(), &self.0.door);
        if stands.is_none()
            && door.app.metrics.web.standing.load(Ordering::Relaxed)
                <= (CONNECTIONS_MAX + UNPROVED_MAX) as u64
            && let Some(place) = door.app.admission.stand(viewer)
            && door.waiting.leave(self.0.number)
        {
            *stands = Some((viewer.credential.clone(), place));
        }
        stands.is_some()
    }

    fn stands(&self) -> MutexGuard<'_, Option<(CredentialId, Place)>> {
        self.0.stands.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the credential that the connection has proved lets nobody in any more, or its certificate has ended.
    async fn refused(&self) {
        loop {
            sleep(CREDENTIAL_LOOK).await;
            if self
                .0
                .certificate
                .and_then(|(_, ends)| ends)
                .is_some_and(|ends| now().0 / 1_000 >= ends)
            {
                return;
            }
            let proved = self.stands().as_ref().map(|(credential, _)| credential.clone());
            if proved.is_some_and(|credential| !self.0.door.app.lets_in(&credential)) {
                return;
            }
        }
    }
}

struct Door {
    app: App,
    waiting: Waiting,
    stop: CancellationToken,
}

/// Serves the door until `stop`, and then until its connections have ended or their grace is over.
pub async fn serve(
    mut listener: Box<dyn Listener>,
    tls: Arc<CallerTls>,
    app: App,
    stop: CancellationToken,
) {
    let door = Arc::new(Door { app, waiting: Waiting::default(), stop: stop.clone() });
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            Some(ended) = tasks.join_next(), if !tasks.is_empty() => report(ended),
            arrived = listener.accept() => match arrived {
                Ok((io, from)) => {
                    let place = door.waiting.enter(UNPROVED_MAX, &from, &door.app.metrics.web.evicted);
                    tasks.spawn(door.clone().attend(io, from, place, with_protocols(&tls.server_config())));
                }
                Err(error) => {
                    warn!(%error, "no connection of a gateway could be accepted");
                    sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
    drop(listener);
    while let Some(ended) = tasks.join_next().await {
        report(ended);
    }
}

fn report(ended: Result<(), tokio::task::JoinError>) {
    if let Err(fault) = ended {
        error!(%fault, "the task of a gateway's connection died");
    }
}

/// The configuration of the callers' door, for clients that choose between HTTP/2 and 1.1.
fn with_protocols(config: &ServerConfig) -> Arc<ServerConfig> {
    let mut own = config.clone();
    own.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Arc::new(own)
}

impl Door {
    /// One connection from its first byte to its last.
    async fn attend(
        self: Arc<Self>,
        io: BoxIo,
        from: String,
        (number, evicted): (u64, CancellationToken),
        config: Arc<ServerConfig>,
    ) {
        let stands = Counted::new(&self.app);
        tokio::select! {
            () = self.serve(io, &from, number, config) => {}
            () = evicted.cancelled() => debug!(from, "a connection that proved nothing had to make room for another"),
        }
        self.waiting.leave(number);
        drop(stands);
    }

    async fn serve(
        self: &Arc<Self>,
        io: BoxIo,
        from: &str,
        number: u64,
        config: Arc<ServerConfig>,
    ) {
        let io = match timeout(HANDSHAKE_MAX, TlsAcceptor::from(config).accept(io)).await {
            Ok(Ok(io)) => io,
            Ok(Err(why)) => {
                return debug!(from, %why, "a gateway's connection failed in its TLS handshake");
            }
            Err(_late) => {
                return debug!(from, "a gateway's connection had no TLS handshake in time");
            }
        };
        let certificate = io
            .get_ref()
            .1
            .peer_certificates()
            .and_then(<[_]>::first)
            .map(|der| (fingerprint(der), end(der)));
        let peer = Peer(Arc::new(PeerInner {
            door: self.clone(),
            certificate,
            number,
            stands: Mutex::default(),
        }));
        let asks = peer.clone();
        let service = service_fn(move |request| answer(asks.clone(), request));
        let mut builder = Builder::new(TokioExecutor::new());
        builder
            .http1()
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_MAX)
            .max_buf_size(HEAD_BYTES_MAX as usize);
        builder
            .http2()
            .timer(TokioTimer::new())
            .max_concurrent_streams(STREAMS_MAX)
            .max_header_list_size(HEAD_BYTES_MAX)
            .keep_alive_interval(HEAD_MAX);
        // One connection of a gateway has many callers' questions, which it gives up when the callers do, or when they are late.
        builder.http2().max_pending_accept_reset_streams(RESETS_MAX);
        let mut connection =
            std::pin::pin!(builder.serve_connection(TokioIo::new(OneWrite(io)), service));
        let ended = tokio::select! {
            ended = connection.as_mut() => Some(ended),
            () = self.stop.cancelled() => None,
            () = peer.refused() => None,
        };
        let ended = match ended {
            Some(ended) => ended,
            None => {
                connection.as_mut().graceful_shutdown();
                timeout(GRACE, connection.as_mut()).await.unwrap_or(Ok(()))
            }
        };
        if let Err(why) = ended {
            debug!(from, %why, "a gateway's connection broke");
        }
    }
}

/// A connection without vectored writes. HTTP/2 then copies a short answer together with its trailers, and sends them in one
/// write instead of two.
struct OneWrite(TlsStream<BoxIo>);

impl AsyncRead for OneWrite {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for OneWrite {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

/// Answers one request, in time.
async fn answer(peer: Peer, request: Request<Incoming>) -> Result<Response<Body>, Infallible> {
    Ok(timeout(REQUEST_MAX, routed(&peer, request))
        .await
        .unwrap_or_else(|_late| text(StatusCode::REQUEST_TIMEOUT, "text/plain", "")))
}

async fn routed(peer: &Peer, request: Request<Incoming>) -> Response<Body> {
    let app = &peer.0.door.app;
    if request.uri().path() == ext_authz::PATH && grpc::is_grpc(&request) {
        return ext_authz::check(app, peer, request).await;
    }
    // Nothing else has a body that is read.
    let (head, _body) = request.into_parts();
    match head.uri.path() {
        "/livez" => monitor::livez(),
        "/readyz" => monitor::readyz(app),
        "/metrics" => monitor::metrics(app, peer, &head.headers).await,
        // Any path may stand behind this prefix.
        _other => authorize::asked(app, peer, &head)
            .await
            .unwrap_or_else(|| text(StatusCode::NOT_FOUND, "text/plain", "")),
    }
}

fn text(status: StatusCode, kind: &'static str, text: impl Into<Bytes>) -> Response<Body> {
    let mut response = Response::new(Either::Left(Full::new(text.into())));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    // A gateway that keeps answers would give one caller's permit to the next.
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// Counts a connection for as long as it stands, however it ends.
struct Counted(App);

impl Counted {
    fn new(app: &App) -> Self {
        app.metrics.web.standing.fetch_add(1, Ordering::Relaxed);
        Self(app.clone())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.metrics.web.standing.fetch_sub(1, Ordering::Relaxed);
    }
}

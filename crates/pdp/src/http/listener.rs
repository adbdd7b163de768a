//! Serves a router over TLS, with HTTP/1.1 and HTTP/2 on one port.
//!
//! Anyone can connect. Until a request is admitted, a connection takes one of a limited number of
//! slots and can be evicted. From then on it counts against its credential's connection quota.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use bailiwick_rpc::accept::{Accepted, accept_connections};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::net::{BoxIo, Listener};

use bailiwick_rpc::tls::{CallerTls, ServerTls};
use hyper::Request;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;
use tracing::debug;

use super::{Connection, Origin};
use crate::Pdp;
use crate::admission::{CONNECTIONS_MAX, ConnectionSlot};

/// Connections that have not authenticated.
const PENDING_MAX: usize = 1_024;
/// The longest TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a connection may be idle, or take to send a request's headers. Gateways keep idle
/// connections for a minute; closing earlier would race with their next request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// The size of a request's headers: what nginx and Envoy accept by default, plus what they add.
const HEADER_BYTES_MAX: u32 = 96 * 1_024;
/// Concurrent requests on one HTTP/2 connection. Gateways open another connection for more.
const STREAMS_MAX: u32 = 256;
/// Cancelled HTTP/2 requests that the node has not read yet. A gateway cancels a request whenever
/// one of its many callers gives up.
const PENDING_RESETS_MAX: usize = 1_024;
/// How long requests in flight may take once their connection is being closed.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// Serves `router` until `stop` is cancelled and all connections have closed.
pub async fn serve(
    listener: Box<dyn Listener>,
    tls: Arc<CallerTls>,
    pdp: Pdp,
    router: Router,
    stop: CancellationToken,
) {
    let stats = pdp.metrics().http_listener.clone();
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let server = Arc::new(Server { tls, pdp, router, slots, stop: stop.clone() });
    accept_connections(listener, PENDING_MAX, stats, stop, |accepted| {
        server.clone().serve(accepted)
    })
    .await;
}

struct Server {
    tls: Arc<CallerTls>,
    pdp: Pdp,
    router: Router,
    slots: Arc<Semaphore>,
    stop: CancellationToken,
}

impl Server {
    async fn serve(self: Arc<Self>, Accepted { io, from, pending }: Accepted) {
        let listener = self.pdp.metrics().http_listener.clone();
        let handshake = listener.auth_log.observe_handshake(&from, self.acceptor().accept(io));
        let io = match timeout(HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok(io)) => io,
            Ok(Err(error)) => return debug!(from, %error, "TLS handshake failed"),
            Err(_) => return debug!(from, "TLS handshake timed out"),
        };
        let client = CallerIdentity::of_certificates(io.get_ref().1.peer_certificates());
        let expiry = client.certificate.as_ref().map(|certificate| certificate.not_after);
        let connection = Connection {
            client,
            slot: Arc::new(ConnectionSlot::new(self.slots.clone(), Some(pending))),
            origin: Arc::new(Origin { listener, from: from.clone() }),
        };
        let service = service_fn(|mut request: Request<Incoming>| {
            request.extensions_mut().insert(connection.clone());
            self.router.clone().oneshot(request)
        });
        let builder = connection_builder();
        let mut serving = pin!(builder.serve_connection(TokioIo::new(Unvectored(io)), service));
        let closing = async {
            tokio::select! {
                () = self.stop.cancelled() => {}
                () = self.pdp.connection_expired(|| connection.slot.credential(), expiry) => {}
            }
        };
        let result = tokio::select! {
            result = serving.as_mut() => result,
            () = closing => {
                serving.as_mut().graceful_shutdown();
                timeout(GRACE_PERIOD, serving).await.unwrap_or(Ok(()))
            }
        };
        if let Err(error) = result {
            debug!(from, %error, "HTTP connection failed");
        }
    }

    /// The current TLS configuration of the client listener, with ALPN added.
    fn acceptor(&self) -> TlsAcceptor {
        let mut config = ServerConfig::clone(&self.tls.server_config());
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        TlsAcceptor::from(Arc::new(config))
    }
}

fn connection_builder() -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .max_buf_size(HEADER_BYTES_MAX as usize);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(STREAMS_MAX)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_pending_accept_reset_streams(PENDING_RESETS_MAX)
        .keep_alive_interval(IDLE_TIMEOUT);
    builder
}

/// Hides vectored writes. HTTP/2 then sends a short gRPC response and its trailers in one write
/// instead of two.
struct Unvectored(TlsStream<BoxIo>);

impl AsyncRead for Unvectored {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Unvectored {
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

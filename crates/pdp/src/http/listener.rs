//! Serves a router over TLS or plain TCP, with HTTP/1.1 and HTTP/2 on one port.
//!
//! Anyone can connect. Until a request is admitted, a connection takes one of a limited number of
//! slots and can be evicted. From then on it counts against its credential's connection quota,
//! and takes turns with its organisation's other connections.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::response::Response;
use bailiwick_rpc::accept::{Accepted, accept_connections};
use bailiwick_rpc::identity::{CallerIdentity, Source};
use bailiwick_rpc::net::{Io, Listener};
use bailiwick_rpc::open_files;
use bailiwick_rpc::tls::{CallerTls, ServerTls};
use hyper::Request;
use hyper::body::Incoming;
use hyper::rt::Executor;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Semaphore;
use tokio::task::yield_now;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::Connection;
use super::unread_body::route_and_discard;
use crate::Pdp;
use crate::admission::{CONNECTIONS_MAX, ConnectionSlot, Turns};

/// Maximum number of unauthenticated connections on the HTTP listener.
// limits.md: gateways
const PENDING_MAX: usize = 1_024;
/// The same limit for the plain listener, whose connections need no time for a handshake.
const PLAIN_PENDING_MAX: usize = 512;
/// Timeout for the TLS handshake on the HTTP listener.
// limits.md: gateways
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Default idle timeout of a connection on the HTTP listener.
///
/// Also bounds the time to send a request's headers. Gateways keep idle connections for a minute;
/// closing earlier would race with their next request.
// limits.md: gateways
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// Maximum size of a request's headers on the HTTP listener.
///
/// What nginx and Envoy accept by default, plus what they add.
// limits.md: gateways
const HEADER_BYTES_MAX: u32 = 96 * 1_024;
/// Maximum number of concurrent requests on one HTTP/2 connection.
///
/// Gateways open another connection for more.
// limits.md: gateways
const STREAMS_MAX: u32 = 256;
/// Cancelled HTTP/2 requests that the node has not read yet. A gateway cancels a request whenever
/// one of its many callers gives up.
const PENDING_RESETS_MAX: usize = 1_024;
/// Time that in-flight HTTP requests have to finish when the node closes their connection.
// limits.md: gateways
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// What the HTTP listeners of a node share: the limit on connections, and the signal to stop.
pub struct Server {
    pdp: Pdp,
    slots: Arc<Semaphore>,
    idle_timeout: Duration,
    stop: CancellationToken,
}

impl Server {
    /// Creates a server whose listeners run until `stop` is cancelled and all of their connections
    /// have closed.
    pub fn new(pdp: Pdp, idle_timeout: Option<Duration>, stop: CancellationToken) -> Arc<Self> {
        let slots = Arc::new(Semaphore::new(open_files::scaled(CONNECTIONS_MAX)));
        Arc::new(Self { pdp, slots, idle_timeout: idle_timeout.unwrap_or(IDLE_TIMEOUT), stop })
    }

    /// Serves `router` over TLS.
    pub async fn serve_tls(
        self: Arc<Self>,
        listener: Box<dyn Listener>,
        tls: Arc<CallerTls>,
        router: Router,
    ) {
        let stats = self.pdp.metrics().http_listener.clone();
        accept_connections(listener, PENDING_MAX, stats, self.stop.clone(), |accepted| {
            self.clone().accept_tls(accepted, tls.clone(), router.clone())
        })
        .await;
    }

    /// Serves `local` to loopback clients and `remote` to all others, without TLS.
    pub async fn serve_plain(
        self: Arc<Self>,
        listener: Box<dyn Listener>,
        local: Router,
        remote: Router,
    ) {
        let stats = self.pdp.metrics().http_listener.clone();
        accept_connections(listener, PLAIN_PENDING_MAX, stats, self.stop.clone(), |accepted| {
            let router = if is_loopback(&accepted.from) { &local } else { &remote };
            self.clone().accept_plain(accepted, router.clone())
        })
        .await;
    }

    async fn accept_plain(
        self: Arc<Self>,
        Accepted { io, from, pending }: Accepted,
        router: Router,
    ) {
        let listener = self.pdp.metrics().http_listener.clone();
        let connection = Connection {
            client: CallerIdentity { source: Source::at(&from), ..CallerIdentity::default() },
            slot: Arc::new(ConnectionSlot::new(self.slots.clone(), Some(pending))),
            listener,
        };
        self.serve(io, from, connection, None, router).await;
    }

    async fn accept_tls(
        self: Arc<Self>,
        Accepted { io, from, pending }: Accepted,
        tls: Arc<CallerTls>,
        router: Router,
    ) {
        let listener = self.pdp.metrics().http_listener.clone();
        let handshake = listener.auth_log.observe_handshake(&from, acceptor(&tls).accept(io));
        let io = match timeout(HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok(io)) => io,
            Ok(Err(error)) => return debug!(from, %error, "TLS handshake failed"),
            Err(_) => return debug!(from, "TLS handshake timed out"),
        };
        let client = CallerIdentity::of_certificates(io.get_ref().1.peer_certificates());
        let expiry = client.certificate.as_ref().map(|certificate| certificate.not_after);
        let connection = Connection {
            client: CallerIdentity { source: Source::at(&from), ..client },
            slot: Arc::new(ConnectionSlot::new(self.slots.clone(), Some(pending))),
            listener,
        };
        self.serve(io, from, connection, expiry, router).await;
    }

    /// Serves one connection. `expiry` is that of the client certificate, in seconds since the
    /// Unix epoch.
    async fn serve(
        &self,
        io: impl Io,
        from: String,
        connection: Connection,
        expiry: Option<u64>,
        router: Router,
    ) {
        let turns = connection.slot.turns();
        let service = service_fn(|mut request: Request<Incoming>| {
            request.extensions_mut().insert(connection.clone());
            respond(router.clone(), request, turns.should_yield())
        });
        let builder = connection_builder(turns.clone(), self.idle_timeout);
        let mut serving = pin!(builder.serve_connection(TokioIo::new(Unvectored(io)), service));
        let closing = async {
            tokio::select! {
                () = self.stop.cancelled() => {}
                () = self.pdp.connection_expired(|| connection.slot.credential(), expiry) => {}
            }
        };
        let result = tokio::select! {
            result = turns.run(serving.as_mut()) => result,
            () = closing => {
                serving.as_mut().graceful_shutdown();
                timeout(GRACE_PERIOD, turns.run(serving)).await.unwrap_or(Ok(()))
            }
        };
        if let Err(error) = result {
            debug!(from, %error, "HTTP connection failed");
        }
    }
}

async fn respond(
    router: Router,
    request: Request<Incoming>,
    should_yield: bool,
) -> Result<Response, Infallible> {
    if should_yield {
        yield_now().await;
    }
    route_and_discard(router, request).await
}

/// The current TLS configuration of the client listener, with ALPN added.
fn acceptor(tls: &CallerTls) -> TlsAcceptor {
    let mut config = ServerConfig::clone(&tls.server_config());
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    TlsAcceptor::from(Arc::new(config))
}

/// A listener on `[::]` reports IPv4 clients as `[::ffff:127.0.0.1]`, hence the canonical form.
fn is_loopback(address: &str) -> bool {
    address.parse::<SocketAddr>().is_ok_and(|address| address.ip().to_canonical().is_loopback())
}

fn connection_builder(turns: Turns, idle_timeout: Duration) -> Builder<StreamExecutor> {
    let mut builder = Builder::new(StreamExecutor(turns));
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(idle_timeout)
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

/// Runs each HTTP/2 stream as a task that takes turns, as its connection does.
#[derive(Clone)]
struct StreamExecutor(Turns);

impl<F> Executor<F> for StreamExecutor
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    fn execute(&self, stream: F) {
        tokio::spawn(self.0.run(Box::pin(stream)));
    }
}

/// Hides vectored writes. HTTP/2 then sends a short gRPC response and its trailers in one write
/// instead of two.
struct Unvectored<T>(T);

impl<T: Io> AsyncRead for Unvectored<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl<T: Io> AsyncWrite for Unvectored<T> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_addresses_are_local() {
        for local in ["127.0.0.1:1", "127.8.0.2:1", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
            assert!(is_loopback(local), "{local}");
        }
        for remote in ["10.0.0.1:1", "[fd00::1]:1", "[::ffff:10.0.0.1]:1", "localhost:1", ""] {
            assert!(!is_loopback(remote), "{remote}");
        }
    }
}

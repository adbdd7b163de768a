//! The HTTP listener of a node that cannot start yet: it is live, and everything else is
//! unavailable. Without this listener, an orchestrator would keep restarting the node.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use bailiwick_rpc::accept::{Accepted, accept_connections};
use bailiwick_rpc::net::{BoxIo, Listener};
use bailiwick_rpc::tls::{CallerTls, ServerTls};
use hyper::Request;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::headers::echo_request_id;
use super::plain_text;

/// Open connections. One more evicts another.
const CONNECTION_LIMIT: usize = 256;
/// The lifetime of a connection.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);
/// The only metric, by which monitoring can tell this node from a dead one. Like `/readyz`, it needs
/// no credential.
const METRICS: &str = "# TYPE bailiwick_ready gauge\nbailiwick_ready 0\n# EOF\n";

/// Answers `/livez` and `/metrics` with 200, and every other request with 503 and `reason`. Uses TLS
/// if `tls` is given. Runs until it is dropped.
pub async fn serve(listener: Box<dyn Listener>, tls: Option<Arc<CallerTls>>, reason: &'static str) {
    let serve = move |Accepted { io, from, pending }: Accepted| {
        let tls = tls.clone();
        async move {
            if let Ok(Err(error)) = timeout(CONNECTION_TIMEOUT, respond(io, tls, reason)).await {
                debug!(from, %error, "HTTP connection failed");
            }
            drop(pending);
        }
    };
    accept_connections(listener, CONNECTION_LIMIT, Arc::default(), CancellationToken::new(), serve)
        .await;
}

async fn respond(
    mut io: BoxIo,
    tls: Option<Arc<CallerTls>>,
    reason: &'static str,
) -> std::io::Result<()> {
    if let Some(tls) = tls {
        io = Box::new(TlsAcceptor::from(tls.server_config()).accept(io).await?);
    }
    let service = service_fn(move |request: Request<Incoming>| {
        let response = match request.uri().path() {
            "/livez" => plain_text(StatusCode::OK, "alive\n"),
            "/metrics" => plain_text(StatusCode::OK, METRICS),
            _ => plain_text(StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
        };
        std::future::ready(Ok::<_, Infallible>(echo_request_id(request.headers(), response)))
    });
    let mut builder = Builder::new(TokioExecutor::new());
    builder.http1().keep_alive(false);
    let serving = builder.serve_connection(TokioIo::new(io), service);
    serving.await.map_err(std::io::Error::other)
}

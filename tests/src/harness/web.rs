//! An HTTP client of one address, over one persistent connection: HTTP/2 over TLS, or plain
//! HTTP/1.1.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::tls::{caller_client_config, server_name_of};
use bytes::Bytes;
use futures::stream::{self, StreamExt};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::{http1, http2};
use hyper::header::HOST;
use hyper::{HeaderMap, Request, Response, body::Incoming};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::ClientConfig;
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// How long an answer may take.
const WAIT: Duration = Duration::from_secs(15);

/// An HTTP response.
#[derive(Clone, Debug)]
pub struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Bytes,
    /// Headers that came after the body.
    pub trailers: HeaderMap,
}

impl Reply {
    /// A header as text.
    pub fn header(&self, name: &str) -> Option<String> {
        self.headers.get(name).and_then(|value| value.to_str().ok()).map(str::to_owned)
    }

    /// The body as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }
}

enum Sender {
    Plain(http1::SendRequest<Full<Bytes>>),
    Tls(http2::SendRequest<Full<Bytes>>),
}

/// The client. Clones share the connection.
#[derive(Clone)]
pub struct Web {
    address: String,
    tls: Option<TlsConnector>,
    stands: Arc<Mutex<Option<Sender>>>,
}

/// A TLS connector that trusts this authority. It offers HTTP/2 only, or leaves the protocol to the
/// server.
pub fn tls(ca: &Path, http2: bool) -> TlsConnector {
    let mut config =
        ClientConfig::clone(&caller_client_config(ca, None).expect("the authority's certificate"));
    config.alpn_protocols = if http2 { vec![b"h2".to_vec()] } else { Vec::new() };
    TlsConnector::from(Arc::new(config))
}

/// Opens a TLS connection without sending a request.
pub async fn connect(address: &str, tls: &TlsConnector) -> std::io::Result<TlsStream<TcpStream>> {
    let name = server_name_of(address).expect("a server name");
    tls.connect(name, TcpStream::connect(address).await?).await
}

/// Tries to open `count` TLS connections, and returns those whose handshake succeeded.
pub async fn idle_connections(
    address: &str,
    tls: &TlsConnector,
    count: usize,
) -> Vec<TlsStream<TcpStream>> {
    bailiwick_node::process::raise_open_file_limit();
    let attempts = stream::iter(0..count).map(|_| connect(address, tls)).buffer_unordered(64);
    attempts.filter_map(async |attempt| attempt.ok()).collect().await
}

impl Web {
    /// A client of `address`, over TLS if an authority is given.
    pub fn new(address: &str, ca: Option<&Path>) -> Self {
        Self {
            address: address.to_owned(),
            tls: ca.map(|ca| tls(ca, true)),
            stands: Arc::default(),
        }
    }

    async fn connected(&self) -> Result<Sender, String> {
        let stream = TcpStream::connect(&self.address).await.map_err(|why| why.to_string())?;
        stream.set_nodelay(true).map_err(|why| why.to_string())?;
        // The connection's task ends when its last sender is dropped.
        Ok(match &self.tls {
            None => {
                let (sender, connection) =
                    http1::handshake(TokioIo::new(stream)).await.map_err(|why| why.to_string())?;
                tokio::spawn(connection);
                Sender::Plain(sender)
            }
            Some(tls) => {
                let name = server_name_of(&self.address).expect("an address");
                let stream = tls.connect(name, stream).await.map_err(|why| why.to_string())?;
                let mut builder = http2::Builder::new(TokioExecutor::new());
                let (sender, connection) = builder
                    .timer(TokioTimer::new())
                    .handshake(TokioIo::new(stream))
                    .await
                    .map_err(|why| why.to_string())?;
                tokio::spawn(connection);
                Sender::Tls(sender)
            }
        })
    }

    async fn sent(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, String> {
        let mut stands = self.stands.lock().await;
        let is_over = stands.as_ref().is_none_or(|sender| match sender {
            Sender::Plain(sender) => sender.is_closed() || !sender.is_ready(),
            Sender::Tls(sender) => sender.is_closed(),
        });
        if is_over {
            *stands = Some(self.connected().await?);
        }
        match stands.as_mut() {
            Some(Sender::Plain(sender)) => {
                sender.send_request(request).await.map_err(|why| format!("{why:?}"))
            }
            Some(Sender::Tls(sender)) => {
                let mut sender = sender.clone();
                drop(stands);
                sender.send_request(request).await.map_err(|why| format!("{why:?}"))
            }
            None => Err("no connection".to_owned()),
        }
    }

    /// Sends a request and reads all of its answer.
    pub async fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: impl Into<Bytes>,
    ) -> Result<Reply, String> {
        let address = &self.address;
        let uri =
            if self.tls.is_some() { format!("https://{address}{path}") } else { path.to_owned() };
        let request = Request::builder().method(method).uri(uri);
        let request = if self.tls.is_some() { request } else { request.header(HOST, address) };
        let request = headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, value.as_bytes()));
        let request = request.body(Full::new(body.into())).map_err(|why| why.to_string())?;
        let whole = async {
            let (head, body) = self.sent(request).await?.into_parts();
            let body = body.collect().await.map_err(|why| format!("{why:?}"))?;
            let trailers = body.trailers().cloned().unwrap_or_default();
            Ok(Reply {
                status: head.status.as_u16(),
                headers: head.headers,
                body: body.to_bytes(),
                trailers,
            })
        };
        timeout(WAIT, whole)
            .await
            .map_err(|_late| format!("{method} {path}: no answer within {WAIT:?}"))?
    }
}

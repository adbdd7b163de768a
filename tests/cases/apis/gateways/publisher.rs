//! A server where an identity provider publishes its keys. It can be told to answer something else.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::{CallerTls, KeyFiles, NodeFiles, ServerTls};
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{ACCEPT, LOCATION};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_rustls::TlsAcceptor;

/// A name of the server that only a proxy of the test can resolve.
pub const PROXIED_HOST: &str = "login.test";

/// What the server answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Says {
    /// The keys.
    Keys,
    /// Nothing; the connection stays open.
    Nothing,
    /// A web page instead of keys.
    Rubbish,
    /// A redirection to another address.
    Elsewhere,
}

struct Inner {
    says: Mutex<(Says, Value)>,
    asked: AtomicUsize,
    followed: AtomicUsize,
}

/// A server with a certificate of its own authority.
pub struct Publisher {
    /// `localhost` with its port.
    pub host: String,
    /// The authority's certificate.
    pub ca: PathBuf,
    inner: Arc<Inner>,
    task: JoinHandle<()>,
    _directory: tempfile::TempDir,
}

impl Publisher {
    pub async fn start(keys: Value) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let authority = Authority::create("identity").expect("an authority");
        let ca = authority.write(directory.path()).expect("written");
        let (certificate, key) = authority
            .issue_node(1, &["localhost", PROXIED_HOST])
            .and_then(|issued| issued.write(directory.path(), "server"))
            .expect("a certificate");
        let tls =
            CallerTls::load(&NodeFiles { ca: ca.clone(), own: KeyFiles { certificate, key } })
                .expect("TLS");
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
        let host = format!("localhost:{}", listener.local_addr().expect("an address").port());
        let inner = Arc::new(Inner {
            says: Mutex::new((Says::Keys, keys)),
            asked: AtomicUsize::new(0),
            followed: AtomicUsize::new(0),
        });
        let task =
            tokio::spawn(serve(listener, TlsAcceptor::from(tls.server_config()), inner.clone()));
        Self { host, ca, inner, task, _directory: directory }
    }

    /// Changes the answer from now on, and the keys if any are given.
    pub fn says(&self, says: Says, keys: Option<Value>) {
        let mut now = self.inner.says.lock().unwrap_or_else(PoisonError::into_inner);
        now.0 = says;
        now.1 = keys.unwrap_or_else(|| now.1.clone());
    }

    /// The number of requests.
    pub fn asked(&self) -> usize {
        self.inner.asked.load(Ordering::SeqCst)
    }

    /// The number of clients that followed the redirection.
    pub fn followed(&self) -> usize {
        self.inner.followed.load(Ordering::SeqCst)
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(listener: TcpListener, tls: TlsAcceptor, inner: Arc<Inner>) {
    loop {
        let Ok((stream, _from)) = listener.accept().await else { continue };
        let (tls, inner) = (tls.clone(), inner.clone());
        tokio::spawn(async move {
            if let Ok(stream) = tls.accept(stream).await {
                let service = service_fn(move |request| answer(inner.clone(), request));
                drop(http1::Builder::new().serve_connection(TokioIo::new(stream), service).await);
            }
        });
    }
}

async fn answer(
    inner: Arc<Inner>,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, hyper::http::Error> {
    let (says, keys) = inner.says.lock().unwrap_or_else(PoisonError::into_inner).clone();
    if request.uri().path() == "/followed" {
        inner.followed.fetch_add(1, Ordering::SeqCst);
        return Response::builder().body(Full::from(keys.to_string()));
    }
    inner.asked.fetch_add(1, Ordering::SeqCst);
    if let Some(tenant) = request.uri().path().strip_suffix("/.well-known/openid-configuration") {
        return discovery(tenant);
    }
    // The Kubernetes API server serves its keys only with this type.
    let accepted = request.headers().get(ACCEPT).and_then(|accept| accept.to_str().ok());
    if !accepted.is_some_and(|types| types.contains("application/jwk-set+json")) {
        return Response::builder().status(406).body(Full::default());
    }
    let (status, body) = match says {
        Says::Keys => (200, keys.to_string()),
        Says::Nothing => std::future::pending().await,
        Says::Rubbish => (200, "<html>Please sign in</html>".to_owned()),
        Says::Elsewhere => (302, String::new()),
    };
    Response::builder().status(status).header(LOCATION, "/followed").body(Full::from(body))
}

/// The discovery document of an issuer whose URL has this path.
fn discovery(path: &str) -> Result<Response<Full<Bytes>>, hyper::http::Error> {
    let base = format!("https://{PROXIED_HOST}");
    let document = match path {
        "" | "/alias" => json!({"issuer": base, "jwks_uri": format!("{base}/jwk/token@system")}),
        "/moved" => json!({"issuer": format!("{base}/moved"), "jwks_uri": "https://keys.test/"}),
        _ => return Response::builder().status(404).body(Full::default()),
    };
    Response::builder().body(Full::from(document.to_string()))
}

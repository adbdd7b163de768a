//! A TLS-terminating proxy in front of node 1 that records RPC frames. Its clients must
//! authenticate with a token.

use std::io;
use std::sync::{Arc, Mutex};

use bailiwick_rpc::tls::{CallerTls, NodeFiles, ServerTls, server_name_of};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio_rustls::{TlsAcceptor, TlsConnector, client};

use super::{Sandbox, shape};
use crate::harness::web;

/// What the proxy does with `submit` and `outcome` requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Writes {
    Forward,
    /// The client can't find out the outcome of a write.
    Drop,
}

/// The frames of one connection. The first in each direction is the preface.
#[derive(Default, Debug)]
pub struct Frames {
    pub sent: Vec<Vec<u8>>,
    pub received: Vec<Vec<u8>>,
}

type Connections = Arc<Mutex<Vec<Arc<Mutex<Frames>>>>>;

/// A running proxy. It stops on drop.
pub struct Proxy {
    pub address: String,
    connections: Connections,
    task: JoinHandle<()>,
}

impl Proxy {
    pub async fn start(sandbox: &Sandbox, writes: Writes) -> Self {
        let acceptor = acceptor(sandbox);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("an address").to_string();
        let upstream = Upstream::new(sandbox);
        let connections = Connections::default();
        let recorded = connections.clone();
        let task = tokio::spawn(async move {
            let mut tasks = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let frames = Arc::new(Mutex::new(Frames::default()));
                recorded.lock().expect("a lock").push(frames.clone());
                let (acceptor, upstream) = (acceptor.clone(), upstream.clone());
                tasks.spawn(async move {
                    stream.set_nodelay(true)?;
                    let client = acceptor.accept(stream).await?;
                    forward(client, upstream.connect().await?, &frames, writes).await
                });
            }
        });
        Self { address, connections, task }
    }

    /// Returns the frames of the connections that were opened since the last call.
    pub fn take(&self) -> Vec<Frames> {
        let connections = std::mem::take(&mut *self.connections.lock().expect("a lock"));
        connections.iter().map(|one| std::mem::take(&mut *one.lock().expect("a lock"))).collect()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Returns a TLS acceptor with the certificate of node 1.
pub fn acceptor(sandbox: &Sandbox) -> TlsAcceptor {
    let files = NodeFiles { ca: sandbox.path("certs/ca.pem"), own: sandbox.key_files("n1") };
    TlsAcceptor::from(CallerTls::load(&files).expect("the node's certificate").server_config())
}

/// The client listener of node 1.
#[derive(Clone)]
pub struct Upstream {
    address: String,
    tls: TlsConnector,
}

impl Upstream {
    pub fn new(sandbox: &Sandbox) -> Self {
        let tls = web::tls(&sandbox.path("certs/ca.pem"), false);
        Self { address: sandbox.addresses[0].client.clone(), tls }
    }

    pub async fn connect(&self) -> io::Result<client::TlsStream<TcpStream>> {
        let stream = TcpStream::connect(&self.address).await?;
        stream.set_nodelay(true)?;
        self.tls.connect(server_name_of(&self.address).expect("an address"), stream).await
    }
}

/// Copies frames in both directions until one side closes the connection.
async fn forward(
    client: impl AsyncRead + AsyncWrite,
    node: impl AsyncRead + AsyncWrite,
    frames: &Mutex<Frames>,
    writes: Writes,
) -> io::Result<()> {
    let (mut from_client, mut to_client) = tokio::io::split(client);
    let (mut from_node, mut to_node) = tokio::io::split(node);
    let requests = async {
        loop {
            let frame = read_frame(&mut from_client).await?;
            frames.lock().expect("a lock").sent.push(frame.clone());
            let is_write = matches!(method(&frame).as_deref(), Some("Submit" | "Outcome"));
            if writes == Writes::Forward || !is_write {
                write_frame(&mut to_node, &frame).await?;
            }
        }
    };
    let replies = async {
        loop {
            let frame = read_frame(&mut from_node).await?;
            frames.lock().expect("a lock").received.push(frame.clone());
            write_frame(&mut to_client, &frame).await?;
        }
    };
    tokio::select! {
        result = requests => result,
        result = replies => result,
    }
}

/// Returns the method that a frame calls, or `None` for a preface or a cancellation.
pub fn method(frame: &[u8]) -> Option<String> {
    shape::decode(frame)["Request"]["message"].as_object()?.keys().next().cloned()
}

/// Reads a frame: its length in four bytes, then the message.
pub async fn read_frame(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; from.read_u32().await? as usize];
    from.read_exact(&mut frame).await?;
    Ok(frame)
}

/// Writes a frame.
pub async fn write_frame(to: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len()).map_err(io::Error::other)?;
    to.write_all(&[&length.to_be_bytes(), frame].concat()).await?;
    to.flush().await
}

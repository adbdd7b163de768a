//! Connections between simulated processes, which behave like the node's TCP connections: bytes
//! arrive late but in order, a partition holds them back, and a long one breaks the connection.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, LazyLock, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use bailiwick_rpc::net::{BoxIo, Listener, Net};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, stream};
use tokio::io::AsyncWrite;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::io::StreamReader;
use tokio_util::sync::CancellationToken;

use crate::machine::{Machine, Process};

/// How long TCP, as the node configures it, waits for an acknowledgement.
pub const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(5);
/// Connections to this port seem to come from the same machine.
pub const LOOPBACK_PORT: &str = ":7431";
/// The latency of a healthy link.
const LATENCY: std::ops::Range<Duration> = Duration::ZERO..Duration::from_millis(2);

/// A direction between two machines: the sender's index, and the receiver's.
pub type Link = (usize, usize);

type Backlog = mpsc::UnboundedSender<(BoxIo, String)>;

/// The links that carry nothing, and since when.
static CUT: LazyLock<watch::Sender<BTreeMap<Link, Instant>>> = LazyLock::new(Default::default);
/// The links on which the sender cannot open a connection.
static BLOCKED: Mutex<BTreeSet<Link>> = Mutex::new(BTreeSet::new());
static LISTENERS: Mutex<BTreeMap<String, (&'static Process, Backlog)>> =
    Mutex::new(BTreeMap::new());
static CONNECTIONS: Mutex<Vec<Arc<Connection>>> = Mutex::new(Vec::new());

struct Connection {
    ends: [&'static Process; 2],
    broken: CancellationToken,
}

/// The network, as the calling process sees it. Addresses have the form `machine-N:PORT`.
#[derive(Debug)]
pub struct Network;

/// Cuts links, until they are restored.
pub fn cut(links: &BTreeSet<Link>) {
    CUT.send_modify(|cut| {
        for link in links {
            cut.entry(*link).or_insert_with(Instant::now);
        }
    });
}

pub fn restore(links: &BTreeSet<Link>) {
    CUT.send_modify(|cut| cut.retain(|link, _| !links.contains(link)));
}

/// Resets the connections that were opened along these links, and refuses new ones until the links
/// are unblocked. Connections that were opened in the opposite direction keep working.
pub fn block(links: &BTreeSet<Link>) {
    BLOCKED.lock().unwrap().extend(links.iter().copied());
    break_if(|connection| {
        let [client, server] = connection.ends.map(|end| end.machine.index);
        links.contains(&(client, server))
    });
}

pub fn unblock(links: &BTreeSet<Link>) {
    BLOCKED.lock().unwrap().retain(|link| !links.contains(link));
}

/// Breaks the connections of a process that has ended, once its peers notice.
pub async fn disconnect(process: &'static Process, noticed_after: Duration) {
    sleep(noticed_after).await;
    break_if(|connection| connection.ends.iter().any(|end| std::ptr::eq(*end, process)));
}

/// Breaks the connections that a partition has held up for too long. Never returns.
pub async fn time_out_connections() {
    loop {
        sleep(Duration::from_millis(250)).await;
        let cut = CUT.borrow().clone();
        let is_lost = |link| cut.get(&link).is_some_and(|at| at.elapsed() > UNACKNOWLEDGED_MAX);
        break_if(|connection| {
            let [a, b] = connection.ends.map(|end| end.machine.index);
            is_lost((a, b)) || is_lost((b, a))
        });
    }
}

fn break_if(condition: impl Fn(&Connection) -> bool) {
    let is_over = |it: &mut Arc<Connection>| Arc::strong_count(it) == 1 || condition(it);
    let over: Vec<_> = CONNECTIONS.lock().unwrap().extract_if(.., is_over).collect();
    over.iter().for_each(|connection| connection.broken.cancel());
}

impl Net for Network {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        let client = Process::current();
        let connecting = async move {
            let refused = || io::Error::from(io::ErrorKind::ConnectionRefused);
            let listener = || LISTENERS.lock().unwrap().get(address).cloned().ok_or_else(refused);
            let (from, to) = (client.machine, listener()?.0.machine);
            arrival(from, to, Instant::now() + latency(from, to)).await;
            arrival(to, from, Instant::now() + latency(to, from)).await;
            let (server, backlog) = listener()?;
            let is_blocked = BLOCKED.lock().unwrap().contains(&(from.index, to.index));
            if server.is_killed() || is_blocked || (client.is_node() && to.faults().is_name_stale) {
                return Err(refused());
            }
            let broken = CancellationToken::new();
            let connection = Arc::new(Connection { ends: [client, server], broken });
            CONNECTIONS.lock().unwrap().push(connection.clone());
            let (requests, server_reader) = pipe(from, to, connection.clone());
            let (replies, client_reader) = pipe(to, from, connection);
            let accepted = Box::new(tokio::io::join(server_reader, replies));
            let network = if address.ends_with(LOOPBACK_PORT) { 127 } else { 10 };
            backlog
                .send((accepted, format!("{network}.0.0.{}:1", from.index)))
                .map_err(|_| refused())?;
            Ok(Box::new(tokio::io::join(client_reader, requests)) as BoxIo)
        };
        connecting.boxed()
    }

    fn bind<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        let (backlog, incoming) = mpsc::unbounded_channel();
        let previous =
            LISTENERS.lock().unwrap().insert(address.into(), (Process::current(), backlog));
        drop(previous);
        let listener = Box::new(Port { address: address.to_owned(), incoming });
        async move { Ok(listener as Box<dyn Listener>) }.boxed()
    }
}

struct Port {
    address: String,
    incoming: mpsc::UnboundedReceiver<(BoxIo, String)>,
}

impl Listener for Port {
    fn local_addr(&self) -> io::Result<String> {
        Ok(self.address.clone())
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxIo, String)>> {
        self.incoming.recv().map(|next| next.ok_or(io::ErrorKind::AddrInUse.into())).boxed()
    }
}

fn latency(from: &Machine, to: &Machine) -> Duration {
    let delay = from.faults().network_delay;
    delay + to.faults().network_delay + rand::random_range(LATENCY)
}

/// Waits until something that is due at a time has crossed a link.
async fn arrival(from: &Machine, to: &Machine, due: Instant) {
    sleep_until(due).await;
    let link = (from.index, to.index);
    CUT.subscribe().wait_for(|cut| !cut.contains_key(&link)).await.map(drop).expect("a static");
}

/// One direction of a connection.
fn pipe(
    from: &'static Machine,
    to: &'static Machine,
    connection: Arc<Connection>,
) -> (Writer, impl tokio::io::AsyncRead + Send + Unpin) {
    let (sender, receiver) = mpsc::unbounded_channel::<(Instant, Bytes)>();
    let writer = Writer { from, to, sender: Some(sender), connection: connection.clone() };
    let chunks =
        stream::unfold((receiver, connection), move |(mut receiver, connection)| async move {
            let next = async {
                let chunk = receiver.recv().await;
                arrival(from, to, chunk.as_ref().map_or_else(Instant::now, |(due, _)| *due)).await;
                chunk.map(|(_, bytes)| Ok(bytes))
            };
            let reset = Some(Err(io::Error::from(io::ErrorKind::ConnectionReset)));
            let item = connection.broken.run_until_cancelled(next).await.unwrap_or(reset)?;
            Some((item, (receiver, connection)))
        });
    (writer, StreamReader::new(Box::pin(futures::StreamExt::fuse(chunks))))
}

struct Writer {
    from: &'static Machine,
    to: &'static Machine,
    sender: Option<mpsc::UnboundedSender<(Instant, Bytes)>>,
    connection: Arc<Connection>,
}

impl AsyncWrite for Writer {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let Some(sender) = self.sender.as_ref().filter(|_| !self.connection.broken.is_cancelled())
        else {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        };
        let due = Instant::now() + latency(self.from, self.to);
        // A writer learns only later that the other end has closed the connection.
        drop(sender.send((due, Bytes::copy_from_slice(bytes))));
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.sender = None;
        Poll::Ready(Ok(()))
    }
}

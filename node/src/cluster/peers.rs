//! Links to the other nodes: one connection per node and purpose, opened when first needed, dropped when broken.
//!
//! Heartbeats, entries, snapshots and the rest don't share a connection: a snapshot of a gigabyte must not hold up a
//! heartbeat.

use std::collections::BTreeMap;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::{ConnectError, connect};
use bailiwick_rpc::net::Net;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient, PeerFault};
use bailiwick_rpc::pool::{Link, Slot};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::{Folders, View, Views};
use futures::FutureExt;
use futures::future::select_ok;
use tarpc::client::RpcError;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tracing::{debug, warn};

/// What a connection is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Purpose {
    /// Raft's empty appends.
    Heartbeat,
    /// Raft's entries.
    Append,
    /// Raft's votes and leadership transfers.
    Vote,
    /// Raft's snapshots.
    Snapshot,
    /// Read indexes of freshness rounds.
    ReadIndex,
    /// Forwarded writes and questions about state.
    Ask,
    /// Comparisons of histories. Apart from `Ask`: one that is dialled while the network is cut would hold up the next write.
    History,
}

/// Why a peer didn't answer as asked.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// There was no connection: nothing was sent.
    #[error("{0}")]
    Connect(Arc<ConnectError>),
    /// It was sent, and no answer came in time.
    #[error("no answer in time")]
    Timeout,
    /// It may have been sent, and the connection broke.
    #[error("connection broken: {0}")]
    Broken(String),
    /// The peer said why.
    #[error("{0}")]
    Fault(PeerFault),
}

impl PeerError {
    /// Whether it is certain that the peer proposed nothing.
    pub fn nothing_proposed(&self) -> bool {
        match self {
            Self::Connect(_) => true,
            Self::Timeout | Self::Broken(_) => false,
            Self::Fault(fault) => fault.code.nothing_proposed(),
        }
    }
}

/// Timeouts in a row after which a connection counts as broken, though TCP may not know it yet.
const TIMEOUTS_MAX: u32 = 3;
/// How long a call must have waited for its timeout alone to say so.
const LONG_WAIT: Duration = Duration::from_secs(1);
/// How long a new connection waits for the record of the peer's data directory to be synced.
const FLUSH_WAIT: Duration = Duration::from_secs(1);

/// An open connection to a node.
#[derive(Clone)]
struct Live {
    client: PeerClient,
    /// Calls in a row that got no answer in time.
    timeouts: Arc<AtomicU32>,
    /// The data folder that the node runs on, as it said.
    folder: Arc<str>,
}

impl Link for Live {
    fn is_alive(&self) -> bool {
        self.timeouts.load(Ordering::Relaxed) < TIMEOUTS_MAX
    }

    fn discard(&self) {
        self.timeouts.store(TIMEOUTS_MAX, Ordering::Relaxed);
    }
}

impl Live {
    fn answered(&self) {
        // One that was given up stays so.
        if self.is_alive() {
            self.timeouts.store(0, Ordering::Relaxed);
        }
    }

    fn was_late(&self, within: Duration) {
        if within >= LONG_WAIT {
            self.discard();
        } else if self.is_alive() {
            self.timeouts.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The connections, by node, address and purpose.
type Slots = BTreeMap<(u64, String, Purpose), Arc<Slot<Live>>>;

/// Links to all peers.
#[derive(Clone)]
pub struct Peers(Arc<Inner>);

struct Inner {
    net: Arc<dyn Net>,
    tls: Arc<NodeTls>,
    folders: Folders,
    /// Where the configuration says that members are: the cluster's record may be of before they moved.
    configured: BTreeMap<u64, String>,
    /// The state, which says in which incarnation the cluster is.
    views: Views,
    /// What another node said that refused this one for having forgotten something.
    outdated: watch::Sender<Option<String>>,
    /// Where connections live: a flood of callers must not starve them.
    runtime: Handle,
    slots: parking_lot::Mutex<Slots>,
    /// The last entries of snapshots that are being sent.
    sending: parking_lot::Mutex<Vec<u64>>,
}

/// A snapshot on its way to a node, which goes on by the log behind it.
pub struct Sending {
    peers: Peers,
    last: u64,
}

impl Drop for Sending {
    fn drop(&mut self) {
        let mut sending = self.peers.sending();
        if let Some(place) = sending.iter().position(|last| *last == self.last) {
            sending.swap_remove(place);
        }
    }
}

impl Peers {
    /// No connection is opened yet. They will live on the runtime that this is called on.
    pub fn new(
        net: Arc<dyn Net>,
        tls: Arc<NodeTls>,
        folders: Folders,
        configured: BTreeMap<u64, String>,
        views: Views,
    ) -> Self {
        Self(Arc::new(Inner {
            net,
            tls,
            folders,
            configured,
            views,
            outdated: watch::Sender::new(None),
            runtime: Handle::current(),
            slots: parking_lot::Mutex::default(),
            sending: parking_lot::Mutex::default(),
        }))
    }

    fn sending(&self) -> parking_lot::MutexGuard<'_, Vec<u64>> {
        self.0.sending.lock()
    }

    /// Notes that a snapshot up to this entry is being sent, until what is returned is dropped.
    pub fn sends(&self, last: u64) -> Sending {
        self.sending().push(last);
        Sending { peers: self.clone(), last }
    }

    /// The last entry of the oldest snapshot that is being sent.
    pub fn oldest_sent(&self) -> Option<u64> {
        self.sending().iter().min().copied()
    }

    /// This node's certificate.
    pub fn tls(&self) -> &Arc<NodeTls> {
        &self.0.tls
    }

    /// The data folders of the nodes.
    pub fn folders(&self) -> &Folders {
        &self.0.folders
    }

    /// Writes what was learned about the peers' data directories, on a thread that may block. A slow
    /// or failed disk does not keep the peers apart: the record stays in memory.
    pub async fn flush_folders(&self) {
        if !self.folders().needs_flush() {
            return;
        }
        let peers = self.clone();
        let flushing = tokio::task::spawn_blocking(move || peers.folders().flush());
        if let Ok(Ok(Err(fault))) = tokio::time::timeout(FLUSH_WAIT, flushing).await {
            warn!(%fault, "cannot record the data directory of a peer");
        }
    }

    /// Returns once another node has refused this one for having forgotten what it acknowledged, with what it said.
    pub async fn refused_as_outdated(&self) -> String {
        let mut told = self.0.outdated.subscribe();
        let said = told.wait_for(Option::is_some).await.ok().and_then(|said| said.clone());
        // The sender lives as long as this does.
        said.unwrap_or_default()
    }

    fn slot(&self, node: u64, addr: &str, purpose: Purpose) -> Arc<Slot<Live>> {
        let mut slots = self.0.slots.lock();
        slots.entry((node, addr.to_owned(), purpose)).or_default().clone()
    }

    /// Calls a peer within a time that includes connecting. A connection that takes longer goes on being made, for the next call.
    pub async fn call<T, F>(
        &self,
        (node, addr): (u64, &str),
        purpose: Purpose,
        within: Duration,
        call: impl FnOnce(PeerClient, tarpc::context::Context) -> F,
    ) -> Result<T, PeerError>
    where
        F: Future<Output = Result<T, RpcError>>,
    {
        let deadline = tokio::time::Instant::now() + within;
        let slot = self.slot(node, addr, purpose);
        let connecting = slot.get(|| {
            let (peers, addr) = (self.clone(), addr.to_owned());
            let dialling = self
                .0
                .runtime
                .spawn(async move { peers.dial(node, &addr).await.map_err(Arc::new) });
            async move {
                dialling.await.unwrap_or_else(|ended| {
                    Err(Arc::new(unreachable(String::new(), std::io::Error::other(ended))))
                })
            }
            .boxed()
        });
        let link = match tokio::time::timeout_at(deadline, connecting).await {
            Ok(link) => link.map_err(PeerError::Connect)?,
            Err(_) => {
                let source =
                    std::io::Error::new(std::io::ErrorKind::TimedOut, "no connection in time");
                return Err(PeerError::Connect(Arc::new(unreachable(addr.to_owned(), source))));
            }
        };
        let left = deadline.saturating_duration_since(tokio::time::Instant::now());
        match tokio::time::timeout(left, call(link.client.clone(), context_within(left))).await {
            Ok(Ok(answer)) => {
                link.answered();
                Ok(answer)
            }
            Ok(Err(RpcError::DeadlineExceeded)) | Err(_) => {
                link.was_late(left);
                Err(PeerError::Timeout)
            }
            Ok(Err(error)) => {
                if !matches!(error, RpcError::Server(_)) {
                    link.discard();
                }
                Err(PeerError::Broken(error.to_string()))
            }
        }
    }

    /// The data folder of the node that answers at a node's address now; none if nobody does in time. A connection is made only for this.
    pub async fn folder_at(&self, (node, addr): (u64, &str), within: Duration) -> Option<Arc<str>> {
        let dialled = tokio::time::timeout(within, self.dial(node, addr)).await.ok()?;
        dialled.ok().map(|live| live.folder)
    }

    /// At the address given, and at once at the configured one if that is another: its certificate says who answers.
    async fn dial(&self, node: u64, addr: &str) -> Result<Live, ConnectError> {
        match self.0.configured.get(&node).filter(|other| *other != addr) {
            None => self.dial_at(node, addr).await,
            Some(other) => {
                Ok(select_ok([self.dial_at(node, addr).boxed(), self.dial_at(node, other).boxed()])
                    .await?
                    .0)
            }
        }
    }

    async fn dial_at(&self, node: u64, addr: &str) -> Result<Live, ConnectError> {
        let Inner { net, tls, folders, views, outdated, .. } = &*self.0;
        let tls = tls.peers();
        let name = tls
            .server_name(node)
            .map_err(|e| ConnectError::Tls { addr: addr.to_owned(), cause: e.to_string() })?;
        let hello =
            ClientHello::new(PEER_SERVICE, concat!("bailiwick-node ", env!("CARGO_PKG_VERSION")))
                .on_folder(folders.own())
                .of_incarnation(incarnation(&views.load()));
        let connected = connect(&**net, addr, tls.client_config(), name, &hello)
            .await
            .inspect_err(|error| {
                if let ConnectError::Refused { refusal, .. } = error
                    && refusal.code == RefusalCode::FORGOT
                {
                    outdated.send_replace(Some(refusal.message.clone()));
                }
            })?;
        let refused = |why| ConnectError::Refused {
            addr: addr.to_owned(),
            refusal: Refusal::new(RefusalCode::FORGOT, why),
        };
        // The other has compared the incarnations, unless this node has no state yet: then it may be another cluster's by the time
        // that it has one.
        let own = incarnation(&views.load());
        if own > 0 {
            folders.meet(node, &connected.hello.folder, (own, own)).map_err(refused)?;
            self.flush_folders().await;
        }
        let folder: Arc<str> = Arc::from(connected.hello.folder.as_str());
        let made = PeerClient::new(connected.client_config(), connected.transport());
        let live = Live { client: made.client, timeouts: Arc::default(), folder };
        // Not the client itself: the connection ends when nobody holds that any more.
        let (addr, timeouts) = (addr.to_owned(), live.timeouts.clone());
        tokio::spawn(async move {
            let result = made.dispatch.await;
            // The next call connects anew: what is sent on this one is certainly lost, but its sender can't know that.
            timeouts.store(TIMEOUTS_MAX, Ordering::Relaxed);
            if let Err(error) = result {
                debug!(node, addr, %error, "connection broken");
            }
        });
        Ok(live)
    }
}

/// The incarnation of the cluster that a state is of; 0 before its first entry.
pub fn incarnation(view: &View) -> u64 {
    view.state.cluster.as_ref().map_or(0, |cluster| cluster.incarnation)
}

fn unreachable(addr: String, source: std::io::Error) -> ConnectError {
    ConnectError::Unreachable { addr, source }
}

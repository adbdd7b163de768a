//! Connections to the other nodes: one per node and purpose, opened on first use and dropped when
//! broken.
//!
//! Heartbeats, entries, snapshots and other requests use separate connections, so that a gigabyte
//! snapshot cannot delay a heartbeat.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bailiwick_rpc::api::VersionRange;
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::compatibility::PeerVersions;
use bailiwick_rpc::connect::{ConnectError, Connected, connect_to_peer};
use bailiwick_rpc::net::Net;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient, PeerFault};
use bailiwick_rpc::pool::{Dialled, Link, Slot};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::{DirectoryRegistry, View, Views};
use futures::FutureExt;
use futures::future::select_ok;
use tarpc::client::RpcError;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{debug, warn};

use super::versions::{PeerAdmission, version_of};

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
    /// Read index requests for read barriers.
    ReadIndex,
    /// Forwarded writes and status requests.
    Ask,
    /// History comparisons and probes. They are separate from `Ask`, because a connection attempt
    /// during a network partition would delay the next write.
    History,
}

/// Why a call to a peer failed.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// No connection could be opened, so nothing was sent.
    #[error("{0}")]
    Connect(Arc<ConnectError>),
    /// The request was sent, but no reply arrived in time.
    #[error("request timed out")]
    Timeout,
    /// The connection broke. The request may have been sent.
    #[error("connection lost: {0}")]
    Broken(String),
    /// The peer returned an error.
    #[error("{0}")]
    Fault(PeerFault),
}

impl PeerError {
    fn refusal(&self) -> Option<&Refusal> {
        let Self::Connect(error) = self else { return None };
        error.refusal()
    }

    /// The refusal, if the connection failed because one of the two nodes needs another build.
    pub fn incompatibility(&self) -> Option<&Refusal> {
        self.refusal().filter(|refusal| refusal.code.is_incompatibility())
    }

    /// Whether the address belongs to a node of another cluster with the same name.
    pub fn is_foreign(&self) -> bool {
        self.refusal().is_some_and(|refusal| refusal.code == RefusalCode::FOREIGN)
    }

    /// Whether the address belongs to an empty node that is waiting for an ID.
    pub fn is_waiting_for_id(&self) -> bool {
        self.refusal().is_some_and(|refusal| refusal.code == RefusalCode::WAITING)
    }

    /// Whether it is certain that the peer proposed nothing.
    pub fn nothing_proposed(&self) -> bool {
        match self {
            Self::Connect(_) => true,
            Self::Timeout | Self::Broken(_) => false,
            Self::Fault(fault) => fault.code.nothing_proposed(),
        }
    }
}

/// Consecutive timeouts after which a connection counts as broken, even if TCP has not noticed.
const TIMEOUTS_MAX: u32 = 3;
/// A single timeout of at least this length also marks the connection as broken.
const LONG_WAIT: Duration = Duration::from_secs(1);
/// How long a new connection waits for the record of the peer's data directory to be synced.
const FLUSH_WAIT: Duration = Duration::from_secs(1);

/// An open connection to a node.
#[derive(Clone)]
struct PeerLink {
    client: PeerClient,
    /// The number of consecutive calls that timed out.
    timeouts: Arc<AtomicU32>,
    /// The data directory identity that the peer reported.
    directory: Arc<str>,
    /// The cluster versions that the peer supports.
    supports: VersionRange,
}

impl Link for PeerLink {
    fn is_alive(&self) -> bool {
        self.timeouts.load(Ordering::Relaxed) < TIMEOUTS_MAX
    }

    fn discard(&self) {
        self.timeouts.store(TIMEOUTS_MAX, Ordering::Relaxed);
    }
}

impl PeerLink {
    /// Starts the task that drives a new connection. The task must not hold the client, because the
    /// connection closes when the last clone of the client is dropped.
    fn start(connected: Connected, node: u64, addr: &str, supports: VersionRange) -> Self {
        let directory: Arc<str> = Arc::from(connected.hello.folder.as_str());
        let rpc = PeerClient::new(connected.client_config(), connected.transport());
        let link = Self { client: rpc.client, timeouts: Arc::default(), directory, supports };

        let addr = addr.to_owned();
        let timeouts = link.timeouts.clone();
        tokio::spawn(async move {
            let result = rpc.dispatch.await;
            // Makes the next call reconnect. A request on this connection would certainly be lost,
            // but its sender could not know that.
            timeouts.store(TIMEOUTS_MAX, Ordering::Relaxed);
            if let Err(error) = result {
                debug!(node, addr, %error, "connection lost");
            }
        });
        link
    }

    fn record_reply(&self) {
        // A discarded connection stays discarded.
        if self.is_alive() {
            self.timeouts.store(0, Ordering::Relaxed);
        }
    }

    fn record_timeout(&self, within: Duration) {
        if within >= LONG_WAIT {
            self.discard();
        } else if self.is_alive() {
            self.timeouts.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The connections, by node, address and purpose.
type Slots = BTreeMap<(u64, String, Purpose), Arc<Slot<PeerLink>>>;

/// The connections to all peers. Clones share them.
#[derive(Clone)]
pub struct Peers(Arc<Inner>);

struct Inner {
    net: Arc<dyn Net>,
    tls: Arc<NodeTls>,
    registry: DirectoryRegistry,
    /// The members' configured addresses. Those in the log are outdated if a member has moved.
    configured: BTreeMap<u64, String>,
    /// Provides the cluster's incarnation and version.
    views: Views,
    admission: PeerAdmission,
    /// The message of a peer that rejected this node for having lost data.
    outdated: watch::Sender<Option<String>>,
    /// Runs the connections, so that a flood of client requests cannot starve them.
    runtime: Handle,
    slots: parking_lot::Mutex<Slots>,
    /// The last log index of each snapshot in transfer.
    sending: parking_lot::Mutex<Vec<u64>>,
    /// When each peer last replied.
    replies: parking_lot::Mutex<BTreeMap<u64, Instant>>,
}

/// A guard for a snapshot in transfer, whose receiver will need the log entries that follow it.
pub struct SnapshotTransfer {
    peers: Peers,
    last: u64,
}

impl Drop for SnapshotTransfer {
    fn drop(&mut self) {
        let mut sending = self.peers.sending();
        if let Some(position) = sending.iter().position(|last| *last == self.last) {
            sending.swap_remove(position);
        }
    }
}

impl Peers {
    /// Connections are opened lazily, and run on the runtime that this is called on.
    pub fn new(
        id: u64,
        net: Arc<dyn Net>,
        tls: Arc<NodeTls>,
        registry: DirectoryRegistry,
        configured: BTreeMap<u64, String>,
        views: Views,
    ) -> Self {
        Self(Arc::new(Inner {
            net,
            tls,
            registry,
            configured,
            views,
            admission: PeerAdmission::new(id),
            outdated: watch::Sender::new(None),
            runtime: Handle::current(),
            slots: parking_lot::Mutex::default(),
            sending: parking_lot::Mutex::default(),
            replies: parking_lot::Mutex::default(),
        }))
    }

    fn sending(&self) -> parking_lot::MutexGuard<'_, Vec<u64>> {
        self.0.sending.lock()
    }

    /// Registers a transfer of the snapshot that ends at index `last`, until the guard is dropped.
    pub fn track_snapshot(&self, last: u64) -> SnapshotTransfer {
        self.sending().push(last);
        SnapshotTransfer { peers: self.clone(), last }
    }

    /// The last log index of the oldest snapshot in transfer.
    pub fn oldest_snapshot_in_transfer(&self) -> Option<u64> {
        self.sending().iter().min().copied()
    }

    /// This node's certificate.
    pub fn tls(&self) -> &Arc<NodeTls> {
        &self.0.tls
    }

    pub fn net(&self) -> &dyn Net {
        &*self.0.net
    }

    /// The cluster versions that this node states to its peers.
    pub fn versions(&self) -> PeerVersions {
        PeerVersions::of_state(version_of(&self.0.views.load()))
    }

    /// The version checks with the other nodes.
    pub fn admission(&self) -> &PeerAdmission {
        &self.0.admission
    }

    /// The record of each node's data directory.
    pub fn registry(&self) -> &DirectoryRegistry {
        &self.0.registry
    }

    /// Persists the record of the peers' data directories on a blocking thread. A slow or failed
    /// disk does not prevent connections: the record stays in memory.
    ///
    /// Once the record is synced, this node recognises a peer that has lost data even after its own
    /// restart. After a crash before that, it knows only what it had recorded earlier.
    pub async fn flush_directories(&self) {
        if !self.registry().needs_flush() {
            return;
        }

        let peers = self.clone();
        let flushing = tokio::task::spawn_blocking(move || peers.registry().flush());
        if let Ok(Ok(Err(fault))) = tokio::time::timeout(FLUSH_WAIT, flushing).await {
            warn!(error = %fault, "cannot record the data directory of a peer");
        }
    }

    /// Waits until a peer rejects this node for having lost acknowledged data, and returns the
    /// peer's message.
    pub async fn refused_as_outdated(&self) -> String {
        let mut refusals = self.0.outdated.subscribe();
        let message =
            refusals.wait_for(Option::is_some).await.ok().and_then(|message| message.clone());
        // `self` owns the sender, so the channel cannot close.
        message.unwrap_or_default()
    }

    fn slot(&self, node: u64, addr: &str, purpose: Purpose) -> Arc<Slot<PeerLink>> {
        let mut slots = self.0.slots.lock();
        slots.entry((node, addr.to_owned(), purpose)).or_default().clone()
    }

    /// The open connection for a purpose, or a new one.
    async fn link(&self, node: u64, addr: &str, purpose: Purpose) -> Dialled<PeerLink> {
        let slot = self.slot(node, addr, purpose);
        let connecting = slot.get(|| {
            let peers = self.clone();
            let addr = addr.to_owned();
            let dialling = self
                .0
                .runtime
                .spawn(async move { peers.dial(node, &addr).await.map_err(Arc::new) });
            async move {
                dialling.await.unwrap_or_else(|error| {
                    Err(Arc::new(unreachable(String::new(), std::io::Error::other(error))))
                })
            }
            .boxed()
        });
        connecting.await
    }

    /// Whether no connection for this purpose is open, and the peer's host refuses a new one, as it
    /// does once the process has ended. A host that does not respond in time has not refused.
    pub async fn is_refused(
        &self,
        (node, addr): (u64, &str),
        purpose: Purpose,
        within: Duration,
    ) -> bool {
        let dialled = tokio::time::timeout(within, self.link(node, addr, purpose)).await;
        let Ok(Err(error)) = dialled else { return false };
        let ConnectError::Unreachable { source, .. } = &*error else { return false };
        source.kind() == std::io::ErrorKind::ConnectionRefused
    }

    /// Calls a peer, with a timeout that includes connecting. A connection attempt that takes
    /// longer continues in the background for the next call.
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
        let deadline = Instant::now() + within;
        let connecting = self.link(node, addr, purpose);
        let link = match tokio::time::timeout_at(deadline, connecting).await {
            Ok(link) => link.map_err(PeerError::Connect)?,
            Err(_) => {
                let source =
                    std::io::Error::new(std::io::ErrorKind::TimedOut, "connection timed out");
                return Err(PeerError::Connect(Arc::new(unreachable(addr.to_owned(), source))));
            }
        };
        self.ensure_compatible(&link, node, addr)?;

        let remaining = deadline.saturating_duration_since(Instant::now());
        let calling = call(link.client.clone(), context_within(remaining));
        match tokio::time::timeout(remaining, calling).await {
            Ok(Ok(reply)) => {
                link.record_reply();
                self.0.replies.lock().insert(node, Instant::now());
                Ok(reply)
            }
            Ok(Err(RpcError::DeadlineExceeded)) | Err(_) => {
                link.record_timeout(remaining);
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

    /// How long ago a peer last replied, if it has since this node started.
    pub fn silence(&self, node: u64) -> Option<Duration> {
        self.0.replies.lock().get(&node).map(Instant::elapsed)
    }

    /// Discards a connection, and fails, if the cluster version has been raised beyond what the
    /// peer supported when the connection was opened.
    fn ensure_compatible(&self, link: &PeerLink, node: u64, addr: &str) -> Result<(), PeerError> {
        let versions = self.versions();
        if versions.current > Some(link.supports.max) {
            link.discard();
            let theirs = PeerVersions { supports: link.supports, current: None };
            self.admission().check(versions, node, Some(theirs)).map_err(|refusal| {
                PeerError::Connect(ConnectError::Refused { addr: addr.to_owned(), refusal }.into())
            })?;
        }
        Ok(())
    }

    /// The data directory identity of the process that now responds at a node's address, or `None`
    /// if none responds in time. Opens a dedicated connection.
    pub async fn probe_directory(
        &self,
        (node, addr): (u64, &str),
        within: Duration,
    ) -> Option<Arc<str>> {
        let dialled = tokio::time::timeout(within, self.dial(node, addr)).await.ok()?;
        dialled.ok().map(|link| link.directory)
    }

    /// Connects to `addr` and, if it differs, to the configured address concurrently. Only
    /// the requested node is accepted at either.
    async fn dial(&self, node: u64, addr: &str) -> Result<PeerLink, ConnectError> {
        let Some(configured) = self.0.configured.get(&node).filter(|other| *other != addr) else {
            return self.dial_at(node, addr).await;
        };

        let attempts = [self.dial_at(node, addr).boxed(), self.dial_at(node, configured).boxed()];
        let (link, _slower) = select_ok(attempts).await?;
        Ok(link)
    }

    /// Connects to one address, and verifies the peer's versions and data directory.
    async fn dial_at(&self, node: u64, addr: &str) -> Result<PeerLink, ConnectError> {
        let Inner { net, tls, registry, views, admission, .. } = &*self.0;
        let versions = self.versions();
        let hello =
            ClientHello::new(PEER_SERVICE, concat!("bailiwick-node ", env!("CARGO_PKG_VERSION")))
                .on_folder(registry.own())
                .of_cluster(ClusterId::of(&views.load().state))
                .with_versions(versions);
        let refused = |refusal| ConnectError::Refused { addr: addr.to_owned(), refusal };

        let connected = match connect_to_peer(&**net, addr, tls.peers(), Some(node), &hello).await {
            Err(ConnectError::Refused { refusal, .. }) => {
                self.note_refusal(node, &refusal);
                return Err(refused(refusal));
            }
            connected => connected?,
        };
        let theirs = &connected.hello;
        let supports = admission.check(versions, node, theirs.versions).map_err(refused)?;

        // The peer has compared the incarnations, unless this node has no state yet. In that case
        // nothing is recorded, since the state that it later gets may be another cluster's.
        let own = incarnation(&views.load());
        if own > 0 {
            registry
                .verify_peer(node, &connected.hello.folder, (own, own))
                .map_err(|reason| refused(Refusal::new(RefusalCode::FORGOT, reason)))?;
            self.flush_directories().await;
        }

        Ok(PeerLink::start(connected, node, addr, supports))
    }

    /// Records that a peer has refused this node.
    fn note_refusal(&self, node: u64, refusal: &Refusal) {
        if refusal.code == RefusalCode::FORGOT {
            // This makes the node exit: see `Cluster::failed`.
            self.0.outdated.send_replace(Some(refusal.message.clone()));
        } else if refusal.code.is_incompatibility() || refusal.code == RefusalCode::FOREIGN {
            self.admission().record_refusal(node, refusal);
        }
    }
}

/// The incarnation of the cluster that a state belongs to, or 0 before its first entry.
pub fn incarnation(view: &View) -> u64 {
    view.state.cluster.as_ref().map_or(0, |cluster| cluster.incarnation)
}

fn unreachable(addr: String, source: std::io::Error) -> ConnectError {
    ConnectError::Unreachable { addr, source }
}

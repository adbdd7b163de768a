//! Replication: Raft, the peers, and the duties of a cluster member.
//!
//! The layers above use this module through `ClusterApi` and `StateSource`, so they can be tested
//! without Raft. Start at `consensus`, then read `writer` and `planner` for changes, and
//! `replica` for reads.

mod alarm;
mod api;
mod appends;
mod audit_retention;
mod audit_transfer;
mod backup;
mod bootstrap;
mod certificates;
mod clock;
mod commits;
mod consensus;
mod damaged_files;
mod discovery;
mod disk_space;
mod divergence;
mod erasure;
mod failover;
mod incoming_snapshots;
mod last_known;
mod membership;
mod network;
mod past_views;
mod peer_api;
mod peer_health;
mod peers;
mod planner;
mod propose;
mod raft_wire;
mod replica;
mod reviews;
mod scheduler;
mod scrub;
mod snapshot_fetch;
mod snapshots;
mod status;
mod sync_latency;
mod versions;
mod watchdog;
pub mod wire;
mod writer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::{DirectoryRegistry, Opened, Storage, Views};
use futures::FutureExt;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

pub(crate) use alarm::{Alarm, AlarmKind};
pub(crate) use api::{ClusterApi, Counters, Leader, PeerRequests, Write, WriteResult};
pub(crate) use certificates::reload as reload_certificates;
pub(crate) use discovery::WaitingNode;
pub(crate) use peer_api::PeerApi;
pub(crate) use peer_health::{PeerFailure, PeerHealth};
#[cfg(test)]
pub(crate) use planner::{Verdict, compare_preview, preview_outdated};
use propose::new_request_id;
pub(crate) use snapshot_fetch::{Repairing, SnapshotFetch};
pub(crate) use versions::build;
pub(crate) use watchdog::Watchdog;

use crate::config::Config;
use crate::error::{self, BoxError, NeedsOperator};
use audit_retention::AuditExtent;
use audit_transfer::AuditTransfer;
use backup::Backups;
use clock::Clock;
use consensus::Consensus;
use disk_space::DiskSpaceMonitor;
use divergence::Divergence;
use failover::Failover;
use last_known::LastKnown;
use membership::Membership;
use past_views::PastViews;
use peers::Peers;
use replica::Replica;
use watchdog::DiskWatch;
use writer::Writer;

/// How long a stopping node waits for committed entries to be applied.
const APPLY_WAIT: Duration = Duration::from_secs(10);
/// How long a stopping node keeps taking part in Raft while entries still arrive.
const SETTLE_WAIT: Duration = Duration::from_secs(3);
/// The log counts as settled once nothing was applied for this long.
const SETTLED_AFTER: Duration = Duration::from_millis(500);

/// A named task that must run for as long as the node does.
pub(crate) type Task = (&'static str, BoxFuture<'static, ()>);

/// This node as a member of its cluster.
pub(crate) struct Cluster {
    config: Arc<Config>,
    views: Views,
    storage: Arc<Storage>,
    consensus: Consensus,
    failover: Failover,
    clock: Arc<Clock>,
    membership: Arc<Membership>,
    divergence: Arc<Divergence>,
    replica: Arc<Replica>,
    reader: Reader,
    writer: Writer,
    disk_watch: Arc<DiskWatch>,
    disk_space: Arc<DiskSpaceMonitor>,
    audit_transfer: Arc<AuditTransfer>,
    audit_extent: parking_lot::Mutex<AuditExtent>,
    backups: Backups,
    started: Instant,
}

impl Cluster {
    /// Starts Raft on the current runtime. The caller must run the returned task, which submits
    /// proposals, and also those of [`Self::tasks`].
    pub async fn start(
        config: Arc<Config>,
        opened: Opened,
        registry: DirectoryRegistry,
        net: Arc<dyn Net>,
        tls: Arc<NodeTls>,
        pool: BackgroundPool,
        fixed_time: Option<Tick>,
    ) -> Result<(Arc<Self>, Task), BoxError> {
        let Opened { log, machine, views, audit, storage } = opened;
        let storage = Arc::new(storage);
        if let Some(reason) = registry.divergence() {
            return Err(NeedsOperator(reason).into());
        }

        let addresses = config
            .initial_members
            .iter()
            .filter_map(|member| Some((member.id?, member.peer.clone())));
        let peers = Peers::new(config.node, net, tls, registry, addresses.collect(), views.clone());
        let starting = Consensus::start(&config, peers, log, machine, &storage, pool.clone());
        let (consensus, proposals) =
            starting.await.map_err(|error| error::root_cause(&storage.health(), error))?;

        let failover = Failover::new(consensus.clone(), &config);
        let clock = Arc::new(Clock::new(consensus.clone(), views.clone(), fixed_time));
        let membership = Arc::new(Membership::new(
            config.clone(),
            consensus.clone(),
            views.clone(),
            clock.clone(),
        ));
        let divergence =
            Arc::new(Divergence::new(consensus.clone(), audit.clone(), storage.clone()));

        let replica = Arc::new(Replica {
            consensus: consensus.clone(),
            views: views.clone(),
            clock: clock.clone(),
            membership: membership.clone(),
            divergence: divergence.clone(),
            past: PastViews::new(views.clone(), audit.clone(), pool.clone()),
            freshness: Default::default(),
            // Starting Raft has applied the committed entries of the log.
            last_known: LastKnown::load(&config.data, &views.load()),
            has_joined: Default::default(),
        });
        let reader = Reader::new(replica.clone(), config.staleness_bound());
        reader.set_stale_answers(config.serve_stale());

        let disk_watch = Arc::<DiskWatch>::default();
        let disk_space = Arc::new(DiskSpaceMonitor::new(consensus.clone(), storage.clone()));
        let audit_transfer = Arc::new(AuditTransfer {
            consensus: consensus.clone(),
            storage: storage.clone(),
            views: views.clone(),
            audit: audit.clone(),
            pool: pool.clone(),
            known_floors: Default::default(),
        });
        let writer = Writer {
            audit_transfer: audit_transfer.clone(),
            consensus: consensus.clone(),
            reader: reader.clone(),
            clock: clock.clone(),
            disk_watch: disk_watch.clone(),
            disk_space: disk_space.clone(),
            audit,
            pool,
        };

        let backups = Backups::new(
            consensus.clone(),
            storage.clone(),
            views.clone(),
            reader.clone(),
            audit_transfer.clone(),
            &config.data,
        );

        let cluster = Self {
            config,
            views,
            storage,
            consensus,
            failover,
            clock,
            membership,
            divergence,
            replica,
            reader,
            writer,
            disk_watch,
            disk_space,
            audit_transfer,
            audit_extent: Default::default(),
            backups,
            started: Instant::now(),
        };
        Ok((Arc::new(cluster), ("proposals", proposals)))
    }

    /// Reads this node's state within the configured staleness bound.
    pub fn reader(&self) -> Reader {
        self.reader.clone()
    }

    /// The periodic duties of a member. `first_operator` is needed until the cluster has its first
    /// entry, and `hangup` triggers a reload of the certificates.
    pub fn tasks(
        self: &Arc<Self>,
        first_operator: Option<Secret>,
        hangup: BoxStream<'static, ()>,
    ) -> Vec<Task> {
        vec![
            self.task("bootstrap", async |cluster| {
                if let Some(operator) = first_operator {
                    bootstrap::run(&cluster, operator).await;
                }
                std::future::pending().await
            }),
            self.task("cluster version", async |cluster| {
                versions::raise::run(&cluster).await;
                std::future::pending().await
            }),
            self.task("freshness", async |cluster| {
                cluster.replica.keep_fresh(&cluster.config).await
            }),
            self.task("failover", async |cluster| cluster.failover.run().await),
            self.task("state age", async |cluster| last_known::run(&cluster).await),
            self.task("snapshots", async |cluster| {
                let Cluster { consensus, storage, views, config, .. } = &*cluster;
                snapshots::run(consensus, storage, views, &config.raft).await
            }),
            self.task("backups", async |cluster| cluster.backups.expire_idle().await),
            self.task("damaged files", async |cluster| damaged_files::run(&cluster).await),
            self.task("audit transfer", async |cluster| cluster.audit_transfer.run().await),
            self.task("audit retention", async |cluster| audit_retention::run(&cluster).await),
            self.task("reviews", async |cluster| reviews::run(&cluster).await),
            self.task("membership", async |cluster| {
                cluster.membership.finish_interrupted_changes().await
            }),
            self.task("clock", async |cluster| cluster.clock.run().await),
            self.task("certificates", async |cluster| {
                certificates::reload(cluster.consensus.peers.tls().clone(), hangup).await
            }),
            self.task("disk space", async |cluster| cluster.disk_space.run().await),
            self.task("divergence", async |cluster| cluster.divergence.run().await),
            self.task("scrub", async |cluster| scrub::run(&cluster.storage).await),
        ]
    }

    /// Starts watching the log's disk. The first of `stops` signals that the node is stopping, and
    /// the watchdog cancels both before it aborts the process.
    pub fn start_watchdog(
        self: &Arc<Self>,
        stops: [CancellationToken; 2],
    ) -> std::io::Result<Watchdog> {
        Watchdog::start(self.clone(), stops)
    }

    /// Waits until this node cannot continue as a member, and returns why.
    pub async fn failed(&self) -> BoxError {
        let health = self.storage.health();
        tokio::select! {
            // A storage fault also stops Raft.
            biased;
            fault = health.failed() => {
                error!(error = %fault, "storage failed: exiting");
                fault.into()
            }
            reason = self.divergence.failed() => {
                error!("this node's history is not that of the cluster: exiting");
                NeedsOperator(reason).into()
            }
            reason = self.consensus.stopped() => {
                error!(reason, "Raft has stopped: exiting");
                self.root_cause(format!("Raft has stopped: {reason}").into())
            }
            reason = self.consensus.peers.refused_as_outdated() => {
                error!(reason, "this node has lost data that it acknowledged: exiting");
                self.record_refusal(reason).await
            }
        }
    }

    /// The storage fault that has led to an error, or else that error.
    pub fn root_cause(&self, error: BoxError) -> BoxError {
        error::root_cause(&self.storage.health(), error)
    }

    /// Hands over leadership, and waits until the entries in flight have been applied. Their
    /// senders then get an answer instead of an unknown outcome.
    pub async fn drain(&self) {
        // The next leader commits the writes in flight, which this node can then still answer.
        self.membership.hand_over().await;

        let mut progress = self.views.subscribe();
        let settled = async {
            loop {
                match timeout(SETTLED_AFTER, progress.changed()).await {
                    Ok(Err(_closed)) => return,
                    Err(_quiet) if !self.has_unapplied_entries() => return,
                    Ok(Ok(())) | Err(_) => {}
                }
            }
        };
        // If the other nodes keep running, entries never stop arriving.
        drop(timeout(SETTLE_WAIT, settled).await);
    }

    /// Stops Raft.
    pub async fn stop_raft(&self) {
        if let Err(error) = self.consensus.raft.try_shutdown().await {
            error!(%error, "Raft did not stop cleanly");
        }
    }

    /// Writes all committed entries to the state, so that the next start need not replay them.
    /// A crash before this loses no data, because the entries are still in the log.
    pub async fn apply_committed(&self) {
        match timeout(APPLY_WAIT, self.storage.applied_all()).await {
            Ok(Ok(true)) => {}
            Ok(Ok(false)) => {
                info!("Raft stopped before applying its last commit, which stays in the log")
            }
            Ok(Err(fault)) => error!(error = %fault, "some committed entries were not applied"),
            Err(_) => warn!("some committed entries will be applied at the next start"),
        }
    }

    /// Flushes and closes the storage.
    pub async fn close_storage(&self) -> Result<(), tokio::task::JoinError> {
        let storage = self.storage.clone();
        tokio::task::spawn_blocking(move || storage.close()).await
    }

    fn task<F>(self: &Arc<Self>, name: &'static str, run: impl FnOnce(Arc<Self>) -> F) -> Task
    where
        F: Future<Output = ()> + Send + 'static,
    {
        (name, run(self.clone()).boxed())
    }

    fn has_unapplied_entries(&self) -> bool {
        let (_purged, last) = self.storage.log_ends();
        last > self.views.load().applied
    }

    /// Marks the data directory as an outdated copy, so that the node does not start on it again.
    /// If the process dies before the mark is synced, the peers refuse it again at its next start.
    async fn record_refusal(&self, reason: String) -> BoxError {
        // An empty directory is not a copy. After a restore, the refusing node is the outdated one.
        if self.views.load().state.cluster.is_none() {
            return format!(
                "{reason}. If a backup was restored, stop the old nodes first, then restart this \
                 node"
            )
            .into();
        }

        let peers = self.consensus.peers.clone();
        let recording = tokio::task::spawn_blocking(move || peers.registry().record_refusal());
        if let Ok(Err(fault)) = recording.await {
            error!(
                error = %fault,
                "cannot record the refusal: the node will try to join at its next start"
            );
        }
        NeedsOperator(reason).into()
    }
}

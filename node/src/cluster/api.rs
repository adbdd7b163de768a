//! The interface between the cluster and the service layer, in both directions.

use std::time::{Duration, Instant, SystemTime};

use bailiwick_pdp::admission::Permit;
use bailiwick_pdp::consistency::ReadError;
use bailiwick_policy::ids::{CredentialId, Revision, Tick};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{
    ApiError, BackupReply, BackupRequest, ClusterStatus, MemberChange, MemberChangeReply,
    MemberChangeRequest, MemberDetails, MemberRef, NodeStatus, SubmitReply, SubmitRequest,
    UpgradeReply, UpgradeRequest, VersionReport,
};
use bailiwick_rpc::peer::PeerFault;
use bytes::Bytes;
use futures::future::BoxFuture;

use super::versions::{self, Upgrader};
use super::{Alarm, Cluster, PeerFailure, PeerHealth, peer_health, status};

/// What the service layer needs from the cluster. No method authorizes or applies quotas.
pub trait ClusterApi: Send + Sync + 'static {
    /// Fails if this node was removed or its state is wrong, so that the client tries another.
    fn ensure_member(&self) -> Result<(), ApiError>;

    /// The leader, waiting up to `wait` for an election.
    fn leader(&self, wait: Duration) -> BoxFuture<'_, Option<Leader>>;

    /// Appends a change to the log as the leader, and waits until it is applied. Also returns what
    /// the change cost each node, in bytes of log and audit log.
    fn propose<'a>(
        &'a self,
        write: Write<'a>,
    ) -> BoxFuture<'a, Result<(WriteResult, usize), ApiError>>;

    /// Sends a change to the leader, once.
    fn forward<'a>(
        &'a self,
        leader: u64,
        credential: &'a CredentialId,
        request: &'a SubmitRequest,
        wait: Duration,
    ) -> BoxFuture<'a, Result<SubmitReply, ApiError>>;

    /// The time that a majority's clocks agree on, or `None` if they have never been read.
    fn timestamp(&self) -> BoxFuture<'_, Option<Tick>>;

    /// The state at a past revision, without an index.
    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, ReadError>>;

    /// Sends a read-only request to [`PeerRequests::answer`] on every other member. A member that
    /// does not reply within `wait` has `None`.
    fn ask_members<'a>(
        &'a self,
        topic: &'a str,
        request: Bytes,
        wait: Duration,
    ) -> BoxFuture<'a, Vec<(u64, Option<Bytes>)>>;

    /// This node's status, without the alarms and the counts of checks and writes.
    fn node_status(&self, hashes: bool) -> BoxFuture<'_, NodeStatus>;

    /// The active alarms of the cluster layer.
    fn alarms(&self) -> Vec<Alarm>;

    /// Probes every other member.
    fn peer_health(&self) -> BoxFuture<'_, Vec<PeerHealth>>;

    /// Describes the members that this node cannot reach.
    fn peer_failures(&self) -> BoxFuture<'_, Vec<PeerFailure>>;

    /// Adds the status of every other member to this node's own.
    fn cluster_status(&self, own: NodeStatus, hashes: bool) -> BoxFuture<'_, ClusterStatus>;

    /// The figures for the metrics that the status does not have.
    fn counters(&self) -> Counters;

    /// Changes the members, through the leader. The change continues if the caller is cancelled.
    fn change_members<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: MemberChangeRequest,
    ) -> BoxFuture<'a, Result<MemberChangeReply, ApiError>>;

    /// Looks up a member by its name or ID, as of the latest committed membership.
    fn member<'a>(
        &'a self,
        member: &'a MemberRef,
    ) -> BoxFuture<'a, Result<MemberDetails, ApiError>>;

    /// The name, the build and the cluster version of every member.
    fn version_report(&self) -> BoxFuture<'_, VersionReport>;

    /// Raises the cluster version, through the leader. It continues if the caller is cancelled.
    fn upgrade<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: UpgradeRequest,
    ) -> BoxFuture<'a, Result<UpgradeReply, ApiError>>;

    /// Starts a backup for a credential, reads its next chunk, or confirms it.
    fn backup<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: BackupRequest,
    ) -> BoxFuture<'a, Result<BackupReply, ApiError>>;
}

/// The requests from other members that the service layer answers.
pub trait PeerRequests: Send + Sync + 'static {
    /// Submits a change whose credential the forwarding node has authenticated.
    fn submit_forwarded(
        &self,
        credential: CredentialId,
        request: SubmitRequest,
    ) -> BoxFuture<'_, Result<SubmitReply, ApiError>>;

    /// The full status of this node.
    fn local_status(&self, hashes: bool) -> BoxFuture<'_, NodeStatus>;

    /// Answers a request on a topic that the cluster itself does not handle.
    fn answer<'a>(
        &'a self,
        from: u64,
        topic: &'a str,
        request: &'a [u8],
    ) -> BoxFuture<'a, Result<Bytes, PeerFault>>;
}

/// Which node is the leader.
#[derive(Clone, Copy, Debug)]
pub enum Leader {
    /// This node.
    Local,
    /// The node with this ID.
    Remote(u64),
}

/// An admitted change.
pub struct Write<'a> {
    pub credential: &'a CredentialId,
    pub request: &'a SubmitRequest,
    /// Whether the credential belongs to an organisation, whose entries have a lower size limit.
    pub is_from_org: bool,
    /// The size of the request in bytes.
    pub size: usize,
    /// When the outcome is reported as unknown.
    pub deadline: Instant,
    /// Held until Raft has finished with the entry, which can be after the deadline.
    pub permit: Permit,
}

/// What became of a proposed change.
pub enum WriteResult {
    /// The command with this name was committed or rejected.
    Done { command: &'static str, outcome: Outcome },
    /// This node is not the leader. Nothing was changed.
    NotLeader,
    /// The entry may have been appended, and may still be applied.
    Unknown(String),
}

/// Figures of the cluster layer for the metrics.
#[derive(Debug, Default)]
pub struct Counters {
    pub has_leader: bool,
    pub leader_changes: u64,
    pub early_elections: u64,
    pub log_syncs: u64,
    pub log_sync_us: u64,
    /// How long a sync takes while the disk is slow, and otherwise 0.
    pub slow_sync_ms: u64,
    pub data_directory: String,
    /// When a backup last succeeded, in seconds since the Unix epoch, or 0.
    pub last_backup_seconds: u64,
    pub disk_size_bytes: u64,
    pub audit: super::AuditExtent,
    /// Until the node's certificate or its CA expires, whichever is first.
    pub certificate_seconds_left: u64,
}

impl ClusterApi for Cluster {
    fn ensure_member(&self) -> Result<(), ApiError> {
        match self.membership.exclusion().or_else(|| self.divergence.corruption()) {
            None => Ok(()),
            Some(reason) => {
                Err(ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: use another node")))
            }
        }
    }

    fn leader(&self, wait: Duration) -> BoxFuture<'_, Option<Leader>> {
        Box::pin(async move {
            let id = self.failover.leader_for_change(wait).await?;
            Some(if id == self.consensus.id { Leader::Local } else { Leader::Remote(id) })
        })
    }

    fn propose<'a>(
        &'a self,
        write: Write<'a>,
    ) -> BoxFuture<'a, Result<(WriteResult, usize), ApiError>> {
        Box::pin(self.writer.propose(write))
    }

    fn forward<'a>(
        &'a self,
        leader: u64,
        credential: &'a CredentialId,
        request: &'a SubmitRequest,
        wait: Duration,
    ) -> BoxFuture<'a, Result<SubmitReply, ApiError>> {
        Box::pin(self.writer.forward(leader, credential, request, wait))
    }

    fn timestamp(&self) -> BoxFuture<'_, Option<Tick>> {
        Box::pin(self.clock.timestamp())
    }

    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, ReadError>> {
        Box::pin(self.replica.past.state_at(revision))
    }

    fn ask_members<'a>(
        &'a self,
        topic: &'a str,
        request: Bytes,
        wait: Duration,
    ) -> BoxFuture<'a, Vec<(u64, Option<Bytes>)>> {
        Box::pin(self.consensus.ask_members(topic, request, wait))
    }

    fn node_status(&self, hashes: bool) -> BoxFuture<'_, NodeStatus> {
        Box::pin(status::node(self, hashes))
    }

    fn alarms(&self) -> Vec<Alarm> {
        status::alarms(self)
    }

    fn peer_health(&self) -> BoxFuture<'_, Vec<PeerHealth>> {
        Box::pin(peer_health::probe_all(self))
    }

    fn peer_failures(&self) -> BoxFuture<'_, Vec<PeerFailure>> {
        Box::pin(peer_health::failures(self))
    }

    fn cluster_status(&self, own: NodeStatus, hashes: bool) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(status::cluster(&self.consensus, own, hashes))
    }

    fn counters(&self) -> Counters {
        let (log_syncs, log_sync_us) = self.storage.log_syncs();
        let tls = self.consensus.peers.tls();
        let now = SystemTime::now();
        let expiries = tls.authority_expiry().into_iter().chain([tls.expiry()]);

        Counters {
            has_leader: status::has_leader(self),
            leader_changes: self.consensus.leader_changes(),
            early_elections: self.failover.elections(),
            log_syncs,
            log_sync_us,
            slow_sync_ms: self.disk_watch.slow_sync_ms().unwrap_or(0),
            last_backup_seconds: self.backups.last_success(),
            audit: *self.audit_extent.lock(),
            data_directory: self.config.data.display().to_string(),
            disk_size_bytes: self.storage.disk_free().map_or(0, |space| space.total_bytes),
            certificate_seconds_left: expiries
                .map(|expiry| expiry.seconds_left(now))
                .min()
                .unwrap_or_default(),
        }
    }

    fn change_members<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: MemberChangeRequest,
    ) -> BoxFuture<'a, Result<MemberChangeReply, ApiError>> {
        Box::pin(async move {
            self.ensure_member()?;
            if let MemberChange::Remove { id } = request.change {
                self.audit_transfer.ensure_dispensable(id).await?;
            }
            self.membership.clone().submit(credential.clone(), request).await
        })
    }

    fn member<'a>(
        &'a self,
        member: &'a MemberRef,
    ) -> BoxFuture<'a, Result<MemberDetails, ApiError>> {
        Box::pin(async move {
            self.ensure_member()?;
            super::membership::look_up(self, member).await
        })
    }

    fn version_report(&self) -> BoxFuture<'_, VersionReport> {
        Box::pin(async move {
            let mut report = versions::report(&self.consensus, &self.views).await;
            for node in &mut report.nodes {
                let logged = self.consensus.member(node.id);
                let entry =
                    logged.and_then(|logged| self.config.listed_member(node.id, &logged.peer));
                node.name = entry.and_then(|entry| entry.name.clone());
            }
            report
        })
    }

    fn upgrade<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: UpgradeRequest,
    ) -> BoxFuture<'a, Result<UpgradeReply, ApiError>> {
        Box::pin(async move {
            self.ensure_member()?;
            Upgrader::new(self).submit(credential.clone(), request).await
        })
    }

    fn backup<'a>(
        &'a self,
        credential: &'a CredentialId,
        request: BackupRequest,
    ) -> BoxFuture<'a, Result<BackupReply, ApiError>> {
        Box::pin(async move { self.backups.read(credential, &request).await })
    }
}

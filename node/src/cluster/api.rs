//! The interface between the cluster and the service layer, in both directions.

use std::time::{Duration, Instant, SystemTime};

use async_trait::async_trait;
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

use super::versions::{self, Upgrader};
use super::{Alarm, Cluster, PeerHealth, peer_health, status};

/// What the service layer needs from the cluster. No method authorizes or applies quotas.
#[async_trait]
pub trait ClusterApi: Send + Sync + 'static {
    /// Fails if this node was removed or its state is wrong, so that the client tries another.
    fn ensure_member(&self) -> Result<(), ApiError>;

    /// The leader, waiting up to `wait` for an election.
    async fn leader(&self, wait: Duration) -> Option<Leader>;

    /// Appends a change to the log as the leader, and waits until it is applied. Also returns what
    /// the change cost each node, in bytes of log and audit log.
    async fn propose(&self, write: Write<'_>) -> Result<(WriteResult, usize), ApiError>;

    /// Sends a change to the leader, once.
    async fn forward(
        &self,
        leader: u64,
        credential: &CredentialId,
        request: &SubmitRequest,
        wait: Duration,
    ) -> Result<SubmitReply, ApiError>;

    /// The time that a majority's clocks agree on, or `None` if they have never been read.
    async fn timestamp(&self) -> Option<Tick>;

    /// The state at a past revision, without an index.
    async fn state_at(&self, revision: Revision) -> Result<State, ReadError>;

    /// Sends a read-only request to [`PeerRequests::answer`] on every other member. A member that
    /// does not reply within `wait` has `None`.
    async fn ask_members(
        &self,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Vec<(u64, Option<Bytes>)>;

    /// This node's status, without the alarms and the counts of checks and writes.
    async fn node_status(&self, hashes: bool) -> NodeStatus;

    /// The active alarms of the cluster layer.
    fn alarms(&self) -> Vec<Alarm>;

    /// Probes every other member.
    async fn peer_health(&self) -> Vec<PeerHealth>;

    /// Adds the status of every other member to this node's own.
    async fn cluster_status(&self, own: NodeStatus, hashes: bool) -> ClusterStatus;

    /// The figures for the metrics that the status does not have.
    fn counters(&self) -> Counters;

    /// Changes the members, through the leader. The change continues if the caller is cancelled.
    async fn change_members(
        &self,
        credential: &CredentialId,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError>;

    /// Looks up a member by its name or ID, as of the latest committed membership.
    async fn member(&self, member: &MemberRef) -> Result<MemberDetails, ApiError>;

    /// The name, the build and the cluster version of every member.
    async fn version_report(&self) -> VersionReport;

    /// Raises the cluster version, through the leader. It continues if the caller is cancelled.
    async fn upgrade(
        &self,
        credential: &CredentialId,
        request: UpgradeRequest,
    ) -> Result<UpgradeReply, ApiError>;

    /// Starts a backup for a credential, reads its next chunk, or confirms it.
    async fn backup(
        &self,
        credential: &CredentialId,
        request: BackupRequest,
    ) -> Result<BackupReply, ApiError>;
}

/// The requests from other members that the service layer answers.
#[async_trait]
pub trait PeerRequests: Send + Sync + 'static {
    /// Submits a change whose credential the forwarding node has authenticated.
    async fn submit_forwarded(
        &self,
        credential: CredentialId,
        request: SubmitRequest,
    ) -> Result<SubmitReply, ApiError>;

    /// The full status of this node.
    async fn local_status(&self, hashes: bool) -> NodeStatus;

    /// Answers a request on a topic that the cluster itself does not handle.
    async fn answer(&self, from: u64, topic: &str, request: &[u8]) -> Result<Bytes, PeerFault>;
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

#[async_trait]
impl ClusterApi for Cluster {
    fn ensure_member(&self) -> Result<(), ApiError> {
        match self.membership.exclusion().or_else(|| self.divergence.corruption()) {
            None => Ok(()),
            Some(reason) => {
                Err(ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: use another node")))
            }
        }
    }

    async fn leader(&self, wait: Duration) -> Option<Leader> {
        if self.consensus.is_leader() {
            return Some(Leader::Local);
        }
        let (id, _) = self.consensus.leader_within(wait).await?;
        Some(if id == self.consensus.id { Leader::Local } else { Leader::Remote(id) })
    }

    async fn propose(&self, write: Write<'_>) -> Result<(WriteResult, usize), ApiError> {
        self.writer.propose(write).await
    }

    async fn forward(
        &self,
        leader: u64,
        credential: &CredentialId,
        request: &SubmitRequest,
        wait: Duration,
    ) -> Result<SubmitReply, ApiError> {
        self.writer.forward(leader, credential, request, wait).await
    }

    async fn timestamp(&self) -> Option<Tick> {
        self.clock.timestamp().await
    }

    async fn state_at(&self, revision: Revision) -> Result<State, ReadError> {
        self.replica.past.state_at(revision).await
    }

    async fn ask_members(
        &self,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Vec<(u64, Option<Bytes>)> {
        self.consensus.ask_members(topic, request, wait).await
    }

    async fn node_status(&self, hashes: bool) -> NodeStatus {
        status::node(self, hashes).await
    }

    fn alarms(&self) -> Vec<Alarm> {
        status::alarms(self)
    }

    async fn peer_health(&self) -> Vec<PeerHealth> {
        peer_health::probe_all(self).await
    }

    async fn cluster_status(&self, own: NodeStatus, hashes: bool) -> ClusterStatus {
        status::cluster(&self.consensus, own, hashes).await
    }

    fn counters(&self) -> Counters {
        let (log_syncs, log_sync_us) = self.storage.log_syncs();
        let (tls, now) = (self.consensus.peers.tls(), SystemTime::now());
        let expiries = tls.authority_expiry().into_iter().chain([tls.expiry()]);
        Counters {
            has_leader: status::has_leader(self),
            leader_changes: self.consensus.leader_changes(),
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

    async fn change_members(
        &self,
        credential: &CredentialId,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        self.ensure_member()?;
        if let MemberChange::Remove { id } = request.change {
            self.audit_transfer.ensure_dispensable(id).await?;
        }
        self.membership.clone().submit(credential.clone(), request).await
    }

    async fn member(&self, member: &MemberRef) -> Result<MemberDetails, ApiError> {
        self.ensure_member()?;
        super::membership::look_up(self, member).await
    }

    async fn version_report(&self) -> VersionReport {
        let mut report = versions::report(&self.consensus, &self.views).await;
        for node in &mut report.nodes {
            let logged = self.consensus.member(node.id);
            let entry = logged.and_then(|logged| self.config.listed_member(node.id, &logged.peer));
            node.name = entry.and_then(|entry| entry.name.clone());
        }
        report
    }

    async fn upgrade(
        &self,
        credential: &CredentialId,
        request: UpgradeRequest,
    ) -> Result<UpgradeReply, ApiError> {
        self.ensure_member()?;
        Upgrader::new(self).submit(credential.clone(), request).await
    }

    async fn backup(
        &self,
        credential: &CredentialId,
        request: BackupRequest,
    ) -> Result<BackupReply, ApiError> {
        self.backups.read(credential, &request).await
    }
}

//! The service layer: every operation that a client can ask of a node, independent of the API.
//!
//! Each public method of [`Service`] takes the caller's unverified identity and passes it through
//! `access`, which authenticates, applies quotas and authorizes. The handlers in the other modules
//! need the [`access::Context`] that only this step produces, so no API can skip it. Callers of
//! `sign_in` have no credential yet, so that module has its own admission.
//!
//! The reads of the policy are in `bailiwick_reads`. `read` admits them, and `host` supplies their
//! inputs.

mod access;
mod audit;
mod change_stream;
mod client_certificates;
mod credential_expiry;
mod denials;
mod diagnostics;
mod directories;
mod directory_activity;
mod erasure;
mod files;
mod followers;
#[cfg(test)]
mod history_tests;
mod host;
mod manage;
mod matrix;
mod metrics;
mod peer_requests;
mod previous_release;
mod provision;
mod read;
mod revocations;
mod search;
mod sign_in;
mod status;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
mod traffic;
mod usage;
mod versions;
mod watch;
mod write;

use std::sync::Arc;
use std::time::Instant;

use bailiwick_pdp::admission::ConnectionSlot;
use bailiwick_pdp::{Error, Pdp};
use bailiwick_reads::matrix::LayoutCache;
use bailiwick_reads::redact;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::api::*;
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_storage::{AuditReader, UsageRead, UsageStore, Views};
use tokio::sync::Semaphore;

pub use access::Session;
pub use change_stream::ChangeStream;
pub use client_certificates::ClientCa;
pub use files::{Batches, ExportFormat, Exported, FileError, Planned, UPLOAD_BYTES_MAX};
pub use manage::{Applied, Entry, Resolution, Snapshot, Submission};
pub use matrix::MatrixFormat;
pub use peer_requests::{OPERATOR_TOPIC, OperatorRequest};
pub use provision::{
    Condition, DirectorySession, DirectoryView, GroupEdit, LinkedGroup, LinkedUser, ProvisionError,
    ScimOutcome,
};

use crate::cluster::{ClusterApi, PeerHealth};
use access::Access;

/// The operations of a node. Clones share their state.
#[derive(Clone)]
pub struct Service(Arc<Inner>);

/// What a [`Service`] is built from.
pub struct Dependencies {
    /// The cluster's name.
    pub cluster_name: String,
    /// This node's ID.
    pub node: u64,
    pub pdp: Pdp,
    pub cluster: Arc<dyn ClusterApi>,
    pub views: Views,
    pub audit: AuditReader,
    /// The database of last uses, and its contents at startup.
    pub usage: (UsageStore, UsageRead),
    /// The connection counters of the RPC listeners, by the listener's name in the metrics.
    pub listeners: Vec<(&'static str, Arc<Stats>)>,
    pub client_ca: ClientCa,
    pub signer: followers::Signer,
    /// The URL at which applications reach the HTTP listener, if it is configured.
    pub public_url: Option<String>,
}

struct Inner {
    cluster_name: String,
    node: u64,
    pdp: Pdp,
    cluster: Arc<dyn ClusterApi>,
    views: Views,
    audit: audit::AuditLog,
    usage: Arc<usage::UsageLog>,
    calls: Arc<usage::CallLog>,
    denials: Arc<denials::DenialLog>,
    last_usage_silence: usage::LastSilence,
    listeners: Vec<(&'static str, Arc<Stats>)>,
    client_ca: ClientCa,
    public_url: Option<String>,
    /// The settings in force, as TOML.
    settings: parking_lot::Mutex<String>,
    writes: metrics::WriteStats,
    denied_writes: write::DeniedWriteLog,
    directory_activity: directory_activity::DirectoryActivity,
    provisioning: provision::Monitor,
    followers: followers::Followers,
    sign_in_limits: sign_in::Limits,
    matrix_layouts: LayoutCache,
    file_slots: Arc<Semaphore>,
    stream_slots: change_stream::StreamSlots,
    status_cache: status::Cache<ClusterStatus>,
    version_cache: status::Cache<VersionReport>,
    peer_cache: status::Cache<Vec<PeerHealth>>,
}

impl Service {
    /// Creates the service. The owner must also run [`Self::collect_usage`] and
    /// [`Self::publish_copies`].
    pub fn new(dependencies: Dependencies) -> Self {
        let Dependencies {
            cluster_name,
            node,
            pdp,
            cluster,
            views,
            audit,
            mut usage,
            listeners,
            client_ca,
            signer,
            public_url,
        } = dependencies;
        Self(Arc::new(Inner {
            audit: audit::AuditLog::new(audit, pdp.admission().pool().clone()),
            calls: Arc::new(usage::CallLog::new(node, pdp.clone(), views.clone(), &mut usage)),
            denials: Arc::new(denials::DenialLog::open(node, &pdp, &views, &mut usage)),
            last_usage_silence: usage::LastSilence::default(),
            usage: Arc::new(usage::UsageLog::new(node, pdp.clone(), views.clone(), usage)),
            cluster_name,
            node,
            pdp,
            cluster,
            views,
            listeners,
            client_ca,
            public_url,
            settings: Default::default(),
            writes: metrics::WriteStats::default(),
            denied_writes: write::DeniedWriteLog::default(),
            directory_activity: directory_activity::DirectoryActivity::default(),
            provisioning: provision::Monitor::default(),
            followers: followers::Followers::new(signer),
            sign_in_limits: sign_in::Limits::default(),
            matrix_layouts: LayoutCache::default(),
            file_slots: Arc::new(Semaphore::new(files::CONCURRENT_FILES)),
            stream_slots: change_stream::StreamSlots::default(),
            status_cache: status::Cache::default(),
            version_cache: status::Cache::default(),
            peer_cache: status::Cache::default(),
        }))
    }

    /// Turns the uses that checks recorded into last-use times, once a minute, and forgets
    /// the uses and denials of erased users. Never returns.
    pub async fn collect_usage(&self) {
        tokio::join!(
            self.0.usage.run(),
            self.0.calls.run(),
            self.0.denials.run(),
            erasure::run(&self.0)
        );
    }

    /// Makes `/readyz` and the status report the shutdown, and ends the waiting readers, which
    /// would otherwise hold their connections open for the whole grace period. Checks are still
    /// answered.
    pub fn begin_shutdown(&self) {
        self.0.pdp.reader().begin_shutdown();
    }

    /// Saves the remaining uses before the node stops.
    pub async fn flush_usage(&self) {
        self.0.usage.flush().await;
        self.0.calls.close().await;
        self.0.denials.flush().await;
    }

    /// Admits a connection that is authenticated once, when it opens.
    pub fn open_session(&self, caller: &CallerIdentity) -> Result<Session, Error> {
        Session::open(&self.0.pdp, caller)
    }

    /// The identity of the node's cluster, once the node has a state.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        ClusterId::of(&self.0.views.policy().state)
    }

    /// The staleness in milliseconds above which a decision is a stale answer, if any are served.
    pub fn stale_after_ms(&self) -> Option<u64> {
        self.0.pdp.reader().stale_after_ms()
    }

    /// Decides one request.
    pub async fn check(
        &self,
        caller: &CallerIdentity,
        request: CheckRequest,
        deadline: Instant,
    ) -> Result<CheckReply, Error> {
        self.0.pdp.check(caller, request, deadline).await
    }

    /// Decides a batch of requests at one revision.
    pub async fn check_many(
        &self,
        caller: &CallerIdentity,
        request: CheckManyRequest,
        deadline: Instant,
    ) -> Result<CheckManyReply, Error> {
        self.0.pdp.check_many(caller, request, deadline).await
    }

    /// Decides one request and explains the decision.
    pub async fn explain(
        &self,
        caller: &CallerIdentity,
        request: CheckRequest,
        deadline: Instant,
    ) -> Result<ExplainReply, Error> {
        self.0.pdp.explain(caller, request, deadline).await
    }

    /// Decides checks as if the caller had made a change.
    pub async fn check_assuming(
        &self,
        caller: &CallerIdentity,
        request: AssumedChecksRequest,
        deadline: Instant,
    ) -> Result<AssumedChecksReply, Error> {
        self.0.pdp.check_assuming(caller, request, deadline).await
    }

    /// Submits a change. It continues if the caller disconnects. Whether the caller may make this
    /// particular change is decided when it is planned.
    pub async fn submit(
        &self,
        caller: &CallerIdentity,
        request: SubmitRequest,
        deadline: Instant,
    ) -> Result<SubmitReply, Error> {
        let cx = self.admit(caller, Access::Any, write::request_size(&request)).await?;
        write::submit(cx, request, deadline).await
    }

    /// Waits for changes after a revision.
    pub async fn watch(
        &self,
        caller: &CallerIdentity,
        request: WatchRequest,
    ) -> Result<WatchReply, Error> {
        let bytes = request.receipt.as_ref().map_or(0, |receipt| receipt.0.len());
        watch::watch(self.admit(caller, Access::Browse, bytes).await?, request).await
    }

    /// The status of every member. With `hashes`, each node hashes its whole state.
    pub async fn cluster_status(
        &self,
        caller: &CallerIdentity,
        hashes: bool,
    ) -> Result<ClusterStatus, Error> {
        self.admit(caller, Access::Status { hashes }, 0)
            .await?
            .remote(|cx| status::cluster(cx, hashes))
            .await
    }

    /// The status of this node.
    pub async fn node_status(
        &self,
        caller: &CallerIdentity,
        hashes: bool,
    ) -> Result<NodeStatus, Error> {
        self.admit(caller, Access::Status { hashes }, 0)
            .await?
            .remote(|cx| status::node(cx, hashes))
            .await
    }

    /// This node's metrics, in the OpenMetrics text format.
    pub async fn metrics(
        &self,
        caller: &CallerIdentity,
        connection: &ConnectionSlot,
    ) -> Result<String, Error> {
        let cx = self.admit(caller, Access::Metrics, 0).await?;
        self.0.pdp.admission().admit_connection(cx.tenant(), connection)?;
        cx.remote(metrics::render).await
    }

    /// The same metrics for `plain_listen`, by which the operator publishes them. This operation
    /// has no caller, so metrics must never identify an organisation.
    pub async fn anonymous_metrics(&self) -> Result<String, Error> {
        metrics::encode(&self.0).await
    }

    /// Changes the cluster's members. The change continues if the caller disconnects.
    pub async fn change_members(
        &self,
        caller: &CallerIdentity,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, Error> {
        let cx = self.admit(caller, Access::Operator("change the cluster membership"), 0).await?;
        Ok(self.0.cluster.change_members(&cx.viewer().credential, request).await?)
    }

    /// Starts a backup, reads its next chunk, or confirms it.
    pub async fn backup(
        &self,
        caller: &CallerIdentity,
        request: BackupRequest,
    ) -> Result<BackupReply, Error> {
        let cx = self.admit(caller, Access::Backup, 0).await?;
        Ok(self.0.cluster.backup(&cx.viewer().credential, request).await?)
    }
}

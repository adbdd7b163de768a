//! What reads need from the process that serves them.

use std::sync::Arc;

use async_trait::async_trait;
use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadView;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::{At, DenialsReply, DenialsRequest, DirectoryRow, Traffic};
use bailiwick_rpc::call::Skipped;

use crate::audit::AuditLog;
use crate::usage::MarksReply;

/// Work that may block its thread.
pub type Job = Box<dyn FnOnce() + Send>;
/// Work that reads the audit log.
pub type AuditJob = Box<dyn FnOnce(&dyn AuditLog) + Send>;

/// The node that serves a read.
pub struct NodeInfo<'a> {
    pub cluster: &'a str,
    pub id: u64,
    /// The URL at which applications reach the HTTP listener, if it is configured.
    pub public_url: Option<&'a str>,
}

/// The inputs of one request, whose caller has been authenticated and admitted.
///
/// Methods that ask all nodes also return the IDs of those that did not reply in time.
#[async_trait]
pub trait Host: Send + Sync + 'static {
    /// The caller.
    fn viewer(&self) -> &Viewer;

    fn node(&self) -> NodeInfo<'_>;

    /// The time by which previews are planned.
    fn now(&self) -> Tick;

    /// The time that a majority's clocks agree on.
    async fn cluster_time(&self) -> Tick;

    /// The latest view, without waiting.
    fn latest(&self) -> Arc<PolicyView>;

    /// Returns a view that satisfies `at`, provided that the credential is still valid then.
    async fn read(&self, at: &At) -> Result<ReadView, Error>;

    /// The state at a past revision, without the cost of an index.
    async fn state_at(&self, revision: Revision) -> Result<State, Error>;

    /// Runs a job to its end, on a thread that may block.
    async fn run(&self, job: Job) -> Result<(), Error>;

    /// Runs a job that reads the audit log to its end, on a thread that may block.
    async fn run_with_audit(&self, job: AuditJob) -> Result<(), Error>;

    /// The recent denials of each node. With `seen_by`, a node may omit the rows that are hidden
    /// from this credential.
    async fn denials(
        &self,
        request: DenialsRequest,
        seen_by: Option<CredentialId>,
    ) -> Result<Vec<DenialsReply>, Error>;

    /// What each node knows about the use of some grants.
    async fn marks(
        &self,
        org: &OrgCode,
        grants: &[Used],
    ) -> Result<(Vec<MarksReply>, Vec<u64>), Error>;

    /// The recent checks on all nodes, of one organisation or of all.
    async fn traffic(&self, org: Option<OrgCode>) -> Result<(Traffic, Vec<u64>), Error>;

    /// Sets when each directory last sent a request to any node.
    async fn add_last_requests(
        &self,
        org: OrgCode,
        rows: &mut [DirectoryRow],
    ) -> Result<Vec<u64>, Error>;

    /// What any node last heard from each of an organisation's followers.
    async fn contacts(&self, org: &OrgCode) -> Result<(Contacts, Vec<u64>), Error>;

    /// What the nodes have skipped in the recent requests of an organisation's directories.
    async fn skipped(&self, org: OrgCode) -> Result<Vec<Skipped>, Error>;

    /// Makes listed credentials show the expiry of their certificates, as seen by any node.
    async fn add_certificate_expiries(&self, items: &mut [Item]) -> Result<(), Error>;

    /// The problems that this node has with fetching the keys of an organisation's issuers.
    fn key_set_findings(&self, state: &State, org: &OrgState) -> Vec<Finding>;
}

//! What reads need from the process that serves them.

use std::sync::Arc;

use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::{Error, denials};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::{At, DirectoryRow, Traffic};
use bailiwick_rpc::call::Skipped;
use futures::future::BoxFuture;

use crate::audit::AuditLog;
use crate::calls::{NodeCalls, RecordsRequest};
use crate::matrix::LayoutCache;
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

/// What the nodes have reported, and the IDs of those that did not respond.
type Collected<T> = Result<(T, Vec<u64>), Error>;

/// The inputs of one request, whose caller has been authenticated and admitted.
///
/// Methods that ask all nodes also return the IDs of those that did not reply in time.
pub trait Host: Send + Sync + 'static {
    /// The caller.
    fn viewer(&self) -> &Viewer;

    fn node(&self) -> NodeInfo<'_>;

    /// The time by which previews are planned.
    fn now(&self) -> Tick;

    /// The time that a majority's clocks agree on.
    fn cluster_time(&self) -> BoxFuture<'_, Tick>;

    /// The latest view, without waiting.
    fn latest(&self) -> Arc<PolicyView>;

    /// Returns a view that satisfies `at`, provided that the credential is still valid then.
    fn read<'a>(&'a self, at: &'a At) -> BoxFuture<'a, Result<ReadView, Error>>;

    /// The state at a past revision, without the cost of an index.
    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, Error>>;

    /// Runs a job to its end, on a thread that may block.
    fn run(&self, job: Job) -> BoxFuture<'_, Result<(), Error>>;

    /// Runs a job that reads the audit log to its end, on a thread that may block.
    fn run_with_audit(&self, job: AuditJob) -> BoxFuture<'_, Result<(), Error>>;

    /// Each node's matching denials. A node may include some that `seen_by` does not see.
    fn denials(&self, query: denials::Query) -> BoxFuture<'_, Collected<Vec<denials::Part>>>;

    /// What each node knows about the use of some grants.
    fn marks<'a>(
        &'a self,
        org: &'a OrgCode,
        grants: &'a [Used],
    ) -> BoxFuture<'a, Collected<Vec<MarksReply>>>;

    /// The calls that each node has recorded. Use [`crate::calls::collect`], which merges them.
    fn calls(&self, request: RecordsRequest) -> BoxFuture<'_, Collected<Vec<NodeCalls>>>;

    /// The recent checks on all nodes, of one organisation or of all.
    fn traffic(&self, org: Option<OrgCode>) -> BoxFuture<'_, Collected<Traffic>>;

    /// Sets when each directory last sent a request to any node.
    fn add_last_requests<'a>(
        &'a self,
        org: OrgCode,
        rows: &'a mut [DirectoryRow],
    ) -> BoxFuture<'a, Result<Vec<u64>, Error>>;

    /// What any node last heard from each of an organisation's followers.
    fn contacts<'a>(&'a self, org: &'a OrgCode) -> BoxFuture<'a, Collected<Contacts>>;

    /// What the nodes have skipped in the recent requests of an organisation's directories.
    fn skipped(&self, org: OrgCode) -> BoxFuture<'_, Result<Vec<Skipped>, Error>>;

    /// Makes listed credentials show the expiry of their certificates, as seen by any node.
    fn add_certificate_expiries<'a>(
        &'a self,
        items: &'a mut [Item],
    ) -> BoxFuture<'a, Result<(), Error>>;

    /// The problems that this node has with fetching the keys of an organisation's issuers.
    fn key_set_findings(&self, state: &State, org: &OrgState) -> Vec<Finding>;

    /// The matrix layouts that requests share. By default, each request has its own.
    fn matrix_layouts(&self) -> LayoutCache {
        LayoutCache::default()
    }

    /// Counts a decision in the metrics, if the host has any.
    fn count_decision(&self, _reason: DecisionReason) {}
}

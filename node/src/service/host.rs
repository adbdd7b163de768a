//! Supplies the reads of `bailiwick_reads` with this node's state, audit log and observations.

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::denials::{Part, Query};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_reads::calls::{NodeCalls, RecordsRequest};
use bailiwick_reads::matrix::LayoutCache;
use bailiwick_reads::usage::MarksReply;
use bailiwick_reads::{AuditJob, Host, Job, NodeInfo};
use bailiwick_rpc::api::{At, DirectoryRow, Traffic};
use bailiwick_rpc::call::Skipped;
use futures::future::BoxFuture;

use super::access::Context;
use super::audit::StoredLog;
use super::{credential_expiry, denials, directories, traffic, usage};

impl From<Context> for bailiwick_reads::Context {
    fn from(cx: Context) -> Self {
        Self::new(NodeHost(cx))
    }
}

struct NodeHost(Context);

impl Host for NodeHost {
    fn viewer(&self) -> &Viewer {
        self.0.viewer()
    }

    fn node(&self) -> NodeInfo<'_> {
        let service = &self.0.service;
        let public_url = service.public_url.as_deref();
        NodeInfo { cluster: &service.cluster_name, id: service.node, public_url }
    }

    fn now(&self) -> Tick {
        self.0.service.pdp.reader().now()
    }

    fn cluster_time(&self) -> BoxFuture<'_, Tick> {
        Box::pin(async move { self.0.service.cluster.timestamp().await.unwrap_or_else(wall_clock) })
    }

    fn latest(&self) -> Arc<PolicyView> {
        self.0.latest()
    }

    fn read<'a>(&'a self, at: &'a At) -> BoxFuture<'a, Result<ReadView, Error>> {
        Box::pin(self.0.read(at))
    }

    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, Error>> {
        Box::pin(async move { Ok(self.0.service.cluster.state_at(revision).await?) })
    }

    fn run(&self, job: Job) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(self.0.service.pdp.admission().pool().run_blocking(job))
    }

    fn run_with_audit(&self, job: AuditJob) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let audit = &self.0.service.audit;
            audit
                .read(|reader| {
                    job(&StoredLog(reader));
                    Ok(())
                })
                .await
        })
    }

    fn denials(&self, query: Query) -> BoxFuture<'_, Result<(Vec<Part>, Vec<u64>), Error>> {
        Box::pin(denials::collect(&self.0.service, query))
    }

    fn marks<'a>(
        &'a self,
        org: &'a OrgCode,
        grants: &'a [Used],
    ) -> BoxFuture<'a, Result<(Vec<MarksReply>, Vec<u64>), Error>> {
        Box::pin(usage::collect(&self.0.service, org, grants))
    }

    fn calls(
        &self,
        request: RecordsRequest,
    ) -> BoxFuture<'_, Result<(Vec<NodeCalls>, Vec<u64>), Error>> {
        Box::pin(usage::collect_calls(&self.0.service, request))
    }

    fn traffic(&self, org: Option<OrgCode>) -> BoxFuture<'_, Result<(Traffic, Vec<u64>), Error>> {
        Box::pin(traffic::collect(&self.0.service, org))
    }

    fn contacts<'a>(
        &'a self,
        org: &'a OrgCode,
    ) -> BoxFuture<'a, Result<(Contacts, Vec<u64>), Error>> {
        Box::pin(async move { Ok(super::followers::contacts(&self.0.service, Some(org)).await) })
    }

    fn skipped(&self, org: OrgCode) -> BoxFuture<'_, Result<Vec<Skipped>, Error>> {
        Box::pin(directories::skipped(&self.0.service, org))
    }

    fn add_last_requests<'a>(
        &'a self,
        org: OrgCode,
        rows: &'a mut [DirectoryRow],
    ) -> BoxFuture<'a, Result<Vec<u64>, Error>> {
        Box::pin(directories::add_last_requests(&self.0.service, org, rows))
    }

    fn add_certificate_expiries<'a>(
        &'a self,
        items: &'a mut [Item],
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(credential_expiry::complete(&self.0.service, items.iter_mut()))
    }

    fn matrix_layouts(&self) -> LayoutCache {
        self.0.service.matrix_layouts.clone()
    }

    fn count_decision(&self, reason: DecisionReason) {
        self.0.service.pdp.metrics().count_decision(reason);
    }

    fn key_set_findings(&self, state: &State, org: &OrgState) -> Vec<Finding> {
        self.0.service.pdp.key_set_findings(state, org)
    }
}

//! Supplies the reads of `bailiwick_reads` with this node's state, audit log and observations.

use std::sync::Arc;

use async_trait::async_trait;
use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_reads::usage::MarksReply;
use bailiwick_reads::{AuditJob, Host, Job, NodeInfo};
use bailiwick_rpc::api::{At, DenialsReply, DenialsRequest, DirectoryRow, Traffic};
use bailiwick_rpc::call::Skipped;

use super::access::Context;
use super::audit::StoredLog;
use super::{credential_expiry, denials, directories, traffic, usage};

impl From<Context> for bailiwick_reads::Context {
    fn from(cx: Context) -> Self {
        Self::new(NodeHost(cx))
    }
}

struct NodeHost(Context);

#[async_trait]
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

    async fn cluster_time(&self) -> Tick {
        self.0.service.cluster.timestamp().await.unwrap_or_else(wall_clock)
    }

    fn latest(&self) -> Arc<PolicyView> {
        self.0.latest()
    }

    async fn read(&self, at: &At) -> Result<ReadView, Error> {
        self.0.read(at).await
    }

    async fn state_at(&self, revision: Revision) -> Result<State, Error> {
        Ok(self.0.service.cluster.state_at(revision).await?)
    }

    async fn run(&self, job: Job) -> Result<(), Error> {
        self.0.service.pdp.admission().pool().run_blocking(job).await
    }

    async fn run_with_audit(&self, job: AuditJob) -> Result<(), Error> {
        let audit = &self.0.service.audit;
        audit
            .read(|reader| {
                job(&StoredLog(reader));
                Ok(())
            })
            .await
    }

    async fn denials(
        &self,
        request: DenialsRequest,
        seen_by: Option<CredentialId>,
    ) -> Result<Vec<DenialsReply>, Error> {
        denials::collect(&self.0.service, request, seen_by).await
    }

    async fn marks(
        &self,
        org: &OrgCode,
        grants: &[Used],
    ) -> Result<(Vec<MarksReply>, Vec<u64>), Error> {
        usage::collect(&self.0.service, org, grants).await
    }

    async fn traffic(&self, org: Option<OrgCode>) -> Result<(Traffic, Vec<u64>), Error> {
        traffic::collect(&self.0.service, org).await
    }

    async fn contacts(&self, org: &OrgCode) -> Result<(Contacts, Vec<u64>), Error> {
        super::followers::contacts(&self.0.service, Some(org)).await
    }

    async fn skipped(&self, org: OrgCode) -> Result<Vec<Skipped>, Error> {
        directories::skipped(&self.0.service, org).await
    }

    async fn add_last_requests(
        &self,
        org: OrgCode,
        rows: &mut [DirectoryRow],
    ) -> Result<Vec<u64>, Error> {
        directories::add_last_requests(&self.0.service, org, rows).await
    }

    async fn add_certificate_expiries(&self, items: &mut [Item]) -> Result<(), Error> {
        credential_expiry::complete(&self.0.service, items.iter_mut()).await
    }

    fn key_set_findings(&self, state: &State, org: &OrgState) -> Vec<Finding> {
        self.0.service.pdp.key_set_findings(state, org)
    }
}

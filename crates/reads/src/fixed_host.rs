//! A host with one state, and without history, nodes or traffic.

use std::sync::Arc;
use std::time::Duration;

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

use crate::usage::MarksReply;
use crate::{AuditJob, Host, Job, NodeInfo};

/// Serves the reads of a policy file.
pub struct FixedHost {
    pub view: Arc<PolicyView>,
    pub viewer: Viewer,
    pub now: Tick,
}

fn needs_cluster<T>() -> Result<T, Error> {
    Err(Error::BadRequest(
        "a policy file has no history or traffic: connect to a cluster".to_owned(),
    ))
}

#[async_trait]
impl Host for FixedHost {
    fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    fn node(&self) -> NodeInfo<'_> {
        NodeInfo { cluster: "local", id: 0, public_url: None }
    }

    fn now(&self) -> Tick {
        self.now
    }

    async fn cluster_time(&self) -> Tick {
        self.now
    }

    fn latest(&self) -> Arc<PolicyView> {
        self.view.clone()
    }

    async fn read(&self, at: &At) -> Result<ReadView, Error> {
        match at {
            At::AtExactly(revision) if *revision != self.view.revision => needs_cluster(),
            _current => Ok(ReadView { view: self.latest(), staleness: Duration::ZERO }),
        }
    }

    async fn state_at(&self, revision: Revision) -> Result<State, Error> {
        Ok(self.read(&At::AtExactly(revision)).await?.view.state.clone())
    }

    async fn run(&self, job: Job) -> Result<(), Error> {
        job();
        Ok(())
    }

    async fn run_with_audit(&self, _: AuditJob) -> Result<(), Error> {
        needs_cluster()
    }

    async fn denials(
        &self,
        _: DenialsRequest,
        _: Option<CredentialId>,
    ) -> Result<Vec<DenialsReply>, Error> {
        needs_cluster()
    }

    async fn marks(&self, _: &OrgCode, _: &[Used]) -> Result<(Vec<MarksReply>, Vec<u64>), Error> {
        needs_cluster()
    }

    async fn traffic(&self, _: Option<OrgCode>) -> Result<(Traffic, Vec<u64>), Error> {
        needs_cluster()
    }

    async fn add_last_requests(
        &self,
        _: OrgCode,
        _: &mut [DirectoryRow],
    ) -> Result<Vec<u64>, Error> {
        needs_cluster()
    }

    async fn contacts(&self, _: &OrgCode) -> Result<(Contacts, Vec<u64>), Error> {
        needs_cluster()
    }

    async fn skipped(&self, _: OrgCode) -> Result<Vec<Skipped>, Error> {
        needs_cluster()
    }

    async fn add_certificate_expiries(&self, _: &mut [Item]) -> Result<(), Error> {
        Ok(())
    }

    fn key_set_findings(&self, _: &State, _: &OrgState) -> Vec<Finding> {
        Vec::new()
    }
}

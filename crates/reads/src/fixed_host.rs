//! A host with one state, and without history, nodes or traffic.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::{Error, denials};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::{At, DirectoryRow, Traffic};
use bailiwick_rpc::call::Skipped;
use futures::future::BoxFuture;

use crate::calls::{NodeCalls, RecordsRequest};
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

    fn cluster_time(&self) -> BoxFuture<'_, Tick> {
        Box::pin(async move { self.now })
    }

    fn latest(&self) -> Arc<PolicyView> {
        self.view.clone()
    }

    fn read<'a>(&'a self, at: &'a At) -> BoxFuture<'a, Result<ReadView, Error>> {
        Box::pin(async move {
            match at {
                At::AtExactly(revision) if *revision != self.view.revision => needs_cluster(),
                _current => Ok(ReadView { view: self.latest(), staleness: Duration::ZERO }),
            }
        })
    }

    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, Error>> {
        Box::pin(async move { Ok(self.read(&At::AtExactly(revision)).await?.view.state.clone()) })
    }

    fn run(&self, job: Job) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            job();
            Ok(())
        })
    }

    fn run_with_audit(&self, _: AuditJob) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn denials(
        &self,
        _: denials::Query,
    ) -> BoxFuture<'_, Result<(Vec<denials::Part>, Vec<u64>), Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn marks<'a>(
        &'a self,
        _: &'a OrgCode,
        _: &'a [Used],
    ) -> BoxFuture<'a, Result<(Vec<MarksReply>, Vec<u64>), Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn calls(&self, _: RecordsRequest) -> BoxFuture<'_, Result<(Vec<NodeCalls>, Vec<u64>), Error>> {
        Box::pin(async move { Ok((Vec::new(), Vec::new())) })
    }

    fn traffic(&self, _: Option<OrgCode>) -> BoxFuture<'_, Result<(Traffic, Vec<u64>), Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn add_last_requests<'a>(
        &'a self,
        _: OrgCode,
        _: &'a mut [DirectoryRow],
    ) -> BoxFuture<'a, Result<Vec<u64>, Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn contacts<'a>(
        &'a self,
        _: &'a OrgCode,
    ) -> BoxFuture<'a, Result<(Contacts, Vec<u64>), Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn skipped(&self, _: OrgCode) -> BoxFuture<'_, Result<Vec<Skipped>, Error>> {
        Box::pin(async move { needs_cluster() })
    }

    fn add_certificate_expiries<'a>(
        &'a self,
        _: &'a mut [Item],
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move { Ok(()) })
    }

    fn key_set_findings(&self, _: &State, _: &OrgState) -> Vec<Finding> {
        Vec::new()
    }
}

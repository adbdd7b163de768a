//! Supplies the reads of `bailiwick_reads` with the in-memory cluster's state and observations.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::{ReadError, ReadView};
use bailiwick_pdp::denials::{Part, Query, Table};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::{EndpointId, OrgCode, Revision, Tick};
use bailiwick_policy::lint::Finding;
use bailiwick_policy::report::calls::Caller;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::Used;
use bailiwick_reads::audit::MemoryLog;
use bailiwick_reads::calls::{CallTable, NodeCalls, RecordsRequest};
use bailiwick_reads::usage::MarksReply;
use bailiwick_reads::{AuditJob, Context, Host, Job, NodeInfo};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::Skipped;
use futures::future::BoxFuture;

use super::{CLUSTER, Fake};
use crate::api::CallError;

/// The staleness of every answer.
const STALENESS: Duration = Duration::from_millis(40);

/// The cluster as it was when a read arrived.
struct FakeHost {
    viewer: Viewer,
    now: Tick,
    latest: Arc<PolicyView>,
    behind: Option<State>,
    audit: MemoryLog,
    refused: Vec<Denial>,
    used: Vec<(String, Tick)>,
    is_usage_complete: bool,
    calls: CallTable,
    dead: Vec<u64>,
    contacts: Contacts,
}

impl Fake {
    /// Records a permitted call of an endpoint, such as `GET /v2/customers/{}`.
    pub fn record_call(&self, org: &str, caller: &Caller, endpoint: &str, at: Tick) {
        let endpoint: EndpointId = endpoint.parse().expect("an endpoint");
        self.calls.borrow_mut().record(&self.state.borrow().orgs[org], caller, [&endpoint], at);
    }

    /// Authenticates the caller, and captures the inputs of a read.
    pub(super) fn context(&self) -> Result<Context, CallError> {
        let latest = self.latest();
        let viewer = Viewer::of_credential(&latest.state, &self.actor)
            .ok_or_else(|| CallError::Refused("revoked".to_owned()))?;
        Ok(Context::new(FakeHost {
            viewer,
            now: Tick(self.now),
            latest,
            behind: self.behind.borrow().clone(),
            audit: MemoryLog { rows: self.rows.borrow().clone(), floor: self.floor.get() },
            refused: self.refused.borrow().clone(),
            used: self.used.borrow().clone(),
            is_usage_complete: self.is_usage_complete.get(),
            calls: self.calls.borrow().clone(),
            dead: self.dead.borrow().clone(),
            contacts: self.contacts.borrow().clone(),
        }))
    }

    fn latest(&self) -> Arc<PolicyView> {
        let version = self.state.version.load(Ordering::Relaxed);
        let mut cached = self.view.borrow_mut();
        cached.take_if(|(built_from, _)| *built_from != version);
        let build = || (version, Arc::new(PolicyView::new(self.state.borrow().clone())));
        cached.get_or_insert_with(build).1.clone()
    }
}

impl FakeHost {
    fn ago(&self, ms: u64) -> Tick {
        Tick(self.now.0 - ms)
    }
}

impl Host for FakeHost {
    fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    fn node(&self) -> NodeInfo<'_> {
        NodeInfo { cluster: CLUSTER, id: 1, public_url: Some("https://bailiwick.example") }
    }

    fn now(&self) -> Tick {
        self.now
    }

    fn cluster_time(&self) -> BoxFuture<'_, Tick> {
        Box::pin(async move { self.now })
    }

    fn latest(&self) -> Arc<PolicyView> {
        self.latest.clone()
    }

    fn read<'a>(&'a self, at: &'a At) -> BoxFuture<'a, Result<ReadView, Error>> {
        Box::pin(async move {
            let view = match (at, &self.behind) {
                (At::Local, Some(behind)) => Arc::new(PolicyView::new(behind.clone())),
                (At::AtExactly(revision), _) if *revision != self.latest.revision => {
                    Arc::new(PolicyView::new(self.state_at(*revision).await?))
                }
                _ => self.latest.clone(),
            };
            Ok(ReadView { view, staleness: STALENESS })
        })
    }

    fn state_at(&self, revision: Revision) -> BoxFuture<'_, Result<State, Error>> {
        Box::pin(async move {
            if revision > self.latest.revision {
                return Err(ReadError::Indeterminate(Reason::Behind).into());
            }
            if revision.0 + 1 < self.audit.floor.0 {
                return Err(ReadError::Indeterminate(Reason::Compacted).into());
            }
            let mut state = self.latest.state.clone();
            for row in self.audit.rows.iter().rev().take_while(|row| row.revision > revision) {
                row.changes.iter().rev().for_each(|change| state.apply(&change.inverse()));
            }
            state.revision = revision;
            Ok(state)
        })
    }

    fn run(&self, job: Job) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            job();
            Ok(())
        })
    }

    fn run_with_audit(&self, job: AuditJob) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            job(&self.audit);
            Ok(())
        })
    }

    fn denials(&self, query: Query) -> BoxFuture<'_, Result<(Vec<Part>, Vec<u64>), Error>> {
        Box::pin(async move {
            let org = query.org.as_ref().expect("an organisation");
            // A test may date a denial ahead of the cluster's time.
            let now = self.refused.iter().map(|row| row.last).fold(self.now, Tick::max);

            let mut table = Table::new(self.ago(3_540_000));
            table.import(&self.latest, org, (&self.refused, 0), now);
            let mut part = table.select(&query, now, |_, _| true);
            part.answered_by = (1..=3).filter(|id| !self.dead.contains(id)).collect();
            Ok((vec![part], self.dead.clone()))
        })
    }

    fn marks<'a>(
        &'a self,
        org: &'a OrgCode,
        grants: &'a [Used],
    ) -> BoxFuture<'a, Result<(Vec<MarksReply>, Vec<u64>), Error>> {
        Box::pin(async move {
            let mark = |(index, grant): (u64, &Used)| {
                let (_, at) = self.used.iter().find(|(text, _)| *text == grant.to_string())?;
                Some((index, *at, *at))
            };
            let window =
                |node, ms, missed| UsageWindow { node, since: self.ago(ms), missed, pending: 0 };
            let marks = (0..).zip(grants).filter_map(mark).collect();
            if self.is_usage_complete {
                let since = self.latest.state.orgs[org].org.meta.created_at;
                let window = UsageWindow { since, ..window(1, 0, 0) };
                return Ok((vec![MarksReply { window, marks }], Vec::new()));
            }
            let first = MarksReply { window: window(1, 1_000, 3), marks };
            Ok((
                vec![first, MarksReply { window: window(2, 2_000, 0), marks: Vec::new() }],
                vec![3],
            ))
        })
    }

    fn calls(
        &self,
        request: RecordsRequest,
    ) -> BoxFuture<'_, Result<(Vec<NodeCalls>, Vec<u64>), Error>> {
        Box::pin(async move {
            Ok((vec![self.calls.answer(1, &self.latest.state, &request)], self.dead.clone()))
        })
    }

    /// Five minutes of traffic that rises and falls.
    fn traffic(&self, _: Option<OrgCode>) -> BoxFuture<'_, Result<(Traffic, Vec<u64>), Error>> {
        Box::pin(async move {
            let wave = |n: u64| 900 + 60 * (n % 40).abs_diff(20) + 45 * (n * 7 % 5);
            let (checks, denied) = (0..100).map(|n| (wave(n), n * n % 23)).unzip();
            Ok((Traffic { interval_s: 3, checks, denied }, self.dead.clone()))
        })
    }

    fn contacts<'a>(
        &'a self,
        _: &'a OrgCode,
    ) -> BoxFuture<'a, Result<(Contacts, Vec<u64>), Error>> {
        Box::pin(async move { Ok((self.contacts.clone(), self.dead.clone())) })
    }

    /// No directory sends requests to this cluster.
    fn skipped(&self, _: OrgCode) -> BoxFuture<'_, Result<Vec<Skipped>, Error>> {
        Box::pin(async move { Ok(Vec::new()) })
    }

    fn add_last_requests<'a>(
        &'a self,
        _: OrgCode,
        _: &'a mut [DirectoryRow],
    ) -> BoxFuture<'a, Result<Vec<u64>, Error>> {
        Box::pin(async move { Ok(self.dead.clone()) })
    }

    /// No caller presents a certificate to this cluster.
    fn add_certificate_expiries<'a>(
        &'a self,
        _: &'a mut [Item],
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move { Ok(()) })
    }

    /// This cluster fetches no keys.
    fn key_set_findings(&self, _: &State, _: &OrgState) -> Vec<Finding> {
        Vec::new()
    }
}

//! Collects the inputs of a read from its host.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use bailiwick_pdp::Error;
use bailiwick_pdp::authn::past_viewer;
use bailiwick_pdp::consistency::ReadView;
use bailiwick_policy::authority::rule_view::RuleView;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::At;
use futures::channel::oneshot;

use crate::Host;
use crate::audit::AuditLog;

/// The host of one request.
#[derive(Clone)]
pub struct Context(Arc<dyn Host>);

impl Deref for Context {
    type Target = dyn Host;

    fn deref(&self) -> &dyn Host {
        &*self.0
    }
}

impl Context {
    pub fn new(host: impl Host) -> Self {
        Self(Arc::new(host))
    }

    /// The caller, with the rights that it has now.
    pub fn caller(&self) -> Caller {
        Caller { viewer: self.viewer().clone(), latest: self.latest() }
    }

    /// Waits for a state that satisfies `at`.
    pub async fn snapshot(&self, at: &At) -> Result<Snapshot, Error> {
        let read = self.read(at).await?;
        // The wait can bring in a change of the caller's rights, so they are looked up after it.
        let is_past = matches!(at, At::AtExactly(_));
        Ok(Snapshot {
            read,
            caller: self.caller(),
            now: self.now(),
            is_past,
            filtered: OnceLock::new(),
        })
    }

    /// Computes a reply from a state that satisfies `at`.
    pub(crate) async fn evaluate<R: Send + 'static, T: Send + 'static>(
        &self,
        at: At,
        request: R,
        reply: fn(&Snapshot, R) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let snapshot = self.snapshot(&at).await?;
        self.run_blocking(move || reply(&snapshot, request)).await
    }

    /// Computes a reply from the audit log and a state that satisfies `at`.
    pub(crate) async fn evaluate_with_audit<R: Send + 'static, T: Send + 'static>(
        &self,
        at: At,
        request: R,
        reply: fn(&Snapshot, &dyn AuditLog, R) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let snapshot = self.snapshot(&at).await?;
        self.read_audit(move |audit| reply(&snapshot, audit, request)).await
    }

    /// Runs CPU-bound work.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, result) = oneshot::channel();
        self.run(Box::new(move || drop(sender.send(work())))).await?;
        result.await.map_err(aborted)?
    }

    /// Runs work that reads the audit log.
    pub(crate) async fn read_audit<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn AuditLog) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, result) = oneshot::channel();
        self.run_with_audit(Box::new(move |audit| drop(sender.send(work(audit))))).await?;
        result.await.map_err(aborted)?
    }
}

fn aborted(_: oneshot::Canceled) -> Error {
    Error::Unavailable("the request was aborted on this node".to_owned())
}

/// The input of a pure read: one revision of the policy, and the caller.
pub struct Snapshot {
    pub read: ReadView,
    pub caller: Caller,
    pub now: Tick,
    is_past: bool,
    /// The state without the rules that are hidden from the caller, if there can be any.
    filtered: OnceLock<Option<State>>,
}

impl Snapshot {
    /// The state for reports. It lacks the rules of other people's places.
    pub fn state(&self) -> &State {
        let whole = self.whole_state();
        let filtered = self.filtered.get_or_init(|| Some(self.rule_view()?.definitions(whole)));
        filtered.as_ref().unwrap_or(whole)
    }

    /// The view for reports of what people may do, in which rules apply only at the caller's places.
    pub fn access(&self) -> Arc<PolicyView> {
        let whole = &self.read.view;
        let Some(rules) = self.rule_view() else { return whole.clone() };
        Arc::new(PolicyView::with_index(whole.index.clone(), rules.access(&whole.state)))
    }

    /// The state from which to plan or decide. A reply must not describe its rules.
    pub fn whole_state(&self) -> &State {
        &self.read.view.state
    }

    /// The caller's present rights also limit which rules of the past they see.
    fn rule_view(&self) -> Option<RuleView> {
        RuleView::of(&self.caller.viewer, &self.caller.latest.state)
    }

    pub fn revision(&self) -> Revision {
        self.read.view.revision
    }

    pub fn staleness_ms(&self) -> u64 {
        self.read.staleness_ms()
    }

    /// The viewer whose rights filter the state. For a past revision this depends on the caller's
    /// current rights too.
    pub fn viewer(&self) -> Result<Viewer, Error> {
        if !self.is_past {
            return Ok(self.caller.viewer.clone());
        }
        past_viewer(&self.caller.viewer, &self.caller.latest.state, &self.read.view)
    }
}

/// A caller, and the latest view, which has its current rights.
pub struct Caller {
    pub viewer: Viewer,
    pub latest: Arc<PolicyView>,
}

impl Caller {
    /// Fails if the request names another organisation than the caller's own.
    pub fn ensure_own_org(&self, requested: Option<&OrgCode>) -> Result<(), Error> {
        match (requested, self.viewer.org()) {
            (Some(requested), Some(own)) if requested != own => {
                Err(Error::org_not_found(requested))
            }
            _ => Ok(()),
        }
    }

    /// The organisation that a request is about, if the caller may see it.
    pub fn resolve_org(&self, requested: Option<OrgCode>) -> Result<OrgCode, Error> {
        let org =
            requested.or_else(|| self.viewer.org().cloned()).ok_or_else(Error::org_required)?;
        if self.viewer.sees_org(org.as_str()) && self.latest.state.orgs.contains_key(&org) {
            Ok(org)
        } else {
            Err(Error::org_not_found(org))
        }
    }

    /// The organisation that a request is about, if the caller may see all of it.
    pub fn resolve_whole_org(&self, requested: Option<OrgCode>) -> Result<OrgCode, Error> {
        let org = self.resolve_org(requested)?;
        if self.viewer.reads_all(&self.latest.state, org.as_str()) {
            return Ok(org);
        }
        Err(Error::Forbidden(format!(
            "this request covers all of organisation `{org}`: only its owners, its auditors and \
             platform operators can make it"
        )))
    }
}

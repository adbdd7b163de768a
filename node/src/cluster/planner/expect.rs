//! Compares a change with the preview that its sender has seen (`--expect`).
//!
//! Computing an impact can take seconds, so it runs on the background pool with a copy of the tip.
//! Meanwhile the planner holds back the requests of that organisation, and no others. The result
//! counts only if nothing that it depends on has changed by the time the request is planned.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::codec::without_key;
use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::outcome::{Rejection, RejectionCode};
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_policy::stored::Delta;
use bailiwick_reads::preview::preview_digest;
use bailiwick_rpc::api::ApiError;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use super::Pending;

/// How a change compares with its preview.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The digests are equal, or the sender expects none.
    Matches,
    /// The change or its impact differs.
    Differs,
    /// The change would be rejected. Its sender should get that rejection instead of a conflict.
    Rejected,
}

/// The organisation whose objects a request reads and writes, or `None` for the whole cluster.
type Scope = Option<OrgCode>;

/// The comparisons in progress: at most one for each scope.
pub(super) struct Comparisons {
    pool: BackgroundPool,
    by_scope: BTreeMap<Scope, Comparison>,
    running: FuturesUnordered<BoxFuture<'static, (Scope, Result<Verdict, ApiError>)>>,
}

/// A request whose preview is being compared.
pub(super) struct Comparison {
    pub(super) pending: Pending,
    /// Whether the state that the comparison started from is outdated.
    pub(super) is_invalidated: bool,
    result: Option<Result<Verdict, ApiError>>,
}

impl Comparisons {
    pub(super) fn new(pool: BackgroundPool) -> Self {
        Self { pool, by_scope: BTreeMap::new(), running: FuturesUnordered::new() }
    }

    /// Whether a command must wait for a comparison. The cluster's own commands never wait.
    pub(super) fn holds_back(&self, tip: &State, envelope: &Envelope) -> bool {
        !self.by_scope.is_empty()
            && envelope.actor != Actor::System
            && (self.by_scope.contains_key(&None)
                || self.by_scope.contains_key(&scope_of(tip, envelope)))
    }

    /// Starts a comparison for a command that is not held back.
    pub(super) fn start(
        &mut self,
        tip: &State,
        pending: Pending,
        envelope: Arc<Envelope>,
        expected: Arc<str>,
    ) {
        let (scope, pool, state) = (scope_of(tip, &envelope), self.pool.clone(), tip.clone());
        let comparison = Comparison { pending, is_invalidated: false, result: None };
        self.by_scope.insert(scope.clone(), comparison);
        let compare = async move {
            let verdict = pool.run_blocking(move || compare_preview(&state, &envelope, &expected));
            (scope, verdict.await.map_err(ApiError::from))
        };
        self.running.push(compare.boxed());
    }

    /// Waits until a comparison finishes. Cancel safe.
    pub(super) async fn wait(&mut self) {
        let Some((scope, result)) = self.running.next().await else {
            return std::future::pending().await;
        };
        if let Some(comparison) = self.by_scope.get_mut(&scope) {
            comparison.result = Some(result);
        }
    }

    pub(super) fn has_finished(&self) -> bool {
        self.by_scope.values().any(|comparison| comparison.result.is_some())
    }

    /// Removes a finished comparison. Its request must be planned before any other.
    pub(super) fn take_finished(&mut self) -> Option<(Comparison, Result<Verdict, ApiError>)> {
        let finished = |_: &Scope, comparison: &mut Comparison| comparison.result.is_some();
        let (_, mut comparison) = self.by_scope.extract_if(.., finished).next()?;
        let result = comparison.result.take()?;
        Some((comparison, result))
    }

    /// Invalidates the comparisons that depend on any of these changes.
    pub(super) fn invalidate(&mut self, changes: &[Delta]) {
        for (scope, comparison) in &mut self.by_scope {
            comparison.is_invalidated |= changes.iter().any(|change| {
                scope.is_none()
                    || change.org() == scope.as_ref()
                    || matches!(change.id(), Some(ObjectId::Platform | ObjectId::Clock))
            });
        }
    }

    pub(super) fn invalidate_all(&mut self) {
        self.by_scope.values_mut().for_each(|comparison| comparison.is_invalidated = true);
    }
}

/// The actor's organisation comes first, so that nobody can hold back another one by naming it.
fn scope_of(state: &State, envelope: &Envelope) -> Scope {
    let own = match &envelope.actor {
        Actor::Credential(id) => state.credentials.get(id).and_then(|known| known.kind.org()),
        Actor::System => None,
    };
    own.cloned().or_else(|| without_key(&envelope.command).org().cloned())
}

/// Previews a command on a state, and compares the digest with the expected one.
pub fn compare_preview(state: &State, envelope: &Envelope, expected: &str) -> Verdict {
    let command = without_key(&envelope.command);
    let commands = std::slice::from_ref(&*command);
    let current = preview(state, &envelope.actor, commands, envelope.proposed_at, true);
    if current.rejected.is_some() {
        Verdict::Rejected
    } else if preview_digest(state, commands, &current) == expected {
        Verdict::Matches
    } else {
        Verdict::Differs
    }
}

/// The rejection of a change that differs from its preview.
pub fn preview_outdated() -> Rejection {
    Rejection::new(
        RejectionCode::Conflict,
        "the change or its impact differs from the preview: preview it again",
    )
}

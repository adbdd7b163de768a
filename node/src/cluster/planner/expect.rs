//! Compares a change with the preview that its sender has seen (`--expect`).
//!
//! Computing an impact can take seconds, so it runs on the background pool with a copy of the tip.
//! Meanwhile the planner holds back the requests of that organisation, so that they cannot keep a
//! confirmation from finishing. Revocations are never held back. If anything that a comparison
//! depends on changes before its request is planned, it is cancelled and starts again.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::codec::without_key;
use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId};
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::{Rejection, RejectionCode};
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_reads::preview::preview_digest;
use bailiwick_rpc::api::ApiError;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::Pending;
use super::progress::Stage;

/// For how long a comparison may keep starting again. Clients wait longer, so they get the cause.
pub(super) const RESTARTING_MAX: Duration = Duration::from_secs(5);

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

/// The comparisons in progress. A scope has at most one, apart from those of revocations.
pub(super) struct Comparisons {
    pool: BackgroundPool,
    active: Vec<Comparison>,
}

/// A request whose preview is being compared.
struct Comparison {
    scope: Scope,
    request_id: RequestId,
    pending: Pending,
    status: Status,
}

enum Status {
    /// Dropping the future cancels the work.
    Running(BoxFuture<'static, Result<Verdict, ApiError>>),
    Finished(Result<Verdict, ApiError>),
    /// The state that the comparison started from is outdated, or its caller has given up.
    Cancelled,
}

impl Comparisons {
    pub(super) fn new(pool: BackgroundPool) -> Self {
        Self { pool, active: Vec::new() }
    }

    /// Whether a command must wait for a comparison. The cluster's own commands never wait. A
    /// revocation waits only for an earlier copy of itself, so that a retry repeats no work.
    pub(super) fn holds_back(&self, tip: &State, envelope: &Envelope, is_revocation: bool) -> bool {
        if self.active.is_empty() || envelope.actor == Actor::System {
            return false;
        }

        let scope = scope_of(tip, envelope);
        let mut active = self.active.iter();
        if is_revocation {
            active.any(|other| other.scope == scope && other.request_id == envelope.request_id)
        } else {
            active.any(|other| other.scope.is_none() || other.scope == scope)
        }
    }

    /// Starts a comparison for a command that is not held back.
    pub(super) fn start(
        &mut self,
        tip: &State,
        pending: Pending,
        envelope: Arc<Envelope>,
        expected: Arc<str>,
        is_revocation: bool,
    ) {
        let scope = scope_of(tip, &envelope);
        let request_id = envelope.request_id;

        let pool = self.pool.clone();
        let state = tip.clone();
        let compare = move || compare_preview(&state, &envelope, &expected);
        let verdict = async move {
            pool.run_comparison(is_revocation, compare).await.map_err(ApiError::from)
        };

        pending.progress.start_comparison();
        let status = Status::Running(verdict.boxed());
        self.active.push(Comparison { scope, request_id, pending, status });
    }

    /// Waits until a running comparison ends. Cancel safe.
    pub(super) async fn wait(&mut self) {
        poll_fn(|cx| {
            let has_ended = self.active.iter_mut().any(|comparison| comparison.advance(cx));
            if has_ended { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    pub(super) fn has_ended(&self) -> bool {
        self.active.iter().any(Comparison::has_ended)
    }

    /// Removes a comparison that has ended, and returns its request. A request with a result must
    /// be planned before any other, and one without must be compared again.
    pub(super) fn take_ended(&mut self) -> Option<(Pending, Option<Result<Verdict, ApiError>>)> {
        let position = self.active.iter().position(Comparison::has_ended)?;
        let Comparison { pending, status, .. } = self.active.remove(position);
        match status {
            Status::Finished(result) => Some((pending, Some(result))),
            Status::Running(_) | Status::Cancelled => Some((pending, None)),
        }
    }

    /// Cancels the comparisons that depend on any of these changes.
    pub(super) fn invalidate(&mut self, changes: &[Delta]) {
        for comparison in &mut self.active {
            if changes.iter().any(|change| comparison.depends_on(change)) {
                comparison.invalidate();
            }
        }
    }

    /// Cancels all comparisons, because the tip has been replaced.
    pub(super) fn invalidate_all(&mut self) {
        for comparison in &mut self.active {
            comparison.pending.invalidations += 1;
            comparison.invalidate();
        }
    }
}

impl Comparison {
    /// Polls a running comparison, and returns whether this has ended it.
    fn advance(&mut self, cx: &mut Context<'_>) -> bool {
        let Status::Running(verdict) = &mut self.status else { return false };
        if self.pending.reply.poll_closed(cx).is_ready() {
            self.status = Status::Cancelled;
        } else if let Poll::Ready(result) = verdict.poll_unpin(cx) {
            self.status = Status::Finished(result);
        }
        self.has_ended()
    }

    fn has_ended(&self) -> bool {
        !matches!(self.status, Status::Running(_))
    }

    fn depends_on(&self, change: &Delta) -> bool {
        self.scope.is_none()
            || change.org() == self.scope.as_ref()
            || matches!(change.id(), Some(ObjectId::Platform | ObjectId::Clock))
    }

    fn invalidate(&mut self) {
        self.status = Status::Cancelled;
        self.pending.progress.set(Stage::Overtaken);
    }
}

/// Ends a confirmation that other changes keep overtaking.
#[derive(Default)]
pub(super) struct Restarts {
    first: Option<Instant>,
}

impl Restarts {
    /// Records that the comparison must start again. Fails if that has gone on for too long.
    pub(super) fn record(&mut self) -> Result<(), ApiError> {
        if self.first.get_or_insert_with(Instant::now).elapsed() < RESTARTING_MAX {
            return Ok(());
        }
        Err(ApiError::new(
            ApiError::UNAVAILABLE,
            "other changes, such as revocations, kept overtaking this one while it was compared \
             with its preview: retry with the same request ID when they have finished",
        ))
    }
}

/// The scope of a command. The actor's organisation takes precedence, so that nobody can hold back
/// another organisation by naming it.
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

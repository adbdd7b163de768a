//! Selects the view that may answer a request at its consistency level.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Reason, Subject};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::{ApiError, At, Receipt};
use futures::future::BoxFuture;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::Error;
use crate::freshness::{Freshness, millis_rounded_up};
use crate::stale::{StaleAnswers, StaleRefusal};

/// How long a request without a deadline waits for a revision, and the limit for a read barrier.
const READ_WAIT: Duration = Duration::from_secs(2);
/// Longest time that an `at_least` read waits for its revision. A shorter request deadline takes
/// precedence.
// limits.md: requests
const REVISION_WAIT_MAX: Duration = Duration::from_secs(30);
/// The part of a caller's deadline that is reserved for sending the response.
const RESPONSE_MARGIN: Duration = Duration::from_millis(100);
/// How long a read may still wait on a node that is shutting down. A read barrier in a healthy
/// cluster finishes in that time, so checks at every consistency level are still answered.
const SHUTDOWN_WAIT: Duration = Duration::from_millis(100);

/// A replicated copy of the policy.
pub trait StateSource: Send + Sync + 'static {
    /// The latest view. Must not block.
    fn view(&self) -> Arc<PolicyView>;

    /// How stale the latest view can be.
    fn freshness(&self) -> &Freshness;

    /// An upper bound for the age of the latest view, which unlike [`Self::freshness`] can be known
    /// from before a restart. Fails if this copy must not serve stale answers.
    fn last_known_age(&self) -> Result<Duration, StaleRefusal> {
        self.freshness().staleness().ok_or(StaleRefusal::AgeUnknown)
    }

    /// Whether the leader answers, but has never sent anything by itself. Confirming that a copy is
    /// current takes only outgoing connections, while changes arrive on incoming ones.
    fn is_unreachable(&self) -> bool {
        false
    }

    /// Why this copy must not be used at all, if it is known to be wrong.
    fn corruption(&self) -> Option<Arc<String>>;

    /// The time by which tokens are validated and previews are planned.
    fn now(&self) -> Tick;

    /// The earliest that the time can be, if [`Self::now`] includes a jump of the clock that may be
    /// an error. A request must then be permitted at both times.
    fn earliest_time(&self) -> Option<Tick> {
        None
    }

    /// Whether this copy suspends any user whom the cluster may permit.
    fn has_blocks(&self) -> bool {
        false
    }

    /// Whether this copy suspends a user, whatever the cluster's policy says.
    fn is_blocked(&self, _user: &str) -> bool {
        false
    }

    /// Waits until the view contains every change acknowledged before this call. Returns `None` if
    /// the leader cannot be reached.
    fn read_barrier(&self) -> BoxFuture<'_, Option<ReadView>>;

    /// Like [`Self::read_barrier`], for the changes acknowledged longer than `bound` before this
    /// call.
    fn confirm_within(&self, _bound: Duration) -> BoxFuture<'_, Option<ReadView>> {
        self.read_barrier()
    }

    /// Waits until the view has reached `revision`. Returns `false` if it never will.
    fn wait_for(&self, revision: Revision) -> BoxFuture<'_, bool>;

    /// The view at exactly `revision`, which this copy has already reached.
    fn view_at(&self, revision: Revision) -> BoxFuture<'_, Result<Arc<PolicyView>, ReadError>>;
}

/// A view and an upper bound for its staleness.
pub struct ReadView {
    /// The policy at one revision.
    pub view: Arc<PolicyView>,
    /// Every change acknowledged longer ago than this is in the view.
    pub staleness: Duration,
}

impl ReadView {
    /// The staleness as replies report it.
    pub fn staleness_ms(&self) -> u64 {
        millis_rounded_up(self.staleness)
    }
}

/// Why no view can answer a request.
#[derive(Debug)]
pub enum ReadError {
    /// The node cannot tell. A check reports this as its decision; other requests fail.
    Indeterminate(Reason),
    /// The request fails, also if it is a check.
    Failed(Error),
}

impl From<Error> for ReadError {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Failed(error) => error,
            ReadError::Indeterminate(Reason::Behind) => Self::Other(ApiError::new(
                ApiError::BEHIND,
                "this node has not reached the requested revision: retry, or use another node",
            )),
            ReadError::Indeterminate(Reason::Compacted) => Self::Other(ApiError::new(
                ApiError::COMPACTED,
                "the requested revision has been compacted: request a later one",
            )),
            ReadError::Indeterminate(reason) => Self::Unavailable(format!(
                "{reason}: this node's state is too stale, or the leader is unreachable"
            )),
        }
    }
}

/// Why a node does not serve checks.
#[derive(Debug, thiserror::Error)]
pub enum NotReady {
    /// The state is known to be wrong.
    #[error("{0}")]
    Corrupt(Arc<String>),
    /// The state exceeds the staleness bound.
    #[error(
        "the state is stale ({} ms old, the staleness bound is {} ms)",
        .staleness.as_millis(),
        .bound.as_millis()
    )]
    Stale { staleness: Duration, bound: Duration },
    /// No read barrier has succeeded since the process started.
    #[error("this node has not contacted a leader since it started")]
    NoLeader,
}

/// Reads a [`StateSource`] within a staleness bound.
#[derive(Clone)]
pub struct Reader {
    source: Arc<dyn StateSource>,
    bound: Duration,
    stale: Arc<StaleAnswers>,
    shutdown: CancellationToken,
}

impl Reader {
    /// Creates a reader whose reads fail if the view is staler than `bound`.
    pub fn new(source: Arc<dyn StateSource>, bound: Duration) -> Self {
        Self { source, bound, stale: Arc::default(), shutdown: CancellationToken::new() }
    }

    /// Lets [`Self::read_stale`] of this reader and its clones return views up to the given age.
    /// `None` disables it.
    pub fn set_stale_answers(&self, age_max: Option<Duration>) {
        self.stale.set_age_max(age_max);
    }

    /// Waits until [`Self::stale_after_ms`] has a value.
    pub async fn stale_answers_enabled(&self) {
        self.stale.enabled.cancelled().await;
    }

    /// Cuts short all current and future waits of this reader and its clones.
    pub fn begin_shutdown(&self) {
        self.shutdown.cancel();
    }

    /// Whether [`Self::begin_shutdown`] has been called.
    pub fn is_shutting_down(&self) -> bool {
        self.shutdown.is_cancelled()
    }

    /// Runs a wait. During a shutdown, fails with an error that sends the caller to another node.
    pub async fn until_shutdown<T>(&self, wait: impl Future<Output = T>) -> Result<T, Error> {
        let ended = async {
            self.shutdown.cancelled().await;
            tokio::time::sleep(SHUTDOWN_WAIT).await;
        };
        tokio::select! {
            biased;
            output = wait => Ok(output),
            () = ended => {
                Err(Error::Unavailable("this node is shutting down: use another node".to_owned()))
            }
        }
    }

    /// The latest view, however stale. While stale answers are served, it is the view that serves
    /// them, in which credentials expire.
    pub fn latest(&self) -> Arc<PolicyView> {
        self.stale_view().map_or_else(|| self.source.view(), |read| read.view)
    }

    /// The last known policy, with the time limits applied that have come due since. Its staleness
    /// always exceeds the bound, which is how replies are marked as stale.
    pub fn read_stale(&self) -> Result<ReadView, StaleRefusal> {
        let age_max = self.stale.age_max().ok_or(StaleRefusal::Disabled)?;
        if self.source.corruption().is_some() {
            return Err(StaleRefusal::Diverged);
        }

        let beyond_bound = self.bound.saturating_add(Duration::from_millis(1));
        let staleness = self.source.last_known_age()?.max(beyond_bound);
        if staleness > age_max {
            return Err(StaleRefusal::TooOld);
        }

        // The time is read first, because a view may withhold grants only up to its own time.
        let now = self.now();
        Ok(ReadView { view: self.stale.view_at(self.source.view(), now)?, staleness })
    }

    /// The view that answers checks, if the node is serving stale answers now.
    pub(crate) fn stale_view(&self) -> Option<ReadView> {
        if self.stale.age_max().is_none() || self.is_fresh() {
            return None;
        }
        self.read_stale().ok()
    }

    /// Whether checks are now answered from the last known policy.
    pub fn is_serving_stale(&self) -> bool {
        self.stale_view().is_some()
    }

    /// Frees the memory of the view that served stale answers.
    pub fn release_stale_view(&self) {
        self.stale.release();
    }

    /// The staleness in milliseconds above which a decision is a stale answer. `None` if this
    /// reader has never been allowed to serve any.
    pub fn stale_after_ms(&self) -> Option<u64> {
        self.stale.was_ever_enabled().then(|| millis_rounded_up(self.bound))
    }

    /// Whether a decision with this staleness is a stale answer.
    pub(crate) fn is_stale(&self, staleness_ms: u64) -> bool {
        self.stale_after_ms().is_some_and(|bound| staleness_ms > bound)
    }

    /// The time by which tokens are validated and previews are planned.
    pub fn now(&self) -> Tick {
        self.source.now()
    }

    /// See [`StateSource::earliest_time`].
    pub(crate) fn earliest_time(&self) -> Option<Tick> {
        self.source.earliest_time()
    }

    /// See [`StateSource::has_blocks`].
    pub(crate) fn has_blocks(&self) -> bool {
        self.source.has_blocks()
    }

    /// Whether a subject is a user who is blocked, and whom `org` already has as suspended.
    pub(crate) fn is_blocked(&self, org: &OrgState, subject: Subject<'_>) -> bool {
        let Subject::User(id) = subject else { return false };
        org.users.get(id).is_some_and(|user| !user.active) && self.source.is_blocked(id)
    }

    /// How stale the latest view can be, or `None` if that is unknown.
    pub fn staleness(&self) -> Option<Duration> {
        self.source.freshness().staleness()
    }

    /// Whether the latest view is known to be no staler than `bound`.
    pub fn is_fresh_within(&self, bound: Duration) -> bool {
        self.staleness().is_some_and(|staleness| staleness <= bound)
    }

    /// Whether the latest view is within the staleness bound.
    pub fn is_fresh(&self) -> bool {
        self.is_fresh_within(self.bound)
    }

    /// Whether this node has reached the leader, but the leader has not reached this node.
    pub fn is_unreachable(&self) -> bool {
        self.source.is_unreachable()
    }

    /// Succeeds if checks are answered within the staleness bound.
    pub fn readiness(&self) -> Result<(), NotReady> {
        if let Some(reason) = self.source.corruption() {
            return Err(NotReady::Corrupt(reason));
        }
        match self.staleness() {
            Some(staleness) if staleness <= self.bound => Ok(()),
            Some(staleness) => Err(NotReady::Stale { staleness, bound: self.bound }),
            None => Err(NotReady::NoLeader),
        }
    }

    /// Returns a view that satisfies `at`, waiting a default time for it.
    pub async fn read(&self, at: &At) -> Result<ReadView, ReadError> {
        self.read_within(at, READ_WAIT).await
    }

    /// Returns a view that satisfies `at`, or fails in time to respond before `deadline`.
    pub async fn read_before(&self, at: &At, deadline: Instant) -> Result<ReadView, ReadError> {
        self.read_within(at, time_left(deadline).min(REVISION_WAIT_MAX)).await
    }

    /// The revision of a receipt, provided that this incarnation of this cluster issued it.
    pub fn revision_of(&self, receipt: &Receipt) -> Result<Revision, ReadError> {
        let invalid = |reason: &str| Error::BadRequest(format!("receipt `{receipt}`: {reason}"));
        let (cluster, incarnation, revision) = receipt.parts().ok_or_else(|| {
            invalid("invalid format: expected CLUSTER.INCARNATION.REVISION, as returned by a write")
        })?;

        match &self.latest().state.cluster {
            Some(own) if *own.id != *cluster => Err(invalid("issued by another cluster").into()),
            Some(own) if own.incarnation != incarnation => {
                Err(invalid("issued before the cluster was restored").into())
            }
            Some(_) => Ok(revision),
            None => Err(ReadError::Indeterminate(Reason::StateUnavailable)),
        }
    }

    /// Returns a view that satisfies `at`. A state that is known to be wrong satisfies no level.
    async fn read_within(&self, at: &At, wait: Duration) -> Result<ReadView, ReadError> {
        if self.source.corruption().is_some() {
            return Err(ReadError::Indeterminate(Reason::StateUnavailable));
        }

        match at {
            At::Local => self.read_local(wait).await,
            At::MaxStaleness(ms) => self.read_recent(Duration::from_millis(*ms), wait).await,
            At::AtLeast(receipt) => {
                self.wait_for(self.revision_of(receipt)?, wait).await?;
                self.read_local(wait).await
            }
            At::Linearizable => self.read_barrier(wait, Reason::Unavailable).await,
            At::AtExactly(revision) => {
                self.wait_for(*revision, wait).await?;
                // An old revision never changes, but a partitioned node may not know that the
                // caller's credential has been revoked.
                let staleness = self.read_local(wait).await?.staleness;
                Ok(ReadView { view: self.source.view_at(*revision).await?, staleness })
            }
        }
    }

    /// Returns the latest view if it is fresh enough. If only a jump of the wall clock makes it
    /// look stale, asks the leader at once instead of failing.
    async fn read_local(&self, wait: Duration) -> Result<ReadView, ReadError> {
        match self.latest_within(self.bound) {
            Some(read) => Ok(read),
            None if self.source.freshness().is_in_doubt(self.bound) => {
                self.read_barrier(wait, Reason::StateUnavailable).await
            }
            None => Err(ReadError::Indeterminate(Reason::StateUnavailable)),
        }
    }

    /// Returns the latest view if it is within `bound`, and otherwise has it confirmed.
    async fn read_recent(&self, bound: Duration, wait: Duration) -> Result<ReadView, ReadError> {
        if let Some(read) = self.latest_within(bound) {
            return Ok(read);
        }

        let confirmation = self.source.confirm_within(bound.min(self.bound));
        let read = self.until_shutdown(timeout(wait.min(READ_WAIT), confirmation)).await?;
        read.ok().flatten().ok_or(ReadError::Indeterminate(Reason::StateUnavailable))
    }

    /// The latest view, if it is within both `bound` and this reader's own staleness bound.
    fn latest_within(&self, bound: Duration) -> Option<ReadView> {
        // The staleness is read first, so the view is at least as fresh as reported.
        let staleness = self.staleness()?;
        let is_usable = staleness <= bound.min(self.bound) && self.source.corruption().is_none();
        is_usable.then(|| ReadView { view: self.source.view(), staleness })
    }

    /// Waits for a read barrier. `failure` is the reason to report if it fails or times out.
    async fn read_barrier(&self, wait: Duration, failure: Reason) -> Result<ReadView, ReadError> {
        let barrier = timeout(wait.min(READ_WAIT), self.source.read_barrier());
        let read = self.until_shutdown(barrier).await?;
        read.ok().flatten().ok_or(ReadError::Indeterminate(failure))
    }

    async fn wait_for(&self, revision: Revision, wait: Duration) -> Result<(), ReadError> {
        match self.until_shutdown(timeout(wait, self.source.wait_for(revision))).await? {
            Ok(true) => Ok(()),
            Ok(false) | Err(_) => Err(ReadError::Indeterminate(Reason::Behind)),
        }
    }
}

/// How long a request can wait and still be answered before `deadline`.
pub(crate) fn time_left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now()).saturating_sub(RESPONSE_MARGIN)
}

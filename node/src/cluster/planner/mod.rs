//! The planner: the leader plans each request once, and the Raft log carries the resulting objects.
//!
//! The planner owns the *tip*: the applied state plus its own entries in flight. It plans all
//! waiting requests on the tip, and proposes them as one entry. Each entry names the entry that it
//! follows, and is void on every node if another one was applied last. So the planner need not
//! know who leads, and an outdated tip only costs another attempt.
//!
//! No request is answered before its entry is applied, not even with a rejection or the outcome of
//! a retry, because the answer may depend on an earlier entry that is never committed. The tip is
//! only in memory and readers never see it, so a crash loses nothing that a client has observed.

mod batch;
mod expect;
mod pipeline;
mod progress;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::admission::Permit;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::command::Envelope;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::plan::ClusterEvent;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_storage::Payload;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, oneshot};

pub use expect::preview_outdated;
#[cfg(test)]
pub use expect::{Verdict, compare_preview};
pub use progress::Unanswered;

use super::propose::Proposed;
use expect::Restarts;
use pipeline::Pipeline;
use progress::Progress;

/// What the planner needs from Raft.
pub trait Log: Send + 'static {
    /// The state that this node has applied.
    fn applied(&self) -> State;

    /// Hands an entry to Raft, behind all earlier ones. The returned future waits for its result.
    fn append(&self, payload: Payload) -> impl Future<Output = BoxFuture<'static, Appended>>;
}

/// What became of a log entry.
#[derive(Clone, Debug)]
pub enum Appended {
    /// The entry was applied. `costs` has the cost in bytes of each step, and `revision` is the
    /// revision after the last one.
    Applied { revision: Revision, costs: Vec<usize> },
    /// The entry was committed, but changed nothing, because it was planned on another state.
    Void,
    /// Raft did not append the entry, so it can never be applied.
    Refused,
    /// The entry may still be applied.
    Unknown(String),
}

/// Something to plan.
pub enum Request {
    /// A command, and the digest that its preview must still have. For an erasure, `redactor` has
    /// the user's values from the audit log. A revocation never waits for another command's
    /// comparison.
    Command {
        envelope: Arc<Envelope>,
        expect: Option<Arc<str>>,
        redactor: Option<Box<Redactor>>,
        is_revocation: bool,
    },
    /// An audit entry for a membership change.
    Event(ClusterEvent),
    /// Raises the cluster version. A new cluster does that without an audit entry.
    RaiseVersion { to: ClusterVersion, event: Option<ClusterEvent> },
}

/// A request whose caller is waiting.
struct Pending {
    request: Request,
    reply: oneshot::Sender<Proposed>,
    /// Held until Raft has finished with the request, even if the caller gives up.
    permit: Permit,
    progress: Progress,
    /// How often the tip was replaced while the request's preview was being compared.
    invalidations: u32,
    restarts: Restarts,
}

impl Pending {
    fn answer(self, proposed: Proposed) {
        drop(self.permit);
        drop(self.reply.send(proposed));
    }
}

/// The planner's queue. Clones share it.
#[derive(Clone)]
pub struct Planner(mpsc::UnboundedSender<Pending>);

impl Planner {
    /// Starts the planner on a thread of its own, because planning a large command takes longer
    /// than Raft's threads can spare. The returned future ends if the thread does, and dropping it
    /// stops the thread.
    pub fn start(
        log: impl Log,
        pool: BackgroundPool,
    ) -> std::io::Result<(Self, impl Future<Output = ()> + Send)> {
        let (planner, inbox) = Self::channel();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
        let (mut alive, ended) = oneshot::channel::<()>();

        std::thread::Builder::new().name("planner".to_owned()).spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    () = Pipeline::new(log, pool).run(inbox) => {}
                    () = alive.closed() => {}
                }
            });
        })?;

        Ok((planner, async move { ended.await.unwrap_or_default() }))
    }

    fn channel() -> (Self, mpsc::UnboundedReceiver<Pending>) {
        // Admission control bounds what organisations can enqueue. Operators have no quota.
        let (queue, inbox) = mpsc::unbounded_channel();
        (Self(queue), inbox)
    }

    /// Submits a request, and waits up to `wait` for its result, plus the time that a confirmation
    /// needs for its comparison. A request that times out or is cancelled before it is planned is
    /// skipped.
    pub async fn submit(
        &self,
        request: Request,
        wait: Duration,
        permit: Permit,
    ) -> Result<Proposed, Unanswered> {
        let is_confirmation = matches!(request, Request::Command { expect: Some(_), .. });
        let (reply, answer) = oneshot::channel();
        let progress = Progress::default();

        let pending = Pending {
            request,
            reply,
            permit,
            progress: progress.clone(),
            invalidations: 0,
            restarts: Restarts::default(),
        };
        self.0.send(pending).map_err(|_| Unanswered::Stopped)?;
        progress.wait_for_answer(answer, wait, is_confirmation).await
    }
}

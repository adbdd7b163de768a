//! Proposes entries to Raft as the leader.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::admission::Permit;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::plan::ClusterEvent;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::ApiError;
use bailiwick_storage::{Payload, Reply, Storage, Views};
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use openraft::errors::{ClientWriteError, Fatal};
use openraft::raft::WriteOption;
use tokio::time::Instant;

use super::consensus::{Consensus, Raft};
use super::divergence::Dispute;
use super::planner::{Appended, Log, Request, Unanswered};
use super::versions::raise::Unwritable;

/// A leader counts as having a quorum if one has acknowledged it within this time.
const QUORUM_SILENCE_MAX: Duration = Duration::from_secs(2);

/// What became of a proposal.
#[derive(Debug)]
pub enum Proposed {
    /// The entry was applied. `cost_bytes` is what it added to each node's audit log and index.
    Applied { outcome: Outcome, cost_bytes: usize },
    /// The change no longer has the impact that was previewed. Nothing was changed.
    PreviewOutdated,
    /// The leader could not plan the change, or not in time. Nothing was changed.
    Failed(ApiError),
    /// This node is not the leader. Nothing was changed, and the proposal can be repeated.
    NotLeader,
    /// The entry may have been appended, and may still be applied.
    Unknown(String),
}

impl Consensus {
    /// Hands a request to the planner, and waits up to `wait` until it is applied here. A
    /// confirmation gets further time for its comparison. `permit` is held until Raft has finished
    /// with the entry, which can be later.
    pub async fn plan(&self, request: Request, wait: Duration, permit: Permit) -> Proposed {
        let started = Instant::now();
        match self.wait_until_writable(wait).await {
            Ok(()) => self.submit(request, wait.saturating_sub(started.elapsed()), permit).await,
            Err(Unwritable::NotLeader) => Proposed::NotLeader,
            Err(Unwritable::Raising(error)) => Proposed::Failed(error),
        }
    }

    async fn submit(&self, request: Request, wait: Duration, permit: Permit) -> Proposed {
        let answer = self.planner.submit(request, wait, permit).await;
        answer.unwrap_or_else(|unanswered| self.unknown_outcome(unanswered, wait))
    }

    /// Explains why the outcome of a proposal is unknown.
    fn unknown_outcome(&self, unanswered: Unanswered, wait: Duration) -> Proposed {
        let is_deposed = self.leader().is_some_and(|(leader, _)| leader != self.id);
        let cause = match unanswered {
            Unanswered::Stopped => return Proposed::Unknown("Raft has stopped".to_owned()),
            Unanswered::Busy | Unanswered::NotApplied if is_deposed => {
                "leadership moved, and this node did not learn the outcome"
            }
            Unanswered::Busy | Unanswered::NotApplied if !self.has_quorum() => "no quorum",
            Unanswered::Busy => "the leader did not finish planning earlier changes",
            Unanswered::NotApplied => {
                "the leader has a quorum, but the nodes did not store and apply the change"
            }
        };

        let seconds = wait.as_secs_f64();
        Proposed::Unknown(format!(
            "{cause} within {seconds:.0} s: query the outcome by the request ID"
        ))
    }

    /// Whether a quorum has recently acknowledged this node as its leader.
    fn has_quorum(&self) -> bool {
        let metrics = self.metrics();
        // A sole voter receives no acknowledgements.
        if metrics.membership_config.membership().voter_ids().eq([self.id]) {
            return true;
        }

        let silence = metrics.last_quorum_acked.map(|acked| openraft::Instant::elapsed(&*acked));
        silence.is_some_and(|silence| silence <= QUORUM_SILENCE_MAX)
    }

    /// Proposes a command that the cluster itself issues, under a new request ID.
    pub async fn propose_internal(
        &self,
        command: Command,
        actor: Actor,
        reason: Option<&str>,
        at: Tick,
        wait: Duration,
    ) -> Proposed {
        let envelope = Envelope {
            request_id: new_request_id(at),
            actor,
            proposed_at: at,
            reads: Vec::new(),
            reason: reason.map(Arc::from),
            job: None,
            command,
        };

        let request = Request::Command {
            envelope: Arc::new(envelope),
            expect: None,
            redactor: None,
            is_revocation: false,
        };
        self.plan(request, wait, Permit::default()).await
    }

    /// Describes an operation on the cluster for the audit log, under a new request ID.
    pub fn event(actor: Actor, description: &str, reason: Option<&str>, at: Tick) -> ClusterEvent {
        ClusterEvent {
            request_id: new_request_id(at),
            actor,
            at,
            description: description.into(),
            reason: reason.map(Arc::from),
        }
    }

    /// Raises the cluster version. The caller ensures that every member supports it.
    pub async fn raise_version(
        &self,
        to: ClusterVersion,
        event: Option<ClusterEvent>,
        wait: Duration,
    ) -> Proposed {
        let current = self.views.load();
        if to <= current.state.cluster_version {
            let revision = current.revision;
            let outcome = Outcome::Committed { revision, changed: false, warnings: Vec::new() };
            return Proposed::Applied { outcome, cost_bytes: 0 };
        }

        self.submit(Request::RaiseVersion { to, event }, wait, Permit::default()).await
    }
}

/// A random request ID with a timestamp.
pub fn new_request_id(at: Tick) -> RequestId {
    RequestId(u128::from(rand::random::<u64>())).remade_at(at)
}

/// Raft's log, as the planner sees it.
pub(super) struct RaftLog {
    pub(super) raft: Raft,
    pub(super) views: Views,
    pub(super) storage: Arc<Storage>,
    pub(super) dispute: Dispute,
}

impl Log for RaftLog {
    fn applied(&self) -> State {
        self.views.load().state.clone()
    }

    async fn append(&self, payload: Payload) -> BoxFuture<'static, Appended> {
        // Nothing is derived from a state that is in doubt, not even a tick or a scheduled change.
        // The planner has a thread of its own, which may block.
        if self.dispute.load().is_some() || self.storage.verify_planned(&payload).is_err() {
            return std::future::ready(Appended::Refused).boxed();
        }

        let results = self.raft.client_write_many([payload], WriteOption::default()).await;
        async move {
            let written = match results {
                Ok(mut results) => results.next().await.unwrap_or(Err(Fatal::Stopped)),
                Err(fatal) => Err(fatal),
            };

            match written {
                Ok(Ok(written)) => match written.response {
                    Reply::Effects { revision, costs } => Appended::Applied { revision, costs },
                    Reply::Void { .. } => Appended::Void,
                    other => Appended::Unknown(format!("unexpected reply {other:?}")),
                },
                // Raft refused the entry before appending it, so it is in no node's log.
                Ok(Err(ClientWriteError::ForwardToLeader(_))) => Appended::Refused,
                // The entry may be in another node's log, from which a later leader can commit it.
                Ok(Err(error)) => Appended::Unknown(error.to_string()),
                Err(fatal) => Appended::Unknown(fatal.to_string()),
            }
        }
        .boxed()
    }
}

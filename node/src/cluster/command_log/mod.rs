//! The write path of cluster version 1, where the log holds commands and every node plans them.
//! It writes exactly what release 4a0de200 reads. Later cluster versions use `planner` instead.

mod queue;

use std::sync::Arc;
use std::time::Instant;

use bailiwick_pdp::Error;
use bailiwick_policy::command::Envelope;
use bailiwick_policy::execute::execute;
use bailiwick_policy::outcome::{Outcome, Rejection};
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::limits::DEADLINE_MAX;
use bailiwick_storage::{Payload, Reply, decode_envelope, encode_envelope};
use futures::{StreamExt, TryFutureExt};
use openraft::raft::WriteOption;
use tokio::time::timeout;

use super::Write;
use super::consensus::Raft;
use super::planner::{Verdict, compare_with_applied};
use super::propose::{EntryResult, Proposed};
use super::writer::{SMALL_COMMAND_BYTES, Writer, ensure_size};

/// The queue of encoded commands.
pub(super) type CommandQueue = queue::Proposals<Payload, Proposed>;

/// Creates the queue, and the future that submits its commands to Raft.
pub(super) fn start(raft: Raft) -> (CommandQueue, impl Future<Output = ()> + Send) {
    CommandQueue::new(move |payloads: Vec<Payload>| {
        let raft = raft.clone();
        async move { raft.client_write_many(payloads, WriteOption::default()).await }
            .try_flatten_stream()
            .map(|written| to_proposed(EntryResult::new(written)))
            .boxed()
    })
}

fn to_proposed(result: EntryResult) -> Proposed {
    match result {
        EntryResult::Applied(Reply::Applied { outcome, cost_bytes, .. }) => {
            Proposed::Applied { outcome, cost_bytes }
        }
        // A command that follows the upgrade to version 2 is void, and can be proposed again.
        EntryResult::Applied(Reply::Void { .. }) | EntryResult::NotAppended => Proposed::NotLeader,
        EntryResult::Applied(other) => Proposed::Unknown(format!("unexpected reply {other:?}")),
        EntryResult::Unknown(reason) => Proposed::Unknown(reason),
    }
}

impl Writer {
    /// Logs a client's command, unless the applied state already shows that it cannot succeed.
    pub(super) async fn log_command(
        &self,
        mut write: Write<'_>,
        envelope: Arc<Envelope>,
        bytes_max: usize,
        is_revocation: bool,
    ) -> Result<Proposed, ApiError> {
        if let Some(expected) = write.request.expect.clone() {
            let started = Instant::now();
            if self.differs_from_preview(envelope.clone(), expected, is_revocation).await? {
                return Ok(Proposed::PreviewOutdated);
            }
            // The comparison has a time limit of its own.
            write.deadline += started.elapsed();
        }

        let encoding = envelope.clone();
        let payload = self.run_sized(write.size, move || encode(&encoding, bytes_max)).await??;

        // This rejection is not logged, so no outcome is recorded and a retry is evaluated again.
        if write.is_from_org
            && payload.len() > SMALL_COMMAND_BYTES
            && let Some(rejection) = self.dry_run(envelope).await?
        {
            let outcome = Outcome::Rejected(rejection);
            return Ok(Proposed::Applied { outcome, cost_bytes: payload.len() });
        }

        Ok(self.consensus.log_command(payload, write.time_left()?, write.permit).await)
    }

    /// Compares a command with its preview on the applied state, which lacks the changes in flight.
    async fn differs_from_preview(
        &self,
        envelope: Arc<Envelope>,
        expected: String,
        is_revocation: bool,
    ) -> Result<bool, ApiError> {
        let applied = || self.reader.latest().state.clone();
        let compare =
            compare_with_applied(&self.pool, applied, &envelope, &expected, is_revocation);

        match timeout(DEADLINE_MAX, compare).await {
            Ok(verdict) => Ok(verdict? == Verdict::Differs),
            Err(_) => Err(ApiError::new(
                ApiError::UNAVAILABLE,
                format!(
                    "after {} s, the change was still being compared with its preview: retry with \
                     the same request ID",
                    DEADLINE_MAX.as_secs()
                ),
            )),
        }
    }

    /// Executes a large command on a copy of the state, so that not every node has to read it only
    /// to reject it. Returns the rejection, unless the request has been answered before.
    async fn dry_run(&self, envelope: Arc<Envelope>) -> Result<Option<Rejection>, Error> {
        let view = self.reader.read(&At::Linearizable).await?.view;
        self.pool
            .run_for_write(move || {
                let executed = execute(&mut view.state.clone(), &envelope);
                match executed.outcome {
                    Outcome::Rejected(rejection) if !executed.repeated => Some(rejection),
                    Outcome::Rejected(_) | Outcome::Committed { .. } => None,
                }
            })
            .await
    }
}

/// Encodes a command, unless it would block replication because no frame holds it, or stop every
/// node because it cannot be decoded.
fn encode(envelope: &Envelope, bytes_max: usize) -> Result<Payload, ApiError> {
    let payload = encode_envelope(envelope);
    ensure_size(payload.len(), bytes_max)?;

    match decode_envelope(&payload) {
        Ok(_) => Ok(payload),
        Err(fault) => Err(ApiError::new(
            ApiError::BAD_REQUEST,
            format!("the change cannot be stored: {fault}"),
        )),
    }
}

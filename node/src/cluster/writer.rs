//! Turns an admitted change into a log entry on the leader, or forwards it to the leader.
//!
//! What a crash of the leader means for a change depends on how far the change has come:
//!
//! 1. Until Raft appends its entry, the change exists only in memory, and is lost.
//! 2. Until a quorum has synced the entry, the next leader may either commit or discard it.
//! 3. Once the entry is committed, every later leader has it. Only then is it applied and answered.
//!
//! A client that gets no answer cannot tell these cases apart, and retries with the same request
//! ID. Applying the entry records its outcome under that ID, so the change is not applied twice.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::mutation::{Mutation, Urgency};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, SubmitReply, SubmitRequest, decode_command};
use bailiwick_rpc::limits::FRAME_BYTES_MAX;
use bailiwick_rpc::peer::ForwardRequest;
use bailiwick_storage::{AuditReader, Room, encode_envelope};

use super::audit_transfer::AuditTransfer;
use super::clock::Clock;
use super::consensus::Consensus;
use super::disk_space::DiskSpaceMonitor;
use super::peers::Purpose;
use super::planner::{Request, preview_outdated};
use super::propose::Proposed;
use super::versions::raise::Unwritable;
use super::watchdog::DiskWatch;
use super::{Write, WriteResult, erasure, wire};

/// The largest command: a frame between nodes, less the fields that travel with it.
const COMMAND_BYTES_MAX: usize = FRAME_BYTES_MAX - 64 * 1024;
/// Maximum size of one change made with an organisation's credential. An undo is exempt.
///
/// Twice an import batch. All later changes wait while a large one is planned, but an undo cannot
/// be split.
// limits.md: requests
const ORG_COMMAND_BYTES_MAX: usize = 2 * 1024 * 1024;
/// A larger command counts as growth on a full disk.
const SMALL_COMMAND_BYTES: usize = 64 * 1024;
/// A command up to this size is decoded and encoded in place, in less than a millisecond.
const INLINE_COMMAND_BYTES: usize = 4 * 1024;
/// How often a node that has forwarded a change checks whether the leader is still the same.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The write path of this node.
pub struct Writer {
    pub consensus: Consensus,
    pub reader: Reader,
    pub clock: Arc<Clock>,
    pub disk_watch: Arc<DiskWatch>,
    pub disk_space: Arc<DiskSpaceMonitor>,
    pub audit: AuditReader,
    pub audit_transfer: Arc<AuditTransfer>,
    pub pool: BackgroundPool,
}

impl Writer {
    /// Proposes a change as the leader, and waits until this node has applied it. Also returns the
    /// bytes that it cost. After an error, nothing was changed.
    ///
    /// A committed outcome means that a quorum and this node have synced the entry. The new state
    /// may not be on disk yet: after a crash, it is rebuilt from the log.
    pub async fn propose(&self, write: Write<'_>) -> Result<(WriteResult, usize), ApiError> {
        if let Some(time) = self.disk_watch.stall_duration() {
            return Err(retry_later(&format!(
                "the disk of node {} has not responded for {} s, and leadership is moving",
                self.consensus.id,
                time.as_secs()
            )));
        }

        // The preparation reads the state, and that of an erasure depends on the cluster version.
        match self.consensus.wait_until_writable(write.time_left()?).await {
            Ok(()) => {}
            Err(Unwritable::NotLeader) => return Ok((WriteResult::NotLeader, 0)),
            Err(Unwritable::Raising(error)) => return Err(error),
        }

        let (mut envelope, summary) = self.prepare(&write).await?;
        let Summary { name: command, is_undo, is_revocation, small_mutation, .. } = summary;
        let redactor = match small_mutation {
            Some(mutation) => self.prepare_erasure(&mut envelope, &mutation).await?,
            None => None,
        };

        let envelope = Arc::new(envelope);
        let size = write.size;
        let bytes_max =
            if write.is_from_org && !is_undo { ORG_COMMAND_BYTES_MAX } else { COMMAND_BYTES_MAX };

        let replicating = self.replicate(write, envelope, redactor, bytes_max, is_revocation);
        let proposed = tokio::select! {
            proposed = replicating => proposed?,
            // The followers may have synced the entry, and can commit it without this disk.
            () = self.disk_watch.wait_for_stall() => Proposed::Unknown(
                "the leader's disk is not responding: query the outcome by the request ID"
                    .to_owned(),
            ),
        };

        self.write_result(proposed, command, size).await
    }

    /// Returns the result of a proposed change of `size` bytes, and the bytes to charge for it.
    async fn write_result(
        &self,
        proposed: Proposed,
        command: &'static str,
        size: usize,
    ) -> Result<(WriteResult, usize), ApiError> {
        Ok(match proposed {
            Proposed::Applied { outcome, cost_bytes } => {
                (WriteResult::Done { command, outcome }, cost_bytes.max(size))
            }
            Proposed::PreviewOutdated => {
                (WriteResult::Done { command, outcome: Outcome::Rejected(preview_outdated()) }, 0)
            }
            Proposed::Failed(error) => return Err(error),
            Proposed::NotLeader => {
                self.consensus.wait_for_step_down().await;
                (WriteResult::NotLeader, 0)
            }
            Proposed::Unknown(reason) => (WriteResult::Unknown(reason), size),
        })
    }

    /// Sends a change to the leader, once. An error means that nothing was proposed.
    pub async fn forward(
        &self,
        leader: u64,
        credential: &CredentialId,
        request: &SubmitRequest,
        wait: Duration,
    ) -> Result<SubmitReply, ApiError> {
        let node = self.consensus.member(leader).ok_or_else(|| retry_later("leadership moved"))?;
        let request = wire::encode(request)
            .map_err(|error| ApiError::new(ApiError::BAD_REQUEST, error.to_string()))?;
        let forward = ForwardRequest { credential: credential.to_string(), request };

        let call = self.consensus.peers.call(
            (leader, &node.peer),
            Purpose::Ask,
            wait,
            |client, ctx| async move { client.forward(ctx, forward).await },
        );

        // Once the request is sent, the leader may commit it even if either node then crashes.
        let unknown = |message| Ok(SubmitReply::Unknown { message });
        let called = tokio::select! {
            called = call => called,
            () = self.wait_for_other_leader(leader) => {
                return unknown(format!("node {leader} lost its leadership without answering"));
            }
        };

        // A failure is an error only if the leader has certainly proposed nothing.
        match called {
            Ok(Ok(reply)) => {
                wire::decode(&reply).unwrap_or_else(|error| unknown(error.to_string()))
            }
            Ok(Err(fault)) if fault.code.nothing_proposed() => {
                Err(retry_later(&format!("node {leader} did not accept the change: {fault}")))
            }
            Ok(Err(fault)) => unknown(fault.to_string()),
            Err(error) if error.nothing_proposed() => {
                Err(retry_later(&format!("the leader (node {leader}) is unreachable: {error}")))
            }
            Err(error) => {
                unknown(format!("forwarding the change to node {leader} failed: {error}"))
            }
        }
    }

    /// Waits until a node is no longer the leader. A forwarded confirmation would otherwise wait a
    /// minute for a leader that hangs.
    async fn wait_for_other_leader(&self, leader: u64) {
        loop {
            tokio::time::sleep(LEADER_CHECK_INTERVAL).await;
            if self.consensus.leader().is_none_or(|(current, _)| current != leader) {
                return;
            }
        }
    }

    /// Decodes the command, checks that the disks have room for it, and gives it a timestamp.
    async fn prepare(&self, write: &Write<'_>) -> Result<(Envelope, Summary), ApiError> {
        let SubmitRequest { request_id, command, reads, reason, job, expect: _ } = write.request;
        let bytes = command.clone();
        let size = write.size;
        let view = self.reader.latest();
        let decode = move || {
            decode_command(&bytes)
                .map(|command| (Summary::new(&command, size, &view.state), command))
        };
        let (summary, command) = self.run_sized(size, decode).await??;

        // A retry of an applied change gets the recorded outcome, whatever has happened since.
        let view = self.reader.latest();
        if !view.state.requests.contains_key(request_id) {
            self.ensure_disk_space(summary.urgency, size)?;
        }

        let proposed_at = self
            .clock
            .timestamp()
            .await
            .ok_or_else(|| retry_later("cannot read the clocks of a quorum"))?;
        let envelope = Envelope {
            request_id: *request_id,
            actor: Actor::Credential(write.credential.clone()),
            proposed_at,
            reads: reads.clone(),
            reason: reason.as_deref().map(Arc::from),
            job: *job,
            command,
        };
        Ok((envelope, summary))
    }

    /// If the command is about an erasure, returns a redactor that knows the user's earlier values.
    /// It also redacts the reason, because the erasure's own entry stays intact.
    async fn prepare_erasure(
        &self,
        envelope: &mut Envelope,
        mutation: &Mutation,
    ) -> Result<Option<Box<Redactor>>, ApiError> {
        let view = self.reader.latest();
        let Some(redactor) = erasure::redactor_for(&view.state, &envelope.actor, mutation) else {
            return Ok(None);
        };

        // Each node learns the user's earlier names from the entries that it has.
        self.audit_transfer.ensure_complete().await?;
        let audit = self.audit.clone();
        let learn = move || erasure::learn_earlier_values(&audit, &view.state, redactor);
        let learned = self.pool.run_blocking(learn).await?;
        let redactor = learned.map_err(|fault| retry_later(&fault.to_string()))?;

        if let Some(reason) = &mut envelope.reason {
            redactor.text(reason);
        }
        Ok(Some(Box::new(redactor)))
    }

    /// Enforces the size limit, and hands the command to the planner.
    async fn replicate(
        &self,
        write: Write<'_>,
        envelope: Arc<Envelope>,
        redactor: Option<Box<Redactor>>,
        bytes_max: usize,
        is_revocation: bool,
    ) -> Result<Proposed, ApiError> {
        if write.size > SMALL_COMMAND_BYTES {
            // The limit applies to the usual encoding. A client can send a far more compact one.
            let measured = envelope.clone();
            let bytes = self.pool.run_for_write(move || encode_envelope(&measured).len()).await?;
            ensure_size(bytes, bytes_max)?;
        }

        let expect = write.request.expect.as_deref().map(Arc::from);
        let request = Request::Command { envelope, expect, redactor, is_revocation };
        Ok(self.consensus.plan(request, write.time_left()?, write.permit).await)
    }

    /// As a voter's disk fills up, only small changes are accepted, and then only urgent ones.
    fn ensure_disk_space(&self, urgency: Urgency, size: usize) -> Result<(), ApiError> {
        let needed = match urgency {
            Urgency::Urgent => Room::Urgent,
            Urgency::Ordinary if size <= SMALL_COMMAND_BYTES => Room::Small,
            Urgency::Ordinary | Urgency::Growth => Room::Growth,
        };
        match self.disk_space.blocking_voter(needed) {
            Some((node, (_, free))) => Err(ApiError::new(
                ApiError::DISK_FULL,
                format!(
                    "not enough disk space (only {free} free on node {node}): free some space, \
                     enlarge the disk, or stop that node if the others form a quorum"
                ),
            )),
            None => Ok(()),
        }
    }

    /// Runs work that is proportional to `bytes`: in place if that is small, else on the pool.
    async fn run_sized<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        if bytes <= INLINE_COMMAND_BYTES { Ok(work()) } else { self.pool.run_for_write(work).await }
    }
}

/// What the writer needs to know about a command. Computing it reads the whole command, which for a
/// large one must not happen on a thread that serves checks.
struct Summary {
    name: &'static str,
    urgency: Urgency,
    is_undo: bool,
    is_revocation: bool,
    /// The mutation, if it is small enough to be about an erasure.
    small_mutation: Option<Mutation>,
}

impl Summary {
    fn new(command: &Command, size: usize, state: &State) -> Self {
        let mutation = Mutation::from(command);
        Self {
            name: mutation.operation().name,
            urgency: state.urgency(&mutation),
            is_undo: matches!(mutation.without_proposal(), Mutation::Revert { .. }),
            is_revocation: state.is_revocation(&mutation),
            small_mutation: (size <= SMALL_COMMAND_BYTES).then_some(mutation),
        }
    }
}

impl Write<'_> {
    /// The time until the deadline. Fails if there is none, before anything is proposed.
    fn time_left(&self) -> Result<Duration, ApiError> {
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() { Err(retry_later("this node is overloaded")) } else { Ok(left) }
    }
}

/// Rejects a command that exceeds its size limit.
fn ensure_size(bytes: usize, bytes_max: usize) -> Result<(), ApiError> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let message = format!(
        "the change is too large ({bytes} bytes, the limit is {bytes_max}): split it into smaller \
         changes"
    );
    Err(ApiError::new(ApiError::BAD_REQUEST, message))
}

fn retry_later(reason: &str) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: retry with the same request ID"))
}

//! Turns an admitted change into a log entry on the leader, or forwards it to the leader.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::outcome::{Outcome, Rejection};
use bailiwick_policy::preview::{Preview, effective_command, preview};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, At, SubmitReply, SubmitRequest, decode_command};
use bailiwick_rpc::limits::FRAME_BYTES_MAX;
use bailiwick_rpc::peer::ForwardRequest;
use bailiwick_storage::{Payload, Room, decode_envelope, encode_envelope};
use sha2::{Digest, Sha256};

use super::clock::Clock;
use super::consensus::{Consensus, Proposed};
use super::disk_space::DiskSpaceMonitor;
use super::peers::Purpose;
use super::watchdog::DiskWatch;
use super::{Write, WriteResult, wire};

/// The largest entry: a frame between nodes, less the fields that travel with the entry.
const ENTRY_BYTES_MAX: usize = FRAME_BYTES_MAX - 64 * 1024;
/// The largest entry from an organisation: twice an import batch. All later entries wait while the
/// nodes read a large one. An undo is exempt, because it cannot be split.
const ORG_ENTRY_BYTES_MAX: usize = 2 * 1024 * 1024;
/// A larger command counts as growth on a full disk, and is validated before it enters the log.
const SMALL_COMMAND_BYTES: usize = 64 * 1024;
/// A command up to this size is decoded and encoded in place, in less than a millisecond.
const INLINE_COMMAND_BYTES: usize = 4 * 1024;

/// The write path of this node.
pub struct Writer {
    pub consensus: Consensus,
    pub reader: Reader,
    pub clock: Arc<Clock>,
    pub disk_watch: Arc<DiskWatch>,
    pub disk_space: Arc<DiskSpaceMonitor>,
    pub pool: BackgroundPool,
}

impl Writer {
    /// Proposes a change as the leader. Also returns the bytes that it cost.
    pub async fn propose(&self, write: Write<'_>) -> Result<(WriteResult, usize), ApiError> {
        if let Some(time) = self.disk_watch.stall_duration() {
            return Err(retry_later(&format!(
                "the disk of node {} has not responded for {} s, and leadership is moving",
                self.consensus.id,
                time.as_secs()
            )));
        }
        let Some(command) = self.prepare(&write).await? else {
            return Ok((WriteResult::PreviewOutdated, 0));
        };
        let name = command.name();
        let payload = self.encode(&write, command).await?;
        let logged = payload.len();
        if write.is_from_org
            && logged > SMALL_COMMAND_BYTES
            && let Some(rejection) = self.dry_run(payload.clone()).await?
        {
            return Ok((
                WriteResult::Done { command: name, outcome: Outcome::Rejected(rejection) },
                logged,
            ));
        }
        let wait = write.deadline.saturating_duration_since(Instant::now());
        if wait.is_zero() {
            return Err(retry_later("this node is overloaded"));
        }
        let proposed = tokio::select! {
            proposed = self.consensus.propose(payload, wait, write.permit) => proposed,
            // The other nodes may still apply the entry.
            () = self.disk_watch.wait_for_stall() => Proposed::Unknown(
                "the leader's disk is not responding: query the outcome by the request ID"
                    .to_owned(),
            ),
        };
        Ok(match proposed {
            Proposed::Applied { outcome, cost_bytes } => {
                (WriteResult::Done { command: name, outcome }, cost_bytes.max(logged))
            }
            Proposed::NotLeader => {
                self.consensus.wait_for_step_down().await;
                (WriteResult::NotLeader, 0)
            }
            Proposed::Unknown(reason) => (WriteResult::Unknown(reason), logged),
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
        let unknown = |message| Ok(SubmitReply::Unknown { message });
        match call.await {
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

    /// Decodes the command and checks its preconditions. Returns `None` if its preview is outdated.
    async fn prepare(&self, write: &Write<'_>) -> Result<Option<Command>, ApiError> {
        let bytes = write.request.command.clone();
        let command = self.run_sized(write.size, move || decode_command(&bytes)).await??;
        let view = self.reader.latest();
        // A retry of an applied change gets the recorded outcome, whatever has happened since.
        if view.state.requests.contains_key(&write.request.request_id) {
            return Ok(Some(command));
        }
        self.ensure_disk_space(&command, write.size)?;
        let Some(expected) = write.request.expect.clone() else { return Ok(Some(command)) };
        let (actor, now) = (Actor::Credential(write.credential.clone()), self.clock.now());
        let compare = move || {
            let commands = std::slice::from_ref(&command);
            let current = preview(&view.state, &actor, commands, now, true);
            // A rejected command is logged anyway, so that its sender gets the real reason.
            let matches = current.rejected.is_some()
                || preview_digest(&view.state, commands, &current) == expected;
            matches.then_some(command)
        };
        Ok(self.pool.run_blocking(compare).await?)
    }

    async fn encode(&self, write: &Write<'_>, command: Command) -> Result<Payload, ApiError> {
        let proposed_at = self
            .clock
            .timestamp()
            .await
            .ok_or_else(|| retry_later("cannot read the clocks of a quorum"))?;
        let bytes_max = if write.is_from_org && !is_undo(&command) {
            ORG_ENTRY_BYTES_MAX
        } else {
            ENTRY_BYTES_MAX
        };
        let envelope = Envelope {
            request_id: write.request.request_id,
            actor: Actor::Credential(write.credential.clone()),
            proposed_at,
            reads: write.request.reads.clone(),
            reason: write.request.reason.as_deref().map(Arc::from),
            job: write.request.job,
            command,
        };
        self.run_sized(write.size, move || validate_entry(encode_envelope(&envelope), bytes_max))
            .await?
    }

    /// Executes a large entry on a copy of the state, so that not every node has to read it only to
    /// reject it. Returns the rejection, unless the request has been answered before.
    async fn dry_run(&self, payload: Payload) -> Result<Option<Rejection>, Error> {
        let view = self.reader.read(&At::Linearizable).await?.view;
        self.pool
            .run_for_write(move || {
                let executed = execute(&mut view.state.clone(), &decode_envelope(&payload).ok()?);
                match executed.outcome {
                    Outcome::Rejected(rejection) if !executed.repeated => Some(rejection),
                    Outcome::Rejected(_) | Outcome::Committed { .. } => None,
                }
            })
            .await
    }

    /// As a voter's disk fills up, only small changes are accepted, then only urgent ones, then
    /// none.
    fn ensure_disk_space(&self, command: &Command, size: usize) -> Result<(), ApiError> {
        let needed = if command.is_urgent() {
            Room::Urgent
        } else if command.adds_objects() || size > SMALL_COMMAND_BYTES {
            Room::Growth
        } else {
            Room::Small
        };
        match self.disk_space.fullest_voter() {
            Some((node, (room, free))) if room < needed => Err(ApiError::new(
                ApiError::DISK_FULL,
                format!(
                    "not enough disk space (only {free} free on node {node}): free some space or \
                     enlarge the disk"
                ),
            )),
            Some(_) | None => Ok(()),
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

/// The digest of some commands and their whole impact, including what the examples omit. A change
/// has the same digest whether it is applied, proposed or approved.
pub fn preview_digest(state: &State, commands: &[Command], preview: &Preview) -> String {
    let commands: Vec<_> =
        commands.iter().map(|command| effective_command(state, command)).collect();
    // Encoding plain data cannot fail. If it did, the empty digest would conflict rather than
    // match.
    let Ok(bytes) = rmp_serde::to_vec_named(&(commands, &preview.impact)) else {
        return String::new();
    };
    hex::encode(Sha256::new().chain_update(bytes).chain_update(preview.impact.omitted).finalize())
}

/// Rejects an entry that would block replication because no frame holds it, or that would stop
/// every node because it cannot be decoded.
fn validate_entry(payload: Payload, bytes_max: usize) -> Result<Payload, ApiError> {
    let bytes = payload.bytes().len();
    let message = if bytes > bytes_max {
        format!(
            "the change is too large ({bytes} bytes in the Raft log, the limit is {bytes_max}): \
             split it into smaller changes"
        )
    } else if let Err(fault) = decode_envelope(&payload) {
        format!("the change cannot be stored: {fault}")
    } else {
        return Ok(payload);
    };
    Err(ApiError::new(ApiError::BAD_REQUEST, message))
}

fn is_undo(command: &Command) -> bool {
    match command {
        Command::Propose { command, .. } => is_undo(command),
        command => matches!(command, Command::Revert { .. }),
    }
}

fn retry_later(reason: &str) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: retry with the same request ID"))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::impact::Impact;

    use super::*;

    #[test]
    fn the_digest_covers_what_the_examples_omit() {
        let digest = |omitted| {
            let impact = Impact { omitted, ..Impact::default() };
            preview_digest(&State::default(), &[], &Preview { impact, ..Preview::default() })
        };
        assert_ne!(digest([0; 32]), digest([1; 32]));
    }

    #[test]
    fn the_digest_covers_the_command_but_not_whether_it_is_proposed() {
        let org = || "acme".parse().unwrap();
        let rename = |name: &str| Command::EditOrg { org: org(), name: name.parse().unwrap() };
        let digest = |command| preview_digest(&State::default(), &[command], &Preview::default());
        assert_ne!(digest(rename("Acme")), digest(rename("Acme Ltd")));
        let proposed =
            Command::Propose { org: org(), command: Box::new(rename("Acme")), lasts_ms: None };
        assert_eq!(digest(proposed), digest(rename("Acme")));
    }
}

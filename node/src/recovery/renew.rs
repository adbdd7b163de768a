//! Starts a new incarnation of a cluster on one stopped node. Two entries are appended to the
//! node's log: the new membership and the new incarnation. Both are applied, and the log is then
//! replaced by a snapshot, so other nodes only ever receive the new membership.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;
use bailiwick_policy::version::WRITABLE_MIN;
use bailiwick_storage::{
    Entry, EntryPayload, LeaderId, LogId, LogStore, Membership, Opened, PeerNode, TypeConfig, Vote,
    offline,
};
use openraft::StorageHelper;
use openraft::storage::{
    RaftLogReader, RaftLogStorage, RaftLogStorageExt, RaftSnapshotBuilder, RaftStateMachine,
};

use crate::error::{BoxError, root_cause};

/// The parameters of a new incarnation.
pub struct Renewal {
    /// The ID of this node.
    pub node: u64,
    /// The voters of the new cluster.
    pub voters: BTreeMap<u64, PeerNode>,
    /// Node IDs that must never be used again.
    pub retired: Vec<u64>,
    /// An operator credential to add to the existing ones.
    pub operator: Option<Secret>,
    /// The reason to record in the audit log.
    pub reason: String,
}

/// Starts the new incarnation. Log entries that are not known to be committed are kept, because
/// they may have been acknowledged.
pub async fn renew(opened: &mut Opened, renewal: Renewal) -> Result<(), BoxError> {
    let Renewal { node, voters, retired, operator, reason } = renewal;

    // Vote for this node in a new term, as a candidate would. After a crash here, the node is still
    // a member of the old cluster, and only its term has changed.
    let last = last_log_id(opened).await?;
    let term = next_term(opened, last).await?;
    log(opened).save_vote(&Vote::new(term, node)).await?;

    // The timestamp is never earlier than the state's, so neither the entry nor its request ID can
    // be rejected as too old.
    let membership = Membership::new(vec![voters.keys().copied().collect()], voters)?;
    let state = state_after_log(opened).await?;
    let now = wall_clock().max(state.tick);
    let incarnation = now.0 / 1_000;
    let command = Command::RestoreCluster { incarnation, retired_nodes: retired, operator };

    // The entry also raises older data to the version that nodes run.
    let state = State { cluster_version: state.cluster_version.max(WRITABLE_MIN), ..state };
    let payload = offline::payload_for(&state, &system_envelope(command, reason, now))?;

    // Both entries are synced in one write, so a crash leaves both or neither. Raft uses a
    // membership as soon as it is in the log, so a sole voter that is started commits them itself.
    // A repeated renewal appends another pair after them.
    let leader_id = LeaderId { term, node_id: node };
    let membership_id = LogId { leader_id, index: last.map_or(0, |last| last.index + 1) };
    let restore_id = LogId { leader_id, index: membership_id.index + 1 };
    let entries = [
        Entry { log_id: membership_id, payload: EntryPayload::Membership(membership) },
        Entry { log_id: restore_id, payload: EntryPayload::Normal(payload) },
    ];
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut opened.log, entries).await?;

    // Commit and apply the whole log. Neither step waits for a sync, so a crash can leave the
    // entries uncommitted again, until `replace_log` has flushed the state.
    log(opened).save_committed(Some(restore_id)).await?;
    apply_committed(opened, node).await?;
    ensure_applied(opened, incarnation)?;
    replace_log(opened).await?;

    wait_for_end_of_second(incarnation).await;
    Ok(())
}

/// Applies everything that the log knows to be committed, as Raft does when a node starts.
pub async fn apply_committed(opened: &mut Opened, node: u64) -> Result<(), BoxError> {
    let Opened { log, machine, storage, .. } = opened;
    StorageHelper::<TypeConfig, LogStore, _>::new(log, machine)
        .with_id(node)
        .get_initial_state()
        .await
        .map_err(|error| root_cause(&storage.health(), error))?;
    Ok(())
}

/// Replaces the applied log entries with a snapshot, so that no other node replays them under the
/// rules of a different version. It is safe to repeat.
pub async fn replace_log(opened: &mut Opened) -> Result<(), BoxError> {
    // The builder flushes the state, and then publishes the snapshot with an atomic rename. After a
    // crash here, the log is still complete.
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut opened.machine).await;
    let snapshot = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder)
        .await
        .map_err(|error| root_cause(&opened.storage.health(), error))?;

    if let Some(last) = snapshot.meta.last_log_id {
        log(opened).purge(last).await?;
    }

    // The rules version is recorded last. After a crash before this write, a starting node still
    // finds the other version, and replaces the log again.
    opened.log.adopt_rules()?;
    Ok(())
}

/// The ID of the last entry in the log, whether or not it is committed.
async fn last_log_id(opened: &mut Opened) -> Result<Option<LogId>, BoxError> {
    Ok(log(opened).get_log_state().await?.last_log_id)
}

/// The entries of the log that the state does not include yet.
async fn unapplied_entries(opened: &mut Opened) -> Result<Vec<Entry>, BoxError> {
    let first = opened.views.load().applied_index().map_or(0, |index| index + 1);
    let mut reader = log(opened).get_log_reader().await;

    Ok(RaftLogReader::<TypeConfig>::try_get_log_entries(&mut reader, first..).await?)
}

/// Selects the log's `RaftLogStorage` implementation for `TypeConfig`.
fn log(opened: &mut Opened) -> &mut (impl RaftLogStorage<TypeConfig> + use<>) {
    &mut opened.log
}

/// A term above those of the saved vote and of the `last` log entry.
async fn next_term(opened: &mut Opened, last: Option<LogId>) -> Result<u64, BoxError> {
    let mut reader = log(opened).get_log_reader().await;
    let vote = RaftLogReader::<TypeConfig>::read_vote(&mut reader).await?;

    let vote_term = vote.map_or(0, |vote| vote.leader_id.term);
    let log_term = last.map_or(0, |last| last.leader_id.term);
    Ok(vote_term.max(log_term) + 1)
}

/// The state after the last entry of the log. The entries are applied to a copy, because they
/// become committed only together with the new incarnation.
async fn state_after_log(opened: &mut Opened) -> Result<State, BoxError> {
    let mut state = opened.views.load().state.clone();
    for entry in unapplied_entries(opened).await? {
        if let EntryPayload::Normal(payload) = &entry.payload {
            offline::replay(&mut state, payload)?;
        }
    }
    Ok(state)
}

fn system_envelope(command: Command, reason: String, now: Tick) -> Envelope {
    Envelope {
        request_id: RequestId(u128::from(rand::random::<u64>())).remade_at(now),
        actor: Actor::System,
        proposed_at: now,
        reads: Vec::new(),
        reason: Some(reason.into()),
        job: None,
        command,
    }
}

/// Fails unless the state has reached `incarnation`. It can be beyond it, because an incarnation
/// exceeds the previous one even if the clock is behind.
fn ensure_applied(opened: &Opened, incarnation: u64) -> Result<(), BoxError> {
    let view = opened.views.load();
    if view.state.cluster.as_ref().is_none_or(|cluster| cluster.incarnation < incarnation) {
        let message = "the new incarnation was not applied: this is a bug; keep the data directory \
            and report it";
        return Err(message.into());
    }
    Ok(())
}

/// Waits at most a second, until the wall clock has passed `second`. Another restore within the
/// same second would get the same incarnation, and the same receipts.
async fn wait_for_end_of_second(second: u64) {
    let remaining_ms = (second + 1).saturating_mul(1_000).saturating_sub(wall_clock().0);
    tokio::time::sleep(Duration::from_millis(remaining_ms.min(1_000))).await;
}

//! Starts a new incarnation of a cluster on one stopped node. Two entries are appended to the
//! node's log: the new membership and the new incarnation. Both are applied, and the log is then
//! replaced by a snapshot, so other nodes only ever receive the new membership.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::command::{Actor, Command, Envelope};

use bailiwick_policy::ids::RequestId;
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;
use bailiwick_storage::{
    Entry, EntryPayload, LeaderId, LogId, LogStore, Membership, Opened, PeerNode, TypeConfig, Vote,
    offline,
};
use openraft::StorageHelper;
use openraft::storage::{
    RaftLogReader, RaftLogStorage, RaftLogStorageExt, RaftSnapshotBuilder, RaftStateMachine,
};

use crate::error::BoxError;
use bailiwick_pdp::freshness::wall_clock;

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

/// Selects the log's `RaftLogStorage` implementation for `TypeConfig`.
pub(super) fn log(opened: &mut Opened) -> &mut (impl RaftLogStorage<TypeConfig> + use<>) {
    &mut opened.log
}

/// Applies everything that the log knows to be committed.
pub async fn catch_up(opened: &mut Opened, node: u64) -> Result<(), BoxError> {
    let Opened { log, machine, .. } = opened;
    StorageHelper::<TypeConfig, LogStore, _>::new(log, machine)
        .with_id(node)
        .get_initial_state()
        .await?;
    Ok(())
}

/// Starts the new incarnation. Log entries that are not known to be committed are kept, because
/// they may have been acknowledged.
pub async fn renew(opened: &mut Opened, renewal: Renewal) -> Result<(), BoxError> {
    let Renewal { node, voters, retired, operator, reason } = renewal;
    let vote =
        RaftLogReader::<TypeConfig>::read_vote(&mut log(opened).get_log_reader().await).await?;
    let last = log(opened).get_log_state().await?.last_log_id;
    let term =
        vote.map_or(0, |vote| vote.leader_id.term).max(last.map_or(0, |last| last.leader_id.term))
            + 1;
    log(opened).save_vote(&Vote::new(term, node)).await?;

    let id = |offset: u64| LogId {
        leader_id: LeaderId { term, node_id: node },
        index: last.map_or(0, |last| last.index + 1) + offset,
    };
    let membership = Membership::new(vec![voters.keys().copied().collect()], voters)?;
    // The timestamp is never earlier than the state's, so neither the entry nor its request ID can
    // be rejected as too old.
    let state = state_after_log(opened).await?;
    let at = wall_clock().max(state.tick);
    let incarnation = at.0 / 1_000;
    let envelope = Envelope {
        request_id: RequestId(u128::from(rand::random::<u64>())).remade_at(at),
        actor: Actor::System,
        proposed_at: at,
        reads: Vec::new(),
        reason: Some(reason.into()),
        job: None,
        command: Command::RestoreCluster { incarnation, retired_nodes: retired, operator },
    };
    let entries = [
        Entry { log_id: id(0), payload: EntryPayload::Membership(membership) },
        Entry {
            log_id: id(1),
            payload: EntryPayload::Normal(offline::payload_for(&state, &envelope)?),
        },
    ];
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut opened.log, entries).await?;
    log(opened).save_committed(Some(id(1))).await?;
    catch_up(opened, node).await?;
    if opened
        .views
        .load()
        .state
        .cluster
        .as_ref()
        .is_none_or(|cluster| cluster.incarnation < incarnation)
    {
        return Err(
            "the new incarnation was not applied: this is a bug; keep the data directory and \
             report it"
                .into(),
        );
    }
    replace_log(opened).await?;
    // Another restore within the same second would get the same incarnation, and the same receipts.
    let rest_of_second = (incarnation + 1).saturating_mul(1_000).saturating_sub(wall_clock().0);
    tokio::time::sleep(Duration::from_millis(rest_of_second.min(1_000))).await;
    Ok(())
}

/// The state after the last entry of the log. The entries are applied to a copy, because they
/// become committed only together with the new incarnation.
async fn state_after_log(opened: &mut Opened) -> Result<State, BoxError> {
    let view = opened.views.load();
    let unapplied = view.applied_index().map_or(0, |index| index + 1)..;
    let mut reader = log(opened).get_log_reader().await;
    let mut state = view.state.clone();
    for entry in RaftLogReader::<TypeConfig>::try_get_log_entries(&mut reader, unapplied).await? {
        if let EntryPayload::Normal(payload) = &entry.payload {
            offline::replay(&mut state, payload)?;
        }
    }
    Ok(state)
}

/// Replaces the applied log entries with a snapshot, so that no other node replays them under the
/// rules of a different version.
pub async fn replace_log(opened: &mut Opened) -> Result<(), BoxError> {
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut opened.machine).await;
    let snapshot = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await?;
    if let Some(last) = snapshot.meta.last_log_id {
        log(opened).purge(last).await?;
    }
    opened.log.adopt_rules()?;
    Ok(())
}

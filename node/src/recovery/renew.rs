//! A new incarnation of a cluster, begun on one stopped node: two entries are put behind all that the node's log has, the one with the
//! new members, the other with the new incarnation. Both are applied, and everything before them is replaced by a snapshot. So what other
//! nodes are sent names the new members only.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::object::Secret;
use bailiwick_storage::engine::Engine;
use bailiwick_storage::{
    Entry, EntryPayload, LeaderId, LogId, LogStore, Membership, Opened, PeerNode, TypeConfig, Vote,
    encode_envelope,
};
use openraft::StorageHelper;
use openraft::storage::{
    RaftLogReader, RaftLogStorage, RaftLogStorageExt, RaftSnapshotBuilder, RaftStateMachine,
};

use crate::error::BoxError;
use bailiwick_pdp::freshness::wall_clock;

/// Who goes on, and as what.
pub(super) struct Renewal {
    /// This node.
    pub(super) node: u64,
    /// Who has a vote from now on.
    pub(super) voters: BTreeMap<u64, PeerNode>,
    /// Ids that no node may have any more.
    pub(super) retired: Vec<u64>,
    /// An operator who is to be let in besides those that are known.
    pub(super) operator: Option<Secret>,
    /// Why, for the audit.
    pub(super) reason: String,
}

/// Wants the implementation for this configuration.
pub(super) fn log<E: Engine>(
    opened: &mut Opened<E>,
) -> &mut (impl RaftLogStorage<TypeConfig> + use<E>) {
    &mut opened.log
}

/// Applies everything that the log knows to be committed.
pub async fn catch_up<E: Engine>(opened: &mut Opened<E>, node: u64) -> Result<(), BoxError> {
    let Opened { log, machine, .. } = opened;
    StorageHelper::<TypeConfig, LogStore<E>, _>::new(log, machine)
        .with_id(node)
        .get_initial_state()
        .await?;
    Ok(())
}

/// Begins the new incarnation. What was logged and never said to be committed is kept: it may have been acknowledged.
pub async fn renew<E: Engine>(opened: &mut Opened<E>, renewal: Renewal) -> Result<(), BoxError> {
    let Renewal { node, voters, retired, operator, reason } = renewal;
    let vote =
        RaftLogReader::<TypeConfig>::read_vote(&mut log(opened).get_log_reader().await).await?;
    let last = log(opened).get_log_state().await?.last_log_id;
    let term =
        vote.map_or(0, |vote| vote.leader_id.term).max(last.map_or(0, |last| last.leader_id.term))
            + 1;
    log(opened).save_vote(&Vote::new(term, node)).await?;

    let id = |behind: u64| LogId {
        leader_id: LeaderId { term, node_id: node },
        index: last.map_or(0, |last| last.index + 1) + behind,
    };
    let membership = Membership::new(vec![voters.keys().copied().collect()], voters)?;
    // Not before what was logged: then neither the entry nor its request can be too old.
    let at = Tick(wall_clock().0.max(opened.views.load().state.tick.0));
    let incarnation = at.0 / 1_000;
    let envelope = Envelope {
        request_id: RequestId((u128::from(at.0) << 80) | u128::from(rand::random::<u64>())),
        actor: Actor::System,
        proposed_at: at,
        reads: Vec::new(),
        reason: Some(reason.into()),
        job: None,
        command: Command::RestoreCluster { incarnation, retired_nodes: retired, operator },
    };
    let entries = [
        Entry { log_id: id(0), payload: EntryPayload::Membership(membership) },
        Entry { log_id: id(1), payload: EntryPayload::Normal(encode_envelope(&envelope)) },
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
        return Err("the new incarnation was not taken in: this is a defect of the program; keep the data folder, and report it".into());
    }
    replace_log(opened).await
}

/// Replaces all that is applied by a snapshot. So no other node applies it again, by the rules of another version.
pub async fn replace_log<E: Engine>(opened: &mut Opened<E>) -> Result<(), BoxError> {
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut opened.machine).await;
    let snapshot = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await?;
    if let Some(last) = snapshot.meta.last_log_id {
        log(opened).purge(last).await?;
    }
    opened.log.adopt_rules()?;
    Ok(())
}

//! Forms a cluster from one surviving node, for when a majority of the nodes is permanently lost
//! and no backup is as recent as the survivor's data.

use std::collections::BTreeSet;
use std::path::Path;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::impact::counted;
use bailiwick_storage::{
    DirectoryRegistry, EntryPayload, Identity, IdentityExpectation, LogId, Opened, PeerNode, View,
};

use super::open::open_stopped;
use super::renew::{Renewal, apply_committed, last_log_id, renew, replace_log, unapplied_entries};
use super::{operator_secret, refuse_diverged};
use crate::config::Config;
use crate::error::BoxError;

/// Makes this node the only member of a new incarnation of its cluster. Unless `confirm` is the
/// cluster's name, fails with a description of what would be lost. A node that is already the only
/// member says so instead, unless an `operator` is to be added.
///
/// If the process dies at any point, repeating the command completes the work.
pub async fn force_new_cluster(
    config: &Config,
    confirm: Option<&str>,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    let operator = operator.map(operator_secret).transpose()?;
    let (identity, mut opened) = open_survivor(config)?;
    let node = identity.node;

    // Apply the committed entries, as any start of the node would.
    apply_committed(&mut opened, node).await?;
    let view = opened.views.load();
    let Some(cluster) = &view.state.cluster else {
        return Err(format!("node {node} has no cluster state to recover from").into());
    };
    let other_nodes = other_members(&mut opened, node).await?;
    let is_confirmed = confirm == Some(identity.cluster.as_str());

    // Only a new incarnation can add an operator.
    if other_nodes.is_empty() && operator.is_none() {
        // An earlier attempt may have died after it committed the new membership, so redo the steps
        // that follow the commit.
        if is_confirmed {
            replace_log(&mut opened).await?;
            forget_peers(&config.data)?;
        }
        opened.storage.close();
        return Ok(format!("node {node} is already the only member of the cluster: start it"));
    }

    let log_end = last_log_id(&mut opened).await?;
    let warning = format_warning(&identity, &view, &other_nodes, log_end);
    if !is_confirmed {
        opened.storage.close();
        return Err(format!(
            "{warning}\n\nNothing was changed. To proceed, add `--confirm {}`",
            identity.cluster
        )
        .into());
    }

    let renewal = Renewal {
        node,
        voters: [(node, own_addresses(config, &view, node))].into(),
        retired: cluster.retired_nodes.iter().copied().chain(other_nodes).collect(),
        operator,
        reason: format!(
            "made a cluster again from node {node} alone, at revision {}",
            view.revision
        ),
    };
    renew(&mut opened, renewal).await?;

    // This comes after the renewal, so that a crash cannot leave a copied or refused directory free
    // to start as a member of the old cluster.
    forget_peers(&config.data)?;
    opened.storage.close();

    Ok(format!(
        "{warning}\n\nDone. Next: start node {node}, then add new nodes (`bailiwick cluster add`)"
    ))
}

/// Opens the data directory, unless its state has diverged or it belongs to another node.
fn open_survivor(config: &Config) -> Result<(Identity, Opened), BoxError> {
    refuse_diverged(&config.data)?;
    let (identity, opened) = open_stopped(&config.data)?;

    // A node that is configured with a name takes its ID from the data directory.
    let node = if config.name.is_some() { identity.node } else { config.node };
    identity.check(&config.data, &IdentityExpectation { cluster: config.cluster.clone(), node })?;
    Ok((identity, opened))
}

/// The other voters and learners in the last applied membership, and in those that follow it in the
/// log, which the renewal will commit.
async fn other_members(opened: &mut Opened, node: u64) -> Result<Vec<u64>, BoxError> {
    let view = opened.views.load();
    let mut members = BTreeSet::from_iter(view.membership.membership().nodes().map(|(id, _)| *id));

    for entry in unapplied_entries(opened).await? {
        if let EntryPayload::Membership(membership) = &entry.payload {
            members.extend(membership.nodes().map(|(id, _)| *id));
        }
    }
    Ok(members.into_iter().filter(|id| *id != node).collect())
}

/// This node's addresses: those in the membership, or else in `initial_members`, or else those that
/// it listens on.
fn own_addresses(config: &Config, view: &View, node: u64) -> PeerNode {
    if let Some(logged) = view.membership.membership().get_node(&node) {
        return logged.clone();
    }
    match config.own_member() {
        Some((_, member)) => PeerNode { peer: member.peer.clone(), client: member.client.clone() },
        None => PeerNode { peer: config.peer_listen.clone(), client: config.client_listen.clone() },
    }
}

/// Deletes the record of the cluster's data directories. It no longer matters whether the lost
/// nodes refused this directory, or whether it is a copy.
fn forget_peers(data: &Path) -> Result<(), BoxError> {
    Ok(DirectoryRegistry::delete(data)?)
}

/// Describes what may be lost, and how to choose among several survivors.
fn format_warning(
    identity: &Identity,
    view: &View,
    other_nodes: &[u64],
    log_end: Option<LogId>,
) -> String {
    let Identity { cluster, node, .. } = identity;
    let revision = view.revision.0;
    let age = counted(wall_clock().0.saturating_sub(view.state.tick.0) / 60_000, "minute");
    let log_end =
        log_end.map_or_else(String::new, |last| format!("{}.{}", last.leader_id.term, last.index));

    let ids: Vec<String> = other_nodes.iter().map(u64::to_string).collect();
    let retired_note = match ids.as_slice() {
        [] => String::new(),
        ids => format!(
            "- Stop nodes {} and delete their data: they must never run on it again. Their IDs \
             cannot be reused.\n",
            ids.join(", ")
        ),
    };

    format!(
        "This creates a new cluster `{cluster}` with node {node} as its only member. Use it only \
         if a majority of the nodes is permanently lost.\n\
         - Node {node} is at revision {revision}, last changed {age} ago. Changes that it did not \
         receive are LOST, even if they were acknowledged.\n\
         - Its Raft log ends at {log_end} (term and index). If several nodes survive, use the one \
         with the most recent log: the highest term, then the highest index.\n\
         {retired_note}- Existing receipts become invalid."
    )
}

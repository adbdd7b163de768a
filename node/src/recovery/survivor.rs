//! Forms a cluster from one surviving node, for when a majority of the nodes is permanently lost
//! and no backup is as recent as the survivor's data.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::impact::counted;
use bailiwick_storage::{
    DirectoryRegistry, EntryPayload, Identity, IdentityExpectation, PeerNode, Replica, Salvage,
    View,
};

use super::open::{describe_losses, read_recoverable};
use super::renew::{Renewal, apply_committed, renew, replace_log};
use super::{ensure_same_owner, operator_secret};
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

    // The directory itself may belong to root, as a mount point does.
    ensure_same_owner(&config.data.join("identity"))?;
    let salvage = read_recoverable(&config.data)?;
    super::refuse_diverged(&config.data)?;
    let view = salvage.replica.view.clone();
    let identity = identify(config, &view, &salvage)?;
    let Identity { node, cluster: name, .. } = &identity;

    let Some(cluster) = &view.state.cluster else {
        return Err(format!("node {node} has no cluster state to recover from").into());
    };
    let other_nodes = other_members(&salvage.replica, *node);
    let is_confirmed = confirm == Some(name.as_str());

    // Only a new incarnation can add an operator, or disown the changes that damage has lost.
    if other_nodes.is_empty() && operator.is_none() && !salvage.is_damaged() {
        if is_confirmed {
            recover(salvage, &config.data, &identity, None).await?;
        } else if DirectoryRegistry::is_refused(&config.data) {
            let message = format!(
                "node {node} is already the only member of the cluster, and no change would be \
                 lost. To let it start on this data directory, add `--confirm {name}`"
            );
            return Err(message.into());
        }
        return Ok(format!("node {node} is already the only member of the cluster: start it"));
    }

    let warning = format_warning(&identity, &other_nodes, &salvage);
    if !is_confirmed {
        let next_step = format!("Nothing was changed. To proceed, add `--confirm {name}`");
        return Err(format!("{warning}\n\n{next_step}").into());
    }

    let renewal = Renewal {
        node: *node,
        voters: [(*node, own_addresses(config, &view, *node))].into(),
        retired: cluster.retired_nodes.iter().copied().chain(other_nodes).collect(),
        operator,
        reason: format!(
            "made a cluster again from node {node} alone, at revision {}",
            view.revision
        ),
    };
    drop(view);

    let kept = recover(salvage, &config.data, &identity, Some(renewal)).await?;
    let kept_note = kept.map_or_else(String::new, |path| {
        format!(" The replaced files are in `{}` until you delete them.", path.display())
    });
    Ok(format!(
        "{warning}\n\nDone.{kept_note} Next: start node {node}. Then start each other member with \
         an empty data directory, and run `bailiwick cluster replace NAME`, or `bailiwick cluster \
         add` if it has no name"
    ))
}

/// Makes the directory one on which the node starts. Returns where any replaced files are kept.
async fn recover(
    salvage: Salvage,
    data: &Path,
    identity: &Identity,
    renewal: Option<Renewal>,
) -> Result<Option<PathBuf>, BoxError> {
    let mut opened = salvage.restore(identity)?;
    apply_committed(&mut opened, identity.node).await?;
    match renewal {
        Some(renewal) => renew(&mut opened, renewal).await?,
        // An earlier attempt may have died after it committed the new membership.
        None => replace_log(&mut opened).await?,
    }
    opened.storage.close();
    opened.storage.health().check()?;

    // This comes after the renewal, so that a crash cannot leave a copied, damaged or refused
    // directory free to start as a member of the old cluster.
    DirectoryRegistry::delete(data)?;
    Ok(Salvage::finish(data, identity)?)
}

/// The owner of the data directory. Fails if that is not the configured node.
fn identify(config: &Config, view: &View, salvage: &Salvage) -> Result<Identity, BoxError> {
    let identity = match &salvage.identity {
        Some(identity) => identity.clone(),
        None => identity_in_state(config, view)?,
    };

    // A node that is configured with a name takes its ID from the data directory.
    let node = if config.name.is_some() { identity.node } else { config.node };
    identity.check(&config.data, &IdentityExpectation { cluster: config.cluster.clone(), node })?;
    Ok(identity)
}

/// Stands in for a damaged identity file: the state's cluster, and the configured member.
fn identity_in_state(config: &Config, view: &View) -> Result<Identity, BoxError> {
    let own = config.own_member().map(|(_, member)| member);
    let is_own = |id: u64, peer: &str| match config.name {
        Some(_) => config.listed_member(id, peer) == own,
        None => id == config.node,
    };

    let mut members = view.membership.membership().nodes();
    let node = members.find(|(id, node)| is_own(**id, &node.peer)).map(|(id, _)| *id);
    let (node, cluster) = node.zip(view.state.cluster.as_ref()).ok_or(
        "the `identity` file is damaged, and the state does not list this node as a member: take \
         a backup (`bailiwick-node backup create`), and restore it",
    )?;
    Ok(Identity::new(&IdentityExpectation { cluster: cluster.id.to_string(), node }))
}

/// The other voters and learners in the last applied membership, and in those that follow it in the
/// log, which the renewal will commit.
fn other_members(replica: &Replica, node: u64) -> Vec<u64> {
    let applied = replica.view.membership.membership();
    let mut members = BTreeSet::from_iter(applied.nodes().map(|(id, _)| *id));

    for entry in &replica.unapplied {
        if let EntryPayload::Membership(membership) = &entry.payload {
            members.extend(membership.nodes().map(|(id, _)| *id));
        }
    }
    members.into_iter().filter(|id| *id != node).collect()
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

/// Describes what may be lost, and how to choose among several survivors.
fn format_warning(identity: &Identity, other_nodes: &[u64], salvage: &Salvage) -> String {
    let Identity { cluster, node, .. } = identity;
    let view = &salvage.replica.view;
    let log_end = salvage.replica.last_log_id();
    let revision = view.revision.0;
    let age = counted(wall_clock().0.saturating_sub(view.state.tick.0) / 60_000, "minute");
    let log_end =
        log_end.map_or_else(String::new, |last| format!("{}.{}", last.leader_id.term, last.index));

    let ids: Vec<String> = other_nodes.iter().map(u64::to_string).collect();
    let retired_note = match ids.as_slice() {
        [] => String::new(),
        ids => format!(
            "- Stop nodes {} and move their data directories aside: they must never run on them \
             again. Their IDs cannot be reused.\n",
            ids.join(", ")
        ),
    };

    let losses: String = describe_losses(salvage).iter().map(|it| format!("- {it}\n")).collect();

    format!(
        "This creates a new cluster `{cluster}` with node {node} as its only member. Use it only \
         if a majority of the nodes is permanently lost.\n\
         - Node {node} is at revision {revision}, last changed {age} ago. Changes that it did not \
         receive are LOST, even if they were acknowledged.\n\
         - Its Raft log ends at {log_end} (term and index). If several nodes survive, use the one \
         with the most recent log: the highest term, then the highest index.\n\
         {losses}{retired_note}- Existing receipts become invalid."
    )
}

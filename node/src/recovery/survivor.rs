//! Forms a cluster from one surviving node, for when a majority of the nodes is permanently lost
//! and no backup is as recent as the survivor's data.

use std::path::Path;

use bailiwick_policy::impact::counted;
use bailiwick_policy::object::Secret;
use bailiwick_storage::{Folders, PeerNode};
use openraft::storage::RaftLogStorage;

use super::open::open_stopped;
use super::renew::{Renewal, catch_up, log, renew, replace_log};
use crate::config::Config;
use crate::error::BoxError;
use bailiwick_pdp::freshness::wall_clock;

/// Forms the cluster. Unless `confirm` is the cluster's name, only describes what would happen.
pub async fn force_new_cluster(
    config: &Config,
    confirm: Option<&str>,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    let operator =
        operator.map(super::fingerprint_of).transpose()?.map(Secret::CertificateFingerprint);
    super::refuse_diverged(&config.data)?;
    let (identity, mut opened) = open_stopped(&config.data)?;
    identity.check(
        &config.data,
        &bailiwick_storage::IdentityExpectation {
            cluster: config.cluster.clone(),
            node: if config.name.is_some() { identity.node } else { config.node },
        },
    )?;
    catch_up(&mut opened, identity.node).await?;
    let view = opened.views.load();
    let Some(cluster) = &view.state.cluster else {
        return Err(format!("node {} has no cluster state to recover from", identity.node).into());
    };
    let members = view.membership.membership();
    let others: Vec<u64> =
        members.nodes().map(|(id, _)| *id).filter(|id| *id != identity.node).collect();
    let log_end = log(&mut opened)
        .get_log_state()
        .await?
        .last_log_id
        .map_or_else(String::new, |last| format!("{}.{}", last.leader_id.term, last.index));
    let warning = format_warning(
        &identity.cluster,
        identity.node,
        &others,
        (view.revision.0, &log_end),
        wall_clock().0.saturating_sub(view.state.tick.0) / 60_000,
    );
    // If an operator is given, even a single-node cluster is renewed, to add that credential.
    if others.is_empty() && operator.is_none() {
        // A previous attempt may have been interrupted before it wrote its snapshot.
        replace_log(&mut opened).await?;
        Folders::forget(&config.data)?;
        opened.storage.close();
        return Ok(format!(
            "node {} is already the only member of the cluster: start it",
            identity.node
        ));
    }
    if confirm != Some(identity.cluster.as_str()) {
        opened.storage.close();
        return Err(format!(
            "{warning}\n\nNothing was changed. To proceed, add `--confirm {}`",
            identity.cluster
        )
        .into());
    }
    let own = members.get_node(&identity.node).cloned();
    let own = own.or_else(|| {
        config
            .own_member()
            .map(|(_, m)| PeerNode { peer: m.peer.clone(), client: m.client.clone() })
    });
    let own = own.unwrap_or_else(|| PeerNode {
        peer: config.peer_listen.clone(),
        client: config.client_listen.clone(),
    });
    let retired = cluster.retired_nodes.iter().copied().chain(others).collect();
    let reason = format!(
        "made a cluster again from node {} alone, at revision {}",
        identity.node, view.revision
    );
    renew(
        &mut opened,
        Renewal {
            node: identity.node,
            voters: [(identity.node, own)].into(),
            retired,
            operator,
            reason,
        },
    )
    .await?;
    // It no longer matters whether the lost nodes rejected this directory, or whether it is a copy.
    Folders::forget(&config.data)?;
    opened.storage.close();
    Ok(format!(
        "{warning}\n\nDone. Next: start node {}, then add new nodes (`bailiwick cluster add`)",
        identity.node
    ))
}

fn format_warning(
    cluster: &str,
    node: u64,
    others: &[u64],
    (revision, log_end): (u64, &str),
    minutes: u64,
) -> String {
    let ids: Vec<String> = others.iter().map(u64::to_string).collect();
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
         - Node {node} is at revision {revision}, last changed {} ago. Changes that it did not \
         receive are LOST, even if they were acknowledged.\n\
         - Its Raft log ends at {log_end} (term and index). If several nodes survive, use the one \
         with the most recent log: the highest term, then the highest index.\n\
         {retired_note}- Existing receipts become invalid.",
        counted(minutes, "minute")
    )
}

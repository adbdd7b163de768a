//! A cluster made of the one node that is left, when most nodes are lost for good and no backup is as new as what it has.

use std::path::Path;

use bailiwick_policy::impact::counted;
use bailiwick_policy::object::Secret;
use bailiwick_storage::{Folders, PeerNode};
use openraft::storage::RaftLogStorage;

use super::renew::{Renewal, catch_up, log, renew, replace_log};
use super::verify::open_stopped;
use crate::config::Config;
use crate::error::BoxError;
use bailiwick_pdp::freshness::wall_clock;

/// Makes the cluster; without the cluster's name as `confirm`, only says what that would do.
pub async fn force(
    config: &Config,
    confirm: Option<&str>,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    let operator =
        operator.map(super::fingerprint_of).transpose()?.map(Secret::CertificateFingerprint);
    super::refuse_wrong(&config.data)?;
    let (identity, mut opened) = open_stopped(&config.data)?;
    identity.check(
        &config.data,
        &bailiwick_storage::IdentityExpectation {
            cluster: config.cluster.clone(),
            node: config.node,
        },
    )?;
    catch_up(&mut opened, identity.node).await?;
    let view = opened.views.load();
    let Some(cluster) = &view.state.cluster else {
        return Err(format!(
            "node {} has no state of the cluster: there is nothing to go on from",
            identity.node
        )
        .into());
    };
    let members = view.membership.membership();
    let others: Vec<u64> =
        members.nodes().map(|(id, _)| *id).filter(|id| *id != identity.node).collect();
    let end = log(&mut opened)
        .get_log_state()
        .await?
        .last_log_id
        .map_or_else(String::new, |last| format!("{}.{}", last.leader_id.term, last.index));
    let told = warning(
        &identity.cluster,
        identity.node,
        &others,
        (view.revision.0, &end),
        wall_clock().0.saturating_sub(view.state.tick.0) / 60_000,
    );
    // With another operator it is renewed once more, so that this one is let in.
    if others.is_empty() && operator.is_none() {
        // The last try may have ended before its snapshot was written.
        replace_log(&mut opened).await?;
        Folders::forget(&config.data)?;
        opened.storage.close();
        return Ok(format!(
            "node {} is the only member of the cluster already: start it",
            identity.node
        ));
    }
    if confirm != Some(identity.cluster.as_str()) {
        opened.storage.close();
        return Err(format!(
            "{told}\n\nNothing was changed. If all this is so, add `--confirm {}`",
            identity.cluster
        )
        .into());
    }
    let own = members.get_node(&identity.node).cloned();
    let own = own.or_else(|| {
        config
            .initial_members
            .iter()
            .find(|m| m.id == config.node)
            .map(|m| PeerNode { peer: m.peer.clone(), client: m.client.clone() })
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
    // Whether the lost nodes refused this folder, or it is a copy, counts no more.
    Folders::forget(&config.data)?;
    opened.storage.close();
    Ok(format!(
        "{told}\n\nDone. Next: start node {}, then add new nodes (`bailiwick cluster add`)",
        identity.node
    ))
}

fn warning(
    cluster: &str,
    node: u64,
    others: &[u64],
    (revision, end): (u64, &str),
    minutes: u64,
) -> String {
    let named: Vec<String> = others.iter().map(u64::to_string).collect();
    let gone = match named.as_slice() {
        [] => String::new(),
        named => format!(
            "- Nodes {} must never run again on their old data: end them, and delete it. Their ids are never used again.\n",
            named.join(", ")
        ),
    };
    format!(
        "This makes a new cluster `{cluster}` of node {node} alone. Do it only if most nodes are lost for good.\n\
         - Node {node} has revision {revision}, last changed {} ago. Changes that it never got are LOST, also those that were acknowledged.\n\
         - Its log ends at {end} (term and place). If another node is left too, compare, and go on from the one whose log ends latest: the \
         higher term, or in the same term the higher place.\n\
         {gone}- Receipts from before are refused.",
        counted(minutes, "minute")
    )
}

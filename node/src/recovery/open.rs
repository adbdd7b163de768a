//! Reads the data directory of a stopped node, and describes what it has lost.

use std::path::Path;

use bailiwick_storage::{Fault, Identity, Salvage};

use super::ownership::ensure_accessible;
use crate::error::BoxError;

/// Reads a data directory, even if the node refuses to start on it.
pub fn read_stopped(data: &Path) -> Result<Salvage, BoxError> {
    ensure_accessible(data)?;

    // A directory that has only lost its identity file still has data to salvage.
    let has_identity = bailiwick_storage::exists(&data.join("identity"))?;
    if !has_identity && Identity::ensure_not_lost(data).is_ok() {
        let data = data.display();
        let message = format!("`{data}` is not a node's data directory: it has no `identity` file");
        return Err(message.into());
    }
    Ok(Salvage::read(data)?)
}

/// Like [`read_stopped`], but fails unless a cluster can be recovered from the result.
pub fn read_recoverable(data: &Path) -> Result<Salvage, BoxError> {
    let salvage = read_stopped(data)?;

    let damage = salvage.state_damage.as_ref().or(salvage.replica.log_damage.as_ref());
    match damage.filter(|_| salvage.replica.view.state.cluster.is_none()) {
        Some(Fault { place, cause, .. }) => Err(format!(
            "{place}: {cause}, and nothing on this node can replace the state: keep this data \
             directory, and use another node. If there is none, move the directory aside and \
             restore a backup (`bailiwick-node backup restore`)"
        )
        .into()),
        None => Ok(salvage),
    }
}

/// Names the owner of a data directory.
pub fn describe_owner(salvage: &Salvage) -> String {
    match &salvage.identity {
        Some(Identity { node, cluster, .. }) => format!("node {node} of cluster `{cluster}`"),
        None => "a node whose `identity` file is damaged".to_owned(),
    }
}

/// Describes each damaged or incomplete part of a data directory, and what that costs.
pub fn describe_losses(salvage: &Salvage) -> Vec<String> {
    let Salvage { replica, state_damage, stored_revision, .. } = salvage;
    let revision = replica.view.revision;
    let mut losses = Vec::new();

    if let Some(Fault { cause, .. }) = &replica.log_damage {
        losses.push(format!(
            "This node's Raft log is damaged ({cause}), so changes that it did receive may be \
             LOST. Prefer an undamaged node whose log is as recent."
        ));
    }

    if let Some(Fault { cause, .. }) = state_damage {
        let outcome = match stored_revision {
            Some(stored) if *stored > revision => format!(
                "It had reached revision {stored}, so the changes after revision {revision} are \
                 LOST, including revocations"
            ),
            None if replica.log_damage.is_some() => {
                format!("Any changes after revision {revision} are LOST, including revocations")
            }
            Some(_) | None => format!("The policy is verified up to revision {revision}"),
        };
        losses.push(format!("This node's state is damaged ({cause}). {outcome}."));
    }

    let floor = replica.chain.from;
    if floor > replica.view.state.oldest_retained() {
        losses.push(format!(
            "The audit log before revision {floor} is left out, because it is damaged or \
             incomplete on this node. Another node may have all of it."
        ));
    }
    losses
}

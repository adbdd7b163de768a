//! Opens the data directory of a stopped node.

use std::path::Path;

use bailiwick_storage::{Fault, Identity, Opened, Salvage, Storage};

use super::ownership::{ensure_accessible, ensure_same_owner};
use super::{apply_committed, refuse_diverged};
use crate::error::{BoxError, damaged_state};

/// Opens the data directory of a stopped node as it is.
pub fn open_stopped(data: &Path) -> Result<(Identity, Opened), BoxError> {
    ensure_usable(data)?;
    let identity = Identity::read(data)?.ok_or_else(|| not_a_data_directory(data))?;

    let opened = Storage::open_without_repair(data, &identity)?;
    Ok((identity, opened))
}

/// Opens the data directory of a stopped node, even if the node refuses to start on it, and applies
/// the committed entries. The resulting state is verified, with its whole audit log.
pub async fn open_recovered(data: &Path) -> Result<(Opened, Salvage), BoxError> {
    ensure_usable(data)?;
    refuse_diverged(data)?;

    // A directory that has only lost its identity file still has data to salvage.
    let has_identity = bailiwick_storage::exists(&data.join("identity"))?;
    if !has_identity && Identity::ensure_not_lost(data).is_ok() {
        return Err(not_a_data_directory(data));
    }

    // Damage to the audit log is found only after opening, and the next opening repairs it.
    let mut recovered = recover(data).await;
    if recovered.as_ref().is_err_and(|error| damaged_state(error).is_some()) {
        recovered = recover(data).await;
    }
    recovered.map_err(|error| damaged_state(&error).map(beyond_repair).unwrap_or(error))
}

async fn recover(data: &Path) -> Result<(Opened, Salvage), BoxError> {
    let (mut opened, salvage) = Storage::salvage(data)?;
    opened.audit.verify()?;

    let node = opened.storage.identity().node;
    apply_committed(&mut opened, node).await?;

    match salvage.log_damage() {
        Some(damage) if opened.views.load().state.cluster.is_none() => Err(beyond_repair(damage)),
        Some(_) | None => Ok((opened, salvage)),
    }
}

fn beyond_repair(Fault { place, cause, .. }: &Fault) -> BoxError {
    format!(
        "{place}: {cause}, and nothing on this node can replace the state: keep this data \
         directory, and use another node. If there is none, move the directory aside and restore a \
         backup (`bailiwick-node backup restore`)"
    )
    .into()
}

/// Opening writes files even if nothing changes. The owner is taken from the identity file, because
/// the directory itself may belong to root, as a mount point does.
fn ensure_usable(data: &Path) -> Result<(), BoxError> {
    ensure_same_owner(&data.join("identity"))?;
    ensure_accessible(data)
}

fn not_a_data_directory(data: &Path) -> BoxError {
    format!("`{}` is not a node's data directory: it has no `identity` file", data.display()).into()
}

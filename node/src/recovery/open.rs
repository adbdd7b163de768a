//! Opens the data directory of a stopped node.

use std::path::Path;

use bailiwick_storage::{Fault, Identity, IdentityExpectation, Opened, Storage};

use super::ownership::{RUN_AS_OWNER, ensure_same_owner};
use crate::error::BoxError;

/// Opens the data directory of a stopped node, and returns the node's identity with its storage.
pub fn open_stopped(data: &Path) -> Result<(Identity, Opened), BoxError> {
    // The identity is read first, because opening the storage would create a missing directory.
    let identity = Identity::read(data)?.ok_or_else(|| {
        format!("`{}` is not a node's data directory: it has no `identity` file", data.display())
    })?;

    // Opening writes files even if nothing changes. The owner is taken from the identity file,
    // because the directory itself may belong to root, as a mount point does.
    ensure_same_owner(&data.join("identity"))?;

    let expected = IdentityExpectation { cluster: identity.cluster.clone(), node: identity.node };
    let opened =
        Storage::open(data, &expected).map_err(|fault| explain_open_error(data, &fault))?;
    Ok((identity, opened))
}

fn explain_open_error(data: &Path, fault: &Fault) -> BoxError {
    let text = fault.to_string();
    if text.contains("Permission denied") {
        return format!("{text}: {RUN_AS_OWNER}").into();
    }
    // RocksDB locks this file for as long as a process has the directory open.
    if text.contains("/LOCK:") {
        return format!(
            "`{}` is in use by a running node: stop the node first, or use another node",
            data.display()
        )
        .into();
    }
    text.into()
}

//! The leader's part of an erasure, and the removal of the erased data from this node's disk.

use std::sync::Arc;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::state::State;
use bailiwick_storage::{AuditReader, Fault, Storage};
use tracing::{info, warn};

/// The redactor for a command that makes, proposes or approves an erasure.
pub(super) fn redactor_for(state: &State, actor: &Actor, mutation: &Mutation) -> Option<Redactor> {
    let (org, user) = state.erasure_target(mutation)?;
    let Actor::Credential(credential) = actor else { return None };
    // Planning rejects any other caller, who must not be able to cause reads of the audit log.
    let is_allowed = Viewer::of_credential(state, credential)?.sees_all(state, org.as_str());
    is_allowed.then(|| Redactor::new(state, &org, &user, user.clone()))
}

/// Adds the user's earlier values to a redactor. Planning cannot do this: the names of a removed
/// user are only in the audit log.
pub(super) fn learn_earlier_values(
    audit: &AuditReader,
    state: &State,
    mut redactor: Redactor,
) -> Result<Redactor, Fault> {
    for row in audit.sources_of(&redactor, state)? {
        redactor.learn_from(&row?);
    }
    Ok(redactor)
}

/// Drops the overwritten rows and the purged log entries from the database files.
pub(super) async fn compact(storage: Arc<Storage>) {
    match tokio::task::spawn_blocking(move || storage.compact()).await {
        Ok(Ok(true)) => info!("erased data removed from disk"),
        Ok(Ok(false)) => warn!(
            "erased data may remain in database files that are too large to compact at once: \
             replace this node to remove it"
        ),
        Ok(Err(error)) => warn!(%error, "cannot remove erased data from disk"),
        Err(error) => warn!(%error, "cannot remove erased data from disk"),
    }
}

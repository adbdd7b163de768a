//! Decides when a candidate counts the vote of a node without data.
//!
//! Such a node cannot tell whether it is new or has lost changes that it acknowledged, and the
//! candidate may never have been in contact with it. Its vote is needed only to elect the first
//! leader of a new or restored cluster. Once that leader has committed an entry, a majority of the
//! voters has data.

use bailiwick_storage::{LogId, TypeConfig, View};
use openraft::raft::{VoteRequest, VoteResponse};

/// Returns the reason if the candidate, whose state is `view`, must ignore the reply of `voter`.
pub(super) fn check_reply(
    view: &View,
    request: &VoteRequest<TypeConfig>,
    (voter, reply): (u64, &VoteResponse<TypeConfig>),
) -> Result<(), String> {
    if reply.last_log_id.is_some() || is_founder(view, request) {
        return Ok(());
    }

    Err(format!(
        "node {voter} has no data, and its vote is ignored because it may have lost changes that \
         it acknowledged: start the other members. If they are lost, run \
         `bailiwick-node force-new-cluster` on a node that has data"
    ))
}

/// Whether the candidate is forming or has restored the cluster, and knows of no later commit.
fn is_founder(view: &View, request: &VoteRequest<TypeConfig>) -> bool {
    let candidate = request.vote.leader_id.node_id;
    let wrote_last_entry =
        request.last_log_id.is_some_and(|last| last.leader_id.node_id == candidate);

    wrote_last_entry && is_unformed_or_just_restored(view)
}

fn is_unformed_or_just_restored(view: &View) -> bool {
    let Some(cluster) = &view.state.cluster else { return true };

    // A restore applies two entries: the membership, and then the cluster's new incarnation.
    let after_membership = view.membership.log_id().map(|id| LogId { index: id.index + 1, ..id });
    view.applied == after_membership && cluster.meta.revision == view.revision
}

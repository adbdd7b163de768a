//! Passes a leader's appends to Raft, and works around two defects of openraft.

use std::time::Duration;

use bailiwick_storage::{LogId, TypeConfig, Vote};
use openraft::errors::RaftError;
use openraft::raft::{AppendEntriesRequest, AppendResult};

use super::consensus::Raft;

/// How long a heartbeat waits for Raft's own response, which normally takes microseconds.
const HEARTBEAT_WAIT: Duration = Duration::from_millis(10);

/// Handles an append from the leader.
///
/// openraft queues its responses behind the installation of a snapshot. Every heartbeat then times
/// out, and a leader that needs this node for a quorum can neither keep its lease nor serve a read
/// index. A heartbeat is therefore acknowledged here if Raft takes too long.
pub async fn receive(
    raft: &Raft,
    mut request: AppendEntriesRequest<TypeConfig>,
) -> Result<AppendResult<TypeConfig>, RaftError<TypeConfig>> {
    drop_later_commit(&mut request);

    // Raft acknowledges entries only once they are synced. If this node crashes earlier, the leader
    // has not counted it towards a quorum, and sends the entries again.
    if !request.entries.is_empty() {
        return raft.append_entries(request).await;
    }

    // A heartbeat's response also acknowledges the log up to `prev`, which must be on disk.
    let vote = request.vote;
    let prev = request.prev_log_id;
    let confirmed = async {
        tokio::time::sleep(HEARTBEAT_WAIT).await;
        is_following(raft, vote, prev).await
    };
    tokio::select! {
        biased;
        response = raft.append_entries(request) => response,
        true = confirmed => Ok(Ok(prev)),
    }
}

/// Removes a commit that a later leader than the append's sender has made.
///
/// This protects against older peers, which run openraft 0.10.0-alpha.37. If such a node loses and
/// regains leadership while its replication task pauses, it sends old entries with the new commit,
/// and a follower would apply entries that were never committed. A commit is always an entry of the
/// leader that made it, so such a request is easy to recognise.
fn drop_later_commit(request: &mut AppendEntriesRequest<TypeConfig>) {
    let sender = request.vote.leader_id;
    request.leader_commit = request.leader_commit.filter(|commit| commit.leader_id <= sender);
}

/// Whether this node still follows the leader with this vote, and has synced its log up to `prev`.
async fn is_following(raft: &Raft, vote: Vote, prev: Option<LogId>) -> bool {
    let synced = raft.watch_log_progress().get();
    // The synced vote can lag behind, so Raft itself is asked whether it has seen a higher one.
    synced.is_some_and(|synced| synced.vote == vote && synced.last_log_id >= prev)
        && raft.with_raft_state(move |state| *state.vote_ref() == vote).await.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::LeaderId;

    use super::*;

    #[test]
    fn only_the_commit_of_a_later_leader_is_dropped() {
        let is_kept = |term, node_id| {
            let mut request = AppendEntriesRequest {
                vote: Vote::new_committed(5, 2),
                prev_log_id: None,
                entries: Vec::new(),
                leader_commit: Some(LogId { leader_id: LeaderId { term, node_id }, index: 13 }),
            };
            drop_later_commit(&mut request);
            request.leader_commit.is_some()
        };
        assert!(is_kept(4, 3), "an earlier leader");
        assert!(is_kept(5, 1), "an earlier leader in the same term");
        assert!(is_kept(5, 2), "the sender");
        assert!(!is_kept(7, 2), "the same node, elected again");
    }
}

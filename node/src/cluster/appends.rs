//! Passes a leader's appends to Raft, and works around a defect of openraft.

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
    request: AppendEntriesRequest<TypeConfig>,
) -> Result<AppendResult<TypeConfig>, RaftError<TypeConfig>> {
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

/// Whether this node still follows the leader with this vote, and has synced its log up to `prev`.
async fn is_following(raft: &Raft, vote: Vote, prev: Option<LogId>) -> bool {
    let synced = raft.watch_log_progress().get();
    // The synced vote can lag behind, so Raft itself is asked whether it has seen a higher one.
    synced.is_some_and(|synced| synced.vote == vote && synced.last_log_id >= prev)
        && raft.with_raft_state(move |state| *state.vote_ref() == vote).await.unwrap_or(false)
}

//! Finds out whether this node's history is that of the cluster.
//!
//! Each node verifies its memory against its own disk (`scrub`), so the histories that are compared
//! here are the stored ones, and nothing shows which of two is wrong. A comparison therefore never
//! changes data:
//!
//! | The other voters | This node |
//! |---|---|
//! | Form a quorum with it | Continues |
//! | Form a quorum on another history, and are at least two | Exits, and does not start again |
//! | Differ in any other way | Is in a *dispute*, until a quorum agrees with it |
//!
//! A node in a dispute serves nothing, proposes nothing and sends no snapshot. It still replicates
//! its log, because a lagging voter must catch up before it can settle the dispute.
//!
//! A node also exits if a leader's log lacks an entry that it has committed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bailiwick_policy::ids::Revision;
use bailiwick_storage::{AuditReader, LogId, Storage, Vote};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::SetOnce;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::consensus::Consensus;
use super::peers::Purpose;
use super::wire;

/// The topic of a [`Checkpoint`] between nodes.
pub const TOPIC: &str = "history";

/// How often histories are compared.
const COMPARE_INTERVAL: Duration = Duration::from_secs(60);
/// How soon a comparison is repeated if no quorum has agreed.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How long a lagging node waits to store the requested entry.
const CATCH_UP_WAIT: Duration = Duration::from_secs(2);
/// How long a peer has to reply.
const REPLY_WAIT: Duration = Duration::from_secs(3);

/// The alarm of a difference that no quorum has settled. While it lasts, the node serves nothing.
/// Nor does it send a snapshot, because the receiver would then side with it.
pub type Dispute = Arc<ArcSwapOption<String>>;

/// A node's history at an applied log entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The last entry applied.
    index: u64,
    revision: Revision,
    head: [u8; 32],
}

/// A peer's history at the entry of a [`Checkpoint`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Digest {
    /// The requested revision, or the peer's own if it had a different one at that entry.
    revision: Revision,
    /// The hash at that revision.
    head: [u8; 32],
}

/// The result of a comparison.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Verdict {
    /// A quorum has this node's history.
    Confirmed,
    /// No voter differs, but too few replied.
    Inconclusive,
    /// These voters differ, and neither side has a quorum.
    Disputed(Vec<u64>),
    /// These voters are a quorum, and agree on another history.
    Contradicted(Vec<u64>),
}

/// Compares this node's history with the other nodes'.
pub struct Divergence {
    consensus: Consensus,
    audit: AuditReader,
    storage: Arc<Storage>,
    /// Why this node serves nothing and must exit.
    failure: SetOnce<Arc<String>>,
}

impl Divergence {
    pub fn new(consensus: Consensus, audit: AuditReader, storage: Arc<Storage>) -> Self {
        Self { consensus, audit, storage, failure: SetOnce::new() }
    }

    /// Why this node's state must not be used.
    pub fn corruption(&self) -> Option<Arc<String>> {
        self.failure.get().cloned().or_else(|| self.consensus.dispute.load_full())
    }

    /// Waits until this node must exit, and returns why.
    pub async fn failed(&self) -> String {
        self.failure.wait().await.to_string()
    }

    pub fn alarms(&self) -> Option<String> {
        self.consensus.dispute.load().as_deref().cloned()
    }

    /// Compares histories periodically. Never returns.
    pub async fn run(&self) {
        loop {
            let is_confirmed = self.compare().await == Some(Verdict::Confirmed);
            sleep(if is_confirmed { COMPARE_INTERVAL } else { RETRY_INTERVAL }).await;
        }
    }

    /// This node's history at a peer's checkpoint. Returns `None` if this node has not stored that
    /// entry or no longer has its history.
    pub async fn digest_at(&self, checkpoint: &Checkpoint) -> Option<Digest> {
        timeout(CATCH_UP_WAIT, self.storage.persisted_to(checkpoint.index)).await.ok()?.ok()?;

        // At the same entry, everything must match.
        let own = self.checkpoint().await?;
        if own.index == checkpoint.index || own.revision <= checkpoint.revision {
            return Some(Digest { revision: own.revision, head: own.head });
        }

        // This node has applied later changes, so the hash is looked up in the audit log.
        let audit = self.audit.clone();
        let revision = checkpoint.revision;
        let head = spawn_blocking(move || audit.head_at(revision)).await.ok()?.ok()??;
        Some(Digest { revision, head })
    }

    /// Checks the entries that a leader's message names against the last committed one. Raft takes
    /// all entries up to that one to match, and would continue this log with another.
    pub async fn verify_leader(&self, vote: Vote, entries: &[LogId]) -> Result<(), String> {
        let Some(committed) = self.storage.committed() else { return Ok(()) };
        let Some(entry) = entries.iter().find(|entry| !fit_one_log(**entry, committed)) else {
            return Ok(());
        };

        // A deposed leader may have such entries, and Raft refuses it.
        let own_vote = self.consensus.raft.with_raft_state(|state| *state.vote_ref()).await;
        if vote.leader_id < own_vote.map_err(|fatal| fatal.to_string())?.leader_id {
            return Ok(());
        }

        let reason = format!(
            "node {} leads with the entry {entry}, so its log lacks the entry {committed}, which \
             this node has committed: the other nodes have lost acknowledged changes, and this \
             node may have the only copy. {}",
            vote.leader_id.node_id,
            remedy(self.consensus.id)
        );
        self.fail(reason.clone());
        Err(reason)
    }

    async fn checkpoint(&self) -> Option<Checkpoint> {
        let storage = self.storage.clone();
        let stored = spawn_blocking(move || storage.stored_history());
        let (applied, revision, head) = stored.await.ok()?.ok()?;
        Some(Checkpoint { index: applied?.index, revision, head })
    }

    /// Runs one comparison, and acts on it. Returns `None` if this node has no history yet.
    async fn compare(&self) -> Option<Verdict> {
        let id = self.consensus.id;
        let checkpoint = self.checkpoint().await.filter(|own| own.revision > Revision(0))?;
        let own = Digest { revision: checkpoint.revision, head: checkpoint.head };
        let voters: BTreeSet<u64> =
            self.consensus.metrics().membership_config.membership().voter_ids().collect();

        let others = voters.iter().filter(|voter| **voter != id);
        let replies = join_all(others.map(|voter| self.ask(*voter, &checkpoint))).await;
        let verdict = evaluate((id, own), &voters, &replies.into_iter().flatten().collect());

        match &verdict {
            Verdict::Confirmed => self.set_dispute(None).await,
            // A dispute is not settled by the other node becoming unreachable.
            Verdict::Inconclusive => {}
            Verdict::Disputed(nodes) => self.raise_dispute_alarm(own, nodes).await,
            Verdict::Contradicted(nodes) => self.record_contradiction(own, nodes).await,
        }
        Some(verdict)
    }

    async fn ask(&self, id: u64, checkpoint: &Checkpoint) -> Option<(u64, Digest)> {
        let node = self.consensus.member(id)?;
        let request = wire::encode(checkpoint).ok()?;
        let call = self.consensus.peers.call(
            (id, &node.peer),
            Purpose::History,
            REPLY_WAIT,
            |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), request).await },
        );
        let reply = call.await.ok()?.ok()?;
        Some((id, wire::decode::<Option<Digest>>(&reply).ok()??))
    }

    async fn raise_dispute_alarm(&self, own: Digest, nodes: &[u64]) {
        let message = format!(
            "state divergence at revision {}: node {} and nodes {nodes:?} have different \
             histories, and no quorum has either, so this node serves nothing and sends no \
             snapshot; start the other nodes. If the alarm stays, stop all nodes, and run \
             `bailiwick-node force-new-cluster` on the one with the right history",
            own.revision, self.consensus.id
        );
        if self.consensus.dispute.load().is_none() {
            warn!(head = hex::encode(own.head), "{message}");
        }
        self.set_dispute(Some(message)).await;
    }

    /// The record keeps a restart from settling a dispute in favour of the node that returns first.
    async fn set_dispute(&self, alarm: Option<String>) {
        let previous = self.consensus.dispute.swap(alarm.clone().map(Arc::new));
        if previous.as_deref() == alarm.as_ref() {
            return;
        }

        let peers = self.consensus.peers.clone();
        let writing = spawn_blocking(move || peers.registry().set_dispute(alarm.as_deref()));
        if let Ok(Err(fault)) = writing.await {
            warn!(error = %fault, "cannot record whether the history is in dispute");
        }
    }

    /// The record keeps a restarted node from serving while its peers are unreachable.
    async fn record_contradiction(&self, own: Digest, nodes: &[u64]) {
        let id = self.consensus.id;
        let reason = format!(
            "state diverged: at revision {} the history of node {id} is not that of nodes \
             {nodes:?}. {}",
            own.revision,
            remedy(id)
        );

        let peers = self.consensus.peers.clone();
        let recorded = reason.clone();
        let writing = spawn_blocking(move || peers.registry().set_divergence(Some(&recorded)));
        if let Ok(Err(fault)) = writing.await {
            warn!(error = %fault, "cannot record that the state has diverged");
        }
        self.fail(reason);
    }

    /// Only the first reason is kept.
    fn fail(&self, reason: String) {
        drop(self.failure.set(Arc::new(reason)));
    }
}

fn remedy(id: u64) -> String {
    format!(
        "Its data is unchanged: save it with `bailiwick-node backup create`. To continue with the \
         other nodes' history, move the data directory aside and run `bailiwick cluster replace \
         {id}`. To continue with this one, stop all nodes and restore that backup"
    )
}

/// Whether two entries can be in one log, in which IDs increase with the index.
fn fit_one_log(entry: LogId, other: LogId) -> bool {
    entry.cmp(&other) == entry.index.cmp(&other.index)
}

/// Compares this node's digest with the replies of the other voters.
fn evaluate(
    (own_id, own): (u64, Digest),
    voters: &BTreeSet<u64>,
    replies: &BTreeMap<u64, Digest>,
) -> Verdict {
    let quorum = voters.len() / 2 + 1;
    let holders = |digest: &Digest| -> Vec<u64> {
        replies.iter().filter(|(_, reply)| *reply == digest).map(|(id, _)| *id).collect()
    };

    if holders(&own).len() + usize::from(voters.contains(&own_id)) >= quorum {
        return Verdict::Confirmed;
    }

    // A sole voter is a quorum, but one peer must not be able to stop its learners.
    if let Some(nodes) = replies.values().map(holders).find(|nodes| nodes.len() >= quorum.max(2)) {
        return Verdict::Contradicted(nodes);
    }

    let differing: Vec<u64> =
        replies.iter().filter(|(_, reply)| **reply != own).map(|(id, _)| *id).collect();
    if differing.is_empty() { Verdict::Inconclusive } else { Verdict::Disputed(differing) }
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::LeaderId;

    use super::Verdict::*;
    use super::*;

    const LEARNER: u64 = 9;

    /// The verdict of a node with the hash 1, given the hashes of the voters from node 2 on.
    fn verdict(id: u64, voters: impl IntoIterator<Item = u64>, heads: &[u8]) -> Verdict {
        let digest = |head| Digest { revision: Revision(7), head: [head; 32] };
        let replies = (2..).zip(heads.iter().copied().map(digest)).collect();
        evaluate((id, digest(1)), &voters.into_iter().collect(), &replies)
    }

    #[test]
    fn one_peer_stops_no_node() {
        assert_eq!(verdict(1, 1..=1, &[]), Confirmed);
        assert_eq!(verdict(LEARNER, [2], &[2]), Disputed(vec![2]));
        assert_eq!(verdict(1, 1..=2, &[2]), Disputed(vec![2]));
        assert_eq!(verdict(1, 1..=3, &[2]), Disputed(vec![2]));
        assert_eq!(verdict(1, 1..=3, &[2, 1]), Confirmed);
        assert_eq!(verdict(1, 1..=5, &[2, 1, 1]), Confirmed);
    }

    #[test]
    fn only_a_quorum_with_one_history_contradicts_a_node() {
        assert_eq!(verdict(1, 1..=3, &[2, 2]), Contradicted(vec![2, 3]));
        assert_eq!(verdict(1, 1..=3, &[2, 3]), Disputed(vec![2, 3]));
        assert_eq!(verdict(LEARNER, 2..=3, &[2, 2]), Contradicted(vec![2, 3]));
        assert_eq!(verdict(1, 1..=5, &[2, 2, 1]), Disputed(vec![2, 3]));
        assert_eq!(verdict(1, 1..=5, &[2, 2, 1, 2]), Contradicted(vec![2, 3, 5]));
    }

    #[test]
    fn too_few_replies_settle_nothing() {
        assert_eq!(verdict(1, 1..=3, &[]), Inconclusive);
        assert_eq!(verdict(1, 1..=5, &[1]), Inconclusive);
        assert_eq!(verdict(LEARNER, 2..=4, &[1]), Inconclusive);
    }

    #[test]
    fn an_entry_conflicts_with_a_committed_one_unless_their_order_is_that_of_their_indexes() {
        let at = |term, index| LogId { leader_id: LeaderId { term, node_id: 1 }, index };
        for fitting in [at(2, 9), at(3, 9), at(3, 10), at(3, 11), at(4, 11)] {
            assert!(fit_one_log(fitting, at(3, 10)), "{fitting}");
        }
        for conflicting in [at(4, 9), at(4, 10), at(2, 10), at(2, 11)] {
            assert!(!fit_one_log(conflicting, at(3, 10)), "{conflicting}");
        }
    }
}

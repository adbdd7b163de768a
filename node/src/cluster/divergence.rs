//! Detects state divergence by comparing histories with the other nodes once a minute. Nodes that
//! apply the same log have the same history. A node that differs from a majority has a corrupt
//! state (from a memory, disk or software fault), so it stops serving requests and reports that.
//!
//! The history is a hash over all changes so far and is stored for each revision, so a comparison
//! costs one message per node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::Revision;
use bailiwick_storage::{AuditReader, Views};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};
use tracing::{error, warn};

use super::consensus::Consensus;
use super::membership::Membership;
use super::peers::Purpose;
use super::wire;

/// The topic of the request between nodes.
pub const TOPIC: &str = "history";

/// How often histories are compared.
const COMPARE_INTERVAL: Duration = Duration::from_secs(60);
/// How soon a comparison is repeated if too few nodes replied to outvote one.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How often a node checks whether a comparison is due, and whether it must step down.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a lagging node waits to apply the requested entry.
const CATCH_UP_WAIT: Duration = Duration::from_secs(2);
/// How long a peer has to reply.
const REPLY_WAIT: Duration = Duration::from_secs(3);

/// A node's history at an applied log entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The last entry applied.
    index: u64,
    revision: Revision,
    head: [u8; 32],
}

/// A peer's history at the entry of a [`Checkpoint`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct HistoryDigest {
    /// The requested revision, or the peer's own if it had a different one at that entry.
    revision: Revision,
    /// The history hash at that revision.
    head: [u8; 32],
}

/// The result of a comparison.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Verdict {
    /// A majority of the voters agrees with this node, and no node differs.
    Same,
    /// No node differs, but too few replied.
    Inconclusive,
    /// These nodes differ, and this one is not outvoted.
    Differ(Vec<u64>),
    /// A majority of the voters agrees on another history.
    Outvoted,
}

/// Detects whether this node's state has diverged from the other nodes'.
pub struct Divergence {
    consensus: Consensus,
    views: Views,
    audit: AuditReader,
    membership: Arc<Membership>,
    /// Why this node serves nothing, if a majority has another history.
    corruption: ArcSwapOption<String>,
    /// Whose history differs from this node's, if too few nodes replied to tell which is wrong.
    disagreement: ArcSwapOption<String>,
}

impl Divergence {
    /// Starts with the verdict that the data directory has recorded.
    pub fn new(
        consensus: Consensus,
        views: Views,
        audit: AuditReader,
        membership: Arc<Membership>,
    ) -> Self {
        let corruption = consensus.peers.registry().divergence().as_deref().map(alarm).into();
        Self {
            consensus,
            views,
            audit,
            membership,
            corruption,
            disagreement: ArcSwapOption::empty(),
        }
    }

    /// Why this node's state must not be used, if a majority has another history.
    pub fn corruption(&self) -> Option<Arc<String>> {
        self.corruption.load_full()
    }

    pub fn alarms(&self) -> impl Iterator<Item = String> {
        [self.corruption(), self.disagreement.load_full()]
            .into_iter()
            .flatten()
            .map(|alarm| alarm.to_string())
    }

    /// Compares histories periodically. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        let mut next = Instant::now();
        loop {
            ticks.tick().await;
            if self.corruption().is_some() {
                // A leader with a wrong state would report wrong outcomes.
                self.membership.step_down("the state has diverged").await;
            }

            if Instant::now() >= next && self.views.load().state.cluster.is_some() {
                let is_conclusive = self.compare_histories().await;
                let interval = if is_conclusive { COMPARE_INTERVAL } else { RETRY_INTERVAL };
                next = Instant::now() + interval;
            }
        }
    }

    fn current_checkpoint(&self) -> Checkpoint {
        let view = self.views.load();
        Checkpoint {
            index: view.applied_index().unwrap_or(0),
            revision: view.revision,
            head: view.state.history,
        }
    }

    /// This node's history at a peer's checkpoint. Returns `None` if this node has not reached that
    /// entry or no longer has its history.
    pub async fn digest_at(&self, checkpoint: &Checkpoint) -> Option<HistoryDigest> {
        let mut progress = self.views.subscribe();
        let reached = progress
            .wait_for(|(applied, _)| applied.is_some_and(|applied| applied >= checkpoint.index));
        timeout(CATCH_UP_WAIT, reached).await.ok()?.ok()?;

        let own = self.current_checkpoint();
        // At the same entry, everything must match.
        if own.index == checkpoint.index || own.revision <= checkpoint.revision {
            return Some(HistoryDigest { revision: own.revision, head: own.head });
        }

        // This node has applied later changes, so the hash is looked up in the audit log.
        let audit = self.audit.clone();
        let revision = checkpoint.revision;
        let head =
            tokio::task::spawn_blocking(move || audit.head_at(revision)).await.ok()?.ok()??;
        Some(HistoryDigest { revision, head })
    }

    /// Runs one comparison. Returns whether enough nodes replied to be able to outvote this one.
    async fn compare_histories(&self) -> bool {
        let checkpoint = self.current_checkpoint();
        let own = HistoryDigest { revision: checkpoint.revision, head: checkpoint.head };
        let metrics = self.consensus.metrics();
        let membership = metrics.membership_config.membership();

        let mut requests = Vec::new();
        for (&id, node) in membership.nodes().filter(|(id, _)| **id != self.consensus.id) {
            requests.push(async move {
                let digest = self.ask_digest(id, &node.peer, checkpoint).await?;
                Some((id, digest))
            });
        }
        let replies: BTreeMap<u64, HistoryDigest> =
            join_all(requests).await.into_iter().flatten().collect();

        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        let verdict = evaluate((self.consensus.id, own), &voters, &replies);
        self.record_verdict(verdict, own).await;
        replies.len() > voters.len() / 2
    }

    /// Asks a peer for its history at a checkpoint. Returns `None` if the peer does not provide it.
    async fn ask_digest(
        &self,
        id: u64,
        address: &str,
        checkpoint: Checkpoint,
    ) -> Option<HistoryDigest> {
        let request = wire::encode(&checkpoint).ok()?;
        let call = self.consensus.peers.call(
            (id, address),
            Purpose::History,
            REPLY_WAIT,
            |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), request).await },
        );
        let reply = call.await.ok()?.ok()?;
        wire::decode::<Option<HistoryDigest>>(&reply).ok()?
    }

    /// Raises or clears the alarms. `own` is the history that was compared.
    async fn record_verdict(&self, verdict: Verdict, own: HistoryDigest) {
        match verdict {
            Verdict::Same => {
                self.set_corruption(None).await;
                self.disagreement.store(None);
            }
            // An outvoted node stays outvoted while it is partitioned from the others.
            Verdict::Inconclusive => {}
            Verdict::Differ(nodes) => {
                let message = format!(
                    "state divergence at revision {}: node {} and nodes {nodes:?} have different \
                     histories, and too few nodes are reachable to determine which is correct; \
                     start the other nodes",
                    own.revision, self.consensus.id
                );
                warn!(head = hex::encode(own.head), "{message}");
                self.disagreement.store(Some(Arc::new(message)));
            }
            Verdict::Outvoted => {
                let id = self.consensus.id;
                let message = format!(
                    "at revision {} the history of node {id} is not that of the other nodes: its \
                     state is wrong, and it answers nothing. Remove it (`bailiwick cluster remove \
                     {id}`), and add a new node under an id that was never used",
                    own.revision
                );
                error!(head = hex::encode(own.head), "{}", alarm(&message));
                self.set_corruption(Some(message)).await;
            }
        }
    }

    /// Records why this node's state is corrupt, or that it is not.
    ///
    /// The verdict takes effect at once, and is then synced, so that a restart does not clear it. A
    /// node that crashes in between starts with the previous verdict, until its next comparison.
    async fn set_corruption(&self, reason: Option<String>) {
        self.corruption.store(reason.as_deref().map(alarm));

        let peers = self.consensus.peers.clone();
        let writing =
            tokio::task::spawn_blocking(move || peers.registry().set_divergence(reason.as_deref()));
        if let Ok(Err(fault)) = writing.await {
            warn!(error = %fault, "cannot record whether the state has diverged");
        }
    }
}

/// Compares this node's history with the replies. Learners can differ, but only voters count
/// towards a quorum.
fn evaluate(
    (own_id, own): (u64, HistoryDigest),
    voters: &BTreeSet<u64>,
    replies: &BTreeMap<u64, HistoryDigest>,
) -> Verdict {
    let quorum = voters.len() / 2 + 1;

    let mut differing = Vec::new();
    let mut votes: BTreeMap<HistoryDigest, usize> = BTreeMap::new();
    for (id, digest) in replies.iter().filter(|(_, digest)| **digest != own) {
        differing.push(*id);
        if voters.contains(id) {
            *votes.entry(*digest).or_default() += 1;
        }
    }

    if votes.values().any(|count| *count >= quorum) {
        return Verdict::Outvoted;
    }
    if !differing.is_empty() {
        return Verdict::Differ(differing);
    }

    let agreeing = voters.iter().filter(|id| **id == own_id || replies.contains_key(id)).count();
    if agreeing >= quorum { Verdict::Same } else { Verdict::Inconclusive }
}

/// The alarm for a divergence, given the reason that the data directory records.
fn alarm(reason: &str) -> Arc<String> {
    Arc::new(format!("state diverged: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(revision: u64, head: u8) -> HistoryDigest {
        HistoryDigest { revision: Revision(revision), head: [head; 32] }
    }

    fn evaluate_replies(voters: u64, replies: &[(u64, HistoryDigest)]) -> Verdict {
        evaluate((1, at(7, 1)), &(1..=voters).collect(), &replies.iter().copied().collect())
    }

    #[test]
    fn a_node_that_differs_from_a_majority_is_outvoted() {
        assert_eq!(evaluate_replies(3, &[(2, at(7, 1)), (3, at(7, 1))]), Verdict::Same);
        assert_eq!(
            evaluate_replies(3, &[(2, at(7, 2)), (3, at(7, 2))]),
            Verdict::Outvoted,
            "another history"
        );
        assert_eq!(
            evaluate_replies(3, &[(2, at(6, 1)), (3, at(6, 1))]),
            Verdict::Outvoted,
            "this node has a change that the others haven't"
        );
        assert_eq!(
            evaluate_replies(5, &[(2, at(7, 2)), (3, at(7, 2)), (4, at(7, 1))]),
            Verdict::Differ(vec![2, 3]),
            "two of five are not a majority"
        );
    }

    #[test]
    fn no_node_is_outvoted_without_a_majority() {
        assert_eq!(evaluate_replies(3, &[]), Verdict::Inconclusive);
        assert_eq!(evaluate_replies(3, &[(2, at(7, 1))]), Verdict::Same, "two of three");
        assert_eq!(evaluate_replies(3, &[(2, at(7, 2))]), Verdict::Differ(vec![2]), "one of three");
        assert_eq!(
            evaluate_replies(3, &[(2, at(7, 2)), (3, at(7, 3))]),
            Verdict::Differ(vec![2, 3]),
            "all three differ"
        );
        assert_eq!(
            evaluate_replies(2, &[(2, at(7, 2)), (3, at(7, 2))]),
            Verdict::Differ(vec![2, 3]),
            "learners don't count"
        );
    }
}

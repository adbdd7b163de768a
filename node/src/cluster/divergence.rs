//! Detects state divergence by comparing with the other nodes once a minute. Nodes that apply the
//! same log have the same history and the same objects. A node that differs from a majority has a
//! corrupt state (from a memory, disk or software fault), so it stops serving requests.
//!
//! The history is a hash over all changes so far and is stored for each revision, so comparing it
//! costs one message per node. It misses a wrong object until that object changes, so nodes with
//! equal histories also hash and compare their objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::Revision;
use bailiwick_storage::{
    AuditPage, AuditReader, Order, Storage, View, Views, objects_hash, repair,
};
use bytes::Bytes;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use tracing::{error, warn};

use super::consensus::Consensus;
use super::membership::Membership;
use super::peers::Purpose;
use super::{build, wire};

/// The topic of a [`Checkpoint`] between nodes.
pub const TOPIC: &str = "history";
/// The topic of a [`ContentRequest`] between nodes.
pub const CONTENT_TOPIC: &str = "content";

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
/// How long a peer has to reply if it must hash its objects first.
const HASH_WAIT: Duration = Duration::from_secs(30);
/// After hashing its objects, a node waits at least this many times as long before it compares
/// them again, so that a large state does not keep it busy.
const HASH_PAUSE_FACTOR: u32 = 200;
/// How many revisions a node undoes in order to hash its objects for a lagging peer.
const REVISIONS_UNDONE_MAX: u64 = 256;

/// A node's history at an applied log entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The last entry applied.
    index: u64,
    revision: Revision,
    head: [u8; 32],
}

impl Checkpoint {
    fn of(view: &View) -> Self {
        let index = view.applied_index().unwrap_or(0);
        Self { index, revision: view.revision, head: view.state.history }
    }
}

/// Asks for the hash of a peer's objects at a checkpoint.
#[derive(Serialize, Deserialize)]
pub struct ContentRequest {
    checkpoint: Checkpoint,
    /// The sender's build. Another build may encode the same objects differently.
    build: String,
}

/// A peer's history, or the hash of its objects, at the entry of a [`Checkpoint`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Digest {
    /// The requested revision, or the peer's own if it had a different one at that entry.
    revision: Revision,
    /// The hash at that revision.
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
    /// A majority of the voters agrees on another hash.
    Outvoted,
}

/// Detects whether this node's state has diverged from the other nodes'.
pub struct Divergence {
    consensus: Consensus,
    views: Views,
    audit: AuditReader,
    membership: Arc<Membership>,
    storage: Arc<Storage>,
    /// Why this node serves nothing, if a majority has another state.
    corruption: ArcSwapOption<String>,
    /// Whose state differs from this node's, if too few nodes replied to tell which is wrong.
    disagreement: ArcSwapOption<String>,
}

impl Divergence {
    /// Starts with the verdict that the data directory has recorded.
    pub fn new(
        consensus: Consensus,
        views: Views,
        audit: AuditReader,
        membership: Arc<Membership>,
        storage: Arc<Storage>,
    ) -> Self {
        let corruption = consensus.peers.registry().divergence().as_deref().map(alarm).into();
        Self {
            consensus,
            views,
            audit,
            membership,
            storage,
            corruption,
            disagreement: ArcSwapOption::empty(),
        }
    }

    /// Why this node's state must not be used, if a majority has another state.
    pub fn corruption(&self) -> Option<Arc<String>> {
        self.corruption.load_full()
    }

    pub fn alarms(&self) -> impl Iterator<Item = String> {
        [self.corruption(), self.disagreement.load_full()]
            .into_iter()
            .flatten()
            .map(|alarm| alarm.to_string())
    }

    /// Compares states periodically. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        let mut next = Instant::now();
        let mut next_hash = next;
        loop {
            ticks.tick().await;
            if self.corruption().is_some() {
                // A leader with a wrong state would report wrong outcomes.
                self.membership.step_down("the state has diverged").await;
            }

            if Instant::now() >= next && self.views.load().state.cluster.is_some() {
                let is_conclusive = self.compare(&mut next_hash).await;
                let interval = if is_conclusive { COMPARE_INTERVAL } else { RETRY_INTERVAL };
                next = Instant::now() + interval;
            }
        }
    }

    /// This node's history at a peer's checkpoint. Returns `None` if this node has not reached that
    /// entry or no longer has its history.
    pub async fn digest_at(&self, checkpoint: &Checkpoint) -> Option<Digest> {
        self.catch_up_with(checkpoint).await?;

        let own = Checkpoint::of(&self.views.load());
        // At the same entry, everything must match.
        if own.index == checkpoint.index || own.revision <= checkpoint.revision {
            return Some(Digest { revision: own.revision, head: own.head });
        }

        // This node has applied later changes, so the hash is looked up in the audit log.
        let audit = self.audit.clone();
        let revision = checkpoint.revision;
        let head = spawn_blocking(move || audit.head_at(revision)).await.ok()?.ok()??;
        Some(Digest { revision, head })
    }

    /// The hash of this node's objects at a peer's checkpoint, if that is comparable.
    pub async fn content_at(&self, request: &ContentRequest) -> Option<Digest> {
        if request.build != build().long_version() {
            return None;
        }
        self.catch_up_with(&request.checkpoint).await?;

        let revision = request.checkpoint.revision;
        if self.views.load().revision.0.saturating_sub(revision.0) > REVISIONS_UNDONE_MAX {
            return None;
        }

        let audit = self.audit.clone();
        let head = spawn_blocking(move || hash_objects_at(&audit, revision)).await.ok()??;
        Some(Digest { revision, head })
    }

    /// Waits briefly until this node has applied a checkpoint's entry.
    async fn catch_up_with(&self, checkpoint: &Checkpoint) -> Option<()> {
        let mut progress = self.views.subscribe();
        let reached = progress.wait_for(|(applied, _)| *applied >= Some(checkpoint.index));
        timeout(CATCH_UP_WAIT, reached).await.ok()?.ok().map(drop)
    }

    /// Runs one comparison, which includes the objects from `next_hash` on. Returns `false` if it
    /// should be repeated soon, because too few voters replied to be able to outvote this node.
    async fn compare(&self, next_hash: &mut Instant) -> bool {
        let checkpoint = Checkpoint::of(&self.views.load());
        let metrics = self.consensus.metrics();
        let membership = metrics.membership_config.membership();
        let voters: BTreeSet<u64> = membership.voter_ids().collect();

        let others = membership.nodes().map(|(id, _)| *id).filter(|id| *id != self.consensus.id);
        let histories = self.ask_all(others, TOPIC, &checkpoint, REPLY_WAIT).await;
        let own = Digest { revision: checkpoint.revision, head: checkpoint.head };

        match evaluate((self.consensus.id, own), &voters, &histories) {
            Verdict::Same if histories.is_empty() => self.clear_alarms().await,
            Verdict::Same if Instant::now() >= *next_hash => {
                let pause = self.compare_objects(&voters, histories.keys().copied()).await;
                *next_hash = Instant::now() + pause;
                if pause < COMPARE_INTERVAL {
                    return false;
                }
            }
            // An outvoted node stays outvoted while it is partitioned from the others.
            Verdict::Same | Verdict::Inconclusive => {}
            Verdict::Differ(nodes) => self.record_disagreement("histories", own, &nodes),
            Verdict::Outvoted => self.record_outvoted("history", own).await,
        }

        can_outvote(&voters, &histories)
    }

    /// Compares the objects with those of peers that have the same history. Returns how long to
    /// wait before doing so again.
    async fn compare_objects(
        &self,
        voters: &BTreeSet<u64>,
        peers: impl Iterator<Item = u64>,
    ) -> Duration {
        let view = self.views.load();
        let checkpoint = Checkpoint::of(&view);
        let request = ContentRequest { checkpoint, build: build().long_version() };
        let hashing = spawn_blocking(move || {
            let began = Instant::now();
            (objects_hash(&view.state), began.elapsed())
        });
        let replies = self.ask_all(peers, CONTENT_TOPIC, &request, HASH_WAIT).await;
        let Ok((head, hash_time)) = hashing.await else { return COMPARE_INTERVAL };

        let own = Digest { revision: checkpoint.revision, head };
        let mut pause = hash_time * HASH_PAUSE_FACTOR;
        match evaluate((self.consensus.id, own), voters, &replies) {
            Verdict::Same => {
                self.clear_alarms().await;
                pause = pause.max(COMPARE_INTERVAL);
            }
            Verdict::Inconclusive => {}
            Verdict::Differ(nodes) => self.record_disagreement("content", own, &nodes),
            // If a rebuild has not helped, the cause is not the disk.
            Verdict::Outvoted if repair::was_outvoted() => {
                self.record_outvoted("content", own).await;
            }
            Verdict::Outvoted => self.rebuild_state(own.revision).await,
        }
        pause
    }

    /// Asks peers for a digest, and returns those that they provide.
    async fn ask_all(
        &self,
        peers: impl Iterator<Item = u64>,
        topic: &str,
        request: &impl Serialize,
        wait: Duration,
    ) -> BTreeMap<u64, Digest> {
        let Ok(request) = wire::encode(request) else { return BTreeMap::new() };
        let replies = peers.map(|id| self.ask(id, topic, request.clone(), wait));
        join_all(replies).await.into_iter().flatten().collect()
    }

    async fn ask(
        &self,
        id: u64,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Option<(u64, Digest)> {
        let node = self.consensus.member(id)?;
        let call = self.consensus.peers.call(
            (id, &node.peer),
            Purpose::History,
            wait,
            |client, ctx| async move { client.ask(ctx, topic.to_owned(), request).await },
        );
        let reply = call.await.ok()?.ok()?;
        Some((id, wire::decode::<Option<Digest>>(&reply).ok()??))
    }

    async fn clear_alarms(&self) {
        self.set_corruption(None).await;
        self.disagreement.store(None);
    }

    fn record_disagreement(&self, compared: &str, own: Digest, nodes: &[u64]) {
        let message = format!(
            "state divergence at revision {}: node {} and nodes {nodes:?} have different \
             {compared}, and too few nodes are reachable to determine which is correct; start the \
             other nodes",
            own.revision, self.consensus.id
        );
        warn!(head = hex::encode(own.head), "{message}");
        self.disagreement.store(Some(Arc::new(message)));
    }

    async fn record_outvoted(&self, compared: &str, own: Digest) {
        let id = self.consensus.id;
        let message = format!(
            "at revision {} the {compared} of node {id} is not that of the other nodes: its state \
             is wrong, and it answers nothing. Stop it, move its data directory aside, and \
             run `bailiwick cluster replace {id}`",
            own.revision
        );
        error!(head = hex::encode(own.head), "{}", alarm(&message));
        self.set_corruption(Some(message)).await;
    }

    /// Stops answering, and fails the storage, so that the node restarts and rebuilds its state.
    async fn rebuild_state(&self, revision: Revision) {
        let id = self.consensus.id;
        let reason = alarm(&format!(
            "at revision {revision} the content of node {id} is not that of the other nodes"
        ));
        self.corruption.store(Some(reason.clone()));

        let storage = self.storage.clone();
        drop(spawn_blocking(move || storage.distrust_state(&reason)).await);
    }

    /// Records why this node's state is corrupt, or that it is not.
    ///
    /// The verdict takes effect at once, and is then synced, so that a restart does not clear it. A
    /// node that crashes in between starts with the previous verdict, until its next comparison.
    async fn set_corruption(&self, reason: Option<String>) {
        self.corruption.store(reason.as_deref().map(alarm));

        let peers = self.consensus.peers.clone();
        let writing = spawn_blocking(move || peers.registry().set_divergence(reason.as_deref()));
        if let Ok(Err(fault)) = writing.await {
            warn!(error = %fault, "cannot record whether the state has diverged");
        }
    }
}

/// The hash of the objects at a past revision. `None` if an erasure has rewritten them since.
fn hash_objects_at(audit: &AuditReader, revision: Revision) -> Option<[u8; 32]> {
    let state = audit.state_at(revision).ok()??;

    let later =
        AuditPage { from: Revision(revision.0 + 1), order: Order::Ascending, max: usize::MAX };
    for row in audit.about(&[], later).ok()? {
        if row.ok()?.changes.iter().any(|change| change.marks_erasure()) {
            return None;
        }
    }
    Some(objects_hash(&state))
}

/// Compares this node's digest with the replies. Learners can differ, but only voters count
/// towards a quorum.
fn evaluate(
    (own_id, own): (u64, Digest),
    voters: &BTreeSet<u64>,
    replies: &BTreeMap<u64, Digest>,
) -> Verdict {
    let quorum = voters.len() / 2 + 1;

    let mut differing = Vec::new();
    let mut votes: BTreeMap<Digest, usize> = BTreeMap::new();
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

/// Whether a majority of the voters has replied. A learner's reply decides nothing.
fn can_outvote(voters: &BTreeSet<u64>, replies: &BTreeMap<u64, Digest>) -> bool {
    replies.keys().filter(|id| voters.contains(id)).count() > voters.len() / 2
}

/// The alarm for a divergence, given the reason that the data directory records.
fn alarm(reason: &str) -> Arc<String> {
    Arc::new(format!("state diverged: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(revision: u64, head: u8) -> Digest {
        Digest { revision: Revision(revision), head: [head; 32] }
    }

    fn evaluate_replies(voters: u64, replies: &[(u64, Digest)]) -> Verdict {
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
    fn a_learners_reply_does_not_make_a_comparison_conclusive() {
        let voters = BTreeSet::from([1, 2, 3]);
        assert!(can_outvote(&voters, &[(2, at(7, 1)), (3, at(7, 1))].into()));
        assert!(!can_outvote(&voters, &[(2, at(7, 1)), (4, at(7, 1))].into()));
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

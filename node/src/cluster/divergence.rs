//! Each minute a node compares its history with the other nodes'. All that apply the same log have the same history; one that differs
//! from a majority has a wrong state (a fault of its memory, its disk or its program), answers nothing from then on, and says so.
//!
//! The history is a hash over all changes so far, kept for each revision, so a comparison costs a message to each node.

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

/// The name of the question between nodes.
pub const TOPIC: &str = "history";

/// How often histories are compared.
const EVERY: Duration = Duration::from_secs(60);
/// How soon they are compared again if too few nodes answered to outvote one.
const AGAIN: Duration = Duration::from_secs(5);
/// How often a node looks whether it is time, and whether it leads although it shouldn't.
const LOOK: Duration = Duration::from_secs(1);
/// How long a node that lags may take to reach what it is asked about.
const REACH_WAIT: Duration = Duration::from_secs(2);
/// How long an answer may take.
const ANSWER_WAIT: Duration = Duration::from_secs(3);

/// A node's history when it had applied an entry of the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The last entry applied.
    index: u64,
    revision: Revision,
    head: [u8; 32],
}

/// What another node says of the same entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct HistoryDigest {
    /// The revision that was asked about; another, if the node didn't have that one then.
    revision: Revision,
    /// The history there.
    head: [u8; 32],
}

/// What comparing has found.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Verdict {
    /// A majority of the voters agrees with this node, and nobody differs.
    Same,
    /// Nobody differs, but too few were heard.
    Unheard,
    /// These nodes differ, and this one is not outvoted.
    Differ(Vec<u64>),
    /// A majority of the voters agrees on another history.
    Outvoted,
}

fn judge(
    (us, own): (u64, HistoryDigest),
    voters: &BTreeSet<u64>,
    told: &BTreeMap<u64, HistoryDigest>,
) -> Verdict {
    let mut others: BTreeMap<HistoryDigest, usize> = BTreeMap::new();
    for (_, theirs) in told.iter().filter(|(id, theirs)| voters.contains(id) && **theirs != own) {
        *others.entry(*theirs).or_default() += 1;
    }
    if others.values().any(|agree| *agree > voters.len() / 2) {
        return Verdict::Outvoted;
    }
    let differ: Vec<u64> =
        told.iter().filter(|(_, theirs)| **theirs != own).map(|(id, _)| *id).collect();
    let agree = voters.iter().filter(|id| **id == us || told.contains_key(id)).count();
    match differ.is_empty() {
        false => Verdict::Differ(differ),
        true if agree > voters.len() / 2 => Verdict::Same,
        true => Verdict::Unheard,
    }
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
        let corruption = consensus.peers.folders().wrong().map(Arc::new).into();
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
        let mut ticks = ticker(LOOK);
        let mut next = Instant::now();
        loop {
            ticks.tick().await;
            if self.corruption().is_some() {
                // A leader with a wrong state would report wrong outcomes.
                self.membership.step_down("its state has diverged").await;
            }
            if Instant::now() >= next && self.views.load().state.cluster.is_some() {
                let is_conclusive = self.compare_histories().await;
                next = Instant::now() + if is_conclusive { EVERY } else { AGAIN };
            }
        }
    }

    fn seen(&self) -> Checkpoint {
        let view = self.views.load();
        Checkpoint {
            index: view.applied_index().unwrap_or(0),
            revision: view.revision,
            head: view.state.history,
        }
    }

    /// This node's history at the entry that another asks about; none if it has not come so far, or no longer has it.
    pub async fn own_history(&self, asked: &Checkpoint) -> Option<HistoryDigest> {
        let mut progress = self.views.subscribe();
        let reached =
            progress.wait_for(|(applied, _)| applied.is_some_and(|applied| applied >= asked.index));
        timeout(REACH_WAIT, reached).await.ok()?.ok()?;
        let own = self.seen();
        // At the same entry all must be the same. Later ones may have come here: then the revision asked about is looked up.
        if own.index == asked.index || own.revision <= asked.revision {
            return Some(HistoryDigest { revision: own.revision, head: own.head });
        }
        let (audit, revision) = (self.audit.clone(), asked.revision);
        let head =
            tokio::task::spawn_blocking(move || audit.head_at(revision)).await.ok()?.ok()??;
        Some(HistoryDigest { revision, head })
    }

    /// Compares once. Whether so many answered that they could have outvoted this node.
    async fn compare_histories(&self) -> bool {
        let asked = self.seen();
        let own = HistoryDigest { revision: asked.revision, head: asked.head };
        let m = self.consensus.metrics();
        let membership = m.membership_config.membership();
        let others = membership.nodes().filter(|(id, _)| **id != self.consensus.id).map(
            |(id, node)| async move {
                let question = wire::encode(&asked).ok()?;
                let call = self.consensus.peers.call(
                    (*id, &node.peer),
                    Purpose::History,
                    ANSWER_WAIT,
                    |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), question).await },
                );
                let told: Option<HistoryDigest> = wire::decode(&call.await.ok()?.ok()?).ok()?;
                Some((*id, told?))
            },
        );
        let told: BTreeMap<u64, HistoryDigest> =
            join_all(others).await.into_iter().flatten().collect();
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        match judge((self.consensus.id, own), &voters, &told) {
            Verdict::Same => {
                self.set_corruption(None).await;
                self.disagreement.store(None);
            }
            // One that was outvoted stays so while it is cut off.
            Verdict::Unheard => {}
            Verdict::Differ(nodes) => {
                let why = format!(
                    "at revision {} node {} and nodes {nodes:?} have different histories, and too few answer to tell whose state is wrong: \
                     start the others",
                    own.revision, self.consensus.id
                );
                warn!(head = hex::encode(own.head), "{why}");
                self.disagreement.store(Some(Arc::new(why)));
            }
            Verdict::Outvoted => {
                let id = self.consensus.id;
                let why = format!(
                    "at revision {} the history of node {id} is not that of the other nodes: its state is wrong, and it answers nothing. Remove \
                     it (`bailiwick cluster remove {id}`), and add a new node under an id that was never used",
                    own.revision
                );
                error!(head = hex::encode(own.head), "{why}");
                self.set_corruption(Some(why)).await;
            }
        }
        told.len() > voters.len() / 2
    }

    /// Records why this node's state is wrong, or that it is not, for now and for the next start.
    async fn set_corruption(&self, reason: Option<String>) {
        self.corruption.store(reason.clone().map(Arc::new));
        let peers = self.consensus.peers.clone();
        let writing =
            tokio::task::spawn_blocking(move || peers.folders().set_wrong(reason.as_deref()));
        if let Ok(Err(fault)) = writing.await {
            warn!(%fault, "cannot record whether the state has diverged");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(revision: u64, head: u8) -> HistoryDigest {
        HistoryDigest { revision: Revision(revision), head: [head; 32] }
    }

    fn judged(voters: u64, told: &[(u64, HistoryDigest)]) -> Verdict {
        judge((1, at(7, 1)), &(1..=voters).collect(), &told.iter().copied().collect())
    }

    #[test]
    fn one_that_differs_from_a_majority_is_outvoted() {
        assert_eq!(judged(3, &[(2, at(7, 1)), (3, at(7, 1))]), Verdict::Same);
        assert_eq!(
            judged(3, &[(2, at(7, 2)), (3, at(7, 2))]),
            Verdict::Outvoted,
            "another history"
        );
        assert_eq!(
            judged(3, &[(2, at(6, 1)), (3, at(6, 1))]),
            Verdict::Outvoted,
            "this node has a change that the others haven't"
        );
        assert_eq!(
            judged(5, &[(2, at(7, 2)), (3, at(7, 2)), (4, at(7, 1))]),
            Verdict::Differ(vec![2, 3]),
            "two of five are no majority"
        );
    }

    #[test]
    fn without_a_majority_nobody_is_said_to_be_wrong() {
        assert_eq!(judged(3, &[]), Verdict::Unheard);
        assert_eq!(judged(3, &[(2, at(7, 1))]), Verdict::Same, "two of three");
        assert_eq!(judged(3, &[(2, at(7, 2))]), Verdict::Differ(vec![2]), "one of three");
        assert_eq!(
            judged(3, &[(2, at(7, 2)), (3, at(7, 3))]),
            Verdict::Differ(vec![2, 3]),
            "each has another"
        );
        assert_eq!(
            judged(2, &[(2, at(7, 2)), (3, at(7, 2))]),
            Verdict::Differ(vec![2, 3]),
            "learners don't count"
        );
    }
}

//! Each minute a node compares its history with the other nodes'. All that apply the same log have the same history; one that differs
//! from a majority has a wrong state (a fault of its memory, its disk or its program), answers nothing from then on, and says so.
//!
//! The history is a hash over all changes so far, kept for each revision, so a comparison costs a message to each node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::MemberChange;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::App;
use super::members::plan;
use crate::raft::peers::Purpose;
use crate::raft::{hex, wire};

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
pub struct Seen {
    /// The last entry applied.
    index: u64,
    revision: Revision,
    head: [u8; 32],
}

/// What another node says of the same entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Told {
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

fn judge((us, own): (u64, Told), voters: &BTreeSet<u64>, told: &BTreeMap<u64, Told>) -> Verdict {
    let mut others: BTreeMap<Told, usize> = BTreeMap::new();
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

/// Compares histories each minute, and gives leadership away where this node differs, until stopped.
pub async fn rounds(app: App, stop: CancellationToken) {
    let mut looks = interval(LOOK);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut next = Instant::now();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = looks.tick() => {}
        }
        if app.differs.load().is_some() {
            app.give_leadership_away().await;
        }
        if Instant::now() >= next && app.views.load().state.cluster.is_some() {
            let enough = app.compare_histories().await;
            next = Instant::now() + if enough { EVERY } else { AGAIN };
        }
    }
}

impl App {
    fn seen(&self) -> Seen {
        let view = self.views.load();
        Seen {
            index: view.applied_index().unwrap_or(0),
            revision: view.revision,
            head: view.state.history,
        }
    }

    /// This node's history at the entry that another asks about; none if it has not come so far, or no longer has it.
    pub async fn own_history(&self, asked: &Seen) -> Option<Told> {
        let mut progress = self.views.subscribe();
        let reached =
            progress.wait_for(|(applied, _)| applied.is_some_and(|applied| applied >= asked.index));
        timeout(REACH_WAIT, reached).await.ok()?.ok()?;
        let own = self.seen();
        // At the same entry all must be the same. Later ones may have come here: then the revision asked about is looked up.
        if own.index == asked.index || own.revision <= asked.revision {
            return Some(Told { revision: own.revision, head: own.head });
        }
        let (audit, revision) = (self.audit.clone(), asked.revision);
        let head =
            tokio::task::spawn_blocking(move || audit.head_at(revision)).await.ok()?.ok()??;
        Some(Told { revision, head })
    }

    /// Compares once. Whether so many answered that they could have outvoted this node.
    async fn compare_histories(&self) -> bool {
        let asked = self.seen();
        let own = Told { revision: asked.revision, head: asked.head };
        let m = self.consensus.metrics();
        let membership = m.membership_config.membership();
        let others = membership.nodes().filter(|(id, _)| **id != self.config.node).map(
            |(id, node)| async move {
                let question = wire::encode(&asked).ok()?;
                let call = self.consensus.peers.call(
                    (*id, &node.peer),
                    Purpose::History,
                    ANSWER_WAIT,
                    |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), question).await },
                );
                let told: Option<Told> = wire::decode(&call.await.ok()?.ok()?).ok()?;
                Some((*id, told?))
            },
        );
        let told: BTreeMap<u64, Told> = join_all(others).await.into_iter().flatten().collect();
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        match judge((self.config.node, own), &voters, &told) {
            Verdict::Same => {
                self.note_wrong(None);
                self.disagrees.store(None);
            }
            // One that was outvoted stays so while it is cut off.
            Verdict::Unheard => {}
            Verdict::Differ(nodes) => {
                let why = format!(
                    "at revision {} node {} and nodes {nodes:?} have different histories, and too few answer to tell whose state is wrong: \
                     start the others",
                    own.revision, self.config.node
                );
                warn!(head = hex(&own.head), "{why}");
                self.disagrees.store(Some(Arc::new(why)));
            }
            Verdict::Outvoted => {
                let id = self.config.node;
                let why = format!(
                    "at revision {} the history of node {id} is not that of the other nodes: its state is wrong, and it answers nothing. Remove \
                     it (`bailiwick cluster remove {id}`), and add a new node under an id that was never used",
                    own.revision
                );
                error!(head = hex(&own.head), "{why}");
                self.note_wrong(Some(why));
            }
        }
        told.len() > voters.len() / 2
    }

    /// Notes why this node's state is wrong, or that it isn't: for the answers from now on, and for the next start.
    fn note_wrong(&self, why: Option<String>) {
        if let Err(fault) = self.consensus.peers.folders().set_wrong(why.as_deref()) {
            warn!(%fault, "whether the state is right can't be written down");
        }
        self.differs.store(why.map(Arc::new));
    }

    /// A leader whose state is wrong would tell callers wrong outcomes.
    async fn give_leadership_away(&self) {
        let Some((picture, _)) = self.picture() else { return };
        let Ok(planned) = plan(&picture, &MemberChange::Transfer { to: None }) else { return };
        if let Err(fatal) = self.consensus.raft.trigger().transfer_leader(planned.node).await {
            warn!(%fatal, "leadership can't be given away");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(revision: u64, head: u8) -> Told {
        Told { revision: Revision(revision), head: [head; 32] }
    }

    fn judged(voters: u64, told: &[(u64, Told)]) -> Verdict {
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

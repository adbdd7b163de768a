//! Replaces a leader whose process has ended, without waiting for Raft's timeouts.
//!
//! A voter has *lost* its leader if the heartbeats have stopped, its own connection has ended, and
//! the leader's address refuses a new one. It then asks the other voters. If a quorum has lost the
//! leader, the one with the longest log campaigns as the target of a leadership transfer, which
//! overrides the leader's lease. Asking changes nothing, so a false alarm has no effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bailiwick_storage::{TypeConfig, Vote};
use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftMetrics;
use openraft::raft::TransferLeaderRequest;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use tracing::{debug, warn};

use super::consensus::Consensus;
use super::peers::Purpose;
use super::wire;
use crate::config::Config;

/// The topic of the request between nodes. The reply is a [`Report`].
pub const TOPIC: &str = "failover";

/// How long a change waits for a new leader to apply its first entry.
const FIRST_ENTRY_WAIT: Duration = Duration::from_millis(200);

/// What a voter knows of its leader.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Report {
    term: u64,
    /// The leader, if the voter has lost it.
    lost_leader: Option<u64>,
    /// The term, leader and index of the voter's last entry, which is how Raft orders logs.
    last_entry: Option<(u64, u64, u64)>,
}

/// This node's part in replacing a leader whose process has ended.
pub struct Failover {
    consensus: Consensus,
    heartbeat: Duration,
    /// How long Raft honours a silent leader. After that, its own election is left to run.
    lease: Duration,
    elections: AtomicU64,
}

impl Failover {
    pub fn new(consensus: Consensus, config: &Config) -> Self {
        Self {
            consensus,
            heartbeat: Duration::from_millis(config.raft.heartbeat_ms),
            lease: Duration::from_millis(config.raft.election_ms_max),
            elections: AtomicU64::new(0),
        }
    }

    /// Watches the leader's heartbeats, and tries to replace it when they stop. Never returns.
    pub async fn run(&self) {
        // This exceeds what `lost_leader` requires, so that the others agree at the first request.
        let silence_min = 2 * self.heartbeat;
        loop {
            let pause = match self.silence() {
                Some(silence) if silence < silence_min => silence_min - silence,
                Some(silence) if silence < self.lease => {
                    self.replace_lost_leader().await;
                    self.heartbeat / 2
                }
                Some(_) | None => self.heartbeat,
            };
            sleep(pause).await;
        }
    }

    /// What this node knows of its leader.
    pub async fn report(&self) -> Report {
        let lost_leader = self.lost_leader().await;
        let last_log = self.consensus.raft.data_metrics().borrow_watched().last_log;
        let last_entry = last_log.map(|id| (id.leader_id.term, id.leader_id.node_id, id.index));
        Report { term: self.consensus.metrics().current_term, lost_leader, last_entry }
    }

    /// The leader that should take a change, waiting up to `wait` for an election. A change waits
    /// here during a failover, because its sender would back off for longer than that takes.
    pub async fn leader_for_change(&self, wait: Duration) -> Option<u64> {
        let started = Instant::now();
        if !self.consensus.is_leader() {
            self.wait_for_successor(wait).await;
            self.consensus.leader_within(wait.saturating_sub(started.elapsed())).await?;
        }
        self.wait_for_first_entry().await;
        self.consensus.raft.metrics().borrow_watched().current_leader
    }

    /// How many elections this node has started in order to replace a lost leader.
    pub fn elections(&self) -> u64 {
        self.elections.load(Ordering::Relaxed)
    }

    /// The time since the leader's last message. `None` on the leader, and before the first one.
    fn silence(&self) -> Option<Duration> {
        let contact = self.consensus.raft.metrics().borrow_watched().last_leader_contact;
        contact.map(|at| at.elapsed())
    }

    /// The leader, if it has missed a heartbeat and refuses connections.
    async fn lost_leader(&self) -> Option<u64> {
        let (leader, node) = self.consensus.leader()?;
        // Read barriers keep this connection open for as long as the leader responds.
        let peers = &self.consensus.peers;
        let wait = 2 * self.heartbeat;
        let is_refused = peers.is_refused((leader, &node.peer), Purpose::ReadIndex, wait).await;
        let is_silent = self.silence()? >= self.heartbeat * 3 / 2;
        (is_refused && is_silent).then_some(leader)
    }

    /// Starts an election if a quorum has lost the leader, and this node is its best candidate.
    async fn replace_lost_leader(&self) {
        let own = self.report().await;
        let Some(leader) = own.lost_leader else { return };

        let replies = self.consensus.ask_voters(TOPIC, 3 * self.heartbeat).await;
        let others: BTreeMap<u64, Report> = replies
            .into_iter()
            .filter_map(|(id, bytes)| Some((id, wire::decode(&bytes).ok()?)))
            .collect();

        let metrics = self.consensus.metrics();
        let voters = metrics.membership_config.membership().get_joint_config();
        if should_campaign(self.consensus.id, own, &others, voters) {
            self.campaign(leader, own.term).await;
        } else {
            debug!(leader, ?others, "the leader is lost, but this node does not campaign");
        }
    }

    /// Campaigns as if the leader of `term` had asked for it. Raft ignores this if its vote has
    /// changed meanwhile.
    async fn campaign(&self, leader: u64, term: u64) {
        warn!(leader, term, "the leader is silent and refuses connections: starting an election");
        self.elections.fetch_add(1, Ordering::Relaxed);
        let vote = Vote::new_committed(term, leader);
        let transfer = TransferLeaderRequest::<TypeConfig>::new(vote, self.consensus.id, None);
        match self.consensus.raft.handle_transfer_leader(transfer).await {
            // The metrics can name the old leader until the new vote has been synced.
            Ok(Ok(())) => self.wait_until(self.lease, |now| now.current_term > term).await,
            Ok(Err(error)) => debug!(?error, "the election did not start"),
            Err(error) => debug!(%error, "Raft has stopped"),
        }
    }

    /// If the leader refuses connections, waits until an election begins or the leader is heard
    /// again. This applies only just after its last message, so that changes fail at once while
    /// there is no quorum.
    async fn wait_for_successor(&self, wait: Duration) {
        let contact = self.consensus.raft.metrics().borrow_watched().last_leader_contact;
        let Some((leader, node)) = self.consensus.leader() else { return };
        let Some(silence) = self.silence() else { return };
        let wait = wait.min((5 * self.heartbeat).saturating_sub(silence));

        let peers = &self.consensus.peers;
        if !wait.is_zero() && peers.is_refused((leader, &node.peer), Purpose::Ask, wait).await {
            self.wait_until(wait, |now| now.last_leader_contact != contact).await;
        }
    }

    /// Waits briefly if this node has just been elected. Raft refuses changes until a quorum has
    /// responded, and the planner needs the previous leader's entries to be applied.
    async fn wait_for_first_entry(&self) {
        let is_new = is_new_leader(&self.consensus.raft.metrics().borrow_watched());
        if is_new {
            self.wait_until(FIRST_ENTRY_WAIT, |now| !is_new_leader(now)).await;
        }
    }

    /// Waits until Raft's metrics meet a condition, or for at most `wait`.
    async fn wait_until(
        &self,
        wait: Duration,
        condition: impl Fn(&RaftMetrics<TypeConfig>) -> bool + Send,
    ) {
        drop(self.consensus.raft.wait(Some(wait)).metrics(condition, "a failover").await);
    }
}

/// Whether the node leads, but has not yet applied an entry of its own term.
fn is_new_leader(metrics: &RaftMetrics<TypeConfig>) -> bool {
    let applied_term = metrics.last_applied.map(|id| id.leader_id.term);
    metrics.current_leader == Some(metrics.id) && applied_term < Some(metrics.current_term)
}

/// Whether the node `id`, which has lost its leader, should start the election. A quorum of every
/// voter set must have lost the same leader. Of those voters, only the one with the longest log,
/// and then the highest ID, campaigns: all of them can vote for it, and it has no rival.
fn should_campaign(
    id: u64,
    own: Report,
    others: &BTreeMap<u64, Report>,
    voters: &[BTreeSet<u64>],
) -> bool {
    let mut supporters = BTreeSet::from([id]);
    for (&other, report) in others {
        if report.term > own.term {
            // An election has already begun.
            return false;
        }
        if (report.term, report.lost_leader) != (own.term, own.lost_leader) {
            continue;
        }
        if (report.last_entry, other) > (own.last_entry, id) {
            return false;
        }
        supporters.insert(other);
    }

    let is_voter = voters.iter().any(|set| set.contains(&id));
    is_voter && voters.iter().all(|set| set.intersection(&supporters).count() > set.len() / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The report of a node that has lost node 1, and whose log ends at `index`.
    fn lost(index: u64) -> Report {
        Report { term: 7, lost_leader: Some(1), last_entry: Some((7, 1, index)) }
    }

    /// The nodes that campaign when each has the reports of all the others.
    fn candidates(voters: &[&[u64]], reports: &[(u64, Report)]) -> Vec<u64> {
        let voters: Vec<BTreeSet<u64>> =
            voters.iter().map(|set| set.iter().copied().collect()).collect();
        let mut candidates = Vec::new();
        for &(id, own) in reports {
            let mut others: BTreeMap<u64, Report> = reports.iter().copied().collect();
            others.remove(&id);
            if own.lost_leader.is_some() && should_campaign(id, own, &others, &voters) {
                candidates.push(id);
            }
        }
        candidates
    }

    #[test]
    fn only_the_voter_with_the_longest_log_and_then_the_highest_id_campaigns() {
        assert_eq!(candidates(&[&[1, 2, 3]], &[(2, lost(9)), (3, lost(9))]), [3]);
        assert_eq!(candidates(&[&[1, 2, 3]], &[(2, lost(9)), (3, lost(8))]), [2]);

        let older_term = Report { last_entry: Some((6, 3, 20)), ..lost(0) };
        assert_eq!(candidates(&[&[1, 2, 3]], &[(2, lost(9)), (3, older_term)]), [2]);
    }

    #[test]
    fn a_quorum_of_every_voter_set_must_have_lost_the_same_leader() {
        let following = Report { lost_leader: None, ..lost(9) };
        let behind = Report { term: 6, ..lost(9) };
        assert!(candidates(&[&[1, 2, 3]], &[(2, following), (3, lost(9))]).is_empty());
        assert!(candidates(&[&[1, 2, 3]], &[(2, behind), (3, lost(9))]).is_empty());

        let two = [(2, lost(9)), (3, lost(9))];
        assert!(candidates(&[&[1, 2, 3, 4]], &two).is_empty());
        assert!(candidates(&[&[1, 2, 3], &[1, 2]], &two).is_empty());
    }

    #[test]
    fn a_learner_does_not_campaign() {
        let voters = [BTreeSet::from([1, 2, 3])];
        let others = BTreeMap::from([(2, lost(9)), (3, lost(9))]);
        assert!(!should_campaign(4, lost(9), &others, &voters));
    }

    #[test]
    fn nobody_campaigns_against_an_election_that_has_begun() {
        let candidate = Report { term: 8, lost_leader: None, ..lost(9) };
        let reports = [(2, lost(9)), (3, lost(9)), (4, lost(9)), (5, candidate)];
        assert!(candidates(&[&[1, 2, 3, 4, 5]], &reports).is_empty());
        assert_eq!(candidates(&[&[1, 2, 3, 4, 5]], &reports[..3]), [4]);
    }
}

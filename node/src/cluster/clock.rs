//! The cluster's time. No single clock is trusted: every timestamp is within 2 s of the majority's
//! time, so one wrong clock can neither expire anything early nor cause requests to be rejected.
//!
//! The leader reads the voters' clocks once a second. It also proposes a tick when a time limit has
//! been reached, and then runs the due schedules. It proposes nothing while nothing is due.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use bailiwick_pdp::freshness::{Timestamp, wall_clock};
use bailiwick_pdp::task::ticker;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::outcome::Outcome;
use bailiwick_storage::Views;
use tracing::{debug, info, warn};

use super::consensus::Consensus;
use super::propose::Proposed;
use super::{scheduler, wire};

/// The topic of the request between nodes. The reply is the node's wall clock time.
pub const TOPIC: &str = "clock";

/// How often the leader checks whether a tick is due.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The age at which the leader refreshes its reading of the voters' clocks.
const READING_AGE: Duration = Duration::from_secs(1);
/// The age at which any node refreshes its reading before using it for a timestamp.
const READING_AGE_MAX: Duration = Duration::from_secs(60);
/// How long a voter has to report its clock. A reading is off by as much as its reply is late.
const CLOCK_WAIT: Duration = Duration::from_millis(500);
/// How long a tick waits for its quorum.
const TICK_WAIT: Duration = Duration::from_secs(5);
/// How far a timestamp may differ from the majority's time.
pub const SKEW_MAX_MS: u64 = 2_000;
/// How far the replicated clock, which evaluates time limits, may be ahead of the majority's time
/// before an alarm is raised.
const AHEAD_ALARM_MS: u64 = 60_000;

/// The time that a majority of every voter set has reached, or `None` if too few voters replied.
///
/// Missing replies, or an even number of voters, can leave several candidates: if two clocks
/// disagree, either may be wrong. Time does not go backwards, so the result is then the earliest
/// candidate that is not before `last`, the last timestamp, which may have been slightly ahead.
fn majority_time(voters: &[BTreeSet<u64>], clocks: &[(u64, Tick)], last: Tick) -> Option<Tick> {
    let sets = voters.iter().filter(|set| !set.is_empty());
    sets.map(|set| majority_time_of_set(set, clocks, last)).min().flatten()
}

fn majority_time_of_set(set: &BTreeSet<u64>, clocks: &[(u64, Tick)], last: Tick) -> Option<Tick> {
    let mut reported: Vec<Tick> =
        clocks.iter().filter(|(id, _)| set.contains(id)).map(|(_, clock)| *clock).collect();
    reported.sort_unstable_by(|a, b| b.cmp(a));

    let earliest = set.len() / 2;
    // The position of the later median if all missing clocks were ahead of the others.
    let latest = ((set.len() - 1) / 2).saturating_sub(set.len() - reported.len());
    let candidates = reported.get(latest..=earliest)?;

    candidates
        .iter()
        .rev()
        .find(|clock| clock.0.saturating_add(2 * SKEW_MAX_MS) >= last.0)
        .or(candidates.last())
        .copied()
}

/// One reading of the voters' clocks. It is extrapolated with this machine's time since boot.
#[derive(Clone, Debug)]
struct Reading {
    at: Timestamp,
    /// The time that a majority had reached.
    reached: Tick,
    clocks: Vec<(u64, Tick)>,
}

impl Reading {
    /// An alarm if a node's clock is too far from the majority's time.
    fn skew_alarm(&self, node: u64, clock: Tick) -> Option<String> {
        let skew_ms = clock.0.abs_diff(self.reached.0);
        if skew_ms <= SKEW_MAX_MS {
            return None;
        }

        let direction = if clock > self.reached { "ahead of" } else { "behind" };
        Some(format!(
            "clock skew: the clock of node {node} is {} s {direction} the majority of nodes; \
             synchronise it",
            skew_ms / 1_000
        ))
    }
}

/// The last reading of the voters' clocks.
#[derive(Default, Debug)]
struct MajorityClock(ArcSwapOption<Reading>);

impl MajorityClock {
    fn record(&self, reading: Reading) {
        self.0.store(Some(reading.into()));
    }

    /// An alarm for each clock that is too far from the majority's time.
    fn alarms(&self) -> impl Iterator<Item = String> {
        let mut alarms: Vec<String> = Vec::new();
        if let Some(reading) = self.0.load_full() {
            for &(node, clock) in &reading.clocks {
                alarms.extend(reading.skew_alarm(node, clock));
            }
        }
        alarms.into_iter()
    }

    /// An alarm while the replicated clock is ahead of the majority's time. That happens after most
    /// clocks were fast and have been corrected, because the replicated clock never goes backwards.
    fn replicated_clock_alarm(&self, clock: Tick) -> Option<String> {
        let ahead = clock.0.saturating_sub(self.now()?.0);
        let minutes = ahead.div_ceil(60_000);
        (ahead > AHEAD_ALARM_MS).then(|| {
            format!(
                "the cluster clock is {minutes} min ahead, because the clocks of most nodes were \
                 set ahead: anything due to expire in that period has already expired, so extend \
                 it if it is still needed"
            )
        })
    }

    fn is_older_than(&self, age: Duration) -> bool {
        self.0.load().as_ref().is_none_or(|reading| reading.at.elapsed_max() > age)
    }

    /// The majority's current time, or `None` if there has been no reading.
    fn now(&self) -> Option<Tick> {
        let reading = self.0.load_full()?;
        let elapsed_ms = u64::try_from(reading.at.elapsed().as_millis()).unwrap_or(u64::MAX);
        Some(Tick(reading.reached.0.saturating_add(elapsed_ms)))
    }

    /// Clamps a local time to the allowed skew from the majority's time.
    fn clamp(&self, own: Tick) -> Option<Tick> {
        let majority = self.now()?.0;
        let earliest = majority.saturating_sub(SKEW_MAX_MS);
        let latest = majority.saturating_add(SKEW_MAX_MS);
        Some(Tick(own.0.clamp(earliest, latest)))
    }
}

/// The cluster's time, as this node knows it.
pub struct Clock {
    consensus: Consensus,
    views: Views,
    majority: MajorityClock,
    /// The time of `dev --time`, which replaces all clocks.
    fixed: Option<Tick>,
}

impl Clock {
    pub fn new(consensus: Consensus, views: Views, fixed: Option<Tick>) -> Self {
        Self { consensus, views, majority: MajorityClock::default(), fixed }
    }

    /// The time for a new entry. `None` if this node has never read a majority's clocks and
    /// cannot read them now.
    pub async fn timestamp(&self) -> Option<Tick> {
        if self.majority.is_older_than(READING_AGE_MAX) {
            self.read_voters().await;
        }
        self.time()
    }

    /// This machine's clock, corrected by the last reading if there is one. Contacts no other node.
    pub fn now(&self) -> Tick {
        self.time().unwrap_or_else(wall_clock)
    }

    fn time(&self) -> Option<Tick> {
        self.fixed.or_else(|| self.majority.clamp(wall_clock()))
    }

    /// The alarms for wrong clocks. Only the leader's readings are recent enough for them.
    pub fn alarms(&self) -> Vec<String> {
        if !self.consensus.is_leader() || self.fixed.is_some() {
            return Vec::new();
        }
        let replicated = self.views.load().state.clock;
        self.majority.alarms().chain(self.majority.replicated_clock_alarm(replicated)).collect()
    }

    /// Reads the voters' clocks, and as the leader proposes a tick when something is due. Followers
    /// read less often, only to know the time once they lead. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        let mut last_attempt: Option<Instant> = None;
        loop {
            ticks.tick().await;
            let is_leader = self.consensus.is_leader();
            let age_max = if is_leader { READING_AGE } else { READING_AGE_MAX / 2 };
            if self.majority.is_older_than(age_max)
                && last_attempt.is_none_or(|at| at.elapsed() >= READING_AGE)
            {
                last_attempt = Some(Instant::now());
                self.read_voters().await;
            }

            if !is_leader {
                continue;
            }
            let Some(now) = self.timestamp().await else { continue };
            let due = self.views.load().state.next_flip();
            if due.is_some_and(|due| due <= now) {
                self.propose_tick(now).await;
            }
            scheduler::run_due(&self.consensus, &self.views, now).await;
        }
    }

    async fn read_voters(&self) {
        let replies = self.consensus.ask_voters(TOPIC, CLOCK_WAIT).await.into_iter();
        let mut clocks: Vec<(u64, Tick)> =
            replies.filter_map(|(id, bytes)| Some((id, wire::decode(&bytes).ok()?))).collect();
        let at = Timestamp::now();
        clocks.push((self.consensus.id, wall_clock()));

        // An earlier reading keeps advancing, while the state's tick is as old as the last change.
        let last = self.views.load().state.tick.max(self.majority.now().unwrap_or_default());
        let metrics = self.consensus.metrics();
        let voters = metrics.membership_config.membership().get_joint_config();
        match majority_time(voters, &clocks, last) {
            Some(reached) => self.majority.record(Reading { at, reached, clocks }),
            None => debug!(?clocks, "too few voters reported their clocks"),
        }
    }

    async fn propose_tick(&self, to: Tick) {
        let tick = Command::Tick { to };
        match self.consensus.propose_internal(tick, Actor::System, None, to, TICK_WAIT).await {
            Proposed::Applied { outcome: Outcome::Committed { revision, .. }, .. } => {
                info!(to = to.0, revision = revision.0, "tick")
            }
            Proposed::Applied { outcome: Outcome::Rejected(rejection), .. } => {
                warn!(code = rejection.code_name(), "tick")
            }
            // The new leader proposes its own tick.
            Proposed::NotLeader | Proposed::PreviewOutdated => {}
            Proposed::Failed(error) => warn!(%error, "tick"),
            Proposed::Unknown(reason) => warn!(reason, "tick"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sets(sets: &[&[u64]]) -> Vec<BTreeSet<u64>> {
        sets.iter().map(|set| set.iter().copied().collect()).collect()
    }

    fn clocks(all: &[(u64, u64)]) -> Vec<(u64, Tick)> {
        all.iter().map(|(id, clock)| (*id, Tick(*clock))).collect()
    }

    #[test]
    fn one_wrong_clock_of_two_has_no_effect() {
        let two = sets(&[&[1, 2]]);
        let at = |other| majority_time(&two, &clocks(&[(1, 50_000), (2, other)]), Tick(48_000));
        assert_eq!([at(1_000), at(90_000)], [Some(Tick(50_000)); 2]);
    }

    #[test]
    fn one_wrong_clock_of_three_has_no_effect() {
        let three = sets(&[&[1, 2, 3]]);
        let at = |all: &[(u64, u64)]| majority_time(&three, &clocks(all), Tick(48_000));
        assert_eq!(at(&[(1, 50_000), (2, 49_500), (3, 49_000)]), Some(Tick(49_500)), "all agree");
        assert_eq!(
            at(&[(1, 90_000), (2, 50_000), (3, 50_100)]),
            Some(Tick(50_100)),
            "one is far ahead"
        );
        assert_eq!(
            at(&[(1, 50_000), (2, 50_000), (3, 1_000)]),
            Some(Tick(50_000)),
            "one is far behind"
        );
        assert_eq!(
            at(&[(1, 50_000), (2, 49_000)]),
            Some(Tick(49_000)),
            "two of three are a majority"
        );
        assert_eq!(at(&[(1, 50_000)]), None, "one of three is not a majority");
    }

    #[test]
    fn the_last_timestamp_breaks_a_tie_between_two_clocks() {
        let (last, hour) = (Tick(10_000_000), 3_600_000);
        let at = |all: &[(u64, u64)]| majority_time(&sets(&[&[1, 2, 3]]), &clocks(all), last);
        assert_eq!(
            at(&[(1, 10_005_000), (3, 10_005_000 - hour)]),
            Some(Tick(10_005_000)),
            "one is behind, one did not reply"
        );
        assert_eq!(
            at(&[(1, 10_005_000), (3, 10_005_000 + hour)]),
            Some(Tick(10_005_000)),
            "one is ahead, one did not reply"
        );
        assert_eq!(
            at(&[(1, 5_000), (3, 4_000)]),
            Some(Tick(4_000)),
            "the last timestamp was wrong"
        );
        assert_eq!(
            at(&[(1, 5_000), (2, 4_000), (3, 10_005_000)]),
            Some(Tick(5_000)),
            "all replied, so the majority decides"
        );
        let five = [(1, 10_005_000), (2, 10_004_000), (3, 10_005_000 - hour)];
        assert_eq!(
            majority_time(&sets(&[&[1, 2, 3, 4, 5]]), &clocks(&five), last),
            Some(Tick(10_004_000)),
            "three of five"
        );
    }

    #[test]
    fn joint_consensus_needs_a_majority_of_both_voter_sets() {
        let joint = sets(&[&[1, 2, 3], &[3, 4, 5]]);
        let reported = clocks(&[(1, 50_000), (2, 50_000), (3, 50_000), (4, 10_000), (5, 10_000)]);
        let at = |voters: &[BTreeSet<u64>], reported: &[(u64, Tick)]| {
            majority_time(voters, reported, Tick(0))
        };
        assert_eq!(at(&joint, &reported), Some(Tick(10_000)));
        assert_eq!(at(&joint, &reported[..3]), None);
        assert_eq!(
            at(&sets(&[&[1]]), &clocks(&[(1, 50_000)])),
            Some(Tick(50_000)),
            "a cluster of one"
        );
    }

    #[test]
    fn a_timestamp_is_within_two_seconds_of_the_majority() {
        let clock = MajorityClock::default();
        assert_eq!(clock.clamp(Tick(90_000)), None, "no reading yet");
        let at = Timestamp::now();
        clock.record(Reading {
            at,
            reached: Tick(50_000),
            clocks: clocks(&[(1, 50_000), (2, 49_000), (3, 172_850_000)]),
        });
        let within = |own: u64, min: u64| {
            clock.clamp(Tick(own)).is_some_and(|timestamp| {
                (min..=min + at.elapsed().as_millis() as u64).contains(&timestamp.0)
            })
        };
        assert!(within(200_000_000, 52_000), "the local clock is days ahead");
        assert!(within(1_000, 48_000), "the local clock is far behind");
        assert_eq!(clock.clamp(Tick(51_000)), Some(Tick(51_000)));
        assert_eq!(
            clock.alarms().collect::<Vec<_>>(),
            ["clock skew: the clock of node 3 is 172800 s ahead of the majority of nodes; \
                synchronise it"]
        );
    }

    #[test]
    fn a_replicated_clock_ahead_of_the_majority_raises_an_alarm() {
        let clock = MajorityClock::default();
        assert_eq!(clock.replicated_clock_alarm(Tick(90_000)), None, "no reading yet");
        clock.record(Reading { at: Timestamp::now(), reached: Tick(50_000), clocks: Vec::new() });
        assert_eq!(
            [0, 52_000, 110_000].map(|at| clock.replicated_clock_alarm(Tick(at))),
            [None, None, None]
        );
        let alarm = clock.replicated_clock_alarm(Tick(50_000 + 7_200_000)).expect("an alarm");
        assert!(alarm.contains("120 min ahead") && alarm.contains("extend it"), "{alarm}");
    }
}

//! The cluster's time. Clocks are no authority by themselves: whatever is stamped lies at most 2 s from what a majority's
//! clocks say, so that one machine with a wrong clock neither ends anything early nor has requests refused.
//!
//! The leader asks the voters for their clocks once a second. It also proposes a tick when something is bounded by a moment that
//! has come; when nothing is due nothing is proposed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use bailiwick_pdp::freshness::{Timestamp, wall_clock};
use bailiwick_pdp::task::ticker;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::ids::Tick;
use bailiwick_storage::Views;
use tracing::{debug, info, warn};

use super::consensus::{Consensus, Proposed};
use super::wire;

/// The name of the question between nodes: what their clock says.
pub const TOPIC: &str = "clock";

/// How often the leader looks whether anything is due.
const LOOK: Duration = Duration::from_millis(250);
/// How old the leader's reading of the voters' clocks may be before it asks again.
const READING_AGE: Duration = Duration::from_secs(1);
/// How old a reading may be on any node.
const READING_AGE_MAX: Duration = Duration::from_secs(60);
/// How long a voter has to say what its clock says: an answer that took longer would be off by as much.
const CLOCK_WAIT: Duration = Duration::from_millis(500);
/// How long a tick waits for its quorum.
const TICK_WAIT: Duration = Duration::from_secs(5);
/// Milliseconds that a stamp may lie from what a majority's clocks say.
const APART_MS: u64 = 2_000;
/// Milliseconds by which the clock that judges time limits may be ahead of a majority's before there is an alarm.
const AHEAD_MS: u64 = 60_000;

/// The moment that the clocks of a majority of each set of voters have reached. None if too few said theirs.
///
/// Without the clocks of all it may be one of several: two of three that disagree don't say which of them is wrong. Then it is the
/// first that isn't before `last`, the last stamp, which may itself have been a little ahead: time doesn't go back.
fn reached(voters: &[BTreeSet<u64>], clocks: &[(u64, Tick)], last: Tick) -> Option<Tick> {
    let by_majority = |set: &BTreeSet<u64>| {
        let mut heard: Vec<Tick> =
            clocks.iter().filter(|(id, _)| set.contains(id)).map(|(_, clock)| *clock).collect();
        heard.sort_unstable_by(|a, b| b.cmp(a));
        let least = set.len() / 2;
        // As if all that weren't heard were ahead of the others.
        let most = least.saturating_sub(set.len() - heard.len());
        let may_be = heard.get(most..=least)?;
        may_be
            .iter()
            .rev()
            .find(|clock| clock.0.saturating_add(2 * APART_MS) >= last.0)
            .or(may_be.last())
            .copied()
    };
    voters.iter().filter(|set| !set.is_empty()).map(by_majority).min().flatten()
}

/// What the voters' clocks said, and when. It goes on by this machine's clock since it was started.
#[derive(Clone, Debug)]
struct Reading {
    at: Timestamp,
    /// What a majority has reached.
    reached: Tick,
    clocks: Vec<(u64, Tick)>,
}

/// The last reading of the voters' clocks.
#[derive(Default, Debug)]
struct MajorityClock(ArcSwapOption<Reading>);

impl MajorityClock {
    fn note(&self, reading: Reading) {
        self.0.store(Some(reading.into()));
    }

    /// What to do about clocks that a majority doesn't bear out.
    fn alarms(&self) -> impl Iterator<Item = String> {
        let reading = self.0.load_full();
        let of = |reading: &Reading| -> Vec<String> {
            let off = |(node, clock): &(u64, Tick)| {
                let (by, word) = if *clock > reading.reached {
                    (clock.0 - reading.reached.0, "ahead of")
                } else {
                    (reading.reached.0 - clock.0, "behind")
                };
                (by > APART_MS).then(|| {
                    format!(
                        "the clock of node {node} is {} s {word} a majority's: set it",
                        by / 1_000
                    )
                })
            };
            reading.clocks.iter().filter_map(off).collect()
        };
        reading.as_deref().map(of).unwrap_or_default().into_iter()
    }

    /// What to do while the clock that judges time limits is ahead of a majority's, which were wrong and have been set right: it doesn't
    /// go back.
    fn limits_alarm(&self, clock: Tick) -> Option<String> {
        let ahead = clock.0.saturating_sub(self.now()?.0);
        let minutes = ahead.div_ceil(60_000);
        (ahead > AHEAD_MS).then(|| {
            format!("time limits are judged by a clock that is {minutes} min ahead, since most nodes' clocks were: what ends by then has ended, so give it a later end")
        })
    }

    fn is_older_than(&self, age: Duration) -> bool {
        self.0.load().as_ref().is_none_or(|reading| reading.at.elapsed_max() > age)
    }

    /// What a majority's clocks say by now; none if they were never heard.
    fn now(&self) -> Option<Tick> {
        let reading = self.0.load_full()?;
        Some(Tick(
            reading.reached.0.saturating_add(
                u64::try_from(reading.at.elapsed().as_millis()).unwrap_or(u64::MAX),
            ),
        ))
    }

    /// A machine's clock, as far as a majority bears it out.
    fn bound(&self, own: Tick) -> Option<Tick> {
        let majority = self.now()?.0;
        Some(Tick(
            own.0.clamp(majority.saturating_sub(APART_MS), majority.saturating_add(APART_MS)),
        ))
    }
}

/// The cluster's time, as this node knows it.
pub struct Clock {
    consensus: Consensus,
    views: Views,
    majority: MajorityClock,
}

impl Clock {
    pub fn new(consensus: Consensus, views: Views) -> Self {
        Self { consensus, views, majority: MajorityClock::default() }
    }

    /// The time for a new entry. `None` if this node has never read a majority's clocks and
    /// cannot read them now.
    pub async fn timestamp(&self) -> Option<Tick> {
        if self.majority.is_older_than(READING_AGE_MAX) {
            self.read_voters().await;
        }
        self.majority.bound(wall_clock())
    }

    /// This machine's clock, corrected by the last reading if there is one. Contacts no other node.
    pub fn now(&self) -> Tick {
        self.majority.bound(wall_clock()).unwrap_or_else(wall_clock)
    }

    /// The alarms for wrong clocks. Only the leader's readings are recent enough for them.
    pub fn alarms(&self) -> Vec<String> {
        if !self.consensus.is_leader() {
            return Vec::new();
        }
        let replicated = self.views.load().state.clock;
        self.majority.alarms().chain(self.majority.limits_alarm(replicated)).collect()
    }

    /// Reads the voters' clocks, and as the leader proposes a tick when something is due. Followers
    /// read less often, only to know the time once they lead. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(LOOK);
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
            let due = self.views.load().state.next_flip();
            if let Some((due, now)) = due.zip(self.timestamp().await)
                && due <= now
            {
                self.propose_tick(now).await;
            }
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
        match reached(metrics.membership_config.membership().get_joint_config(), &clocks, last) {
            Some(reached) => self.majority.note(Reading { at, reached, clocks }),
            None => debug!(?clocks, "too few voters reported their clocks"),
        }
    }

    async fn propose_tick(&self, to: Tick) {
        match self
            .consensus
            .propose_internal(Command::Tick { to }, Actor::System, None, to, TICK_WAIT)
            .await
        {
            Proposed::Applied { outcome, .. } => info!(to = to.0, ?outcome, "tick"),
            // The new leader proposes its own tick.
            Proposed::NotLeader => {}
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
    fn one_clock_of_three_moves_nothing() {
        let three = sets(&[&[1, 2, 3]]);
        let at = |all: &[(u64, u64)]| reached(&three, &clocks(all), Tick(48_000));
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
        assert_eq!(at(&[(1, 50_000)]), None, "alone it is none");
    }

    #[test]
    fn of_two_clocks_that_disagree_the_one_is_believed_that_goes_on_from_the_last_stamp() {
        let (last, hour) = (Tick(10_000_000), 3_600_000);
        let at = |all: &[(u64, u64)]| reached(&sets(&[&[1, 2, 3]]), &clocks(all), last);
        assert_eq!(
            at(&[(1, 10_005_000), (3, 10_005_000 - hour)]),
            Some(Tick(10_005_000)),
            "one is behind, one isn't heard"
        );
        assert_eq!(
            at(&[(1, 10_005_000), (3, 10_005_000 + hour)]),
            Some(Tick(10_005_000)),
            "one is ahead, one isn't heard"
        );
        assert_eq!(
            at(&[(1, 5_000), (3, 4_000)]),
            Some(Tick(4_000)),
            "the last stamp itself was wrong"
        );
        assert_eq!(
            at(&[(1, 5_000), (2, 4_000), (3, 10_005_000)]),
            Some(Tick(5_000)),
            "all are heard: a majority says so"
        );
        let five = [(1, 10_005_000), (2, 10_004_000), (3, 10_005_000 - hour)];
        assert_eq!(
            reached(&sets(&[&[1, 2, 3, 4, 5]]), &clocks(&five), last),
            Some(Tick(10_004_000)),
            "three of five"
        );
    }

    #[test]
    fn both_sets_of_a_changing_membership_must_have_come_so_far() {
        let joint = sets(&[&[1, 2, 3], &[3, 4, 5]]);
        let heard = clocks(&[(1, 50_000), (2, 50_000), (3, 50_000), (4, 10_000), (5, 10_000)]);
        let at = |voters: &[BTreeSet<u64>], heard: &[(u64, Tick)]| reached(voters, heard, Tick(0));
        assert_eq!(at(&joint, &heard), Some(Tick(10_000)));
        assert_eq!(at(&joint, &heard[..3]), None);
        assert_eq!(
            at(&sets(&[&[1]]), &clocks(&[(1, 50_000)])),
            Some(Tick(50_000)),
            "a cluster of one"
        );
    }

    #[test]
    fn a_stamp_lies_at_most_two_seconds_from_a_majoritys_clocks() {
        let clock = MajorityClock::default();
        assert_eq!(clock.bound(Tick(90_000)), None, "never heard");
        clock.note(Reading {
            at: Timestamp::now(),
            reached: Tick(50_000),
            clocks: clocks(&[(1, 50_000), (2, 49_000), (3, 172_850_000)]),
        });
        let within = |own: u64, least: u64| {
            clock.bound(Tick(own)).is_some_and(|stamp| (least..least + 1_000).contains(&stamp.0))
        };
        assert!(within(200_000_000, 52_000), "its own is days ahead");
        assert!(within(1_000, 48_000), "its own is far behind");
        assert_eq!(clock.bound(Tick(51_000)), Some(Tick(51_000)));
        assert_eq!(
            clock.alarms().collect::<Vec<_>>(),
            ["the clock of node 3 is 172800 s ahead of a majority's: set it"]
        );
    }

    #[test]
    fn time_limits_that_are_judged_ahead_of_a_majoritys_clocks_are_an_alarm() {
        let clock = MajorityClock::default();
        assert_eq!(clock.limits_alarm(Tick(90_000)), None, "never heard");
        clock.note(Reading { at: Timestamp::now(), reached: Tick(50_000), clocks: Vec::new() });
        assert_eq!([0, 52_000, 110_000].map(|at| clock.limits_alarm(Tick(at))), [None, None, None]);
        let alarm = clock.limits_alarm(Tick(50_000 + 7_200_000)).expect("an alarm");
        assert!(alarm.contains("120 min ahead") && alarm.contains("a later end"), "{alarm}");
    }
}

//! Chooses the node for the next call: a pure state machine. Time and random numbers are arguments,
//! so that every run can be replayed.
//!
//! Invariants, kept by `on` and relied on by `pick`:
//! 1. A node that failed isn't picked before its retry time.
//! 2. A node that has been tried in this round isn't picked again.
//! 3. As long as some node is neither down nor tried, one is picked: no call waits while a node may
//!    answer.
//! 4. Every wait has a bound, `Settings::retry_ms_max`.
//!
//! Each client begins with a random node, its home. Reads leave the home when it fails, and return
//! when it is well. Otherwise all clients would end up on one node when the nodes are restarted one
//! after the other.

/// The index of a node in the configuration. A node's ID is known only once it has answered.
pub type Place = usize;

/// The kind of call for which a node is chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// A read. Any node can answer it, so the nearest healthy one is asked.
    Read,
    /// A write. It goes to the leader if that is known. Any other node forwards it.
    Write,
}

/// An observation about a node or a call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A node accepted a connection.
    Connected {
        /// The node's index.
        place: Place,
        /// The node ID.
        id: u64,
    },
    /// A node answered a short call.
    Answered {
        /// The node's index.
        place: Place,
        /// The duration of the call, in microseconds.
        round_trip_us: u64,
    },
    /// A node was unreachable, closed the connection, or did not respond in time.
    Failed {
        /// The node's index.
        place: Place,
        /// Whether the failure is permanent, such as an untrusted certificate or a refused
        /// credential.
        lasting: bool,
        /// A random number below 1,000, which spreads the retries of many clients over time.
        jitter_permille: u32,
    },
    /// A node reported the leader, or that there is none.
    Leader {
        /// The leader's ID.
        id: Option<u64>,
    },
    /// The certificates or the credential have changed, so permanent failures may no longer apply.
    Reloaded,
    /// The node that [`Failover::home_to_ask`] returned is healthy.
    HomeIsWell,
}

/// What a call does next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    /// Send the call to this node.
    Use(Place),
    /// Wait, then begin a new round.
    Wait {
        /// The time to wait, in milliseconds. Never 0.
        ms: u64,
    },
    /// Every node has refused the client permanently, so the call fails.
    Hopeless,
}

/// The last known state of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Health {
    /// The node has not been tried.
    #[default]
    Unknown,
    /// The node responds.
    Up,
    /// The last attempt failed.
    Down {
        /// When the node may be tried again, by the clock that is passed to [`Failover::on`].
        retry_at_ms: u64,
        /// Whether the failure was permanent.
        lasting: bool,
    },
}

/// What the client knows about a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Node {
    /// The node ID, once the node has reported it.
    pub id: Option<u64>,
    /// The node's last known state.
    pub health: Health,
    /// The smoothed round-trip time in microseconds, once it has been measured.
    pub round_trip_us: Option<u64>,
    /// The number of failures since the node last responded.
    pub failures: u32,
}

/// The backoff and the preferences of [`Failover`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The backoff after a first failure, in milliseconds. Each further failure doubles it.
    pub retry_ms_min: u64,
    /// The maximum backoff, in milliseconds.
    pub retry_ms_max: u64,
    /// How many microseconds shorter another node's round trip must be for reads to switch to it.
    /// It must also be less than half as long.
    pub nearer_us_min: u64,
    /// How long after its last failure reads return to the home node, in milliseconds. Half of this
    /// time is random. That node may briefly lack the newest changes, so use a
    /// [`Session`](crate::Session) to read your own writes.
    pub return_ms: u64,
}

impl Default for Settings {
    /// The first waits are shorter than an election (300–600 ms), so that a new leader is found as
    /// soon as there is one.
    fn default() -> Self {
        Self { retry_ms_min: 50, retry_ms_max: 2_000, nearer_us_min: 1_000, return_ms: 60_000 }
    }
}

/// The state machine that chooses nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failover {
    settings: Settings,
    nodes: Vec<Node>,
    leader: Option<u64>,
    /// The node that reads go to while it is up.
    favourite: Place,
    /// The first favourite, which reads return to.
    home: Place,
    /// When the home node may next be probed.
    ask_home_at_ms: u64,
    /// The step from one node in the list to the next that is tried: forwards or backwards by one.
    step: usize,
}

impl Failover {
    /// Creates the state for this number of nodes. `start` is a random number: it spreads new
    /// clients over the nodes, and those of a failed node over its neighbours.
    pub fn new(settings: Settings, nodes: usize, start: usize) -> Self {
        let home = start % nodes.max(1);
        let step = if (start / nodes.max(1)).is_multiple_of(2) { 1 } else { nodes.max(2) - 1 };
        Self {
            settings,
            nodes: vec![Node::default(); nodes],
            leader: None,
            favourite: home,
            home,
            ask_home_at_ms: 0,
            step,
        }
    }

    /// Returns what is known about each node, in the order of the configuration.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the ID of the last reported leader.
    pub fn leader(&self) -> Option<u64> {
        self.leader
    }

    /// Returns the preferred node for reads. It may be down.
    pub fn favourite(&self) -> Place {
        self.favourite
    }

    /// Returns the home node if reads have left it and a probe is due, and schedules the next
    /// probe.
    pub fn home_to_ask(&mut self, now_ms: u64) -> Option<Place> {
        let is_due = self.favourite != self.home && self.ask_home_at_ms <= now_ms;
        if is_due {
            self.ask_home_at_ms = now_ms.saturating_add(self.settings.return_ms);
        }
        is_due.then_some(self.home)
    }

    /// Handles an event that happened at `now_ms`.
    pub fn on(&mut self, now_ms: u64, event: &Event) {
        match *event {
            Event::Connected { place, id } => {
                if let Some(node) = self.nodes.get_mut(place) {
                    node.id = Some(id);
                    node.up();
                }
                self.choose_favourite();
            }
            Event::Answered { place, round_trip_us } => {
                if let Some(node) = self.nodes.get_mut(place) {
                    // A node that fails has often been slow before, which says nothing about it
                    // now.
                    let known = node.round_trip_us.filter(|_| node.health == Health::Up);
                    node.up();
                    node.round_trip_us =
                        Some(known.map_or(round_trip_us, |old| old - old / 8 + round_trip_us / 8));
                }
                self.choose_favourite();
            }
            Event::Failed { place, lasting, jitter_permille } => {
                if let Some(node) = self.nodes.get_mut(place) {
                    // Of the calls that broke with one connection, the first counts.
                    let retry_at_ms = match node.health {
                        Health::Down { retry_at_ms, .. } if retry_at_ms > now_ms => retry_at_ms,
                        Health::Unknown | Health::Up | Health::Down { .. } => {
                            node.failures = node.failures.saturating_add(1);
                            now_ms.saturating_add(
                                self.settings.wait_ms(node.failures, jitter_permille),
                            )
                        }
                    };
                    node.health = Health::Down { retry_at_ms, lasting };
                    // A leader that can't be reached may no longer be one.
                    if node.id.is_some() && node.id == self.leader {
                        self.leader = None;
                    }
                }
                if place == self.home {
                    self.ask_home_at_ms = now_ms
                        .saturating_add(half_random(self.settings.return_ms, jitter_permille));
                }
                self.choose_favourite();
            }
            Event::Leader { id } => self.leader = id,
            Event::Reloaded => {
                for node in &mut self.nodes {
                    if let Health::Down { lasting: true, .. } = node.health {
                        node.health = Health::Unknown;
                    }
                }
            }
            Event::HomeIsWell => {
                self.favourite = self.home;
                // Unless another node is much nearer.
                self.choose_favourite();
            }
        }
    }

    /// Chooses a node for a call, among those that have not been `tried` in this round.
    pub fn pick(&self, now_ms: u64, purpose: Purpose, tried: &[Place]) -> Decision {
        let free = |place: &Place| !tried.contains(place);
        if purpose == Purpose::Write
            && let Some(leader) = self.leader_place().filter(free)
            && self.is_free(leader, now_ms)
        {
            return Decision::Use(leader);
        }
        let candidates = self.in_order().filter(free).filter(|place| self.is_free(*place, now_ms));
        match candidates.min_by_key(|place| self.rank(*place)) {
            Some(place) => Decision::Use(place),
            None => self.wait(now_ms),
        }
    }

    /// The favourite first, then the others in the order of the list, forwards or backwards.
    fn in_order(&self) -> impl Iterator<Item = Place> {
        let (count, start, step) = (self.nodes.len(), self.favourite, self.step);
        (0..count).map(move |turn| (start + turn * step) % count)
    }

    /// Nodes that are up come first, then those never tried, then those that are down and may be
    /// tried again. Equal ones keep their order, so the favourite comes first.
    fn rank(&self, place: Place) -> u8 {
        match self.nodes.get(place).map(|node| node.health) {
            Some(Health::Up) => 0,
            Some(Health::Unknown) => 1,
            Some(Health::Down { .. }) | None => 2,
        }
    }

    fn is_free(&self, place: Place, now_ms: u64) -> bool {
        self.nodes.get(place).is_some_and(|node| match node.health {
            Health::Unknown | Health::Up => true,
            Health::Down { retry_at_ms, .. } => retry_at_ms <= now_ms,
        })
    }

    fn wait(&self, now_ms: u64) -> Decision {
        let hopeless = |node: &Node| matches!(node.health, Health::Down { lasting: true, .. });
        if self.nodes.iter().all(hopeless) {
            return Decision::Hopeless;
        }
        let left = self.nodes.iter().filter_map(|node| match node.health {
            Health::Down { retry_at_ms, .. } => Some(retry_at_ms.saturating_sub(now_ms)),
            // Tried in this round and alive: its answer was "not now", so it is asked again soon.
            Health::Unknown | Health::Up => None,
        });
        let ms = left
            .min()
            .unwrap_or(self.settings.retry_ms_min)
            .clamp(1, self.settings.retry_ms_max.max(1));
        let anybody_alive =
            self.nodes.iter().any(|node| !matches!(node.health, Health::Down { .. }));
        Decision::Wait {
            ms: if anybody_alive { ms.min(self.settings.retry_ms_min.max(1)) } else { ms },
        }
    }

    fn leader_place(&self) -> Option<Place> {
        let leader = self.leader?;
        self.nodes.iter().position(|node| node.id == Some(leader))
    }

    /// Chooses the node that reads go to. It stays the same while it is up and no other is much
    /// nearer, since each switch costs a connection.
    fn choose_favourite(&mut self) {
        let up = |node: &Node| node.health == Health::Up;
        let now = self.nodes.get(self.favourite).copied().unwrap_or_default();
        let near = |node: &Node| node.round_trip_us.unwrap_or(u64::MAX);
        let nearest = self
            .nodes
            .iter()
            .enumerate()
            .filter(|(_, node)| up(node))
            .min_by_key(|(_, node)| near(node));
        let Some((place, other)) = nearest else { return };
        let much_nearer = match (now.round_trip_us, other.round_trip_us) {
            (Some(now), Some(other)) => {
                other < now / 2 && now.saturating_sub(other) >= self.settings.nearer_us_min
            }
            (None, _) | (_, None) => false,
        };
        // A favourite that was never tried stays the favourite; one that is down doesn't.
        if matches!(now.health, Health::Down { .. }) || much_nearer {
            self.favourite = place;
        }
    }
}

impl Node {
    fn up(&mut self) {
        self.health = Health::Up;
        self.failures = 0;
    }
}

impl Settings {
    /// The backoff after this many failures, in milliseconds. It doubles with each failure up to
    /// the maximum, and half of it is random.
    pub fn wait_ms(&self, failures: u32, jitter_permille: u32) -> u64 {
        let doubled = self
            .retry_ms_min
            .saturating_mul(1u64.checked_shl(failures.saturating_sub(1)).unwrap_or(u64::MAX));
        half_random(doubled.clamp(1, self.retry_ms_max.max(1)), jitter_permille)
    }
}

/// A time between half of `whole` and all of it.
fn half_random(whole: u64, jitter_permille: u32) -> u64 {
    let half = whole / 2;
    whole - half + half.saturating_mul(jitter_permille.min(999).into()) / 1_000
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn machine(nodes: usize) -> Failover {
        Failover::new(Settings::default(), nodes, 0)
    }

    fn failed(place: Place) -> Event {
        Event::Failed { place, lasting: false, jitter_permille: 500 }
    }

    #[test]
    fn reads_go_to_the_nearest_and_stay_there() {
        let mut m = machine(3);
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Use(0));
        m.on(0, &Event::Answered { place: 0, round_trip_us: 8_000 });
        m.on(0, &Event::Answered { place: 1, round_trip_us: 7_000 });
        assert_eq!(
            m.pick(0, Purpose::Read, &[]),
            Decision::Use(0),
            "a little nearer is no reason to move"
        );
        m.on(0, &Event::Answered { place: 2, round_trip_us: 500 });
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Use(2));
    }

    #[test]
    fn a_failed_node_is_passed_over_until_its_time_has_come() {
        let mut m = machine(2);
        m.on(0, &Event::Connected { place: 0, id: 1 });
        m.on(0, &failed(0));
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Use(1));
        m.on(0, &failed(1));
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Wait { ms: 37 });
        assert_eq!(m.pick(37, Purpose::Read, &[]), Decision::Use(0));
    }

    #[test]
    fn clients_of_a_failed_node_are_spread_over_its_neighbours() {
        let next = |start| {
            let mut m = Failover::new(Settings::default(), 3, start);
            m.on(0, &failed(0));
            m.pick(0, Purpose::Read, &[])
        };
        assert_eq!([0, 3].map(next), [Decision::Use(1), Decision::Use(2)]);
    }

    #[test]
    fn reads_return_to_their_home_some_time_after_its_last_failure() {
        let mut m = machine(2);
        let answered = |place, round_trip_us| Event::Answered { place, round_trip_us };
        m.on(0, &answered(0, 9_000));
        m.on(0, &failed(0));
        m.on(0, &answered(1, 500));
        assert_eq!(
            m.home_to_ask(44_999),
            None,
            "a node that fails again and again would cost a call each time"
        );
        assert_eq!(m.home_to_ask(45_000), Some(0));
        assert_eq!(m.home_to_ask(45_000), None, "it is asked once");
        assert_eq!(m.home_to_ask(105_000), Some(0), "the answer was lost");
        m.on(105_000, &answered(0, 600));
        assert_eq!(m.favourite(), 1);
        m.on(105_000, &Event::HomeIsWell);
        assert_eq!(m.favourite(), 0, "it was slow only before it failed");
        assert_eq!(m.home_to_ask(u64::MAX), None);

        m.on(200_000, &failed(0));
        m.on(200_000, &answered(1, 500));
        m.on(300_000, &answered(0, 9_000));
        m.on(300_000, &Event::HomeIsWell);
        assert_eq!(m.favourite(), 1, "the other node is much nearer");
    }

    #[test]
    fn calls_that_break_together_are_one_failure() {
        let mut m = machine(1);
        (0..50).for_each(|_| m.on(0, &failed(0)));
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Wait { ms: 37 });
        m.on(37, &failed(0));
        assert_eq!(m.pick(37, Purpose::Read, &[]), Decision::Wait { ms: 75 });
    }

    #[test]
    fn writes_go_to_the_leader_while_it_can_be_reached() {
        let mut m = machine(3);
        for place in 0..3 {
            m.on(0, &Event::Connected { place, id: place as u64 + 1 });
        }
        m.on(0, &Event::Leader { id: Some(3) });
        assert_eq!(m.pick(0, Purpose::Write, &[]), Decision::Use(2));
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Use(0));
        m.on(0, &failed(2));
        assert_eq!(m.leader(), None);
        assert_eq!(m.pick(0, Purpose::Write, &[]), Decision::Use(0), "any node passes it on");
    }

    #[test]
    fn what_cannot_get_better_is_said_at_once() {
        let mut m = machine(2);
        for place in 0..2 {
            m.on(0, &Event::Failed { place, lasting: true, jitter_permille: 0 });
        }
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Hopeless);
        m.on(0, &Event::Reloaded);
        assert_eq!(m.pick(0, Purpose::Read, &[]), Decision::Use(0));
    }

    #[test]
    fn no_nodes_at_all_is_hopeless_and_does_not_panic() {
        assert_eq!(machine(0).pick(0, Purpose::Write, &[]), Decision::Hopeless);
    }

    #[test]
    fn waits_double_up_to_the_most_and_half_is_chance() {
        let s = Settings::default();
        assert_eq!([1, 2, 3, 99].map(|n| s.wait_ms(n, 999)), [49, 99, 199, 1_999]);
        assert_eq!([1, 2, 3, 99].map(|n| s.wait_ms(n, 0)), [25, 50, 100, 1_000]);
    }

    fn events(nodes: usize) -> impl Strategy<Value = Vec<(u64, Event)>> {
        let place = 0..nodes;
        let event = prop_oneof![
            (place.clone(), 1u64..5).prop_map(|(place, id)| Event::Connected { place, id }),
            (place.clone(), 0u64..50_000)
                .prop_map(|(place, round_trip_us)| Event::Answered { place, round_trip_us }),
            (place, any::<bool>(), 0u32..2_000).prop_map(|(place, lasting, jitter_permille)| {
                Event::Failed { place, lasting, jitter_permille }
            }),
            proptest::option::of(1u64..5).prop_map(|id| Event::Leader { id }),
            Just(Event::Reloaded),
            Just(Event::HomeIsWell),
        ];
        proptest::collection::vec((0u64..3_000, event), 0..40)
    }

    proptest! {
        #[test]
        fn picks_keep_the_four_invariants(
            events in events(4),
            tried in proptest::collection::vec(0usize..4, 0..4),
            later in 0u64..5_000,
            write in any::<bool>(),
        ) {
            let mut m = Failover::new(Settings::default(), 4, 2);
            let mut now = 0;
            for (step, event) in &events {
                now += step;
                m.on(now, event);
            }
            now += later;
            let purpose = if write { Purpose::Write } else { Purpose::Read };
            let due = |node: &Node| match node.health { Health::Down { retry_at_ms, .. } => retry_at_ms <= now, Health::Up | Health::Unknown => true };
            let somebody = m.nodes().iter().enumerate().any(|(place, node)| due(node) && !tried.contains(&place));
            match m.pick(now, purpose, &tried) {
                Decision::Use(place) => prop_assert!(due(&m.nodes()[place]) && !tried.contains(&place)),
                Decision::Wait { ms } => prop_assert!(!somebody && ms >= 1 && ms <= Settings::default().retry_ms_max),
                Decision::Hopeless => {
                    prop_assert!(!somebody);
                    let lasting = |n: &Node| matches!(n.health, Health::Down { lasting: true, .. });
                    prop_assert!(m.nodes().iter().all(lasting));
                }
            }
        }

        #[test]
        fn after_the_longest_wait_everybody_is_tried(events in events(3)) {
            let mut m = Failover::new(Settings::default(), 3, 0);
            let mut now = 0;
            for (step, event) in &events {
                now += step;
                m.on(now, event);
            }
            now += Settings::default().retry_ms_max;
            let mut tried = Vec::new();
            while let Decision::Use(place) = m.pick(now, Purpose::Write, &tried) {
                tried.push(place);
            }
            tried.sort_unstable();
            prop_assert_eq!(tried, vec![0, 1, 2]);
        }

        #[test]
        fn the_same_events_make_the_same_machine(events in events(3)) {
            let run = || {
                let mut m = Failover::new(Settings::default(), 3, 1);
                let mut now = 0;
                for (step, event) in &events {
                    now += step;
                    m.on(now, event);
                }
                m
            };
            prop_assert_eq!(run(), run());
        }
    }
}

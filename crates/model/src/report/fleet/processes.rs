//! Tells a cloned follower from a restarted one, by when each of its processes polled.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ids::Tick;

/// How many processes of one follower are remembered.
const PROCESSES_KEPT: usize = 8;
/// How long a stopped process can seem to outlive the start of the next. Its last poll may be
/// delayed, and may reach a node whose clock is ahead.
const OVERLAP_TOLERANCE_MS: u64 = 10_000;

/// The recent processes of a follower.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Processes {
    /// The first and the last poll, by the random ID of the process.
    polls: BTreeMap<u64, (Tick, Tick)>,
    last_overlap: Option<Tick>,
}

impl Processes {
    /// What one poll of a process shows.
    pub fn of_poll(process: Option<u64>, at: Tick) -> Self {
        Self { polls: process.map(|id| (id, (at, at))).into_iter().collect(), last_overlap: None }
    }

    /// The last poll of a process that had a clone. It may still decide by its copy from then.
    pub fn last_overlap(&self) -> Option<Tick> {
        self.last_overlap
    }

    /// Adds what another poll or another node knows.
    pub fn merge(&mut self, other: &Self) {
        for (id, &(first, last)) in &other.polls {
            let known = self.polls.entry(*id).or_insert((first, last));
            *known = (known.0.min(first), known.1.max(last));
        }
        self.last_overlap = self.last_overlap.max(other.last_overlap).max(self.find_overlap());

        while self.polls.len() > PROCESSES_KEPT {
            let oldest = self.polls.iter().min_by_key(|(_, (_, last))| *last).map(|(id, _)| *id);
            self.polls.retain(|id, _| Some(*id) != oldest);
        }
    }

    /// Two processes overlap if each polled after the other had started.
    fn find_overlap(&self) -> Option<Tick> {
        let outlives_start =
            |last: Tick, first: Tick| last.0 > first.0.saturating_add(OVERLAP_TOLERANCE_MS);

        let mut overlap = None;
        for (number, &(first, last)) in self.polls.values().enumerate() {
            for &(other_first, other_last) in self.polls.values().take(number) {
                if outlives_start(last, other_first) && outlives_start(other_last, first) {
                    overlap = overlap.max(Some(last.min(other_last)));
                }
            }
        }
        overlap
    }
}

//! Tracks the free space on the voters' disks. Every voter stores every committed change, so the
//! leader restricts changes as soon as one disk is nearly full. Urgent changes need only a quorum
//! with space: a node that runs out stops, which does less harm than access that cannot be revoked.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bailiwick_pdp::task::ticker;
use bailiwick_storage::{DiskSpace, Room, Storage};

use super::consensus::Consensus;
use super::wire;

/// The topic of the request between nodes. The reply is an `Option<LowSpace>`.
pub const TOPIC: &str = "room";

/// How often the leader asks the voters.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often it asks while one of them restricts changes.
const LOW_SPACE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a voter has to reply. A silent voter does not restrict changes.
const REPLY_WAIT: Duration = Duration::from_secs(1);

/// What a nearly full disk still accepts, and its free space as [`DiskSpace::free`] formats it.
pub type LowSpace = (Room, String);

/// Knows which voters are low on disk space.
pub struct DiskSpaceMonitor {
    consensus: Consensus,
    storage: Arc<Storage>,
    /// The other voters that replied when they were last asked, with their space if it was low.
    others: ArcSwap<Vec<(u64, Option<LowSpace>)>>,
}

impl DiskSpaceMonitor {
    pub fn new(consensus: Consensus, storage: Arc<Storage>) -> Self {
        Self { consensus, storage, others: ArcSwap::default() }
    }

    /// This node's space, if it is too low for growth.
    pub fn local(&self) -> Option<LowSpace> {
        let space = self.storage.disk_free().ok().filter(DiskSpace::refuses_growth)?;
        Some((space.room(), space.free()))
    }

    /// The voter whose lack of space prevents a change that needs some room. Only the leader knows
    /// about other nodes.
    pub fn blocking_voter(&self, needed: Room) -> Option<(u64, LowSpace)> {
        let mut known = Vec::clone(&self.others.load());
        known.push((self.consensus.id, self.local()));
        let voters = || self.consensus.metrics().membership_config.voter_ids().count();
        find_blocking_voter(known, needed, voters)
    }

    /// Polls the voters while this node is the leader. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        loop {
            ticks.tick().await;
            let mut others = Vec::new();
            if self.consensus.is_leader() {
                for (node, reply) in self.consensus.ask_voters(TOPIC, REPLY_WAIT).await {
                    others.extend(wire::decode(&reply).ok().map(|space| (node, space)));
                }
            }

            if others.iter().any(|(_, space): &(u64, Option<LowSpace>)| space.is_some()) {
                ticks.reset_after(LOW_SPACE_POLL_INTERVAL);
            }
            self.others.store(others.into());
        }
    }
}

/// The fullest voter that lacks the room, unless the change is urgent and a quorum has the room.
fn find_blocking_voter(
    known: Vec<(u64, Option<LowSpace>)>,
    needed: Room,
    voters: impl FnOnce() -> usize,
) -> Option<(u64, LowSpace)> {
    let replies = known.len();
    let low = known.into_iter().filter_map(|(node, space)| Some((node, space?)));
    let lacking: Vec<_> = low.filter(|(_, (room, _))| *room < needed).collect();
    let with_room = replies - lacking.len();

    let fullest = lacking.into_iter().min_by_key(|(_, (room, _))| *room)?;
    (needed > Room::Urgent || with_room <= voters() / 2).then_some(fullest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_urgent_change_needs_a_quorum_with_space_and_any_other_needs_every_voter() {
        let full = || Some((Room::Nothing, "1 MiB".to_owned()));
        let obstacle = |spaces: &[Option<LowSpace>], needed| {
            find_blocking_voter((1..).zip(spaces.to_vec()).collect(), needed, || 3)
                .map(|(node, _)| node)
        };
        assert_eq!(obstacle(&[None, full(), None], Room::Urgent), None);
        assert_eq!(obstacle(&[None, full(), None], Room::Small), Some(2));
        assert_eq!(obstacle(&[None, full(), full()], Room::Urgent), Some(2));
        assert_eq!(obstacle(&[None, full()], Room::Urgent), Some(2), "the third voter is down");
        assert_eq!(obstacle(&[None], Room::Growth), None);
    }
}

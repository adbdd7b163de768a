//! Tracks the free space on the voters' disks. Every voter stores every committed change, so the
//! leader must restrict changes as soon as one disk is nearly full.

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
/// How long a voter has to reply. A silent voter does not restrict changes.
const REPLY_WAIT: Duration = Duration::from_secs(1);

/// What a nearly full disk still accepts, and its free space as [`DiskSpace::free`] formats it.
pub type LowSpace = (Room, String);

/// Knows which voters are low on disk space.
pub struct DiskSpaceMonitor {
    consensus: Consensus,
    storage: Arc<Storage>,
    /// The other voters that were low on space when they were last asked.
    others: ArcSwap<Vec<(u64, LowSpace)>>,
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

    /// The voter with the least space, if that is too low for growth. Only the leader knows about
    /// other nodes.
    pub fn fullest_voter(&self) -> Option<(u64, LowSpace)> {
        let own = self.local().map(|space| (self.consensus.id, space));
        self.others.load().iter().cloned().chain(own).min_by_key(|(_, (room, _))| *room)
    }

    /// Polls the voters while this node is the leader. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        loop {
            ticks.tick().await;
            let mut low = Vec::new();
            if self.consensus.is_leader() {
                for (node, reply) in self.consensus.ask_voters(TOPIC, REPLY_WAIT).await {
                    if let Ok(Some(space)) = wire::decode::<Option<LowSpace>>(&reply) {
                        low.push((node, space));
                    }
                }
            }
            self.others.store(low.into());
        }
    }
}

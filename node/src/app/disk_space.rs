//! Room on the disks of the voters. What is committed grows on each of them, so the leader refuses growth as soon as one is
//! nearly full, and takes less and less after that: it would end later of what the leader takes now.

use std::time::Duration;

use arc_swap::ArcSwap;
use bailiwick_storage::{DiskSpace, Room};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::App;
use crate::raft::wire;

/// The name of the question between nodes: how much room there is, if it is too little for growth.
pub const TOPIC: &str = "room";

/// How often a leader asks.
const LOOK: Duration = Duration::from_secs(5);
/// How long a voter has to answer. One that is silent is no reason to refuse.
const ANSWER_WAIT: Duration = Duration::from_secs(1);

/// What a disk that is nearly full has room for, and how much is free, as [`DiskSpace::free`] says it.
pub type Scant = (Room, String);

/// The other voters whose disks are nearly full, as they said when they were asked last.
#[derive(Default)]
pub struct FullDisks(ArcSwap<Vec<(u64, Scant)>>);

impl App {
    /// The room on this node's disk, if it is too little for growth.
    pub fn scant_room(&self) -> Option<Scant> {
        self.storage
            .disk_free()
            .ok()
            .filter(DiskSpace::refuses_growth)
            .map(|space| (space.room(), space.free()))
    }

    /// The voter whose disk has the least room, if that is too little for growth. Only a leader knows of others.
    pub fn full_voter(&self) -> Option<(u64, Scant)> {
        let own = self.scant_room().map(|scant| (self.config.node, scant));
        self.full_disks.0.load().iter().cloned().chain(own).min_by_key(|(_, (room, _))| *room)
    }
}

/// Asks the voters while this node leads, until stopped.
pub async fn looks(app: App, stop: CancellationToken) {
    let mut looks = interval(LOOK);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = looks.tick() => {}
        }
        let answers = if app.consensus.is_leader() {
            app.consensus.ask_voters(TOPIC, ANSWER_WAIT).await
        } else {
            Vec::new()
        };
        let full = answers.into_iter().filter_map(|(node, answer)| {
            Some((node, wire::decode::<Option<Scant>>(&answer).ok()??))
        });
        app.full_disks.0.store(full.collect::<Vec<_>>().into());
    }
}

//! The members of the cluster: who may join, leave, vote and lead.
//!
//! `plan` holds the rules as pure functions, `execute` and `steps` carry a plan out on the leader,
//! `lookup` finds a member by name, and `own_membership` tracks this node's own role.

mod execute;
mod lookup;
mod own_membership;
mod plan;
mod quorum_text;
mod steps;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bailiwick_pdp::task::ticker;
use bailiwick_storage::{PeerNode, Views};
use tokio::time::Instant;

pub use execute::{ChangeResult, ForwardedChange, Operation, TOPIC};
pub use lookup::look_up;
pub use own_membership::Role;
pub use plan::retired;
pub use quorum_text::{quorum_alarm, quorum_line};

use super::clock::Clock;
use super::consensus::Consensus;
use crate::config::{Config, InitialMember};

/// How often a leader looks for a change that its predecessor left unfinished.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long one attempt to finish such a change may take.
const FINISH_WAIT: Duration = Duration::from_millis(1_500);

/// Changes the cluster's members, and knows this node's own role.
pub struct Membership {
    config: Arc<Config>,
    consensus: Consensus,
    views: Views,
    clock: Arc<Clock>,
    /// Held while this node, as the leader, changes the members.
    changing: tokio::sync::Mutex<()>,
    /// The reason that another node gave for not treating this one as a member.
    exclusion: ArcSwapOption<String>,
}

impl Membership {
    pub fn new(config: Arc<Config>, consensus: Consensus, views: Views, clock: Arc<Clock>) -> Self {
        Self {
            config,
            consensus,
            views,
            clock,
            changing: Default::default(),
            exclusion: Default::default(),
        }
    }

    /// Prevents this node from changing the members until the guard is dropped.
    pub async fn lock_changes(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.changing.lock().await
    }

    /// Completes any change that a failed leader left in joint consensus. Never returns.
    pub async fn finish_interrupted_changes(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        loop {
            ticks.tick().await;
            if let Ok(_changing) = self.changing.try_lock() {
                // A failed attempt is repeated at the next tick.
                drop(self.finish_joint(Instant::now() + FINISH_WAIT).await);
            }
        }
    }
}

/// The current addresses of a member. The log keeps those that it was added with, and the
/// configuration overrides them if it has moved.
pub fn current_address(configured: &[InitialMember], id: u64, logged: &PeerNode) -> PeerNode {
    match configured.iter().find(|member| member.id == Some(id)) {
        Some(member) => PeerNode { peer: member.peer.clone(), client: member.client.clone() },
        None => logged.clone(),
    }
}

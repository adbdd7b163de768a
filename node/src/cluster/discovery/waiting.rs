//! A node that has no ID yet. It takes no part in Raft and writes nothing to its data directory.

use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use bailiwick_rpc::discovery::{DISCOVERY_SERVICE, Discovery, NodeDescription};
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_rpc::tls::PeerTls;
use futures::future::BoxFuture;
use tarpc::context::Context;
use tokio::time::sleep;
use tracing::{error, info, warn};

use super::decide::{Obstacle, decide};
use super::{POLL_INTERVAL, query_listed_members};
use crate::config::{Config, InitialMember};

/// How often an unchanged obstacle is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The state of a waiting node, and the handler of its peer listener. Clones share the state.
#[derive(Clone)]
pub(crate) struct WaitingNode {
    initial_id: u64,
    member: Arc<InitialMember>,
    obstacle: Arc<ArcSwap<Option<Obstacle>>>,
}

impl WaitingNode {
    pub fn new(initial_id: u64, member: &InitialMember) -> Self {
        let obstacle = Arc::new(ArcSwap::from_pointee(None));
        Self { initial_id, member: Arc::new(member.clone()), obstacle }
    }

    /// Asks the other members until an ID is safe to take, and returns it.
    pub async fn wait_for_id(&self, config: &Config, tls: &PeerTls) -> u64 {
        let mut logged_at = Instant::now();
        loop {
            let answers = query_listed_members(config, tls).await;
            let obstacle = match decide(self.initial_id, &self.member.peer, &answers) {
                Ok(node) => {
                    info!(node, "node ID assigned");
                    return node;
                }
                Err(obstacle) => obstacle,
            };

            let previous = self.obstacle.swap(Arc::new(Some(obstacle.clone())));
            let has_changed = (*previous).as_ref() != Some(&obstacle);
            if has_changed || logged_at.elapsed() >= REMINDER_INTERVAL {
                logged_at = Instant::now();
                log(&obstacle, &self.member);
            }

            sleep(POLL_INTERVAL).await;
        }
    }
}

fn log(obstacle: &Obstacle, member: &InitialMember) {
    let message = obstacle.message(member);
    match obstacle {
        Obstacle::Lost { .. } | Obstacle::StaleData => error!("{message}"),
        Obstacle::WitnessLost => warn!("{message}"),
        Obstacle::Unreachable(_) | Obstacle::NotMember | Obstacle::NoLeader => {
            info!("{message}");
        }
    }
}

impl Handler<PeerIdentity> for WaitingNode {
    type Admitted = ();

    fn services(&self) -> &[&'static str] {
        &[PEER_SERVICE, DISCOVERY_SERVICE]
    }

    /// Refuses Raft's connections. `cluster status` shows the message.
    fn admit(&self, hello: &ClientHello, _: &PeerIdentity) -> Result<(), Refusal> {
        if hello.service == DISCOVERY_SERVICE {
            return Ok(());
        }
        let message = match &*self.obstacle.load_full() {
            Some(obstacle) => obstacle.message(&self.member),
            None => "the node has no data, and is starting".to_owned(),
        };
        Err(Refusal::new(RefusalCode::WAITING, message))
    }

    fn serve(&self, connection: Connection<PeerIdentity>, (): ()) -> BoxFuture<'static, ()> {
        let node = self.clone();
        Box::pin(async move { connection.run(Discovery::serve(node)).await })
    }
}

impl Discovery for WaitingNode {
    async fn describe(self, _: Context) -> NodeDescription {
        let lost = match &*self.obstacle.load_full() {
            Some(Obstacle::Lost { id, .. }) => Some(*id),
            Some(_) | None => None,
        };
        NodeDescription { lost, ..NodeDescription::default() }
    }
}

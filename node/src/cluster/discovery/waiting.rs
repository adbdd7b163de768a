//! An empty node that is not known to be new. It takes no part in Raft and writes nothing to its data directory.

use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use bailiwick_rpc::discovery::{DISCOVERY_SERVICE, Discovery, NodeDescription};
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_rpc::tls::PeerTls;
use futures::future::BoxFuture;
use tarpc::context::Context;
use tokio::time::sleep;
use tracing::{error, info, warn};

use super::decide::{EmptyNode, Obstacle, decide};
use super::{POLL_INTERVAL, query_members};
use crate::config::Config;

/// How often an unchanged obstacle is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The state of a waiting node, and the handler of its peer listener. Clones share the state.
#[derive(Clone)]
pub(crate) struct WaitingNode {
    config: Arc<Config>,
    obstacle: Arc<ArcSwap<Option<Obstacle>>>,
}

impl WaitingNode {
    pub fn new(config: &Config) -> Self {
        let obstacle = Arc::new(ArcSwap::from_pointee(None));
        Self { config: Arc::new(config.clone()), obstacle }
    }

    /// Asks the other members until an ID is safe to take, and returns it.
    pub async fn wait_for_id(&self, net: &dyn Net, tls: &PeerTls) -> u64 {
        let mut logged_at = Instant::now();
        loop {
            let answers = query_members(&self.config, net, tls).await;
            let obstacle = match decide(EmptyNode::of(&self.config), &answers) {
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
                log(&obstacle, &self.config);
            }

            sleep(POLL_INTERVAL).await;
        }
    }
}

fn log(obstacle: &Obstacle, config: &Config) {
    let message = obstacle.message(config);
    match obstacle {
        Obstacle::Lost { .. } | Obstacle::IdRetired | Obstacle::StaleData => error!("{message}"),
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
            Some(obstacle) => obstacle.message(&self.config),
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

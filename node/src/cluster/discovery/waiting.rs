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
use super::{ASK_INTERVAL, ask_listed};
use crate::config::Config;
use crate::error::BoxError;

/// How often an unchanged obstacle is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The state of a waiting node, and the handler of its peer listener. Clones share the state.
#[derive(Clone)]
pub(crate) struct WaitingNode {
    name: Arc<str>,
    obstacle: Arc<ArcSwap<Option<Obstacle>>>,
}

impl WaitingNode {
    pub fn new(name: &str) -> Self {
        Self { name: name.into(), obstacle: Arc::new(ArcSwap::from_pointee(None)) }
    }

    /// Asks the other members until an ID is safe to take, and returns it.
    pub async fn wait_for_id(&self, config: &Config, tls: &PeerTls) -> Result<u64, BoxError> {
        let name = &*self.name;
        let (initial_id, own) = config.own_member().ok_or_else(|| config.unknown_name(name))?;
        let mut logged_at = Instant::now();
        loop {
            let answers = ask_listed(config, tls).await;
            let obstacle = match decide(initial_id, &own.peer, &answers) {
                Ok(node) => {
                    info!(name, node, "node ID assigned");
                    return Ok(node);
                }
                Err(obstacle) => obstacle,
            };
            let previous = self.obstacle.swap(Arc::new(Some(obstacle.clone())));
            if (*previous).as_ref() != Some(&obstacle) || logged_at.elapsed() >= REMINDER_INTERVAL {
                logged_at = Instant::now();
                log(&obstacle, name);
            }
            sleep(ASK_INTERVAL).await;
        }
    }
}

fn log(obstacle: &Obstacle, name: &str) {
    let message = obstacle.message(name);
    match obstacle {
        Obstacle::Lost { .. } | Obstacle::Leftovers => error!(name, "{message}"),
        Obstacle::WitnessLost => warn!(name, "{message}"),
        Obstacle::Unreachable(_) | Obstacle::NotMember | Obstacle::NoLeader => {
            info!(name, "{message}");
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
            Some(obstacle) => obstacle.message(&self.name),
            None => format!("member `{}` has no data, and is starting", self.name),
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

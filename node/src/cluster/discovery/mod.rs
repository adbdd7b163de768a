//! How a node that has a `name` and an empty data directory gets its node ID.
//!
//! It polls the other listed members for their descriptions, until `decide` finds an ID that is
//! safe to take. Meanwhile, `waiting` serves this node's description to the others.

mod decide;
#[cfg(test)]
mod tests;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::api::Member;
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::connect_to_peer;
use bailiwick_rpc::discovery::{DISCOVERY_SERVICE, Discovery, DiscoveryClient, NodeDescription};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::tls::PeerTls;
use bailiwick_storage::{Membership, PeerNode};
use futures::future::join_all;
use tarpc::context::Context;
use tokio::time::{sleep, timeout};

pub(crate) use waiting::WaitingNode;

use super::Cluster;
use super::membership::{Role, current_address, retired};
use super::peers::incarnation;
use crate::config::{Config, InitialMember};
use decide::Answer;

/// How long a node has to describe itself, including the time to connect.
const DESCRIBE_WAIT: Duration = Duration::from_secs(2);
/// The pause between two rounds of requests.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The discovery service of a node that has an ID.
#[derive(Clone)]
pub(super) struct RunningNode(pub Arc<Cluster>);

impl Discovery for RunningNode {
    async fn describe(self, _: Context) -> NodeDescription {
        let Cluster { config, consensus, views, .. } = &*self.0;
        let view = views.load();
        let metrics = consensus.metrics();

        // An uncommitted membership could assign an ID that the next leader assigns again. The
        // first one is an exception, because it cannot be committed before its members have their
        // IDs.
        let mut membership = view.membership.membership();
        if membership.nodes().next().is_none() {
            membership = metrics.membership_config.membership();
        }

        let mut used = consensus.peers.registry().known_nodes(incarnation(&view));
        used.extend(retired(&view.state));

        NodeDescription {
            node: Some(config.node),
            lost: None,
            is_leader: consensus.is_leader(),
            members: describe_members(config, membership),
            used,
        }
    }
}

fn describe_members(config: &Config, membership: &Membership) -> Vec<Member> {
    let mut members = Vec::new();
    for (id, logged) in membership.nodes() {
        let PeerNode { peer, client } = current_address(&config.initial_members, *id, logged);
        let is_voter = membership.voter_ids().any(|voter| voter == *id);
        let role = if is_voter { Role::Voter } else { Role::Learner };
        members.push(Member { id: *id, peer, client, role: role.as_str().to_owned() });
    }
    members
}

/// Whether a cluster exists already. Waits until a listed member knows of one, or all of them have
/// answered that they do not.
pub(super) async fn cluster_exists(config: &Config, tls: &PeerTls) -> bool {
    loop {
        let answers = query_listed_members(config, tls).await;
        if answers.iter().any(knows_cluster) {
            return true;
        }
        if answers.iter().all(|answer| answer.result.is_ok()) {
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn knows_cluster(answer: &Answer) -> bool {
    answer.result.as_ref().is_ok_and(|node| !node.members.is_empty())
}

/// Asks whichever node of this cluster is running at a peer address to describe itself.
pub(super) async fn request_description(
    tls: &PeerTls,
    address: &str,
) -> Result<NodeDescription, String> {
    let client = concat!("bailiwick-node ", env!("CARGO_PKG_VERSION"));
    let hello = ClientHello::new(DISCOVERY_SERVICE, client);

    let describe = async {
        let connected = connect_to_peer(&Tcp, address, tls, None, &hello).await;
        let connected = connected.map_err(|error| error.to_string())?;
        let client = DiscoveryClient::new(connected.client_config(), connected.transport()).spawn();
        let description = client.describe(context_within(DESCRIBE_WAIT)).await;
        description.map_err(|error| format!("`{address}` did not respond: {error}"))
    };

    let timed_out = |_| Err(format!("`{address}` did not respond in time"));
    timeout(DESCRIBE_WAIT, describe).await.unwrap_or_else(timed_out)
}

/// Asks all other entries of `initial_members` concurrently.
async fn query_listed_members(config: &Config, tls: &PeerTls) -> Vec<Answer> {
    let others: Vec<(u64, &InitialMember)> =
        config.initial_ids().filter(|(_, member)| member.name != config.name).collect();

    let mut requests = Vec::new();
    for (initial_id, member) in others {
        requests.push(async move {
            let result = request_description(tls, &member.peer).await;
            Answer { initial_id, peer: member.peer.clone(), result }
        });
    }
    join_all(requests).await
}

//! Keeps a node with an empty data directory out of Raft until it is known to be new.
//!
//! The node polls the other members for their descriptions, until `decide` finds that its ID is
//! safe to take. Meanwhile, `waiting` serves this node's description to the others.

mod decide;
#[cfg(test)]
mod tests;
mod waiting;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::api::{At, Member};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::connect_to_peer;
use bailiwick_rpc::discovery::{DISCOVERY_SERVICE, Discovery, DiscoveryClient, NodeDescription};
use bailiwick_rpc::net::Net;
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
use crate::config::Config;
use decide::{Answer, EmptyNode};

/// How long a node has to describe itself, including the time to connect.
const DESCRIBE_WAIT: Duration = Duration::from_secs(2);
/// How long a leader has to confirm its quorum before it describes itself.
const CONFIRM_WAIT: Duration = Duration::from_secs(1);
/// The pause between two rounds of requests.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The discovery service of a node that has an ID.
#[derive(Clone)]
pub(super) struct RunningNode(pub Arc<Cluster>);

impl Discovery for RunningNode {
    async fn describe(self, _: Context) -> NodeDescription {
        let Cluster { config, consensus, views, .. } = &*self.0;
        let is_leader = is_confirmed_leader(&self.0).await;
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
            is_leader,
            members: describe_members(config, membership),
            used,
        }
    }
}

/// Whether this node leads, and has applied all that is committed. A deposed leader could describe
/// a voter as the learner that it once was.
async fn is_confirmed_leader(cluster: &Cluster) -> bool {
    if !cluster.consensus.is_leader() {
        return false;
    }

    let barrier = timeout(CONFIRM_WAIT, cluster.reader.read(&At::Linearizable));
    matches!(barrier.await, Ok(Ok(_)))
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
pub(super) async fn cluster_exists(config: &Config, net: &dyn Net, tls: &PeerTls) -> bool {
    loop {
        let answers = query_listed_members(config, net, tls).await;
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
    net: &dyn Net,
    tls: &PeerTls,
    address: &str,
) -> Result<NodeDescription, String> {
    let client = concat!("bailiwick-node ", env!("CARGO_PKG_VERSION"));
    let hello = ClientHello::new(DISCOVERY_SERVICE, client);

    let describe = async {
        let connected = connect_to_peer(net, address, tls, None, &hello).await;
        let connected = connected.map_err(|error| error.to_string())?;
        let client = DiscoveryClient::new(connected.client_config(), connected.transport()).spawn();
        let description = client.describe(context_within(DESCRIBE_WAIT)).await;
        description.map_err(|error| format!("`{address}` did not respond: {error}"))
    };

    let timed_out = |_| Err(format!("`{address}` did not respond in time"));
    timeout(DESCRIBE_WAIT, describe).await.unwrap_or_else(timed_out)
}

/// Asks the other listed members, and then the members that only their answers name.
async fn query_members(config: &Config, net: &dyn Net, tls: &PeerTls) -> Vec<Answer> {
    let mut answers = query_listed_members(config, net, tls).await;

    let own = EmptyNode::of(config);
    let is_asked = |member: &Member| answers.iter().any(|answer| answer.peer == member.peer);
    let named = answers.iter().flat_map(|answer| &answer.result).flat_map(|node| &node.members);
    let unlisted = named.filter(|member| !own.is(member) && !is_asked(member));
    let unlisted = unlisted.map(|member| (member.peer.clone(), member.id)).collect();

    answers.extend(query(net, tls, unlisted).await);
    answers
}

async fn query_listed_members(config: &Config, net: &dyn Net, tls: &PeerTls) -> Vec<Answer> {
    let own = config.own_member().map(|(id, _)| id);
    let others = config.initial_ids().filter(|(id, _)| Some(*id) != own);
    let others = others.map(|(id, member)| (member.peer.clone(), id)).collect();

    query(net, tls, others).await
}

/// Asks the nodes at these peer addresses concurrently. Each address has its expected ID.
async fn query(net: &dyn Net, tls: &PeerTls, nodes: BTreeMap<String, u64>) -> Vec<Answer> {
    let mut requests = Vec::new();
    for (peer, expected_id) in nodes {
        requests.push(async move {
            let result = request_description(net, tls, &peer).await;
            Answer { expected_id, peer, result }
        });
    }
    join_all(requests).await
}

//! The cluster version: this node's build, the builds of the other members, and upgrades.
//!
//! `admission` keeps incompatible nodes out, and `raise` brings older data to a version that this
//! build can write. For any later version, `plan` decides whether all members support it, and
//! `upgrade` raises it at an operator's request.

mod admission;
mod plan;
pub mod raise;
mod upgrade;

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::plan::ClusterEvent;
use bailiwick_rpc::api::{Build, ClusterVersion, MemberVersion, VersionRange, VersionReport};
use bailiwick_rpc::peer::PeerClient;
use bailiwick_storage::{View, Views};
use bytes::Bytes;
use futures::future::join_all;

pub use admission::PeerAdmission;
pub use upgrade::{UPGRADE_TOPIC, Upgrader};

use super::consensus::Consensus;
use super::peers::{PeerError, Purpose};
use super::wire;

/// The topic on which a node reports its [`MemberVersion`].
pub const TOPIC: &str = "versions";

/// How long a member has to report its build.
const REPORT_WAIT: Duration = Duration::from_secs(1);

/// The identity of this binary.
pub fn build() -> Build {
    Build::current(env!("BUILD_COMMIT"))
}

/// The cluster version of a state, or `None` before its first entry.
pub fn version_of(view: &View) -> Option<ClusterVersion> {
    // A new cluster sets its version before it creates its first objects.
    let version = view.state.cluster_version;
    (view.state.cluster.is_some() || version > ClusterVersion::V1).then_some(version)
}

/// What this node reports about itself.
pub fn local(id: u64, views: &Views) -> MemberVersion {
    let cluster_version = version_of(&views.load());
    MemberVersion { id, name: None, build: Some(build()), cluster_version, error: None }
}

/// Asks every member, including learners, for its build. The report always includes this node.
pub async fn report(consensus: &Consensus, views: &Views) -> VersionReport {
    let metrics = consensus.metrics();
    let others: BTreeMap<u64, String> = metrics
        .membership_config
        .membership()
        .nodes()
        .filter(|(id, _)| **id != consensus.id)
        .map(|(id, node)| (*id, node.peer.clone()))
        .collect();

    let mut nodes =
        join_all(others.iter().map(|(id, peer)| request_version(consensus, *id, peer))).await;
    nodes.push(local(consensus.id, views));
    nodes.sort_by_key(|node| node.id);
    VersionReport { nodes }
}

/// Waits until the cluster version is newer than a peer supports. That happens if the peer returned
/// to an older build after it had confirmed an upgrade.
pub async fn raised_beyond(views: &Views, supports: VersionRange) {
    if supports.max < VersionRange::SUPPORTED.max {
        let is_beyond = || version_of(&views.load()) > Some(supports.max);
        if views.subscribe().wait_for(|_| is_beyond()).await.is_ok() {
            return;
        }
    }
    std::future::pending().await
}

async fn request_version(consensus: &Consensus, id: u64, peer: &str) -> MemberVersion {
    let call = || {
        let ask = |client: PeerClient, ctx| async move {
            client.ask(ctx, TOPIC.to_owned(), Bytes::new()).await
        };
        consensus.peers.call((id, peer), Purpose::Ask, REPORT_WAIT, ask)
    };

    let reply = match call().await {
        // The first request to a restarted node may find the connection to its old process.
        Err(PeerError::Broken(_)) => call().await,
        reply => reply,
    };
    parse_reply(id, reply.and_then(|reply| reply.map_err(PeerError::Fault)))
}

fn parse_reply(id: u64, reply: Result<Bytes, PeerError>) -> MemberVersion {
    let failed = |error| MemberVersion { id, error: Some(error), ..MemberVersion::default() };
    match reply.map(|bytes| wire::decode::<MemberVersion>(&bytes)) {
        Ok(Ok(member)) => MemberVersion { id, ..member },
        Ok(Err(error)) => failed(error.to_string()),
        Err(error) => failed(error.to_string()),
    }
}

/// The audit entry of a raise to version `to`.
fn upgrade_event(actor: Actor, to: ClusterVersion, reason: Option<&str>, at: Tick) -> ClusterEvent {
    Consensus::event(actor, &format!("cluster upgrade to version {to}"), reason, at)
}

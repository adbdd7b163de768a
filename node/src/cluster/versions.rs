//! The cluster version: this node's build, the builds of the other members, and upgrades.
//!
//! `admission` keeps incompatible nodes out, `plan` decides whether the version can be raised, and
//! `upgrade` raises it.

mod admission;
mod plan;
mod upgrade;

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_rpc::api::{Build, ClusterVersion, MemberVersion, VersionRange, VersionReport};
use bailiwick_rpc::peer::{PeerClient, PeerFaultCode};
use bailiwick_storage::{View, Views};
use bytes::Bytes;
use futures::future::join_all;

pub use admission::PeerAdmission;
pub use upgrade::{UPGRADE_TOPIC, Upgrader};

use super::consensus::Consensus;
use super::peers::{PeerError, Purpose};
use super::{Cluster, wire};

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

/// The newest version that all reachable members support.
pub async fn common_max(cluster: &Cluster) -> ClusterVersion {
    report(&cluster.consensus, &cluster.views).await.common_max().unwrap_or_default()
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
        Err(error) if is_unknown_topic(&error) => MemberVersion {
            id,
            name: None,
            build: Some(Build::UNVERSIONED),
            cluster_version: Some(ClusterVersion::V1),
            error: None,
        },
        Err(error) => failed(error.to_string()),
    }
}

/// Whether this is how a build without cluster versions answers the topics of this module.
fn is_unknown_topic(error: &PeerError) -> bool {
    matches!(error, PeerError::Fault(fault) if fault.code == PeerFaultCode::MALFORMED)
}

#[cfg(test)]
mod tests {
    use bailiwick_rpc::peer::PeerFault;

    use super::*;

    #[test]
    fn a_node_that_does_not_know_the_topic_is_old_rather_than_unreachable() {
        let fault = |code| Err(PeerError::Fault(PeerFault::new(code, "why")));
        let old = parse_reply(3, fault(PeerFaultCode::MALFORMED));
        assert_eq!((old.build, old.error), (Some(Build::UNVERSIONED), None));
        for reply in [fault(PeerFaultCode::NOT_MEMBER), Err(PeerError::Timeout), Ok(Bytes::new())] {
            let silent = parse_reply(3, reply);
            assert!(silent.id == 3 && silent.build.is_none() && silent.error.is_some());
        }
    }
}

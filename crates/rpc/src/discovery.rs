//! The service through which a node with an empty data directory finds out its node ID. It is
//! served on the peer listener, also by nodes that have no ID yet.

use serde::{Deserialize, Serialize};

use crate::api::Member;

/// The name of the service in the preface.
pub const DISCOVERY_SERVICE: &str = "discovery";

/// What a node states as its ID until it has one.
pub const NO_ID: u64 = 0;

/// Between nodes only.
#[tarpc::service]
pub trait Discovery {
    /// What the node knows about itself and the cluster.
    async fn describe() -> NodeDescription;
}

/// What one node knows about itself and the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeDescription {
    /// Its node ID, unless it is still waiting for one.
    pub node: Option<u64>,
    /// For a waiting node: the ID of the member at its address, if that member's data is lost.
    pub lost: Option<u64>,
    /// Whether it considers itself the leader.
    pub is_leader: bool,
    /// The members at their current addresses. Empty if it knows of no cluster.
    pub members: Vec<Member>,
    /// The IDs that an empty node must not take: those whose data directory this node has seen,
    /// and those of removed nodes.
    pub used: Vec<u64>,
}

//! Tracks this node's role in the cluster. A removed node may never receive the entry that removed
//! it, because replication to it stops. It therefore relies on the replies to its read index
//! requests: members refuse them to non-members, whose state then goes stale.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::peer::{PeerFault, PeerFaultCode, ReadIndex};

use super::plan::retired;
use super::{Membership, current_address};
use crate::cluster::peers::{PeerError, Purpose};

/// How long a peer has to report whether this node is a member.
const REPLY_WAIT: Duration = Duration::from_secs(1);

/// A node's role in the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A member that votes.
    Voter,
    /// A member that receives the log but does not vote.
    Learner,
    /// A node that has not been added yet.
    Waiting,
    /// A former member.
    Removed,
}

impl Role {
    /// The role's name in a node status.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Voter => "voter",
            Self::Learner => "learner",
            Self::Waiting => "none",
            Self::Removed => "removed",
        }
    }
}

impl Membership {
    /// This node's role, as far as it knows.
    pub fn role(&self) -> Role {
        let id = self.config.node;
        let metrics = self.consensus.metrics();
        let membership = metrics.membership_config.membership();

        let has_membership = membership.nodes().next().is_some();
        let is_excluded = self.exclusion.load().is_some();
        let is_retired = || retired(&self.views.load().state).contains(&id);
        let is_voter = membership.voter_ids().any(|voter| voter == id);

        // A retired ID only means that the removal has begun, so the node may still be a voter. A
        // learner that the others do not know may have been added by a change that was lost.
        if has_membership && is_excluded && (is_voter || is_retired()) {
            Role::Removed
        } else if is_excluded {
            Role::Waiting
        } else if is_voter {
            Role::Voter
        } else if membership.get_node(&id).is_some() {
            Role::Learner
        } else if has_membership && is_retired() {
            Role::Removed
        } else {
            // This includes a node that was added but has not yet received that entry.
            Role::Waiting
        }
    }

    /// An alarm if this node's role needs an operator's attention.
    pub fn role_alarm(&self) -> Option<String> {
        match self.role() {
            Role::Voter | Role::Learner => self.address_alarm(),
            // A leader is replicating to this node, so it has been added.
            Role::Waiting
                if self.exclusion.load().is_none()
                    && self.consensus.metrics().current_leader.is_some() =>
            {
                None
            }
            Role::Waiting
                if self.exclusion.load().is_none() && self.config.own_member().is_some() =>
            {
                Some(format!(
                    "this node has no data, and waits for a leader: start the other members. If it \
                     is not a member of the cluster yet, add it with {}",
                    self.config.add_command()
                ))
            }
            Role::Waiting => Some(format!(
                "this node is not a member of the cluster yet: add it with {}",
                self.config.add_command()
            )),
            Role::Removed => Some(
                "this node was removed from the cluster: stop it and move its data directory \
                 aside; its node ID cannot be reused"
                    .to_owned(),
            ),
        }
    }

    /// An alarm if this node's name and its data belong to different members.
    fn address_alarm(&self) -> Option<String> {
        let config = &self.config;
        let id = config.node;
        let name = config.name.as_ref()?;
        let (_, entry) = config.own_member()?;

        let known = current_address(&config.initial_members, id, &self.consensus.member(id)?).peer;
        (known != entry.peer).then(|| {
            format!(
                "this node has the data of node {id} at {known}, but `{name}` is listed at {}: \
                 start it on its own data directory, or, if it has moved, add `id = {id}` to its \
                 entry in `initial_members` on every node",
                entry.peer
            )
        })
    }

    /// The error for a request from a non-member. Returns `None` if the node is a member, or if
    /// this node cannot tell.
    pub fn check_membership(&self, node: u64) -> Option<PeerFault> {
        if let Some(fault) = self.check_removal(node) {
            return Some(fault);
        }

        // A follower cannot tell: it may not have received the entry that added the node.
        if self.consensus.is_leader() && !self.is_known_member(node) {
            let message = format!("node {node} is not a member of the cluster");
            return Some(PeerFault::new(PeerFaultCode::NOT_MEMBER, message));
        }
        None
    }

    /// The error for a request from a node that is known to have been removed. Raft messages may be
    /// rejected only on this ground, because a deposed leader may have to learn of its successor
    /// from members that it does not know yet.
    pub fn check_removal(&self, node: u64) -> Option<PeerFault> {
        let is_removed =
            !self.is_known_member(node) && retired(&self.views.load().state).contains(&node);
        is_removed.then(|| {
            PeerFault::new(
                PeerFaultCode::NOT_MEMBER,
                format!("node {node} was removed from the cluster"),
            )
        })
    }

    fn is_known_member(&self, node: u64) -> bool {
        self.consensus.metrics().membership_config.membership().get_node(&node).is_some()
    }

    /// The reason that another node gave for not treating this one as a member.
    pub fn exclusion(&self) -> Option<Arc<String>> {
        self.exclusion.load_full()
    }

    /// Updates this node's exclusion from the result of a read index request.
    pub fn observe_read_index(&self, result: &Result<ReadIndex, PeerError>) {
        match result {
            Ok(_) if self.exclusion.load().is_some() => self.exclusion.store(None),
            Err(PeerError::Fault(fault)) if fault.code == PeerFaultCode::NOT_MEMBER => {
                self.exclusion.store(Some(Arc::new(fault.message.clone())))
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Asks every known node whether this one is still a member. If the last known leader is gone,
    /// nothing else would reveal a removal.
    pub async fn poll_for_removal(&self) {
        let metrics = self.consensus.metrics();
        let others: Vec<(u64, String)> = metrics
            .membership_config
            .membership()
            .nodes()
            .filter(|(id, _)| **id != self.config.node)
            .map(|(id, node)| (*id, node.peer.clone()))
            .collect();

        for (id, peer) in others {
            let call = self.consensus.peers.call(
                (id, &peer),
                Purpose::ReadIndex,
                REPLY_WAIT,
                |client, ctx| async move { client.read_index(ctx).await },
            );
            if let Ok(Err(fault)) = call.await {
                self.observe_read_index(&Err(PeerError::Fault(fault)));
            }
        }
    }
}

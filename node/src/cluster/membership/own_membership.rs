//! What a node is to the cluster. One that was removed may never see the entry that removed it, since nothing is sent
//! to it any more; so it goes by what the others say when it asks them for a read index: they give none to strangers,
//! and what it knows goes stale.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};

use super::Membership;
use super::plan::retired;
use crate::cluster::peers::{PeerError, Purpose};

/// How long another node has to say whether this one is a member.
const ASK_WAIT: Duration = Duration::from_secs(1);

/// What a node is to the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// It has a vote.
    Voter,
    /// It gets the log.
    Learner,
    /// It waits to be added.
    Waiting,
    /// It was a member, and is none any more.
    Removed,
}

impl Role {
    /// As a status says it.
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
    /// What this node is to the cluster, as far as it knows.
    pub fn role(&self) -> Role {
        let id = self.config.node;
        let m = self.consensus.metrics();
        let membership = m.membership_config.membership();
        let was_member = membership.nodes().next().is_some();
        let is_outside = self.exclusion.load().is_some();
        let is_retired = || retired(&self.views.load().state).contains(&id);
        let has_vote = membership.voter_ids().any(|voter| voter == id);
        // That its id is retired says that its removal has begun, and it may have a vote still. A learner that is unknown to the
        // others may have been added by a change that was lost.
        if was_member && is_outside && (has_vote || is_retired()) {
            Role::Removed
        } else if is_outside {
            Role::Waiting
        } else if has_vote {
            Role::Voter
        } else if membership.get_node(&id).is_some() {
            Role::Learner
        } else if was_member && is_retired() {
            Role::Removed
        } else {
            // Also one that was added, and hasn't been sent the entry that says so.
            Role::Waiting
        }
    }

    /// What an operator should know about that, if anything is to be done about it.
    pub fn role_alarm(&self) -> Option<String> {
        match self.role() {
            Role::Voter | Role::Learner => None,
            // It was added, since a leader sends it the state.
            Role::Waiting if self.exclusion.load().is_none() && self.consensus.metrics().current_leader.is_some() => None,
            Role::Waiting => Some(format!("this node is no member of the cluster yet: {} adds it", self.config.add_command())),
            Role::Removed => {
                Some("this node was removed from the cluster: end it and delete its data folder; its id is never used again".to_owned())
            }
        }
    }

    /// Why a node that asks is not served as a member; none if it is one, or if this node can't tell.
    pub fn check_membership(&self, node: u64) -> Option<PeerFault> {
        // For one that doesn't lead, it may have been added by an entry that hasn't come here yet.
        let unknown = || self.consensus.is_leader() && !self.knows(node);
        let told = || {
            PeerFault::new(
                PeerFaultCode::NOT_MEMBER,
                format!("node {node} is no member of the cluster"),
            )
        };
        self.check_removal(node).or_else(|| unknown().then(told))
    }

    /// That a node was removed, if this one knows. It is all that Raft's messages may be refused for: one that leads no
    /// more, and doesn't know it, learns it from members that it never heard of.
    pub fn check_removal(&self, node: u64) -> Option<PeerFault> {
        let gone = !self.knows(node) && retired(&self.views.load().state).contains(&node);
        gone.then(|| {
            PeerFault::new(
                PeerFaultCode::NOT_MEMBER,
                format!("node {node} was removed from the cluster"),
            )
        })
    }

    fn knows(&self, node: u64) -> bool {
        self.consensus.metrics().membership_config.membership().get_node(&node).is_some()
    }

    /// The reason that another node gave for not treating this one as a member.
    pub fn exclusion(&self) -> Option<Arc<String>> {
        self.exclusion.load_full()
    }

    /// Takes in what came of asking for a read index.
    pub fn observe_read_index(&self, asked: &Result<u64, PeerError>) {
        match asked {
            Ok(_) if self.exclusion.load().is_some() => self.exclusion.store(None),
            Err(PeerError::Fault(fault)) if fault.code == PeerFaultCode::NOT_MEMBER => {
                self.exclusion.store(Some(Arc::new(fault.message.clone())))
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Asks every node that this one knows whether it is still a member: when whom it took for the leader is gone,
    /// nobody else would tell.
    pub async fn ask_whether_removed(&self) {
        let m = self.consensus.metrics();
        let others: Vec<(u64, String)> = m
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
                ASK_WAIT,
                |client, ctx| async move { client.read_index(ctx).await },
            );
            if let Ok(Err(fault)) = call.await {
                self.observe_read_index(&Err(PeerError::Fault(fault)));
            }
        }
    }
}

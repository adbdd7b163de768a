//! The individual operations with which the leader carries out a plan. Each is one request to Raft
//! or to a node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bailiwick_pdp::admission::Permit;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::plan::ClusterEvent;
use bailiwick_rpc::api::{ApiError, MemberChange};
use bailiwick_storage::{EntryPayload, LogId, PeerNode, TypeConfig};
use openraft::ChangeMembers;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::raft::{ClientWriteResponse, Precondition};
use tokio::time::{Instant, timeout_at};
use tracing::{info, warn};

use super::execute::{ChangeResult, Operation};
use super::plan::{plan, retired};
use super::{Membership, Role};
use crate::cluster::consensus::Consensus;
use crate::cluster::planner::Request;
use crate::cluster::propose::Proposed;

/// How long a leadership transfer may take: three elections.
const TRANSFER_WAIT: Duration = Duration::from_secs(3);
/// How long a joining node has to report its status.
const PROBE_WAIT: Duration = Duration::from_secs(1);

/// Requests another attempt. `begun` is whether this one may have changed something.
pub(super) fn retry(begun: bool, reason: impl Into<String>) -> ChangeResult {
    ChangeResult::Again { begun, why: reason.into() }
}

pub(super) fn reject(code: &str, reason: impl Into<String>) -> ChangeResult {
    ChangeResult::Refused(ApiError::new(code, reason))
}

fn ensure_committed(proposed: Proposed) -> Result<(), ChangeResult> {
    match proposed {
        Proposed::Applied { outcome: Outcome::Committed { .. }, .. } => Ok(()),
        Proposed::Applied { outcome: Outcome::Rejected(cause), .. } => {
            Err(reject(cause.code_name(), cause.message.to_string()))
        }
        Proposed::Failed(error) => Err(ChangeResult::Refused(error)),
        Proposed::NotLeader | Proposed::PreviewOutdated => Err(retry(false, "leadership moved")),
        Proposed::Unknown(reason) => Err(retry(true, reason)),
    }
}

type WriteError = RaftError<TypeConfig, ClientWriteError<TypeConfig>>;

/// Waits until a membership entry is committed, and returns its log ID.
async fn wait_for_commit(
    write: impl Future<Output = Result<ClientWriteResponse<TypeConfig>, WriteError>>,
    deadline: Instant,
) -> Result<LogId, ChangeResult> {
    match timeout_at(deadline, write).await {
        Ok(Ok(response)) => Ok(response.log_id),
        Ok(Err(error)) => {
            warn!(%error, "membership change failed");
            Err(classify_write_error(error))
        }
        Err(_) => Err(retry(true, "timed out waiting for a quorum")),
    }
}

/// Decides whether a failed membership write is retried, and whether it may yet take effect.
fn classify_write_error(error: WriteError) -> ChangeResult {
    match error {
        RaftError::APIError(ClientWriteError::ChangeMembershipError(cause)) => match cause {
            ChangeMembershipError::InProgress(_)
            | ChangeMembershipError::UncommittedLeaderLog(_) => retry(false, cause.to_string()),
            ChangeMembershipError::EmptyMembership(_)
            | ChangeMembershipError::LearnerNotFound(_)
            | ChangeMembershipError::UnsupportedMembershipTransition(_)
            | ChangeMembershipError::NodeMetadataChanged(_)
            | ChangeMembershipError::UnprovenReadWriteIntersection(_)
            | ChangeMembershipError::WriteVoterWithoutReceiveLogs(_)
            | ChangeMembershipError::UserDefined(_) => {
                reject(ApiError::UNAVAILABLE, cause.to_string())
            }
        },
        // The next leader may still commit the entry.
        RaftError::APIError(
            ClientWriteError::ForwardToLeader(_)
            | ClientWriteError::LogEntryDiscarded(_)
            | ClientWriteError::PreconditionFailed(_),
        ) => retry(true, error.to_string()),
        RaftError::Fatal(fatal) => reject(ApiError::UNAVAILABLE, fatal.to_string()),
    }
}

impl Membership {
    /// Completes a change that a previous leader left in joint consensus.
    pub async fn finish_joint(&self, deadline: Instant) -> Result<(), ChangeResult> {
        let metrics = self.consensus.metrics();
        let is_joint = metrics.membership_config.membership().get_joint_config().len() >= 2;
        if !is_joint || !self.consensus.is_leader() {
            return Ok(());
        }

        info!(
            membership = %metrics.membership_config,
            "completing an unfinished membership change"
        );
        // An empty change makes Raft leave joint consensus for the new voters.
        let change = ChangeMembers::AddVoterIds(BTreeSet::new());
        let membership_id = *metrics.membership_config.log_id();
        self.change_raft_membership(change, false, membership_id, deadline).await
    }

    /// Changes Raft's membership, provided that it is still the one the plan was based on.
    /// `retain` keeps a removed voter as a learner.
    pub(super) async fn change_raft_membership(
        &self,
        changes: ChangeMembers<u64, PeerNode>,
        retain: bool,
        membership_id: Option<LogId>,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: membership_id };
        let write = self.consensus.raft.change_membership_if(changes, retain, [unchanged]);
        wait_for_commit(write, deadline).await.map(drop)
    }

    /// Removes a voter through joint consensus, which Raft would skip for a single voter.
    ///
    /// Nodes refuse a removed node's messages as soon as they have the entry that removes it. If
    /// that node then won an election and knew nothing of its removal, they would never follow it.
    pub(super) async fn remove_voter(
        &self,
        id: u64,
        membership_id: Option<LogId>,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        let current = self.consensus.metrics().membership_config;
        let nodes = current.membership().nodes().map(|(id, node)| (*id, node.clone()));
        let removed = BTreeSet::from([id]);
        let old_voters = BTreeSet::from_iter(current.voter_ids());
        let new_voters = &old_voters - &removed;
        let joint =
            openraft::Membership::new(vec![old_voters, new_voters], BTreeMap::from_iter(nodes))
                .map_err(|error| retry(false, error.to_string()))?;

        let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: membership_id };
        let write = self.consensus.raft.append_membership(joint, EntryPayload::Blank, [unchanged]);
        let joint_id = wait_for_commit(write, deadline).await?;

        // If this leader dies here, the next one completes the removal in `finish_joint`.
        let change = ChangeMembers::RemoveVoters(removed);
        self.change_raft_membership(change, false, Some(joint_id), deadline).await
    }

    /// Writes the audit entry of a change, once however often the change is retried. It comes
    /// first, so that no change lacks one.
    pub(super) async fn write_audit_entry(
        &self,
        description: &str,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        let actor = Actor::Credential(operation.credential.clone());
        let reason = operation.request.reason.as_deref();
        let event = ClusterEvent {
            request_id: operation.id,
            ..Consensus::event(actor, description, reason, self.timestamp().await?)
        };

        let wait = deadline.saturating_duration_since(Instant::now());
        ensure_committed(self.consensus.plan(Request::Event(event), wait, Permit::default()).await)
    }

    /// Records a node's ID as retired. It comes before the removal, so that a crash cannot leave a
    /// removed node's ID free for reuse. This change is also the audit entry of the removal.
    pub(super) async fn retire_node_id(
        &self,
        id: u64,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        if retired(&self.views.load().state).contains(&id) {
            return Ok(());
        }

        let at = self.timestamp().await?;
        let command = Command::RetireNode { node: id };
        let actor = Actor::Credential(operation.credential.clone());
        let reason = operation.request.reason.as_deref();
        let wait = deadline.saturating_duration_since(Instant::now());
        ensure_committed(self.consensus.propose_internal(command, actor, reason, at, wait).await)
    }

    async fn timestamp(&self) -> Result<Tick, ChangeResult> {
        let at = self.clock.timestamp().await;
        at.ok_or_else(|| retry(false, "cannot read the clocks of a quorum"))
    }

    /// Checks that a joining node is empty and supports the cluster version, and returns a note if
    /// it does not respond.
    ///
    /// A node that was never a voter is also accepted: the change that added it was lost with its
    /// leader, and its log will be overwritten. A removed node cannot get here, because its ID is
    /// retired.
    pub(super) async fn probe_joining_node(
        &self,
        id: u64,
        node: &PeerNode,
    ) -> Result<Option<String>, ChangeResult> {
        let status = match self.consensus.status_of((id, &node.peer), false, PROBE_WAIT).await {
            Ok(status) => status,
            Err(error) if error.is_waiting_for_id() => return Ok(None),
            Err(error) if error.is_foreign() => return Err(not_empty(id, node)),
            Err(error) => {
                if let Some(refusal) = error.incompatibility() {
                    return Err(reject(ApiError::VERSION_UNSUPPORTED, &refusal.message));
                }
                return Ok(Some(format!(
                    "the node is not reachable yet ({error}): replication starts as soon as it is"
                )));
            }
        };

        // A node that refuses to report its status belongs to another cluster.
        let is_voter_with_log = status.last_log != 0 && status.role == Role::Voter.as_str();
        if status.error.is_some() || is_voter_with_log {
            return Err(not_empty(id, node));
        }
        Ok(None)
    }

    /// Moves leadership to another voter if this node leads.
    pub async fn step_down(&self, reason: &str) {
        let Some((state, _)) = self.state() else { return };
        let to = match plan(&state, &MemberChange::Transfer { to: None }) {
            Ok(planned) => planned.node,
            Err(error) => {
                warn!(reason, %error, "cannot step down: no other voter can become the leader");
                return;
            }
        };

        warn!(node = self.config.node, to, reason, "transferring leadership");
        if self.transfer_leadership(to).await.is_err() {
            warn!(to, "leadership transfer failed");
        }
    }

    /// Transfers leadership before a shutdown, if this node leads and another voter can, so that
    /// changes do not have to wait for an election timeout.
    pub async fn hand_over(&self) {
        let successor = self.state().and_then(|(state, _)| state.successor());
        if let Some(to) = successor
            && self.transfer_leadership(to).await.is_err()
        {
            warn!(to, "leadership transfer failed: the other nodes will hold an election");
        }
    }

    /// Transfers leadership and returns the new leader, which is not `to` if another node won an
    /// election in the meantime.
    pub(super) async fn transfer_leadership(&self, to: u64) -> Result<u64, ChangeResult> {
        let raft = &self.consensus.raft;
        raft.trigger()
            .transfer_leader(to)
            .await
            .map_err(|fatal| reject(ApiError::UNAVAILABLE, fatal.to_string()))?;

        let own_id = self.config.node;
        let moved = raft
            .wait(Some(TRANSFER_WAIT))
            .metrics(
                |metrics| metrics.current_leader.is_some_and(|id| id != own_id),
                "another leader",
            )
            .await;
        let leader = moved
            .map_err(|_| retry(false, format!("leadership did not move to node {to}")))?
            .current_leader;
        leader.ok_or_else(|| retry(false, "no leader is known"))
    }
}

fn not_empty(id: u64, node: &PeerNode) -> ChangeResult {
    let message = format!(
        "node {id} at {} already has a Raft log: move its data directory aside, and start it with \
         an unused node ID",
        node.peer
    );
    reject(ApiError::NODE_NOT_EMPTY, message)
}

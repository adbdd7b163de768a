//! Executes membership changes on the leader, one at a time and each on its own task. Any other
//! node forwards the change to the leader, and retries when leadership moves. Retries are safe
//! because a change that is already in effect succeeds without doing anything.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{CredentialId, RequestId};
use bailiwick_rpc::api::{ApiError, MemberChange, MemberChangeReply, MemberChangeRequest};
use bailiwick_storage::{LogId, PeerNode};
use openraft::{ChangeMembers, Instant as _};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::info;

use super::plan::{MembershipState, Plan, Step, plan, retired};
use super::steps::{reject, retry};
use super::{Membership, current_address};
use crate::cluster::peers::{PeerError, Purpose};
use crate::cluster::{new_request_id, wire};

/// The topic on which nodes forward a change to the leader.
pub const TOPIC: &str = "members";

/// The total time allowed for a change. The client's timeout is longer.
const CHANGE_WAIT: Duration = Duration::from_secs(15);
/// The time reserved for the leader's reply to arrive.
const REPLY_MARGIN: Duration = Duration::from_millis(500);
/// How long to wait for a leader to be known.
const LEADER_WAIT: Duration = Duration::from_secs(2);
/// How long a new leader gets to contact the other nodes before a rejection is final: several
/// heartbeats, including a lost one.
const FIRST_CONTACT_WAIT: Duration = Duration::from_millis(1_200);
/// How often conditions are polled that Raft's metrics do not signal.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

/// A change that is forwarded to the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForwardedChange {
    /// The ID of the credential that the forwarding node has authenticated.
    pub credential: String,
    /// The client's request.
    pub request: MemberChangeRequest,
    /// The leader's time limit.
    pub within_ms: u64,
    /// The ID of the operation.
    pub id: RequestId,
}

/// A change that an authenticated client has requested.
pub struct Operation {
    /// Stays the same when the change is retried, so that it gets one audit entry.
    pub id: RequestId,
    pub credential: CredentialId,
    pub request: MemberChangeRequest,
}

/// The result of one attempt at a change.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeResult {
    /// The change was made, or the dry run succeeded.
    Done(Box<MemberChangeReply>),
    /// The change was rejected.
    Refused(ApiError),
    /// The change must be retried on the current leader.
    Again {
        /// Whether the change may have been partly applied.
        begun: bool,
        /// Why the attempt did not complete.
        why: String,
    },
}

impl Membership {
    /// Changes the members, through the leader. The change continues if the caller is cancelled.
    pub async fn submit(
        self: Arc<Self>,
        credential: CredentialId,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        let operation = Operation { id: new_request_id(self.clock.now()), credential, request };
        // tarpc drops a handler when its caller disconnects, but a spawned task keeps running.
        let task = tokio::spawn(async move { self.run_with_retries(&operation).await });
        task.await.unwrap_or_else(|error| {
            Err(outcome_unknown(&format!("the membership change task failed: {error}")))
        })
    }

    /// Attempts the change on the current leader until it is done or refused, or time runs out.
    async fn run_with_retries(&self, operation: &Operation) -> Result<MemberChangeReply, ApiError> {
        let deadline = Instant::now() + CHANGE_WAIT;
        let mut may_have_begun = false;

        loop {
            let leader = self.consensus.leader_within(LEADER_WAIT).await;
            let result = match leader {
                None => retry(false, "no leader is known"),
                Some((id, _)) if id == self.config.node => {
                    self.lead_change(operation, deadline).await
                }
                Some(leader) => self.forward(leader, operation, deadline).await,
            };

            let reason = match result {
                ChangeResult::Done(reply) => return Ok(*reply),
                ChangeResult::Refused(error) => return Err(error),
                ChangeResult::Again { begun, why } => {
                    may_have_begun |= begun;
                    why
                }
            };

            if Instant::now() + LEADER_WAIT >= deadline {
                return Err(if may_have_begun {
                    outcome_unknown(&reason)
                } else {
                    ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: nothing was changed"))
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Forwards a change to the leader, once.
    async fn forward(
        &self,
        (leader, node): (u64, PeerNode),
        operation: &Operation,
        deadline: Instant,
    ) -> ChangeResult {
        let within = deadline.saturating_duration_since(Instant::now());
        let change = ForwardedChange {
            credential: operation.credential.to_string(),
            request: operation.request.clone(),
            within_ms: millis(within.saturating_sub(REPLY_MARGIN)),
            id: operation.id,
        };
        let encoded = match wire::encode(&change) {
            Ok(encoded) => encoded,
            Err(error) => return reject(ApiError::BAD_REQUEST, error.to_string()),
        };

        let call = self.consensus.peers.call(
            (leader, &node.peer),
            Purpose::Ask,
            within,
            |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), encoded).await },
        );
        let fault = match call.await {
            Ok(Ok(bytes)) => {
                return wire::decode(&bytes).unwrap_or_else(|error| retry(true, error.to_string()));
            }
            Ok(Err(fault)) => PeerError::Fault(fault),
            Err(error) => error,
        };

        let begun = !fault.nothing_proposed();
        retry(begun, format!("the leader (node {leader}) did not respond: {fault}"))
    }

    /// Authorizes, plans and executes a local or forwarded change as the leader.
    pub async fn lead_change(&self, operation: &Operation, deadline: Instant) -> ChangeResult {
        if let Err(error) = self.authorize(&operation.credential) {
            return ChangeResult::Refused(error);
        }

        let Ok(_changing) = timeout_at(deadline, self.changing.lock()).await else {
            return retry(false, "another membership change is in progress");
        };
        match self.plan_and_execute(operation, deadline).await {
            Ok(reply) => ChangeResult::Done(Box::new(reply)),
            Err(result) => result,
        }
    }

    fn authorize(&self, credential: &CredentialId) -> Result<(), ApiError> {
        let Some(viewer) = Viewer::of_credential(&self.views.load().state, credential) else {
            return Err(ApiError::new(ApiError::FORBIDDEN, "the credential is not valid"));
        };
        if viewer.principal != Principal::Operator {
            let message = "only a platform operator can change the cluster membership";
            return Err(ApiError::new(ApiError::FORBIDDEN, message));
        }
        Ok(())
    }

    async fn plan_and_execute(
        &self,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<MemberChangeReply, ChangeResult> {
        let Operation { credential, request, .. } = operation;
        self.finish_joint(deadline).await?;

        let (mut planned, membership_id) = self.plan_change(request).await?;
        if let Step::Add(node) | Step::Correct(node) = &planned.step {
            planned.lines.extend(self.probe_joining_node(planned.node, node).await?);
        }

        let changed = planned.step != Step::Nothing;
        if !request.dry_run {
            self.execute_plan(&planned, membership_id, operation, deadline).await?;
            if changed {
                info!(
                    change = planned.lines.join("; "),
                    node = planned.node,
                    by = %credential,
                    "membership changed"
                );
            }
        }

        let Plan { node, before, after, lines, .. } = planned;
        Ok(MemberChangeReply { done: !request.dry_run, changed, node, before, after, lines })
    }

    /// Executes a plan that is based on the membership entry `membership_id`.
    ///
    /// Except for a transfer, a change first commits its audit entry or the retirement of the
    /// node's ID, and then the membership. If the leader dies between them, the members are
    /// unchanged, and the next attempt plans the change again.
    async fn execute_plan(
        &self,
        planned: &Plan,
        membership_id: Option<LogId>,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        let id = planned.node;
        let ids = BTreeSet::from([id]);

        match &planned.step {
            Step::Nothing => self.ensure_membership_committed(membership_id),
            Step::Add(node) => {
                let description = format!("cluster add {id} at {}", node.peer);
                self.write_audit_entry(&description, operation, deadline).await?;
                let change = ChangeMembers::AddNodes([(id, node.clone())].into());
                self.change_raft_membership(change, true, membership_id, deadline).await
            }
            Step::Correct(node) => {
                let description = format!("cluster move {id} to {}", node.peer);
                self.write_audit_entry(&description, operation, deadline).await?;
                let change = ChangeMembers::RemoveNodes(ids);
                self.change_raft_membership(change, false, membership_id, deadline).await?;
                // The ID is not retired, so the next attempt plans `Step::Add`.
                Err(retry(true, format!("node {id} has yet to be added at its new address {node}")))
            }
            Step::Promote => {
                let description = format!("cluster promote {id}");
                self.write_audit_entry(&description, operation, deadline).await?;
                let change = ChangeMembers::AddVoterIds(ids);
                self.change_raft_membership(change, false, membership_id, deadline).await
            }
            Step::RemoveLearner => {
                self.retire_node_id(id, operation, deadline).await?;
                let change = ChangeMembers::RemoveNodes(ids);
                self.change_raft_membership(change, false, membership_id, deadline).await
            }
            Step::RemoveVoter => {
                self.retire_node_id(id, operation, deadline).await?;
                self.remove_voter(id, membership_id, deadline).await
            }
            Step::RemoveLeader { to } => {
                let leader = self.transfer_leadership(*to).await?;
                let reason =
                    format!("leadership moved to node {leader}, which has yet to remove node {id}");
                Err(retry(false, reason))
            }
            Step::Transfer => {
                let leader = self.transfer_leadership(id).await?;
                let accepts_any = operation.request.change == MemberChange::Transfer { to: None };
                if leader == id || accepts_any {
                    Ok(())
                } else {
                    Err(retry(false, format!("node {leader} was elected instead of node {id}")))
                }
            }
        }
    }

    /// A change is in effect only once its entry is committed. An earlier attempt may have appended
    /// one that another leader can still discard.
    fn ensure_membership_committed(
        &self,
        membership_id: Option<LogId>,
    ) -> Result<(), ChangeResult> {
        if *self.consensus.metrics().committed_membership_config.log_id() < membership_id {
            return Err(retry(true, "the last membership change is not committed yet"));
        }
        Ok(())
    }

    /// Returns the plan and the log ID of the membership that it is based on. A new leader has not
    /// yet heard from all nodes, so rejections that this could cause are retried briefly.
    async fn plan_change(
        &self,
        request: &MemberChangeRequest,
    ) -> Result<(Plan, Option<LogId>), ChangeResult> {
        let retry_until = Instant::now() + FIRST_CONTACT_WAIT;
        loop {
            let (state, membership_id) =
                self.state().ok_or_else(|| retry(false, "leadership moved"))?;
            match plan(&state, &request.change) {
                Ok(planned) => return Ok((planned, membership_id)),
                Err(error) if is_transient(&error) && Instant::now() < retry_until => {}
                Err(error) => return Err(ChangeResult::Refused(error)),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// This node's view of the cluster, and the log ID of its membership entry. Returns `None`
    /// unless this node is the leader.
    pub fn state(&self) -> Option<(MembershipState, Option<LogId>)> {
        let metrics = self.consensus.metrics();
        let heartbeats = metrics.heartbeat?;
        let replication = metrics.replication?;
        let membership = metrics.membership_config.membership();
        let log_length = metrics.last_log_index.map_or(0, |index| index + 1);

        let state = MembershipState {
            leader: self.config.node,
            // During joint consensus, the last set holds the new voters.
            voters: membership.get_joint_config().last().cloned().unwrap_or_default(),
            nodes: membership
                .nodes()
                .map(|(id, node)| (*id, current_address(&self.config.initial_members, *id, node)))
                .collect(),
            retired: retired(&self.views.load().state),
            newest_version: self.consensus.peers.admission().newest_versions(),
            last_contact_ms: heartbeats
                .iter()
                .filter_map(|(id, at)| Some((*id, millis((*at)?.elapsed()))))
                .collect(),
            lag: replication
                .iter()
                .filter_map(|(id, matched)| {
                    Some((*id, log_length.saturating_sub((*matched)?.index + 1)))
                })
                .collect(),
        };
        Some((state, *metrics.membership_config.log_id()))
    }
}

/// Whether a rejection can end when the leader hears from the other nodes.
fn is_transient(error: &ApiError) -> bool {
    [ApiError::LEARNER_BEHIND, ApiError::VOTER_BEHIND, ApiError::QUORUM_AT_RISK]
        .contains(&error.code.as_str())
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn outcome_unknown(reason: &str) -> ApiError {
    let message = format!(
        "{reason}: check the members with `bailiwick cluster status`; it is safe to retry the \
         command"
    );
    ApiError::new(ApiError::OUTCOME_UNKNOWN, message)
}

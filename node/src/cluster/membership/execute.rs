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
    /// The ID of the operation. Nodes of release 4a0de200 do not send one.
    #[serde(default)]
    pub id: Option<RequestId>,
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

fn ensure_operator(principal: &Principal) -> Result<(), ApiError> {
    match principal {
        Principal::Operator => Ok(()),
        _other => Err(ApiError::new(
            ApiError::FORBIDDEN,
            "only a platform operator can change the cluster membership",
        )),
    }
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
            let (begun, reason) = match result {
                ChangeResult::Done(reply) => return Ok(*reply),
                ChangeResult::Refused(error) => return Err(error),
                ChangeResult::Again { begun, why: reason } => (begun, reason),
            };
            may_have_begun |= begun;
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
        let within_ms = millis(within.saturating_sub(REPLY_MARGIN));
        let encoded = match wire::encode(&ForwardedChange {
            credential: operation.credential.to_string(),
            request: operation.request.clone(),
            within_ms,
            id: Some(operation.id),
        }) {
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
        retry(
            !fault.nothing_proposed(),
            format!("the leader (node {leader}) did not respond: {fault}"),
        )
    }

    /// Authorizes, plans and executes a local or forwarded change as the leader.
    pub async fn lead_change(&self, operation: &Operation, deadline: Instant) -> ChangeResult {
        let viewer = Viewer::of_credential(&self.views.load().state, &operation.credential);
        let authorized = viewer
            .ok_or_else(|| ApiError::new(ApiError::FORBIDDEN, "the credential is not valid"))
            .and_then(|v| ensure_operator(&v.principal));
        if let Err(error) = authorized {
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

    async fn plan_and_execute(
        &self,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<MemberChangeReply, ChangeResult> {
        let Operation { credential, request, .. } = operation;
        self.finish_joint(deadline).await?;
        let (mut planned, at) = self.plan_change(request).await?;
        if let Step::Add(node) | Step::Correct(node) = &planned.step {
            planned.lines.extend(self.probe_joining_node(planned.node, node).await?);
        }
        let changed = planned.step != Step::Nothing;
        if !request.dry_run {
            self.execute_plan(&planned, at, operation, deadline).await?;
            if changed {
                info!(change = planned.lines.join("; "), node = planned.node, by = %credential, "membership changed");
            }
        }
        let Plan { node, before, after, lines, .. } = planned;
        Ok(MemberChangeReply { done: !request.dry_run, changed, node, before, after, lines })
    }

    async fn execute_plan(
        &self,
        planned: &Plan,
        at: Option<LogId>,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<(), ChangeResult> {
        let id = planned.node;
        let only = BTreeSet::from([id]);
        match &planned.step {
            Step::Nothing => {
                // An earlier attempt may have appended an entry that another leader can discard.
                if *self.consensus.metrics().committed_membership_config.log_id() < at {
                    return Err(retry(true, "the last membership change is not committed yet"));
                }
                Ok(())
            }
            Step::Add(node) => {
                self.write_audit_entry(
                    &format!("cluster add {id} at {}", node.peer),
                    operation,
                    deadline,
                )
                .await?;
                self.change_raft_membership(
                    ChangeMembers::AddNodes([(id, node.clone())].into()),
                    true,
                    at,
                    deadline,
                )
                .await
            }
            Step::Correct(node) => {
                self.write_audit_entry(
                    &format!("cluster move {id} to {}", node.peer),
                    operation,
                    deadline,
                )
                .await?;
                self.change_raft_membership(ChangeMembers::RemoveNodes(only), false, at, deadline)
                    .await?;
                Err(retry(true, format!("node {id} has yet to be added at its new address {node}")))
            }
            Step::Promote => {
                self.write_audit_entry(&format!("cluster promote {id}"), operation, deadline)
                    .await?;
                self.change_raft_membership(ChangeMembers::AddVoterIds(only), false, at, deadline)
                    .await
            }
            Step::RemoveLearner => {
                self.retire_node_id(id, operation, deadline).await?;
                self.change_raft_membership(ChangeMembers::RemoveNodes(only), false, at, deadline)
                    .await
            }
            Step::RemoveVoter => {
                self.retire_node_id(id, operation, deadline).await?;
                self.remove_voter(id, at, deadline).await
            }
            Step::RemoveLeader { to } => {
                let leader = self.transfer_leadership(*to).await?;
                Err(retry(
                    false,
                    format!("leadership moved to node {leader}, which has yet to remove node {id}"),
                ))
            }
            Step::Transfer => {
                let leader = self.transfer_leadership(id).await?;
                let is_as_requested =
                    leader == id || operation.request.change == MemberChange::Transfer { to: None };
                if is_as_requested {
                    Ok(())
                } else {
                    Err(retry(false, format!("node {leader} was elected instead of node {id}")))
                }
            }
        }
    }

    /// Returns the plan and the log ID of the membership that it is based on. A new leader has not
    /// yet heard from all nodes, so rejections that this could cause are retried briefly.
    async fn plan_change(
        &self,
        request: &MemberChangeRequest,
    ) -> Result<(Plan, Option<LogId>), ChangeResult> {
        let retry_until = Instant::now() + FIRST_CONTACT_WAIT;
        loop {
            let (state, at) = self.state().ok_or_else(|| retry(false, "leadership moved"))?;
            match plan(&state, &request.change) {
                Ok(planned) => return Ok((planned, at)),
                Err(error) => {
                    let is_transient = [
                        ApiError::LEARNER_BEHIND,
                        ApiError::VOTER_BEHIND,
                        ApiError::QUORUM_AT_RISK,
                    ]
                    .contains(&error.code.as_str());
                    if !is_transient || Instant::now() >= retry_until {
                        return Err(ChangeResult::Refused(error));
                    }
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// This node's view of the cluster, and the log ID of its membership entry. Returns `None`
    /// unless this node is the leader.
    pub fn state(&self) -> Option<(MembershipState, Option<LogId>)> {
        let metrics = self.consensus.metrics();
        let (heartbeats, replication) = (metrics.heartbeat?, metrics.replication?);
        let membership = metrics.membership_config.membership();
        let last = metrics.last_log_index.map_or(0, |index| index + 1);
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
                .filter_map(|(id, matched)| Some((*id, last.saturating_sub((*matched)?.index + 1))))
                .collect(),
        };
        Some((state, *metrics.membership_config.log_id()))
    }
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

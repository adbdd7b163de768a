//! Raises the cluster version on the leader. Any other node forwards the request, and retries when
//! leadership moves. Retries are safe because a version that is already in effect changes nothing.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::outcome::Outcome;
use bailiwick_rpc::api::{ApiError, UpgradeReply, UpgradeRequest};
use bailiwick_rpc::peer::{PeerClient, PeerFault, PeerFaultCode};
use bailiwick_storage::{PeerNode, Planted, Views};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::info;

use super::plan::plan;
use super::{report, upgrade_event};
use crate::cluster::clock::Clock;
use crate::cluster::consensus::Consensus;
use crate::cluster::membership::Membership;
use crate::cluster::peers::{PeerError, Purpose};
use crate::cluster::propose::Proposed;
use crate::cluster::{Cluster, wire};

/// The topic on which nodes forward an upgrade to the leader.
pub const UPGRADE_TOPIC: &str = "upgrade";

/// The total time allowed for an upgrade. The client's timeout is longer.
const UPGRADE_WAIT: Duration = Duration::from_secs(15);
/// The time reserved for the leader's reply to arrive.
const REPLY_MARGIN: Duration = Duration::from_millis(500);
/// How long to wait for a leader to be known.
const LEADER_WAIT: Duration = Duration::from_secs(2);
/// The pause between two attempts.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Executes upgrades.
pub struct Upgrader {
    consensus: Consensus,
    views: Views,
    clock: Arc<Clock>,
    membership: Arc<Membership>,
}

/// An upgrade that is forwarded to the leader.
#[derive(Serialize, Deserialize)]
struct ForwardedUpgrade {
    /// The credential that the forwarding node has authenticated.
    credential: CredentialId,
    request: UpgradeRequest,
    /// The leader's time limit.
    within_ms: u64,
}

/// Why an attempt did not succeed.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Failure {
    /// The upgrade was refused.
    Refused(ApiError),
    /// Nothing was proposed, and another attempt may succeed.
    Retry(String),
    /// The upgrade may have been proposed.
    Unknown(String),
}

type Attempt = Result<UpgradeReply, Failure>;

impl Upgrader {
    pub fn new(cluster: &Cluster) -> Self {
        Self {
            consensus: cluster.consensus.clone(),
            views: cluster.views.clone(),
            clock: cluster.clock.clone(),
            membership: cluster.membership.clone(),
        }
    }

    /// Raises the version, through the leader. The upgrade continues if the caller is cancelled.
    pub async fn submit(
        self,
        credential: CredentialId,
        request: UpgradeRequest,
    ) -> Result<UpgradeReply, ApiError> {
        let task = tokio::spawn(async move { self.run_with_retries(&credential, &request).await });
        task.await.unwrap_or_else(|error| {
            Err(outcome_unknown(&format!("the upgrade task failed: {error}")))
        })
    }

    /// Makes one attempt for another node. It continues if that node disconnects.
    pub async fn answer(self, message: &[u8]) -> Result<Bytes, PeerFault> {
        let ForwardedUpgrade { credential, request, within_ms } = wire::decode(message)?;
        let deadline = Instant::now() + Duration::from_millis(within_ms).min(UPGRADE_WAIT);

        let task =
            tokio::spawn(async move { self.lead_upgrade(&credential, &request, deadline).await });
        let unknown = |reason: String| PeerFault::new(PeerFaultCode::UNKNOWN, reason);
        let attempt = task.await.map_err(|error| unknown(error.to_string()))?;
        wire::encode(&attempt).map_err(|error| unknown(error.to_string()))
    }

    /// Attempts the upgrade on the current leader until it is done or refused, or time runs out.
    async fn run_with_retries(
        &self,
        credential: &CredentialId,
        request: &UpgradeRequest,
    ) -> Result<UpgradeReply, ApiError> {
        let deadline = Instant::now() + UPGRADE_WAIT;
        let mut may_be_proposed = false;

        loop {
            let attempt = match self.consensus.leader_within(LEADER_WAIT).await {
                None => Err(Failure::Retry("no leader is known".to_owned())),
                Some((id, _)) if id == self.consensus.id => {
                    self.lead_upgrade(credential, request, deadline).await
                }
                Some(leader) => self.forward(leader, credential, request, deadline).await,
            };

            let reason = match attempt {
                Ok(reply) => return Ok(reply),
                Err(Failure::Refused(error)) if !may_be_proposed => return Err(error),
                // The entry of an earlier attempt may still be committed.
                Err(Failure::Refused(error)) => error.message,
                Err(Failure::Retry(reason)) => reason,
                Err(Failure::Unknown(reason)) => {
                    may_be_proposed |= !request.dry_run;
                    reason
                }
            };

            if Instant::now() + LEADER_WAIT >= deadline {
                return Err(if may_be_proposed {
                    outcome_unknown(&reason)
                } else {
                    ApiError::new(ApiError::UNAVAILABLE, format!("{reason}: nothing was changed"))
                });
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Forwards an upgrade to the leader, once.
    async fn forward(
        &self,
        (leader, node): (u64, PeerNode),
        credential: &CredentialId,
        request: &UpgradeRequest,
        deadline: Instant,
    ) -> Attempt {
        let within = deadline.saturating_duration_since(Instant::now());
        let message = wire::encode(&ForwardedUpgrade {
            credential: credential.clone(),
            request: request.clone(),
            within_ms: within.saturating_sub(REPLY_MARGIN).as_millis().try_into().unwrap_or(0),
        })
        .map_err(|error| refuse(ApiError::BAD_REQUEST, error.to_string()))?;

        let ask = |client: PeerClient, ctx| async move {
            client.ask(ctx, UPGRADE_TOPIC.to_owned(), message).await
        };
        let reply =
            self.consensus.peers.call((leader, &node.peer), Purpose::Ask, within, ask).await;
        let error = match reply.and_then(|reply| reply.map_err(PeerError::Fault)) {
            Ok(bytes) => {
                return wire::decode(&bytes).map_err(|e| Failure::Unknown(e.to_string()))?;
            }
            Err(error) => error,
        };

        let reason = format!("the leader (node {leader}) did not respond: {error}");
        Err(if error.nothing_proposed() {
            Failure::Retry(reason)
        } else {
            Failure::Unknown(reason)
        })
    }

    /// Authorizes, plans and executes an upgrade as the leader.
    async fn lead_upgrade(
        &self,
        credential: &CredentialId,
        request: &UpgradeRequest,
        deadline: Instant,
    ) -> Attempt {
        let viewer = Viewer::of_credential(&self.views.load().state, credential);
        if viewer.is_none_or(|viewer| viewer.principal != Principal::Operator) {
            let message = "only a platform operator can upgrade the cluster";
            return Err(refuse(ApiError::FORBIDDEN, message));
        }

        let wait = deadline.saturating_duration_since(Instant::now());
        if self.consensus.wait_until_writable(wait).await.is_err() {
            return Err(Failure::Retry("the leader cannot write yet".to_owned()));
        }

        // Every member must confirm the version, so the members must not change meanwhile.
        let Ok(_changing) = timeout_at(deadline, self.membership.lock_changes()).await else {
            return Err(Failure::Retry("a membership change is in progress".to_owned()));
        };
        let term = self.term_as_leader().ok_or_else(leadership_moved)?;
        let mut report = report(&self.consensus, &self.views).await;
        if Planted::UnconfirmedUpgrade.is_active() {
            report.nodes.retain(|node| node.error.is_none());
        }
        let planned = plan(report, request.up_to).map_err(Failure::Refused)?;
        if request.dry_run || planned.to == planned.from {
            return Ok(planned);
        }

        let Some(at) = self.clock.timestamp().await else {
            return Err(Failure::Retry("cannot read the clocks of a quorum".to_owned()));
        };
        // Another leader may have added a member that has confirmed nothing.
        if self.term_as_leader() != Some(term) {
            return Err(leadership_moved());
        }

        let actor = Actor::Credential(credential.clone());
        let event = upgrade_event(actor, planned.to, request.reason.as_deref(), at);
        let wait = deadline.saturating_duration_since(Instant::now());
        let proposed = self.consensus.raise_version(planned.to, Some(event), wait).await;
        complete_reply(planned, proposed, credential)
    }

    fn term_as_leader(&self) -> Option<u64> {
        let metrics = self.consensus.metrics();
        (metrics.current_leader == Some(self.consensus.id)).then_some(metrics.current_term)
    }
}

/// Completes a planned reply with the outcome of its proposal.
fn complete_reply(planned: UpgradeReply, proposed: Proposed, credential: &CredentialId) -> Attempt {
    let UpgradeReply { from, to, .. } = planned;
    match proposed {
        Proposed::Applied { outcome, .. } => match outcome {
            Outcome::Committed { changed: true, revision, .. } => {
                info!(%from, %to, by = %credential, "cluster version raised");
                Ok(UpgradeReply { revision: Some(revision), ..planned })
            }
            // Another attempt has raised the version since this one was planned.
            Outcome::Committed { changed: false, .. } => {
                Ok(UpgradeReply { from: to, enables: Vec::new(), ..planned })
            }
            Outcome::Rejected(cause) => Err(refuse(cause.code_name(), cause.message.to_string())),
        },
        Proposed::Failed(error) => Err(Failure::Refused(error)),
        // An upgrade has no preview digest that could be outdated.
        Proposed::NotLeader | Proposed::PreviewOutdated => Err(leadership_moved()),
        Proposed::Unknown(reason) => Err(Failure::Unknown(reason)),
    }
}

fn leadership_moved() -> Failure {
    Failure::Retry("leadership moved".to_owned())
}

fn refuse(code: &str, message: impl Into<String>) -> Failure {
    Failure::Refused(ApiError::new(code, message))
}

fn outcome_unknown(reason: &str) -> ApiError {
    let message = format!(
        "{reason}: check the cluster version with `bailiwick cluster status`; it is safe to retry \
         the command"
    );
    ApiError::new(ApiError::OUTCOME_UNKNOWN, message)
}

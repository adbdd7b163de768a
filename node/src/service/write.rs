//! Submits a change to the leader, at most once, and reports its outcome. An outcome that cannot
//! be known is reported as unknown, and can be queried later by the request ID.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision};
use bailiwick_policy::limits::TEXT_CHARS_MAX;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::outcome::{Code, Outcome, Rejection, RejectionCode};
use bailiwick_reads::outcome;
use bailiwick_rpc::api::*;
use bailiwick_rpc::identity::Source;
use bailiwick_rpc::limits::DEADLINE_MAX;
use parking_lot::Mutex;
use tracing::warn;

use super::access::Context;
use super::followers::{self, Delivery};
use super::revocations::are_revocations;
use super::{Inner, previous_release, redact};
use crate::cluster::{Leader, Write, WriteResult};

/// Time that a node waits for a quorum before it reports a change's outcome as unknown.
// limits.md: requests
const WRITE_WAIT: Duration = Duration::from_secs(5);
/// How long a write waits for a leader to be elected.
const LEADER_WAIT: Duration = Duration::from_secs(2);
/// How much longer than the leader a forwarding node waits, to learn the cause of a timeout.
const FORWARD_SLACK: Duration = Duration::from_millis(500);

/// Where a write comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A client of this node. The write may be forwarded to the leader.
    Client,
    /// Another node, which has authenticated the client. The write is not forwarded again.
    Peer,
}

/// Submits a change, and adds a warning to its result if followers lack it. The sender waits for
/// the reply until `deadline`.
pub(super) async fn submit(
    cx: Context,
    request: SubmitRequest,
    deadline: Instant,
) -> Result<SubmitReply, Error> {
    if !followers::any_exist(&cx) {
        return commit(cx, request, deadline).await;
    }

    let command = std::slice::from_ref(&request.command);
    let is_revocation = are_revocations(&cx.service, cx.tenant(), command).await;
    let mut reply = commit(cx.clone(), request, deadline).await?;

    if let SubmitReply::Committed { receipt, revision, changed: true, warnings } = &mut reply {
        let delivery = Delivery { cx: &cx, receipt, revision: *revision, is_revocation };
        warnings.extend(Box::pin(delivery.warning(deadline)).await);
    }
    Ok(reply)
}

/// Replicates a change, and removes from the reply what the caller may not see.
async fn commit(
    cx: Context,
    request: SubmitRequest,
    deadline: Instant,
) -> Result<SubmitReply, Error> {
    // The sender may already have asked for the outcome, and heard that nothing was applied.
    if deadline <= Instant::now() {
        return Err(retry_later("the change arrived after its deadline and was not applied"));
    }

    let start = Instant::now();
    // A handler is dropped when its caller disconnects, so the write runs on its own task.
    let task = tokio::spawn({
        let cx = cx.clone();
        async move { receive(&cx.service, &cx.viewer().credential, cx.source(), request).await }
    });
    let reply = match task.await {
        Ok(reply) => reply?,
        Err(error) => {
            SubmitReply::Unknown { message: format!("the write task was aborted: {error}") }
        }
    };

    if !matches!(reply, SubmitReply::Unknown { .. }) {
        cx.service.writes.record(start.elapsed());
    }

    Ok(redact::reply(cx.viewer(), &cx.latest().state, reply))
}

/// Replicates a change from a client of this node, and records it in the decision log.
pub(super) async fn receive(
    service: &Inner,
    credential: &CredentialId,
    source: &Source,
    request: SubmitRequest,
) -> Result<SubmitReply, Error> {
    let id = request.request_id;
    let reply = replicate(service, credential, request, Origin::Client).await;
    service.pdp.decision_log().change(credential, source, id, reply.as_ref().ok());
    reply
}

/// Replicates a change for an authenticated credential. The limit on concurrent writes applies on
/// every node that the write passes, and the write rate on the leader.
pub(super) async fn replicate(
    service: &Inner,
    credential: &CredentialId,
    request: SubmitRequest,
    origin: Origin,
) -> Result<SubmitReply, Error> {
    validate(&request)?;
    let cluster = &service.cluster;
    let admission = service.pdp.admission();
    cluster.ensure_member()?;

    let size = request_size(&request);
    let deadline = Instant::now() + WRITE_WAIT;
    let time_left = || deadline.saturating_duration_since(Instant::now());

    let stored = service.views.policy().state.credentials.get(credential).cloned();
    let tenant = tenant_of(credential, stored.as_ref().map(|stored| &stored.kind));

    // Confirmations and the changes behind them can fill the usual quota for a long time.
    let command = std::slice::from_ref(&request.command);
    let is_revocation = are_revocations(service, tenant, command).await;
    let work = if is_revocation { Work::Revocation(size) } else { Work::Write(size) };

    let mut is_paced = false;
    loop {
        let permit = service.pdp.acquire(tenant, work, QUEUE_WAIT_MAX).await?;

        // Only the leader gets past this match.
        let leader_wait =
            if origin == Origin::Client { time_left().min(LEADER_WAIT) } else { Duration::ZERO };
        match (cluster.leader(leader_wait).await, origin) {
            (Some(Leader::Local), _) => {}
            (Some(Leader::Remote(leader)), Origin::Client) => {
                if let Some(rejection) = previous_release::refusal(service, &request).await? {
                    return Ok(to_reply(service, &Outcome::Rejected(rejection)));
                }

                // The leader gives a confirmation as much time as a preview can have.
                let is_confirmation = request.expect.is_some();
                let wait = if is_confirmation { DEADLINE_MAX } else { time_left() + FORWARD_SLACK };
                return Ok(cluster.forward(leader, credential, &request, wait).await?);
            }
            (None, Origin::Client) => return Err(retry_later("no leader is known")),
            (_, Origin::Peer) => {
                return Err(retry_later("leadership moved while the change was being forwarded"));
            }
        }

        // A change counts against the write rate once, however often it is proposed.
        if !is_paced {
            admission.pace_write(tenant, size).await?;
            is_paced = true;
        }

        let write = Write {
            credential,
            request: &request,
            is_from_org: tenant.org.is_some(),
            size,
            deadline,
            permit,
        };
        let (result, cost_bytes) = cluster.propose(write).await?;
        admission.charge_write(tenant, cost_bytes.saturating_sub(size));

        match result {
            WriteResult::Done { command, outcome } => {
                if let Outcome::Rejected(rejection) = &outcome {
                    service.denied_writes.log(tenant, command, rejection);
                }
                return Ok(to_reply(service, &outcome));
            }
            WriteResult::Unknown(message) => return Ok(SubmitReply::Unknown { message }),
            // Nothing was changed, so the next leader can take the change.
            WriteResult::NotLeader if origin == Origin::Client && time_left() > LEADER_WAIT => {}
            WriteResult::NotLeader => return Err(retry_later("leadership moved")),
        }
    }
}

/// Whose quotas a write counts against. `kind` is `None` if this node does not know the credential.
fn tenant_of<'a>(credential: &'a CredentialId, kind: Option<&'a CredentialKind>) -> Tenant<'a> {
    let org = kind.and_then(CredentialKind::org);
    let user = if let Some(CredentialKind::User { user, .. }) = kind { Some(user) } else { None };
    Tenant { org, credential, user }
}

/// The size for which a request is charged.
pub(super) fn request_size(request: &SubmitRequest) -> usize {
    let SubmitRequest { request_id: _, command, reads, expect, reason, job: _ } = request;
    let read_bytes: usize =
        reads.iter().map(|(id, _)| id.to_string().len() + size_of::<Revision>()).sum();
    let text_bytes: usize = [reason, expect].into_iter().flatten().map(String::len).sum();
    command.len() + read_bytes + text_bytes
}

/// The receipt for a revision of this cluster.
pub(super) fn receipt(service: &Inner, revision: Revision) -> Receipt {
    outcome::receipt(&service.cluster_name, &service.views.policy().state, revision)
}

fn validate(request: &SubmitRequest) -> Result<(), Error> {
    if request.reason.as_ref().is_some_and(|reason| reason.chars().nth(TEXT_CHARS_MAX).is_some()) {
        return Err(Error::BadRequest(format!(
            "the reason has more than {TEXT_CHARS_MAX} characters: shorten it"
        )));
    }
    if request.reads.len() > READS_MAX {
        return Err(Error::BadRequest(format!(
            "the change depends on too many objects ({}, the limit is {READS_MAX}): split it into \
             smaller changes",
            request.reads.len()
        )));
    }
    Ok(())
}

pub(super) fn to_reply(service: &Inner, outcome: &Outcome) -> SubmitReply {
    outcome::to_reply(&service.cluster_name, &service.views.policy().state, outcome)
}

fn retry_later(reason: &str) -> Error {
    Error::Unavailable(format!("{reason}: retry with the same request ID"))
}

/// Logs changes that were rejected for lack of rights. Only the leader does, so each attempt is
/// logged once. The rate is limited per organisation, so that nobody can fill the disk.
#[derive(Default)]
pub(super) struct DeniedWriteLog {
    /// When the current interval started, and the attempts in it.
    windows: Mutex<HashMap<Option<OrgCode>, (Instant, u32)>>,
}

impl DeniedWriteLog {
    const INTERVAL: Duration = Duration::from_secs(60);
    const LINES_PER_INTERVAL: u32 = 60;

    fn log(&self, tenant: Tenant<'_>, command: &str, rejection: &Rejection) {
        use RejectionCode::{DelegationExceedsOwn, Forbidden, OwnerOnly, SelfApproval};
        let code = &rejection.code;
        let is_denial = matches!(
            code,
            Code::Known(Forbidden | OwnerOnly | DelegationExceedsOwn | SelfApproval)
        );
        if is_denial && self.should_log(tenant.org) {
            warn!(
                credential = %tenant.credential,
                command,
                %code,
                "change rejected: permission denied"
            );
        }
    }

    fn should_log(&self, org: Option<&OrgCode>) -> bool {
        let mut windows = self.windows.lock();
        let (start, count) = windows.entry(org.cloned()).or_insert_with(|| (Instant::now(), 0));
        if start.elapsed() > Self::INTERVAL {
            *start = Instant::now();
            *count = 0;
        }
        *count = count.saturating_add(1);
        *count <= Self::LINES_PER_INTERVAL
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denied_changes_are_logged_up_to_a_limit_per_org() {
        let log = DeniedWriteLog::default();
        let (acme, beta): (OrgCode, OrgCode) = ("acme".parse().unwrap(), "beta".parse().unwrap());
        let logged = (0..1_000).filter(|_| log.should_log(Some(&acme))).count();
        assert_eq!(logged, DeniedWriteLog::LINES_PER_INTERVAL as usize);
        assert!(log.should_log(Some(&beta)));
    }
}

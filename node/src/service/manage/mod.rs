//! Operations for an API that presents objects: several reads at one revision, and changes that
//! return the state which they left.

mod details;
mod snapshot;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::{QUEUE_WAIT_MAX, Work};
use bailiwick_policy::command::{Actor, Command, Idempotency};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::object::Delta;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{At, Receipt, RejectionBody, SubmitReply, SubmitRequest, encode_command};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_storage::AuditReader;

pub use snapshot::{Entry, Snapshot};

use super::access::{Access, Context};
use super::{Service, redact, write};

/// How long a request waits for the leader's read index or for a revision.
const READ_WAIT: Duration = Duration::from_secs(5);

/// A change to submit.
pub struct Submission {
    pub command: Command,
    /// The objects that the command was derived from, with their revisions.
    pub reads: Vec<(ObjectId, Revision)>,
    /// The digest of a preview that the change must match.
    pub expect: Option<String>,
    pub reason: Option<String>,
    pub idempotency: Option<Idempotency>,
}

/// What became of a [`Submission`].
pub enum Resolution {
    Applied(Box<Applied>),
    Rejected(RejectionBody),
    /// The outcome can be queried later by the request ID.
    Unknown {
        request_id: RequestId,
        message: String,
    },
}

/// A committed change.
pub struct Applied {
    /// The request that made the change. For a replay, this is the first request.
    pub request_id: RequestId,
    /// Whether an earlier request with the same idempotency key made the change.
    pub is_replay: bool,
    pub revision: Revision,
    pub receipt: Receipt,
    pub changed: bool,
    pub warnings: Vec<String>,
    /// The objects that the change created, including those whose IDs were made during planning.
    pub created: Vec<ObjectId>,
    /// The state right after the change, or a later one if the caller can no longer read that.
    pub snapshot: Snapshot,
}

impl Service {
    /// The caller's view of an organisation at one revision. Without `org`, it covers everything
    /// that the caller sees.
    pub async fn snapshot(
        &self,
        caller: &CallerIdentity,
        org: Option<OrgCode>,
        at: At,
    ) -> Result<Snapshot, Error> {
        let cx = self.admit(caller, Access::Browse, 0).await?;
        let deadline = Instant::now() + READ_WAIT;
        let permit = self.0.pdp.admit_read(cx.viewer(), &at, 0, deadline).await?;
        let reader = cx.clone();
        let (read, viewer) = permit.run(async move { reader.read_with_viewer(&at).await }).await?;
        if let Some(org) = &org
            && !(viewer.sees_org(org.as_str()) && read.view.state.orgs.contains_key(org))
        {
            return Err(Error::org_not_found(org));
        }
        let (state, staleness_ms) = (Arc::new(read.view.state.clone()), read.staleness_ms());
        Ok(Snapshot { cx, state, viewer, org, staleness_ms })
    }

    /// Submits a change under a new request ID, and waits until this node has applied it.
    pub async fn change(
        &self,
        caller: &CallerIdentity,
        submission: Submission,
    ) -> Result<Resolution, Error> {
        let Submission { mut command, reads, expect, reason, idempotency } = submission;
        if let Some(idempotency) = idempotency {
            command = command.with_idempotency(idempotency);
        }
        let request_id = RequestId(rand::random()).remade_at(self.0.pdp.reader().now());
        let command = encode_command(&command)?;
        let request = SubmitRequest { request_id, command, reads, expect, reason, job: None };
        let cx = self.admit(caller, Access::Any, write::request_size(&request)).await?;
        let deadline = Instant::now() + READ_WAIT;
        let reply = write::submit(cx.clone(), request, deadline).await?;
        Ok(resolve(cx, request_id, idempotency, reply).await)
    }

    /// The outcome of the caller's earlier change with an idempotency key, if there was one.
    pub async fn replay(
        &self,
        caller: &CallerIdentity,
        idempotency: Idempotency,
    ) -> Result<Option<Resolution>, Error> {
        let cx = self.admit(caller, Access::Any, 0).await?;
        let _permit = self.0.pdp.acquire(cx.tenant(), Work::Remote, QUEUE_WAIT_MAX).await?;
        let view = cx.read(&At::Linearizable).await?.view;
        let outcome = view.state.outcome_for_key(&cx.viewer().credential, &idempotency);
        let Some(outcome) = outcome else { return Ok(None) };
        let reply = redact::reply(cx.viewer(), &view.state, write::to_reply(&self.0, &outcome));
        let request_id = first_request(&cx, &view.state, idempotency).unwrap_or_default();
        let mut resolution = resolve(cx, request_id, None, reply).await;
        if let Resolution::Applied(applied) = &mut resolution {
            applied.is_replay = true;
        }
        Ok(Some(resolution))
    }

    /// The receipt for a revision that a reply has named. It reveals no policy.
    pub fn receipt(&self, revision: Revision) -> Receipt {
        write::receipt(&self.0, revision)
    }
}

fn first_request(cx: &Context, state: &State, idempotency: Idempotency) -> Option<RequestId> {
    state.keyed_requests.get(&(cx.viewer().credential.clone(), idempotency.key)).copied()
}

/// Completes a reply. This never fails, because an error would claim that nothing was changed.
async fn resolve(
    cx: Context,
    own_id: RequestId,
    idempotency: Option<Idempotency>,
    reply: SubmitReply,
) -> Resolution {
    let (receipt, revision, changed, warnings) = match reply {
        SubmitReply::Committed { receipt, revision, changed, warnings } => {
            (receipt, revision, changed, warnings)
        }
        SubmitReply::Rejected(rejection) => return Resolution::Rejected(rejection),
        SubmitReply::Unknown { message } => {
            return Resolution::Unknown { request_id: own_id, message };
        }
    };
    let unknown = |error: Error| Resolution::Unknown {
        request_id: own_id,
        message: format!("this node cannot read the result of the change: {error}"),
    };
    // The change may have revoked the caller's credential, so this does not authenticate again.
    let latest = match cx.service.pdp.reader().read(&At::AtLeast(receipt.clone())).await {
        Ok(read) => read.view,
        Err(error) => return unknown(error.into()),
    };
    let created = if changed { created_at(&cx, revision).await } else { Ok(Vec::new()) };
    let created = match created {
        Ok(created) => created,
        Err(error) => return unknown(error),
    };
    let request_id =
        idempotency.and_then(|key| first_request(&cx, &latest.state, key)).unwrap_or(own_id);
    let past = cx.service.cluster.state_at(revision).await.ok();
    let (viewer, state) = past
        .and_then(|past| Some((cx.viewer().at(&latest.state, &past)?, past)))
        .unwrap_or_else(|| (cx.viewer().clone(), latest.state.clone()));
    let snapshot = Snapshot { cx, state: Arc::new(state), viewer, org: None, staleness_ms: 0 };
    Resolution::Applied(Box::new(Applied {
        request_id,
        is_replay: request_id != own_id,
        revision,
        receipt,
        changed,
        warnings,
        created,
        snapshot,
    }))
}

/// The objects that the caller's own change created at a revision.
async fn created_at(cx: &Context, revision: Revision) -> Result<Vec<ObjectId>, Error> {
    let actor = Actor::Credential(cx.viewer().credential.clone());
    let read = move |audit: &AuditReader| {
        let row = audit.rows(revision, 1)?.pop();
        let row = row.filter(|row| row.revision == revision && row.actor == actor);
        let changes = row.iter().flat_map(|row| &row.changes);
        Ok(changes.filter(|change| change.before.is_none()).filter_map(Delta::id).collect())
    };
    cx.service.audit.read_for_write(read).await
}

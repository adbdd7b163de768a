//! Operations for a directory, which provisions users and user groups. A directory reads and
//! changes only what is linked to it.

mod error;
mod groups;
mod monitor;
mod users;
mod view;

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::directory::Provision;
use bailiwick_policy::ids::{ApplicationId, CredentialId, OrgCode, RequestId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_reads::outcome::rejection_body;
use bailiwick_rpc::api::{At, SubmitReply, SubmitRequest, encode_command};
use bailiwick_rpc::call::Skipped;
use bailiwick_rpc::identity::CallerIdentity;

pub use error::ProvisionError;
pub use groups::GroupEdit;
pub(super) use monitor::Monitor;
pub use monitor::ScimOutcome;
pub use view::{Condition, DirectoryView, LinkedGroup, LinkedUser};

use super::access::{Access, Context};
use super::{Service, write};

/// How long a write may wait before it is submitted.
const SUBMIT_WAIT: Duration = Duration::from_secs(5);

/// An admitted request of a directory.
#[derive(Clone)]
pub struct DirectorySession {
    cx: Context,
    org: OrgCode,
    directory: ApplicationId,
}

impl Service {
    /// Admits a request that is made with a directory's key.
    pub async fn directory_session(
        &self,
        caller: &CallerIdentity,
    ) -> Result<DirectorySession, Error> {
        let cx = self.admit(caller, Access::Any, 0).await?;
        let Some((org, directory)) = directory_of(&cx.latest().state, &cx.viewer().credential)
        else {
            return Err(Error::Forbidden(
                "this credential is not a directory's key: use the key from `bailiwick directory \
                 create`"
                    .to_owned(),
            ));
        };
        self.0.directory_activity.record(&org, &directory, self.0.pdp.reader().now());
        Ok(DirectorySession { cx, org, directory })
    }

    /// Counts a SCIM request for the metrics.
    pub fn count_scim_request(&self, outcome: ScimOutcome) {
        self.0.provisioning.count(outcome);
    }
}

/// The directory whose key a credential is.
fn directory_of(state: &State, credential: &CredentialId) -> Option<(OrgCode, ApplicationId)> {
    match state.principal(state.credentials.get(credential)?) {
        Principal::Directory { org, id } => Some((org, id)),
        _other => None,
    }
}

impl DirectorySession {
    /// Whose quotas the request counts against.
    pub fn tenant(&self) -> Tenant<'_> {
        self.cx.tenant()
    }

    /// A linearizable view of what is linked to the directory.
    pub async fn read(&self) -> Result<DirectoryView, Error> {
        let _permit =
            self.cx.service.pdp.acquire(self.tenant(), Work::Remote, QUEUE_WAIT_MAX).await?;
        self.read_at(&At::Linearizable).await
    }

    /// Runs slow work on the background pool, within the limit on concurrent queries.
    pub async fn run_query<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        self.cx.clone().query(|cx| async move { cx.run_blocking(|| Ok(work())).await }).await
    }

    async fn read_at(&self, at: &At) -> Result<DirectoryView, Error> {
        let view = self.cx.read(at).await?.view;
        let org = view.state.orgs.get(&self.org).ok_or_else(|| Error::org_not_found(&self.org))?;
        Ok(DirectoryView::new(org.clone(), self.directory.clone()))
    }

    /// Reports a skipped part of a request in the directory's status.
    fn report_skipped(&self, message: String) {
        let service = &self.cx.service;
        let skipped = Skipped::new(self.directory.clone(), service.pdp.reader().now(), message);
        service.directory_activity.record_skipped(&self.org, skipped);
    }

    /// Like [`Self::report_skipped`], for a part that an owner must look into. It raises an alarm.
    fn report_refused(&self, message: String) {
        self.cx.service.provisioning.record_refusal();
        self.report_skipped(message);
    }

    /// Fails if the policy would reject any of a sequence of changes.
    async fn ensure_valid(&self, changes: &[Provision]) -> Result<(), ProvisionError> {
        let commands: Vec<Command> = changes.iter().cloned().map(|it| self.command(it)).collect();
        let (view, now) = (self.cx.latest(), self.cx.service.pdp.reader().now());
        let actor = Actor::Credential(self.cx.viewer().credential.clone());
        let plan = move || preview(&view.state, &actor, &commands, now, false).rejected;
        self.run_query(plan).await?.map_or(Ok(()), |(_, why)| Err(rejection_body(&why).into()))
    }

    fn command(&self, change: Provision) -> Command {
        Mutation::Provision { org: self.org.clone(), request: change }.into_command()
    }

    /// Commits a change, and returns a view that includes it.
    async fn commit(&self, change: Provision) -> Result<DirectoryView, ProvisionError> {
        let command = self.command(change);
        let request = SubmitRequest {
            request_id: RequestId(rand::random()).remade_at(self.cx.service.pdp.reader().now()),
            command: encode_command(&command).map_err(Error::from)?,
            reads: Vec::new(),
            expect: None,
            reason: None,
            job: None,
        };
        let mut reply = self.submit(request.clone()).await?;
        // SCIM has no request IDs, so only this node can repeat a request safely.
        if matches!(reply, SubmitReply::Unknown { .. }) {
            reply = self.submit(request).await.unwrap_or(reply);
        }
        match reply {
            SubmitReply::Committed { receipt, .. } => {
                let view = self.read_at(&At::AtLeast(receipt)).await;
                view.map_err(|error| ProvisionError::OutcomeUnknown(error.to_string()))
            }
            SubmitReply::Rejected(rejection) => Err(rejection.into()),
            SubmitReply::Unknown { message } => Err(ProvisionError::OutcomeUnknown(message)),
        }
    }

    async fn submit(&self, request: SubmitRequest) -> Result<SubmitReply, Error> {
        let deadline = Instant::now() + SUBMIT_WAIT;
        write::submit(self.cx.clone(), request, deadline).await
    }
}

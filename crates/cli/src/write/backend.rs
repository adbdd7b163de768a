//! Implements the backend traits of `bailiwick_admin` with calls to a cluster.

use bailiwick_admin::backend::{CallError, Reader, SubmitOutcome, Writer};
use bailiwick_admin::policy_tests::Checker;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick, UserId};
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::Attachment;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::version::{ClusterVersion, WRITABLE_MIN};
use bailiwick_rpc::api::{
    At, AttachmentsRequest, OutcomeReply, PreviewReply, PreviewRequest, RowFault, SchedulesRequest,
    SubmitRequest, TestChecksReply, TestChecksRequest, encode_command,
};
use bailiwick_rpc::call::{DiffRequest, FaultsRequest, OutcomeRequest, WhoAmIRequest};

use crate::context::{Context, attachments, no_older};
use crate::exit::CliError;

impl Reader for Context<'_> {
    async fn get(&self, id: ObjectId) -> Result<Item, CallError> {
        let (item, _) = self.get_at(id, self.at_for_change()).await.map_err(call_error)?;
        Ok(item)
    }

    async fn list(&self, org: &OrgCode, list: List) -> Result<Vec<Item>, CallError> {
        let listed = self.list_at(Some(org.clone()), list, "", None, self.at_for_change()).await;
        Ok(listed.map_err(call_error)?.items)
    }

    async fn attachments(&self, org: &OrgCode) -> Result<Vec<Attachment>, CallError> {
        let (org, at) = (Some(org.clone()), self.at_for_change());
        let request = AttachmentsRequest { org, at, ..AttachmentsRequest::default() };
        attachments::read_all(self.api, request).await
    }

    async fn hours(&self, org: &OrgCode) -> Result<Vec<Hours>, CallError> {
        crate::context::rows::read_hours(self.api, org, self.at_for_change()).await
    }

    async fn resumptions(&self, org: &OrgCode) -> Result<Vec<ObjectId>, CallError> {
        let request =
            SchedulesRequest { org: Some(org.clone()), id: None, at: self.at_for_change() };
        Ok(self.api.call(request).await?.resumptions)
    }

    async fn time(&self) -> Result<Tick, CallError> {
        self.now().await.map_err(call_error)
    }

    async fn cluster_version(&self) -> Result<ClusterVersion, CallError> {
        let reported = self.api.call(WhoAmIRequest::new()).await?.cluster_version;
        Ok(reported.unwrap_or(WRITABLE_MIN))
    }

    async fn caller(&self) -> Result<Option<UserId>, CallError> {
        Ok(self.api.call(WhoAmIRequest::new()).await?.user.and_then(|id| id.parse().ok()))
    }

    async fn is_owner(&self) -> Result<bool, CallError> {
        Context::is_owner(self).await
    }

    async fn validate_rows(&self, command: &Command) -> Result<Vec<RowFault>, CallError> {
        let encoded = encode_command(command).map_err(CallError::Api)?;
        // An earlier import may not have reached every node yet.
        let request = async || Ok(self.api.call(FaultsRequest::new(encoded.clone())).await?);
        let reply = no_older(self.newest().await, request, |(revision, _)| *revision).await;
        Ok(reply.map_err(call_error)?.1)
    }
}

impl Writer for Context<'_> {
    async fn submit(&self, request: SubmitRequest) -> SubmitOutcome {
        self.api.submit(request).await
    }

    async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallError> {
        self.api.call(OutcomeRequest::new(id)).await
    }

    async fn preview(
        &self,
        commands: &[Command],
        with_impact: bool,
    ) -> Result<PreviewReply, CallError> {
        preview_at_least(self, commands, with_impact, self.newest().await).await
    }

    async fn has_changed(
        &self,
        org: &OrgCode,
        from: Revision,
        to: Revision,
    ) -> Result<bool, CallError> {
        let diff = self.api.call(DiffRequest::new(Some(org.clone()), from, to)).await?;
        Ok(diff.changes_total > 0 || !diff.impact.is_none())
    }
}

impl Checker for Context<'_> {
    async fn check(&self, request: TestChecksRequest) -> Result<TestChecksReply, CallError> {
        self.api.call(request).await
    }
}

/// Previews commands as they are given, waiting for the node to reach `revision`.
pub(crate) async fn preview_at_least(
    context: &Context<'_>,
    commands: &[Command],
    with_impact: bool,
    revision: Revision,
) -> Result<PreviewReply, CallError> {
    let commands =
        commands.iter().map(encode_command).collect::<Result<_, _>>().map_err(CallError::Api)?;
    let at_least = match &context.common.at {
        Some(At::AtLeast(receipt)) => Some(receipt.clone()),
        _ => None,
    };
    let request = PreviewRequest { commands, without_impact: !with_impact, at_least };
    let preview = async || Ok(context.api.call(request.clone()).await?);
    no_older(revision, preview, |reply| reply.revision).await.map_err(call_error)
}

fn call_error(error: CliError) -> CallError {
    match error {
        CliError::Call(error) => error,
        other => CallError::Refused(other.to_string()),
    }
}

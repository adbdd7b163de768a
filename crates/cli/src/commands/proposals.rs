//! The `proposal show` and `proposal approve` commands.

use std::slice;
use std::sync::Arc;

use bailiwick_admin::request_id;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::results::item::ItemRecord;
use bailiwick_admin::results::object::ProposalRecord;
use bailiwick_admin::results::schedules::BasisRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, RequestId, Revision};
use bailiwick_policy::object::Proposal;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::report::names::describe_ambiguity;
use bailiwick_rpc::api::{ApiError, At, SubmitRequest, encode_command};
use bailiwick_rpc::call::DeferredPreviewRequest;
use serde::Serialize;

use super::deferred;
use crate::api::CallError;
use crate::args::{Approve, ProposalName};
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::sentence;
use crate::write::{self, PreviewResult, WriteOptions, WriteResult, confirm};

/// The ID of the one pending proposal that a name means.
pub(crate) async fn resolve(
    context: &Context<'_>,
    name: &ProposalName,
) -> Result<RequestId, CliError> {
    let prefix = match name {
        ProposalName::Id(id) => return Ok(*id),
        ProposalName::Prefix(prefix) => prefix,
    };

    let pending = context.list(Some(context.org().await?), List::Proposals, "", None).await?;
    let mut ids = Vec::from_iter(pending.items.iter().map(Item::key));
    ids.retain(|id| id.starts_with(prefix));
    if ids.len() > 1 {
        return Err(CliError::Usage(describe_ambiguity(prefix, &ids)));
    }

    ids.pop().and_then(|id| id.parse().ok()).ok_or_else(|| {
        let message =
            format!("no pending proposal starts with `{prefix}`: see `bailiwick proposal list`");
        CallError::new(ApiError::NOT_FOUND, message).into()
    })
}

/// The outcome of an approval.
#[derive(Serialize)]
pub(crate) struct Approval {
    #[serde(flatten)]
    write: WriteResult,
    proposal: RequestId,
    impact: Option<ImpactReport>,
}

/// Approves a proposal, provided that its impact is still the one shown here, or the one that
/// `--expect` names. The impact and the prompt are written to `out`.
pub(crate) async fn approve(
    context: &Context<'_>,
    args: &Approve,
    out: &mut Out<'_>,
) -> Result<Approval, CliError> {
    context.writable()?;
    let proposal = resolve(context, &args.id).await?;
    let command = Command::Approve { org: context.org().await?, proposal };
    let encoded = encode_command(&command).map_err(CallError::Api)?;
    let id = request_id::derive(context.request_id().await?, &encoded);
    let commands = slice::from_ref(&command);
    let options = WriteOptions {
        show_impact: true,
        expect: args.expect.as_deref(),
        ..WriteOptions::default()
    };
    let preview = confirm::before(context, commands, options, out).await?;
    let preview = preview.filter(|preview| preview.rejected.is_none());

    let request = SubmitRequest {
        request_id: id,
        command: encoded,
        reads: Vec::new(),
        expect: args.expect.clone().or(preview.as_ref().map(|preview| preview.digest.clone())),
        reason: context.common.reason.clone(),
        job: None,
    };
    let outcome = write::with_warnings(context.api.submit(request).await, preview.as_ref(), &[]);
    Ok(Approval {
        write: WriteResult::new(outcome, id),
        proposal,
        impact: preview.map(|preview| (&preview.impact).into()),
    })
}

impl Render for Approval {
    fn render(&self, text: &mut Text) {
        self.write.render(text);
    }

    fn exit(&self) -> Exit {
        self.write.exit()
    }
}

/// A proposal, and what approving it would do now.
#[derive(Serialize)]
pub(crate) struct ProposalView {
    #[serde(flatten)]
    record: ItemRecord,
    /// The proposed change in words.
    change: String,
    /// The proposed command.
    asked: Arc<Command>,
    at_revision: Revision,
    /// The value for `proposal approve --expect`; `None` if the approval would be rejected.
    digest: Option<String>,
    preview: PreviewResult,
    planned: Option<BasisRecord>,
    #[serde(skip)]
    is_withheld: bool,
    #[serde(skip)]
    obstacle: Option<String>,
    #[serde(skip)]
    summary: ProposalRecord,
}

/// Reads a proposal, and previews it as it will run.
pub(crate) async fn show(
    context: &Context<'_>,
    name: &ProposalName,
) -> Result<ProposalView, CliError> {
    let id = resolve(context, name).await?;
    let object = ObjectId::Proposal(context.org().await?, id);
    let (item, revision) = match context.get(object.clone()).await {
        Err(error) if error.code() == ApiError::NOT_FOUND => {
            return Err(describe_approval(context, object).await?.unwrap_or(error));
        }
        found => found?,
    };
    let Item::Proposal { proposal } = &item else {
        return Err(CliError::Local(format!("`proposal:{id}` is not a proposal")));
    };

    let request = DeferredPreviewRequest::new(object, At::AtExactly(revision));
    let reply = context.api.call(request).await?;
    let is_withheld = deferred::is_withheld(&reply);
    let obstacle = deferred::obstacle(&reply);
    let is_valid = reply.preview.rejected.is_none() && !is_withheld;
    Ok(ProposalView {
        record: (&item).into(),
        change: describe(context, proposal).await,
        asked: proposal.command.clone(),
        at_revision: revision,
        digest: is_valid.then(|| reply.preview.digest.clone()),
        preview: PreviewResult(reply.preview),
        planned: reply.basis.map(Into::into),
        is_withheld,
        obstacle,
        summary: proposal.as_ref().into(),
    })
}

async fn describe(context: &Context<'_>, proposal: &Proposal) -> String {
    let mentioned = sentence::mentioned(&proposal.command).into_iter().collect();
    let names = sentence::look_up(context.api, mentioned, &context.at()).await;
    sentence::instruction(&proposal.command, &names, proposal.meta.created_at)
}

/// The error for a proposal that no longer exists because it was approved, with its warnings.
async fn describe_approval(
    context: &Context<'_>,
    id: ObjectId,
) -> Result<Option<CliError>, CliError> {
    let Some(run) = deferred::recall(context.api, id.clone(), context.at()).await? else {
        return Ok(None);
    };

    let revision = run.ran_at.unwrap_or_default();
    let mut message = format!("`{id}` not found: it was approved at revision {revision}");
    message.extend(run.preview.warnings.iter().map(|warning| format!("; warning: {warning}")));
    Ok(Some(CallError::new(ApiError::NOT_FOUND, message).into()))
}

impl Render for ProposalView {
    fn render(&self, text: &mut Text) {
        let proposal = &self.summary;
        text.line(format!("proposal  {}", proposal.id));
        text.line(format!("command   {}", proposal.command));
        text.line(format!("change    {}", self.change));
        text.lines(proposal.due.iter().map(|due| format!("due       {due}")));
        text.line(format!("by        {} ({})", proposal.proposed_by, proposal.credential));
        text.line(format!("at        {}, revision {}", proposal.proposed_at, proposal.planned_at));
        text.line(format!("expires   {}", proposal.until));
        text.lines(proposal.reason.iter().map(|reason| format!("reason    “{reason}”")));
        text.lines(self.digest.iter().map(|digest| format!("digest    {digest}")));
        text.lines(self.planned.iter().map(|basis| format!("planned   {basis}")));

        if self.is_withheld {
            text.line(deferred::WITHHELD);
        } else {
            self.preview.render(text);
        }
        self.obstacle.iter().for_each(|obstacle| text.note(obstacle));
    }
}

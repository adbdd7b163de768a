//! The `proposal show` and `approve` commands.

use std::slice;
use std::sync::Arc;

use bailiwick_admin::proposal::substitute_for_approval;
use bailiwick_admin::request_id;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::results::item::ItemRecord;
use bailiwick_admin::results::object::ProposalRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, RequestId, Revision};
use bailiwick_policy::object::Proposal;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{At, PreviewReply, SubmitRequest, encode_command};
use serde::Serialize;

use crate::api::CallError;
use crate::args::Approve;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::sentence;
use crate::write::{self, PreviewResult, WriteOptions, WriteResult, confirm};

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
    let command = Command::Approve { org: context.org().await?, proposal: args.id };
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
        proposal: args.id,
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
    /// The value for `approve --expect`; `None` if the approval would be rejected.
    digest: Option<String>,
    preview: PreviewResult,
    #[serde(skip)]
    summary: ProposalRecord,
}

/// Reads a proposal and previews its approval.
pub(crate) async fn show(context: &Context<'_>, id: RequestId) -> Result<ProposalView, CliError> {
    let (item, revision) = context.get(ObjectId::Proposal(context.org().await?, id)).await?;
    let Item::Proposal { proposal } = &item else {
        return Err(CliError::Local(format!("`proposal:{id}` is not a proposal")));
    };
    let reply = preview_approval(context, proposal, revision).await?;
    Ok(ProposalView {
        record: (&item).into(),
        change: describe(context, proposal).await,
        asked: proposal.command.clone(),
        at_revision: revision,
        digest: reply.rejected.is_none().then(|| reply.digest.clone()),
        preview: PreviewResult(reply),
        summary: proposal.as_ref().into(),
    })
}

async fn describe(context: &Context<'_>, proposal: &Proposal) -> String {
    let mentioned = sentence::mentioned(&proposal.command).into_iter().collect();
    let names = sentence::look_up(context.api, mentioned, &context.at()).await;
    sentence::instruction(&proposal.command, &names, proposal.meta.created_at)
}

/// Previews the approval, or a command with the same effect if the caller may not approve.
async fn preview_approval(
    context: &Context<'_>,
    proposal: &Proposal,
    revision: Revision,
) -> Result<PreviewReply, CliError> {
    let newest = match &context.common.at {
        Some(At::Linearizable) => context.newest().await,
        _ => revision,
    };
    let approve = Command::Approve { org: proposal.org.clone(), proposal: proposal.id };
    let reply = write::ask_preview(context, &[approve], false, newest).await?;
    match substitute_for_approval(proposal, &reply) {
        Some(propose) => write::ask_preview(context, &[propose], false, newest).await,
        None => Ok(reply),
    }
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
        self.preview.render(text);
    }
}

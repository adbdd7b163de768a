//! Membership changes. A change is previewed, confirmed by typing the node's ID, and then made.
//! Repeating a change is not an error, so that a script can retry.

use bailiwick_admin::results::cluster::MembershipOutcome;
use bailiwick_rpc::api::{ApiError, MemberChange, MemberChangeRequest};

use super::args::Sure;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::render::{Render, Text};
use crate::api::{Api, CallError};
use crate::show;

/// Makes a change, or previews it. The prompt is written to `out`.
pub(crate) async fn change<A: Api>(
    context: &Context<'_, A>,
    change: MemberChange,
    sure: Sure,
    out: &mut Out<'_>,
) -> Result<MembershipOutcome, CliError> {
    let mut request =
        MemberChangeRequest { change, dry_run: true, reason: context.common.reason.clone() };
    if sure.dry_run {
        return send(context, request).await;
    }
    context.writable()?;
    if !context.common.yes {
        let Some(read_line) = context.terminal else {
            return Err(CliError::Usage(
                "membership changes require confirmation, but no terminal is available: pass \
                 --yes, or --dry-run to preview the change"
                    .to_owned(),
            ));
        };
        let outcome = send(context, request.clone()).await?;
        let Some(preview) = outcome.reply() else { return Ok(outcome) };
        if preview.changed {
            preview.lines.iter().try_for_each(|line| out.note(line))?;
            out.note("Type the node ID to confirm, or anything else to cancel:")?;
            if read_line()?.trim() != preview.node.to_string() {
                return Err(CliError::Local("cancelled: nothing was changed".to_owned()));
            }
            // The cluster must not pick another node than the one that was confirmed.
            if let MemberChange::Transfer { to } = &mut request.change {
                *to = Some(preview.node);
            }
        }
    }
    send(context, MemberChangeRequest { dry_run: false, ..request }).await
}

async fn send<A: Api>(
    context: &Context<'_, A>,
    request: MemberChangeRequest,
) -> Result<MembershipOutcome, CliError> {
    match context.api.change_members(request).await {
        Ok(reply) => Ok(reply.into()),
        Err(CallError::Api(error)) if error.code == ApiError::OUTCOME_UNKNOWN => {
            Ok(MembershipOutcome::Unknown { code: error.code, message: error.message })
        }
        Err(error) => Err(error.into()),
    }
}

impl Render for MembershipOutcome {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Done(reply) | Self::Unchanged(reply) => {
                text.lines(&reply.lines);
                text.line(format!("members: {}", show::members(&reply.after)));
            }
            Self::DryRun(reply) => {
                text.lines(&reply.lines);
                text.line(format!("members after the change: {}", show::members(&reply.after)));
                text.line("nothing was changed");
            }
            Self::Unknown { message, .. } => text.note(format!("outcome unknown: {message}")),
        }
    }

    fn exit(&self) -> Exit {
        if self.reply().is_some() { Exit::Done } else { Exit::Unknown }
    }
}

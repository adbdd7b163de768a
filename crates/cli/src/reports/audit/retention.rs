//! The `audit retention` command and its confirmation.

use bailiwick_admin::results::audit::RetentionRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;
use bailiwick_policy::mutation::Mutation;
use bailiwick_rpc::call::{RetentionRequest, WhoAmIRequest};

use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::write;
use crate::write::confirm::TypedConfirmation;

pub(super) async fn show(context: &Context<'_>) -> Result<RetentionRecord, CliError> {
    let reply = context.api.call(RetentionRequest::new()).await?;
    Ok(RetentionRecord { days: reply.days, pruned_before: reply.pruned_before })
}

pub(super) fn command(days: Option<u32>) -> Command {
    Mutation::SetAuditRetention { days }.into_command()
}

/// Has the user type the cluster's name, if the commands limit the retention.
/// Returns whether the user was asked.
pub(crate) async fn confirm(
    context: &Context<'_>,
    commands: &[Command],
    out: &mut Out<'_>,
) -> Result<bool, CliError> {
    let limits =
        |command| matches!(Mutation::from(command), Mutation::SetAuditRetention { days: Some(_) });
    if context.common.yes || !commands.iter().any(limits) {
        return Ok(false);
    }
    if context.terminal.is_none() {
        return Err(CliError::Usage(
            "a retention period deletes entries and requires confirmation, but no terminal is \
             available: pass --yes, or --dry-run to preview it"
                .to_owned(),
        ));
    }
    let preview = write::ask_preview(context, commands, true, context.newest().await).await?;
    let confirmation = TypedConfirmation::required(context, "a retention period")?;
    // Without a warning, the change is rejected or has no effect.
    let Some(confirmation) = confirmation.filter(|_| !preview.warnings.is_empty()) else {
        return Ok(false);
    };
    let cluster = context.api.call(WhoAmIRequest::new()).await?.cluster;
    let lines = Vec::from_iter(preview.warnings.iter().map(|it| format!("warning: {it}")));
    confirmation.ask(&lines, &format!("the cluster's name, `{cluster}`,"), &cluster, out)?;
    Ok(true)
}

impl Render for RetentionRecord {
    fn render(&self, text: &mut Text) {
        text.line(match self.days {
            Some(days) => format!("entries are kept for {}", counted(days.into(), "day")),
            None => "entries are kept forever".to_owned(),
        });
        text.lines(
            self.pruned_before.map(|it| format!("entries before revision {it} are deleted")),
        );
    }
}

//! The `user erase` command and its confirmation.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::UserId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_rpc::call::WhoAmIRequest;

use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::write::{self, confirm};

pub(crate) async fn command(context: &Context<'_>, id: UserId) -> Result<Command, CliError> {
    Ok(Mutation::EraseUser { org: context.org().await?, id }.into_command())
}

/// Has the user type the ID, if the commands are an erasure. Unlike other changes, an erasure never
/// runs unconfirmed. A proposal is confirmed by its approval.
/// Returns whether the user was asked.
pub(crate) async fn confirm(
    context: &Context<'_>,
    commands: &[Command],
    out: &mut Out<'_>,
) -> Result<bool, CliError> {
    let erased = |command| match Mutation::from(command) {
        Mutation::EraseUser { id, .. } => Some(id),
        _other => None,
    };
    let Some(id) = commands.iter().find_map(erased) else { return Ok(false) };
    if context.common.yes || context.proposing.is_some() || context.scheduling.is_some() {
        return Ok(false);
    }
    if context.terminal.is_none() {
        return Err(CliError::Usage(
            "an erasure cannot be undone and requires confirmation, but no terminal is available: \
             pass --yes, or --dry-run to preview it"
                .to_owned(),
        ));
    }
    let preview = write::ask_preview(context, commands, true, context.newest().await).await?;
    if let Some((_, rejection)) = &preview.rejected {
        return Err(CliError::Local(format!(
            "the erasure would be {}",
            write::rejection(rejection)
        )));
    }
    let (org, cluster) =
        (context.org().await?, context.api.call(WhoAmIRequest::new()).await?.cluster);
    let mut lines =
        vec![format!("erase `user:{id}` from organisation `{org}` on cluster `{cluster}`")];
    lines.extend(preview.warnings.iter().map(|warning| format!("warning: {warning}")));
    match confirm::TypedConfirmation::required(context, "an erasure")? {
        Some(confirmation) => {
            confirmation.ask(&lines, "the user's ID", id.as_str(), out).map(|()| true)
        }
        None => Ok(false),
    }
}

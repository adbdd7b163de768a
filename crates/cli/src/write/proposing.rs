//! Turns commands into proposals when the context asks for that, and identifies the proposals that
//! a write has created.

use bailiwick_admin::request_id;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::report::list::{Item, List};

use crate::api::SubmitOutcome;
use crate::context::{Context, Proposing};
use crate::exit::CliError;

/// Returns the command as it is submitted: unchanged, or wrapped in a schedule, a proposal or both.
pub(crate) fn wrapped(context: &Context<'_>, command: &Command) -> Result<Command, CliError> {
    let command = scheduled(context, command)?;
    let Some(Proposing { lasts_ms }) = context.proposing else { return Ok(command) };
    if let Mutation::Expiring { command: plain, .. } = Mutation::from(&command)
        && plain.org().is_none()
    {
        return Err(CliError::Usage(format!(
            "`{}` cannot be proposed for this kind of credential: it does not belong to an organisation",
            plain.name()
        )));
    }
    let Some(org) = command.org().or(context.org.as_ref()) else {
        return Err(CliError::Usage(format!(
            "cannot propose `{}`: only changes within an organisation can be approved",
            command.name()
        )));
    };
    Ok(Command::Propose { org: org.clone(), command: Box::new(command.clone()), lasts_ms })
}

/// The ID of the proposal that a write has created, if any.
pub(crate) fn created(
    context: &Context<'_>,
    outcome: &SubmitOutcome,
    id: RequestId,
) -> Option<RequestId> {
    let changed = matches!(outcome, SubmitOutcome::Committed { changed: true, .. });
    (changed && context.proposing.is_some()).then_some(id)
}

/// The pending proposals of a change of several batches, in order, given the ID of the last.
pub(crate) async fn parts(
    context: &Context<'_>,
    last: RequestId,
) -> Result<Vec<RequestId>, CliError> {
    let org = Some(context.org().await?);
    let listed = context.list_at(org, List::Proposals, "", None, context.at_for_change()).await?;
    let mut parts = Vec::new();
    for item in listed.items {
        if let Item::Proposal { proposal } = item
            && request_id::have_same_base(proposal.id, last)
        {
            parts.push((proposal.meta.revision, proposal.id));
        }
    }
    parts.sort();
    Ok(parts.into_iter().map(|(_, id)| id).collect())
}

/// Returns the command unchanged, or wrapped in a schedule if the context asks for that.
fn scheduled(context: &Context<'_>, command: &Command) -> Result<Command, CliError> {
    let Some(due) = context.scheduling else { return Ok(command.clone()) };
    let org = command.org().or(context.org.as_ref());
    let Some(org) = org.filter(|_| !matches!(command, Command::CreateOrg { .. })) else {
        return Err(CliError::Usage(format!(
            "cannot schedule `{}`: only changes within an organisation can be scheduled",
            command.name()
        )));
    };
    Ok(due.schedule(org, command.clone()))
}

//! Keeps an `add` without `--until` from making a temporary assignment permanent.
//!
//! A command has no way to tell an omitted end from an unlimited one, so the client compares its
//! preview with the flags.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::plan::lifted_end;
use bailiwick_rpc::api::ApiError;

use super::action::{Action, Change, Plan};
use super::{backend, proposing};
use crate::api::CallError;
use crate::args::{
    ApplicationRoles, ApplicationVerb, ControlsVerb, GroupSetsVerb, MembersVerb, RolesVerb,
    SetsVerb, Subcommand, UserGroupVerb, UserVerb, When,
};
use crate::context::Context;
use crate::exit::CliError;

/// Makes the action of an `add` without `--until` fail if it would remove an end.
pub(crate) fn guarded<'a>(
    context: &'a Context<'_>,
    subcommand: &Subcommand,
    action: Action<'a>,
) -> Action<'a> {
    let omits_end = period_of_addition(subcommand).is_some_and(|when| when.until.is_none());
    match action {
        Action::Change(Change::Commands(task)) if omits_end => Action::plan(async move {
            let plan = task.await?;
            check_ends_stay(context, &plan).await?;
            Ok(plan)
        }),
        other => other,
    }
}

fn period_of_addition(subcommand: &Subcommand) -> Option<&When> {
    Some(match subcommand {
        Subcommand::User(UserVerb::Sets(SetsVerb::Add(args))) => &args.assignment.when,
        Subcommand::User(UserVerb::Roles(RolesVerb::Add(args))) => &args.assignment.when,
        Subcommand::UserGroup(UserGroupVerb::Members(MembersVerb::Add(args))) => {
            &args.addition.assignment.when
        }
        Subcommand::UserGroup(
            UserGroupVerb::Controls(ControlsVerb::Add(args))
            | UserGroupVerb::Sets(GroupSetsVerb::Add(args)),
        ) => &args.when,
        Subcommand::Application(ApplicationVerb::Roles(ApplicationRoles::Add(args))) => &args.when,
        _other => return None,
    })
}

async fn check_ends_stay(context: &Context<'_>, plan: &Plan) -> Result<(), CliError> {
    let commands = plan.commands.iter().map(|command| proposing::wrapped(context, command));
    let commands: Vec<_> = commands.collect::<Result<_, _>>()?;

    let changes = match backend::preview_at_least(context, &commands, false, Revision(0)).await {
        Ok(preview) => preview.changes,
        // The change itself is refused too, or becomes a request that its approver previews.
        Err(CallError::Api(error)) if error.code == ApiError::FORBIDDEN => return Ok(()),
        Err(error) => return Err(error.into()),
    };

    match lifted_end(&changes, context.now().await?) {
        None => Ok(()),
        Some(held) => Err(CliError::Usage(format!(
            "--until: {held}: give an end, or `never` to make that permanent"
        ))),
    }
}

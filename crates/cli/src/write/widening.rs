//! `--widen-places` and `--widen-to`: assignments that also widen a user's own places (UM-29).

use bailiwick_policy::command::Command;
use bailiwick_policy::place::Place;
use bailiwick_policy::temporary_places::{Widening, suggests_widening};

use crate::args::WidenWhen;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::Text;
use crate::output::show::warnings::grouped;
use crate::write;

/// Applies `--widen-places` to a command that adds permission sets.
pub(crate) async fn to_own_places(
    context: &Context<'_>,
    command: Command,
    when: Option<WidenWhen>,
) -> Result<Command, CliError> {
    let widens = match when {
        None | Some(WidenWhen::Never) => false,
        Some(WidenWhen::Always) => true,
        Some(WidenWhen::Auto) => lies_outside(context, &command).await?,
    };
    Ok(if widens { widened(command, &[]) } else { command })
}

/// Applies `--widen-to` to a command that adds roles or members.
pub(crate) fn to_places(command: Command, places: &[Place]) -> Command {
    if places.is_empty() { command } else { widened(command, places) }
}

/// Adds a change's warnings to its output, and the flag that remedies them if there is one.
pub(crate) fn note_warnings(text: &mut Text, warnings: &[String]) {
    for warning in grouped(warnings, usize::MAX) {
        text.note(format!("warning: {warning}"));
    }
    if warnings.iter().any(|warning| suggests_widening(warning)) {
        text.note(
            "hint: `user sets add --widen-places` also adds the places to the user's own, for as \
             long as the assignment lasts",
        );
    }
}

/// Asks the cluster, which knows the hierarchy of places.
async fn lies_outside(context: &Context<'_>, command: &Command) -> Result<bool, CliError> {
    let (commands, newest) = (std::slice::from_ref(command), context.newest().await);
    let preview = write::ask_preview(context, commands, true, newest).await?;
    Ok(preview.warnings.iter().any(|warning| suggests_widening(warning)))
}

fn widened(command: Command, places: &[Place]) -> Command {
    let places = places.to_vec();
    match command {
        Command::AssignSets { org, user, sets, permissions, .. } if permissions.is_empty() => {
            Widening::Sets { user, sets }.into_command(&org)
        }
        Command::AssignUserRoles { org, user, roles, .. } => {
            Widening::Roles { user, roles, places }.into_command(&org)
        }
        Command::AssignMembers { org, group, users, bounds, applications, .. }
            if applications.is_empty() =>
        {
            Widening::Members { group, users, bounds, places }.into_command(&org)
        }
        // The cluster rejects these, and explains why.
        invalid => invalid,
    }
}

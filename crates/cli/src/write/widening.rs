//! `--widen-places` and `--widen-to`: assignments that also widen a user's own places (UM-29).

use bailiwick_policy::command::Command;
use bailiwick_policy::place::Place;
use bailiwick_policy::temporary_places::{Widening, suggests_widening};

use crate::args::WidenWhen;
use crate::context::{Context, versions};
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
    if widens { widened(context, command, &[]).await } else { Ok(command) }
}

/// Applies `--widen-to` to a command that adds roles or members.
pub(crate) async fn to_places(
    context: &Context<'_>,
    command: Command,
    places: &[Place],
) -> Result<Command, CliError> {
    if places.is_empty() { Ok(command) } else { widened(context, command, places).await }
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
    let is_outside = preview.warnings.iter().any(|warning| suggests_widening(warning));
    Ok(is_outside && versions::has_version_2(context).await?)
}

async fn widened(
    context: &Context<'_>,
    command: Command,
    places: &[Place],
) -> Result<Command, CliError> {
    versions::require_version_2(context, "widening a user's places").await?;
    let places = places.to_vec();
    Ok(match command {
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
    })
}

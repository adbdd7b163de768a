//! The handlers for each kind of object. Each file maps the verbs of one or two related subcommands
//! to an [`Action`](crate::write::action::Action). This file has what they share.

pub mod access_groups;
pub mod action_tables;
mod allocate;
pub mod applications;
pub mod bundle;
pub(crate) mod credential;
pub mod deferred;
pub mod directories;
pub mod endpoints;
pub mod enrolment;
pub mod exclusions;
mod follower_copy;
mod follower_keys;
pub mod followers;
pub mod groups;
pub mod hours;
pub mod issuers;
mod may_assign;
pub mod orgs;
pub mod places;
pub mod platform;
pub(crate) mod proposals;
pub(crate) mod reviews;
pub mod roles;
pub mod rules;
pub mod schedules;
pub mod scopes;
pub mod sets;
mod suggest;
mod trials;
pub mod users;

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_admin::results::item::ItemView;
use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::reassignment::{Reassignment, Transferable};

use self::bundle::Kind;
use crate::args::Transfer;
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::build;
use crate::input::build::ms;

/// Reads a bundle that is given by ID or name.
async fn show_bundle(context: &Context<'_>, kind: Kind, name: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    read::show(context, bundle::find(context, &org, kind, name, context.at()).await?).await
}

/// Builds the command that removes a bundle that is given by ID or name.
async fn remove_bundle(
    context: &Context<'_>,
    kind: Kind,
    name: &str,
    force: bool,
) -> Result<Command, CliError> {
    let org = context.org().await?;
    let target = bundle::find(context, &org, kind, name, context.at_for_change()).await?;
    Ok(Command::Remove { target, force })
}

/// Builds the command that transfers the holders of a bundle.
async fn transfer(
    context: &Context<'_>,
    kind: Transferable,
    args: &Transfer,
) -> Result<Command, CliError> {
    let (from, to) = (args.from.trim().into(), args.to.trim().into());
    let users = context.names().users(&args.users).await?;
    Ok(Reassignment::Transfer { kind, from, to, users }.into_command(context.org().await?))
}

/// Builds the command that resumes or suspends an object (AG-37, AG-38).
fn set_active(target: ObjectId, is_active: bool) -> Command {
    if is_active { Command::Resume { target } } else { Command::Suspend { target } }
}

/// Assigns each of the bundles at the same places and for the same period.
fn assignments(bundles: &[String], places: &[Place], bounds: Bounds) -> Vec<Assign> {
    bundles
        .iter()
        .map(|name| Assign { bounds, ..Assign::new(name.trim()).at(places.to_vec()) })
        .collect()
}

/// Fails if `add` or `remove` names nothing. `set` may name nothing, which removes everything.
fn require_names(verb: Verb, names: &[String], what: &str) -> Result<(), CliError> {
    if verb != Verb::Set && names.is_empty() {
        return Err(CliError::Usage(format!(
            "specify at least one {what}: only `set` accepts an empty list, which removes all"
        )));
    }
    Ok(())
}

/// Parses the values of a repeated flag.
fn values<T: FromStr<Err: Display>>(flag: &str, texts: &[String]) -> Result<Vec<T>, CliError> {
    texts.iter().map(|text| build::value(flag, text.trim())).collect()
}

/// Parses the mutually exclusive flags that replace, add to and remove from a list.
fn list_edit<T: FromStr<Err: Display>>(
    flags: [(&str, &Vec<String>); 3],
) -> Result<(Verb, Vec<T>), CliError> {
    let mut edits = [Verb::Set, Verb::Add, Verb::Remove].into_iter().zip(flags);
    match edits.find(|(_, (_, texts))| !texts.is_empty()) {
        Some((verb, (flag, texts))) => Ok((verb, values(flag, texts)?)),
        None => Ok((Verb::Add, Vec::new())),
    }
}

fn optional_description(text: Option<&str>) -> Result<Option<Arc<str>>, CliError> {
    text.map(build::description).transpose()
}

/// The error for an `edit` without any of its flags.
fn nothing_to_change(flags: &str) -> CliError {
    CliError::Usage(format!("nothing to change: specify {flags}"))
}

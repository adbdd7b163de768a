//! `--when`: runs a subcommand in a context that turns its commands into schedules.

use bailiwick_admin::schedule::Due;
use bailiwick_policy::ids::Tick;

use crate::args::{Common, Mode, Subcommand};
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::context::machine::machine_zone;
use crate::exit::{CliError, Exit};
use crate::input::document::reads_stdin;
use crate::output::out::Out;
use crate::run::{self, as_of, dispatch};
use crate::write::action::{Action, Change};

pub(super) async fn schedule(
    context: &Context<'_>,
    mode: &Mode,
    when: &str,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    as_of::refuse(context.common)?;
    check_schedulable(context, subcommand)?;
    // A duration counts from the time in the request ID, so that a retry is the same command.
    let request_id = context.request_id().await?;
    let due = due(context, when, subcommand, request_id.made_at()).await?;
    if !out.json {
        out.note(&format!("due {}", due.describe(context.now().await?)))?;
    }
    due.note.iter().try_for_each(|note| out.note(note))?;

    // An import has a job instead of a request ID.
    let is_import = matches!(subcommand, Subcommand::Import(_));
    let request_id = if is_import { context.common.request_id } else { Some(request_id) };
    let common = Common { request_id, ..context.common.clone() };
    let context = Context {
        common: &common,
        org: context.org.clone(),
        proposing: run::proposing(mode),
        scheduling: Some(&due),
        ..*context
    };
    if mode.dry_run {
        return run::preview(&context, subcommand, out).await;
    }
    context.writable()?;
    run::subcommand(&context, subcommand, out).await
}

async fn due(
    context: &Context<'_>,
    when: &str,
    subcommand: &Subcommand,
    now: Tick,
) -> Result<Due, CliError> {
    let machine = machine_zone();
    let due = if Due::depends_on_stores(when) {
        let stores = concerned(context, subcommand).await?.zones(context).await?;
        Due::at_stores(when, &stores, machine.as_deref(), now)
    } else {
        Due::parse(when, None, machine.as_deref(), now)
    };
    due.map_err(|error| CliError::Usage(format!("--when: {error}")))
}

async fn concerned(context: &Context<'_>, subcommand: &Subcommand) -> Result<Concerned, CliError> {
    // A file concerns all stores, and may be a pipe, which can be read only once.
    let is_file = matches!(subcommand, Subcommand::Import(_) | Subcommand::Policy(_));
    if is_file || reads_stdin(subcommand) {
        return Ok(Concerned::default());
    }
    let (plan, _) = dispatch::plan_of(context, subcommand).await?;
    Ok(Concerned::by_commands(&plan.commands))
}

fn check_schedulable(context: &Context<'_>, subcommand: &Subcommand) -> Result<(), CliError> {
    let message = match dispatch::action(context, subcommand) {
        _ if matches!(subcommand, Subcommand::Schedule(_)) => {
            "--when cannot be used with `schedule list`, `show` or `cancel`: omit it"
        }
        Action::Change(Change::Secret(_) | Change::Enrol(_)) => {
            "this command cannot be scheduled, because it creates a secret: run it directly"
        }
        Action::Change(_) | Action::Import(_) if run::can_be_proposed(subcommand) => return Ok(()),
        _ => "--when requires a command that changes an organisation, such as `user suspend`",
    };
    Err(CliError::Usage(message.to_owned()))
}

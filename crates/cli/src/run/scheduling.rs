//! `--when`: runs a subcommand in a context that turns its commands into schedules.

use bailiwick_admin::schedule::{Due, DueError};
use bailiwick_policy::ids::Tick;

use crate::args::{Common, Import, Schedule, ScheduleTarget, Subcommand};
use crate::context::instants::Concerned;
use crate::context::machine::machine_zone;
use crate::context::{Context, Proposing, versions};
use crate::exit::{CliError, Exit};
use crate::input::build::ms;
use crate::output::out::Out;
use crate::run::{self, as_of, dispatch};
use crate::time::{LOCAL, is_local, without_local};
use crate::write::action::{Action, Change};

/// Runs `schedule`.
pub(crate) async fn run(
    context: &Context<'_>,
    args: &Schedule,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let usage = |message: &str| Err(CliError::Usage(message.to_owned()));
    match (&args.target, &args.when) {
        (ScheduleTarget::Change(subcommand), Some(when)) => {
            Box::pin(schedule(context, args, when, subcommand, out)).await
        }
        (ScheduleTarget::Change(_), None) => {
            usage("--when is required, as in `bailiwick store suspend north-7 --when 2h`")
        }
        (ScheduleTarget::Manage(_), None) if args.time_zone.is_some() => {
            usage("--time-zone applies only to --when: omit it")
        }
        (ScheduleTarget::Manage(verb), None) => {
            let subcommand = Subcommand::Schedules(verb.clone());
            let context =
                Context { org: context.org.clone(), proposing: proposing(args), ..*context };
            if args.dry_run {
                return Box::pin(run::preview(&context, &subcommand, out)).await;
            }
            Box::pin(run::subcommand(&context, &subcommand, out)).await
        }
        (ScheduleTarget::Manage(_), Some(_)) => {
            usage("--when cannot be used with `schedule list`, `show` or `cancel`: omit it")
        }
    }
}

fn proposing(args: &Schedule) -> Option<Proposing> {
    args.propose.then_some(Proposing { lasts_ms: args.lasts.map(ms) })
}

async fn schedule(
    context: &Context<'_>,
    args: &Schedule,
    when: &str,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    as_of::refuse(context.common)?;
    check_schedulable(context, subcommand)?;
    // A duration counts from the time in the request ID, so that a retry is the same command.
    let request_id = context.request_id().await?;
    let due = due(context, args, when, subcommand, request_id.made_at()).await?;
    versions::require_version_2(context, "a scheduled change").await?;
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
        proposing: proposing(args),
        scheduling: Some(&due),
        ..*context
    };
    if args.dry_run {
        return run::preview(&context, subcommand, out).await;
    }
    context.writable()?;
    let exit = run::subcommand(&context, subcommand, out).await?;
    let has_batches = matches!(subcommand, Subcommand::Import(Import { dry_run: false, .. }));
    if has_batches && exit == Exit::Done && !out.json {
        out.note(if args.propose {
            "each batch is a proposal awaiting approval: see `bailiwick proposal list`"
        } else {
            "each batch is a schedule: run `bailiwick schedule list` to list them"
        })?;
    }
    Ok(exit)
}

async fn due(
    context: &Context<'_>,
    args: &Schedule,
    when: &str,
    subcommand: &Subcommand,
    now: Tick,
) -> Result<Due, CliError> {
    let to_usage = |error| match error {
        DueError::Time(cause) => CliError::Usage(format!("--when: {cause}")),
        DueError::Zone(cause) => CliError::Usage(format!("--time-zone: {cause}")),
    };
    let zone = args.time_zone.as_deref();
    let is_local = zone.map_or(is_local(when), |zone| zone.eq_ignore_ascii_case(LOCAL));
    if !is_local {
        return Due::parse(when, zone, machine_zone().as_deref(), now).map_err(to_usage);
    }

    let when = without_local(when);
    let zones = concerned(context, subcommand).await?.zones(context).await?;
    let agreed = zones.resolve(|zone| {
        let due = Due::parse(when, zone.iana_name(), Some("UTC"), now);
        due.map(|due| due.at).map_err(|error| error.to_string())
    });
    agreed.map_err(DueError::Time).map_err(to_usage)?;
    Due::parse(when, zones.names().next(), Some("UTC"), now).map_err(to_usage)
}

async fn concerned(context: &Context<'_>, subcommand: &Subcommand) -> Result<Concerned, CliError> {
    if matches!(subcommand, Subcommand::Import(_)) {
        return Ok(Concerned::default());
    }
    let (plan, _) = dispatch::plan_of(context, subcommand).await?;
    Ok(Concerned::by_commands(&plan.commands))
}

fn check_schedulable(context: &Context<'_>, subcommand: &Subcommand) -> Result<(), CliError> {
    let message = match dispatch::action(context, subcommand) {
        Action::Change(Change::Secret(_) | Change::Enrol(_)) => {
            "this command cannot be scheduled, because it creates a secret: run it directly"
        }
        Action::Change(_) | Action::Import(_) if run::can_be_proposed(subcommand) => return Ok(()),
        _ => "--when requires a command that changes an organisation, such as `user suspend`",
    };
    Err(CliError::Usage(message.to_owned()))
}

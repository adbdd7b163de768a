//! Runs, previews or proposes a subcommand, and prints its result.

pub mod answer;
pub mod as_of;
mod copying;
pub(crate) mod dispatch;
pub(crate) mod offline;
pub(crate) mod open_console;
mod scheduling;
pub(crate) mod start;

use bailiwick_rpc::api::RejectionBody;

use crate::args::{
    ClusterVerb, CredentialVerb, ImportVerb, Mode, PolicyVerb, ScheduleVerb, Subcommand, Sure,
    UserVerb,
};
use crate::cluster::{backup, members, replace, upgrade};
use crate::commands::{applications, enrolment, followers, proposals};
use crate::context::{Context, Proposing};
use crate::exit::{CliError, Exit};
use crate::files::{self, export, import};
use crate::grammar::retry_key::retry_key;
use crate::output::out::Out;
use crate::reports::{audit, denies, watch};
use crate::write::action::{Action, Change, Download, Follow, Imported, Plan};
use crate::write::{self, WriteOptions, confirm, erase, requesting, secret};

/// Runs, previews, proposes or schedules a subcommand, as its flags say.
pub(crate) async fn in_mode(
    context: &Context<'_>,
    mode: &Mode,
    command: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if let Action::Change(Change::Copy(original, args)) = dispatch::action(context, command) {
        Box::pin(copying::copy(context, mode, &original, args, out)).await
    } else if mode.is_direct(command) {
        subcommand(context, command, out).await
    } else if let Some(when) = &mode.when {
        Box::pin(scheduling::schedule(context, mode, when, command, out)).await
    } else if mode.proposes() {
        propose(context, mode, command, out).await
    } else {
        preview(context, command, out).await
    }
}

/// Runs a subcommand.
pub(crate) async fn subcommand(
    context: &Context<'_>,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if context.common.csv && context.common.json {
        return Err(CliError::Usage(
            "--csv cannot be used with --json: choose one format".to_owned(),
        ));
    }

    let pinned = as_of::pin(context, subcommand).await?;
    for note in pinned.iter().flat_map(|pinned| &pinned.notes) {
        out.note(note)?;
    }
    let in_the_past = pinned.as_ref().map(|pinned| pinned.context(context));
    let context = in_the_past.as_ref().unwrap_or(context);
    match dispatch::action(context, subcommand) {
        Action::Query(_) if context.proposing.is_some() => {
            Err(CliError::Usage("nothing to propose: this command makes no changes".to_owned()))
        }
        Action::Query(query) => out.report(query.await?.as_ref()),
        Action::Change(change) => {
            let key = retry_key(context.org.as_ref(), context.proposing, subcommand);
            let key = match context.scheduling {
                Some(due) => key.map(|key| format!("{key} due {}", due.at.0)),
                None => key,
            };
            submit(context, change, key.as_deref(), out).await
        }
        Action::Import(args) => {
            let (result, _) = import::import(context, args, false, out).await?;
            let exit = out.report(&result)?;
            if result.has_sent_batches() && !out.json {
                note_deferred_batches(context, args, out)?;
            }
            Ok(exit)
        }
        Action::Membership(change, sure) => {
            let outcome = members::change(context, change.await?, sure, out).await?;
            out.report(&outcome)
        }
        Action::Replace(args) => {
            let outcome = replace::replace(context, args, args.sure.dry_run, out).await?;
            out.report(&outcome)
        }
        Action::Upgrade(sure) => {
            let outcome = upgrade::upgrade(context, sure, out).await?;
            out.report(&outcome)
        }
        Action::Download(what) if context.common.csv && !what.is_csv() => {
            Err(CliError::Usage("this command writes no table: omit --csv".to_owned()))
        }
        Action::Download(what) => download(context, what, out).await,
        Action::Follow(_) if context.common.csv => {
            Err(CliError::Usage("--csv cannot be used with a stream: use --json".to_owned()))
        }
        Action::Follow(Follow::Changes(args)) => watch::watch(context, args, out).await,
        Action::Follow(Follow::Denies(args)) => denies::follow(context, args, out).await,
        Action::Follow(Follow::Notices(args)) => {
            crate::reports::notify::notify(context, args, out).await
        }
        Action::Follow(Follow::Audit(args)) => audit::stream(context, args, out).await,
        Action::Login => Err(nested_login()),
    }
}

/// Shows what a subcommand would do.
async fn preview(
    context: &Context<'_>,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    as_of::refuse(context.common)?;
    match dispatch::action(context, subcommand) {
        Action::Change(Change::Apply(args)) => out.report(&files::preview(context, args).await?),
        Action::Change(change) => {
            let (plan, _secret) = dispatch::plan(context, change).await?;
            note_periods(context, &plan, out).await?;

            let mut preview = write::dry_run(context, &plan.commands).await?;
            preview.0.warnings.extend_from_slice(&plan.warnings);

            let exit = out.report(&preview)?;
            note_request(context, &plan, preview.0.rejected.as_ref().map(|(_, it)| it), out)?;
            Ok(exit)
        }
        Action::Import(args) => {
            let (result, _) = import::import(context, args, true, out).await?;
            out.report(&result)
        }
        Action::Membership(change, _) => {
            let outcome =
                members::change(context, change.await?, Sure { dry_run: true }, out).await?;
            out.report(&outcome)
        }
        Action::Replace(args) => {
            let outcome = replace::replace(context, args, true, out).await?;
            out.report(&outcome)
        }
        Action::Upgrade(_) => {
            let outcome = upgrade::upgrade(context, Sure { dry_run: true }, out).await?;
            out.report(&outcome)
        }
        Action::Query(_) | Action::Download(_) | Action::Follow(_) | Action::Login => {
            Err(CliError::Usage(
                "--dry-run requires a command that makes a change, such as `user create`"
                    .to_owned(),
            ))
        }
    }
}

/// Proposes the change of a subcommand, or previews the proposal.
async fn propose(
    context: &Context<'_>,
    mode: &Mode,
    command: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if !can_be_proposed(command) {
        return Err(CliError::Usage(
            "--propose requires a command that changes an organisation, such as `user create`"
                .to_owned(),
        ));
    }
    let context = Context { org: context.org.clone(), proposing: proposing(mode), ..*context };
    if mode.dry_run {
        return preview(&context, command, out).await;
    }
    context.writable()?;
    subcommand(&context, command, out).await
}

/// Says where the batches of a proposed or scheduled import have gone.
fn note_deferred_batches(
    context: &Context<'_>,
    what: Imported<'_>,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let batches = match what {
        Imported::Rows(args) if args.users.sync => {
            "suspensions take effect at once, and each other batch"
        }
        Imported::Rows(_) | Imported::Matrix(_) => "each batch",
    };

    if context.proposing.is_some() {
        out.note(&format!(
            "{batches} is a proposal awaiting approval: see `bailiwick proposal list`"
        ))
    } else if context.scheduling.is_some() {
        out.note("each batch is a schedule: run `bailiwick schedule list` to list them")
    } else {
        Ok(())
    }
}

fn proposing(mode: &Mode) -> Option<Proposing> {
    let lasts_ms = mode.propose_for.map(crate::input::build::ms);
    mode.proposes().then_some(Proposing { lasts_ms })
}

/// Writes an export or a backup.
pub(crate) async fn download(
    context: &Context<'_>,
    what: Download<'_>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    match what {
        Download::Export(what) => export::export(context, &what, out.json).await?.print(out),
        Download::Audit { file, filter, text } => {
            audit::export(context, filter, text, file, out).await
        }
        Download::Report(file) => crate::cluster::cluster_report::write(context, file, out).await,
        Download::Backup(args) => backup::backup(context, args, out).await,
    }
}

/// The error for `login` anywhere but on the program's own command line.
pub(crate) fn nested_login() -> CliError {
    CliError::Usage(
        "`login` and `logout` must be run on their own, because they change the credential"
            .to_owned(),
    )
}

async fn submit(
    context: &Context<'_>,
    change: Change<'_>,
    retry_key: Option<&str>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let show_impact = matches!(change, Change::Apply(_));
    let options = WriteOptions { fingerprint: retry_key, show_impact, ..WriteOptions::default() };
    // On a retry, the same arguments may produce other commands, or fail to produce any.
    if let Some(earlier) = write::find_earlier(context, options).await? {
        return out.report(&earlier);
    }
    match change {
        Change::Commands(task) => {
            let plan = task.await?;
            context.writable()?;
            note_periods(context, &plan, out).await?;

            let is_confirmed = erase::confirm(context, &plan.commands, out).await?
                || audit::retention::confirm(context, &plan.commands, out).await?;
            let options = WriteOptions {
                reads: &plan.reads,
                warnings: &plan.warnings,
                is_confirmed,
                ..options
            };
            let result = write::execute(context, &plan.commands, options, out).await?;
            let exit = out.report(&result)?;

            note_request(context, &plan, result.refusal(), out)?;
            let is_in_effect =
                exit == Exit::Done && context.proposing.is_none() && context.scheduling.is_none();
            if let Some(next_step) = plan.next_step.as_ref().filter(|_| is_in_effect && !out.json) {
                out.note(next_step)?;
            }
            Ok(exit)
        }
        Change::Secret(task) => {
            context.writable()?;
            let (command, secret) = task.await?;
            confirm::before_secret(context, &command, out).await?;

            // The secret is printed before anything else is read, so that it cannot be lost.
            let exit = out.report(&secret::register(context, &command, secret).await?)?;
            if exit == Exit::Done
                && !out.json
                && let Some(note) = followers::no_callers_note(&command)
            {
                out.note(note)?;
            }
            if exit == Exit::Done
                && context.proposing.is_none()
                && !out.json
                && let Some(note) = applications::default_role_note(context, &command).await
            {
                out.note(&note)?;
            }
            Ok(exit)
        }
        Change::Enrol(args) => {
            context.writable()?;
            let enrolment = enrolment::prepare(context, args).await?;
            let result = enrolment.submit(context, out).await?;
            out.report(&result)
        }
        Change::Apply(args) => {
            let result = files::apply(context, args, retry_key, out).await?;
            out.report(&result)
        }
        Change::Copy(..) => Err(files::copy::nested()),
        Change::Approve(args) => {
            let approval = proposals::approve(context, args, out).await?;
            out.report(&approval)
        }
    }
}

async fn note_periods(
    context: &Context<'_>,
    plan: &Plan,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let notes = crate::write::periods::notes(context, &plan.commands).await;
    notes.iter().try_for_each(|note| out.note(note))
}

/// Whether a subcommand can change an organisation's policy. Its read-only verbs are refused later.
pub(crate) fn can_be_proposed(subcommand: &Subcommand) -> bool {
    match subcommand {
        Subcommand::Org(_)
        | Subcommand::Zone(_)
        | Subcommand::Concept(_)
        | Subcommand::Store(_)
        | Subcommand::Till(_)
        | Subcommand::Endpoint(_)
        | Subcommand::AccessGroup(_)
        | Subcommand::AccessControl(_)
        | Subcommand::UserGroup(_)
        | Subcommand::PermissionSet(_)
        | Subcommand::Role(_)
        | Subcommand::Rule(_)
        | Subcommand::Follower(_)
        | Subcommand::Application(_)
        | Subcommand::Directory(_)
        | Subcommand::Undo { .. }
        | Subcommand::Review(_) => true,
        Subcommand::Policy(verb) => matches!(verb, PolicyVerb::Apply(_) | PolicyVerb::Exclusion(_)),
        Subcommand::Import(verb) => !matches!(verb, ImportVerb::Jobs(_)),
        Subcommand::Schedule(verb) => matches!(verb, ScheduleVerb::Cancel { .. }),
        Subcommand::Cluster(verb) => matches!(verb, ClusterVerb::Catalogue(_)),
        Subcommand::User(verb) => {
            !matches!(verb, UserVerb::List { .. } | UserVerb::Show { .. } | UserVerb::Scopes { .. })
        }
        Subcommand::Credential(verb) => {
            !matches!(verb, CredentialVerb::List(_) | CredentialVerb::Show { .. })
        }
        // These settle proposals, only read, or are about the cluster itself.
        Subcommand::Proposal(_)
        | Subcommand::Check(_)
        | Subcommand::Explain(_)
        | Subcommand::WhoCan(_)
        | Subcommand::WhatCan(_)
        | Subcommand::Export(_)
        | Subcommand::Audit(_)
        | Subcommand::Whoami
        | Subcommand::Logout
        | Subcommand::Login(_) => false,
    }
}

/// Says how to request a change that was refused, if that is possible.
fn note_request(
    context: &Context<'_>,
    plan: &Plan,
    refusal: Option<&RejectionBody>,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let advice = refusal.and_then(|refusal| requesting::advice(context, &plan.commands, refusal));

    advice.filter(|_| !out.json).map_or(Ok(()), |advice| out.note(&advice))
}

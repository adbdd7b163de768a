//! Maps each subcommand to its handler.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::{MemberChange, encode_command};
use futures::TryFutureExt;

use crate::api::CallError;
use crate::args::{
    AnyMatrix, Cli, ClusterVerb, Export, ImportVerb, Lint, PolicyVerb, ProposalVerb, Question,
    Subcommand, TestFiles, Verb,
};
use crate::cluster::members;
use crate::commands::{
    access_groups, applications, credential, directories, endpoints, enrolment, exclusions,
    followers, groups, orgs, places, platform, proposals, reviews, roles, rules, schedules, scopes,
    sets, users,
};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::files::policy_tests::{Assumed, TestResult};
use crate::files::{diff, jobs, lint, policy_tests};
use crate::output::new_file;
use crate::questions::check::CheckResult;
use crate::questions::{check, compare, holders, matrix, tenures, who_can, whoami, words};
use crate::reports::audit;
use crate::write::action::{Action, Change, Download, Imported, Plan};
use crate::write::ends;
use crate::write::secret::NewSecret;
use crate::{cluster, files};

/// Returns what a subcommand asks for, without running it.
pub(crate) fn action<'a>(context: &'a Context<'_>, subcommand: &'a Subcommand) -> Action<'a> {
    ends::guarded(context, subcommand, handler(context, subcommand))
}

fn handler<'a>(context: &'a Context<'_>, subcommand: &'a Subcommand) -> Action<'a> {
    match subcommand {
        Subcommand::Check(question) => Action::query(check::check(context, question)),
        Subcommand::Explain(question) => Action::query(explain(context, question)),
        Subcommand::WhoCan(args) if args.during.is_some() => {
            Action::query(tenures::who_could(context, args))
        }
        Subcommand::WhoCan(args) => Action::query(holders::who_can(context, args)),
        Subcommand::WhatCan(args) => Action::query(who_can::what_can(context, args)),
        Subcommand::Whoami => Action::query(whoami::whoami(context)),

        Subcommand::Undo { revision, force } => Action::command(async {
            Ok(audit::undo(context, Revision(*revision)).await?.with_force(*force))
        }),

        Subcommand::Org(verb) => orgs::action(context, verb),
        Subcommand::Zone(verb) => places::tree_action(context, places::Tree::Zones, verb),
        Subcommand::Concept(verb) => places::tree_action(context, places::Tree::Concepts, verb),
        Subcommand::Store(verb) => places::store_action(context, verb),
        Subcommand::Till(verb) => places::till_action(context, verb),
        Subcommand::Endpoint(verb) => endpoints::action(context, verb),
        Subcommand::AccessGroup(verb) => access_groups::action(context, verb),
        Subcommand::AccessControl(verb) => scopes::control_action(context, verb),
        Subcommand::Rule(verb) => rules::action(context, verb),
        Subcommand::UserGroup(verb) => groups::action(context, verb),
        Subcommand::User(verb) => users::action(context, verb),
        Subcommand::PermissionSet(verb) => sets::action(context, verb),
        Subcommand::Role(verb) => roles::action(context, verb),
        Subcommand::Follower(verb) => followers::action(context, verb),
        Subcommand::Application(verb) => applications::action(context, verb),
        Subcommand::Directory(verb) => directories::action(context, verb),
        Subcommand::Credential(verb) => credential::action(context, verb),

        Subcommand::Policy(verb) => policy_action(context, verb),
        Subcommand::Import(ImportVerb::File(args)) => Action::Import(Imported::Rows(args)),
        Subcommand::Import(ImportVerb::Matrix(args)) => Action::Import(Imported::Matrix(args)),
        Subcommand::Import(ImportVerb::Jobs(args)) => {
            Action::query(jobs::list(context, args.this_cluster))
        }
        Subcommand::Export(Export::Matrix(args)) => Action::query(matrix::export(context, args)),
        Subcommand::Export(export) => Action::Download(Download::Export(export.clone())),

        Subcommand::Review(verb) => reviews::action(context, verb),
        Subcommand::Proposal(verb) => proposal_action(context, verb),
        Subcommand::Schedule(verb) => schedules::action(context, verb),
        Subcommand::Audit(verb) => audit::action(context, verb),

        Subcommand::Cluster(verb) => cluster_action(context, verb),
        Subcommand::Login(_) | Subcommand::Logout => Action::Login,
    }
}

/// Builds the commands of a change without submitting them. Also returns the secret that they
/// register, if any.
pub(crate) async fn plan(
    context: &Context<'_>,
    change: Change<'_>,
) -> Result<(Plan, Option<NewSecret>), CliError> {
    Ok(match change {
        Change::Commands(task) => (task.await?, None),
        Change::Secret(task) => {
            let (command, secret) = task.await?;
            (vec![command].into(), Some(secret))
        }
        Change::Enrol(args) => (enrolment::prepare(context, args).await?.plan, None),
        Change::Apply(args) => (files::commands(context, args).await?, None),
        Change::Copy(..) => return Err(files::copy::nested()),
        Change::Approve(args) => {
            let proposal = proposals::resolve(context, &args.id).await?;
            (vec![Command::Approve { org: context.org().await?, proposal }].into(), None)
        }
    })
}

/// Like [`plan`], for a subcommand. Fails if that is not a change of the policy.
pub(crate) async fn plan_of(
    context: &Context<'_>,
    subcommand: &Subcommand,
) -> Result<(Plan, Option<NewSecret>), CliError> {
    match action(context, subcommand) {
        Action::Change(Change::Enrol(_)) => Err(CliError::Usage(
            "`follower enrol` writes directories: run it on its own in a shell".to_owned(),
        )),
        Action::Change(change) => plan(context, change).await,
        _ => Err(not_a_change()),
    }
}

fn policy_action<'a>(context: &'a Context<'_>, verb: &'a PolicyVerb) -> Action<'a> {
    match verb {
        PolicyVerb::Apply(args) => Action::Change(Change::Apply(args)),
        PolicyVerb::Diff(args) => Action::query(diff::diff(context, args)),
        PolicyVerb::Test(args) => Action::query(test(context, args)),
        PolicyVerb::Lint(Lint { what: None, all, built_in }) => {
            Action::query(lint::org(context, *all, *built_in))
        }
        PolicyVerb::Lint(Lint { what: Some(verb), all, .. }) => {
            Action::query(async { lint::file(verb, *all) })
        }
        PolicyVerb::Matrix(AnyMatrix::Actions { out }) => match new_file::named(out.as_deref()) {
            Some(path) => Action::query(matrix::actions::save(context, path)),
            None => Action::query(matrix::actions::read(context)),
        },
        PolicyVerb::Matrix(AnyMatrix::Grants(verb)) => {
            Action::query(matrix::matrix(context, verb.kind(), verb.flags()))
        }
        PolicyVerb::Compare(args) => Action::query(compare::compare(context, args)),
        PolicyVerb::Exclusion(verb) => exclusions::action(context, verb),
    }
}

fn proposal_action<'a>(context: &'a Context<'_>, verb: &'a ProposalVerb) -> Action<'a> {
    match verb {
        ProposalVerb::List(listing) => Action::query(read::list(context, List::Proposals, listing)),
        ProposalVerb::Show { id } => Action::query(proposals::show(context, id)),
        ProposalVerb::Approve(args) => Action::Change(Change::Approve(args)),
        ProposalVerb::Decline { id } => Action::command(async {
            let proposal = proposals::resolve(context, id).await?;
            Ok(Command::Decline { org: context.org().await?, proposal })
        }),
        ProposalVerb::Withdraw { id } => Action::command(async {
            let proposal = proposals::resolve(context, id).await?;
            Ok(Command::Withdraw { org: context.org().await?, proposal })
        }),
    }
}

fn cluster_action<'a>(context: &'a Context<'_>, verb: &'a ClusterVerb) -> Action<'a> {
    match verb {
        ClusterVerb::Status { hashes } => Action::query(cluster::status(context, *hashes)),
        ClusterVerb::Backup(args) => Action::Download(Download::Backup(args)),
        ClusterVerb::Report { file } => Action::Download(Download::Report(file)),
        ClusterVerb::Add { id, peer, client, sure } => {
            let change = members::add(context, id, peer.as_deref(), client.as_deref());
            Action::Membership(Box::pin(change), *sure)
        }
        ClusterVerb::Promote { id, sure } => {
            let change = members::node_id(context, id).map_ok(|id| MemberChange::Promote { id });
            Action::Membership(Box::pin(change), *sure)
        }
        ClusterVerb::Remove { id, sure } => {
            let change = members::node_id(context, id).map_ok(|id| MemberChange::Remove { id });
            Action::Membership(Box::pin(change), *sure)
        }
        ClusterVerb::Replace(args) => Action::Replace(args),
        ClusterVerb::Transfer { to, sure } => {
            Action::Membership(Box::pin(members::transfer(context, to.as_ref())), *sure)
        }
        ClusterVerb::Upgrade { sure } => Action::Upgrade(*sure),
        ClusterVerb::Catalogue(verb) => platform::action(context, verb),
    }
}

/// Runs `explain`, whose `--if` flags contain other subcommands.
async fn explain(context: &Context<'_>, question: &Question) -> Result<CheckResult, CliError> {
    let resolved = match words::question(context, question).await {
        Ok(resolved) => resolved,
        Err(error) => return CheckResult::of_error(error),
    };

    let mut request = check::request(context, question, &resolved).await?;
    for command in assume(context, &question.given).await?.commands {
        request.given.push(encode_command(&command).map_err(CallError::Api)?);
    }
    check::explain(context, &resolved, request).await
}

/// Runs `policy test`, whose `--if` flags contain other subcommands.
async fn test(context: &Context<'_>, args: &TestFiles) -> Result<TestResult, CliError> {
    let files = policy_tests::load(&args.files)?;
    let assumed =
        if args.given.is_empty() { None } else { Some(assume(context, &args.given).await?) };
    policy_tests::run(context, &files, assumed).await
}

/// Builds the commands of the `--if` flags.
async fn assume(context: &Context<'_>, lines: &[String]) -> Result<Assumed, CliError> {
    let mut assumed = Assumed::default();
    for line in lines {
        let words = shell_words::split(line)
            .map_err(|_| CliError::Usage(format!("--if '{line}': unterminated quote")))?;
        let cli = Cli::from_words(words.iter().filter(|word| !word.is_empty()))
            .map_err(|error| CliError::from(&error))?;
        match &cli.verb {
            Some(Verb::Subcommand(subcommand)) if !cli.mode.is_direct(subcommand) => {
                return Err(not_a_change());
            }
            Some(Verb::Subcommand(Subcommand::Policy(PolicyVerb::Apply(args)))) => {
                let planned = files::plan(context, &args.file, args.into()).await?;
                assumed.commands.extend(planned.commands);
                assumed.files.push(planned.text);
            }
            Some(Verb::Subcommand(subcommand)) => {
                let (plan, _secret) = plan_of(context, subcommand).await?;
                assumed.commands.extend(plan.commands);
            }
            _ => return Err(not_a_change()),
        }
    }
    Ok(assumed)
}

fn not_a_change() -> CliError {
    CliError::Usage("expected a command that makes a change".to_owned())
}

//! Maps each subcommand to its handler.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::{MemberChange, encode_command};
use futures::TryFutureExt;

use crate::api::CallError;
use crate::args::{
    AnyMatrix, Cli, ClusterVerb, Lint, ProposalVerb, Question, Subcommand, TestFiles, Verb,
};
use crate::cluster::members;
use crate::commands::{
    access_groups, allocate, applications, credential, directories, endpoints, enrolment,
    exclusions, followers, groups, hours, issuers, orgs, places, platform, proposals, roles, rules,
    schedules, scopes, sets, suggest, suspend, users,
};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::files::policy_tests::{Assumed, TestResult};
use crate::files::{diff, jobs, lint, policy_tests};
use crate::output::new_file;
use crate::questions::check::CheckResult;
use crate::questions::{check, compare, holders, matrix, tenures, who_can, whoami, words};
use crate::reports::{audit, denies, usage};
use crate::write::action::{Action, Change, Download, Follow, Plan};
use crate::write::secret::NewSecret;
use crate::{cluster, files};

/// Returns what a subcommand asks for, without running it.
pub(crate) fn action<'a>(context: &'a Context<'_>, subcommand: &'a Subcommand) -> Action<'a> {
    match subcommand {
        Subcommand::Check(question) => Action::query(check::check(context, question)),
        Subcommand::Explain(question) => Action::query(explain(context, question)),
        Subcommand::WhoCan(args) if args.during.is_some() => Action::query(async {
            tenures::who_could(context, &words::who_can(context, args).await?).await
        }),
        Subcommand::WhoCan(args) => Action::query(async {
            holders::who_can(context, &words::who_can(context, args).await?).await
        }),
        Subcommand::WhatCan(args) => Action::query(who_can::what_can(context, args)),
        Subcommand::Compare(args) => Action::query(compare::compare(context, args)),
        Subcommand::Matrix(AnyMatrix::Actions { out }) => match new_file::named(out.as_deref()) {
            Some(path) => Action::query(matrix::actions::save(context, path)),
            None => Action::query(matrix::actions::read(context)),
        },
        Subcommand::Matrix(AnyMatrix::Grants(verb)) => Action::query(matrix::matrix(context, verb)),
        Subcommand::Test(args) => Action::query(test(context, args)),
        Subcommand::Whoami => Action::query(whoami::whoami(context)),

        Subcommand::Allocate(args) => Action::commands(allocate::commands(context, args)),
        Subcommand::BreakGlass(args) => Action::commands(platform::break_glass(context, args)),
        Subcommand::Suspend(target) => Action::commands(suspend::commands(context, target, false)),
        Subcommand::Resume(target) => Action::commands(suspend::commands(context, target, true)),
        Subcommand::Undo { revision } => Action::command(audit::undo(context, Revision(*revision))),

        Subcommand::Org(verb) => orgs::action(context, verb),
        Subcommand::Zone(verb) => places::tree_action(context, places::Tree::Zones, verb),
        Subcommand::Concept(verb) => places::tree_action(context, places::Tree::Concepts, verb),
        Subcommand::Store(verb) => places::store_action(context, verb),
        Subcommand::Till(verb) => places::till_action(context, verb),
        Subcommand::Resource(verb) => endpoints::resource_action(context, verb),
        Subcommand::Endpoint(verb) => endpoints::action(context, verb),
        Subcommand::AccessGroup(verb) => access_groups::action(context, verb),
        Subcommand::Default(verb) => access_groups::default_action(context, verb),
        Subcommand::Scope(verb) => scopes::scope_action(context, verb),
        Subcommand::Entity(verb) => scopes::entity_action(context, verb),
        Subcommand::AccessControl(verb) => scopes::control_action(context, verb),
        Subcommand::Rule(verb) => rules::action(context, verb),
        Subcommand::Hours(verb) => hours::action(context, verb),
        Subcommand::UserGroup(verb) => groups::action(context, verb),
        Subcommand::User(verb) => users::action(context, verb),
        Subcommand::PermissionSet(verb) => sets::action(context, verb),
        Subcommand::Role(verb) => roles::action(context, verb),
        Subcommand::Follower(verb) => followers::action(context, verb),
        Subcommand::Exclusion(verb) => exclusions::action(context, verb),
        Subcommand::Module(verb) => sets::module_action(context, verb),
        Subcommand::EndpointPrivilege(verb) => roles::endpoint_privilege_action(context, verb),
        Subcommand::Application(verb) => applications::action(context, verb),
        Subcommand::Directory(verb) => directories::action(context, verb),
        Subcommand::Issuer(verb) => issuers::action(context, verb),
        Subcommand::Catalogue(verb) => platform::action(context, verb),
        Subcommand::Credential(verb) => credential::action(context, verb),

        Subcommand::Apply(args) => Action::Change(Change::Apply(args)),
        Subcommand::Import(args) => Action::Import(args),
        Subcommand::Export(export) => Action::Download(Download::Export(export.clone())),
        Subcommand::Jobs { this_cluster } => Action::query(jobs::list(context, *this_cluster)),

        Subcommand::Review(verb) => crate::commands::reviews::action(context, verb),

        Subcommand::Proposal(ProposalVerb::List(listing)) | Subcommand::Proposals(listing) => {
            Action::query(read::list(context, List::Proposals, listing))
        }
        Subcommand::Proposal(ProposalVerb::Show { id }) => {
            Action::query(proposals::show(context, id))
        }
        Subcommand::Proposal(ProposalVerb::Approve(args)) | Subcommand::Approve(args) => {
            Action::Change(Change::Approve(args))
        }
        Subcommand::Proposal(ProposalVerb::Decline { id }) | Subcommand::Decline { id } => {
            Action::command(async {
                let proposal = proposals::resolve(context, id).await?;
                Ok(Command::Decline { org: context.org().await?, proposal })
            })
        }
        Subcommand::Proposal(ProposalVerb::Withdraw { id }) | Subcommand::Withdraw { id } => {
            Action::command(async {
                let proposal = proposals::resolve(context, id).await?;
                Ok(Command::Withdraw { org: context.org().await?, proposal })
            })
        }

        Subcommand::Schedules(verb) => schedules::action(context, verb),

        Subcommand::Notify(args) => Action::Follow(Follow::Notices(args)),
        Subcommand::Watch(args) => Action::Follow(Follow::Changes(args)),
        Subcommand::Audit(verb) => audit::action(context, verb),
        Subcommand::Diff(args) => Action::query(diff::diff(context, args)),
        Subcommand::Denies(args) if args.follow => Action::Follow(Follow::Denies(args)),
        Subcommand::Denies(args) => Action::query(denies::list(context, args)),
        Subcommand::Usage(args) => Action::query(usage::usage(context, args)),
        Subcommand::Lint(Lint { what: None, all, built_in }) => {
            Action::query(lint::org(context, *all, *built_in))
        }
        Subcommand::Lint(Lint { what: Some(verb), all, .. }) => {
            Action::query(async { lint::file(verb, *all) })
        }
        Subcommand::Suggest(verb) => suggest::action(context, verb),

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
    }
}

/// Runs `explain`, whose `--if` flags contain other subcommands.
async fn explain(context: &Context<'_>, question: &Question) -> Result<CheckResult, CliError> {
    let resolved = match words::question(context, question).await {
        Ok(resolved) => resolved,
        Err(error) => return CheckResult::of_error(error),
    };

    let mut request = check::request(context, &resolved.question).await?;
    for command in assume(context, &question.given).await?.commands {
        request.given.push(encode_command(&command).map_err(CallError::Api)?);
    }
    check::explain(context, &resolved, request).await
}

/// Runs `test`, whose `--if` flags contain other subcommands.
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
            Some(Verb::Subcommand(Subcommand::Apply(args))) => {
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

//! Suggests an access group from recorded calls or from logs (AG-33), and says how to try it.

mod log;
mod usage;

use bailiwick_policy::access::Grant;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Tick;
use serde::Serialize;

use crate::args::{CallerArgs, Suggest};
use crate::context::Context;
use crate::exit::CliError;
use crate::grammar::to_words::{cell_words, quoted};
use crate::input::build;
use crate::output::render::Text;
use crate::write::action::{Action, Plan};

/// A group to create.
struct Derived {
    grants: Vec<Grant>,
    description: String,
    warnings: Vec<String>,
}

/// The command lines that follow a suggestion.
#[derive(Serialize)]
struct Steps {
    /// Creates the group.
    command: String,
    /// Tries it without changing anybody's access.
    trial_command: String,
}

pub(crate) fn action<'a>(context: &'a Context<'_>, args: &'a Suggest) -> Action<'a> {
    match args {
        Suggest { create: true, name: Some(name), .. } => Action::plan(create(context, args, name)),
        Suggest { log, .. } if log.is_empty() => Action::query(usage::show(context, args)),
        _ => Action::query(log::show(context, args)),
    }
}

async fn create(context: &Context<'_>, args: &Suggest, name: &str) -> Result<Plan, CliError> {
    let Derived { grants, description, warnings } = if args.log.is_empty() {
        usage::derive(context, args).await?
    } else {
        log::derive(context, args).await?
    };
    if grants.is_empty() {
        let message = "nothing to create: no call needs a grant that an access group can provide";
        return Err(CliError::Local(message.to_owned()));
    }

    let next_step = Steps::new(context, args, name, &grants).trial_command;
    let next_step = format!("to try it without changing anybody's access, run: {next_step}");
    let command = Command::CreateGroup {
        org: context.org().await?,
        name: build::value("--name", name)?,
        description: build::description(&description)?,
        grants,
    };
    Ok(Plan { warnings, next_step: Some(next_step), ..vec![command].into() })
}

/// The start of the period. A duration counts from now even in a scheduled change, because the group
/// is derived now.
async fn since(context: &Context<'_>, args: &Suggest) -> Result<Option<Tick>, CliError> {
    let Some(since) = &args.since else { return Ok(None) };

    let since = since.in_utc(context.now().await?);
    since.map(Some).map_err(|cause| CliError::Usage(format!("--since: {cause}")))
}

impl Steps {
    fn new(context: &Context<'_>, args: &Suggest, name: &str, grants: &[Grant]) -> Self {
        let program = format!("bailiwick {}", context.common.target_flags());
        let cells = grants.iter().flat_map(cell_words);
        let arguments = quoted([name.to_owned()].into_iter().chain(cells));

        Self {
            command: format!("{program}access-group create {arguments}"),
            trial_command: format!("{program}{}", quoted(trial_words(&args.callers, name))),
        }
    }

    fn render(&self, text: &mut Text) {
        text.line("");
        text.line("to create the access group, add --name NAME --create, or run:");
        text.line(format!("  {}", self.command));
        text.line("then try it without changing anybody's access:");
        text.line(format!("  {}", self.trial_command));
    }
}

/// Starts a trial at the selected stores. An application has no trials, so its change is previewed.
fn trial_words(callers: &CallerArgs, name: &str) -> Vec<String> {
    let CallerArgs { stores, selector, group, applications } = callers;
    let owned = |words: &[&str]| Vec::from_iter(words.iter().map(|word| (*word).to_owned()));

    let mut chosen = Vec::from_iter(stores.iter().map(ToString::to_string));
    if chosen.is_empty() {
        chosen.extend(group.iter().flat_map(|group| owned(&["--from-group", group])));
        chosen.extend(selector.iter().flat_map(|it| owned(&["--where", it.as_str()])));
    }

    match (chosen.is_empty(), applications.first()) {
        (true, Some(id)) => {
            return owned(&["application", "edit", id.as_str(), "--group", name, "--dry-run"]);
        }
        (true, None) => chosen.push("STORE...".to_owned()),
        (false, _) => {}
    }
    [owned(&["store", "allocate", "--group", name, "--observe"]), chosen].concat()
}

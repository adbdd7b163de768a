//! Arranges the commands for help, completion and the reference: with the flags that apply to each,
//! and grouped by task.

use std::ffi::OsString;

use clap::{Arg, Args, Command, CommandFactory};

use crate::args::{Cli, Common, Mode};

/// The output of `bailiwick -h`, which fits a terminal of 80 × 24 characters.
const SHORT_HELP: &str = "\
{about}

{usage-heading} {usage}

Everyday commands:
  login       Sign in with an invitation code or by single sign-on
  check       Check whether a person, till or application has access
  explain     Explain why a request is permitted or denied
  who-can     List who has a given access
  store       Manage stores, their hours and their access groups
  user        Manage users
  user-group  Manage user groups and their members
  rule        Manage rules, such as a refund limit
  import      Import stores, users and more from a file
  proposal    List, approve and decline proposed changes
  audit       Search and export the audit log
  undo        Undo a change

Add --dry-run to a change to see what it would do.
Run `bailiwick` without a command to open the console.
Run `bailiwick --help` for all commands and options.
";

const COMMON_FLAGS: &str =
    "Common flags (--org, --json, --reason, --yes and more): see `bailiwick --help`";

/// The headings, each with its commands in the order in which they are listed.
const GROUPS: [(&str, &str); 9] = [
    ("Access query", "check explain who-can what-can"),
    ("Organisation and store", "org zone concept store till"),
    ("User access", "user user-group rule permission-set access-control"),
    ("Till and application access", "access-group endpoint application role"),
    ("Authentication", "login logout profile whoami credential directory"),
    ("Change control", "proposal schedule undo review audit"),
    ("Whole policy", "policy import export"),
    ("Cluster", "cluster follower"),
    ("Other", "tour setup"),
];

/// The commands that change no policy, by their name at any depth.
const QUERIES: &str = "calls check compare completions denies diff explain export jobs lint list login \
    logout man modules notify privileges profile report scopes show status stores test tour undone \
    usage verify watch what-can who-can whoami zones";

/// The changes that cannot be proposed or scheduled, by their path.
const IMMEDIATE: &str = "audit/retention cluster credential/create/audit \
    credential/create/backup credential/create/metrics credential/create/operator \
    credential/revoke follower/revoke org/create proposal";

/// The other changes that cannot be scheduled.
const UNSCHEDULABLE: &str = "access-group/break-glass access-group/end-break-glass \
    application/rotate-key credential/create directory/create directory/rotate-key \
    follower/create follower/enrol follower/rotate-key review schedule/cancel undo user/erase \
    user/invite user/readmit";

const ALL_FLAGS: &[&str] = &["dry_run", "propose", "propose_for", "when"];
const DEFERRING_FLAGS: &[&str] = &["propose", "propose_for", "when"];

/// The definition in which each command shows only the flags of a change that it accepts.
pub fn presented() -> Command {
    let mut program = Cli::command().mut_subcommands(hide_flags_of_queries);
    let restricted = [
        ("cluster/backup policy/matrix", ALL_FLAGS),
        (IMMEDIATE, DEFERRING_FLAGS),
        (UNSCHEDULABLE, &["when"]),
    ];
    for (paths, flags) in restricted {
        for path in paths.split(' ') {
            program = edit(program, path, &|command| hide_flags(command, flags));
        }
    }
    program
}

/// Adds the headings to [`presented`]. Only the top level has a short help.
pub(crate) fn for_args(program: Command, args: &[OsString]) -> Command {
    let program = program.mut_subcommands(summarise_common_flags);
    let grouped = group(program.override_usage("bailiwick [OPTIONS] [COMMAND]"));
    if args.iter().any(|arg| arg == "-h") { grouped.help_template(SHORT_HELP) } else { grouped }
}

/// Replaces the common flags with one line, in the help of a command and of those below it.
fn summarise_common_flags(command: Command) -> Command {
    let common = Common::augment_args(Command::new(""));
    let is_own = |flag: &Arg| command.get_arguments().any(|own| own.get_id() == flag.get_id());
    let inherited = Vec::from_iter(common.get_arguments().filter(|flag| !is_own(flag)).cloned());

    mention_common_flags(command.args(inherited.into_iter().map(|flag| flag.hide(true))))
}

fn mention_common_flags(command: Command) -> Command {
    let text = match command.get_after_help() {
        Some(examples) => format!("{COMMON_FLAGS}\n\n{examples}"),
        None => COMMON_FLAGS.to_owned(),
    };
    command.after_help(text).mut_subcommands(mention_common_flags)
}

/// Changes the command at a path such as `user/erase`.
fn edit(command: Command, path: &str, change: &dyn Fn(Command) -> Command) -> Command {
    let (name, rest) = path.split_once('/').unwrap_or((path, ""));
    command.mut_subcommands(|child| match rest {
        _ if child.get_name() != name => child,
        "" => change(child),
        _ => edit(child, rest, change),
    })
}

fn hide_flags_of_queries(command: Command) -> Command {
    if QUERIES.split(' ').any(|name| name == command.get_name()) {
        hide_flags(command, ALL_FLAGS)
    } else {
        command.mut_subcommands(hide_flags_of_queries)
    }
}

/// A command's own copy of a common flag replaces the inherited one, also below it.
fn hide_flags(command: Command, ids: &[&str]) -> Command {
    let mode = Mode::augment_args(Command::new(""));
    let flags = mode.get_arguments().filter(|flag| ids.contains(&flag.get_id().as_str()));
    command.args(flags.map(|flag| flag.clone().hide(true)))
}

/// clap has one heading for all subcommands, so each group is rendered as a command of its own.
fn group(command: Command) -> Command {
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    let style = *command.get_styles().get_header();
    for (heading, names) in GROUPS {
        let members = names.split(' ').filter_map(|name| {
            let member = command.find_subcommand(name)?;
            Some(Command::new(name).about(member.get_about()?.clone()))
        });
        let mut list = Command::new("")
            .subcommands(members)
            .disable_help_subcommand(true)
            .max_term_width(110)
            .help_template("{subcommands}");
        if list.has_subcommands() {
            let list = list.render_help();
            template += &format!("{style}{heading} commands:{style:#}\n{}\n", list.ansi());
        }
    }
    command.help_template(template + "{all-args}{after-help}").mut_subcommands(|c| c.hide(true))
}

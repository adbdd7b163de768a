//! Arranges the commands for `--help`: grouped by task, and with only changes under `preview`,
//! `propose` and `schedule`.

use std::ffi::OsString;

use clap::{Command, CommandFactory};

use crate::args::Cli;

/// The commands that take another command as their argument.
pub(crate) const WRAPPERS: [&str; 3] = ["preview", "propose", "schedule"];

/// The output of `bailiwick -h`, which fits a terminal of 80 × 24 characters.
const SHORT_HELP: &str = "\
{about}

{usage-heading} {usage}

Everyday commands:
  login     Sign in with an invitation code or by single sign-on
  check     Check whether a person, till or application has access
  explain   Explain why a request is permitted or denied
  who-can   List who has a given access
  store     Manage stores
  allocate  Allocate an access group to stores
  user      Manage users
  rule      Manage rules, such as a refund limit
  import    Import stores, users and more from a file
  preview   Show what a command would change, without applying it
  proposal  List, approve and decline proposed changes
  audit     Search and export the audit log
  undo      Undo a change

Run `bailiwick` without a command to open the console.
Run `bailiwick --help` for all commands and options.
";

/// The headings, each with its commands in the order in which they are listed.
const GROUPS: [(&str, &str); 12] = [
    ("Schedule", "list show cancel"),
    ("Access query", "check explain who-can what-can compare matrix"),
    ("Organisation and store", "org zone concept store till hours suspend resume"),
    ("Till access", "access-group allocate default break-glass resource endpoint suggest"),
    (
        "User access",
        "user user-group rule permission-set module access-control scope entity exclusion",
    ),
    ("Application", "application role endpoint-privilege"),
    ("Authentication", "login logout whoami credential issuer directory"),
    ("Change control", "preview schedule undo propose proposal"),
    ("File", "import jobs export apply test lint"),
    ("Audit", "audit diff review denies usage watch notify"),
    ("Cluster", "cluster follower catalogue"),
    ("Other", "tour completions man"),
];

/// The queries and the sign-in commands, by their name at any depth.
const QUERIES: &str = "check compare denies diff explain export jobs lint list login logout matrix \
    modules notify privileges report scopes show status stores test usage \
    verify watch what-can who-can whoami zones";

/// The changes that cannot be proposed or scheduled, by their path.
const IMMEDIATE: &str = "audit catalogue cluster credential/create/audit \
    credential/create/backup credential/create/metrics credential/create/operator \
    credential/revoke follower/revoke org/create proposal";

/// The other changes that cannot be scheduled.
const UNSCHEDULABLE: &str = "application/rotate-key break-glass credential/create \
    directory/create directory/rotate-key follower/create follower/enrol follower/rotate-key \
    review undo user/erase user/invite";

/// The definition in which the wrappers show only the changes that they accept.
pub(crate) fn filtered() -> Command {
    let refused: [&[&str]; 3] = [&["cluster/backup"], &[IMMEDIATE], &[IMMEDIATE, UNSCHEDULABLE]];
    WRAPPERS.into_iter().zip(refused).fold(Cli::command(), |program, (name, refused)| {
        program.mut_subcommand(name, |wrapper| {
            let wrapper = wrapper.mut_subcommands(|child| match child.get_name() {
                "list" | "show" => child,
                // Its only change always fails.
                "endpoint-privilege" => child.hide(true),
                _ => hide_queries(child),
            });
            refused.iter().flat_map(|paths| paths.split(' ')).fold(wrapper, hide)
        })
    })
}

fn hide(command: Command, path: &str) -> Command {
    match path.split_once('/') {
        Some((name, rest)) => command.mut_subcommand(name, |child| hide(child, rest)),
        None => command.mut_subcommand(path, |child| child.hide(true)),
    }
}

/// Like [`filtered`], with headings in the long lists of commands.
pub(crate) fn grouped() -> Command {
    let program = WRAPPERS.into_iter().fold(filtered(), |program, name| {
        let usage = format!("bailiwick {name} [OPTIONS] <COMMAND>");
        program.mut_subcommand(name, |wrapper| group(wrapper.override_usage(usage)))
    });
    group(program.override_usage("bailiwick [OPTIONS] [COMMAND]"))
}

/// The definition whose help a command line asks for. Only the top level has a short form.
pub(crate) fn for_args(args: &[OsString]) -> Command {
    if args.iter().any(|arg| arg == "-h") { grouped().help_template(SHORT_HELP) } else { grouped() }
}

fn hide_queries(command: Command) -> Command {
    if QUERIES.split(' ').any(|name| name == command.get_name()) {
        command.hide(true)
    } else {
        command.mut_subcommands(hide_queries)
    }
}

/// clap has one heading for all subcommands, so each group is rendered as a command of its own.
fn group(command: Command) -> Command {
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    let style = *command.get_styles().get_header();
    for (heading, names) in GROUPS {
        let members = names.split(' ').filter_map(|name| {
            let member = command.find_subcommand(name).filter(|member| !member.is_hide_set())?;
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

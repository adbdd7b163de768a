//! Tests of the `--help` text, its examples, and the aliases of renamed flags.

use clap::{Command, CommandFactory};

use crate::args::{Cli, Verb};
use crate::context::Context;
use crate::exit::Exit;
use crate::grammar::help;
use crate::run::start::wrong_for_json;
use crate::run::{self, dispatch};
use crate::testing::Fake;
use crate::write::action::{Action, Change};

/// The commands that the help of a command lists.
fn listed(path: &str) -> Vec<String> {
    let help = Cli::from_words(&shell(&format!("{path} --help"))).expect_err("help").to_string();
    let (commands, _) = help.split_once("\nOptions:").expect("options");
    let names = commands.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

#[test]
fn the_help_of_the_top_level() {
    let help = help::for_args(help::presented(), &[]).term_width(100).render_help().to_string();
    // Descriptions are wrapped to the terminal in which the test runs, so their lines are joined.
    let lines = help.lines().map(|line| match line.strip_prefix("       ") {
        Some(continued) => format!(" {}", continued.trim()),
        None => format!("\n{line}"),
    });
    insta::assert_snapshot!("help", lines.collect::<String>().trim());
}

#[test]
fn the_short_help_fits_one_screen_and_names_existing_commands() {
    let help_for = |line: &str| Cli::from_words(&shell(line)).expect_err("help").to_string();
    let short = help_for("-h");
    assert!(short.lines().count() < 24 && short.lines().all(|line| line.len() <= 80), "{short}");

    let all = listed("");
    for name in short.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()) {
        assert!(all.iter().any(|command| command == name), "{name}");
    }
    assert!(help_for("proposal -h").contains("Withdraw your own proposal"));
}

#[test]
fn the_help_of_a_subcommand_has_one_line_about_the_common_flags() {
    let help = parse("cluster status -h").expect_err("help").to_string();
    assert!(help.contains("--hashes") && !help.contains("--token-file"), "{help}");
    assert_eq!(help.matches("Common flags").count(), 1, "{help}");
    assert!(help.lines().count() <= 24, "{help}");

    let parsed = parse("cluster status --json --org acme").expect("the flags still work");
    assert!(parsed.common.json);
}

#[test]
fn every_command_is_in_one_group() {
    let program = help::presented();
    let mut visible = Vec::from_iter(program.get_subcommands().map(Command::get_name));
    let mut listed = listed("");
    visible.sort_unstable();
    listed.sort_unstable();

    assert_eq!(listed, visible);
    assert!(listed.len() <= 36, "{}", listed.len());
}

/// Whether a subcommand can be previewed, proposed and scheduled.
fn accepted_flags(fake: &Fake, cli: &Cli) -> [bool; 3] {
    let subcommand = match cli.verb.clone() {
        Some(Verb::Subcommand(subcommand)) => subcommand,
        _ => return [false; 3],
    };
    let context = Context {
        api: fake,
        common: &cli.common,
        org: None,
        read_only: true,
        terminal: None,
        proposing: None,
        scheduling: None,
    };

    let action = dispatch::action(&context, &subcommand);
    let changes = !matches!(
        action,
        Action::Query(_) | Action::Download(_) | Action::Follow(_) | Action::Login
    );
    let can_wait = changes && run::can_be_proposed(&subcommand);
    let has_secret = matches!(action, Action::Change(Change::Secret(_) | Change::Enrol(_)));
    [changes, can_wait, can_wait && !has_secret]
}

#[test]
fn a_command_shows_the_flags_of_a_change_if_one_of_its_examples_accepts_them() {
    let fake = Fake::empty();
    let mut wrong = Vec::new();
    for (path, command) in leaves() {
        let mut accepted = [false; 3];
        for cli in examples(&command).iter().map(|line| parse(line).expect("an example")) {
            let flags = accepted_flags(&fake, &cli);
            accepted = [0, 1, 2].map(|at| accepted[at] || flags[at]);
        }
        match path.split(' ').collect::<Vec<_>>()[..] {
            // With `--without-key`, it creates no secret.
            ["application", "create"] => accepted[2] = true,
            ["schedule", "cancel"] => accepted[2] = false,
            // These are rejected only once the command is built.
            ["role", "endpoint-privilege", "create"] => continue,
            ["cluster", "catalogue", _]
            | ["org", "create"]
            | ["credential" | "follower", "revoke"]
            | ["credential", "create", "audit" | "backup" | "metrics" | "operator"] => {
                accepted[1..].fill(false);
            }
            ["review" | "undo", ..]
            | ["access-group", "break-glass" | "end-break-glass"]
            | ["user", "erase" | "readmit"]
            | ["credential", "create", ..] => accepted[2] = false,
            _ => {}
        }

        let is_shown = |flag| {
            command.get_arguments().any(|it| it.get_long() == Some(flag) && !it.is_hide_set())
        };
        if ["dry-run", "propose", "when"].map(is_shown) != accepted {
            wrong.push(path);
        }
    }
    assert!(wrong.is_empty(), "wrongly shown or hidden: {wrong:?}");
}

#[test]
fn words_are_consistent() {
    Cli::command().debug_assert();
    help::presented().debug_assert();
}

#[test]
fn the_aliases_of_flags_work_but_are_not_in_the_help() {
    for (command, name, alias, value) in [
        ("application create erp", "--key-ttl", "--key-lasts", "90d"),
        ("application rotate-key erp", "--key-ttl", "--key-lasts", "90d"),
        ("application rotate-key erp", "--key-no-expiry", "--key-for-ever", ""),
        ("user invite bob", "--ttl", "--lasts", "3d"),
        ("credential create owner laptop --user ada", "--ttl", "--lasts", "3d"),
        ("login bw_1", "--ttl", "--lasts", "3d"),
    ] {
        let verb = |flags: &str| parse(&format!("{command} {flags}")).expect("valid").verb;
        let expected = verb(&format!("{name} {value}"));
        assert_eq!(verb(&format!("{alias} {value}")), expected, "{alias}");
        assert_ne!(verb(""), expected, "{name} has no effect");
        let help = parse(&format!("{command} --help")).expect_err("help").to_string();
        assert!(help.contains(name) && !help.contains(alias), "{help}");
    }
    let conflict = parse("application rotate-key erp --key-lasts 9d --key-no-expiry");
    assert_eq!(conflict.expect_err("rejected").kind(), clap::error::ErrorKind::ArgumentConflict);
}

#[test]
fn login_takes_either_a_code_or_the_flags_of_single_sign_on() {
    for (arguments, is_valid) in [
        ("bw_1 --lasts 8h", true),
        ("--sso", true),
        ("--sso --device-code --as work", true),
        ("", false),
        ("--device-code", false),
        ("bw_1 --sso", false),
        ("--sso --lasts 8h", false),
        ("--sso --device-code --browser", false),
    ] {
        let words = shell(&format!("bailiwick login {arguments}"));
        assert_eq!(<Cli as clap::Parser>::try_parse_from(words).is_ok(), is_valid, "{arguments}");
    }
}

/// Parses the arguments that follow `bailiwick`.
pub(super) fn parse(line: &str) -> Result<Cli, clap::Error> {
    Cli::from_words(&shell(line))
}

/// The commands that can be run, each with its path, such as `zone create`.
pub(super) fn leaves() -> Vec<(String, Command)> {
    let mut program = help::presented().disable_help_subcommand(true);
    program.build();

    let mut found = Vec::new();
    let mut pending = vec![(String::new(), &program)];
    while let Some((path, command)) = pending.pop() {
        let children =
            command.get_subcommands().map(|it| (format!("{path} {}", it.get_name()), it));
        pending.extend(children);
        if !path.is_empty() && !command.is_subcommand_required_set() {
            found.push((path.trim().to_owned(), command.clone()));
        }
    }
    assert!(found.len() > 120, "{}", found.len());
    found
}

/// The arguments of each example in a command's help.
pub(super) fn examples(command: &Command) -> Vec<String> {
    let notes = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let lines = notes.lines().filter_map(|line| line.trim().strip_prefix("bailiwick "));
    lines.map(|line| line.split(" > ").next().unwrap_or(line).to_owned()).collect()
}

#[test]
fn every_subcommand_has_an_example_that_is_its_own() {
    for (path, command) in leaves() {
        // Zones and concepts share their words, and their examples name zones.
        let shared = path.replacen("concept", "zone", 1);
        let examples = examples(&command).join("\n");
        assert!(examples.contains(&path) || examples.contains(&shared), "{path}: {examples}");
    }
}

#[test]
fn a_wrong_command_line_is_reported_as_json_where_json_is_asked_for() {
    let reported = |line: &str| {
        let words = shell(line);
        let error = <Cli as clap::Parser>::try_parse_from(&words)
            .expect_err("wrong, or a question for help");
        wrong_for_json(&error, words.iter().map(Into::into))
    };
    let wrong = reported("bailiwick --json frobnicate").expect("an error");
    assert_eq!((wrong.exit(), wrong.code()), (Exit::Usage, "usage"));
    assert!(wrong.to_string().contains("frobnicate"), "{wrong}");
    assert!(reported("bailiwick --json org").is_some());
    for other in
        ["bailiwick frobnicate", "bailiwick frobnicate -- --json", "bailiwick --json --help"]
    {
        assert!(reported(other).is_none(), "{other}");
    }
}

/// Words as a shell would split them, with single quotes.
pub fn shell(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted, mut any) = (Vec::new(), String::new(), false, false);
    for c in line.chars() {
        match c {
            '\'' => {
                quoted = !quoted;
                any = true;
            }
            ' ' if !quoted => {
                if any {
                    words.push(std::mem::take(&mut word));
                }
                any = false;
            }
            c => {
                word.push(c);
                any = true;
            }
        }
    }
    if any {
        words.push(word);
    }
    words
}

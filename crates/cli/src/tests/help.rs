//! Tests of the `--help` text, its examples, and the aliases of renamed flags.

use clap::{Command, CommandFactory, FromArgMatches};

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
    let help = help::grouped().term_width(100).render_help().to_string();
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
fn every_command_is_in_one_group() {
    let program = help::filtered();
    for path in ["", "preview", "propose", "schedule"] {
        let children = program.find_subcommand(path).unwrap_or(&program).get_subcommands();
        let mut visible: Vec<_> =
            children.filter(|child| !child.is_hide_set()).map(Command::get_name).collect();
        let mut listed = listed(path);
        visible.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, visible, "bailiwick {path}");
    }
    assert_eq!(listed("schedule")[..3], ["list", "show", "cancel"]);
    assert_eq!(listed("propose store"), ["create", "remove", "edit", "help"]);
}

#[test]
fn wrappers_list_a_command_if_they_accept_one_of_its_examples() {
    let (program, fake, mut found) = (help::filtered(), Fake::empty(), Vec::new());
    leaves(program.find_subcommand("preview").expect("a command"), "", &mut found);
    assert!(found.len() > 120, "{}", found.len());
    let (mut parser, mut wrong) = (Cli::command(), Vec::new());
    for (path, examples) in found {
        let mut accepted = [false; 3];
        for line in examples.lines().map(str::trim).filter(|line| line.starts_with("bailiwick ")) {
            let words = shell(line.split(" > ").next().unwrap_or(line));
            let matches = parser.try_get_matches_from_mut(words).expect("an example");
            let cli = Cli::from_arg_matches(&matches).expect("an example");
            let subcommand = match cli.verb {
                Some(Verb::Subcommand(subcommand)) => subcommand,
                Some(Verb::Preview { subcommand }) => *subcommand,
                _ => continue,
            };
            let context = Context {
                api: &fake,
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
            accepted[0] |= changes;
            accepted[1] |= can_wait;
            accepted[2] |=
                can_wait && !matches!(action, Action::Change(Change::Secret(_) | Change::Enrol(_)));
        }
        match path.split_whitespace().collect::<Vec<_>>()[..] {
            // With `--without-key`, it creates no secret.
            ["application", "register"] => accepted[2] = true,
            // These are rejected only once the command is built.
            ["endpoint-privilege", _] => accepted.fill(false),
            ["catalogue", _]
            | ["org", "create"]
            | ["credential" | "follower", "revoke"]
            | ["credential", "create", "audit" | "backup" | "metrics" | "operator"] => {
                accepted[1..].fill(false);
            }
            ["break-glass" | "review" | "undo", ..]
            | ["user", "erase"]
            | ["credential", "create", ..] => accepted[2] = false,
            _ => {}
        }
        for (wrapper, accepts) in help::WRAPPERS.into_iter().zip(accepted) {
            let path = format!("{wrapper}{path}");
            let shown = path.split(' ').try_fold(&program, |command, name| {
                command.find_subcommand(name).filter(|child| !child.is_hide_set())
            });
            if shown.is_some() != accepts {
                wrong.push(path);
            }
        }
    }
    assert!(wrong.is_empty(), "wrongly shown or hidden: {wrong:?}");
}

#[test]
fn words_are_consistent() {
    Cli::command().debug_assert();
}

#[test]
fn released_flag_names_are_hidden_aliases() {
    let parse = |line: &str| <Cli as clap::Parser>::try_parse_from(shell(line));
    for (command, name, alias, value) in [
        ("application register erp", "--key-ttl", "--key-lasts", "90d"),
        ("application rotate-key erp", "--key-ttl", "--key-lasts", "90d"),
        ("application rotate-key erp", "--key-no-expiry", "--key-for-ever", ""),
        ("user invite bob", "--ttl", "--lasts", "3d"),
        ("credential create owner laptop --user ada", "--ttl", "--lasts", "3d"),
        ("login bw_1", "--ttl", "--lasts", "3d"),
    ] {
        let verb =
            |flags: &str| parse(&format!("bailiwick {command} {flags}")).expect("valid").verb;
        let expected = verb(&format!("{name} {value}"));
        assert_eq!(verb(&format!("{alias} {value}")), expected, "{alias}");
        assert_ne!(verb(""), expected, "{name} has no effect");
        let help = parse(&format!("bailiwick {command} --help")).expect_err("help").to_string();
        assert!(help.contains(name) && !help.contains(alias), "{help}");
    }
    let conflict = parse("bailiwick application rotate-key erp --key-lasts 9d --key-no-expiry");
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

/// Collects the path, such as `zone create`, and the examples of each leaf command.
fn leaves(command: &Command, path: &str, found: &mut Vec<(String, String)>) {
    let mut below = command.get_subcommands().peekable();
    if below.peek().is_none() {
        let after = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        found.push((path.to_owned(), after));
    }
    let is_alias =
        |sub: &&Command| sub.get_about().is_some_and(|it| it.to_string().starts_with("Alias of"));
    for sub in below.filter(|sub| !is_alias(sub)) {
        leaves(sub, &format!("{path} {}", sub.get_name()), found);
    }
}

#[test]
fn every_subcommand_has_an_example_that_is_its_own() {
    let mut found = Vec::new();
    leaves(&Cli::command(), "bailiwick", &mut found);
    assert!(found.len() > 120, "{}", found.len());
    for (path, after) in &found {
        let words = path.strip_prefix("bailiwick ").unwrap_or_default();
        let words = words
            .strip_prefix("preview ")
            .or_else(|| words.strip_prefix("propose "))
            .or_else(|| words.strip_prefix("schedule "))
            .unwrap_or(words);
        // Zones and concepts share their words, and their examples name zones.
        let shared = words.replacen("concept", "zone", 1);
        assert!(after.contains(words) || after.contains(&shared), "{path}: {after}");
    }
}

#[test]
fn every_example_is_words_that_parse() {
    let mut found = Vec::new();
    leaves(&Cli::command(), "bailiwick", &mut found);
    // `preview`, `propose` and `schedule` repeat the other subcommands and their examples.
    let mut seen = std::collections::BTreeSet::new();
    for (path, after) in found.iter().filter(|(_, after)| seen.insert(after.clone())) {
        for line in after.lines().map(str::trim).filter(|line| line.starts_with("bailiwick ")) {
            let line = line.split(" > ").next().unwrap_or(line);
            let parsed = <Cli as clap::Parser>::try_parse_from(shell(line));
            assert!(
                parsed.is_ok(),
                "{path}: {line}: {}",
                parsed.err().map(|e| e.to_string()).unwrap_or_default()
            );
        }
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

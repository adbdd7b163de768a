//! The subcommands, flags and environment variables of both programs.
//!
//! A release is recorded from its `--help`. Today's programs are read from their clap definitions,
//! because a short help omits the common flags and the aliases.

use std::collections::BTreeSet;
use std::path::Path;

use clap::Command;
use serde_json::{Value, json};

use super::sandbox::output;
use super::{Release, Sandbox, Step, Transcript};

const OPTIONS: &str = "options.txt";

/// Records every subcommand of the sandbox's programs.
pub async fn record(sandbox: &Sandbox) -> Transcript {
    let programs = &sandbox.programs;
    let mut steps = Vec::new();
    for (name, program) in [("bailiwick", &programs.cli), ("bailiwick-node", &programs.node)] {
        let mut commands: Vec<(Vec<String>, BTreeSet<String>)> = Vec::new();
        let mut pending = vec![Vec::new()];
        while let Some(path) = pending.pop() {
            let facts = parse_help(&help(sandbox, program, &path).await);
            let names = facts.iter().rev().filter_map(|fact| fact.strip_prefix("command "));
            pending.extend(names.map(|name| [&path[..], &[name.to_owned()]].concat()));
            commands.push((path, facts));
        }
        // Flags that every subcommand has are recorded once.
        let global = commands.iter().map(|(_, facts)| facts.clone()).reduce(|a, b| &a & &b);
        let global = global.unwrap_or_default();
        for (path, facts) in commands {
            let mut result = json!({"has": &facts - &global});
            if path.is_empty() {
                result["global"] = json!(global);
            }
            let input = [vec![name.to_owned()], path].concat().join(" ");
            steps.push(Step { input, result, ..Step::default() });
        }
    }
    Transcript { name: OPTIONS.to_owned(), steps }
}

/// Looks up the release's subcommands in the definitions of today's programs.
pub fn observe(release: &Release, mut cli: Command, mut node: Command) -> Transcript {
    cli.build();
    node.build();
    let mut transcript = release.transcript(OPTIONS);
    for step in &mut transcript.steps {
        let mut words = step.input.split(' ');
        let root = if words.next() == Some("bailiwick") { &cli } else { &node };
        step.result = match words.try_fold(root, |command, word| command.find_subcommand(word)) {
            Some(command) => {
                json!({"has": describe(command, false), "global": describe(command, true)})
            }
            None => Value::from("no such subcommand"),
        };
    }
    transcript
}

async fn help(sandbox: &Sandbox, program: &Path, path: &[String]) -> String {
    // At the top level, `-h` may list only the everyday commands.
    let flag = if path.is_empty() { "--help" } else { "-h" };
    let output = output(sandbox.command(program).args(path).arg(flag)).await;
    assert!(output.status.success(), "`{} {flag}` failed", path.join(" "));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Lists what a help text says about a command, in the words of [`describe`].
fn parse_help(help: &str) -> BTreeSet<String> {
    // An entry is indented by two or six spaces, and the continuation of its text by more.
    let mut entries: Vec<(&str, String)> = Vec::new();
    let mut section = "";
    for line in help.lines().filter(|line| !line.is_empty()) {
        match (line.len() - line.trim_start().len(), entries.last_mut()) {
            (0, _) => section = line,
            _ if section.starts_with("Example") || section.starts_with("Usage") => {}
            (7.., Some((_, entry))) => *entry = format!("{entry}  {}", line.trim()),
            _ => entries.push((section, line.trim().to_owned())),
        }
    }
    let mut facts = BTreeSet::new();
    let mut positionals = 0;
    for (section, entry) in entries {
        let (head, text) = entry.split_once("  ").unwrap_or((&entry, ""));
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let note = |label: &str| {
            let rest = text.split_once(&format!("[{label}: ")).map_or("", |(_, rest)| rest);
            let list = rest.split([']', '=']).next().unwrap_or_default();
            list.split(", ").filter(|item| !item.is_empty()).map(str::to_owned).collect::<Vec<_>>()
        };
        let names: Vec<String> = if section.to_lowercase().ends_with("commands:") {
            if head != "help" {
                facts.insert(format!("command {head}"));
                let aliases = [note("alias"), note("aliases")].concat();
                facts.extend(aliases.iter().map(|alias| format!("command {alias}")));
            }
            continue;
        } else if head.starts_with('-') && !head.starts_with("- ") {
            let value = if head.contains('<') { " VALUE" } else { "" };
            let flags = head.split([' ', ',', '[', '.']).filter(|word| word.starts_with('-'));
            flags.map(|flag| format!("{flag}{value}")).collect()
        } else if head.starts_with(['<', '[']) {
            positionals += 1;
            vec![format!("argument {positionals}")]
        } else {
            continue;
        };
        for name in names {
            facts.extend(note("env").iter().map(|variable| format!("{name} from {variable}")));
            facts.extend(note("possible values").iter().map(|value| format!("{name} = {value}")));
            facts.insert(name);
        }
    }
    facts
}

/// Lists what a command accepts, including hidden names and aliases.
fn describe(command: &Command, only_global: bool) -> BTreeSet<String> {
    let mut facts = BTreeSet::new();
    for subcommand in command.get_subcommands().filter(|_| !only_global) {
        let names = subcommand.get_all_aliases().chain([subcommand.get_name()]);
        facts.extend(names.map(|name| format!("command {name}")));
    }
    for arg in command.get_arguments() {
        // clap gives each subcommand its own `--help`.
        if only_global && !arg.is_global_set() && arg.get_id() != "help" {
            continue;
        }
        let value = if arg.get_action().takes_values() { " VALUE" } else { "" };
        let longs = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
        let shorts = arg.get_all_short_aliases().unwrap_or_default();
        let names = longs
            .map(|long| format!("--{long}{value}"))
            .chain(shorts.into_iter().chain(arg.get_short()).map(|c| format!("-{c}{value}")))
            .chain(arg.get_index().map(|index| format!("argument {index}")));
        for name in names {
            facts.extend(arg.get_env().map(|env| format!("{name} from {}", env.display())));
            for possible in arg.get_possible_values() {
                facts.extend(possible.get_name_and_aliases().map(|v| format!("{name} = {v}")));
            }
            facts.insert(name);
        }
    }
    facts
}

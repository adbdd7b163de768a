//! Generates `commands.md` from the definitions behind `--help`.

use std::collections::BTreeSet;

use clap::{Arg, Command, CommandFactory};

use super::page::Page;

#[test]
fn commands_match_the_help() {
    let mut text = String::new();
    for (name, mut command) in [
        ("bailiwick", bailiwick_cli::presented()),
        ("bailiwick-node", bailiwick_node::cli::Cli::command()),
    ] {
        command.build();
        describe_command(&command, name, &BTreeSet::new(), &mut text);
    }
    assert!(text.contains("bailiwick store allocate") && text.contains("bailiwick-node serve"));
    Page::read("commands.md").assert_blocks(&[("commands", text)]);
}

/// Appends a command and its subcommands. A global option is listed only where it is declared.
fn describe_command(command: &Command, path: &str, inherited: &BTreeSet<&str>, text: &mut String) {
    let is_subcommand = path.contains(' ');
    *text += &format!("{} {path}\n\n", if is_subcommand { "###" } else { "##" });
    if let Some(about) = command.get_long_about().or(command.get_about()) {
        *text += &format!("{about}\n\n");
    }
    let aliases: Vec<String> = command.get_all_aliases().map(|name| format!("`{name}`")).collect();
    if !aliases.is_empty() {
        *text += &format!("Alias: {}\n\n", aliases.join(", "));
    }
    if !is_subcommand || !command.has_subcommands() {
        let usage = command.clone().bin_name(path).render_usage().to_string();
        let lines: Vec<&str> = usage.trim_start_matches("Usage: ").lines().map(str::trim).collect();
        *text += &format!("```\n{}\n```\n\n", lines.join("\n"));
    }

    let mut inherited = inherited.clone();
    let mut options = String::new();
    for option in command.get_arguments() {
        let id = option.get_id().as_str();
        if option.is_hide_set() || id == "help" || inherited.contains(id) {
            continue;
        }
        options += &describe_option(option);
        if option.is_global_set() {
            inherited.insert(id);
        }
    }
    if !options.is_empty() {
        *text += &format!("{options}\n");
    }
    if let Some(examples) = command.get_after_long_help().or(command.get_after_help()) {
        *text += &format!("```\n{}\n```\n\n", examples.to_string().trim());
    }

    for child in command.get_subcommands() {
        if child.get_name() != "help" && !child.is_hide_set() {
            describe_command(child, &format!("{path} {}", child.get_name()), &inherited, text);
        }
    }
}

fn describe_option(option: &Arg) -> String {
    let help = option.get_long_help().or(option.get_help()).map(ToString::to_string);
    let help = help.unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
    let short = option.get_short().map(|short| format!("`-{short}`, ")).unwrap_or_default();
    let mut line = format!("- {short}`{}`: {help}", option.to_string().replace("...", ""));

    let mut note = |label: &str, values: Vec<String>| {
        if !values.is_empty() {
            line += &format!(" [{label}: `{}`]", values.join("`, `"));
        }
    };
    if option.get_action().takes_values() {
        let values = option.get_possible_values();
        let visible = values.iter().filter(|value| !value.is_hide_set());
        note("values", visible.map(|value| value.get_name().to_owned()).collect());
        let defaults = option.get_default_values().iter();
        note("default", defaults.map(|value| value.display().to_string()).collect());
    }
    note("env", option.get_env().iter().map(|name| name.display().to_string()).collect());
    let aliases = option.get_all_aliases().unwrap_or_default();
    note("alias", aliases.iter().map(|alias| format!("--{alias}")).collect());
    line + "\n"
}

//! `docs/reference/commands.md` and `docs/reference/settings.md` are made from the code. `UPDATE_DOCS=1 scripts/test reference` writes them anew.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use bailiwick_node::config::{Config, DecisionLog, Overrides};
use bailiwick_tests::harness::Story;
use bailiwick_tests::tidy;
use clap::{Arg, Command, CommandFactory};

/// Writes the page if `UPDATE_DOCS` is set. Otherwise asserts that it is as the code generates it.
fn holds(page: &str, made: &str) {
    let file = tidy::root().join("docs").join(page);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&file, made).expect("the page is written");
    }
    let stands = std::fs::read_to_string(&file).unwrap_or_default();
    let differs = made.lines().zip(stands.lines()).position(|(made, stands)| made != stands);
    assert!(
        made == stands,
        "docs/{page} isn't what the code says, from line {} on: `UPDATE_DOCS=1 scripts/test reference` writes it anew",
        differs.map_or(0, |line| line + 1)
    );
}

/// A line about an option, with its default and its environment variable.
fn option(one: &Arg) -> String {
    let help = one.get_help().map(ToString::to_string).unwrap_or_default();
    let default = one
        .get_default_values()
        .iter()
        .map(|value| value.to_string_lossy())
        .collect::<Vec<_>>()
        .join(",");
    let default = if default.is_empty() || !one.get_action().takes_values() {
        String::new()
    } else {
        format!(" [default: {default}]")
    };
    let variable =
        one.get_env().map(|name| format!(" [env: {}]", name.to_string_lossy())).unwrap_or_default();
    format!("- `{}`: {help}{default}{variable}\n", one.to_string().replace("...", ""))
}

/// Writes a command with its own options, and then its subcommands. Options that every command has are listed at the
/// first.
fn commands(of: &mut Command, path: &str, inherited: &BTreeSet<String>, made: &mut String) {
    let said = of
        .get_long_about()
        .or(of.get_about())
        .map(|said| format!("{said}\n\n"))
        .unwrap_or_default();
    let usage = of.clone().bin_name(path).render_usage().to_string();
    let usage =
        usage.trim_start_matches("Usage: ").lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let usage = if path.contains(' ') && of.has_subcommands() {
        String::new()
    } else {
        format!("```\n{usage}\n```\n\n")
    };
    write!(made, "{} {path}\n\n{said}{usage}", if path.contains(' ') { "###" } else { "##" })
        .expect("a text");
    let own: Vec<&Arg> = of
        .get_arguments()
        .filter(|one| {
            !one.is_hide_set()
                && one.get_id() != "help"
                && !inherited.contains(one.get_id().as_str())
        })
        .collect();
    let options: Vec<String> = own.iter().copied().map(option).collect();
    let global = own.iter().filter(|one| one.is_global_set()).map(|one| one.get_id().to_string());
    let inherited: BTreeSet<String> = inherited.iter().cloned().chain(global).collect();
    if !options.is_empty() {
        made.push_str(&options.concat());
        made.push('\n');
    }
    if let Some(examples) = of.get_after_help() {
        write!(made, "```\n{}\n```\n\n", examples.to_string().trim()).expect("a text");
    }
    // The subcommands of these are the commands above.
    if ["preview", "propose"].contains(&of.get_name()) {
        return;
    }
    for below in
        of.get_subcommands_mut().filter(|one| one.get_name() != "help" && !one.is_hide_set())
    {
        let path = format!("{path} {}", below.get_name());
        commands(below, &path, &inherited, made);
    }
}

#[test]
fn the_reference_of_commands_is_made_from_the_code() {
    let _story = Story::begin("reference::the_reference_of_commands_is_made_from_the_code");
    let mut made = "# Commands\n\nWhat `--help` says, of every command. Operators use [`bailiwick`](#bailiwick); a node is run by [`bailiwick-node`](#bailiwick-node).\n\n".to_owned();
    for (name, mut of) in [
        ("bailiwick", bailiwick_tui::cli::args::Cli::command()),
        ("bailiwick-node", bailiwick_node::cli::Cli::command()),
    ] {
        of.build();
        commands(&mut of, name, &BTreeSet::new(), &mut made);
    }
    let made = made.trim_end().to_owned() + "\n";
    assert!(made.contains("bailiwick allocate") && made.contains("bailiwick-node serve"));
    holds("reference/commands.md", &made);
}

/// The fields of a struct in this source, with their doc comments.
fn fields(source: &str, of: &str) -> Vec<(String, String)> {
    let (_, body) = source
        .split_once(&format!("pub struct {of} {{\n"))
        .unwrap_or_else(|| panic!("no struct `{of}`"));
    let mut said = Vec::new();
    let mut fields = Vec::new();
    for line in body.lines().map(str::trim).take_while(|line| *line != "}") {
        if let Some(text) = line.strip_prefix("/// ") {
            said.push(text);
        } else if let Some((name, _)) =
            line.strip_prefix("pub ").and_then(|line| line.split_once(':'))
        {
            fields.push((name.to_owned(), std::mem::take(&mut said).join(" ")));
        }
    }
    fields
}

#[test]
fn the_reference_of_settings_is_made_from_the_code() {
    let _story = Story::begin("reference::the_reference_of_settings_is_made_from_the_code");
    let source =
        std::fs::read_to_string(tidy::root().join("node/src/config/mod.rs")).expect("the source");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("node.toml");
    std::fs::write(&file, LEAST).expect("written");
    let mut config = Config::load(&file, &Overrides::default())
        .expect("a configuration with nothing that has a default");
    // Without a decision log, its settings wouldn't be listed.
    config.decision_log =
        Some(toml::from_str::<DecisionLog>("file = ''").expect("a log of decisions"));
    let least: toml::Table = toml::from_str(LEAST).expect("TOML");
    let whole = toml::Table::try_from(&config).expect("TOML");

    let sections: BTreeMap<&str, &str> = [
        ("tls", "Tls"),
        ("initial_members", "InitialMember"),
        ("raft", "RaftTiming"),
        ("shares", "Shares"),
        ("decision_log", "DecisionLog"),
    ]
    .into();
    let mut made = format!(
        "# Settings of a node\n\n{}\n| setting | default | |\n|---|---|---|\n",
        INTRODUCTION
    );
    for (name, meaning) in fields(&source, "Config") {
        let Some(section) = sections.get(name.as_str()) else {
            let default = match (least.contains_key(&name), whole.get(&name)) {
                (true, _) => "needed".to_owned(),
                (false, Some(value)) => value.to_string(),
                (false, None) => "none".to_owned(),
            };
            writeln!(made, "| `{name}` | {default} | {meaning} |").expect("a line");
            continue;
        };
        writeln!(made, "| `[{name}]` | | {meaning} |").expect("a line");
        for (field, meaning) in fields(&source, section) {
            let default = match whole.get(&name).and_then(|section| section.get(&field)) {
                Some(value) if !least.contains_key(&name) && field != "file" => value.to_string(),
                None if name == "shares" => "none".to_owned(),
                _ => "needed".to_owned(),
            };
            writeln!(made, "| `{name}.{field}` | {default} | {meaning} |").expect("a line");
        }
    }
    for name in whole.keys() {
        assert!(
            made.contains(&format!("| `{name}` |")) || made.contains(&format!("| `[{name}]` |")),
            "`{name}` isn't listed"
        );
    }
    holds("reference/settings.md", &made);
}

const INTRODUCTION: &str = "\
A node reads them from the file that `bailiwick-node serve --config` names (TOML). [A cluster of your own](../operations/deploy.md#configuration) has
an example. A setting that doesn't exist is an error. Some can be given by flag or environment too, which win over the file:
[`bailiwick-node serve`](commands.md#bailiwick-node-serve).
";

/// The settings that have no default.
const LEAST: &str = r#"
cluster = "shop"
node = 1
data = "data"
peer_listen = "127.0.0.1:7411"
client_listen = "127.0.0.1:7421"
first_operator = "certs/operator.pem"
initial_members = [{ id = 1, peer = "127.0.0.1:7411", client = "127.0.0.1:7421" }]
tls = { ca = "certs/ca.pem", certificate = "certs/n1.pem", key = "certs/n1.key" }
"#;

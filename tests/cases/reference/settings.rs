//! Generates the node's part of `settings.md`, and compares the other tables with the code.

use std::collections::BTreeSet;

use bailiwick_client::profile::{ConsoleSettings, Profile, Profiles, ThemeName};
use bailiwick_node::config::{Config, Overrides, Setting};

use super::page::{Page, code_blocks, first_column, table};
use super::source::{self, Item, accepted_names};

const PAGE: &str = "settings.md";

#[test]
fn node_settings_match_the_code() {
    let page = Page::read(PAGE);
    let code =
        source::read_all(&["node/"]).into_iter().filter(|(path, _)| path.contains("/config/"));
    let code: String = code.map(|(_, text)| text).collect();
    let defaults = defaults(&example(&page, "Node configuration"));

    let (mut top_level, mut tables) = (Vec::new(), String::new());
    for field in source::fields(&source::body(&code, "struct Config")) {
        let inner = field.definition.trim_end_matches('>').rsplit('<').next().expect("a type");
        let Some((before, _)) = code.split_once(&format!("pub struct {inner} {{")) else {
            top_level.push(row(&field, Some(""), false, Some(&defaults)));
            continue;
        };
        let all_optional = before.lines().last().is_some_and(|line| line.contains("default"));
        let fields = source::fields(&source::body(&code, &format!("struct {inner}")));
        let key = field.key();
        let is_array = field.definition.starts_with("Vec<");
        let prefix = format!("{key}.");
        let prefix = (!is_array).then_some(prefix.as_str());
        let rows = fields.iter().map(|field| row(field, prefix, all_optional, defaults.get(key)));
        let (heading, kind) = match is_array {
            true => (format!("[[{key}]]"), "array of tables"),
            false => (format!("[{key}]"), "table"),
        };
        let need = if field.attributes.contains("default") { "optional" } else { "required" };
        let mut introduction = format!("{} This {kind} is {need}.", field.summary);
        if is_array {
            introduction += &format!(" The variable {} sets the whole array.", variable(key));
        }
        let introduction = wrap(&introduction);
        tables += &format!("### `{heading}`\n\n{introduction}\n\n{}\n", to_table(rows));
    }
    let text = format!("### Top-level keys\n\n{}\n{tables}", to_table(top_level));

    let keys = first_column(&text);
    for key in accepted_names::<Config>() {
        assert!(keys.contains(*key) || text.contains(&format!("[{key}]")), "`{key}` is missing");
    }
    for setting in Setting::all() {
        assert!(text.contains(&variable(&setting.key())), "`{}` is missing", setting.key());
    }
    page.assert_blocks(&[("node", text)]);
}

#[test]
fn client_settings_are_listed() {
    let page = Page::read(PAGE);
    assert_eq!(accepted_names::<Profiles>(), ["profile", "console"], "document the new table");
    page.assert_lists("`[profile.NAME]`", accepted_names::<Profile>());
    page.assert_lists("`[console]`", accepted_names::<ConsoleSettings>());
    for theme in accepted_names::<ThemeName>() {
        assert!(page.section("`[console]`").contains(&format!("`{theme}`")), "theme `{theme}`");
    }
    toml::from_str::<Profiles>(&example(&page, "Client configuration")).expect("a valid example");
}

#[test]
fn environment_variables_are_listed() {
    let standard = ["NO_COLOR", "COLORTERM", "COLORFGBG", "LC_ALL", "LC_CTYPE", "LANG"];
    let mut variables = BTreeSet::new();
    for (_, text) in source::read_all(&["node/", "tui/", "crates/cli/", "crates/client/"]) {
        variables.extend(source::literals(&text).into_iter().filter(|name| {
            let has_prefix = name.starts_with("BAILIWICK_") || name.starts_with("XDG_");
            (has_prefix && !name.contains(' ') && !name.ends_with('_'))
                || standard.contains(&name.as_str())
        }));
    }
    // The generated tables list these.
    for setting in Setting::all() {
        variables.remove(&setting.variable());
    }
    Page::read(PAGE).assert_lists("Environment variables", variables);
}

/// The first TOML block under a heading.
fn example(page: &Page, heading: &str) -> String {
    let section = page.section(heading);
    let block = code_blocks(&section).into_iter().find(|(language, _)| *language == "toml");
    block.expect("an example").1.to_owned()
}

/// Loads the example, which has only required keys, and returns it with the defaults filled in.
fn defaults(example: &str) -> toml::Value {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, format!("{example}[decision_log]\nfile = ''\n")).expect("written");
    let config = Config::load(file.path(), &Overrides::default()).expect("a valid example");
    toml::Value::Table(toml::from_str(&config.to_toml().expect("TOML")).expect("TOML"))
}

/// The variable of a dotted key, in backticks.
fn variable(key: &str) -> String {
    let setting = Setting::all().into_iter().find(|setting| setting.key() == key);
    format!("`{}`", setting.unwrap_or_else(|| panic!("`{key}` has no variable")).variable())
}

/// `prefix` precedes the field's key in a dotted key. The fields of an array's elements have none.
fn row(
    field: &Item,
    prefix: Option<&str>,
    is_optional: bool,
    defaults: Option<&toml::Value>,
) -> [String; 4] {
    let key = field.key();
    assert!(!field.summary.is_empty(), "`{key}` has no doc comment");
    if let Some((_, rest)) = field.attributes.split_once("alias = \"") {
        let alias = rest.split('"').next().unwrap_or_default();
        assert!(field.summary.contains(alias), "the doc comment of `{key}` omits its alias");
    }
    let default = match defaults.and_then(|table| table.get(key)) {
        _ if field.definition.starts_with("Option<")
            || field.attributes.contains("skip_serializing_if") =>
        {
            "unset".to_owned()
        }
        Some(value) if is_optional || field.attributes.contains("default") => format!("`{value}`"),
        _ => "required".to_owned(),
    };
    let variable = prefix.map_or("–".to_owned(), |prefix| variable(&format!("{prefix}{key}")));
    [format!("`{key}`"), variable, default, field.summary.clone()]
}

fn to_table(rows: impl IntoIterator<Item = [String; 4]>) -> String {
    table(["Key", "Variable", "Default", "Description"], rows)
}

/// Wraps a paragraph at 100 columns.
fn wrap(text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + 1 + word.len() <= 100 => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

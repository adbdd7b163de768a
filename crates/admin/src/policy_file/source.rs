//! Reads a policy file, and merges its documents.

use std::collections::BTreeMap;
use std::fmt::Display;

use bailiwick_policy::name::abbreviate;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::document::PolicyFile;

use super::{FOOTER, HEADER, KIND, PolicyFileError};
use crate::yaml::{self, Budget, Node, Value, YamlError};

/// A policy file that has been read.
#[derive(Debug)]
pub struct Source {
    pub(super) text: String,
    pub(super) file: PolicyFile,
    /// The organisations that the headers of exports name, with their lines.
    pub(super) exported_from: Vec<(u64, String)>,
    /// Each distinct placeholder in a key or a value, with its first line.
    pub(super) placeholders: BTreeMap<String, u64>,
}

impl Source {
    pub fn is_selection(&self) -> bool {
        self.file.selection.is_some()
    }

    pub fn lists_limits(&self) -> bool {
        self.file.limits.is_some()
    }

    /// Fails if the file has a placeholder for which `is_meant` returns false.
    pub fn check_placeholders(
        &self,
        is_meant: impl Fn(&str) -> bool,
    ) -> Result<(), PolicyFileError> {
        // Each call of `is_meant` may search the whole policy, so stop at the first failure.
        let mut by_line: Vec<(&String, &u64)> = self.placeholders.iter().collect();
        by_line.sort_by_key(|(_, line)| **line);
        let Some((text, line)) = by_line.into_iter().find(|(text, _)| !is_meant(text)) else {
            return Ok(());
        };
        let message =
            format!("{}, or write `!!str` before a value that is literal", yaml::unrendered(text));
        Err(YamlError::Leftover { line: *line, message }.into())
    }
}

/// Parses a policy file. Refuses a truncated export, since applying it would remove what it lacks.
pub fn load(bytes: &[u8], budget: Budget) -> Result<Source, PolicyFileError> {
    let text = yaml::decode(bytes, budget, KIND)?;
    if is_truncated_export(&text) {
        return Err(PolicyFileError::Truncated);
    }
    let mut placeholders = BTreeMap::new();
    let mut has_store_in_capitals = false;
    let note_placeholders = |node: &Node<'_>| {
        has_store_in_capitals |= store_key(node).is_some_and(|it| it.contains(char::is_uppercase));
        if matches!(node.value, Value::Scalar { has_tag: true, .. }) {
            return;
        }
        let names_endpoints = matches!(node.key_at(0), Some("endpoints" | "access-groups"));
        let find =
            if names_endpoints { placeholder_beside_parameters } else { yaml::find_placeholder };
        for found in node.key().into_iter().chain(node.text()).filter_map(find) {
            placeholders.entry(found.to_owned()).or_insert(node.line);
        }
    };
    let mut file = PolicyFile::default();
    for document in yaml::parse_all::<PolicyFile>(&text, budget, KIND, note_placeholders)? {
        merge(&mut file, document).map_err(|path| repeated(&text, &path))?;
    }
    if has_store_in_capitals {
        check_store_keys(&text)?;
    }
    let exported_from: Vec<_> =
        (1..).zip(text.lines()).filter_map(|(line, it)| Some((line, exported_org(it)?))).collect();
    // An export describes what is stored, whatever that looks like.
    if !exported_from.is_empty() {
        placeholders.clear();
    }
    Ok(Source { text, file, exported_from, placeholders })
}

/// Finds a placeholder in a text that may be an endpoint. In a path, `{{id}}` is a parameter, as
/// Postman writes it, and as imports and commands accept it.
fn placeholder_beside_parameters(text: &str) -> Option<&str> {
    let is_endpoint = text.split_once(" /").is_some_and(|(method, _)| !method.contains(' '));
    let is_parameter = |found: &str| {
        let name = found.strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}"));
        name.is_some_and(|name| name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c)))
    };

    let mut rest = text;
    loop {
        let found = yaml::find_placeholder(rest)?;
        if !is_endpoint || !is_parameter(found) {
            return Some(found);
        }
        (_, rest) = rest.split_once(found)?;
    }
}

/// The key of an entry that is about one store.
fn store_key<'a>(node: &'a Node<'_>) -> Option<&'a str> {
    match (node.key_at(0)?, node.path.len()) {
        ("stores", 2) => node.key(),
        ("hours", 2) | ("limits", 3) => {
            node.key().filter(|key| matches!(key.parse(), Ok(Place::Store(_))))
        }
        _other => None,
    }
}

/// Refuses a store that is listed in two spellings, of which only the last would count.
fn check_store_keys(text: &str) -> Result<(), YamlError> {
    let mut first_spellings = BTreeMap::new();
    let mut message = None;
    yaml::search(text, |node| {
        let Some(key) = store_key(node) else { return };
        let rule = node.key_at(1).filter(|_| node.path.len() > 2).map(str::to_owned);
        let entry = first_spellings.entry((rule, key.to_ascii_lowercase()));
        let (first, line) = entry.or_insert_with(|| (key.to_owned(), node.line));
        if first != key {
            message.get_or_insert(format!(
                "`{first}` on line {line} and `{key}` on line {} are one store: keep only one",
                node.line
            ));
        }
    });
    message.map_or(Ok(()), |message| Err(YamlError::Invalid { location: None, message }))
}

/// Whether the text has an export's header without a footer after it. Editors and templating tools
/// put comments or `---` above the header, and users append after the footer, so both may be on
/// any line.
fn is_truncated_export(text: &str) -> bool {
    let mut is_open = false;
    for line in text.lines() {
        if line.contains(HEADER) {
            is_open = true;
        } else if line.trim() == FOOTER {
            is_open = false;
        }
    }
    is_open
}

/// The organisation that a line names, if the line is the header of an export.
fn exported_org(line: &str) -> Option<String> {
    let rest = line.trim_start_matches([' ', '-']).strip_prefix(HEADER)?;
    Some(rest.split_once(" at revision ")?.0.to_owned())
}

/// Adds the sections of a further document. Fails with the path of an entry that both have.
fn merge(file: &mut PolicyFile, document: PolicyFile) -> Result<(), String> {
    macro_rules! merge_sections {
        ($($section:ident),*) => {{
            let PolicyFile { org, $($section),* } = document;
            $(merge_section(stringify!($section), &mut file.$section, $section)?;)*
            org
        }};
    }
    let org = merge_sections!(
        zones,
        concepts,
        resources,
        endpoints,
        access_groups,
        scopes,
        entities,
        action_tables,
        modules,
        exclusions,
        access_controls,
        user_groups,
        rules,
        limits,
        hours,
        permission_sets,
        roles,
        stores,
        users,
        applications,
        selection
    );
    match (file.org.take(), org) {
        (Some(Some(_)), Some(Some(_))) => return Err("org".to_owned()),
        (kept @ Some(Some(_)), _) | (kept, None) | (_, kept) => file.org = kept,
    }
    Ok(())
}

/// The outer `None` is a section that is omitted, and the inner one a section without a value.
type Section<K, V> = Option<Option<BTreeMap<K, V>>>;

fn merge_section<K: Ord + Display, V>(
    name: &str,
    section: &mut Section<K, V>,
    added: Section<K, V>,
) -> Result<(), String> {
    let Some(added) = added else { return Ok(()) };
    let Some(Some(entries)) = section else {
        *section = Some(added);
        return Ok(());
    };
    for (key, entry) in added.into_iter().flatten() {
        if entries.contains_key(&key) {
            return Err(format!("{}.{key}", name.replace('_', "-")));
        }
        entries.insert(key, entry);
    }
    Ok(())
}

fn repeated(text: &str, path: &str) -> YamlError {
    let mut lines = Vec::new();
    yaml::search(text, |node| {
        if node.path.len() <= 2 && node.dotted_path() == path {
            lines.push(node.line);
        }
    });
    let lines = match lines.as_slice() {
        [first, second, ..] => format!(", on lines {first} and {second}"),
        _ => String::new(),
    };
    let message = format!("`{}` is in two documents{lines}: keep only one", abbreviate(path));
    YamlError::Invalid { location: None, message }
}

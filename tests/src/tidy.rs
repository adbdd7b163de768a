//! Checks of the repository's own rules, as pure functions over its files. `cases/tidy.rs` runs
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

/// The prefix of the names of all crates here.
pub const PREFIX: &str = "bailiwick-";

/// The crates that the tests of every crate may use.
const FOR_TESTS: [&str; 2] = ["fixtures", "testkit"];

/// The other crates here that a crate uses, without [`PREFIX`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Edges {
    /// Dependencies of the crate itself.
    pub normal: BTreeSet<String>,
    /// Dependencies of its tests only.
    pub dev: BTreeSet<String>,
}

/// Which crates a crate may use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Allowed {
    /// Every crate.
    All,
    /// Only these crates.
    Only(BTreeSet<String>),
}

/// The root of the repository.
pub fn root() -> PathBuf {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    own.parent().unwrap_or(own).to_owned()
}

/// Every text file of the repository, by its path from the root.
pub fn files() -> Vec<(String, String)> {
    let (root, mut found) = (root(), Vec::new());
    let mut directories = vec![root.clone()];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(&directory)
            .expect("a directory that can be read")
            .map(|e| e.expect("an entry"))
        {
            let (path, name) = (entry.path(), entry.file_name());
            let kind = entry.file_type().expect("a kind of file");
            // In a second work tree `.git` is a file that names the first.
            if name == ".git" || name == "target" {
                continue;
            }
            if kind.is_dir() {
                directories.push(path);
            } else if kind.is_file()
                && let Ok(text) = std::fs::read_to_string(&path)
            {
                let short = path.strip_prefix(&root).expect("below the root").display().to_string();
                found.push((short, text));
            }
        }
    }
    found.sort();
    found
}

/// The edges between crates of ours, from `cargo metadata`.
pub fn edges(metadata: &Value) -> BTreeMap<String, Edges> {
    let packages = metadata["packages"].as_array().expect("packages");
    packages
        .iter()
        .filter_map(|package| {
            let name = package["name"].as_str()?.strip_prefix(PREFIX)?.to_owned();
            let mut edges = Edges::default();
            for dependency in package["dependencies"].as_array()? {
                if let Some(used) = dependency["name"].as_str().and_then(|n| n.strip_prefix(PREFIX))
                {
                    // An edge of a build script counts as a normal one.
                    let set = if dependency["kind"] == "dev" {
                        &mut edges.dev
                    } else {
                        &mut edges.normal
                    };
                    set.insert(used.to_owned());
                }
            }
            Some((name, edges))
        })
        .collect()
}

/// The edges between the top-level modules of a crate, from the paths in their code that start at
/// the crate root. `src` is the crate's source directory, with a trailing slash.
pub fn module_edges(files: &[(String, String)], src: &str) -> BTreeMap<String, Edges> {
    let mut edges: BTreeMap<String, Edges> = BTreeMap::new();
    for (path, text) in files {
        let Some(module) = path.strip_prefix(src).and_then(|path| path.strip_suffix(".rs")) else {
            continue;
        };
        let segments: Vec<&str> = module.split('/').filter(|segment| *segment != "mod").collect();
        let own = segments[0];
        if own == "lib" || own == "main" {
            continue;
        }
        let code = code_lines(text).map(|(_, line)| line).collect::<Vec<_>>().join("\n");
        // Inside a test module, `super` is the file itself.
        let outside_tests = code.split("mod tests {").next().unwrap_or_default();
        let mut used = names_after(&code, "crate::");
        used.extend(names_after(outside_tests, &"super::".repeat(segments.len())));
        used.remove(own);
        edges.entry(own.to_owned()).or_default().normal.extend(used);
    }
    edges
}

/// The first segment of every path that follows `prefix`, including those in a `{…}` group.
fn names_after(code: &str, prefix: &str) -> BTreeSet<String> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let first_word =
        |text: &str| text.trim_start().chars().take_while(|c| is_word(*c)).collect::<String>();
    let mut names = BTreeSet::new();
    for (at, _) in code.match_indices(prefix) {
        if code[..at].ends_with(|c| is_word(c) || c == '$') {
            continue;
        }
        let rest = &code[at + prefix.len()..];
        names.insert(first_word(rest));
        let mut depth = 0;
        for (at, c) in rest.char_indices() {
            depth += i32::from(c == '{') - i32::from(c == '}');
            if depth <= 0 {
                break;
            }
            if depth == 1 && matches!(c, '{' | ',') {
                names.insert(first_word(&rest[at + 1..]));
            }
        }
    }
    names.remove("");
    names
}

/// Reads a table of ARCHITECTURE.md. Its rows are crates or modules whose names start with
/// `prefix`, and what each may use.
pub fn table(architecture: &str, prefix: &str) -> BTreeMap<String, Allowed> {
    architecture
        .lines()
        .filter_map(|line| {
            let mut cells = line.strip_prefix("| `")?.split('|').map(str::trim);
            let name = cells.next()?.trim_end_matches('`').strip_prefix(prefix)?.to_owned();
            let allowed = match cells.next()? {
                "all" => Allowed::All,
                "–" => Allowed::Only(BTreeSet::new()),
                some => Allowed::Only(some.split(',').map(|word| word.trim().to_owned()).collect()),
            };
            Some((name, allowed))
        })
        .collect()
}

/// Returns the differences between edges and table. Tests may not add an edge that the crate itself
/// doesn't have, except to `FOR_TESTS`.
pub fn edge_faults(
    edges: &BTreeMap<String, Edges>,
    table: &BTreeMap<String, Allowed>,
) -> Vec<String> {
    let mut faults = Vec::new();
    for (name, edges) in edges {
        let Some(allowed) = table.get(name) else {
            faults.push(format!("`{name}` is not in the table of ARCHITECTURE.md"));
            continue;
        };
        let Allowed::Only(allowed) = allowed else { continue };
        faults.extend(
            edges
                .normal
                .difference(allowed)
                .map(|used| format!("`{name}` uses `{used}`, and may not")),
        );
        faults.extend(
            allowed
                .difference(&edges.normal)
                .filter(|unused| !edges.dev.contains(*unused))
                .map(|used| format!("`{name}` may use `{used}`, and doesn't: mend the table")),
        );
        // The tests of a crate may use the crate itself.
        let dev =
            edges.dev.iter().filter(|used| *used != name && !FOR_TESTS.contains(&used.as_str()));
        let dev = dev.filter(|used| !allowed.contains(*used));
        faults.extend(dev.map(|used| format!("tests of `{name}` use `{used}`, and may not")));
    }
    faults.extend(
        table
            .keys()
            .filter(|name| !edges.contains_key(*name))
            .map(|name| format!("there is no `{name}`")),
    );
    faults
}

/// Lines of Rust without their comments, with their numbers.
pub fn code_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..)
        .zip(text.lines())
        .map(|(number, line)| (number, line.split("//").next().unwrap_or_default()))
}

/// Returns whether a line has the word, not as a part of a longer one.
pub fn has_word(line: &str, word: &str) -> bool {
    let part = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + word.len()..].chars().next();
        !before.is_some_and(part) && !after.is_some_and(part)
    })
}

/// Identifiers of rules in a text, however written: `AG-19`, or `ag_19` in a test's name.
pub fn rule_ids(text: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for family in ["AG", "AC", "UM", "APP"] {
        for (lead, joint) in [(family.to_owned(), '-'), (family.to_ascii_lowercase(), '_')] {
            for (at, _) in text.match_indices(&format!("{lead}{joint}")) {
                let before = text[..at].chars().next_back();
                // The name of a test may contain several: `ag_16_ag_17_…`.
                let inside =
                    before.is_some_and(|c| c.is_ascii_alphanumeric() || (c == '_' && joint == '-'));
                let digits: String =
                    text[at + lead.len() + 1..].chars().take_while(char::is_ascii_digit).collect();
                if !inside && !digits.is_empty() {
                    found.insert(format!("{family}-{digits}"));
                }
            }
        }
    }
    found
}

/// The rules that docs/reference/specification.md defines.
pub fn rules(text: &str) -> BTreeSet<String> {
    let ids = text.lines().filter_map(|line| line.strip_prefix("- ")?.split([' ', ':']).next());
    ids.filter(|id| rule_ids(id).contains(*id)).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grouped_and_relative_imports_are_edges() {
        let code = "use crate::{a::{B, C},\n d};\nuse super::super::e::F;\nuse super::g;";
        let edges = module_edges(&[("src/api/rpc.rs".to_owned(), code.to_owned())], "src/");
        assert_eq!(edges["api"].normal, ["a", "d", "e"].map(str::to_owned).into());
    }

    #[test]
    fn a_forbidden_edge_is_named() {
        let table = table(
            "| `bailiwick-policy` | – | x |\n| `bailiwick-rpc` | policy | x |\n| `bailiwick-tests` | all | x |\n",
            PREFIX,
        );
        let set = |names: &[&str]| names.iter().map(|n| (*n).to_owned()).collect::<BTreeSet<_>>();
        let edges = |policy: &[&str], policy_dev: &[&str]| {
            BTreeMap::from([
                ("policy".to_owned(), Edges { normal: set(policy), dev: set(policy_dev) }),
                ("rpc".to_owned(), Edges { normal: set(&["policy"]), dev: BTreeSet::new() }),
                (
                    "tests".to_owned(),
                    Edges { normal: set(&["policy", "rpc"]), dev: BTreeSet::new() },
                ),
            ])
        };
        assert_eq!(edge_faults(&edges(&[], &[]), &table), [""; 0]);
        assert_eq!(
            edge_faults(&edges(&["rpc"], &[]), &table),
            ["`policy` uses `rpc`, and may not"]
        );
        assert_eq!(
            edge_faults(&edges(&[], &["rpc"]), &table),
            ["tests of `policy` use `rpc`, and may not"]
        );
        assert_eq!(edge_faults(&edges(&[], &["testkit"]), &table), [""; 0]);
        assert_eq!(
            edge_faults(&edges(&["testkit"], &[]), &table),
            ["`policy` uses `testkit`, and may not"]
        );
    }

    #[test]
    fn edges_between_modules_are_read_off_their_paths() {
        let file = |path: &str, text: &str| (format!("src/{path}"), text.to_owned());
        let files = [
            file("lib.rs", "pub use crate::plan::x;"),
            file("model/ids.rs", "use crate::model::name; // crate::plan is only talked of"),
            file("plan/mod.rs", "use crate::model::ids; let x = crate::limits::MAX;"),
        ];
        let edges = module_edges(&files, "src/");
        let used = |name: &str| edges[name].normal.iter().map(String::as_str).collect::<Vec<_>>();
        assert_eq!(edges.keys().collect::<Vec<_>>(), ["model", "plan"]);
        assert_eq!((used("model"), used("plan")), (vec![], vec!["limits", "model"]));
    }

    #[test]
    fn rule_ids_are_found_however_written() {
        let found = rule_ids("fn ag_16_ag_17_groups() {} // AG-19, not FLAG-3 nor drag_9; UM-6.");
        assert_eq!(found.into_iter().collect::<Vec<_>>(), ["AG-16", "AG-17", "AG-19", "UM-6"]);
    }

    #[test]
    fn words_stand_alone() {
        assert!(has_word("use tokio::time;", "tokio") && has_word("rand::random()", "rand"));
        assert!(!has_word("let operand = 1; strand", "rand"));
    }
}

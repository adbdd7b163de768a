//! Checks of the repository's own rules.

use std::collections::BTreeSet;
use std::process::Command;

use bailiwick_tests::tidy::*;

#[test]
fn crates_use_only_what_the_table_allows() {
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    let run = Command::new(cargo)
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let metadata = serde_json::from_slice(&run.stdout).expect("JSON");
    let architecture =
        std::fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let (edges, table) = (edges(&metadata), table(&architecture, PREFIX));
    assert!(
        edges.len() >= 7 && table.len() >= 7,
        "crates {:?}, table {:?}",
        edges.keys(),
        table.keys()
    );
    let faults = edge_faults(&edges, &table);
    assert!(faults.is_empty(), "ARCHITECTURE.md has the table of edges:\n{}", faults.join("\n"));
}

/// Compares the node's imports with its table in ARCHITECTURE.md. A module may use only the modules
/// in the rows above it, which rules out cycles.
#[test]
fn modules_of_the_node_use_only_those_above_them() {
    let prefix = "node::";
    let architecture =
        std::fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let (edges, table) = (module_edges(&files(), "node/src/"), table(&architecture, prefix));
    assert!(
        edges.len() >= 7 && table.len() >= 7,
        "modules {:?}, table {:?}",
        edges.keys(),
        table.keys()
    );
    let faults = edge_faults(&edges, &table);
    assert!(faults.is_empty(), "ARCHITECTURE.md has the table of modules:\n{}", faults.join("\n"));
    let rows: Vec<&str> = architecture
        .lines()
        .filter_map(|line| line.strip_prefix("| `")?.strip_prefix(prefix)?.split('`').next())
        .collect();
    for (row, name) in rows.iter().enumerate() {
        let below: Vec<&String> = edges[*name]
            .normal
            .iter()
            .filter(|used| !rows[..row].contains(&used.as_str()))
            .collect();
        assert!(below.is_empty(), "`{name}` uses {below:?}, which are listed below it");
    }
}

/// The names of all crates that a package is built from, directly or not.
fn dependencies(package: &str) -> BTreeSet<String> {
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    let run = Command::new(cargo)
        .args(["tree", "--offline", "--edges", "normal", "--prefix", "none", "--package", package])
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let tree = String::from_utf8_lossy(&run.stdout);
    tree.lines().filter_map(|line| Some(line.split(' ').next()?.to_owned())).collect()
}

/// The crates and features, as `CRATE/FEATURE`, that shell commands would build with the functions
/// of the scripts.
fn features_of(commands: &str) -> BTreeSet<String> {
    let list_instead = r#"
        cargo() {
            "${CARGO:-$(type -P cargo)}" tree --offline --edges normal,build --prefix none \
                --format '{f} {p}' $(grep -oE -- '--(package \S+|workspace)' <<<"$*")
        }"#;
    let script = format!("profile=release; . scripts/lib/common.sh; {list_instead}; {commands}");
    let run = Command::new("bash").args(["-c", &script]).current_dir(root()).output();
    let run = run.expect("bash runs");
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));

    let mut found = BTreeSet::new();
    for line in String::from_utf8_lossy(&run.stdout).lines() {
        let mut words = line.split(' ');
        let Some((features, name)) = words.next().zip(words.next()) else { continue };
        found.extend(features.split(',').chain([""]).map(|feature| format!("{name}/{feature}")));
    }
    found
}

#[test]
fn packages_and_benchmarks_have_the_features_of_cargo_install() {
    let shipped = features_of("build_programs");
    let installed = features_of("cargo --package bailiwick-node; cargo --package bailiwick-tui");
    let differences = Vec::from_iter(shipped.symmetric_difference(&installed));
    assert!(differences.is_empty(), "{differences:?}");

    let tested = features_of("build");
    for feature in ["tokio/test-util", "bailiwick-cli/testing"] {
        assert!(tested.contains(feature) && !shipped.contains(feature), "{feature}");
    }

    for script in ["package", "bench"] {
        let text = std::fs::read_to_string(root().join("scripts").join(script)).expect("a script");
        assert!(text.contains("build_programs") && !text.contains("--bin bailiwick"), "{script}");
    }
}

#[test]
fn shared_crates_are_built_without_raft_rocksdb_or_a_terminal() {
    let banned = ["openraft", "rocksdb", "librocksdb-sys", "clap", "ratatui", "crossterm"];
    let everything = dependencies("bailiwick-tests");
    assert!(banned.iter().all(|name| everything.contains(*name)), "the names are outdated");
    for package in ["bailiwick-pdp", "bailiwick-reads", "bailiwick-admin"] {
        let used = dependencies(package);
        let found: Vec<_> = banned.iter().filter(|name| used.contains(**name)).collect();
        assert!(found.is_empty(), "`{package}` depends on {found:?}");
    }
}

/// Checks the steps of the paths through the code, written as ``1. `file`, `name` ``.
#[test]
fn the_paths_of_the_architecture_are_in_the_code() {
    let architecture =
        std::fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let steps: Vec<(&str, &str)> = architecture
        .lines()
        .filter(|line| line.starts_with(|c: char| c.is_ascii_digit()))
        .filter_map(|line| {
            let mut quoted = line.split('`').skip(1).step_by(2);
            Some((quoted.next()?, quoted.next()?))
        })
        .collect();
    assert!(steps.len() >= 20, "{steps:?}");
    for (file, name) in steps {
        let text = std::fs::read_to_string(root().join(file))
            .unwrap_or_else(|why| panic!("`{file}`: {why}"));
        let is_there = [format!("fn {name}("), format!("fn {name}<"), format!("static {name}:")]
            .iter()
            .any(|item| text.contains(item));
        assert!(is_there, "`{file}` has no `{name}`");
    }
}

/// The anchor of a heading, as links name it.
pub fn anchor(heading: &str) -> String {
    let kept = |c: char| c.is_alphanumeric() || "-_ ".contains(c);
    heading
        .trim()
        .to_lowercase()
        .chars()
        .filter(|c| kept(*c))
        .map(|c| if c == ' ' { '-' } else { c })
        .collect()
}

#[test]
fn links_between_pages_lead_somewhere() {
    let pages: Vec<(String, String)> =
        files().into_iter().filter(|(path, _)| path.ends_with(".md")).collect();
    let (mut faults, mut followed) = (Vec::new(), 0);
    for (page, text) in &pages {
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("http") && !link.contains(' ')) {
            let (path, heading) = link.split_once('#').unwrap_or((link, ""));
            let directory = root().join(page).parent().expect("a directory").to_owned();
            let target = if path.is_empty() { root().join(page) } else { directory.join(path) };
            let found = std::fs::read_to_string(&target).ok().map(|text| {
                text.lines()
                    .filter_map(|line| line.strip_prefix('#'))
                    .map(|line| anchor(line.trim_start_matches('#')))
                    .collect::<BTreeSet<_>>()
            });
            if !target.exists()
                || !heading.is_empty() && found.is_none_or(|headings| !headings.contains(heading))
            {
                faults.push(format!("{page}: `{link}`"));
            }
            followed += 1;
        }
    }
    assert!(
        followed > 40 && faults.is_empty(),
        "{followed} links, of which these lead nowhere:\n{}",
        faults.join("\n")
    );
}

#[test]
fn every_page_is_in_the_index() {
    let files = files();
    let (_, index) = files.iter().find(|(path, _)| path == "docs/README.md").expect("the index");
    let pages = files.iter().filter_map(|(path, _)| path.strip_prefix("docs/"));
    let pages: Vec<&str> =
        pages.filter(|page| page.ends_with(".md") && *page != "README.md").collect();
    assert!(pages.len() > 20, "found only {pages:?}");
    let missing: Vec<_> =
        pages.iter().filter(|page| !index.contains(&format!("]({page})"))).collect();
    assert!(missing.is_empty(), "docs/README.md does not link to {missing:?}");
}

/// Names that the policy may not have: no runtime, disk, network, clock or source of chance.
const IMPURE: [&str; 12] = [
    "tokio",
    "openraft",
    "rocksdb",
    "tarpc",
    "std::fs",
    "std::net",
    "std::time",
    "std::env",
    "std::thread",
    "SystemTime",
    "Instant",
    "rand",
];

#[test]
fn the_policy_is_pure() {
    let mut faults = Vec::new();
    let mut read = 0;
    let layers = ["model", "decide", "plan", "report"].map(|name| format!("crates/{name}/src/"));
    for (path, text) in
        files().into_iter().filter(|(path, _)| layers.iter().any(|layer| path.starts_with(layer)))
    {
        read += 1;
        for (number, line) in code_lines(&text) {
            faults.extend(
                IMPURE
                    .iter()
                    .filter(|name| has_word(line, name))
                    .map(|name| format!("{path}:{number}: `{name}`")),
            );
        }
    }
    assert!(read > 10, "only {read} sources of the policy were found");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// The ways to write or read an encoding.
const ENCODINGS: [&str; 7] = [
    "ObjectId::Retired(",
    "PLATFORM_ORG",
    "\"attachment:",
    "\"command:",
    "\"erasure:",
    "\"record:",
    "\"selector:",
];

#[test]
fn only_the_codec_knows_the_encodings() {
    let is_source = |path: &str| {
        path.ends_with(".rs") && path.contains("/src/") && !path.contains("tests")
            // It makes a key of every ID, and reads none of them.
            && path != "crates/storage/src/keys/object.rs"
    };
    // These match or re-export without reading the encoded text.
    let opaque = ["ObjectId::Retired(..)", "ObjectId::Retired(org, _)", "pub use "];
    let (mut in_codec, mut faults) = (0, Vec::new());
    for (path, text) in files().into_iter().filter(|(path, _)| is_source(path)) {
        let source = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let lines =
            code_lines(source).filter(|(_, line)| !opaque.iter().any(|it| line.contains(it)));
        for (number, line) in lines {
            for found in ENCODINGS.iter().filter(|encoding| line.contains(*encoding)) {
                if path.starts_with("crates/model/src/codec/") {
                    in_codec += 1;
                } else {
                    faults.push(format!("{path}:{number}: `{found}`"));
                }
            }
        }
    }
    assert!(in_codec >= ENCODINGS.len(), "the list is outdated: {in_codec} matches in the codec");
    assert!(faults.is_empty(), "use `Mutation`, `Object` or `Principal`:\n{}", faults.join("\n"));
}

#[test]
fn rules_named_anywhere_exist() {
    let files = files();
    let text = &files
        .iter()
        .find(|(path, _)| path == "docs/reference/specification.md")
        .expect("docs/reference/specification.md")
        .1;
    let rules = rules(text);
    assert!(rules.len() > 80, "only {} rules were found", rules.len());
    let scripts = ["tests/scenarios/", "tests/keystrokes/"];
    let mut unknown = Vec::new();
    for (path, text) in &files {
        // The module that finds such names has invented ones in its comments and tests.
        let named = path.ends_with(".rs") && path != "tests/src/tidy.rs"
            || scripts.iter().any(|directory| path.starts_with(directory));
        if named {
            unknown.extend(
                rule_ids(text)
                    .into_iter()
                    .filter(|id| !rules.contains(id))
                    .map(|id| format!("{path}: {id}")),
            );
        }
    }
    assert!(
        unknown.is_empty(),
        "docs/reference/specification.md doesn't have these:\n{}",
        unknown.join("\n")
    );
}

/// Runs `scripts/rules` on this text. Returns whether it succeeded, its output and its errors.
fn rules_script(text: &str, args: &[&str]) -> (bool, String, String) {
    let copy = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(copy.path(), text).expect("written");
    let ran = Command::new(root().join("scripts/rules"))
        .arg("--rules")
        .arg(copy.path())
        .args(args)
        .output()
        .expect("bash runs");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    (ran.status.success(), text(ran.stdout), text(ran.stderr))
}

#[test]
fn every_rule_that_is_built_has_a_test_and_one_without_is_found() {
    let text = std::fs::read_to_string(root().join("docs/reference/specification.md"))
        .expect("docs/reference/specification.md");
    let (content, listed, said) = rules_script(&text, &[]);
    assert!(content, "{said}");
    let rules_listed: BTreeSet<String> =
        listed.lines().filter(|line| !line.starts_with(' ')).flat_map(rule_ids).collect();
    assert_eq!(rules_listed, rules(&text), "it lists each rule, and nothing else");
    // Every place that is listed for a rule must be a test or a script.
    let tests: Vec<&str> = listed.lines().filter(|line| line.starts_with(' ')).collect();
    assert!(tests.len() > 50, "{listed}");
    for line in &tests {
        let (place, name) =
            line.trim().split_once("  ").unwrap_or_else(|| panic!("no place and name: {line}"));
        let (file, number) = place.split_once(':').expect("FILE:LINE");
        let source = std::fs::read_to_string(root().join(file))
            .unwrap_or_else(|why| panic!("{file}: {why}"));
        let at =
            source.lines().nth(number.parse::<usize>().expect("a number") - 1).unwrap_or_default();
        assert!(name == "script" || at.contains(&format!("fn {name}(")), "{line}: {at}");
    }

    // Two rules without a test: one is promised, the other is marked for later. Their ids are
    // assembled here, so that this file doesn't contain them.
    let (promised, later) = (format!("AG-{}", 98), format!("AG-{}", 99));
    let copy = format!("{text}\n- {promised}: Kiosks sing.\n- {later} `(later)`: And dance.\n");
    let (content, _, said) = rules_script(&copy, &[]);
    assert!(!content && said.contains(&promised) && !said.contains(&later), "{said}");
    let (content, _, said) = rules_script(&copy, &["AG"]);
    assert!(!content && said.contains(&promised), "{said}");
    let (content, listed, said) = rules_script(&copy, &["UM"]);
    assert!(
        content && listed.lines().all(|line| line.starts_with("UM-") || line.starts_with(' ')),
        "{said}{listed}"
    );
}

//! Compares `json-output.md` with the result types, and its examples with real output.

use std::collections::BTreeSet;

use bailiwick_tests::harness::Cli;
use bailiwick_tests::tidy;
use serde_json::Value;

use super::page::{Page, code_blocks, code_spans};
use super::source;
use crate::support::{Demo, settings};

const PAGE: &str = "json-output.md";
/// Fields whose content depends on the machine, or on which node answered.
const VOLATILE: [&str; 2] = ["alarms", "decisions"];
/// Files whose serializable types are never printed.
const NOT_RESULTS: [&str; 2] =
    ["crates/cli/src/connection/sso/provider.rs", "crates/cli/src/connection/sso/session.rs"];

#[test]
fn every_field_of_a_result_is_mentioned() {
    let page = Page::read(PAGE);
    let prose: String = page.text.split("```").step_by(2).collect();
    let mentioned: BTreeSet<&str> = code_spans(&prose).collect();

    let (mut missing, mut found) = (BTreeSet::new(), 0);
    for (path, text) in source::read_all(&["crates/admin/src/results/", "crates/cli/src/"]) {
        if NOT_RESULTS.contains(&path.as_str()) {
            continue;
        }
        let is_result = |line: &str| line.starts_with("#[derive(") && line.contains("Serialize");
        let bodies = source::bodies(&text, is_result);
        for field in bodies.iter().flat_map(|body| source::fields(body)) {
            let is_hidden = ["(skip)", "(flatten"].iter().any(|a| field.attributes.contains(a));
            let is_field = field.name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            found += 1;
            if is_field && !is_hidden && !mentioned.contains(field.key()) {
                missing.insert(format!("{path}: {}", field.key()));
            }
        }
    }
    assert!(found > 300, "found only {found} fields");
    assert!(missing.is_empty(), "{PAGE} does not mention these fields: {missing:#?}");
}

#[test]
fn examples_have_the_shape_of_real_output() {
    let home = tempfile::tempdir().expect("a directory");
    let _demo = Demo::start(home.path());
    let cli = Cli::bare(&settings().console_program, home.path());

    let page = Page::read(PAGE);
    let blocks = code_blocks(&page.text);
    assert!(blocks.len() > 10);
    for pair in blocks.chunks(2) {
        let [("sh", command), ("json", example)] = pair else {
            panic!("expected a command and its output: {pair:?}");
        };
        let examples = format!(" '{}'/", tidy::root().join("examples").display());
        let command = command.trim().trim_end_matches(" || true").replace(" examples/", &examples);
        let words = shell_words::split(&command).expect("a command line");
        let ran = cli.run(&words[1..].iter().map(String::as_str).collect::<Vec<_>>());
        assert_same_shape(&serde_json::from_str(example).expect("JSON"), &ran.json(), &command);
    }
}

/// Asserts equal keys, types and `outcome`. Examples shorten lists, so only first items are
/// compared.
fn assert_same_shape(example: &Value, real: &Value, path: &str) {
    match (example, real) {
        (Value::Object(example), Value::Object(real)) => {
            let keys = [example, real].map(|object| object.keys().collect::<BTreeSet<_>>());
            assert_eq!(keys[0], keys[1], "{path}");
            assert_eq!(example.get("outcome"), real.get("outcome"), "{path}");
            for (key, value) in example.iter().filter(|(key, _)| !VOLATILE.contains(&key.as_str()))
            {
                assert_same_shape(value, &real[key], &format!("{path} .{key}"));
            }
        }
        (Value::Array(example), Value::Array(real)) => {
            assert_eq!(example.is_empty(), real.is_empty(), "{path}");
            if let (Some(example), Some(real)) = (example.first(), real.first()) {
                assert_same_shape(example, real, path);
            }
        }
        _ => assert!(
            std::mem::discriminant(example) == std::mem::discriminant(real),
            "{path}: the example has {example}, but the output has {real}"
        ),
    }
}

use std::collections::BTreeMap;

use serde::Deserialize;

use super::*;

#[derive(Deserialize, PartialEq, Debug)]
#[serde(deny_unknown_fields)]
struct File {
    shops: BTreeMap<String, Shop>,
}

#[derive(Deserialize, PartialEq, Debug)]
struct Shop {
    name: String,
    open: bool,
}

const CLEAN: &str = "shops:\n  007:\n    name: Köln\n    open: true\n  no:\n    name: 1.10\n    \
                     open: true\n";

fn read(bytes: &[u8]) -> Result<File, YamlError> {
    load(bytes, Budget::LOCAL, "a list of shops")
}

fn utf_16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(to_bytes).collect()
}

#[test]
fn ordinary_variants_give_the_result_of_the_clean_file() {
    let clean = read(CLEAN.as_bytes()).unwrap();
    assert_eq!(
        (clean.shops["007"].name.as_str(), clean.shops["no"].name.as_str()),
        ("Köln", "1.10")
    );
    let json = "{\n\t\"shops\": {\"007\": {\"name\": \"K\\u00f6ln\", \"open\": true},\n\t\t\"no\": \
                {\"name\": \"1.10\", \"open\": true}}\n}";
    let anchors = "x-base: &base {open: true}\nshops:\n  007: {<<: *base, name: Köln}\n  no:\n    \
                   <<: *base\n    name: 1.10\n";
    let comments = "  # A comment\n".repeat(200);
    let texts = [
        json.to_owned(),
        anchors.to_owned(),
        CLEAN.replace('\n', "\r\n"),
        CLEAN.replace('\n', "\r\r\n"),
        CLEAN.replace('\n', "\r"),
        CLEAN.replace('\n', " \t\n\n"),
        CLEAN.replace(": ", ":\t").replace("\n  no", "\n# Norway\n  no"),
        CLEAN.replace("shops:\n", &format!("shops:\n{comments}")),
        CLEAN.replace("true", "\"true\""),
        CLEAN.trim_end().to_owned(),
        format!("%YAML 1.1\n---\n{CLEAN}...\n"),
        format!("# Reviewed\n\u{feff}--- # Shops\n{CLEAN}---\n"),
        format!("---\n# Source: chart/a.yaml\n---\n# Source: chart/b.yaml\n{CLEAN}\n---\nnull\n"),
    ];
    for text in texts.iter().map(String::as_str).chain([CLEAN]) {
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf_16(text, u16::to_le_bytes),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(read(&bytes).as_ref(), Ok(&clean), "{text:?}");
        }
    }
}

#[test]
fn what_a_failed_step_leaves_behind_is_named() {
    for (text, code, cause) in [
        ("", "document_empty", "no content"),
        ("---\n# Source: chart/a.yaml\n", "document_empty", "no content"),
        ("null\n", "document_empty", "no content"),
        ("<!DOCTYPE html>\n<html><body>Sign in</body></html>", "wrong_content", "HTML page"),
        ("Error: chart not found\n", "wrong_content", "`Error: chart not found`"),
        ("\u{1b}[31mError:\u{1b}[0m no\n", "unprocessed_text", "ANSI colour codes"),
        ("{\"message\": \"Bad credentials\"}", "wrong_content", "`Bad credentials`"),
        ("404: Not Found", "wrong_content", "error message"),
        ("apiVersion: v1\nkind: ConfigMap\n", "wrong_content", "Kubernetes manifest"),
        ("{\"shops\": {\"a\": {\"name\": \"A", "invalid_yaml", "truncated"),
        ("{\"shops\": {\"a\": {\"name\": \"A\",", "invalid_yaml", "truncated"),
    ] {
        let error = read(text.as_bytes()).unwrap_err();
        assert!(error.code() == code && error.to_string().contains(cause), "{text:?}: {error}");
    }
    assert!(read(b"\x1f\x8b\x08\0").unwrap_err().to_string().contains("gzip"));
}

#[test]
fn an_error_names_its_cause_and_its_line() {
    for (line, text, cause) in [
        (3, "<<<<<<< HEAD", "merge conflict marker"),
        (3, "    name: \u{1b}[32mKöln\u{1b}[0m", "ANSI colour codes"),
        (3, "    name: {{ .Values.name }}", "`{{ .Values.name }}` is an unrendered placeholder"),
        (2, "  {{- range .Values.shops }}", "unrendered placeholder"),
        (2, "{% for shop in shops %}", "unrendered placeholder"),
        (4, "    open: ${OPEN}", "`${OPEN}` is an unrendered placeholder"),
        (4, "    open: $OPEN", "`$OPEN` is an unrendered placeholder"),
        (4, "    open: <no value>", "unrendered placeholder"),
        (3, "\tname: Köln", "indented with a tab"),
        (4, "\u{a0}\u{a0}\u{a0}\u{a0}open: true", "U+00A0"),
        (3, "    name:\u{a0}Köln", "U+00A0"),
        (1, "```yaml", "Markdown code fence"),
        (4, "    open: maybe", "`shops.007.open` is `maybe`: expected `true` or `false`"),
        (3, "    name: [Köln]", "`shops.007.name` is a list: expected a single value"),
        (3, "    name: Köln: Dom", "in quotes"),
        (3, "    name: *city", "no anchor"),
        (3, "    nmae: Köln", "unknown field `shops.007.nmae`"),
    ] {
        let mut lines: Vec<&str> = CLEAN.lines().collect();
        lines[line - 1] = text;
        let error = read(lines.join("\r\n").as_bytes()).unwrap_err();
        assert!(error.to_string().contains(cause), "{text}: {error}");
        assert_eq!(error.line(), Some(line as u64), "{text}: {error}");
    }
}

#[test]
fn a_comment_in_json_is_named_wherever_it_is() {
    let json = "{\n  \"shops\": {\n    \"a\": {\n      \"name\": \"A // \\\" /* B\",\n      \
                \"open\": true\n    }\n  }\n}\n";
    assert_eq!(read(json.as_bytes()).unwrap().shops["a"].name, "A // \" /* B");
    for (line, from, to) in [
        (1, "{\n", "// Shops\n{\n"),
        (1, "{\n", "/* Shops\n   of the coast */ {\n"),
        (1, "{\n", "{ // Shops: all\n"),
        (3, "    \"a\"", "    // The first\n    \"a\""),
        (4, "\"name\": ", "\"name\": /* short */ "),
        (4, "B\",", "B\", // short"),
        (5, "true", "true// for now"),
        (9, "\n}\n", "\n}\n// End"),
    ] {
        let error = read(json.replacen(from, to, 1).as_bytes()).unwrap_err();
        assert!(error.to_string().contains("JSON has no comments"), "{to}: {error}");
        assert_eq!(error.line(), Some(line), "{to}: {error}");
    }
    for yaml in ["{shops: {a: {name: A // B, open: true}}}", "{\"shops\": {} # See //shops\n}"] {
        assert!(read(yaml.as_bytes()).is_ok(), "{yaml}");
    }
}

#[test]
fn merge_keys_are_not_limited_by_the_defaults_of_the_library() {
    let shops: String = (0..10_001).map(|n| format!("  s{n}: {{<<: *a}}\n")).collect();
    let text = format!("shops:\n  a: &a {{name: A, open: true}}\n{shops}");
    assert_eq!(read(text.as_bytes()).unwrap().shops.len(), 10_002);
}

#[test]
fn each_limit_is_named_with_its_value() {
    let levels = (1..30).map(|n| format!("x-{n}: &a{n} [*a{0}, *a{0}, *a{0}]\n", n - 1));
    let bomb = format!("x-0: &a0 [[], []]\n{}", levels.collect::<String>());
    let long = format!("x-0: &a {}\nx-1: [{}]", "a".repeat(1 << 20), ["*a"; 300].join(","));
    for (text, limit) in [
        (bomb, "more than 32000000 keys and values"),
        (long, "more than 256 MiB of text"),
        ("[".repeat(40) + &"]".repeat(40), "more than 32 levels"),
        ("[".repeat(100_000), "more than 32 levels"),
    ] {
        let error = read(text.as_bytes()).unwrap_err();
        assert!(
            error.code() == "document_too_complex" && error.to_string().contains(limit),
            "{error}"
        );
    }
}

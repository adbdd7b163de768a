//! Generates the tables of `limits.md` from the constants that are marked `// limits.md: TABLE`.

use super::page::{Page, table};
use super::source::{self, Item};

const TABLES: [&str; 5] = ["policy", "requests", "gateways", "node", "protocol"];

#[test]
fn limits_match_the_constants() {
    let sources = source::read_all(&["crates/", "node/"]);
    let files: Vec<_> = sources.iter().map(|(_, text)| source::constants(text)).collect();

    for constant in files.iter().flatten() {
        let name = &constant.name;
        let is_valid = match table_name(constant) {
            Some(table) => table == "omitted" || TABLES.contains(&table),
            None => !(constant.is_public && name.ends_with("_MAX")),
        };
        assert!(is_valid, "mark `{name}` with `// limits.md: ` and `omitted` or one of {TABLES:?}");
    }

    Page::read("limits.md").assert_blocks(&TABLES.map(|name| (name, limits_table(name, &files))));
}

#[test]
fn values_are_read_as_the_compiler_reads_them() {
    use bailiwick_policy::limits::{KEY_MS_MAX, REQUESTS_OF_PLATFORM_MAX};
    let sources = source::read_all(&["crates/"]);
    let constants = Vec::from_iter(sources.iter().flat_map(|(_, text)| source::constants(text)));
    let scope = Vec::from_iter(&constants);

    assert_eq!(evaluate("KEY_MS_MAX", &scope), KEY_MS_MAX);
    assert_eq!(evaluate("REQUESTS_OF_PLATFORM_MAX", &scope), REQUESTS_OF_PLATFORM_MAX as u64);
    assert_eq!(evaluate("9 - 2 - 12 / 2 / 3 << 1", &[]), 10);
}

fn table_name(constant: &Item) -> Option<&str> {
    constant.attributes.lines().find_map(|line| line.strip_prefix("// limits.md: "))
}

/// The rows are sorted, so that the page does not depend on where a constant is defined.
fn limits_table(name: &str, files: &[Vec<Item>]) -> String {
    let mut rows = Vec::new();
    for file in files {
        for limit in file.iter().filter(|constant| table_name(constant) == Some(name)) {
            // A constant in the same file shadows those in other files.
            let scope: Vec<&Item> = file.iter().chain(files.iter().flatten()).collect();
            rows.push(row(limit, &scope));
        }
    }

    rows.sort();
    table(["Limit", "Value"], rows)
}

fn row(constant: &Item, constants: &[&Item]) -> [String; 2] {
    const TIME: [(u64, &str); 5] =
        [(86_400_000, "days"), (3_600_000, "h"), (60_000, "min"), (1_000, "s"), (1, "ms")];
    const SIZE: [(u64, &str); 4] =
        [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"), (1, "bytes")];

    let name = &constant.name;
    assert!(!constant.summary.is_empty(), "`{name}` has no doc comment");
    let value = evaluate(name, constants);
    let has_unit = |unit: &str| name.split('_').any(|word| word == unit);
    let value = if has_unit("MS") || constant.definition.starts_with("Duration") {
        with_unit(value, &TIME)
    } else if has_unit("S") {
        with_unit(value * 1_000, &TIME)
    } else if has_unit("BYTES") {
        with_unit(value, &SIZE)
    } else if has_unit("CHARS") {
        with_unit(value, &[(1, "characters")])
    } else {
        with_separators(value)
    };
    [constant.summary.clone(), value]
}

/// Formats a value in the largest unit that divides it.
fn with_unit(value: u64, units: &[(u64, &str)]) -> String {
    let (size, unit) = units.iter().find(|(size, _)| value.is_multiple_of(*size)).expect("a unit");
    match (value / size, *unit) {
        (1, "days") => "1 day".to_owned(),
        (count, unit) => format!("{} {unit}", with_separators(count)),
    }
}

fn with_separators(number: u64) -> String {
    match number / 1_000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", with_separators(thousands), number % 1_000),
    }
}

/// Evaluates a constant expression without parentheses. A `Duration` is in milliseconds.
fn evaluate(expression: &str, constants: &[&Item]) -> u64 {
    let value = |text: &str| evaluate(text, constants);
    // The first branch of such a definition is for tests.
    if let Some((_, release)) = expression.split_once(" else { ") {
        return value(release.trim_end_matches(" }"));
    }
    if let Some(seconds) = expression.strip_prefix("Duration::from_secs(") {
        return value(seconds.trim_end_matches(')')) * 1_000;
    }
    for operators in [&[" << "][..], &[" + ", " - "], &[" * ", " / "]] {
        let last = operators.iter().filter_map(|op| Some((expression.rfind(op)?, *op))).max();
        if let Some((at, operator)) = last {
            let (left, right) =
                (value(&expression[..at]), value(&expression[at + operator.len()..]));
            return match operator.trim() {
                "<<" => left << right,
                "+" => left + right,
                "-" => left - right,
                "*" => left * right,
                _ => left / right,
            };
        }
    }
    let operand = expression.trim_end_matches(" as u64");
    match constants.iter().find(|constant| constant.name == operand) {
        Some(constant) => value(constant.definition.split_once(" = ").expect("a value").1),
        None => {
            operand.replace('_', "").parse().unwrap_or_else(|_| panic!("unsupported `{operand}`"))
        }
    }
}

//! The written forms of an action table: a YAML or JSON file, and one line for each row.

use std::sync::Arc;

use bailiwick_policy::action_table::{Condition, PropertySource, Row, Scalar};
use bailiwick_policy::condition::{is_foreign_subject, is_misleading, parse_all};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::document::ActionTablePart;
use serde_json::Value;

use crate::yaml::{self, Budget, YamlError};

/// Precedes a condition whose property a request may omit.
const OPTIONAL: &str = "optional ";

/// A row can't be parsed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "{0}: expected ACTION=SCOPE[,SCOPE…], optionally followed by `if TEST and TEST…`, or \
     ACTION[resource.PROPERTY=VALUE]=SCOPE[,SCOPE…]"
)]
pub struct RowSyntaxError(String);

/// Parses a file that has the form of an entry of `action-tables` in a policy file.
pub fn load(bytes: &[u8], budget: Budget) -> Result<ActionTablePart, YamlError> {
    yaml::load(bytes, budget, "an action table")
}

/// Parses `ACTION=SCOPE,…`, `ACTION=SCOPE,… if TESTS` or `ACTION[SOURCE.PROPERTY=VALUE]=SCOPE,…`.
pub fn parse_row(text: &str) -> Result<Row, RowSyntaxError> {
    let error = |problem: &str| RowSyntaxError(problem.to_owned());
    let (head, scopes) = text.split_once('=').ok_or_else(|| error("the row has no scopes"))?;
    let (action, when, scopes) = match text.split_once('[').filter(|_| head.contains('[')) {
        None => (head, None, scopes),
        Some((action, rest)) => {
            let unclosed = || error("the condition is not followed by `]=` and scopes");
            let (condition, scopes) = rest.rsplit_once("]=").ok_or_else(unclosed)?;
            (action, Some(parse_condition(condition)?), scopes)
        }
    };
    if action.trim().is_empty() {
        return Err(error("the row has no action"));
    }
    // The name of a scope can have spaces, but a test always has an operator.
    let has_operator =
        |(_, tests): &(&str, &str)| tests.contains(['<', '>', '=']) || tests.contains(" in ");
    let (scopes, tests) = scopes.split_once(" if ").filter(has_operator).unwrap_or((scopes, ""));
    let require = parse_all(tests).map_err(RowSyntaxError)?;
    let scopes = scopes.split(',').map(|scope| scope.trim().parse());
    let scopes =
        scopes.collect::<Result<_, _>>().map_err(|bad| RowSyntaxError(format!("{bad}")))?;
    Ok(Row { action: action.trim().into(), when, require, scopes })
}

fn parse_condition(text: &str) -> Result<Condition, RowSyntaxError> {
    let error =
        |problem: &str| RowSyntaxError(format!("condition `{}` {problem}", abbreviate(text)));
    let (path, value) = text.split_once('=').ok_or_else(|| error("has no `=`"))?;
    let marked = path.trim_start().strip_prefix(OPTIONAL);
    let (of, property) = match marked.unwrap_or(path).trim().split_once('.') {
        Some(("resource", property)) => (PropertySource::Resource, property),
        Some(("action", property)) => (PropertySource::Action, property),
        _ => return Err(error("must start with `resource.` or `action.`")),
    };
    let value = value.trim();
    if is_expression(value) {
        return Err(error(
            "can test only one property for equality with a constant; put the value in double quotes to match it",
        ));
    }
    let equals = parse_scalar(value);
    Ok(Condition { of, property: property.trim().into(), equals, optional: marked.is_some() })
}

/// Whether an unquoted value looks like a keyword, a property, a comparison, a range or a second
/// condition.
fn is_expression(value: &str) -> bool {
    let is_bound = |text: &str| text.is_empty() || text.trim().parse::<f64>().is_ok();
    let is_property = |word: &str| {
        ["resource.", "action.", "context.", "subject."].iter().any(|it| word.starts_with(it))
    };
    !value.starts_with('"')
        && (value.starts_with(['<', '>', '=', '!'])
            || value.split_once("..").is_some_and(|(low, high)| is_bound(low) && is_bound(high))
            || value.split([' ', ',', '&', '|', '[']).any(is_property)
            || is_foreign_subject(value)
            || is_misleading(value))
}

/// Reads a JSON boolean, integer or string. Anything else is text as it stands.
fn parse_scalar(text: &str) -> Scalar {
    let as_text = || Scalar::Text(text.into());
    match serde_json::from_str(text) {
        Ok(Value::Bool(value)) => Scalar::Bool(value),
        Ok(Value::Number(number)) => number.as_i64().map_or_else(as_text, Scalar::Integer),
        Ok(Value::String(value)) => Scalar::Text(Arc::from(value)),
        _ => as_text(),
    }
}

/// Formats a row as [`parse_row`] reads it.
pub fn format_row(row: &Row) -> String {
    let when = row.when.as_ref().map(|when| format!("[{}]", format_condition(when)));
    let scopes: Vec<&str> = row.scopes.iter().map(|scope| scope.as_str()).collect();
    let text = format!("{}{}={}", row.action, when.unwrap_or_default(), scopes.join(","));
    if row.require.is_empty() { text } else { format!("{text} if {}", format_tests(row)) }
}

/// Formats the condition or the tests of a row. Empty if it has neither.
pub fn format_tests(row: &Row) -> String {
    let when = row.when.iter().map(format_condition);
    Vec::from_iter(when.chain(row.require.iter().map(ToString::to_string))).join(" and ")
}

/// Formats a condition as `resource.status=archived`.
fn format_condition(when: &Condition) -> String {
    let value = match &when.equals {
        Scalar::Bool(value) => value.to_string(),
        Scalar::Integer(value) => value.to_string(),
        Scalar::Text(text)
            if !text.is_empty()
                && !is_expression(text)
                && parse_scalar(text.trim()) == when.equals =>
        {
            text.to_string()
        }
        Scalar::Text(text) => Value::from(&**text).to_string(),
    };
    let mark = if when.optional { OPTIONAL } else { "" };
    format!("{mark}{}.{}={value}", when.of, when.property)
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::action_table::Table;

    use super::*;

    #[test]
    fn a_row_is_read_as_it_is_written() {
        let text = |text: &str| Some(Scalar::Text(text.into()));
        for (line, equals) in [
            ("read=a.read,a.manage", None),
            ("pay=a.pay if resource.sum <= 5 and creator != subject", None),
            ("write[resource.status=archived]=a.archive", text("archived")),
            ("write[optional resource.status=archived]=a.archive", text("archived")),
            ("write[resource.status=a]=b]=a.archive", text("a]=b")),
            ("delete[action.soft=true]=a.manage", Some(Scalar::Bool(true))),
            ("delete[action.soft=\"true\"]=a.manage", text("true")),
            ("read[resource.level=-3]=a.read", Some(Scalar::Integer(-3))),
            ("read[resource.level=\"1..5\"]=a.read", text("1..5")),
            ("read[resource.owner=\"subject\"]=a.read", text("subject")),
            ("read=a.read if resource.owner != \"subject\"", None),
            ("read[resource.level=007]=a.read", text("007")),
            ("read[resource.level=\" \"]=a.read", text(" ")),
        ] {
            let row = parse_row(line).unwrap();
            assert_eq!(row.when.clone().map(|when| when.equals), equals, "{line}");
            assert_eq!(format_row(&row), line);
        }
    }

    #[test]
    fn a_malformed_row_is_rejected_with_its_problem() {
        for (line, problem) in [
            ("read", "has no scopes"),
            ("=a.read", "has no action"),
            ("read=", "must not be empty"),
            ("read[resource.status=a=a.read", "not followed by `]=`"),
            ("read[status=a]=a.read", "must start with `resource.`"),
            ("read[resource.level==5]=a.read", "only one property for equality"),
            ("read[resource.level=>5]=a.read", "only one property for equality"),
            ("read[resource.level=..5]=a.read", "only one property for equality"),
            ("read[resource.a=1 && action.b=2]=a.read", "only one property for equality"),
            ("read[resource.a=1][resource.b=2]=a.read", "only one property for equality"),
            ("read[resource.owner=subject]=a.read", "with a constant"),
            ("read[resource.owner=principal]=a.read", "with a constant"),
            ("read[resource.owner=subject.id]=a.read", "with a constant"),
            ("read[resource.paid=resource.due]=a.read", "with a constant"),
            ("read=a.read if resource.owner != subject", "would be compared as text"),
            ("read[resource.status]=a.read", "has no `=`"),
        ] {
            let error = parse_row(line).unwrap_err().to_string();
            assert!(error.contains(problem), "{line}: {error}");
        }
    }

    #[test]
    fn a_file_is_yaml_or_json_and_its_errors_have_a_location() {
        let load = |text: &str| load(text.as_bytes(), Budget::LOCAL).map(Table::from);
        let yaml = "creator-property: ownerID\nrows:\n  - action: write\n    when: {of: resource, \
                    property: locked, equals: true}\n    scopes: [a.unlock]\n";
        let json = r#"{"creator_property": "ownerID", "rows": [{"action": "write", "when":
            {"of": "resource", "property": "locked", "equals": true}, "scopes": ["a.unlock"]}]}"#;
        let rows = vec![parse_row("write[resource.locked=true]=a.unlock").unwrap()];
        let table = Table { creator_property: Some("ownerID".into()), rows, ..Table::default() };
        assert_eq!(load(yaml), Ok(table.clone()));
        assert_eq!(load(json), Ok(table));
        for (from, to) in [("true", "1.5"), ("true", "[1]"), ("of: resource", "of: subject")] {
            let error = load(&yaml.replace(from, to)).unwrap_err().to_string();
            assert!(error.starts_with("line 4, "), "{to}: {error}");
        }
    }
}

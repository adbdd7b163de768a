//! Says what a file is if it is not the table that the user meant to import.

use bailiwick_policy::name::abbreviate;

use super::columns::Column;
use super::header::Header;
use super::kind::ImportKind;
use super::layout::Layout;
use crate::import::error::{RowError, RowErrorCode};
use crate::locale::Setting;
use crate::sniff::{Content, sniff};

const EXPECTED: &str = "a CSV file or a workbook";

/// How many bytes at the start of a text are searched for the fields of a document.
const HEAD_BYTES: usize = 8 << 10;

/// The error for an unreadable file that is recognisably something else.
pub(crate) fn content(bytes: &[u8]) -> Option<RowError> {
    let head = String::from_utf8_lossy(bytes.get(..HEAD_BYTES).unwrap_or(bytes));
    let message = match sniff(bytes) {
        Some(Content::Empty) => return None,
        Some(Content::Json) if ["\"openapi\"", "\"swagger\""].iter().any(|f| head.contains(f)) => {
            openapi_message()
        }
        Some(content) => content.refusal(EXPECTED),
        None if head.lines().any(is_version_field) => openapi_message(),
        None if is_yaml(&head) => format!(
            "the file looks like a YAML document, not {EXPECTED}: if it is a policy file, apply \
             it with `bailiwick policy apply`"
        ),
        None => return None,
    };
    Some(RowError::new(1, "file", RowErrorCode::NotCsv, message))
}

fn openapi_message() -> String {
    format!(
        "the file looks like an OpenAPI document, not {EXPECTED}: import it with \
         `bailiwick import openapi`"
    )
}

fn is_version_field(line: &str) -> bool {
    line.starts_with("openapi:") || line.starts_with("swagger:")
}

/// Whether the text starts with a field and has a nested line.
fn is_yaml(text: &str) -> bool {
    let is_content = |line: &&str| !line.trim().is_empty() && !line.starts_with(['#', '%']);
    let mut lines = text.lines().filter(is_content).filter(|line| line.trim_end() != "---");
    let is_key = |key: &str| key.chars().all(|c| c.is_ascii_lowercase() || "-_".contains(c));
    let first = lines.next().and_then(|line| line.split_once(':'));
    first.is_some_and(|(key, _)| is_key(key)) && lines.any(|line| line.starts_with([' ', '-']))
}

/// Checks that a header does not belong to another kind of object. A file of stores has every
/// column that zones need, so it would otherwise create a zone for each store.
pub(crate) fn check_kind(header: &mut Header, columns: &[Column], layout: &Layout) {
    let is_valid = header.errors.is_empty();
    // A caller who maps the key, supplies a required column or keeps labels knows the file.
    let is_deliberate = columns.first().is_some_and(|key| layout.mapping(key.name).is_some())
        || columns.iter().any(|column| column.required && layout.default_of(column.name).is_some())
        || !layout.labels.is_empty();
    let is_import = ImportKind::ALL.iter().any(|kind| kind.columns() == columns);
    if is_valid && (is_deliberate || !is_import) {
        return;
    }
    let others = ImportKind::ALL.into_iter().filter(|kind| kind.columns() != columns);
    let matches = others.filter_map(|kind| Some((kind, evidence(header, kind, layout)?)));
    // Of equal matches the last is chosen, so zones win over concepts.
    let Some((kind, names)) = matches.rev().max_by_key(|(_, names)| names.len()) else { return };
    let noun = if kind == ImportKind::Zones { "zones or concepts" } else { kind.name() };
    let listed: Vec<String> = names.iter().map(|name| format!("`{}`", abbreviate(name))).collect();
    let message = format!(
        "the file looks like a list of {noun}, because it has {}: import it as `{}`",
        listed.join(", "),
        kind.name()
    );
    if let Some(error) = header.errors.first_mut() {
        error.message.push_str(&format!("; {message}"));
        return;
    }
    let ignore: Vec<String> = names.iter().map(|it| layout.syntax.option("ignore", it)).collect();
    let message = format!("{message}, or add {} if this is meant", ignore.join(" "));
    header.errors.push(RowError::new(header.line, "header", RowErrorCode::WrongKind, message));
}

/// The headers that only the other kind reads, if they are enough to tell that the file is its.
fn evidence(header: &Header, kind: ImportKind, layout: &Layout) -> Option<Vec<String>> {
    let other = Header::new(header.line, header.names.clone(), kind.columns(), &Layout::default());
    let reads = |header: &Header, index: usize| header.indexes.iter().any(|(_, at)| *at == index);
    let reads_all_of_ours = header.indexes.iter().all(|(_, index)| reads(&other, *index));
    if !other.errors.is_empty() || (header.errors.is_empty() && !reads_all_of_ours) {
        return None;
    }
    let only_theirs = other.indexes.iter().filter(|(_, index)| !reads(header, *index));
    let names = only_theirs.filter_map(|(_, index)| header.names.get(*index));
    let names: Vec<String> = names.filter(|name| !layout.ignores(name)).cloned().collect();
    // A list of countries or regions has a currency or a time zone too.
    let is_regional = |(column, index): &(&str, usize)| {
        Setting::ALL.iter().any(|it| it.name() == *column) || reads(header, *index)
    };
    let needed = if other.unused().next().is_none() { 1 } else { 2 };
    (names.len() >= needed && !other.indexes.iter().all(is_regional)).then_some(names)
}

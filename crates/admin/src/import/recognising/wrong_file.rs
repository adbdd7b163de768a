//! Identifies a file that is not the table that the user meant to import.

use bailiwick_policy::name::abbreviate;

use super::columns::Column;
use super::header::Header;
use super::kind::ImportKind;
use super::layout::Layout;
use super::matrix_headers::suggest_matrix;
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
    let is_import = ImportKind::ALL.iter().any(|kind| kind.columns() == columns);
    if header.errors.is_empty() && (is_deliberate(columns, layout) || !is_import) {
        return;
    }

    if suggest_matrix(&header.names)
        && let Some(error) = header.errors.first_mut()
    {
        error.message.push_str("; if the file is a permission matrix, import it as `matrix`");
    }

    let others = ImportKind::ALL.into_iter().filter(|kind| kind.columns() != columns);
    let matches = others.filter_map(|kind| Some((kind, evidence(header, kind, layout)?)));
    // `max_by_key` returns the last of equal matches, so reversing lets zones win over concepts.
    let Some((kind, names)) = matches.rev().max_by_key(|(_, names)| names.len()) else { return };

    let message = wrong_kind_message(kind, &names);
    if let Some(error) = header.errors.first_mut() {
        error.message.push_str(&format!("; {message}"));
        return;
    }

    let ignore: Vec<String> = names.iter().map(|it| layout.syntax.option("ignore", it)).collect();
    let message = format!("{message}, or add {} if this is meant", ignore.join(" "));
    header.errors.push(RowError::new(header.line, "header", RowErrorCode::WrongKind, message));
}

/// A caller who maps the key, supplies a required column or keeps labels knows the file.
fn is_deliberate(columns: &[Column], layout: &Layout) -> bool {
    columns.first().is_some_and(|key| layout.mapping(key.name).is_some())
        || columns.iter().any(|column| column.required && layout.default_of(column.name).is_some())
        || !layout.labels.is_empty()
}

fn wrong_kind_message(kind: ImportKind, headers: &[String]) -> String {
    let noun = if kind == ImportKind::Zones { "zones or concepts" } else { kind.name() };
    let listed: Vec<String> =
        headers.iter().map(|name| format!("`{}`", abbreviate(name))).collect();
    format!(
        "the file looks like a list of {noun}, because it has {}: import it as `{}`",
        listed.join(", "),
        kind.name()
    )
}

/// The headers that only another kind reads, if they suffice to identify the file as that kind.
fn evidence(header: &Header, kind: ImportKind, layout: &Layout) -> Option<Vec<String>> {
    let other = Header::new(header.line, header.names.clone(), kind.columns(), &Layout::default());
    let reads_all_of_ours = header.indexes.iter().all(|(_, index)| other.reads(*index));
    if !other.errors.is_empty() || (header.errors.is_empty() && !reads_all_of_ours) {
        return None;
    }

    let additional = other.indexes.iter().filter(|(_, index)| !header.reads(*index));
    // A list of countries or regions has a currency or a time zone too.
    if additional.clone().all(|(column, _)| is_regional_setting(column)) {
        return None;
    }

    let names: Vec<String> = additional
        .filter_map(|(_, index)| header.names.get(*index))
        .filter(|name| !layout.ignores(name))
        .cloned()
        .collect();
    let needed = if other.unused().next().is_none() { 1 } else { 2 };
    (names.len() >= needed).then_some(names)
}

fn is_regional_setting(column: &str) -> bool {
    Setting::ALL.iter().any(|setting| setting.name() == column)
}

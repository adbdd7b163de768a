//! Makes the content of an exported file agree with its extension.

use std::path::Path;

use crate::exit::CliError;

/// The extensions that promise a format. Any other says nothing about the content.
const KNOWN: [&str; 15] = [
    "csv", "gz", "html", "json", "jsonl", "ods", "parquet", "pdf", "tsv", "xls", "xlsx", "xml",
    "yaml", "yml", "zip",
];

pub(crate) const CSV: &[&str] = &["csv"];
/// For the exports that have a choice of [`delimiter`].
pub(crate) const DELIMITED: &[&str] = &["csv", "tsv"];
pub(crate) const YAML: &[&str] = &["yaml", "yml"];

/// A file's extension in lower case, if it promises a format. Fails if that is not among `offered`.
pub(crate) fn extension(file: &Path, offered: &[&str]) -> Result<Option<&'static str>, CliError> {
    let given = file.extension().unwrap_or_default();
    let known = KNOWN.into_iter().find(|known| given.eq_ignore_ascii_case(known));

    match known {
        Some(extension) if !offered.contains(&extension) => Err(CliError::Usage(format!(
            "cannot write `{}` as .{extension}: use a name that ends in .{}",
            file.display(),
            offered.join(" or .")
        ))),
        _ => Ok(known),
    }
}

/// Whether an export is written as JSON, rather than in the format with the `usual` extensions.
pub(crate) fn is_json(
    file: Option<&Path>,
    has_json_flag: bool,
    usual: &[&str],
) -> Result<bool, CliError> {
    let Some(file) = file else { return Ok(has_json_flag) };

    match extension(file, &[usual, &["json"]].concat())? {
        Some("json") => Ok(true),
        // With `--json`, only the result is JSON. JSON is valid YAML, so a YAML file can follow it.
        Some("csv" | "tsv") => Ok(false),
        _ => Ok(has_json_flag),
    }
}

/// The delimiter that was given, or else the one that the file's extension implies.
pub(crate) fn delimiter(file: Option<&Path>, given: Option<u8>) -> u8 {
    let is_tsv = file.and_then(Path::extension).is_some_and(|it| it.eq_ignore_ascii_case("tsv"));
    given.unwrap_or(if is_tsv { b'\t' } else { b',' })
}

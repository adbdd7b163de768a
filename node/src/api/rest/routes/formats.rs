//! What the routes of reports and files share: pages, downloads, CSV options, and errors in files.

use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_admin::backend::CallError;
use bailiwick_admin::import::{HiddenRows, ImportError, Layout, OptionSyntax, causes};
use bailiwick_admin::parse::{parse_default, parse_delimiter, parse_encoding, parse_map};
use bailiwick_admin::policy_file::PolicyFileError;
use bailiwick_policy::document::SelectionError;
use bailiwick_rpc::api::ApiError;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::api::rest::output::stamp;
use crate::api::rest::problem::RowProblem;
use crate::api::rest::table::JSON;
use crate::api::rest::{Call, Describe, Paging, Problem};
use crate::service::{Exported, FileError};

pub const CSV: &str = "text/csv";
pub const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
/// The media types of a table. They only admit the request: the content decides how it is read.
const TABLE_TYPES: [&str; 7] = [
    CSV,
    "text/tab-separated-values",
    XLSX,
    "application/vnd.ms-excel.sheet.macroenabled.12",
    "application/vnd.ms-excel",
    "application/vnd.oasis.opendocument.spreadsheet",
    "application/octet-stream",
];
pub const YAML: &str = "application/yaml";

/// Maximum number of errors in a file that the management API lists. The rest are only counted.
// limits.md: requests
pub const LISTED_ERRORS_MAX: usize = 1_000;

/// A page of a report.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub struct Paged<T> {
    #[serde(flatten)]
    report: T,
    /// The `cursor` of the next page, or null on the last page.
    next_cursor: Option<String>,
}

impl<T> Paged<T> {
    /// `next` is the service's own cursor.
    pub fn new(report: T, next: Option<String>) -> Self {
        Self { report, next_cursor: next.as_deref().map(Paging::cursor) }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TableFormat {
    Json,
    Csv,
}

#[derive(Deserialize, JsonSchema)]
pub struct TableOutput {
    /// The default is `json`.
    format: Option<TableFormat>,
    /// With `format=csv`, the column delimiter, such as `;` or `tab`. The default is a comma.
    delimiter: Option<String>,
}

impl TableOutput {
    /// The delimiter, or `None` for JSON.
    pub fn csv_delimiter(self) -> Result<Option<u8>, Problem> {
        match (self.format, delimiter(self.delimiter)?) {
            (Some(TableFormat::Csv), delimiter) => Ok(Some(delimiter.unwrap_or(b','))),
            (Some(TableFormat::Json) | None, None) => Ok(None),
            (Some(TableFormat::Json) | None, Some(_)) => {
                Err(Problem::invalid("delimiter", "requires `format=csv`"))
            }
        }
    }
}

#[derive(Deserialize, JsonSchema)]
pub struct CsvLayout {
    /// `COLUMN=HEADER` reads a column from a differently named header.
    #[serde(default)]
    map: Vec<String>,
    /// A header of the file, or a column, that is not read.
    #[serde(default)]
    ignore: Vec<String>,
    /// `COLUMN=VALUE` is used if the column is missing or its cell is blank.
    #[serde(default)]
    default: Vec<String>,
    /// The column delimiter, such as `;` or `tab`. By default it is detected from the header.
    delimiter: Option<String>,
    /// The text encoding, such as `windows-1252`. The default is UTF-8.
    encoding: Option<String>,
    /// The sheet of a workbook. The default is the only visible sheet with the required columns.
    sheet: Option<String>,
    /// What to do with a workbook's hidden and filtered rows. By default such a file is refused.
    hidden_rows: Option<HiddenRows>,
}

impl CsvLayout {
    pub fn parse(self) -> Result<Layout, Problem> {
        let maps = self.map.iter().map(|text| parse_map(text)).collect::<Result<_, _>>();
        let defaults =
            self.default.iter().map(|text| parse_default(text)).collect::<Result<_, _>>();
        let encoding = self.encoding.as_deref().map(parse_encoding).transpose();
        Ok(Layout {
            maps: maps.map_err(|error| Problem::invalid("map", error))?,
            ignored: self.ignore,
            defaults: defaults.map_err(|error| Problem::invalid("default", error))?,
            delimiter: delimiter(self.delimiter)?,
            encoding: encoding.map_err(|error| Problem::invalid("encoding", error))?,
            sheet: self.sheet,
            hidden_rows: self.hidden_rows,
            syntax: OptionSyntax::QueryParameters,
            ..Layout::default()
        })
    }
}

pub fn delimiter(text: Option<String>) -> Result<Option<u8>, Problem> {
    let delimiter = text.as_deref().map(parse_delimiter).transpose();
    delimiter.map_err(|error| Problem::invalid("delimiter", error))
}

/// Checks that a parameter is from 1 to `max`.
pub fn in_range(name: &str, value: usize, max: usize) -> Result<usize, Problem> {
    if (1..=max).contains(&value) {
        return Ok(value);
    }
    Err(Problem::invalid(name, format!("must be from 1 to {max}")))
}

/// Fails if the query has one of these parameters, which select a part of a JSON result.
pub fn refuse_with_csv(call: &Call, names: &[&str]) -> Result<(), Problem> {
    match names.iter().find(|name| call.query().contains_key(**name)) {
        Some(name) => Err(Problem::invalid(name, "CSV always has all rows: omit this parameter")),
        None => Ok(()),
    }
}

/// Declares a body that is an object in JSON or in YAML.
pub fn consumes_document<'a, 'b>(operation: &'a mut Describe<'b>) -> &'a mut Describe<'b> {
    let object = json!({ "type": "object", "additionalProperties": true });
    operation.body(JSON, object.clone()).body(YAML, object)
}

/// Declares a body that is a CSV file or a workbook.
pub fn consumes_table<'a, 'b>(operation: &'a mut Describe<'b>) -> &'a mut Describe<'b> {
    TABLE_TYPES.into_iter().fold(operation, |operation, media_type| operation.consumes(media_type))
}

/// Declares the response that [`download`] makes.
pub fn produces(operation: &mut Describe<'_>, media_type: &'static str, description: &str) {
    let headers = ["X-Bailiwick-Revision", "X-Bailiwick-Receipt", "X-Bailiwick-Partial"];
    operation.produces(media_type, description).response(StatusCode::OK, "", &headers);
}

/// Responds with a file.
pub fn download(call: &Call, media_type: &str, file: Exported) -> Response {
    let charset = if media_type == CSV { "; charset=utf-8" } else { "" };
    let content_type = [(CONTENT_TYPE, format!("{media_type}{charset}"))];
    let mut response = (content_type, file.content).into_response();
    stamp(&mut response, call, file.revision, None);
    if file.is_partial {
        response.headers_mut().insert("x-bailiwick-partial", HeaderValue::from_static("true"));
    }
    response
}

impl From<CallError> for Problem {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Api(error) => error.into(),
            other => ApiError::new(ApiError::UNAVAILABLE, other.to_string()).into(),
        }
    }
}

impl From<FileError> for Problem {
    fn from(error: FileError) -> Self {
        let invalid = StatusCode::UNPROCESSABLE_ENTITY;
        match error {
            FileError::Service(error) => error.into(),
            FileError::Tests(error) => Self::new(invalid, error.code(), error.to_string()),
            FileError::Policy(error) => {
                let remedy = match error {
                    PolicyFileError::OtherOrg { .. } => {
                        ", or pass `from_other_org=true` to copy it"
                    }
                    PolicyFileError::Selection(SelectionError::Differs(_)) => {
                        "; align them, or pass `force=true` to accept that"
                    }
                    PolicyFileError::InterimAccess => {
                        ", or pass `allow_interim_access=true` to accept that"
                    }
                    _ => "",
                };
                let status = match error {
                    PolicyFileError::UnknownOrg(_) => StatusCode::NOT_FOUND,
                    PolicyFileError::ExportForbidden(_) => StatusCode::FORBIDDEN,
                    _ => invalid,
                };
                Self::new(status, error.code(), format!("{error}{remedy}"))
            }
            FileError::Import(error) => import_problem(error),
        }
    }
}

fn import_problem(error: ImportError) -> Problem {
    let status = StatusCode::UNPROCESSABLE_ENTITY;
    let code = error.code().to_owned();
    match error {
        ImportError::InvalidOption { option, message } => {
            Problem::invalid(&option.replace('-', "_"), message)
        }
        ImportError::InvalidRows(errors) => {
            let count = errors.len() as u64;
            let first = errors.first().map(ToString::to_string).unwrap_or_default();
            let detail = format!("the file is invalid, and nothing was applied: line {first}");
            let rows =
                causes::sample(&errors, LISTED_ERRORS_MAX).into_iter().map(|error| RowProblem {
                    line: error.line,
                    column: error.column.clone(),
                    code: error.code.as_str().to_owned(),
                    detail: error.message.clone(),
                });
            Problem::new(status, &code, detail).with_errors(rows.collect(), count)
        }
        ImportError::TooManyLeavers(_) | ImportError::RowTooLarge(_) => {
            Problem::new(status, &code, error.to_string())
        }
        ImportError::Encode(error) => error.into(),
        ImportError::Call(error) => error.into(),
    }
}

//! The permission matrices, in windows of JSON or whole as CSV or a workbook.

use axum::response::Response;
use bailiwick_admin::results::matrix::{Matrix, MatrixReader};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::matrix::{Folding, MatrixKind, MatrixQuery, Span};
use bailiwick_rpc::api::{GroupUsageRequest, MatrixRequest};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::api::rest::routes::formats::{self, CSV, XLSX};
use crate::api::rest::table::Output;
use crate::api::rest::types::Where;
use crate::api::rest::{Api, Call, Consistency, Org, Path, Problem, Query, Reply, Valid};
use crate::service::MatrixFormat;

/// The rows or columns of a window whose request sets no limit.
const DEFAULT_SPAN: usize = 100;

pub fn register(api: &mut Api) {
    let path = "/v1/orgs/{org}/matrices/{matrix}";
    let mut operation = api.get(path, "getMatrix", "Get a permission matrix", get);
    operation.description(
        "A window may have fewer rows and columns than requested. To read further windows of the \
         same revision, send the consistency level `at_exactly`.",
    );
    Reply::<MatrixWindow>::describe(&mut operation);
    formats::produces(&mut operation, CSV, "With `format=csv`, the whole matrix.");
    formats::produces(&mut operation, XLSX, "With `format=xlsx`, the whole matrix as a workbook.");
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "MatrixFormat")]
enum Format {
    Json,
    Csv,
    Xlsx,
}

#[derive(Deserialize, JsonSchema)]
struct MatrixOutput {
    /// The default is `json`. A workbook of access groups has the sheets Data and Config.
    format: Option<Format>,
    /// With `format=csv`, the column delimiter, such as `;` or `tab`. The default is a comma.
    delimiter: Option<String>,
    /// With `format=csv`, adds a last record with the revision, so that an import keeps later
    /// changes. A workbook always has that record.
    #[serde(default)]
    origin: bool,
}

impl MatrixOutput {
    /// The format of the file, or `None` for JSON.
    fn file_format(self) -> Result<Option<MatrixFormat>, Problem> {
        let records_origin = self.origin;
        match (self.format, formats::delimiter(self.delimiter)?) {
            (Some(Format::Csv), delimiter) => {
                Ok(Some(MatrixFormat::Csv { delimiter: delimiter.unwrap_or(b','), records_origin }))
            }
            (_, Some(_)) => Err(Problem::invalid("delimiter", "requires `format=csv`")),
            (Some(Format::Xlsx), None) => Ok(Some(MatrixFormat::Workbook)),
            _ if records_origin => Err(Problem::invalid("origin", "requires `format=csv`")),
            (Some(Format::Json) | None, None) => Ok(None),
        }
    }
}

#[derive(Deserialize, JsonSchema)]
struct MatrixPath {
    /// The matrix, named by its columns and then its rows.
    #[schemars(schema_with = "kind_schema")]
    matrix: MatrixKind,
}

fn kind_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "enum": MatrixKind::ALL })
}

#[derive(Deserialize, JsonSchema)]
struct Selection {
    /// Comma-separated terms, of which a row's name or ID must contain one. `=TERM` must equal it.
    rows: Option<String>,
    /// Terms for the columns, in the syntax of `rows`.
    columns: Option<String>,
    /// Hides the rows and columns in which nothing is granted.
    #[serde(default)]
    granted_only: bool,
    /// Shows only the rows that differ between the columns; with `compare_with`, only what changed.
    #[serde(default)]
    differences_only: bool,
    /// Lists the children of every row, such as the endpoints of each resource.
    #[serde(default)]
    unfold: bool,
    /// Shows only what is in use within this place.
    place: Option<Valid<Place>>,
    /// Shows only the access groups of the stores that match this selector.
    r#where: Option<Where>,
    /// An earlier revision. Cells that have changed since then also have their earlier value.
    compare_with: Option<u64>,
    /// For access groups: marks what none of a group's stores and applications has called in this
    /// many days.
    #[schemars(range(min = 1))]
    unused_days: Option<u32>,
    /// The index of the window's first row, from 0.
    row_offset: Option<u32>,
    /// The most rows in the window. The default is 100.
    #[schemars(range(min = 1, max = PAGE_ROWS_MAX))]
    row_limit: Option<usize>,
    /// The index of the window's first column, from 0.
    column_offset: Option<u32>,
    /// The most columns in the window. The default is 100.
    #[schemars(range(min = 1, max = PAGE_ROWS_MAX))]
    column_limit: Option<usize>,
}

/// Some rows and columns of a permission matrix.
#[derive(Serialize, JsonSchema)]
struct MatrixWindow {
    #[serde(flatten)]
    matrix: Matrix,
    /// The index of the first of `rows`.
    row_offset: usize,
    /// The number of rows that match the filters.
    row_total: usize,
    column_offset: usize,
    column_total: usize,
}

fn span(name: &str, offset: Option<u32>, limit: Option<usize>) -> Result<Span, Problem> {
    let count = formats::in_range(name, limit.unwrap_or(DEFAULT_SPAN), PAGE_ROWS_MAX)?;
    Ok(Span { offset: offset.unwrap_or(0) as usize, count })
}

async fn get(
    call: Call,
    Org(org): Org,
    Path(path): Path<MatrixPath>,
    Query(selection): Query<Selection>,
    Query(output): Query<MatrixOutput>,
    Consistency(at): Consistency,
) -> Result<Response, Problem> {
    let query = MatrixQuery {
        kind: path.matrix,
        rows: span("row_limit", selection.row_offset, selection.row_limit)?,
        columns: span("column_limit", selection.column_offset, selection.column_limit)?,
        row_filter: selection.rows.unwrap_or_default(),
        column_filter: selection.columns.unwrap_or_default(),
        folding: Folding { all: selection.unfold.then_some(false), ..Folding::default() },
        granted_only: selection.granted_only,
        differences_only: selection.differences_only,
        place: selection.place.map(|place| place.0),
        stores: selection.r#where.map(|selector| selector.0.to_string()),
        complete: true,
    };
    let compare_with = selection.compare_with.map(Revision);
    let usage = match selection.unused_days {
        Some(_) if query.kind.class().is_none() => {
            return Err(Problem::invalid("unused_days", "applies only to access groups"));
        }
        Some(days) => {
            let request = GroupUsageRequest { org: Some(org.clone()), days, at: at.clone() };
            Some(call.service().read(call.caller(), request).await?)
        }
        None => None,
    };
    let request = MatrixRequest { org: Some(org), query: query.clone(), at, compare_with };

    if let Some(format) = output.file_format()? {
        let window = ["row_offset", "row_limit", "column_offset", "column_limit"];
        formats::refuse_with_csv(&call, &window)?;
        let file = call.service().export_matrix(call.caller(), request, usage, format).await?;
        let media_type = if format == MatrixFormat::Workbook { XLSX } else { CSV };
        return Ok(formats::download(&call, media_type, file));
    }

    let reply = call.service().read(call.caller(), request).await?;
    let row_offset = reply.window.row_offset;
    let row_total = reply.window.row_total;
    let column_offset = reply.window.column_offset;
    let column_total = reply.window.column_total;

    let mut reader = MatrixReader::new(query);
    reader.add(reply.window);
    let mut matrix = reader.finish(reply.revision, compare_with);
    if let Some(usage) = &usage {
        matrix.mark_unused(usage);
    }

    let window = MatrixWindow { matrix, row_offset, row_total, column_offset, column_total };
    Ok(Reply::new(&call, reply.revision, Some(reply.staleness_ms), window).respond())
}

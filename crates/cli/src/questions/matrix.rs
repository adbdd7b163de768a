//! The commands `policy matrix` and `export matrix`: read a whole permission matrix at one revision,
//! and print or save it.

pub(crate) mod actions;
mod text;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;

use bailiwick_admin::results::matrix::{Matrix, MatrixReader, SPREADSHEET_COLUMNS};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::matrix::{Folding, MatrixKind, MatrixQuery};
use bailiwick_policy::suggest::{GroupRecords, GroupUsage};
use bailiwick_rpc::api::{At, GroupUsageRequest, MatrixRequest};
use serde::Serialize;
use serde_json::json;

use crate::args::{MatrixExport, MatrixFlags};
use crate::context::Context;
use crate::context::built_ins::BuiltIns;
use crate::escape::safe_json;
use crate::exit::CliError;
use crate::output::file_format::{self, DELIMITED};
use crate::output::new_file;
use crate::output::render::{Block, Render, Text};

const EXTENSIONS: &[&str] = &["csv", "tsv", "xlsx", "json"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Table,
    Json,
    /// With this delimiter.
    Csv(u8),
    Workbook,
}

/// The result of `policy matrix`.
#[derive(Serialize)]
pub(crate) struct MatrixOutput {
    #[serde(flatten)]
    content: Content,
    #[serde(skip)]
    remarks: Vec<String>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Content {
    Table(Matrix),
    Csv { csv: String },
    Saved { file: String, rows: usize, columns: usize, revision: Revision },
}

/// Reads a matrix, and formats or saves it as the flags ask.
pub(crate) async fn matrix(
    context: &Context<'_>,
    kind: MatrixKind,
    flags: &MatrixFlags,
) -> Result<MatrixOutput, CliError> {
    let format = format(context, flags)?;
    let file = new_file::named(flags.out.as_deref());
    if let Some(path) = file
        && path.symlink_metadata().is_ok()
    {
        return Err(write_error(path, &ErrorKind::AlreadyExists.into()));
    }

    let built_ins = BuiltIns::all_if(flags.built_in || format != Format::Table);
    let is_workbook = format == Format::Workbook;
    let mut at = context.at();
    let mut matrices = Vec::new();
    let mut remarks = Vec::new();
    for kind in if is_workbook { Matrix::sheets(kind) } else { vec![kind] } {
        let (mut matrix, cluster) = read(context, kind, flags, built_ins, at).await?;
        at = At::AtExactly(matrix.revision);
        if let Some(days) = flags.unused {
            remarks = mark_unused(context, &mut matrix, days).await?;
        }
        if is_workbook || (flags.records_origin && file.is_some()) {
            matrix.record_origin(cluster, context.org().await?);
        }
        matrices.push(matrix);
    }

    if flags.rows.is_empty() || flags.columns.is_empty() {
        remarks.extend(built_ins.hint().map(str::to_owned));
    }
    if context.sees_a_part().await {
        remarks.push("the matrix contains only what you are permitted to see".to_owned());
    }
    if matches!(format, Format::Csv(_))
        && matrices.iter().any(|matrix| matrix.columns.len() > SPREADSHEET_COLUMNS)
    {
        remarks.push(format!(
            "spreadsheets show only the first {SPREADSHEET_COLUMNS} columns: select fewer with \
             --columns or --place"
        ));
    }

    let content = match (file, format) {
        (Some(path), _) => save(&matrices, format, path)?,
        (None, Format::Csv(delimiter)) => Content::Csv { csv: csv(&matrices, delimiter)? },
        (None, _) => Content::Table(matrices.remove(0)),
    };
    Ok(MatrixOutput { content, remarks })
}

/// Saves a matrix with its origin, or prints it as CSV.
pub(crate) async fn export(
    context: &Context<'_>,
    args: &MatrixExport,
) -> Result<MatrixOutput, CliError> {
    matrix(context, args.kind, &args.flags()).await
}

fn format(context: &Context<'_>, flags: &MatrixFlags) -> Result<Format, CliError> {
    let file = flags.out.as_deref();
    let asks_for_csv = flags.csv || flags.delimiter.is_some();
    let choose_one = |other: &str| {
        let message = "cannot be combined with --csv or --delimiter: choose one format";
        Err(CliError::Usage(format!("{other} {message}")))
    };

    let extension = file.map(|file| file_format::extension(file, EXTENSIONS)).transpose()?;
    if extension.flatten() == Some("xlsx") {
        return if asks_for_csv { choose_one("a workbook") } else { Ok(Format::Workbook) };
    }
    if file_format::is_json(file, context.common.json, DELIMITED)? {
        return if asks_for_csv { choose_one("--json") } else { Ok(Format::Json) };
    }
    if asks_for_csv || file.is_some() {
        return Ok(Format::Csv(file_format::delimiter(file, flags.delimiter)));
    }
    Ok(Format::Table)
}

/// Reads all windows at the revision of the first. Also returns the key of the cluster.
async fn read(
    context: &Context<'_>,
    kind: MatrixKind,
    flags: &MatrixFlags,
    built_ins: BuiltIns,
    mut at: At,
) -> Result<(Matrix, String), CliError> {
    let mut reader = MatrixReader::new(MatrixQuery {
        kind,
        row_filter: flags.rows.clone(),
        column_filter: flags.columns.clone(),
        folding: Folding { all: flags.unfold.then_some(false), ..Folding::default() },
        granted_only: flags.granted_only,
        differences_only: flags.differences_only,
        place: context.names().optional_place(flags.place.as_ref()).await?,
        stores: flags.selector.as_ref().map(ToString::to_string),
        ..MatrixQuery::default()
    });
    let org = context.org().await?;
    let compare_with = flags.compare_with.map(Revision);

    let mut revision = Revision::default();
    let mut cluster = String::new();
    while let Some(query) = reader.next_query() {
        let request = MatrixRequest { org: Some(org.clone()), query, at, compare_with };
        let reply = built_ins.call(context.api, request).await?;
        revision = reply.revision;
        cluster = reply.cluster;
        at = At::AtExactly(revision);
        reader.add(reply.window);
    }
    Ok((reader.finish(revision, compare_with), cluster))
}

/// Writes a new file. Only a workbook has more than one matrix.
fn save(matrices: &[Matrix], format: Format, path: &Path) -> Result<Content, CliError> {
    let bytes = match format {
        Format::Workbook => {
            Matrix::to_workbook(matrices).map_err(|error| CliError::Local(error.to_string()))?
        }
        Format::Csv(delimiter) => marked(csv(matrices, delimiter)?).into_bytes(),
        Format::Json | Format::Table => (safe_json(&json!(matrices.first())) + "\n").into_bytes(),
    };
    new_file::private(path, &bytes).map_err(|error| write_error(path, &error))?;

    Ok(Content::Saved {
        file: path.display().to_string(),
        rows: matrices.iter().flat_map(Matrix::object_rows).count(),
        columns: matrices.iter().map(|matrix| matrix.columns.len()).max().unwrap_or_default(),
        revision: matrices.first().map(|matrix| matrix.revision).unwrap_or_default(),
    })
}

fn csv(matrices: &[Matrix], delimiter: u8) -> Result<String, CliError> {
    let bytes = matrices.first().map(|matrix| matrix.to_csv(delimiter)).transpose();
    let bytes = bytes.map_err(|error| CliError::Local(error.to_string()))?;
    Ok(String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned())
}

/// Marks the unused cells, and returns what the marks mean.
async fn mark_unused(
    context: &Context<'_>,
    matrix: &mut Matrix,
    days: u32,
) -> Result<Vec<String>, CliError> {
    if matrix.kind.class().is_none() {
        let message = "--unused applies only to access groups: use `audit usage --unused`";
        return Err(CliError::Usage(message.to_owned()));
    }

    let request = GroupUsageRequest { org: Some(context.org().await?), days, at: context.at() };
    let usage = context.api.call(request).await?;
    matrix.mark_unused(&usage);

    let mut groups_by_meaning = BTreeMap::<String, Vec<&str>>::new();
    for column in &matrix.columns {
        let records = usage.groups.get(column.id.as_str());
        let meaning = records.map_or(GroupUsage::UNMARKED.to_owned(), GroupRecords::describe);
        groups_by_meaning.entry(meaning).or_default().push(&column.name);
    }

    let remark =
        |(meaning, groups): (String, Vec<&str>)| format!("{}: {meaning}", groups.join(", "));
    Ok(groups_by_meaning.into_iter().map(remark).collect())
}

/// Adds a byte order mark if needed. Without one, some spreadsheets assume a legacy encoding.
fn marked(csv: String) -> String {
    if csv.is_ascii() { csv } else { format!("\u{feff}{csv}") }
}

fn write_error(path: &Path, error: &io::Error) -> CliError {
    CliError::Local(match error.kind() {
        ErrorKind::AlreadyExists => {
            format!("file {} already exists: choose another name", path.display())
        }
        _ => format!("cannot write {}: {error}", path.display()),
    })
}

impl Render for MatrixOutput {
    fn render(&self, text: &mut Text) {
        match &self.content {
            Content::Table(matrix) => text::render(matrix, text),
            Content::Csv { csv } => text.blocks.push(Block::Raw(csv.clone())),
            Content::Saved { file, rows, columns, revision } => text.note(format!(
                "wrote {} and {} at revision {revision} to {file}",
                counted(*rows as u64, "row"),
                counted(*columns as u64, "column")
            )),
        }
    }

    fn remarks(&self) -> Vec<String> {
        self.remarks.clone()
    }
}

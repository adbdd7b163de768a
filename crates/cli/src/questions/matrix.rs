//! The `policy matrix` command: reads a whole permission matrix at one revision, and prints or
//! saves it.

pub(crate) mod actions;
mod text;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;

use bailiwick_admin::results::matrix::{Matrix, MatrixReader};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::matrix::{Folding, MatrixQuery};
use bailiwick_policy::suggest::{GroupRecords, GroupUsage};
use bailiwick_rpc::api::{At, GroupUsageRequest, MatrixRequest};
use serde::Serialize;
use serde_json::json;

use crate::args::MatrixVerb;
use crate::context::Context;
use crate::context::built_ins::BuiltIns;
use crate::escape::safe_json;
use crate::exit::CliError;
use crate::output::file_format::{self, DELIMITED};
use crate::output::new_file;
use crate::output::render::{Block, Render, Text};

/// The number of matrix columns that fit in a spreadsheet, next to the three of the row heading.
const SPREADSHEET_COLUMNS: usize = 16_384 - 3;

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
    verb: &MatrixVerb,
) -> Result<MatrixOutput, CliError> {
    let flags = verb.flags();
    let json = file_format::is_json(flags.out.as_deref(), context.common.json, DELIMITED)?;
    if json && (flags.csv || flags.delimiter.is_some()) {
        let message = "--json cannot be combined with --csv or --delimiter: choose one format";
        return Err(CliError::Usage(message.to_owned()));
    }
    let file = new_file::named(flags.out.as_deref());
    if let Some(path) = file
        && path.symlink_metadata().is_ok()
    {
        return Err(write_error(path, &ErrorKind::AlreadyExists.into()));
    }

    let is_csv = !json && (flags.csv || flags.delimiter.is_some() || flags.out.is_some());
    let built_ins = BuiltIns::all_if(flags.built_in || json || is_csv);
    let mut matrix = read(context, verb, built_ins).await?;

    let mut remarks = Vec::new();
    if let Some(days) = flags.unused {
        remarks = mark_unused(context, &mut matrix, days).await?;
    }
    if flags.rows.is_empty() || flags.columns.is_empty() {
        remarks.extend(built_ins.hint().map(str::to_owned));
    }
    if context.sees_a_part().await {
        remarks.push("the matrix contains only what you are permitted to see".to_owned());
    }
    if is_csv && matrix.columns.len() > SPREADSHEET_COLUMNS {
        remarks.push(format!(
            "spreadsheets show only the first {SPREADSHEET_COLUMNS} columns: select fewer with \
             --columns or --place"
        ));
    }
    let csv = || {
        let bytes = matrix.to_csv(file_format::delimiter(flags.out.as_deref(), flags.delimiter));
        let bytes = bytes.map_err(|error| CliError::Local(error.to_string()))?;
        Ok::<_, CliError>(String::from_utf8_lossy(&bytes).into_owned())
    };
    let content = match file {
        Some(path) => {
            let text = if json { safe_json(&json!(matrix)) + "\n" } else { marked(csv()?) };
            new_file::private(path, &text).map_err(|error| write_error(path, &error))?;
            Content::Saved {
                file: path.display().to_string(),
                rows: matrix.object_rows().count(),
                columns: matrix.columns.len(),
                revision: matrix.revision,
            }
        }
        None if is_csv => Content::Csv { csv: csv()? },
        None => Content::Table(matrix),
    };
    Ok(MatrixOutput { content, remarks })
}

/// Reads all windows at the revision of the first.
async fn read(
    context: &Context<'_>,
    verb: &MatrixVerb,
    built_ins: BuiltIns,
) -> Result<Matrix, CliError> {
    let flags = verb.flags();
    let mut reader = MatrixReader::new(MatrixQuery {
        kind: verb.kind(),
        row_filter: flags.rows.clone(),
        column_filter: flags.columns.clone(),
        folding: Folding { all: flags.unfold.then_some(false), ..Folding::default() },
        granted_only: flags.granted_only,
        differences_only: flags.differences_only,
        place: context.names().optional_place(flags.place.as_ref()).await?,
        stores: flags.selector.as_ref().map(ToString::to_string),
        ..MatrixQuery::default()
    });
    let (org, compare_with) = (context.org().await?, flags.compare_with.map(Revision));
    let (mut at, mut revision) = (context.at(), Revision::default());
    while let Some(query) = reader.next_query() {
        let request = MatrixRequest { org: Some(org.clone()), query, at, compare_with };
        let reply = built_ins.call(context.api, request).await?;
        revision = reply.revision;
        at = At::AtExactly(revision);
        reader.add(reply.window);
    }
    Ok(reader.finish(revision, compare_with))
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

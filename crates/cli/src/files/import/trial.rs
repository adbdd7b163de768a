//! The dry run of the console's import wizard, which returns a file's columns, and either its
//! errors or its preview.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::import::{ColumnUse, Notes, RowError, Survey, causes};
use bailiwick_rpc::api::PreviewReply;

use super::result::ImportResult;
use super::{Source, Tried, import};
use crate::args::Import;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::write::action::Imported;

/// Maximum number of leading rows, and of errors, that are kept for display.
const SHOWN_MAX: usize = 1_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trial {
    /// Each header, with what is done with its column.
    pub columns: Vec<(String, ColumnUse)>,
    /// The cells of the first rows and of the invalid ones, by line.
    pub rows: BTreeMap<u64, Vec<String>>,
    pub row_count: usize,
    pub verdict: Verdict,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// No column provides these required fields.
    Missing(Vec<&'static str>),
    /// A sample of the errors, and the total number.
    Faulty(Vec<Fault>, usize),
    Valid(Box<Valid>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    pub line: u64,
    /// The index of the cell, if the error is in one.
    pub column: Option<usize>,
    pub message: String,
}

/// A file without errors.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Valid {
    /// The arguments that import it with these columns.
    pub args: Import,
    pub tried: Tried,
    pub notes: Notes,
    pub batches: usize,
    /// `None` if the file is too large for a preview.
    pub preview: Option<PreviewReply>,
}

pub(crate) async fn run(
    context: &Context<'_>,
    args: &Import,
    out: &mut Out<'_>,
) -> Result<Trial, CliError> {
    let source = Source::open(context, args, true)?;
    let corrections = args.corrections.as_deref().unwrap_or_default();
    let survey = Survey::new(args.kind, &source.bytes, &source.layout, corrections)
        .map_err(|errors| unreadable(&errors))?;

    let mut args = Import { sha256: Some(source.sha256), ..args.clone() };
    args.layout.maps.clone_from(&survey.layout.maps);
    args.layout.ignored.clone_from(&survey.layout.ignored);
    args.labels.label.clone_from(&survey.layout.labels.named);
    args.places = survey.layout.places.into();

    let verdict = if survey.missing.is_empty() {
        dry_run(context, args, &survey, out).await?
    } else {
        Verdict::Missing(survey.missing.clone())
    };

    let (rows, row_count) = rows_to_show(&survey, &verdict);
    Ok(Trial { columns: survey.columns, rows, row_count, verdict })
}

fn unreadable(errors: &[RowError]) -> CliError {
    let located = errors.iter().map(|error| format!("line {}: {}", error.line, error.message));
    CliError::Local(located.collect::<Vec<_>>().join("; "))
}

async fn dry_run(
    context: &Context<'_>,
    args: Import,
    survey: &Survey,
    out: &mut Out<'_>,
) -> Result<Verdict, CliError> {
    let (result, tried) = import(context, Imported::Rows(&args), true, out).await?;

    let (notes, batches, preview) = match result {
        ImportResult::Previewed(it) => (it.notes, it.batches, Some(it.preview.0)),
        ImportResult::Validated(it) => (it.notes, it.batches, None),
        ImportResult::Invalid(file) => {
            let count = file.errors.len();
            let faults = causes::sample(&file.errors, SHOWN_MAX).into_iter().map(|error| Fault {
                line: error.line,
                column: survey.column_of(&error.column),
                message: error.message.clone(),
            });
            return Ok(Verdict::Faulty(faults.collect(), count));
        }
        ImportResult::Empty(_)
        | ImportResult::Refused(_)
        | ImportResult::Completed(_)
        | ImportResult::Stopped(_) => {
            let message = "internal error: the dry run returned no preview";
            return Err(CliError::Local(message.to_owned()));
        }
    };
    Ok(Verdict::Valid(Box::new(Valid { args, tried, notes, batches, preview })))
}

/// Returns the first rows and the invalid ones, by line, and the total number of rows.
fn rows_to_show(survey: &Survey, verdict: &Verdict) -> (BTreeMap<u64, Vec<String>>, usize) {
    let invalid_lines: BTreeSet<u64> = match verdict {
        Verdict::Faulty(faults, _) => faults.iter().map(|fault| fault.line).collect(),
        Verdict::Missing(_) | Verdict::Valid(_) => BTreeSet::new(),
    };

    let mut rows = BTreeMap::new();
    let mut row_count = 0;
    for (line, cells) in survey.rows() {
        if row_count < SHOWN_MAX || invalid_lines.contains(&line) {
            rows.insert(line, cells.into_iter().map(str::to_owned).collect());
        }
        row_count += 1;
    }
    (rows, row_count)
}

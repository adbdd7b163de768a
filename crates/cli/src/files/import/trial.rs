//! The dry run of the console's import wizard: a file's columns, and its faulty rows or its
//! preview.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::import::{ColumnUse, Notes, Survey};
use bailiwick_rpc::api::PreviewReply;

use super::result::ImportResult;
use super::{Source, Tried, import};
use crate::args::Import;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;

/// The rows at the start of a file, and the faults, that are kept for display.
const SHOWN_MAX: usize = 1_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trial {
    /// Each header, with what is done with its column.
    pub columns: Vec<(String, ColumnUse)>,
    /// The cells of the first rows and of the faulty ones, by line.
    pub rows: BTreeMap<u64, Vec<String>>,
    pub row_count: usize,
    pub verdict: Verdict,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// No column provides these required fields.
    Missing(Vec<&'static str>),
    /// The first faults, and the number of all.
    Faulty(Vec<Fault>, usize),
    Valid(Box<Valid>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    pub line: u64,
    /// The index of the cell, if the fault is in one.
    pub column: Option<usize>,
    pub message: String,
}

/// A file without faults.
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
    let survey =
        Survey::new(args.kind, &source.bytes, &source.layout, corrections).map_err(|errors| {
            let located =
                errors.iter().map(|error| format!("line {}: {}", error.line, error.message));
            CliError::Local(located.collect::<Vec<_>>().join("; "))
        })?;
    let mut args = Import { sha256: Some(source.sha256), ..args.clone() };
    args.layout.maps.clone_from(&survey.layout.maps);
    args.layout.ignored.clone_from(&survey.layout.ignored);
    args.labels.label.clone_from(&survey.layout.labels.named);

    let verdict = if survey.missing.is_empty() {
        let (result, tried) = import(context, &args, true, out).await?;
        let valid = |notes, batches, preview| {
            Verdict::Valid(Box::new(Valid { args, tried, notes, batches, preview }))
        };
        match result {
            ImportResult::Invalid(file) => {
                let count = file.errors.len();
                let faults = file.errors.into_iter().take(SHOWN_MAX);
                let faults = faults.map(|it| Fault {
                    line: it.line,
                    column: survey.column_of(&it.column),
                    message: it.cause,
                });
                Verdict::Faulty(faults.collect(), count)
            }
            ImportResult::Previewed(it) => valid(it.notes, it.batches, Some(it.preview.0)),
            ImportResult::Validated(it) => valid(it.notes, it.batches, None),
            ImportResult::Empty(_)
            | ImportResult::Refused(_)
            | ImportResult::Completed(_)
            | ImportResult::Stopped(_) => {
                return Err(CliError::Local(
                    "internal error: the dry run returned no preview".to_owned(),
                ));
            }
        }
    } else {
        Verdict::Missing(survey.missing.clone())
    };
    let faulty: BTreeSet<u64> = match &verdict {
        Verdict::Faulty(faults, _) => faults.iter().map(|fault| fault.line).collect(),
        Verdict::Missing(_) | Verdict::Valid(_) => BTreeSet::new(),
    };
    let (mut rows, mut row_count) = (BTreeMap::new(), 0);
    for (line, cells) in survey.rows() {
        if row_count < SHOWN_MAX || faulty.contains(&line) {
            rows.insert(line, cells.into_iter().map(str::to_owned).collect());
        }
        row_count += 1;
    }
    Ok(Trial { columns: survey.columns, rows, row_count, verdict })
}

//! `import matrix`: reads a matrix, has a node compare it with the policy, and imports the
//! differences like the rows of any other file.

mod questions;

use std::path::Path;

use bailiwick_admin::import::matrix::{self, MatrixOptions, Question, Reading};
use bailiwick_admin::import::matrix_change::{self, MatrixChoices, NameOptions, Unanswered};
use bailiwick_admin::import::{ImportError, Layout, Notes, OptionSyntax, Previews};
use bailiwick_policy::ids::{OrgCode, RequestId};
use bailiwick_policy::report::matrix::{MatrixAnswers, MatrixComparison, MatrixFile};
use bailiwick_rpc::api::{At, CompareMatrixRequest};

use self::questions::Terminal;
use super::result::{ImportResult, InvalidFile, LocatedError};
use super::resume::{Reopened, adopt_batches, reopen};
use super::{Prepared, Source, apply, check_start, deferral, send, usage, write_errors};
use crate::api::{Api, CallError};
use crate::args::{LayoutFlags, MatrixImport};
use crate::context::Context;
use crate::exit::CliError;
use crate::input::{csv_error, is_stdin, read_table_file};
use crate::output::out::Out;

const KIND: &str = "matrix";

/// How far a file gets with the answers so far.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    Questions(Vec<Question>),
    /// `notes` say what the reader has skipped or assumed.
    Compared {
        comparison: Box<MatrixComparison>,
        files: Vec<MatrixFile>,
        notes: Vec<String>,
    },
}

/// Reads a file for the console, and compares it with the policy.
pub async fn compare(
    api: &dyn Api,
    org: Option<OrgCode>,
    path: &Path,
    layout: &LayoutFlags,
    choices: &MatrixChoices,
) -> Result<Step, CallError> {
    let to_call_error = |error| match error {
        CliError::Call(error) => error,
        other => CallError::Refused(other.to_string()),
    };
    if is_stdin(path) {
        let message = "the console cannot read standard input: specify a file";
        return Err(CallError::Refused(message.to_owned()));
    }

    let bytes = read_table_file(path).map_err(to_call_error)?;
    let layout = Layout { syntax: OptionSyntax::Form, ..Layout::from(layout) };
    let step = step(api, org, &bytes, &layout, choices, At::Linearizable).await;
    step.map_err(|error| to_call_error(csv_error(path, error)))
}

async fn step(
    api: &dyn Api,
    org: Option<OrgCode>,
    bytes: &[u8],
    layout: &Layout,
    choices: &MatrixChoices,
    at: At,
) -> Result<Step, ImportError> {
    let (files, notes) = match matrix::read(bytes, layout, &choices.options)? {
        Reading::Read { files, notes } => (files, notes),
        Reading::Questions(questions) => return Ok(Step::Questions(questions)),
    };

    let answers = choices.answers.clone();
    let mut request = CompareMatrixRequest { org, files, answers, at, column_offset: 0 };
    let comparison = matrix_change::compare(&mut request, |request| api.call(request)).await?;
    Ok(Step::Compared { comparison: Box::new(comparison), files: request.files, notes })
}

/// Checks the flags and reads the file.
pub(super) fn open<'a>(
    context: &Context<'_>,
    args: &'a MatrixImport,
    dry_run: bool,
) -> Result<Source<'a>, CliError> {
    let path = check_start(context, args.file.as_deref(), args.errors.as_deref(), dry_run)?;
    let layout = Layout { deferral: deferral(context), ..Layout::from(&args.layout) };
    Source::new(path, read_table_file(path)?, layout, args.sha256.as_deref())
}

pub(super) async fn start(
    context: &Context<'_>,
    args: &MatrixImport,
    source: &Source<'_>,
    dry_run: bool,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let choices = match &args.answered {
        Some(choices) => choices.clone(),
        None => choices_from_flags(context, args).await?,
    };
    let org = context.org().await?;
    let terminal = Terminal::of(context, out);
    let prepared = prepare(context, &org, source, choices, terminal, out).await?;
    if let Some(file) = &args.errors {
        let errors = prepared.as_ref().err().map(|it| it.errors.as_slice()).unwrap_or_default();
        write_errors(&LocatedError::all(source.path, errors), file, out.json)?;
    }

    match prepared {
        Ok(prepared) => {
            apply(context, source, prepared, args.expect.as_deref(), dry_run, out).await
        }
        Err(unanswered) => Ok(invalid(source, unanswered)),
    }
}

pub(super) async fn resume(
    context: &Context<'_>,
    args: &MatrixImport,
    id: RequestId,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let Reopened { mut job, path, bytes, layout } =
        reopen(context, id, KIND, args.file.as_deref(), read_table_file).await?;
    let is_replanned = job.applied < job.batches && layout.deferral.is_none();
    let source = Source { path: &path, sha256: job.sha256.clone(), bytes, layout };

    let choices = job.matrix.clone().unwrap_or_default();
    match prepare(context, &job.org, &source, choices, None, out).await? {
        Ok(mut prepared) => {
            adopt_batches(&mut job, &mut prepared.batches, is_replanned)?;
            send::submit_remaining(context, job, prepared, None, out).await
        }
        Err(mut unanswered) => {
            let advice = "to pass an option, import the file again without --resume";
            unanswered.remedies.push(advice.to_owned());
            Ok(invalid(&source, unanswered))
        }
    }
}

async fn choices_from_flags(
    context: &Context<'_>,
    args: &MatrixImport,
) -> Result<MatrixChoices, CliError> {
    let MatrixImport { matches, create, create_as, skip, .. } = args;
    let names = NameOptions { matches, create, create_as, skip }.parse();
    let names = names.map_err(|error| csv_error(KIND.as_ref(), error))?;

    let exported_at = match &args.exported_at {
        Some(time) => Some(time.in_utc(context.now().await?)),
        None => None,
    };
    let exported_at = exported_at.transpose();
    let exported_at = exported_at.map_err(|error| usage(&format!("--exported-at: {error}")))?;

    Ok(MatrixChoices {
        options: MatrixOptions {
            marks: args.marks.clone(),
            roles_in: args.roles_in,
            empty_rows: args.empty_rows,
        },
        answers: MatrixAnswers {
            kind: args.kind,
            names,
            create_unknown: args.create_unknown,
            skip_unknown: args.skip_unknown,
            conflicts: args.conflicts,
            exported_at,
        },
    })
}

/// Reads and compares the file, again after each answer, until no question is left.
async fn prepare(
    context: &Context<'_>,
    org: &OrgCode,
    source: &Source<'_>,
    mut choices: MatrixChoices,
    terminal: Option<Terminal>,
    out: &mut Out<'_>,
) -> Result<Result<Prepared, Unanswered>, CliError> {
    let Source { path, bytes, layout, .. } = source;
    let faulty = |errors| Ok(Err(Unanswered { errors, remedies: Vec::new() }));

    let mut at = At::Linearizable;
    loop {
        let reached =
            step(context.api, Some(org.clone()), bytes, layout, &choices, at.clone()).await;
        let (comparison, files, assumed) = match (reached, terminal) {
            (Ok(Step::Compared { comparison, files, notes }), _) => (comparison, files, notes),
            (Ok(Step::Questions(questions)), Some(terminal)) => {
                terminal.ask_about_file(&questions, &mut choices.options, out)?;
                continue;
            }
            (Ok(Step::Questions(questions)), None) => {
                return faulty(questions.iter().map(|it| it.to_error(layout.syntax)).collect());
            }
            (Err(ImportError::InvalidRows(errors)), _) => return faulty(errors),
            (Err(error), _) => return Err(csv_error(path, error)),
        };

        if comparison.is_complete() {
            let batches = matrix_change::batches(&comparison.edits, &files, org, layout.deferral);
            return Ok(Ok(Prepared {
                kind: KIND,
                noun: "changed cells",
                batches: batches.map_err(|error| csv_error(path, error))?,
                previews: Previews::default(),
                notes: matrix_change::notes(&comparison, &files, assumed),
                matrix: Some(choices),
            }));
        }

        let Some(terminal) = terminal.filter(|_| questions::can_be_answered(&comparison)) else {
            return Ok(Err(Unanswered::new(&comparison, &files, layout.syntax)));
        };
        terminal.ask_about_comparison(&comparison, &mut choices, out)?;
        // The answers are about what was shown. A later change of a cell is caught when it is sent.
        at = At::AtExactly(comparison.revision);
    }
}

fn invalid(source: &Source<'_>, Unanswered { errors, remedies }: Unanswered) -> ImportResult {
    let mut file = InvalidFile::new(source.path, errors, &Notes::default());
    file.remedies = remedies;
    ImportResult::Invalid(file)
}

//! The results of an import, and their text form.

use std::path::{Path, PathBuf};

use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::import::causes::{self, Cause};
use bailiwick_admin::import::{Notes, RowError};
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::Receipt;
use serde::Serialize;

use crate::exit::Exit;
use crate::output::render::{Render, Text};
use crate::write::widening::note_warnings;
use crate::write::{PreviewResult, Refusal, exit_code, rejection, serialize_outcome};

/// How many causes with the same column and code are printed. `--errors FILE` and `--json` have all.
const SIMILAR_CAUSES_SHOWN: usize = 20;
/// How many of its lines a repeated error names.
const LINES_NAMED: usize = 5;
const NOTHING_APPLIED: &str = "nothing was applied";

/// How an import ended.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum ImportResult {
    Invalid(InvalidFile),
    Empty(EmptyFile),
    /// The rows are valid one by one, but break a rule together.
    Refused(Refusal),
    Previewed(Box<Previewed>),
    /// A dry run of a valid file that is too large for a preview.
    Validated(Box<Validated>),
    Completed(Box<Completed>),
    Stopped(Stopped),
}

impl ImportResult {
    /// Whether the import is complete, and had something to send.
    pub fn has_sent_batches(&self) -> bool {
        matches!(self, Self::Completed(completed) if completed.batches > 0)
    }

    fn inner(&self) -> &dyn Render {
        match self {
            Self::Invalid(result) => result,
            Self::Empty(result) => result,
            Self::Refused(result) => result,
            Self::Previewed(result) => &**result,
            Self::Validated(result) => &**result,
            Self::Completed(result) => &**result,
            Self::Stopped(result) => result,
        }
    }
}

impl Render for ImportResult {
    fn render(&self, text: &mut Text) {
        self.inner().render(text);
    }

    fn exit(&self) -> Exit {
        self.inner().exit()
    }
}

/// A file with errors.
#[derive(Serialize)]
#[serde(tag = "outcome", rename = "faulty")]
pub(crate) struct InvalidFile {
    code: &'static str,
    message: &'static str,
    count: usize,
    faults: Vec<LocatedError>,
    #[serde(skip)]
    pub(super) errors: Vec<RowError>,
    #[serde(skip)]
    path: PathBuf,
    /// How the header was understood.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assumed: Vec<String>,
    #[serde(skip)]
    unused_columns: Option<String>,
    /// The options that settle many of the errors at once.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) remedies: Vec<String>,
}

/// An error in a named file.
#[derive(Serialize)]
pub(super) struct LocatedError {
    file: String,
    pub line: u64,
    pub column: String,
    pub cause: String,
}

impl LocatedError {
    pub fn new(path: &Path, error: RowError) -> Self {
        let RowError { line, column, message, .. } = error;
        Self { file: path.display().to_string(), line, column, cause: message }
    }

    pub fn all(path: &Path, errors: &[RowError]) -> Vec<Self> {
        errors.iter().map(|error| Self::new(path, error.clone())).collect()
    }
}

impl std::fmt::Display for LocatedError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}: {}: {}", self.file, self.line, self.column, self.cause)
    }
}

impl InvalidFile {
    pub(super) fn new(path: &Path, errors: Vec<RowError>, notes: &Notes) -> Self {
        Self {
            code: "import_faulty",
            message: NOTHING_APPLIED,
            count: errors.len(),
            faults: LocatedError::all(path, &errors),
            errors,
            path: path.to_owned(),
            assumed: notes.describe_header(),
            unused_columns: notes.describe_unused_columns(),
            remedies: Vec::new(),
        }
    }

    fn describe(&self, cause: &Cause<'_>) -> String {
        let error = LocatedError::new(&self.path, cause.first.clone());
        if cause.lines.len() == 1 {
            return error.to_string();
        }

        let named = Vec::from_iter(cause.lines.iter().take(LINES_NAMED).map(u64::to_string));
        let more = if cause.lines.len() > LINES_NAMED { ", …" } else { "" };
        format!("{error} ({} times: lines {}{more})", cause.lines.len(), named.join(", "))
    }
}

impl Render for InvalidFile {
    fn render(&self, text: &mut Text) {
        for line in &self.assumed {
            text.note(line.clone());
        }
        // A column under an unexpected name is a common cause of missing values.
        if let Some(unused) = &self.unused_columns {
            text.note(format!(
                "{unused}; use `--map COLUMN=HEADER` to import one (`import --help` lists the \
                 columns)"
            ));
        }

        // The causes come last, where a terminal still shows them.
        text.note(format!("{}: {NOTHING_APPLIED}", counted(self.count as u64, "validation error")));
        let (shown, omitted): (Vec<_>, Vec<_>) =
            causes::of(&self.errors).into_iter().partition(|it| it.rank < SIMILAR_CAUSES_SHOWN);
        shown.iter().for_each(|cause| text.note(self.describe(cause)));

        let omitted: usize = omitted.iter().map(|cause| cause.lines.len()).sum();
        if omitted > 0 {
            text.note(format!(
                "and {omitted} more like these: use --errors FILE to save all errors"
            ));
        }
        self.remedies.iter().for_each(|remedy| text.note(remedy.clone()));
    }

    fn exit(&self) -> Exit {
        Exit::Failed
    }
}

/// A file without rows.
#[derive(Default, Serialize)]
#[serde(tag = "outcome", rename = "committed")]
pub(crate) struct EmptyFile {
    changed: bool,
    batches: usize,
    applied: usize,
    #[serde(skip)]
    file: String,
}

impl EmptyFile {
    pub(super) fn new(path: &Path) -> Self {
        Self { file: path.display().to_string(), ..Self::default() }
    }
}

impl Render for EmptyFile {
    fn render(&self, text: &mut Text) {
        text.line(format!("{}: no rows, nothing to do", self.file));
    }
}

/// A dry run with its preview.
#[derive(Serialize)]
pub(crate) struct Previewed {
    #[serde(flatten)]
    pub preview: PreviewResult,
    pub batches: usize,
    pub notes: Notes,
}

impl Render for Previewed {
    fn render(&self, text: &mut Text) {
        self.preview.render_impact_first(text);
    }

    fn exit(&self) -> Exit {
        self.preview.exit()
    }
}

/// A dry run without a preview.
#[derive(Serialize)]
#[serde(tag = "outcome", rename = "preview")]
pub(crate) struct Validated {
    pub message: String,
    pub batches: usize,
    pub warnings: Vec<String>,
    pub notes: Notes,
}

impl Render for Validated {
    fn render(&self, text: &mut Text) {
        text.line(&self.message);
        note_warnings(text, &self.warnings);
        text.line("nothing was changed");
    }
}

/// An import whose batches are all applied.
#[derive(Serialize)]
#[serde(tag = "outcome", rename = "committed")]
pub(crate) struct Completed {
    pub job: RequestId,
    pub batches: usize,
    pub applied: usize,
    /// The revision of the last batch; absent if a resumed job had none left.
    pub revision: Option<Revision>,
    pub receipt: Option<Receipt>,
    pub changed: bool,
    /// Absent for a resumed job, and for a file that is too large for a preview.
    pub impact: Option<ImpactReport>,
    pub warnings: Vec<String>,
    pub notes: Notes,
    pub elapsed_ms: u64,
}

impl Render for Completed {
    fn render(&self, text: &mut Text) {
        let job = self.job;
        let rows = counted(self.notes.rows, "row");
        let seconds = self.elapsed_ms as f64 / 1e3;
        let unchanged = if self.changed { "" } else { "nothing to change · " };
        let receipt =
            self.receipt.as_ref().map(|it| format!(" · receipt {it}")).unwrap_or_default();

        match self.revision {
            Some(revision) => text.line(format!(
                "{unchanged}{rows} in {seconds:.1} s · revision {revision}{receipt} · job {job}"
            )),
            None => text.line(format!("job {job} is already complete")),
        }
        text.lines(self.notes.sync_summary().as_slice());
        for warning in &self.warnings {
            text.note(format!("warning: {warning}"));
        }
    }
}

/// An import that stopped at a batch that wasn't committed.
#[derive(Serialize)]
pub(crate) struct Stopped {
    #[serde(flatten, serialize_with = "serialize_outcome")]
    pub outcome: SubmitOutcome,
    pub job: RequestId,
    /// The number of that batch, from 1.
    pub batch: usize,
    pub batches: usize,
    pub applied: usize,
    /// The command that resumes the import; absent if the job file couldn't be written.
    pub resume: Option<String>,
}

impl Render for Stopped {
    fn render(&self, text: &mut Text) {
        let Self { batch, batches, .. } = *self;
        match &self.outcome {
            SubmitOutcome::Rejected(body) => {
                text.note(format!("batch {batch}: {}", rejection(body)))
            }
            SubmitOutcome::Unknown(message) => {
                text.note(format!("batch {batch}: outcome unknown: {message}"));
            }
            SubmitOutcome::Failed(error) => text.note(format!("batch {batch}: not sent: {error}")),
            SubmitOutcome::Committed { .. } => {}
        }

        let applied = match self.applied {
            0 => "no batches were applied".to_owned(),
            1 => format!("batch 1 of {batches} was applied"),
            n => format!("batches 1 to {n} of {batches} were applied"),
        };
        text.note(match &self.resume {
            Some(resume) => format!("{applied}; to resume, run: {resume}"),
            None => format!("{applied}; import the file again (unchanged rows have no effect)"),
        });
    }

    fn exit(&self) -> Exit {
        exit_code(&self.outcome)
    }
}

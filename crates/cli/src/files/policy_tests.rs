//! The `policy test` subcommand: runs files of policy tests, optionally against a change.

use std::path::{Path, PathBuf};

use bailiwick_admin::policy_tests::{
    self, Aborted, Outcome, TestFailure, TestFile, TestId, TestNote, TestReport,
};
use bailiwick_admin::results::decision::NoDecision;
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;
use serde::Serialize;

use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::files::PolicyText;
use crate::input::document::read_document;
use crate::input::file_error;
use crate::output::render::{Render, Text};
use crate::write::{Refusal, rejection};

/// The result of `policy test`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum TestResult {
    Finished(TestReport),
    /// The change of `--if` would be rejected.
    Rejected(Refusal),
    Aborted {
        #[serde(flatten)]
        cause: NoDecision,
        /// The tests that had failed by then.
        #[serde(skip)]
        failed: Vec<TestFailure>,
    },
}

/// The changes of the `--if` flags.
#[derive(Default)]
pub(crate) struct Assumed {
    pub commands: Vec<Command>,
    /// The policy files that the commands come from.
    pub files: Vec<PolicyText>,
}

/// Reads the test files. Each must have a test.
pub(crate) fn load(paths: &[PathBuf]) -> Result<Vec<TestFile>, CliError> {
    paths.iter().map(|path| load_file(path)).collect()
}

/// Runs the tests. If the cluster can't decide one, ends as `check` does.
pub(crate) async fn run(
    context: &Context<'_>,
    files: &[TestFile],
    assumed: Option<Assumed>,
) -> Result<TestResult, CliError> {
    let org = context.org.as_ref();
    // Tests usually follow a change, which the node that answers may not have applied yet.
    let at = context.at_for_change();
    let change = assumed.as_ref().map(|assumed| assumed.commands.as_slice());
    let outcome = policy_tests::run(context, files, org, &at, change).await;
    Ok(match outcome {
        Ok(Outcome::Finished(report)) => TestResult::Finished(report),
        Ok(Outcome::Rejected(mut body)) => {
            for file in assumed.iter().flat_map(|assumed| &assumed.files) {
                file.locate(&mut body);
            }
            TestResult::Rejected(Refusal(body))
        }
        Err(Aborted { error, failed }) => TestResult::Aborted { cause: error.try_into()?, failed },
    })
}

fn load_file(path: &Path) -> Result<TestFile, CliError> {
    let mut file = policy_tests::load(&read_document(path)?, Budget::LOCAL)
        .map_err(|error| file_error(path, error))?;
    if file.assume.is_some() {
        let message = "only the management API accepts `assume`: pass --if 'apply FILE' instead";
        return Err(file_error(path, message));
    }
    file.name = Some(path.display().to_string());
    Ok(file)
}

impl Render for TestResult {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Finished(report) => {
                text.lines(report.failed.iter().map(failure_line));
                report.notes.iter().for_each(|note| text.note(note_line(note)));
                text.line(summary(report));
            }
            Self::Rejected(Refusal(body)) => {
                text.note(format!("no test was run: the change would be {}", rejection(body)));
            }
            Self::Aborted { cause, failed } => {
                text.lines(failed.iter().map(failure_line));
                cause.render(text);
            }
        }
    }

    fn exit(&self) -> Exit {
        match self {
            Self::Finished(report) if report.failed.is_empty() => Exit::Done,
            Self::Finished(_) | Self::Rejected(_) => Exit::Failed,
            Self::Aborted { cause, .. } => cause.exit(),
        }
    }
}

fn failure_line(failure: &TestFailure) -> String {
    let TestFailure { test, message, broken_by_change } = failure;
    let cause = match broken_by_change {
        Some(true) => "; broken by the change",
        Some(false) => "; also fails without the change",
        None => "",
    };
    format!("FAILED {}", about_test(test, &format!("{message}{cause}")))
}

fn note_line(TestNote { test, message }: &TestNote) -> String {
    format!("note: {}", about_test(test, message))
}

fn about_test(TestId { file, line, test, name, subject }: &TestId, message: &str) -> String {
    let file = file.as_deref().unwrap_or_default();
    let line = line.map(|line| format!(":{line}")).unwrap_or_default();
    let name = name.as_ref().unwrap_or(subject);
    format!("test {test} ({name}): {message} [{file}{line}]")
}

fn summary(report: &TestReport) -> String {
    let (tests, failed) = (counted(report.tests as u64, "test"), report.failed.len());
    let summary = format!("{tests}: {} passed, {failed} failed", report.tests - failed);
    let causes: Vec<bool> = report.failed.iter().filter_map(|it| it.broken_by_change).collect();
    if causes.is_empty() {
        return summary;
    }
    format!("{summary}, {} broken by the change", causes.iter().filter(|broken| **broken).count())
}

//! The `test` subcommand: runs a file of policy tests.

use std::path::Path;

use bailiwick_admin::policy_tests::{self, Aborted, TestFailure, TestReport};
use bailiwick_admin::results::decision::NoDecision;
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::impact::counted;
use serde::Serialize;

use super::context::Context;
use super::exit::{CliError, Exit};
use super::input::{file_error, read_file};
use super::render::{Render, Text};
use crate::api::Api;

/// The result of `test`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum TestResult {
    Finished(TestReport),
    Aborted {
        #[serde(flatten)]
        cause: NoDecision,
        /// The tests that had failed by then.
        #[serde(skip)]
        failed: Vec<TestFailure>,
    },
}

/// Runs the tests of a file. If the cluster can't decide one, ends as `check` does.
pub(crate) async fn run<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
) -> Result<TestResult, CliError> {
    let file = policy_tests::load(&read_file(path)?, Budget::Unlimited)
        .map_err(|error| file_error(path, error))?;
    match policy_tests::run(context, &file, context.org.as_ref(), &context.at()).await {
        Ok(report) => Ok(TestResult::Finished(report)),
        Err(Aborted { error, failed }) => {
            Ok(TestResult::Aborted { cause: error.try_into()?, failed })
        }
    }
}

impl Render for TestResult {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Finished(report) => {
                text.lines(report.failed.iter().map(failure_line));
                let (tests, failed) = (counted(report.tests as u64, "test"), report.failed.len());
                text.line(format!("{tests}: {} passed, {failed} failed", report.tests - failed));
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
            Self::Finished(_) => Exit::Failed,
            Self::Aborted { cause, .. } => cause.exit(),
        }
    }
}

fn failure_line(failure: &TestFailure) -> String {
    let TestFailure { test, name, subject, message } = failure;
    format!("FAILED test {test} ({}): {message}", name.as_ref().unwrap_or(subject))
}

//! The `test` subcommand: runs a file of policy tests.

use std::path::Path;

use bailiwick_admin::policy_tests::{self, Aborted, TestFailure, TestReport};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::impact::counted;

use super::check;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::input::{file_error, read_file};
use super::out::Out;
use super::render::{Render, Text};
use crate::api::Api;

/// Runs the tests of a file. If the cluster can't decide one, ends as `check` does.
pub(crate) async fn run<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let file = policy_tests::load(&read_file(path)?, Budget::Unlimited)
        .map_err(|error| file_error(path, error))?;
    match policy_tests::run(context, &file, context.org.as_ref(), &context.at()).await {
        Ok(report) => out.report(&report),
        Err(Aborted { error, failed }) => {
            if !out.json {
                out.verdict = Exit::Indeterminate;
                out.lines(failed.iter().map(failure_line))?;
            }
            check::cannot_tell(error, out)
        }
    }
}

impl Render for TestReport {
    fn render(&self, text: &mut Text) {
        text.lines(self.failed.iter().map(failure_line));
        let (tests, failed) = (counted(self.tests as u64, "test"), self.failed.len());
        text.line(format!("{tests}: {} passed, {failed} failed", self.tests - failed));
    }

    fn exit(&self) -> Exit {
        if self.failed.is_empty() { Exit::Done } else { Exit::Failed }
    }
}

fn failure_line(failure: &TestFailure) -> String {
    let TestFailure { test, name, subject, message } = failure;
    format!("FAILED test {test} ({}): {message}", name.as_ref().unwrap_or(subject))
}

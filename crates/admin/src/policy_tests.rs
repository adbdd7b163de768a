//! Policy tests: files of access checks with their expected decisions. They run against the
//! current policy, or against the policy that a change would leave.

mod case;
mod file;
#[cfg(test)]
mod tests;
mod written;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{
    ApiError, AssumedChecksRequest, At, CheckReply, RejectionBody, TestChecksReply,
    TestChecksRequest, encode_command,
};
use schemars::JsonSchema;
use serde::Serialize;

use self::case::{Check, TestCase, Verdict};
pub use self::file::{TestFile, TestFileError, load};
use crate::backend::CallError;
use crate::submit::{TOO_LARGE, can_be_previewed};
use crate::yaml::unrendered;

/// The checks that are sent with one copy of a change, so that both fit into a message.
const CHECKS_PER_REQUEST: usize = 2_000;

/// Decides the checks of policy tests on behalf of one authenticated caller.
pub trait Checker {
    fn check(
        &self,
        request: TestChecksRequest,
    ) -> impl Future<Output = Result<TestChecksReply, CallError>>;
}

/// The result of running tests.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, JsonSchema)]
pub struct TestReport {
    /// The number of tests.
    pub tests: usize,
    pub failed: Vec<TestFailure>,
    /// What makes a test unreliable without failing it, such as reading the real clock.
    pub notes: Vec<TestNote>,
}

/// Identifies a test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TestId {
    /// Its file, if the command line read one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The line on which it starts.
    pub line: Option<u64>,
    /// Its position in the file, from 1.
    pub test: usize,
    pub name: Option<String>,
    pub subject: String,
}

/// A test that failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TestFailure {
    #[serde(flatten)]
    pub test: TestId,
    #[serde(rename = "wrong")]
    pub message: String,
    /// If a change is assumed: whether the test passes without it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken_by_change: Option<bool>,
}

/// A note on a test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TestNote {
    #[serde(flatten)]
    pub test: TestId,
    pub message: String,
}

/// The result of running tests against a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    Finished(TestReport),
    /// The cluster would reject the change, so no test was run.
    Rejected(RejectionBody),
}

/// A run that stopped at a check that the cluster couldn't decide.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{error}")]
pub struct Aborted {
    pub error: CallError,
    /// The tests that had failed before.
    pub failed: Vec<TestFailure>,
}

/// Runs every test, as if `change` had been applied if there is one. A test that fails is then run
/// again without it, to tell whether it is the cause. A malformed check counts as a failure. `org`
/// defaults to the caller's own.
pub async fn run(
    checker: &impl Checker,
    files: &[TestFile],
    org: Option<&OrgCode>,
    at: &At,
    change: Option<&[Command]>,
) -> Result<Outcome, Aborted> {
    let runner = Runner { checker, org, at };
    let tests = list_tests(files);

    let mut report = TestReport { tests: tests.len(), ..TestReport::default() };
    for batch in tests.chunks(CHECKS_PER_REQUEST) {
        match runner.run_batch(batch, change, &mut report).await {
            Ok(()) => {}
            Err(Stop::Rejected(rejection)) => return Ok(Outcome::Rejected(rejection)),
            Err(Stop::Undecided(error)) => return Err(Aborted { error, failed: report.failed }),
        }
    }
    Ok(Outcome::Finished(report))
}

/// A test of a file, with its check or the reason why it has none.
struct Test<'a> {
    file: &'a TestFile,
    index: usize,
    case: &'a TestCase,
    check: Result<Check, String>,
}

impl Test<'_> {
    fn id(&self) -> TestId {
        TestId {
            file: self.file.name.clone(),
            line: self.file.lines.get(self.index).copied(),
            test: self.index + 1,
            name: self.case.name.clone(),
            subject: self.case.subject.clone(),
        }
    }

    fn failure(&self, message: String) -> TestFailure {
        let message = match self.case.placeholder() {
            Some(placeholder) => format!("{message}; {}", unrendered(placeholder)),
            None => message,
        };
        TestFailure { test: self.id(), message, broken_by_change: None }
    }
}

fn list_tests(files: &[TestFile]) -> Vec<Test<'_>> {
    let mut tests = Vec::new();
    for file in files {
        for (index, case) in file.cases.iter().enumerate() {
            tests.push(Test { file, index, case, check: case.check(&file.scalars) });
        }
    }
    tests
}

/// Why a run ends before its last test.
enum Stop {
    Rejected(RejectionBody),
    Undecided(CallError),
}

impl From<CallError> for Stop {
    fn from(error: CallError) -> Self {
        Self::Undecided(error)
    }
}

struct Runner<'a, C> {
    checker: &'a C,
    org: Option<&'a OrgCode>,
    at: &'a At,
}

impl<C: Checker> Runner<'_, C> {
    /// Runs the tests that fit into one request, and adds their results to the report.
    async fn run_batch(
        &self,
        tests: &[Test<'_>],
        change: Option<&[Command]>,
        report: &mut TestReport,
    ) -> Result<(), Stop> {
        let tests: Vec<&Test<'_>> = tests.iter().collect();
        let verdicts = self.judge(&tests, change.unwrap_or_default()).await?;

        let mut failed_tests = Vec::new();
        let mut failures = Vec::new();
        for (test, Verdict { failure, notes }) in tests.into_iter().zip(verdicts) {
            for message in notes {
                report.notes.push(TestNote { test: test.id(), message });
            }
            if let Some(message) = failure {
                failed_tests.push(test);
                failures.push(test.failure(message));
            }
        }

        if change.is_some() && !failures.is_empty() {
            let unchanged = self.judge(&failed_tests, &[]).await?;
            for (failure, verdict) in failures.iter_mut().zip(unchanged) {
                failure.broken_by_change = Some(verdict.failure.is_none());
            }
        }
        report.failed.append(&mut failures);
        Ok(())
    }

    /// Returns the verdict on each test.
    async fn judge(&self, tests: &[&Test<'_>], change: &[Command]) -> Result<Vec<Verdict>, Stop> {
        let request = self.request(tests, change)?;
        let reply = self.checker.check(request).await?;
        if let Some(rejection) = reply.assumed.rejected {
            return Err(Stop::Rejected(rejection));
        }

        let mut answers = reply.assumed.answers.into_iter();
        let mut findings = reply.findings.into_iter();
        let mut verdicts = Vec::new();
        for test in tests {
            verdicts.push(match &test.check {
                Err(message) => Verdict { failure: Some(message.clone()), notes: Vec::new() },
                Ok(check) => {
                    let answer = answers.next().unwrap_or_default();
                    ensure_decided(&answer.reply)?;
                    test.case.verdict(self.org, check, &answer, findings.next().unwrap_or_default())
                }
            });
        }
        Ok(verdicts)
    }

    fn request(
        &self,
        tests: &[&Test<'_>],
        change: &[Command],
    ) -> Result<TestChecksRequest, CallError> {
        if !can_be_previewed(change) {
            let message = format!("{TOO_LARGE}: test and apply it in smaller parts");
            return Err(CallError::new(ApiError::BAD_REQUEST, message));
        }

        let given = change.iter().map(encode_command).collect::<Result<_, _>>();
        let mut request = TestChecksRequest::from(AssumedChecksRequest {
            org: self.org.map(ToString::to_string),
            given: given.map_err(CallError::Api)?,
            checks: Vec::new(),
            at: self.at.clone(),
        });
        for check in tests.iter().filter_map(|test| test.check.as_ref().ok()) {
            request.assumed.checks.push(check.request.clone());
            request.times.push(check.time);
        }
        Ok(request)
    }
}

/// Fails for an indeterminate decision, which a partitioned node gives.
fn ensure_decided(reply: &CheckReply) -> Result<(), CallError> {
    if matches!(reply.decision.as_str(), "permit" | "deny") {
        return Ok(());
    }
    Err(CallError::new(&reply.reason, "the node could not evaluate the check"))
}

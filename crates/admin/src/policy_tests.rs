//! Policy tests: files of access checks with their expected decisions. They run against the
//! current policy, or against the policy that a change would leave.

mod case;
mod file;
#[cfg(test)]
mod tests;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{
    ApiError, AssumedCheck, AssumedChecksReply, AssumedChecksRequest, At, CheckReply, CheckRequest,
    RejectionBody, WhoCanReply, WhoCanRequest, encode_command,
};
use schemars::JsonSchema;
use serde::Serialize;

use self::case::TestCase;
pub use self::file::{TestFile, TestFileError, load};
use crate::backend::CallError;
use crate::submit::{TOO_LARGE, can_be_previewed};
use crate::yaml::unrendered;

/// The checks that are sent with one copy of a change, so that both fit into a message.
const CHECKS_PER_REQUEST: usize = 2_000;

/// The calls that running policy tests needs, on behalf of one authenticated caller.
pub trait Checker {
    fn check(&self, request: CheckRequest) -> impl Future<Output = Result<CheckReply, CallError>>;

    /// Decides checks as if a change had been made.
    fn check_assuming(
        &self,
        request: AssumedChecksRequest,
    ) -> impl Future<Output = Result<AssumedChecksReply, CallError>>;

    fn who_can(
        &self,
        request: WhoCanRequest,
    ) -> impl Future<Output = Result<WhoCanReply, CallError>>;

    /// Whether the organisation may have objects that the caller can't see.
    fn has_partial_view(&self) -> impl Future<Output = bool>;
}

/// The result of running tests.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TestReport {
    /// The number of tests.
    pub tests: usize,
    pub failed: Vec<TestFailure>,
}

/// A test that failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TestFailure {
    /// Its file, if the command line read one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The line on which it starts.
    pub line: Option<u64>,
    /// Its position in the file, from 1.
    pub test: usize,
    pub name: Option<String>,
    pub subject: String,
    #[serde(rename = "wrong")]
    pub message: String,
    /// If a change is assumed: whether the test passes without it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken_by_change: Option<bool>,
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

/// Runs every test. A malformed check counts as a failure. `org` defaults to the caller's own.
pub async fn run(
    checker: &impl Checker,
    files: &[TestFile],
    org: Option<&OrgCode>,
    at: &At,
) -> Result<TestReport, Aborted> {
    let (tests, mut failed) = (list_tests(files, org, at), Vec::new());
    for test in &tests {
        match run_now(checker, test, org).await {
            Ok(message) => failed.extend(message.map(|message| test.failure(message, None))),
            Err(error) => return Err(Aborted { error, failed }),
        }
    }
    Ok(TestReport { tests: tests.len(), failed })
}

/// Runs every test as if the commands had been applied. A test that fails is run again without
/// them, to tell whether they are the cause.
pub async fn run_assuming(
    checker: &impl Checker,
    files: &[TestFile],
    org: Option<&OrgCode>,
    at: &At,
    change: &[Command],
) -> Result<Outcome, Aborted> {
    let (tests, mut failed) = (list_tests(files, org, at), Vec::new());
    for batch in tests.chunks(CHECKS_PER_REQUEST) {
        match run_batch(checker, batch, org, at, change, &mut failed).await {
            Ok(None) => {}
            Ok(Some(rejection)) => return Ok(Outcome::Rejected(rejection)),
            Err(error) => return Err(Aborted { error, failed }),
        }
    }
    Ok(Outcome::Finished(TestReport { tests: tests.len(), failed }))
}

/// A test of a file, with its check or the reason why it has none.
struct Test<'a> {
    file: &'a TestFile,
    index: usize,
    case: &'a TestCase,
    request: Result<CheckRequest, String>,
}

impl Test<'_> {
    fn failure(&self, message: String, broken_by_change: Option<bool>) -> TestFailure {
        TestFailure {
            file: self.file.name.clone(),
            line: self.file.lines.get(self.index).copied(),
            test: self.index + 1,
            name: self.case.name.clone(),
            subject: self.case.subject.clone(),
            message: match self.case.placeholder() {
                Some(placeholder) => format!("{message}; {}", unrendered(placeholder)),
                None => message,
            },
            broken_by_change,
        }
    }
}

fn list_tests<'a>(files: &'a [TestFile], org: Option<&OrgCode>, at: &At) -> Vec<Test<'a>> {
    let mut tests = Vec::new();
    for file in files {
        for (index, case) in file.cases.iter().enumerate() {
            tests.push(Test { file, index, case, request: case.request(org, at) });
        }
    }
    tests
}

/// Runs tests against a change with one request, and adds their failures to `failed`. Returns the
/// rejection of the change, if any.
async fn run_batch(
    checker: &impl Checker,
    tests: &[Test<'_>],
    org: Option<&OrgCode>,
    at: &At,
    change: &[Command],
    failed: &mut Vec<TestFailure>,
) -> Result<Option<RejectionBody>, CallError> {
    if !can_be_previewed(change) {
        let message = format!("{TOO_LARGE}: test and apply it in smaller parts");
        return Err(CallError::new(ApiError::BAD_REQUEST, message));
    }
    let mut request = AssumedChecksRequest {
        org: org.map(ToString::to_string),
        at: at.clone(),
        ..AssumedChecksRequest::default()
    };
    for command in change {
        request.given.push(encode_command(command).map_err(CallError::Api)?);
    }
    for test in tests {
        if let Ok(CheckRequest { subject, action, resource, context, .. }) = test.request.clone() {
            request.checks.push(AssumedCheck { subject, action, resource, context });
        }
    }
    let AssumedChecksReply { rejected, answers } = checker.check_assuming(request).await?;
    if rejected.is_some() {
        return Ok(rejected);
    }
    let mut answers = answers.into_iter();
    for test in tests {
        let message = match &test.request {
            Err(message) => Some(message.clone()),
            Ok(request) => {
                let answer = answers.next().unwrap_or_default();
                ensure_decided(&answer.reply)?;
                test.case.failure(org, request, &answer.reply, answer.is_resource_unknown)
            }
        };
        if let Some(message) = message {
            let passes_now = run_now(checker, test, org).await?.is_none();
            failed.push(test.failure(message, Some(passes_now)));
        }
    }
    Ok(None)
}

/// Returns the failure message of a test under the current policy, or `None` if it passes.
async fn run_now(
    checker: &impl Checker,
    test: &Test<'_>,
    org: Option<&OrgCode>,
) -> Result<Option<String>, CallError> {
    let request = match &test.request {
        Ok(request) => request,
        Err(message) => return Ok(Some(message.clone())),
    };
    let reply = checker.check(request.clone()).await?;
    ensure_decided(&reply)?;
    let resource = &request.resource;
    let is_resource_unknown =
        ["scope:", "entity:", "action:"].iter().any(|it| resource.starts_with(it))
            && reply.reason == "scope_missing"
            && !scope_exists(checker, org, request).await?;
    Ok(test.case.failure(org, request, &reply, is_resource_unknown))
}

/// Fails for an indeterminate decision, which a partitioned node gives.
fn ensure_decided(reply: &CheckReply) -> Result<(), CallError> {
    if matches!(reply.decision.as_str(), "permit" | "deny") {
        return Ok(());
    }
    Err(CallError::new(&reply.reason, "the node could not evaluate the check"))
}

/// Whether the scope or entity of a check exists. A denial doesn't reveal that, but owners may use
/// every one that exists, and every organisation has an owner.
async fn scope_exists(
    checker: &impl Checker,
    org: Option<&OrgCode>,
    check: &CheckRequest,
) -> Result<bool, CallError> {
    // The owners may be hidden from the caller.
    if checker.has_partial_view().await {
        return Ok(true);
    }
    let request = WhoCanRequest {
        org: org.cloned(),
        action: check.action.clone(),
        resource: match ActionResource::parse(&check.resource) {
            Ok(Some(it)) => ActionResource::new(&it.entity, &it.action).to_string(),
            _other => check.resource.clone(),
        },
        kind: Some("user".to_owned()),
        max: 1,
        at: check.at.clone(),
        ..WhoCanRequest::default()
    };
    Ok(!checker.who_can(request).await?.rows.is_empty())
}

//! Tests of a policy in a file: questions with their expected answers.

use std::path::Path;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{CheckReply, CheckRequest, WhoCanRequest};
use serde::Deserialize;
use serde_json::json;

use super::args::{Asked, Question};
use super::check;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::files;
use super::out::Out;
use crate::api::{Api, CallError};

#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
struct File {
    tests: Vec<Case>,
}

/// A question with its expected answer.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Case {
    /// The name of the test in the report.
    #[serde(default)]
    name: Option<String>,
    subject: String,
    #[serde(default)]
    action: Option<String>,
    #[serde(default)]
    resource: Option<String>,
    #[serde(default)]
    module: Option<String>,
    #[serde(default)]
    scope: Option<String>,
    #[serde(default)]
    entity: Option<String>,
    #[serde(default, rename = "do")]
    act: Option<String>,
    #[serde(default)]
    place: Option<String>,
    #[serde(default)]
    instance: bool,
    #[serde(default)]
    created_by: Option<String>,
    #[serde(default)]
    assigned_to: Option<String>,
    #[serde(default)]
    body_type: Option<String>,
    expect: Expected,
    /// The reason, if it matters. A test that expects a denial because something doesn't exist needs it.
    #[serde(default)]
    reason: Option<String>,
    /// The obligations, if they matter, in the order in which they are given.
    #[serde(default)]
    obligations: Option<Vec<String>>,
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
enum Expected {
    Permit,
    Deny,
}

impl Expected {
    fn word(self) -> &'static str {
        match self {
            Self::Permit => "permit",
            Self::Deny => "deny",
        }
    }
}

impl Case {
    fn question(&self) -> Question {
        Question {
            subject: self.subject.clone(),
            asked: Asked {
                action: self.action.clone(),
                resource: self.resource.clone(),
                module: self.module.clone(),
                scope: self.scope.clone(),
                entity: self.entity.clone(),
                act: self.act.clone(),
                place: self.place.clone(),
            },
            instance: self.instance,
            created_by: self.created_by.clone(),
            assigned_to: self.assigned_to.clone(),
            body_type: self.body_type.clone(),
            given: Vec::new(),
        }
    }

    /// Says what the case names that doesn't exist. It would be denied for ever, whatever the policy says.
    fn absent(&self, org: Option<&OrgCode>, reply: &CheckReply) -> Option<String> {
        if self.reason.as_ref() == Some(&reply.reason) {
            return None;
        }
        let named = check::not_there(
            &reply.reason,
            &self.subject,
            self.place.as_deref(),
            self.module.as_deref().or(self.resource.as_deref()),
        );
        named.or_else(|| {
            let what = match reply.reason.as_str() {
                "subject_unknown" | "store_unknown" | "till_unknown" => self.subject.clone(),
                "endpoint_unknown" => [&self.action, &self.resource]
                    .map(|word| word.as_deref().unwrap_or_default())
                    .join(" "),
                "org_unknown" => format!("org:{}", org?),
                _is_there => return None,
            };
            Some(format!(
                "there is no `{what}`: if the test is about that, add `reason: {}`",
                reply.reason
            ))
        })
    }

    fn shown(&self, number: usize) -> String {
        match &self.name {
            Some(name) => format!("{number} ({name})"),
            None => format!("{number} ({})", self.subject),
        }
    }
}

/// Whether the scope or entity that is asked about exists. Its denial doesn't tell, but owners may use each that does, and every org
/// has one. A caller who doesn't see them takes it for granted.
async fn is_there<A: Api>(
    context: &Context<'_, A>,
    asked: CheckRequest,
) -> Result<bool, CallError> {
    if context.sees_a_part().await {
        return Ok(true);
    }
    let CheckRequest { action, resource, at, .. } = asked;
    let owners = WhoCanRequest {
        org: context.org.clone(),
        action,
        resource,
        kind: Some("user".to_owned()),
        max: 1,
        at,
        ..WhoCanRequest::default()
    };
    Ok(!context.api.who_can(owners).await?.rows.is_empty())
}

/// Asks the question of a case. Returns what is wrong with the answer, if anything.
async fn ask<A: Api>(
    context: &Context<'_, A>,
    case: &Case,
    request: CheckRequest,
) -> Result<Option<String>, CallError> {
    let reply = context.api.check(request.clone()).await?;
    if check::verdict(&reply) == Exit::Indeterminate {
        // A node that is cut off from the others answers so.
        return Err(CallError::new(&reply.reason, "the node that answered can't tell"));
    }
    let names_scopes =
        request.resource.starts_with("scope:") || request.resource.starts_with("entity:");
    let is_known = !names_scopes
        || reply.reason != "scope_missing"
        || is_there(context, request.clone()).await?;
    Ok(if let Some(absent) = case.absent(context.org.as_ref(), &reply) {
        Some(absent)
    } else if !is_known {
        Some(format!("there is no `{}`: that is denied whatever the policy says", request.resource))
    } else if reply.decision != case.expect.word() {
        Some(format!(
            "expected {}, and it is {} ({})",
            case.expect.word(),
            reply.decision,
            reply.reason
        ))
    } else if case.reason.as_ref().is_some_and(|reason| reply.reason != *reason) {
        Some(format!(
            "expected the reason {}, and it is {}",
            case.reason.as_deref().unwrap_or_default(),
            reply.reason
        ))
    } else if case.obligations.as_ref().is_some_and(|obligations| reply.obligations != *obligations)
    {
        let wanted = case.obligations.as_deref().unwrap_or_default().join(", ");
        Some(format!(
            "expected the obligations [{wanted}], and they are [{}]",
            reply.obligations.join(", ")
        ))
    } else {
        None
    })
}

/// Asks every question of the file. Fails if an answer differs from the expected one or a case can't be asked, and ends like
/// `check` at the first that the cluster can't answer.
pub(crate) async fn run<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let shown = path.display();
    let text = std::fs::read_to_string(path)
        .map_err(|error| CliError::Local(format!("{shown}: {error}")))?;
    let file: File =
        serde_saphyr::from_str(&text).map_err(|error| files::unreadable(path, &error))?;
    if file.tests.is_empty() {
        return Err(CliError::Local(format!(
            "{shown}: `tests` is empty: a file that asks nothing proves nothing"
        )));
    }
    let mut failed = Vec::new();
    for (number, case) in (1..).zip(&file.tests) {
        let wrong = match check::request(context, &case.question()) {
            Ok(request) => {
                match ask(context, case, CheckRequest { is_test: true, ..request }).await {
                    Ok(wrong) => wrong,
                    Err(fault) => return check::cannot_tell(fault, out),
                }
            }
            Err(why) => Some(why.to_string()),
        };
        if let Some(wrong) = wrong {
            out.verdict = Exit::Failed;
            if !out.json {
                out.line(&format!("FAILED test {}: {wrong}", case.shown(number)))?;
            }
            failed.push(
                json!({"test": number, "name": case.name, "subject": case.subject, "wrong": wrong}),
            );
        }
    }
    let (all, bad) = (file.tests.len() as u64, failed.len() as u64);
    if out.json {
        out.value(&json!({"tests": all, "failed": failed}))?;
    } else {
        out.line(&format!("{}: {} passed, {bad} failed", counted(all, "test"), all - bad))?;
    }
    Ok(if failed.is_empty() { Exit::Done } else { Exit::Failed })
}

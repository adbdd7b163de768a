//! The `check` and `explain` commands. If the cluster cannot be reached, the decision is
//! indeterminate, never a denial.

use bailiwick_admin::check::{Target, unknown_target};
use bailiwick_admin::results::decision::{Decision, ExplanationRecord, NoDecision};
use bailiwick_admin::results::denies::CurrentDecision;
use bailiwick_policy::action_resource::{ActionResource, parse_time};
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::moment::moment;
use bailiwick_policy::report::names::NameKind;
use bailiwick_rpc::api::{At, CheckContext, CheckReply, CheckRequest, DecisionHistoryRequest};
use bailiwick_rpc::call::ExplainRequest;
use serde::Serialize;

use super::answers;
use super::words::{self, Access, Resolved};
use crate::api::CallError;
use crate::args::Question;
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::{CliError, Exit};
use crate::output::render::{Render, Text};
use crate::time::parse_ahead;

/// The result of `check` or `explain`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum CheckResult {
    Decided(Box<DecisionView>),
    Unavailable(NoDecision),
}

#[derive(Serialize)]
pub(crate) struct DecisionView {
    #[serde(flatten)]
    decision: Decision,
    /// Whether the node could not confirm that its policy is current.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    stale: bool,
    #[serde(flatten)]
    explanation: Option<ExplanationRecord>,
    /// The current decision, if a past one is explained.
    #[serde(skip_serializing_if = "Option::is_none")]
    now: Option<CurrentDecision>,
    /// Why the current decision is unknown.
    #[serde(skip)]
    now_error: Option<String>,
    /// Whether the command was `explain`. The cluster may still send no explanation.
    #[serde(skip)]
    is_explain: bool,
    /// The error message if the request named a place or a sub-module that does not exist.
    #[serde(skip)]
    unknown_target: Option<String>,
    /// Whom the question was found to be about.
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    /// The time that the question names.
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<String>,
    /// The place of the question, which may be its subject's only store.
    #[serde(skip_serializing_if = "Option::is_none")]
    place: Option<String>,
    /// The lines that answer the question.
    #[serde(skip)]
    answer: Vec<String>,
}

/// Asks for a decision.
pub(crate) async fn check(
    context: &Context<'_>,
    question: &Question,
) -> Result<CheckResult, CliError> {
    if !question.given.is_empty() {
        return Err(CliError::Usage("--if is not supported by `check`: use `explain`".to_owned()));
    }
    let resolved = match words::question(context, question).await {
        Ok(resolved) => resolved,
        Err(error) => return CheckResult::of_error(error),
    };
    let request = request(context, question, &resolved).await?;

    // A live check never grants a right outside its period, so a fixed time needs `explain`.
    let reply = match resolved.access.time {
        Some(_) => context.api.call(ExplainRequest::new(request.clone())).await.map(|it| it.reply),
        None => context.api.call(request.clone()).await,
    };
    let reply = match reply {
        Ok(reply) => reply,
        Err(error) => return CheckResult::of_error(error.into()),
    };

    let is_decided = exit_code(&reply.decision) != Exit::Indeterminate;
    let stale = is_decided && context.api.is_stale(reply.staleness_ms);
    let mut view = DecisionView { stale, ..DecisionView::new(&reply, &resolved) };
    if is_decided {
        view.start_answer(&resolved, &request);
        if stale {
            // A stale node refuses the further reads, after a long wait.
            view.answer.push(answers::plain_cause(&view.decision));
        } else if !context.common.json {
            view.answer.extend(answers::limits(context, &request, &view.decision).await);
            view.answer.push(answers::cause(context, request, &view.decision).await);
        }
    }
    Ok(CheckResult::Decided(Box::new(view)))
}

/// Asks for a decision and its explanation. `request` is that of `question`, plus the commands that
/// it assumes.
pub(crate) async fn explain(
    context: &Context<'_>,
    question: &Resolved,
    request: CheckRequest,
) -> Result<CheckResult, CliError> {
    let reply = match context.api.call(ExplainRequest::new(request.clone())).await {
        Ok(reply) => reply,
        Err(error) => return Ok(CheckResult::Unavailable(error.try_into()?)),
    };
    let mut view = DecisionView {
        explanation: reply.explanation.map(|it| ExplanationRecord::new(it, &reply.reply)),
        is_explain: true,
        ..DecisionView::new(&reply.reply, question)
    };
    if let Some(explanation) = view.explanation.clone() {
        view.start_answer(question, &request);

        // The subject's present rules say nothing about an assumed change.
        let shows_rules = request.given.is_empty() && !context.common.json;
        if shows_rules {
            view.answer.extend(answers::limits(context, &request, &view.decision).await);
        }
        view.answer.push(answers::as_typed(&explanation.sentence));
        if shows_rules {
            view.answer.extend(answers::held_rules(context, question, &view.decision).await);
        }

        // The first two lines say the same with codes.
        view.answer.extend(explanation.lines.into_iter().skip(2));
    }

    if view.explanation.is_some() && request.given.is_empty() {
        match current_decision(context, request).await {
            Ok(now) => view.now = now,
            Err(error) => {
                view.now_error = Some(format!("cannot show what has changed since: {error}"))
            }
        }
    }
    Ok(CheckResult::Decided(Box::new(view)))
}

/// The current decision on a request, and the change that led to it. `None` unless the request is
/// about a past revision.
pub(crate) async fn current_decision(
    context: &Context<'_>,
    request: CheckRequest,
) -> Result<Option<CurrentDecision>, CallError> {
    let At::AtExactly(since) = request.at else { return Ok(None) };
    let request = DecisionHistoryRequest {
        org: context.org.clone(),
        subject: request.subject,
        action: request.action,
        resource: request.resource,
        context: request.context,
        since,
        at: At::Local,
    };
    let reply = context.api.call(request).await?;
    // A node that lags behind knows nothing about the time since.
    Ok((reply.current.revision >= since).then(|| CurrentDecision::from(&reply)))
}

/// Describes the changes that led to a past decision and to the current one, as in
/// `permitted since r42: allocate store:north-7, by Ada …`.
pub(crate) fn history_lines(now: &CurrentDecision) -> Vec<String> {
    let past = now.origin.iter().map(|past| format!("{}: {}", past.summary, past.cause));
    let current = match &now.cause {
        Some(cause) => format!("{}: {cause}", now.summary),
        None => now.summary.clone(),
    };
    past.chain([current]).collect()
}

/// Validates the flags and builds the request.
pub(crate) async fn request(
    context: &Context<'_>,
    question: &Question,
    Resolved { subject, access, .. }: &Resolved,
) -> Result<CheckRequest, CliError> {
    Subject::parse(subject).map_err(|error| CliError::Usage(error.to_string()))?;

    let mut access = access.clone();
    if access.table.is_some() && access.time.is_none() {
        access.time = context.common.pinned_time().map(moment);
    }
    let (action, resource) = action_and_resource(context, &access).await?;

    Ok(CheckRequest {
        org: context.org.as_ref().map(ToString::to_string),
        subject: subject.clone(),
        action,
        resource,
        at: context.at(),
        context: CheckContext {
            place: access.place,
            instance: question.instance,
            created_by: person(context, question.created_by.as_deref()).await?,
            assigned_to: person(context, question.assigned_to.as_deref()).await?,
            body_type: question.body_type.clone(),
            ..CheckContext::default()
        },
        ..CheckRequest::default()
    })
}

/// The ID of an instance's creator or assignee. A name that means no user stays as it is.
async fn person(context: &Context<'_>, name: Option<&str>) -> Result<Option<String>, CliError> {
    let Some(name) = name else { return Ok(None) };

    let user = context.names().meaning(NameKind::User, name).await?;
    Ok(Some(user.as_deref().map_or(name, |id| id.trim_start_matches("user:")).to_owned()))
}

/// The action and the resource of a request.
pub(crate) async fn action_and_resource(
    context: &Context<'_>,
    access: &Access,
) -> Result<(String, String), CliError> {
    let time = timestamp(context, access).await?;
    let target = Target {
        table: access.table.as_deref(),
        properties: &access.properties,
        time: time.as_deref(),
        module: access.module.as_deref(),
        scope: access.scope.as_deref(),
        resource: access.resource.as_deref(),
        action: access.action.as_deref(),
        ..Target::default()
    };
    target.action_and_resource().map_err(|error| CliError::Usage(error.to_string()))
}

/// The value of `--time` in RFC 3339 format.
async fn timestamp(context: &Context<'_>, access: &Access) -> Result<Option<String>, CliError> {
    let Some(text) = access.time.as_deref().filter(|text| parse_time(text).is_err()) else {
        return Ok(access.time.clone());
    };

    let time = parse_ahead(text).map_err(|cause| CliError::Usage(format!("--time: {cause}")))?;
    let concerned = Concerned::at_flag(access.place.as_deref());
    Ok(context.instant("--time", Some(&time), &concerned).await?.map(moment))
}

/// The exit code for `permit`, `deny` or any other decision.
fn exit_code(decision: &str) -> Exit {
    match decision {
        "permit" => Exit::Done,
        "deny" => Exit::Denied,
        _ => Exit::Indeterminate,
    }
}

/// Describes the obligations of a decision.
fn obligation_lines(decision: &Decision) -> Vec<String> {
    let mut lines = Vec::new();
    if !decision.obligations.is_empty() {
        lines.push(format!("obligations: {}", decision.obligations.join(", ")));
    }
    if !decision.places.is_empty() {
        lines.push(format!("only at: {}", decision.places.join(", ")));
    }
    lines
}

/// Describes the revision of a decision, and how stale it may be.
pub fn freshness(decision: &Decision) -> String {
    match decision.staleness_ms {
        Some(ms) => format!("revision {}, at most {ms} ms stale", decision.revision),
        None => format!("revision {}, staleness unknown", decision.revision),
    }
}

impl CheckResult {
    /// The indeterminate result, if an error means that no node could answer.
    pub fn of_error(error: CliError) -> Result<Self, CliError> {
        match error {
            CliError::Call(error) => Ok(Self::Unavailable(error.try_into()?)),
            other => Err(other),
        }
    }
}

impl DecisionView {
    fn start_answer(&mut self, Resolved { name, access, .. }: &Resolved, request: &CheckRequest) {
        let action = ActionResource::parse(&request.resource).ok().flatten();
        let time = action.and_then(|action| action.time);

        self.subject = Some(request.subject.clone());
        self.place = access.place.clone();
        self.time = time.map(moment);
        self.answer = vec![answers::headline(&self.decision, name, access, time)];
    }

    fn new(reply: &CheckReply, question: &Resolved) -> Self {
        let Access { place, module, resource, .. } = &question.access;
        let module = module.as_deref().or(resource.as_deref());
        Self {
            decision: reply.into(),
            stale: false,
            explanation: None,
            now: None,
            now_error: None,
            is_explain: false,
            subject: None,
            time: None,
            place: None,
            answer: Vec::new(),
            unknown_target: unknown_target(
                &reply.reason,
                &question.subject,
                place.as_deref(),
                module,
            ),
        }
    }
}

impl Render for CheckResult {
    fn render(&self, text: &mut Text) {
        let view = match self {
            Self::Decided(view) => view,
            Self::Unavailable(unavailable) => return unavailable.render(text),
        };
        let decision = &view.decision;
        if !view.answer.is_empty() {
            text.lines(&view.answer);
        } else if let Some(explanation) = &view.explanation {
            text.lines(&explanation.lines);
        } else {
            let Decision { decision: word, reason, .. } = decision;
            text.line(format!("{word}: {reason} ({})", freshness(decision)));
            text.lines(&decision.detail);
        }

        if view.explanation.is_none() {
            if view.stale {
                text.line("stale: the node cannot confirm that this policy is still current");
            }
            // An answer in words says so itself.
            if let Some(reason) = decision.would_deny.as_ref().filter(|_| view.answer.is_empty()) {
                text.line(format!("would deny: {reason} (the store has a trial, or is open)"));
            }
        }
        text.lines(obligation_lines(decision));
        if view.is_explain {
            text.line(freshness(decision));
        }
        text.lines(view.now.iter().flat_map(history_lines));
    }

    fn remarks(&self) -> Vec<String> {
        match self {
            Self::Decided(view) => {
                view.unknown_target.iter().chain(&view.now_error).cloned().collect()
            }
            Self::Unavailable(_) => Vec::new(),
        }
    }

    fn exit(&self) -> Exit {
        match self {
            Self::Decided(view) if view.unknown_target.is_some() => Exit::Failed,
            Self::Decided(view) => exit_code(&view.decision.decision),
            Self::Unavailable(unavailable) => unavailable.exit(),
        }
    }
}

impl Render for NoDecision {
    fn render(&self, text: &mut Text) {
        text.line(format!("indeterminate: {}", self.reason));
        text.note(&self.message);
    }

    fn exit(&self) -> Exit {
        Exit::Indeterminate
    }
}

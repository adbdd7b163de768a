//! Checks: the view, the decision, the count. No disk, no network and no consensus on the default path.

use std::borrow::Cow;
use std::time::Instant;

use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::decide::decide;
use bailiwick_policy::decision::{Ask, Decision, Obligations, Reason, Request, Subject, Verdict};
use bailiwick_policy::explain::{Explanation, explain};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::ApplicationType;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::path::query_once;
use bailiwick_policy::preview::preview;
use bailiwick_policy::reference::people;
use bailiwick_policy::state::State;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::*;

use super::{App, Chosen, NoView, millis_up};

/// Checks of one call that take one unit of their task's budget, which tokio sets at 128.
const CHECKS_PER_UNIT: usize = 2;
/// Places that the permits of one answer name at most, all together.
pub(super) const PLACES_MAX: usize = 50_000;

/// Why whoever asked refuses the call although it is permitted; none if they let it through.
pub type Refuses = fn(&CheckReply) -> Option<&'static str>;

fn bad(message: impl Into<String>) -> ApiError {
    ApiError::new(ApiError::BAD_REQUEST, message)
}

fn org_of<'a>(viewer: &'a Viewer, asked: Option<&'a str>) -> Result<&'a str, ApiError> {
    match (asked, viewer.org()) {
        (Some(org), _) => Ok(org),
        (None, Some(own)) => Ok(own.as_str()),
        (None, None) => Err(bad("name the org: this credential spans all")),
    }
}

/// Methods are upper-cased at the door (AG-4); other actions are read in any case.
pub(super) fn upper(action: &str) -> Cow<'_, str> {
    if action.bytes().any(|b| b.is_ascii_lowercase()) {
        Cow::Owned(action.to_ascii_uppercase())
    } else {
        Cow::Borrowed(action)
    }
}

/// A question with its parts parsed; its action is in upper case.
fn question<'a>(
    org: &'a str,
    subject: &'a str,
    action: &'a str,
    resource: &'a str,
    context: &'a CheckContext,
) -> Result<Request<'a>, String> {
    Ok(Request {
        org,
        subject: Subject::parse(subject)?,
        ask: Ask::parse(action, resource)?,
        context: context.read(),
    })
}

/// The answer to a question about what the asker may not ask about: as if it weren't there. None if they may. The place is judged where
/// the subject is, so that checks of gateways do nothing more for it.
fn hidden(viewer: &Viewer, state: &State, request: &Request<'_>) -> Option<Reason> {
    if viewer.may_check(state, request.org, request.subject, request.context.place) {
        return None;
    }
    if viewer.org().is_some_and(|own| own.as_str() != request.org) {
        return Some(Reason::OrgUnknown);
    }
    if viewer.may_check(state, request.org, request.subject, None) {
        // This tells neither whether the place is there nor whether it is open.
        return Some(Reason::OutOfScope);
    }
    Some(match request.subject {
        Subject::Store(_) => Reason::StoreUnknown,
        Subject::Till(_) => Reason::TillUnknown,
        Subject::User(_) | Subject::Application(_) => Reason::SubjectUnknown,
    })
}

/// An invitation asks nothing: it is turned into a credential.
fn not_invited(viewer: &Viewer) -> Result<(), ApiError> {
    use bailiwick_policy::object::CredentialKind;
    match &viewer.kind {
        CredentialKind::Invitation { .. } => Err(super::only_redeemed()),
        CredentialKind::Operator
        | CredentialKind::User { .. }
        | CredentialKind::EnforcementPoint { .. }
        | CredentialKind::Application { .. } => Ok(()),
    }
}

/// Whether a question is about the present: one about the past is about no call.
fn is_present(at: &At) -> bool {
    !matches!(at, At::AtExactly(_))
}

/// What has to be seen to, and where the permit holds if only there.
pub(super) fn duties(
    decision: Decision,
    state: &State,
    request: &Request<'_>,
) -> (Vec<String>, Vec<String>) {
    let obligations = decision.obligations.names().map(str::to_owned).collect();
    let places = if decision.obligations.contains(Obligations::PLACES) {
        people::places(state, request)
    } else {
        Vec::new()
    };
    (obligations, places.iter().map(ToString::to_string).collect())
}

fn reply(decision: Decision, at: Option<(&Chosen, &Request<'_>)>, app: &App) -> CheckReply {
    let verdict = decision.verdict();
    let mut reply = CheckReply {
        decision: verdict.as_str().to_owned(),
        code: verdict.code(),
        reason: decision.reason.as_str().to_owned(),
        would_deny: decision.would_deny.map(|reason| reason.as_str().to_owned()),
        ..CheckReply::default()
    };
    match at {
        Some((chosen, request)) => {
            reply.revision = chosen.view.revision;
            reply.staleness_ms = millis_up(chosen.staleness);
            (reply.obligations, reply.places) = duties(decision, &chosen.view.state, request);
        }
        None => {
            reply.revision = app.views.load().revision;
            reply.staleness_ms = app.fresh.staleness().map_or(u64::MAX, millis_up);
        }
    }
    reply
}

/// An action and what it is done to, in words. The query of a call is left out, since it may hold secrets, but for a type of applications,
/// by which calls about registrations are decided (APP-4). A `#` stays, since a path with one is refused for it.
fn told<'a>(asked: &Request<'a>, resource: &'a str) -> (Cow<'a, str>, Cow<'a, str>) {
    match asked.ask {
        Ask::Endpoint { method, path } => {
            let kind =
                query_once(path, "type").and_then(|given| given.parse::<ApplicationType>().ok());
            let path = path
                .split('?')
                .next()
                .and_then(|path| path.split_inclusive('#').next())
                .unwrap_or_default();
            (method.into(), kind.map_or(path.into(), |kind| format!("{path}?type={kind}").into()))
        }
        Ask::Module { action, .. } => (action.to_string().into(), resource.into()),
        Ask::Scope { .. } => ("use".into(), resource.into()),
        Ask::Entity { action, .. } => (action.to_string().into(), resource.into()),
    }
}

/// Lets other connections have their turn after so many checks. All calls under way on a connection count together.
async fn take_turns(place: usize) {
    if place.is_multiple_of(CHECKS_PER_UNIT) {
        tokio::task::coop::consume_budget().await;
    }
}

impl App {
    /// Decides one, before the caller's deadline. What the asker refuses although it is permitted is recorded as refused.
    pub async fn check(
        &self,
        viewer: &Viewer,
        request: &CheckRequest,
        deadline: Instant,
        refuses: Option<Refuses>,
    ) -> Result<CheckReply, ApiError> {
        let began = Instant::now();
        let reply = self.check_now(viewer, request, deadline, refuses).await;
        self.metrics.checked(began.elapsed());
        reply
    }

    async fn check_now(
        &self,
        viewer: &Viewer,
        request: &CheckRequest,
        deadline: Instant,
        refuses: Option<Refuses>,
    ) -> Result<CheckReply, ApiError> {
        not_invited(viewer)?;
        let (org, action) = (org_of(viewer, request.org.as_deref())?, upper(&request.action));
        let asked = question(org, &request.subject, &action, &request.resource, &request.context)
            .map_err(bad)?;
        match self.choose_by(&request.at, deadline).await {
            Ok(chosen) => {
                let viewer = self.viewer_at(viewer, &request.at, &chosen.view)?;
                let is_call = !request.is_test && is_present(&request.at);
                let decision = self.decide(
                    &viewer,
                    &asked,
                    (&request.resource, is_call && refuses.is_none()),
                    &chosen,
                );
                let reply = reply(decision, Some((&chosen, &asked)), self);
                if let Some(refuses) = refuses {
                    let refused = refuses(&reply);
                    if refused.is_none() {
                        // This notes the use. A call that is refused is none.
                        self.usage.decide(&chosen.view, &asked);
                    }
                    self.record(&asked, &request.resource, &chosen, (decision, refused));
                }
                Ok(reply)
            }
            Err(NoView::Indeterminate(reason)) => {
                self.metrics.decided(reason);
                Ok(reply(reason.into(), None, self))
            }
            Err(NoView::Bad(error)) => Err(error),
        }
    }

    /// Decides several at one revision.
    pub async fn check_many(
        &self,
        viewer: &Viewer,
        request: &CheckManyRequest,
        deadline: Instant,
    ) -> Result<CheckManyReply, ApiError> {
        not_invited(viewer)?;
        if request.checks.len() > CHECKS_MAX {
            return Err(bad(format!(
                "{} checks: one call has at most {CHECKS_MAX}",
                request.checks.len()
            )));
        }
        if !request.contexts.is_empty() && request.contexts.len() != request.checks.len() {
            let message = format!(
                "{} contexts of {} checks: give none, or one of each",
                request.contexts.len(),
                request.checks.len()
            );
            return Err(bad(message));
        }
        let org = org_of(viewer, request.org.as_deref())?;
        let actions: Vec<Cow<'_, str>> =
            request.checks.iter().map(|(_, action, _)| upper(action)).collect();
        let blank = CheckContext::default();
        let mut all = Vec::with_capacity(request.checks.len());
        for (place, ((subject, _, resource), action)) in
            request.checks.iter().zip(&actions).enumerate()
        {
            take_turns(place).await;
            let context = request.contexts.get(place).unwrap_or(&blank);
            all.push(
                question(org, subject, action, resource, context)
                    .map_err(|why| bad(format!("check {place}: {why}")))?,
            );
        }
        let words = |decision: Decision| {
            (decision.verdict().as_str().to_owned(), decision.reason.as_str().to_owned())
        };
        match self.choose_by(&request.at, deadline).await {
            Ok(chosen) => {
                let viewer = self.viewer_at(viewer, &request.at, &chosen.view)?;
                let mut named = 0;
                let mut reply = CheckManyReply {
                    revision: chosen.view.revision,
                    staleness_ms: millis_up(chosen.staleness),
                    ..CheckManyReply::default()
                };
                for (place, (asked, (_, _, resource))) in
                    all.iter().zip(&request.checks).enumerate()
                {
                    take_turns(place).await;
                    let decision =
                        self.decide(&viewer, asked, (resource, is_present(&request.at)), &chosen);
                    if let Some(denied) = decision.would_deny {
                        reply.would_deny.push((place as u64, denied.as_str().to_owned()));
                    }
                    if !decision.obligations.is_empty() {
                        let (obligations, places) = duties(decision, &chosen.view.state, asked);
                        named += places.len();
                        if named > PLACES_MAX {
                            return Err(bad(format!(
                                "up to check {place}, the permits hold at more than {PLACES_MAX} places: ask about fewer at once"
                            )));
                        }
                        if !places.is_empty() {
                            // Finding them can take as long as many checks.
                            tokio::task::yield_now().await;
                        }
                        reply.obligations.push((place as u64, obligations));
                        reply.places.extend((!places.is_empty()).then_some((place as u64, places)));
                    }
                    reply.answers.push(words(decision));
                }
                Ok(reply)
            }
            Err(NoView::Indeterminate(reason)) => {
                all.iter().for_each(|_| self.metrics.decided(reason));
                Ok(CheckManyReply {
                    answers: all.iter().map(|_| words(reason.into())).collect(),
                    revision: self.views.load().revision,
                    staleness_ms: self.fresh.staleness().map_or(u64::MAX, millis_up),
                    ..CheckManyReply::default()
                })
            }
            Err(NoView::Bad(error)) => Err(error),
        }
    }

    /// Decides one and says why.
    pub async fn explain(
        &self,
        viewer: &Viewer,
        request: &CheckRequest,
        deadline: Instant,
    ) -> Result<ExplainReply, ApiError> {
        not_invited(viewer)?;
        let (org, action) = (org_of(viewer, request.org.as_deref())?, upper(&request.action));
        question(org, &request.subject, &action, &request.resource, &request.context)
            .map_err(bad)?;
        let chosen = match self.choose_by(&request.at, deadline).await {
            Ok(chosen) => chosen,
            Err(NoView::Indeterminate(reason)) => {
                return Ok(ExplainReply {
                    reply: reply(reason.into(), None, self),
                    explanation: None,
                });
            }
            Err(NoView::Bad(error)) => return Err(error),
        };
        let viewer = self.viewer_at(viewer, &request.at, &chosen.view)?.into_owned();
        let given = self.given(&viewer, request, &chosen).await?;
        // In a large org it takes long to find what would help.
        let (app, request) = (self.clone(), request.clone());
        let task = tokio::task::spawn_blocking(move || {
            app.explain_at(&viewer, &request, &chosen, given.as_ref())
        });
        task.await.map_err(|ended| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the question ended early: {ended}"))
        })?
    }

    /// Explains at one state; `given` is the one that changes would leave, if any are taken as made.
    fn explain_at(
        &self,
        viewer: &Viewer,
        request: &CheckRequest,
        chosen: &Chosen,
        given: Option<&State>,
    ) -> Result<ExplainReply, ApiError> {
        let (org, action) = (org_of(viewer, request.org.as_deref())?, upper(&request.action));
        let asked = question(org, &request.subject, &action, &request.resource, &request.context)
            .map_err(bad)?;
        // The chain of what the asker may not ask about is not told: to them it isn't there.
        let state = given.unwrap_or(&chosen.view.state);
        let hidden = hidden(viewer, state, &asked);
        if given.is_some() && hidden.is_none() {
            let explanation = explained(viewer, state, &asked, self.time());
            let decision = Decision {
                reason: explanation.reason,
                obligations: explanation.obligations,
                would_deny: explanation.would_deny,
            };
            let places = explanation.places.iter().map(ToString::to_string).collect();
            return Ok(ExplainReply {
                reply: CheckReply { places, ..reply(decision, Some((chosen, &asked)), self) },
                explanation: Some(explanation),
            });
        }
        let decision = hidden.map_or_else(|| decide(&chosen.view.index, &asked), Decision::from);
        self.metrics.decided(decision.reason);
        let explanation = hidden.is_none().then(|| explained(viewer, state, &asked, self.time()));
        Ok(ExplainReply { reply: reply(decision, Some((chosen, &asked)), self), explanation })
    }

    /// The state that commands would leave; none if none are given.
    async fn given(
        &self,
        viewer: &Viewer,
        request: &CheckRequest,
        chosen: &Chosen,
    ) -> Result<Option<State>, ApiError> {
        if request.given.is_empty() {
            return Ok(None);
        }
        if request.given.len() > PREVIEW_COMMANDS_MAX {
            return Err(bad(format!(
                "{} commands: one question has at most {PREVIEW_COMMANDS_MAX}",
                request.given.len()
            )));
        }
        let (given, view, actor, time) = (
            request.given.clone(),
            chosen.view.clone(),
            Actor::Credential(viewer.credential.clone()),
            self.time(),
        );
        let planned = tokio::task::spawn_blocking(move || {
            let commands = given
                .iter()
                .map(|bytes| decode_command(bytes))
                .collect::<Result<Vec<Command>, ApiError>>()?;
            let planned = preview(&view.state, &actor, &commands, time, false);
            let mut after = view.state.clone();
            planned.changes.iter().for_each(|change| after.apply(change));
            planned.rejected.map_or(Ok(after), |(_, why)| {
                Err(bad(format!("what is taken as done would be refused: {}", why.message)))
            })
        });
        planned
            .await
            .map_err(|ended| {
                ApiError::new(ApiError::UNAVAILABLE, format!("the question ended early: {ended}"))
            })?
            .map(Some)
    }

    /// Decides and counts. If it is about a call, notes what was permitted as a use, and records the decision. What is asked of
    /// the past or as a test is no call, and what the asker may not ask about is none either.
    fn decide(
        &self,
        viewer: &Viewer,
        asked: &Request<'_>,
        (resource, is_call): (&str, bool),
        chosen: &Chosen,
    ) -> Decision {
        if let Some(reason) = hidden(viewer, &chosen.view.state, asked) {
            self.metrics.decided(reason);
            // Whoever tries places that they don't know is seen.
            if is_call && reason == Reason::OutOfScope {
                self.record(asked, resource, chosen, (reason.into(), None));
            }
            return reason.into();
        }
        let decision = if is_call {
            self.usage.decide(&chosen.view, asked)
        } else {
            decide(&chosen.view.index, asked)
        };
        self.metrics.decided(decision.reason);
        if is_call {
            self.record(asked, resource, chosen, (decision, None));
        }
        decision
    }

    /// Puts what was refused into the deny feed, and one in so many decisions into their log. With a permit may stand why the call
    /// was refused all the same.
    fn record(
        &self,
        asked: &Request<'_>,
        resource: &str,
        chosen: &Chosen,
        (decision, refused): (Decision, Option<&'static str>),
    ) {
        if decision.verdict() != Verdict::Permit
            || decision.would_deny.is_some()
            || refused.is_some()
        {
            let (action, on) = told(asked, resource);
            self.denies.note(
                asked.org,
                &asked.subject.to_string(),
                &action,
                &on,
                (decision, refused),
            );
        }
        if self.decisions.draws() {
            self.decisions.note(
                &chosen.view,
                asked,
                (&told(asked, resource).0, resource),
                (decision, refused),
            );
        }
    }
}

/// Explains a decision. Remedies name bundles and count who has them, so a viewer is told those that they could make or propose.
fn explained(viewer: &Viewer, state: &State, asked: &Request<'_>, now: Tick) -> Explanation {
    let mut explanation = explain(state, asked);
    if !viewer.sees_all(state, asked.org) {
        let actor = Actor::Credential(viewer.credential.clone());
        explanation.remedies.retain(|remedy| {
            let may = |commands: &[Command]| preview(state, &actor, commands, now, false).rejected;
            let proposed = |command: &Command| {
                Some(Command::Propose {
                    org: asked.org.parse().ok()?,
                    command: Box::new(command.clone()),
                    lasts_ms: None,
                })
            };
            match may(&remedy.commands) {
                Some((_, why)) if why.code == RejectionCode::ApprovalRequired => {
                    remedy.commands.iter().all(|command| {
                        proposed(command).is_some_and(|proposal| may(&[proposal]).is_none())
                    })
                }
                rejected => rejected.is_none(),
            }
        });
    }
    explanation
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_told_of_a_call_has_no_query_but_a_type() {
        let paths = [
            ("/orders", "/orders"),
            ("/orders?access_token=bw_1", "/orders"),
            ("/orders#access_token=bw_1?", "/orders#"),
            ("?access_token=bw_1", ""),
            (
                "/ccadmin/v1/applicationIds?access_token=bw_1&type=extension",
                "/ccadmin/v1/applicationIds?type=extension",
            ),
            (
                "/ccadmin/v1/applicationIds?type=extension&type=application",
                "/ccadmin/v1/applicationIds",
            ),
            ("/orders?type=bw_1", "/orders"),
        ];
        for (path, kept) in paths {
            assert_eq!(
                told(&Request::call("acme", Subject::User("ann"), "GET", path), path).1,
                kept
            );
        }
    }
}

//! Explains a decision, optionally as if some commands had been applied.

use std::time::Instant;

use bailiwick_policy::authority::rule_view::RuleView;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Decision, Request};
use bailiwick_policy::decide::{decide, evaluate};
use bailiwick_policy::explain::{
    Explanation, Remedy, as_request, explain_selected, without_approval,
};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::assumed::state_at;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{CheckRequest, ExplainReply, PREVIEW_COMMANDS_MAX, decode_command};
use bailiwick_rpc::identity::CallerIdentity;

use super::record::hidden_reason;
use super::{
    Parsed, authorize_explanation, build_reply, is_historical, normalize_action, parse_request,
    request_size,
};
use crate::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use crate::authn::Authenticated;
use crate::consistency::{ReadError, ReadView};
use crate::{Error, Pdp};

impl Pdp {
    /// Decides one request, and returns the chain of reasons and the changes that would permit it.
    pub async fn explain(
        &self,
        caller: &CallerIdentity,
        request: CheckRequest,
        deadline: Instant,
    ) -> Result<ExplainReply, Error> {
        let authenticated = self.authenticate(caller)?;
        let tenant = Tenant::from_viewer(&authenticated);
        let memory = self.admission().admit_request(tenant, request_size(&request))?;
        authorize_explanation(&authenticated)?;
        let permit = memory.and(self.acquire(tenant, Work::Query, QUEUE_WAIT_MAX).await?);
        permit.run(self.clone().explain_admitted(authenticated, request, deadline)).await
    }

    async fn explain_admitted(
        self,
        authenticated: Authenticated,
        request: CheckRequest,
        deadline: Instant,
    ) -> Result<ExplainReply, Error> {
        // A malformed request fails at once, without waiting for a view.
        parse_request(&authenticated, &request, &normalize_action(&request.action))?;
        let read = match self.read_as(&authenticated, &request.at, Some(deadline)).await {
            Ok(read) => read,
            Err(ReadError::Failed(error)) => return Err(error),
            Err(ReadError::Indeterminate(reason)) => {
                let reply = self.indeterminate_reply(reason);
                return Ok(ExplainReply { reply, explanation: None });
            }
        };
        let viewer = self.viewer_at(&authenticated, &request.at, &read.view)?.into_owned();
        let pool = self.admission().pool().clone();
        pool.run_blocking(move || {
            let count = |reason| self.metrics().count_decision(reason);
            explain_at(&viewer, &request, &read, self.reader().now(), count)
        })
        .await?
    }
}

/// Explains a decision on a view. Calls `count` with the reason, unless the decision is
/// hypothetical.
pub fn explain_at(
    viewer: &Viewer,
    request: &CheckRequest,
    read: &ReadView,
    now: Tick,
    count: impl FnOnce(DecisionReason),
) -> Result<ExplainReply, Error> {
    let action = normalize_action(&request.action);
    let parsed = parse_request(viewer, request, &action)?;
    let changed = apply_given(viewer, request, &read.view.state, now)?;
    // The caller's own rights are those of the present, whatever time the request names.
    let present = changed.as_ref().unwrap_or(&read.view.state);
    // A past revision shows the periods as they were enforced.
    let time = parsed.time().filter(|_| !is_historical(&request.at));
    let projected = time.map(|time| state_at(present, parsed.org, parsed.subject(), time));
    let hypothetical = projected.as_ref().or(changed.as_ref());
    let state = hypothetical.unwrap_or(present);
    // A hypothetical state has no index.
    let decide = |request: &Request<'_>| match hypothetical {
        Some(state) => evaluate::decide(state, request),
        None => decide(&read.view.index, request),
    };
    let target = parsed.target(state, || now);
    let selected = target.select(parsed.org, parsed.subject(), decide);
    if let Some(reason) = hidden_reason(viewer, present, &selected.request) {
        count(reason.into());
        let reply = build_reply(viewer, reason.into(), read, state, &selected);
        return Ok(ExplainReply { reply, explanation: None });
    }
    let decision = decide(&selected.request);
    if hypothetical.is_none() {
        count(selected.reason(decision));
    }
    let reply = build_reply(viewer, decision, read, state, &selected);

    let as_seen = RuleView::of(viewer, present).filter(|_| target.has_rules()).and_then(|rules| {
        explain_without_hidden_rules(&rules.definitions(state), &parsed, decision, now)
    });
    let explanation = as_seen.unwrap_or_else(|| explain_selected(state, &parsed.asked, &selected));
    Ok(ExplainReply { reply, explanation: Some(limit_fixes(viewer, present, explanation, now)) })
}

/// Explains a decision with the rules that the viewer sees. `None` if these have another verdict,
/// as they can for a request that names no store.
fn explain_without_hidden_rules(
    seen: &State,
    parsed: &Parsed<'_>,
    decision: Decision,
    now: Tick,
) -> Option<Explanation> {
    let target = parsed.target(seen, || now);
    let selected = target.select(parsed.org, parsed.subject(), |it| evaluate::decide(seen, it));

    let explanation = explain_selected(seen, &parsed.asked, &selected);
    let agrees = explanation.reason.verdict() == decision.verdict();
    agrees.then_some(Explanation { reason: decision.reason, ..explanation })
}

/// The state after the request's hypothetical commands, or `None` if it has none.
fn apply_given(
    viewer: &Viewer,
    request: &CheckRequest,
    state: &State,
    now: Tick,
) -> Result<Option<State>, Error> {
    let count = request.given.len();
    if count == 0 {
        return Ok(None);
    }
    if count > PREVIEW_COMMANDS_MAX {
        return Err(Error::BadRequest(format!(
            "too many commands in one request ({count}, the limit is {PREVIEW_COMMANDS_MAX})"
        )));
    }
    let commands =
        request.given.iter().map(|bytes| decode_command(bytes)).collect::<Result<Vec<_>, _>>()?;
    let planned =
        preview(state, &Actor::Credential(viewer.credential.clone()), &commands, now, false);
    if let Some((_, rejection)) = planned.rejected {
        return Err(Error::BadRequest(format!(
            "the hypothetical change would be rejected: {}",
            rejection.message
        )));
    }
    let mut after = state.clone();
    planned.changes.iter().for_each(|change| after.apply(change));
    Ok(Some(after))
}

/// Suggested fixes name objects and count their holders, so a viewer gets only the fixes that they
/// could apply or propose.
fn limit_fixes(
    viewer: &Viewer,
    state: &State,
    mut explanation: Explanation,
    now: Tick,
) -> Explanation {
    if viewer.sees_all(state, &explanation.org) {
        return explanation;
    }
    let actor = Actor::Credential(viewer.credential.clone());
    // The console proposes a change by itself where approval is required.
    let unchecked = without_approval(state, &explanation.org);
    let offer = |remedy: &Remedy| match preview(&unchecked, &actor, &remedy.commands, now, false)
        .rejected
    {
        None => Some(remedy.clone()),
        Some(_) => as_request(state, viewer, remedy),
    };
    explanation.remedies = explanation.remedies.iter().filter_map(offer).collect();
    explanation
}

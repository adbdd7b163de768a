//! Decides a parsed request for a caller, and records the decision in the metrics, the usage
//! queue, the denials and the decision log.

use std::borrow::Cow;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::condition::Properties;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Ask, Decision, Reason, Request, Subject, Verdict};
use bailiwick_policy::decide::selection::Selected;
use bailiwick_policy::object::ApplicationType;
use bailiwick_policy::path::query_once;
use bailiwick_policy::state::State;

use crate::Pdp;
use crate::authn::Authenticated;
use crate::consistency::ReadView;
use crate::decision_log::{Answered, Asked};
use crate::denials::{DeniedRequest, template_of};

/// Whether a decision is about a real call.
#[derive(Clone, Copy)]
pub(super) enum Purpose<'a> {
    /// This caller acts on the decision, so it counts as a use or as a denial.
    Enforce(&'a Authenticated),
    /// A test, a query about the past or a choice of what to show, which only the metrics count.
    Inspect,
}

/// The resource of a request, as the caller wrote it.
#[derive(Clone, Copy)]
pub(super) struct Resource<'a> {
    pub text: &'a str,
    /// The ID of an entity's instance.
    pub id: Option<&'a str>,
    pub properties: Option<&'a Properties>,
}

impl Pdp {
    /// Decides a request and counts it. If the viewer may not ask about the subject or the place,
    /// the request is denied with its `hidden_reason`, whatever the policy says.
    pub(super) fn decide(
        &self,
        viewer: &Viewer,
        selected: &Selected<'_>,
        resource: Resource<'_>,
        purpose: Purpose<'_>,
        read: &ReadView,
    ) -> Decision {
        let view = &read.view;

        let hidden = hidden_decision(viewer, view, selected);
        let decision = match (hidden, purpose) {
            (Some(reason), _) => reason.into(),
            (None, Purpose::Enforce(_)) => self.enforce(selected, read),
            (None, Purpose::Inspect) => selected.decide(&view.index),
        };

        self.count(selected.reason(decision), read);
        match (purpose, hidden) {
            // The organisation sees probing for places outside one's scope, but no other requests
            // about hidden subjects.
            (Purpose::Enforce(caller), None | Some(Reason::OutOfScope)) => {
                self.record(caller, selected, resource, read, decision, None);
            }
            (Purpose::Enforce(caller), Some(_)) => {
                self.log(caller, selected, resource, read, decision, None);
            }
            (Purpose::Inspect, _) => {}
        }
        decision
    }

    /// Decides a real call. A permit is evaluated for its usage marks, even if it is known.
    fn enforce(&self, selected: &Selected<'_>, read: &ReadView) -> Decision {
        let Some(denial) = selected.decision.filter(|it| it.verdict() == Verdict::Deny) else {
            return self.usage().decide(&read.view, &selected.request);
        };

        self.usage().traffic().count(&read.view.state, selected.request.org, true);
        denial
    }

    /// Counts a decision in the metrics.
    pub(super) fn count(&self, reason: DecisionReason, read: &ReadView) {
        self.metrics().count_decision(reason);
        if self.stale_ms(read).is_some() {
            self.metrics().stale_decisions.inc();
        }
    }

    /// Records a denial, and writes a sample of all decisions to the decision log.
    /// `vetoed` is the reason why the caller is denied although the policy permits the request.
    pub(super) fn record(
        &self,
        caller: &Authenticated,
        selected: &Selected<'_>,
        resource: Resource<'_>,
        read: &ReadView,
        decision: Decision,
        vetoed: Option<&'static str>,
    ) {
        let request = &selected.request;
        let answer = self.answered(read, decision, selected.reason(decision), vetoed);

        let denial = match answer.decision {
            Verdict::Deny => Some(answer.reason),
            Verdict::Permit => answer.would_deny.map(Reason::as_str),
            Verdict::Indeterminate => None,
        };
        // An organisation that is hidden from the caller must not get its denials.
        if let Some(reason) = denial.filter(|_| decision.reason != Reason::OrgUnknown) {
            let (action, target) = describe(request, selected.label(decision), resource.text);
            let denied = DeniedRequest {
                org: request.org,
                subject: request.subject,
                method: &action,
                path: &target,
                place: request.context.place,
                reason,
                observed: answer.decision == Verdict::Permit,
            };
            self.denials().record(&read.view, &denied);
        }

        self.log(caller, selected, resource, read, decision, vetoed);
    }

    /// The decision that the caller receives, in which a veto overrides a permit.
    pub(super) fn answered(
        &self,
        read: &ReadView,
        decision: Decision,
        reason: DecisionReason,
        vetoed: Option<&'static str>,
    ) -> Answered {
        Answered {
            decision: if vetoed.is_some() { Verdict::Deny } else { decision.verdict() },
            reason: vetoed.unwrap_or(reason.as_str()),
            obligations: decision.obligations,
            would_deny: decision.would_deny,
            revision: read.view.revision,
            stale_ms: self.stale_ms(read),
        }
    }

    /// Writes a decision to the decision log, if the log samples it.
    fn log(
        &self,
        caller: &Authenticated,
        selected: &Selected<'_>,
        resource: Resource<'_>,
        read: &ReadView,
        decision: Decision,
        vetoed: Option<&'static str>,
    ) {
        let request = &selected.request;
        let answer = self.answered(read, decision, selected.reason(decision), vetoed);
        if !self.decision_log().should_log(answer.is_denial()) {
            return;
        }

        let (action, target) = describe(request, selected.label(decision), resource.text);
        let endpoint = endpoint_template(&read.view, request.org, &action, resource.text);
        let store = store_of(request.subject);
        let asked = Asked {
            org: request.org,
            subject: &request.subject.to_string(),
            action: &action,
            resource: &target,
            endpoint,
            place: request.context.place.or(store.as_deref()),
            resource_id: resource.id,
            properties: resource.properties,
        };
        self.decision_log().decision(caller, &asked, &answer);
    }

    /// The age of the view in milliseconds, if it gives stale answers.
    fn stale_ms(&self, read: &ReadView) -> Option<u64> {
        let bound = self.reader().stale_after_ms()?;
        Some(read.staleness_ms()).filter(|staleness| *staleness > bound)
    }
}

/// Like [`hidden_reason`], and also hides a permit that holds only at places outside a limited
/// key's. A request that names no place can get one, about someone who also works elsewhere.
pub(crate) fn hidden_decision(
    viewer: &Viewer,
    view: &PolicyView,
    selected: &Selected<'_>,
) -> Option<Reason> {
    let hidden = hidden_reason(viewer, &view.state, &selected.request);
    if hidden.is_some() || viewer.limited_to().is_none() {
        return hidden;
    }

    let places = selected.places(&view.state, selected.decide(&view.index));
    let is_elsewhere = !places.is_empty() && viewer.narrow(&view.state, places).is_empty();
    is_elsewhere.then_some(Reason::OutOfScope)
}

/// The reason to report if the viewer may not ask about this subject or place. It is the reason
/// for a subject that does not exist, so that the answer reveals nothing.
pub(super) fn hidden_reason(
    viewer: &Viewer,
    state: &State,
    request: &Request<'_>,
) -> Option<Reason> {
    if viewer.may_check(state, request.org, request.subject, request.context.place) {
        return None;
    }

    if viewer.org().is_some_and(|own| own.as_str() != request.org) {
        return Some(Reason::OrgUnknown);
    }

    if viewer.may_check(state, request.org, request.subject, None) {
        // This reveals neither whether the place exists nor whether it is open.
        return Some(Reason::OutOfScope);
    }

    Some(match request.subject {
        Subject::Store(_) => Reason::StoreUnknown,
        Subject::Till(_) => Reason::TillUnknown,
        Subject::User(_) | Subject::Application(_) => Reason::SubjectUnknown,
    })
}

/// A path for logs. The query string may hold secrets and is dropped, except for the application
/// type, which affects the decision (APP-4). A `#` is kept, because it is the reason why such a path
/// is denied.
pub(crate) fn loggable_path(path: &str) -> Cow<'_, str> {
    let kind = query_once(path, "type").and_then(|kind| kind.parse::<ApplicationType>().ok());
    let path = path.split('?').next().and_then(|path| path.split_inclusive('#').next());
    let path = path.unwrap_or_default();
    kind.map_or(path.into(), |kind| format!("{path}?type={kind}").into())
}

/// The template of the endpoint that a call matches, or `*` if it matches none. `None` if the
/// request is not a call of an endpoint.
fn endpoint_template<'a>(
    view: &'a PolicyView,
    org: &str,
    action: &str,
    resource: &str,
) -> Option<&'a str> {
    match Ask::parse(action, resource) {
        Ok(Ask::Endpoint { method, path }) => {
            let found = view.state.orgs.get(org).zip(view.index.endpoint_of(org, method, path));
            let template = found.and_then(|(org, id)| template_of(&view.state.platform, org, id));
            Some(template.unwrap_or("*"))
        }
        Ok(Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. })
        | Err(_) => None,
    }
}

/// The place of a store or a till, such as `store:north-7`.
fn store_of(subject: Subject<'_>) -> Option<String> {
    match subject {
        Subject::Store(id) | Subject::Till(id) => {
            id.split('/').next().filter(|id| !id.is_empty()).map(|id| format!("store:{id}"))
        }
        Subject::User(_) | Subject::Application(_) => None,
    }
}

/// The action and target of a request, for display.
fn describe<'a>(
    request: &Request<'a>,
    label: Option<String>,
    resource: &'a str,
) -> (Cow<'a, str>, Cow<'a, str>) {
    let named = || label.map_or_else(|| loggable_path(resource), Cow::Owned);
    match request.ask {
        Ask::Endpoint { method, .. } => {
            (method.into(), loggable_path(resource.strip_prefix("endpoint:").unwrap_or(resource)))
        }
        Ask::Module { action, .. } => (action.to_string().into(), resource.into()),
        Ask::Scope { .. } | Ask::Rule { .. } => ("use".into(), named()),
        Ask::Entity { action, .. } => (action.to_string().into(), named()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recorded_path_keeps_only_the_application_type_of_its_query() {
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
            let request = Request::call("acme", Subject::User("ann"), "GET", path);
            assert_eq!(describe(&request, None, path).1, kept);
        }
    }
}

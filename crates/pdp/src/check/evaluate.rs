//! AuthZEN evaluations: checks whose names are resolved in the view that decides them, and whose
//! obligations the caller may not be able to enforce.

use std::time::Instant;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::condition::Properties;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Decision, Reason, Verdict};
use bailiwick_policy::decide::selection::{Selected, Target};
use bailiwick_policy::ids::OrgCode;

use super::record::{Purpose, Resource, hidden_decision};
use super::{PLACES_MAX, cooperate, is_historical, loggable_path, resolve_org};
use crate::admission::Tenant;
use crate::authn::Authenticated;
use crate::authzen::mapping::{Mapped, ResourceType};
use crate::authzen::request::{Entity, Evaluation, Evaluations};
use crate::authzen::response::{Answer, EvaluationsBody, EvaluationsReply};
use crate::authzen::{Selection, subjects};
use crate::consistency::{ReadError, ReadView};
use crate::decision_log::Asked;
use crate::{Error, Pdp, obligations};

/// A denial that does not come from the index, and must not be recorded as the use of a grant.
#[derive(Clone, Copy)]
struct Refusal {
    decision: Decision,
    /// Why the caller is denied although `decision` permits the request.
    vetoed: Option<&'static str>,
}

impl Pdp {
    /// Decides the evaluations of one request at one revision. AuthZEN has no indeterminate
    /// decision, so that is an error.
    pub(crate) async fn evaluate(
        &self,
        authenticated: Authenticated,
        selection: Selection,
        request: Evaluations,
        deadline: Instant,
    ) -> Result<EvaluationsReply, Error> {
        self.admit_checks_as(&authenticated, request.items.len())?;

        // A batch yields to other requests, so it needs memory even if it waits for nothing.
        let _memory = match request.batch {
            Some(_) => Some(
                self.admission()
                    .reserve_memory(Tenant::from_viewer(&authenticated), request.bytes)?,
            ),
            None => None,
        };
        let permit =
            self.admit_read(&authenticated, &selection.at, request.bytes, deadline).await?;

        let pdp = self.clone();
        permit
            .run(async move {
                pdp.evaluate_admitted(&authenticated, &selection, &request, deadline).await
            })
            .await
    }

    async fn evaluate_admitted(
        &self,
        authenticated: &Authenticated,
        Selection { org, at }: &Selection,
        request: &Evaluations,
        deadline: Instant,
    ) -> Result<EvaluationsReply, Error> {
        let _timer = request.batch.is_none().then(|| self.metrics().time_check());
        let org = resolve_org(authenticated, org.as_ref().map(OrgCode::as_str))?;

        let entities = request.items.iter().flatten().map(subject_of);
        let read = self.read_for_subjects(authenticated, org, entities, at, deadline).await;
        let read = read.inspect_err(|error| {
            if let ReadError::Indeterminate(reason) = error {
                request.items.iter().for_each(|_| self.metrics().count_decision((*reason).into()));
            }
        })?;

        let viewer = self.viewer_at(authenticated, at, &read.view)?;
        let purpose = if is_historical(at) || request.is_display_only {
            Purpose::Inspect
        } else {
            Purpose::Enforce(authenticated)
        };

        let has_reasons = request.batch.is_none_or(|batch| batch.include_reasons);
        let mut answers = Vec::with_capacity(request.items.len());
        let mut places_listed = 0;
        for (index, item) in request.items.iter().enumerate() {
            let answer = match item {
                Ok(evaluation) => {
                    self.answer(&viewer, org, evaluation, purpose, &read, has_reasons)
                }
                Err(missing) => Answer::incomplete(*missing),
            };
            let Some(batch) = request.batch else {
                return Ok(reply(EvaluationsBody::Single(answer), &read));
            };

            let decision = answer.decision;
            let places = answer.place_count();
            answers.push(if has_reasons { answer } else { answer.without_reasons() });

            places_listed += places;
            if places_listed > PLACES_MAX {
                return Err(Error::BadRequest(format!(
                    "response too large: the results up to `evaluations[{index}]` list more than \
                     {PLACES_MAX} places; send a smaller batch"
                )));
            }

            if batch.stop_at == Some(decision) {
                break;
            }
            if places > 0 {
                // Listing places can take as long as many checks.
                tokio::task::yield_now().await;
            }
            cooperate(index).await;
        }
        Ok(reply(EvaluationsBody::Batch { evaluations: answers }, &read))
    }

    /// Resolves the names of one evaluation in the view, and decides it.
    fn answer(
        &self,
        viewer: &Viewer,
        org: &str,
        evaluation: &Evaluation,
        purpose: Purpose<'_>,
        read: &ReadView,
        has_detail: bool,
    ) -> Answer {
        let Evaluation { subject, action, resource, properties, enforced: _ } = evaluation;
        let view = &*read.view;
        let state = &read.view.state;

        // The names and action tables of another organisation must not affect the answer.
        let is_visible = viewer.org().is_none_or(|own| own.as_str() == org);
        let stored = state.orgs.get(org).filter(|_| is_visible).map(|stored| &**stored);

        let kind = subjects::kind(&subject.kind);
        let Some(subject) = kind.and_then(|kind| subjects::find(stored, kind, &subject.id)) else {
            let reason: DecisionReason = Reason::SubjectUnknown.into();
            return self.deny_unresolved(org, evaluation, purpose, read, reason);
        };

        let resource_type = ResourceType::parse(&resource.kind);
        let mapped = Mapped::new(&state.platform, stored, action, (resource_type, &*resource.id));
        let resource = Resource {
            text: &mapped.label,
            id: matches!(resource_type, ResourceType::Entity(_)).then_some(&*resource.id),
            properties: Some(properties),
        };

        let target = mapped.target(properties, || self.reader().now());
        let selected = target.check(&view.index, org, subject);
        if selected.is_unknown() {
            let reason = if stored.is_some() {
                DecisionReason::ActionUnknown
            } else {
                Reason::OrgUnknown.into()
            };
            return self.deny_unresolved(org, evaluation, purpose, read, reason);
        }

        // A refusal would reveal that a hidden subject exists, so `Pdp::decide` answers for those.
        if let Some(refusal) = self.find_refusal(evaluation, &mapped, &selected, view)
            && hidden_decision(viewer, view, &selected).is_none()
        {
            return self.deny_refused(refusal, org, &selected, resource, purpose, read);
        }

        let decision = self.decide(viewer, &selected, resource, purpose, read);
        let detail = has_detail.then(|| selected.detail(decision)).flatten();
        let places = viewer.narrow(state, selected.places(state, decision));
        Answer::new(decision, &selected, detail, &places)
    }

    /// Finds a reason to deny an evaluation that the index may permit. Records nothing.
    fn find_refusal(
        &self,
        evaluation: &Evaluation,
        mapped: &Mapped<'_>,
        selected: &Selected<'_>,
        view: &PolicyView,
    ) -> Option<Refusal> {
        let decision = selected.decide(&view.index);

        if mapped.is_unknown_route {
            return Some(Refusal { decision: Reason::EndpointUnknown.into(), vetoed: None });
        }

        // After a jump of the clock that may be an error, a permit must hold at both times.
        if let Some(earliest) = self.reader().earliest_time()
            && permits_more(selected, &mapped.target(&evaluation.properties, || earliest), view)
        {
            let vetoed = Some(DecisionReason::ConditionFailed.as_str());
            return Some(Refusal { decision, vetoed });
        }

        let reason = obligations::veto(decision.obligations, evaluation.enforced)?;
        Some(Refusal { decision, vetoed: Some(reason) })
    }

    /// Denies an evaluation because of a refusal, and records the denial.
    fn deny_refused(
        &self,
        Refusal { decision, vetoed }: Refusal,
        org: &str,
        selected: &Selected<'_>,
        resource: Resource<'_>,
        purpose: Purpose<'_>,
        read: &ReadView,
    ) -> Answer {
        self.count(decision.reason.into(), read);
        if let Some(reason) = vetoed {
            self.metrics().count_denial(reason);
        }

        if let Purpose::Enforce(caller) = purpose {
            self.usage().traffic().count(&read.view.state, org, true);
            self.record(caller, selected, resource, read, decision, vetoed);
        }
        Answer::denied(vetoed.unwrap_or(decision.reason.as_str()))
    }

    /// Denies an evaluation whose subject or action is unknown.
    fn deny_unresolved(
        &self,
        org: &str,
        Evaluation { subject, action, resource, properties, .. }: &Evaluation,
        purpose: Purpose<'_>,
        read: &ReadView,
        reason: DecisionReason,
    ) -> Answer {
        self.metrics().count_denial(reason.as_str());

        if let Purpose::Enforce(caller) = purpose
            && self.decision_log().should_log(true)
        {
            let asked = Asked {
                org,
                subject: &format!("{}:{}", &*subject.kind, &*subject.id),
                action,
                resource: &format!("{}:{}", &*resource.kind, loggable_path(&resource.id)),
                endpoint: Some("*"),
                place: properties.resource.text(Properties::PLACE),
                resource_id: None,
                properties: Some(properties),
            };
            let answer = self.answered(read, reason.to_released().into(), reason, None);
            self.decision_log().decision(caller, &asked, &answer);
        }
        Answer::denied(reason.as_str())
    }
}

/// Whether a request is permitted, but with the `other` target would be denied, or permitted with
/// different obligations or places.
fn permits_more(selected: &Selected<'_>, other: &Target<'_>, view: &PolicyView) -> bool {
    let limits = |selected: &Selected<'_>| {
        let decision = selected.decide(&view.index);
        let places = selected.places(&view.state, decision);
        (decision.verdict() == Verdict::Permit).then_some((decision.obligations, places))
    };

    let request = selected.request;
    let other = other.check(&view.index, request.org, request.subject);
    limits(selected).is_some_and(|own| Some(own) != limits(&other))
}

fn subject_of(evaluation: &Evaluation) -> &Entity {
    &evaluation.subject
}

fn reply(body: EvaluationsBody, read: &ReadView) -> EvaluationsReply {
    EvaluationsReply { body, revision: read.view.revision, staleness_ms: read.staleness_ms() }
}

//! AuthZEN evaluations: checks whose names are resolved in the view that decides them, and whose
//! obligations the caller may not be able to enforce.

use std::time::Instant;

use bailiwick_policy::decide::decide;
use bailiwick_policy::decision::{Decision, Reason};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::identity::CallerIdentity;

use super::record::{Purpose, hidden_reason};
use super::{PLACES_MAX, cooperate, is_historical, resolve_org};
use crate::authn::Principal;
use crate::authzen::Selection;
use crate::authzen::mapping::{self, ResourceType, Target};
use crate::authzen::request::{Evaluation, Evaluations};
use crate::authzen::response::{
    ACTION_UNKNOWN, Answer, EvaluationsBody, EvaluationsReply, OBLIGATIONS_UNSUPPORTED,
};
use crate::consistency::{ReadError, ReadView};
use crate::{Error, Pdp};

impl Pdp {
    /// Decides the evaluations of one request at one revision. AuthZEN has no indeterminate
    /// decision, so that is an error.
    pub(crate) async fn evaluate(
        &self,
        caller: &CallerIdentity,
        selection: Selection,
        request: Evaluations,
        deadline: Instant,
    ) -> Result<EvaluationsReply, Error> {
        let principal = self.admit_checks(caller, request.items.len())?;
        let permit = self.admit_read(&principal, &selection.at, request.bytes, deadline).await?;
        let pdp = self.clone();
        permit
            .run(async move { pdp.evaluate_admitted(&principal, &selection, &request, deadline).await })
            .await
    }

    async fn evaluate_admitted(
        &self,
        principal: &Principal,
        Selection { org, at }: &Selection,
        request: &Evaluations,
        deadline: Instant,
    ) -> Result<EvaluationsReply, Error> {
        let _timer = request.batch.is_none().then(|| self.metrics().time_check());
        let org = resolve_org(principal, org.as_ref().map(OrgCode::as_str))?;
        let read = self.read_for_check(principal, at, deadline).await.inspect_err(|error| {
            if let ReadError::Indeterminate(reason) = error {
                request.items.iter().for_each(|_| self.metrics().count_decision(*reason));
            }
        })?;
        let viewer = self.viewer_at(principal, at, &read.view)?;
        let purpose = if is_historical(at) { Purpose::Inspect } else { Purpose::Enforce };
        let mut answers = Vec::with_capacity(request.items.len());
        let mut places_listed = 0;
        for (index, item) in request.items.iter().enumerate() {
            let answer = match item {
                Ok(evaluation) => self.answer(&viewer, org, evaluation, purpose, &read),
                Err(missing) => Answer::incomplete(*missing),
            };
            let Some(batch) = request.batch else {
                return Ok(reply(EvaluationsBody::Single(answer), &read));
            };
            let (decision, places) = (answer.decision, answer.place_count());
            answers.push(if batch.include_reasons { answer } else { answer.without_reasons() });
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

    fn answer(
        &self,
        viewer: &Viewer,
        org: &str,
        evaluation: &Evaluation,
        purpose: Purpose,
        read: &ReadView,
    ) -> Answer {
        let Evaluation { subject, action, resource, properties, accepts_obligations } = evaluation;
        let state = &read.view.state;
        let Some(subject) = mapping::subject(state, org, subject) else {
            return Answer::denied(Reason::SubjectUnknown.as_str());
        };
        let resource = (ResourceType::parse(&resource.kind), &*resource.id);
        let Some(target) = Target::new(state, org, action, resource, properties) else {
            return Answer::denied(ACTION_UNKNOWN);
        };
        let Some(request) = target.request(org).map(|request| request.by(subject)) else {
            return Answer::denied(ACTION_UNKNOWN);
        };

        // These denials are not the index's, and must not be recorded as the use of a grant.
        let refusal: Option<(Decision, Option<&'static str>)> = if target.is_unknown_route {
            Some((Reason::EndpointUnknown.into(), None))
        } else if *accepts_obligations {
            None
        } else {
            let decision = decide(&read.view.index, &request);
            (!decision.obligations.is_empty()).then_some((decision, Some(OBLIGATIONS_UNSUPPORTED)))
        };
        // A refusal would reveal that a hidden subject exists.
        let Some((decision, vetoed)) =
            refusal.filter(|_| hidden_reason(viewer, state, &request).is_none())
        else {
            let decision = self.decide(viewer, &request, target.label(), purpose, read);
            return Answer::new(decision, state, &request);
        };
        self.count(decision, read);
        if purpose == Purpose::Enforce {
            self.usage().traffic().count(state, org, true);
            self.record(&request, target.label(), read, decision, vetoed);
        }
        Answer::denied(vetoed.unwrap_or(decision.reason.as_str()))
    }
}

fn reply(body: EvaluationsBody, read: &ReadView) -> EvaluationsReply {
    EvaluationsReply { body, revision: read.view.revision, staleness_ms: read.staleness_ms() }
}

//! Explains the decision on an action of an action table.

use super::{Explanation, explain, remedy};
use crate::decide::evaluate;
use crate::decide::reason::DecisionReason;
use crate::decide::request::Verdict;
use crate::decide::target::{Asked, Selected};
use crate::model::condition::Test;
use crate::model::state::State;

/// Explains any request. For an action, the steps are those of the nearest row's scope.
pub fn explain_selected(state: &State, asked: &Asked<'_>, selected: &Selected<'_>) -> Explanation {
    let mut explanation = explain(state, &selected.nearest);
    let Asked::Action(resource) = asked else { return explanation };
    let (entity, action) = (&resource.entity, &resource.action);
    let decision = evaluate::decide(state, &selected.request);
    explanation.asked = format!("{action} {entity}").into();
    (explanation.reason, explanation.obligations) = (decision.reason, decision.obligations);
    explanation.places = selected.places(state, decision);
    if let Some(detail) = selected.detail(decision) {
        explanation.sentence = detail;
    } else if selected.reason(decision) == DecisionReason::ActionUnknown {
        explanation.sentence =
            format!("entity `{entity}` has no action `{action}` for this request");
    } else if let Some((number, row)) = selected.row
        && decision.verdict() == Verdict::Permit
        && !row.require.is_empty()
    {
        let tests: Vec<String> = row.require.iter().map(Test::to_string).collect();
        explanation.sentence +=
            &format!("; the request meets row {number}: {}", tests.join(" and "));
    }
    // Only the scope of a row whose tests hold is a fix.
    if selected.row.is_some() && selected.lacking != Some(selected.nearest) {
        explanation.remedies =
            selected.lacking.map(|it| remedy::remedies(state, &it)).unwrap_or_default();
    }
    explanation
}

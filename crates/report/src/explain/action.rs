//! Explains the decision on an action that rules or an action table define.

use bailiwick_decide::evaluate;
use bailiwick_decide::reason::DecisionReason;
use bailiwick_decide::selection::{Asked, Selected};
use bailiwick_model::alternatives::Origin;
use bailiwick_model::report::explain::Explanation;
use bailiwick_model::request::{Ask, Reason, Request, Verdict};
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use super::{explain, explain_without_remedies, remedy, rule};

/// Explains any request. For an action, the steps are those of the nearest alternative.
pub fn explain_selected(state: &State, asked: &Asked<'_>, selected: &Selected<'_>) -> Explanation {
    let Asked::Action(resource) = asked else { return explain(state, &selected.nearest) };
    let entity = &resource.entity;
    let action = &resource.action;
    let decision = evaluate::decide(state, &selected.request);

    let mut explanation = match selected.origin {
        Some(_) => explain_alternatives(state, selected),
        None => explain(state, &selected.nearest),
    };
    explanation.asked = format!("{action} {entity}").into();
    explanation.reason = decision.reason;
    explanation.obligations = decision.obligations;
    explanation.places = selected.places(state, decision);

    let reason = selected.reason(decision);
    if reason == DecisionReason::ConditionFailed {
        explanation.sentence = selected.detail(decision).unwrap_or_default();
    } else if reason == DecisionReason::ActionUnknown {
        explanation.sentence =
            format!("entity `{entity}` has no action `{action}` for this request");
    } else if decision.reason == Reason::ScopeMissing
        && let Some(failure) = selected.unselected_row()
    {
        // Which scope the subject lacks depends on the property.
        explanation.sentence = failure;
    } else if decision.verdict() == Verdict::Permit {
        let org = state.orgs.get(selected.request.org);
        let met = org.zip(selected.origin).and_then(|(org, origin)| met_tests(org, origin));
        explanation.sentence.extend(met);
    }
    explanation
}

/// Explains the nearest alternative. Only an alternative whose tests hold yields a remedy.
fn explain_alternatives(state: &State, selected: &Selected<'_>) -> Explanation {
    let Some(lacking) = selected.lacking(state) else {
        return explain_without_remedies(state, &selected.nearest);
    };
    let is_rule = |request: &Request<'_>| matches!(request.ask, Ask::Rule { .. });
    let sufficient = selected.sufficient();
    let local_rules = rule::applicable(state, &sufficient);

    // A rule for other people or places can be denied for the same reason, but explains less.
    let denial = evaluate::decide(state, &selected.nearest);
    let own_rules = sufficient.iter().filter(|it| rule::is_held_at_another_time(state, it));
    let shown = own_rules.chain(&local_rules).find(|it| evaluate::decide(state, it) == denial);
    let mut explanation = explain_without_remedies(state, shown.unwrap_or(&selected.nearest));

    let scope = std::iter::once(lacking).chain(sufficient).find(|it| !is_rule(it));
    let requests = local_rules.iter().copied().chain(scope).collect_vec();
    explanation.remedies = remedy::remedies(state, &requests);
    explanation
}

/// The end of a permit's sentence, which lists the tests that the request has passed.
fn met_tests(org: &OrgState, origin: Origin<'_>) -> Option<String> {
    let tests = match origin {
        Origin::Row(_, row) => row.require.iter().join(" and "),
        Origin::Rule(rule) => rule.terms.tests.iter().join(" and "),
        Origin::Standard(_) => return None,
    };
    (!tests.is_empty()).then(|| format!("; the request meets {}: {tests}", origin.name(org)))
}

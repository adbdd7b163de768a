//! Answers a question that was asked in words, with names instead of codes.

use bailiwick_admin::results::decision::Decision;
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::Test;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use bailiwick_policy::report::actions::ActionRight;
use bailiwick_rpc::api::{At, CheckRequest};
use bailiwick_rpc::call::{ActionsRequest, ExplainRequest};

use super::words::{Access, Resolved};
use crate::context::Context;
use crate::output::limit_table::{clause, compare_amount};

/// The first line, such as `deny: Kit Arden may not apply discount at north-7`.
pub(super) fn headline(
    decision: &Decision,
    name: &str,
    access: &Access,
    time: Option<Tick>,
) -> String {
    let may = match decision.decision.as_str() {
        "permit" => "may",
        "deny" => "may not",
        _ => "may or may not",
    };
    let place =
        access.place.as_deref().map(|it| format!(" at {}", it.trim_start_matches("store:")));
    let circumstances = [place, time.map(|time| format!(" on {}", moment(time)))];

    let circumstances = String::from_iter(circumstances.into_iter().flatten());
    format!("{}: {name} {may} {}{circumstances}", decision.decision, deed(access))
}

/// If a test has failed and the request lacks a value, compares its amount with each limit that the
/// subject has at the place. The failed test alone would not mention them.
pub(super) async fn limits(
    context: &Context<'_>,
    request: &CheckRequest,
    decision: &Decision,
) -> Vec<String> {
    let asked = ActionResource::parse(&request.resource).ok().flatten();
    let Some(asked) = asked.filter(|_| decision.detail.is_some()) else { return Vec::new() };

    let place = request.context.place.clone();
    let at = At::AtExactly(decision.revision);
    let held = ActionsRequest::new(context.org.clone(), request.subject.clone(), place, at);
    let mut rights = context.api.call(held.with_rules()).await.unwrap_or_default();
    rights.retain(|it| it.entity.as_str() == asked.entity && *it.action == *asked.action);

    // With one limit, the failed test names it, unless that test only selects a currency or such.
    let hides_limit = |test: &Test| {
        test.result(&asked.properties).is_none() && (test.is_selector() || rights.len() > 1)
    };
    if !rights.iter().filter_map(clause).any(|it| it.tests.iter().any(hides_limit)) {
        return Vec::new();
    }

    let describe = |right| match compare_amount(right, &asked.properties) {
        Some((comparison, _)) => comparison,
        None => format!("permitted here: {}", right.words()),
    };
    rights.iter().map(describe).collect()
}

/// Why a request was decided so. Only its code is known to a caller who may not explain it.
pub(super) async fn cause(
    context: &Context<'_>,
    request: CheckRequest,
    decision: &Decision,
) -> String {
    if decision.detail.is_some() {
        return plain_cause(decision);
    }

    let request = CheckRequest { at: At::AtExactly(decision.revision), ..request };
    let reply = context.api.call(ExplainRequest::new(request)).await.ok();
    let agreeing = reply.filter(|it| it.reply.reason_and_detail().0 == decision.reason);
    match agreeing.and_then(|it| it.explanation) {
        Some(explanation) => as_typed(&explanation.sentence),
        None => plain_cause(decision),
    }
}

/// The cause as far as the decision itself states it.
pub(super) fn plain_cause(decision: &Decision) -> String {
    match &decision.detail {
        Some(detail) => as_typed(detail),
        None => format!("reason: {}", decision.reason),
    }
}

/// One line for each rule or row of the action that the subject holds, at any place.
pub(super) async fn held_rules(
    context: &Context<'_>,
    question: &Resolved,
    decision: &Decision,
) -> Vec<String> {
    let Access { table: Some(entity), action: Some(action), .. } = &question.access else {
        return Vec::new();
    };

    let at = At::AtExactly(decision.revision);
    let request = ActionsRequest::new(context.org.clone(), question.subject.clone(), None, at);
    let rights = context.api.call(request.with_rules()).await.unwrap_or_default();

    let is_asked = |it: &&ActionRight| it.entity.as_str() == entity && *it.action == **action;
    rights.iter().filter(is_asked).map(describe_right).collect()
}

/// Spells the properties in a sentence as a question does.
pub(super) fn as_typed(sentence: &str) -> String {
    sentence.replace('`', "").replace(" resource.", " ")
}

fn deed(access: &Access) -> String {
    let Access { action, resource, module, scope, table, .. } = access;
    let verb = action.as_deref().unwrap_or_default();

    match (scope, table.as_ref().or(module.as_ref()).or(resource.as_ref())) {
        (Some(scope), _) => format!("use scope {scope}"),
        (None, Some(path)) if path.starts_with('/') => format!("call {verb} {path}"),
        (None, Some(object)) if verb == "approval" => format!("approve {object}"),
        (None, object) => format!("{verb} {}", object.map_or("", String::as_str)),
    }
}

fn describe_right(right: &ActionRight) -> String {
    let mut text = match right.written_rule() {
        Some(rule) => format!("rule {rule}"),
        None => format!("row {} of {}", right.row, right.entity),
    };
    if !right.places.is_empty() {
        let places = Vec::from_iter(right.places.iter().map(ToString::to_string));
        text += &format!(" at {}", places.join(", "));
    }
    if !right.conditions.is_empty() {
        text += &format!(", if {}", right.conditions);
    }
    format!("  {:<9} {}", "holds", as_typed(&text))
}

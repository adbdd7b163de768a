//! Explains an action that has limits: the test that failed, whether another amount would pass,
//! and who else could do it there, or another action on the same entity, such as an override.
//!
//! A denial records none of the request's values. Deciding it again would blame a missing one, so
//! an amount is compared with the limits, and the tests that it leaves open are named.

use std::collections::BTreeSet;

use bailiwick_policy::action_resource::{ActionResource, failed_rule, failed_test};
use bailiwick_policy::condition::{Property, RuleTest, Test, Value, split_tests};
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::model::access_rule::RuleAction;
use bailiwick_policy::report::actions::ActionRight;
use bailiwick_policy::report::holders::Holder;
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::{CheckReply, CheckRequest, Denial, HoldersReply, HoldersRequest};
use bailiwick_rpc::call::ActionsRequest;

use crate::cli::args::parse_amount;
use crate::console::abilities;
use crate::console::effect::Effects;
use crate::console::screens::answers::sheet::Sheet;
use crate::console::screens::limits;
use crate::console::screens::prelude::*;
use crate::limit_table::{clause, compare_amount};

/// The subject's limits at the request's place.
const LIMITS: QueryKey = QueryKey::Data(View::Explain, 4);
/// The users who have the action there.
const HOLDERS: QueryKey = QueryKey::Data(View::Explain, 5);
/// The limits of all groups, which reveal the entity's other actions.
const MATRIX: QueryKey = QueryKey::Data(View::Explain, 6);
/// The users who have those actions there, one query for each.
const OTHER_HOLDERS: [QueryKey; 3] = [
    QueryKey::Data(View::Explain, 7),
    QueryKey::Data(View::Explain, 8),
    QueryKey::Data(View::Explain, 9),
];
/// Maximum number of holders requested for an action.
const HOLDERS_READ: usize = 200;
/// Maximum number of holders listed for an action.
const HOLDERS_SHOWN: usize = 4;
const AMOUNT: FormField = FormField::text("Amount", "");

pub(super) fn queries(model: &Model) -> Vec<Query> {
    if asked_action(model).is_none() {
        return Vec::new();
    }

    let CheckRequest { subject, action, resource, context, .. } = model.explain.question.clone();
    let org = model.org.clone();
    let limits = ActionsRequest::new(org.clone(), subject, context.place.clone(), model.at());
    let holders = HoldersRequest {
        org,
        action,
        resource,
        context,
        kind: Some("user".to_owned()),
        max: HOLDERS_READ,
        at: model.at(),
        ..HoldersRequest::default()
    };

    let mut queries = vec![
        Query::read(LIMITS, Read::Actions(limits.with_rules()), Fresh::OnChange),
        Query::read(HOLDERS, Read::Holders(holders.clone()), Fresh::OnChange),
        limits::query(model, MATRIX),
    ];

    for (key, other) in OTHER_HOLDERS.into_iter().zip(other_actions(model)) {
        let request = HoldersRequest { resource: other.to_string(), ..holders.clone() };
        queries.push(Query::read(key, Read::Holders(request), Fresh::OnChange));
    }
    queries
}

/// A denial is not shown before the limits are known, since they may turn it into "Yes, if".
pub(super) fn awaited(model: &Model) -> Option<QueryKey> {
    let is_known = loaded_rights(model).is_some() || model.requests.error(LIMITS).is_some();

    (asked_action(model).is_some() && !is_known).then_some(LIMITS)
}

/// The recorded denial that is being explained, if a test caused it, and that test.
pub(super) fn failure(model: &Model) -> Option<(&Denial, &str)> {
    let denial = model.explain.denial.as_ref().filter(|_| !model.explain.assumes_pending)?;
    Some((denial, failed_test(&denial.path)?))
}

/// Says who failed which test, before names replace the IDs.
pub(super) fn prose(model: &Model) -> Vec<TextLine> {
    let (Some((denial, test)), Some(asked)) = (failure(model), asked_action(model)) else {
        return Vec::new();
    };

    let ActionResource { entity, action, .. } = asked;
    let place = denial.place.as_ref().map(|place| format!(" at {place}")).unwrap_or_default();
    let age = ago(model.wall_ms, denial.last.0);
    let rule = failed_rule(&denial.path).map(|id| format!(" (rule {id})")).unwrap_or_default();

    let denied = format!("✗ {} could not {action} {entity}{place}", denial.subject);
    let cause = format!("  The request failed \"{}\"{rule}, {age}.", Limit::of_conditions(test));
    vec![(denied, model.theme.bad), (cause, model.theme.text)]
}

/// If the request was denied only for lack of values: what each of the subject's limits still
/// requires. The subject's other limits are exceeded by the values that it has.
pub(super) fn open_conditions(model: &Model) -> Vec<Limit> {
    let explain = &model.explain;
    let is_present = !explain.assumes_pending && explain.past_revision().is_none();
    let lacks_values =
        is_present && super::reply(model).is_some_and(|current| depends_on_values(&current.reply));
    let Some(asked) = asked_action(model).filter(|_| lacks_values) else { return Vec::new() };

    own_rights(model)
        .into_iter()
        .filter_map(clause)
        .filter_map(|clause| clause.narrow(|test| test.result(&asked.properties)))
        .filter(|remaining| !remaining.tests.is_empty())
        .map(|remaining| Limit::of_tests(&remaining.tests))
        .collect()
}

/// Whether other values could change a denial. They cannot for a suspended user or a closed store.
fn depends_on_values(reply: &CheckReply) -> bool {
    matches!(
        DecisionReason::from_code(reply.reason_and_detail().0),
        Some(
            DecisionReason::ConditionFailed
                | DecisionReason::Access(
                    Reason::ScopeMissing | Reason::OutOfScope | Reason::NotOwner
                )
        )
    )
}

/// Answers with the conditions under which the subject may act.
pub(super) fn add_conditions(model: &Model, sheet: &mut Sheet, conditions: &[Limit]) {
    let theme = &model.theme;
    for (at, limit) in conditions.iter().enumerate() {
        let start = if at == 0 { "✓ Yes, if" } else { "   or if" };
        sheet.line(format!("{start}: {limit}"), theme.good);
    }

    if has_amount(model).is_ok() {
        sheet.line("  Press enter to try an amount.", theme.dim);
    }
}

pub(super) fn has_amount(model: &Model) -> Result<(), &'static str> {
    amount_property(model).map(drop).ok_or("no limit of this request has an amount")
}

pub(super) fn ask_amount(model: &mut Model, _: &mut Effects) {
    let note = "Compares an amount with the limits that apply now. Nothing is changed.";
    Form::new("Try an amount", note, &[(AMOUNT, "")], submit_amount).open(model);
}

pub(super) fn add_failure(model: &Model, sheet: &mut Sheet) {
    for (line, style) in names::in_lines(model, prose(model)) {
        sheet.line(line, style);
    }

    let mut note = "  Its values are not recorded.".to_owned();
    if has_amount(model).is_ok() {
        note += " Press enter to try an amount.";
    }
    sheet.line(note, model.theme.dim);
}

/// Adds the subject's limits, and who else has the action. Neither reflects pending changes.
pub(super) fn add_limits(model: &Model, sheet: &mut Sheet) {
    let Some(asked) = asked_action(model).filter(|_| !model.explain.assumes_pending) else {
        return;
    };
    let theme = &model.theme;
    let amount = amount_property(model).and_then(|property| asked.properties.get(&property));
    let for_amount = amount.map(|amount| format!(" for {amount}")).unwrap_or_default();
    let here = if model.explain.question.context.place.is_some() { " here" } else { "" };

    let rights = own_rights(model);
    if !rights.is_empty() {
        sheet.heading(theme, &format!("Their limits{here} now"));
    }
    for right in rights {
        let (line, style) = limit_line(model, right, &asked);
        sheet.line(line, style);
    }

    if abilities::is_staff(model) {
        return;
    }

    sheet.heading(theme, &format!("Who else can do it{for_amount}{here}"));
    add_holders(model, sheet, HOLDERS, &model.explain.question.resource, amount.is_some());

    let others = other_actions(model);
    for (key, other) in OTHER_HOLDERS.into_iter().zip(&others) {
        let ActionResource { entity, action, .. } = other;
        let for_amount = if other.properties.iter().next().is_some() { &for_amount } else { "" };
        sheet.heading(theme, &format!("Who can do {entity}/{action}{for_amount}{here}"));
        add_holders(model, sheet, key, &other.to_string(), amount.is_some());
    }
    if others.len() > OTHER_HOLDERS.len() {
        sheet.line(format!("  Limits lists the other actions on {}.", asked.entity), theme.dim);
    }
}

/// If the request is denied: one request for each other action that a group has on its entity.
/// Nothing marks an action as an override, so the actions that the subject lacks come first.
fn other_actions(model: &Model) -> Vec<ActionResource> {
    let is_denied = failure(model).is_some()
        || (super::reply(model).is_some_and(|current| current.reply.decision == "deny")
            && open_conditions(model).is_empty());
    let Some(asked) = asked_action(model).filter(|_| is_denied) else { return Vec::new() };

    let granted = BTreeSet::from_iter(rights_of_all_groups(model).map(ActionRight::rule_action));
    let mut others = Vec::from_iter(granted);
    others.retain(|other| *other.entity == *asked.entity && *other.action != *asked.action);
    others.sort_by_key(|other| all_rights(model).iter().any(|own| own.rule_action() == *other));

    others.iter().map(|other| with_tested_values(model, &asked, other)).collect()
}

fn rights_of_all_groups(model: &Model) -> impl Iterator<Item = &ActionRight> {
    let groups = limits::matrix(model, MATRIX).into_iter().flat_map(|matrix| &matrix.groups);
    groups.flat_map(|group| &group.rights)
}

/// Builds the request for another action, with only the values that a limit of that action tests.
/// A request with any other value would be refused.
fn with_tested_values(model: &Model, asked: &ActionResource, other: &RuleAction) -> ActionResource {
    let rights = rights_of_all_groups(model).filter(|right| right.rule_action() == *other);
    let tests = Vec::from_iter(rights.filter_map(clause).flat_map(|clause| clause.tests));

    let mut request = ActionResource::new(asked.entity.as_str(), &other.action);
    for (property, value) in asked.properties.iter() {
        if tests.iter().any(|test| test.property() == Some(&property)) {
            request.properties.insert(property, value.clone());
        }
    }
    request
}

/// Describes a limit, and says whether the tried amount is within it.
fn limit_line(model: &Model, right: &ActionRight, asked: &ActionResource) -> TextLine {
    let theme = &model.theme;
    match compare_amount(right, &asked.properties) {
        Some((text, true)) => (format!("✓ {text}"), theme.good),
        Some((text, false)) => (format!("✗ {text}"), theme.bad),
        None => (format!("  {}", right.words()), theme.text),
    }
}

fn add_holders(
    model: &Model,
    sheet: &mut Sheet,
    query: QueryKey,
    resource: &str,
    has_tried_amount: bool,
) {
    let theme = &model.theme;
    let (reply, hidden) = match (holders(model, query, resource), model.requests.error(query)) {
        (_, Some(error)) => return sheet.line(format!("▲ {error}"), theme.warn),
        (None, None) => return sheet.line("  Loading…", theme.dim),
        (Some(found), None) => found,
    };

    // Whoever has the bound that failed would have been denied too.
    let failed = failure(model).map(|(_, test)| test);
    let failed = failed.filter(|test| !has_tried_amount && property_of_bound(test).is_some());

    let able = able_holders(model, reply, failed);
    for (holder, tests) in able.iter().take(HOLDERS_SHOWN) {
        let mut line = format!("  {}", holder.name);
        if !tests.is_empty() {
            line += &format!(" · {}", Limit::of_conditions(tests));
        }
        sheet.line(line, theme.text);
    }

    let more = able.len().saturating_sub(HOLDERS_SHOWN);
    let key = model.keymap.key(None, "who-can");
    // The key opens Who can with the requested action.
    let step = if query == HOLDERS { "" } else { " and choose the action" };
    let hint = format!("press {key}{step} to list everyone");
    if reply.next.is_some() {
        sheet.line(format!("  There may be more: {hint}."), theme.dim);
    } else if more > 0 {
        sheet.line(format!("  {more} more: {hint}."), theme.dim);
    } else if able.is_empty() && hidden == 0 {
        let nobody = if reply.visible_only { "  Nobody in your scope" } else { "  Nobody" };
        sheet.line(nobody, theme.text);
    }

    if hidden > 0 {
        sheet.line(format!("  {} whom you may not see", counted(hidden, "user")), theme.text);
    }
}

/// The holders other than the request's subject who could act, each with the tests that they must
/// still pass. Those with the fewest tests come first, and owners last.
fn able_holders<'a>(
    model: &Model,
    reply: &'a HoldersReply,
    failed: Option<&str>,
) -> Vec<(&'a Holder, &'a str)> {
    let mut able: Vec<_> = reply
        .rows
        .iter()
        .filter(|holder| holder.subject != model.explain.question.subject)
        .filter_map(|holder| Some((holder, open_tests(holder, failed)?)))
        .collect();

    able.sort_by_key(|(holder, tests)| (is_owner(holder), split_tests(tests).len()));
    able
}

/// The tests of a holder's simplest grant that lacks the failed test.
fn open_tests<'a>(holder: &'a Holder, failed: Option<&str>) -> Option<&'a str> {
    let tests_per_grant = holder.grants.iter().map(|grant| {
        let mut obligations = grant.obligations.iter();
        obligations.find_map(|obligation| obligation.strip_prefix("if ")).unwrap_or_default()
    });

    tests_per_grant
        .filter(|tests| failed.is_none_or(|failed| !split_tests(tests).contains(&failed)))
        .min_by_key(|tests| tests.len())
}

fn is_owner(holder: &Holder) -> bool {
    holder.grants.iter().flat_map(|grant| &grant.through).any(|source| source.kind == "owner")
}

fn submit_amount(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let amount = form.entry_for(AMOUNT).parse_required(parse_amount)?;
    let (mut asked, property) =
        asked_action(model).zip(amount_property(model)).ok_or("the request has no amount")?;

    asked.properties.insert(property, Value::Number(amount.into()));
    model.explain.question.resource = asked.to_string();
    Ok(())
}

fn asked_action(model: &Model) -> Option<ActionResource> {
    ActionResource::parse(&model.explain.question.resource).ok()?
}

/// The number that the failed test bounds, or else one that the subject's limits bound.
fn amount_property(model: &Model) -> Option<Property> {
    let failed = failure(model).map(|(_, test)| test);
    let own = own_rights(model).into_iter().flat_map(|right| split_tests(&right.conditions));
    failed.into_iter().chain(own).find_map(property_of_bound)
}

fn property_of_bound(test: &str) -> Option<Property> {
    let test: RuleTest = test.parse().ok()?;
    test.lowered().iter().find_map(bounded_property).cloned()
}

fn bounded_property(test: &Test) -> Option<&Property> {
    if let Test::Compare(property, ..) = test { Some(property) } else { None }
}

/// The subject's rules and rows for the action.
fn own_rights(model: &Model) -> Vec<&ActionRight> {
    let Some(ActionResource { entity, action, .. }) = asked_action(model) else {
        return Vec::new();
    };
    let asked = RuleAction { entity: entity.into(), action: action.into() };
    all_rights(model).iter().filter(|right| right.rule_action() == asked).collect()
}

/// The subject's rules and rows at the request's place.
fn all_rights(model: &Model) -> &[ActionRight] {
    loaded_rights(model).unwrap_or_default()
}

fn loaded_rights(model: &Model) -> Option<&[ActionRight]> {
    let question = &model.explain.question;
    match model.requests.reply(LIMITS) {
        Some((Read::Actions(request), Response::Actions(rights)))
            if request.subject == question.subject && request.place == question.context.place =>
        {
            Some(rights)
        }
        _other => None,
    }
}

/// The holders that the viewer sees, and the number of the others.
fn holders<'a>(
    model: &'a Model,
    query: QueryKey,
    resource: &str,
) -> Option<(&'a HoldersReply, u64)> {
    match model.requests.reply(query)? {
        (Read::Holders(asked), Response::Holders(reply, hidden))
            if asked.resource == resource && asked.context == model.explain.question.context =>
        {
            Some((reply, *hidden))
        }
        _other => None,
    }
}

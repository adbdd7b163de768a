//! The lines that lead a preview: changed limits, and the groups, sets and roles that users lose or
//! gain. They summarise the changed objects, whereas the impact is exact.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{GroupId, RuleId};
use bailiwick_policy::impact::among;
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::model::local_limits::written_changes;
use bailiwick_policy::object::{Attachment, AttachmentValue, Delta, Object};
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::PreviewReply;

/// The most lines, so that the warnings below them stay on the screen.
const LINES_MAX: usize = 4;

/// Shown in place of the empty impact of a trial.
pub const TRIAL_IMPACT: &str = "nobody's access changes: what the trial would deny is only counted";

/// Each line starts with `~`, `-` or `+`.
pub fn highlights(reply: &PreviewReply) -> Vec<String> {
    let changes = &reply.changes;
    let mut lines = Vec::from_iter(written_changes(changes).iter().flat_map(limit_lines));
    // The users in a part of the changes would be miscounted.
    if reply.changes_total <= changes.len() as u64 {
        lines.extend(assignment_lines(changes));
    }

    let rest = lines.len().saturating_sub(LINES_MAX);
    if rest > 0 {
        lines.truncate(LINES_MAX);
        lines.push(format!("~ and {rest} more"));
    }
    lines
}

/// Whether all that a change does to access is to put a group on trial.
pub fn only_starts_trial(reply: &PreviewReply) -> bool {
    fn trial(object: Option<&Object>) -> Option<&GroupId> {
        match object? {
            Object::Store(store) => store.trial.as_ref(),
            Object::Org(org) => org.default_trial.as_ref(),
            _other => None,
        }
    }

    let starts = |change: &Delta| {
        let [had, has] = [&change.before, &change.after].map(|side| trial(side.as_ref()));
        has.is_some() && has != had
    };
    reply.impact.is_none() && reply.changes.iter().any(starts)
}

fn limit_lines(change: &Delta) -> Vec<String> {
    if let Some((rule, _)) = change.object().and_then(Object::local_limits) {
        return local_limit_lines(&rule, change);
    }

    match (&change.before, &change.after) {
        (Some(Object::Rule(old)), Some(Object::Rule(new))) => {
            let change = describe_change(&limit_of(&old.terms), &limit_of(&new.terms));
            Vec::from_iter(change.map(|change| format!("~ {}: {change}", extent(&new.terms))))
        }
        (None, Some(Object::Rule(new))) => {
            vec![format!("+ {}: {}", extent(&new.terms), limit_of(&new.terms))]
        }
        (Some(Object::Rule(old)), None) => {
            vec![format!("- {}: {}", extent(&old.terms), limit_of(&old.terms))]
        }
        (Some(Object::Attachment(old)), Some(Object::Attachment(new))) => row_lines(old, new),
        _ => Vec::new(),
    }
}

fn local_limit_lines(rule: &RuleId, change: &Delta) -> Vec<String> {
    let [before, after] = [&change.before, &change.after].map(|side| {
        let all = side.as_ref().and_then(Object::local_limits);
        all.map(|(_, all)| all.limits.clone()).unwrap_or_default()
    });

    let removed = before.difference(&after).map(|limit| format!("- rule {rule}: up to {limit}"));
    let added = after.difference(&before).map(|limit| format!("+ rule {rule}: up to {limit}"));
    removed.chain(added).collect()
}

fn limit_of(terms: &RuleTerms) -> Limit {
    Limit::of_tests(terms.tests.iter().flat_map(|test| test.lowered()))
}

/// `refund/issue for user-group:cashiers at zone:north`.
fn extent(terms: &RuleTerms) -> String {
    let mut text = format!("{} for user-group:{}", terms.allow, terms.group);
    for (word, places) in [("at", &terms.at), ("except", &terms.except)] {
        if !places.is_empty() {
            text += &format!(" {word} {}", among(places, places.len() as u64));
        }
    }
    text
}

/// The changed limits of an action table whose rows stay in place.
fn row_lines(before: &Attachment, after: &Attachment) -> Vec<String> {
    let (AttachmentValue::ActionTable(old), AttachmentValue::ActionTable(new)) =
        (&before.value, &after.value)
    else {
        return Vec::new();
    };
    if old.rows.len() != new.rows.len() {
        return Vec::new();
    }

    let mut lines = Vec::new();
    for (was, is) in old.rows.iter().zip(&new.rows) {
        if was.action != is.action || was.scopes != is.scopes || old.rows.contains(is) {
            continue;
        }
        let change = describe_change(&Limit::of_tests(&was.require), &Limit::of_tests(&is.require));
        lines.extend(change.map(|change| format!("~ {} on {}: {change}", is.action, after.target)));
    }
    lines
}

/// `up to 50 → 75` if only the amount changes, and otherwise both limits in full.
fn describe_change(old: &Limit, new: &Limit) -> Option<String> {
    if old == new {
        return None;
    }

    Some(match [old, new].map(|limit| limit.amount.strip_prefix("up to ")) {
        [Some(from), Some(to)] if old.also == new.also => format!("up to {from} → {to}"),
        _ => format!("{old} → {new}"),
    })
}

/// One line for all users who lose the same, then one for all who gain the same.
fn assignment_lines(changes: &[Delta]) -> Vec<String> {
    let mut losses: BTreeMap<BTreeSet<Assignment>, Vec<String>> = BTreeMap::new();
    let mut gains = losses.clone();
    for change in changes {
        let Some(id) = change.id() else { continue };
        let [had, has] = [&change.before, &change.after].map(|side| assignments(side.as_ref()));
        losses.entry(&had - &has).or_default().push(id.to_string());
        gains.entry(&has - &had).or_default().push(id.to_string());
    }

    let mut lines = Vec::new();
    for (sign, verb, classes) in [("-", "lose", losses), ("+", "gain", gains)] {
        for (assigned, users) in classes.iter().filter(|(assigned, _)| !assigned.is_empty()) {
            let who = among(users, users.len() as u64);
            let ending = if users.len() == 1 { "s" } else { "" };
            let what = Vec::from_iter(assigned.iter().map(|(_, id)| id));
            lines.push(format!("{sign} {who} {verb}{ending} {}", among(&what, what.len() as u64)));
        }
    }
    lines
}

/// The position of a kind in a line, and an object as `type:id`.
type Assignment = (u8, String);

/// What is assigned to an object, if it is an active user.
fn assignments(object: Option<&Object>) -> BTreeSet<Assignment> {
    let more = match object {
        Some(Object::User(user)) if user.active => user.more(),
        _ => return BTreeSet::new(),
    };

    let groups = more.groups.iter().map(|it| (0, format!("user-group:{}", it.group)));
    let sets = more.sets.iter().map(|it| (1, format!("permission-set:{}", it.set)));
    let roles = more.roles.iter().map(|it| (2, format!("role:{}", it.role)));
    groups.chain(sets).chain(roles).collect()
}

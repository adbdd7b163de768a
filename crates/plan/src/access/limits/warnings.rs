//! Warns of what a change does to local limits, whichever route it takes.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::ceiling::Ceiling;
use bailiwick_model::ids::{RuleId, Tick};
use bailiwick_model::local_limits::{LocalLimit, LocalLimits};
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::rule_lint;
use bailiwick_model::state::OrgState;

use super::conversion::Family;
use crate::invariants::Transition;
use crate::objects::list_items;

/// `changes` are in their written form.
pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta]) -> Vec<Arc<str>> {
    let now = org.after.clock.max(org.after.tick);
    let mut warnings = Vec::new();
    for change in changes {
        if let Some((id, _)) = change.object().and_then(Object::local_limits) {
            warnings.extend(warn_of_limits(org, &id, now));
        }
        if let Some(Object::Rule(old)) = &change.before {
            let new = org.new.written_rule(&old.id);
            warnings.extend(new.as_ref().and_then(|new| warn_of_amount(org.new, &old.terms, new)));
        }
    }
    warnings.into_iter().map(Arc::from).collect()
}

fn warn_of_limits(org: Transition<'_>, id: &RuleId, now: Tick) -> Vec<String> {
    let [mut old, new] =
        [org.old, org.new].map(|it| it.local_limits(id).cloned().unwrap_or_default());
    old.drop_past(now);
    let Some(rule) = org.new.written_rule(id) else {
        let limits = list_items(&old.limits);
        return vec![format!("the local limits of rule `{id}` are removed too: {limits}")];
    };

    let mut warnings = Vec::new();
    let removed = old.limits.difference(&new.limits).filter(|it| !is_replaced(it, &new, now));
    let removed = Vec::from_iter(removed);
    if !removed.is_empty() {
        let family = Family::new(org.new, &rule, now);
        warnings.extend(removed.iter().map(|it| describe_removal(org.new, &family, id, it, now)));
    }

    let added = Vec::from_iter(new.limits.difference(&old.limits));
    for limit in &added {
        let others = overriding(org.new, &new, limit, now);
        if !others.is_empty() {
            let others = list_items(others);
            warnings
                .push(format!("rule `{id}` has limits that override that of {limit}: {others}"));
        }
    }

    let derived = new.derived.iter().filter_map(|id| org.new.rules.get(id.as_str()));
    for derived in derived.filter(|it| added.iter().any(|limit| it.terms.at.contains(&limit.place)))
    {
        let flaws = rule_lint::flaws(org.after, org.new, derived);
        warnings.extend(flaws.iter().map(|flaw| format!("rule `{id}` {flaw}")));
    }
    warnings
}

/// Whether the place has another amount for the same period.
fn is_replaced(old: &LocalLimit, new: &LocalLimits, now: Tick) -> bool {
    let key = |limit: &LocalLimit| (limit.place.clone(), limit.start(now), limit.bounds.not_after);
    new.limits.iter().any(|limit| key(limit) == key(old))
}

fn describe_removal(
    org: &OrgState,
    family: &Family<'_>,
    id: &RuleId,
    limit: &LocalLimit,
    now: Tick,
) -> String {
    let amount = family.amount_at(&limit.place, limit.start(now));
    let effect = match amount.filter(|_| limit.place.is_known(org)) {
        Some(amount) => match amount.cmp(&limit.amount) {
            Ordering::Greater => format!(", which raises the amount there to {amount}"),
            Ordering::Less => format!(", which lowers the amount there to {amount}"),
            Ordering::Equal => String::new(),
        },
        None => String::new(),
    };
    format!("rule `{id}` loses its limit of {limit}{effect}")
}

/// The limits with other amounts that win in a part of a limit's place or period.
fn overriding(
    org: &OrgState,
    all: &LocalLimits,
    own: &LocalLimit,
    now: Tick,
) -> BTreeSet<LocalLimit> {
    let rivals = all.filtered(|other| {
        own.place.covers(org, &other.place)
            || (other.amount < own.amount && crosses(org, &own.place, &other.place))
    });
    let times = rivals.moments().into_iter().chain([now]);

    let mut winners = BTreeSet::new();
    for time in times.filter(|time| *time >= now && own.bounds.hold(*time)) {
        let in_force = rivals.in_force(time).into_values();
        winners.extend(in_force.filter(|other| other.amount != own.amount).cloned());
    }
    winners
}

/// Whether a zone and a concept have a store in common.
fn crosses(org: &OrgState, one: &Place, other: &Place) -> bool {
    let reach = |place: &Place| Reach::of_places(std::slice::from_ref(place));

    one.may_meet(org, other)
        && !other.covers(org, one)
        && !reach(one).and(org, &reach(other)).places(org).is_empty()
}

/// Warns of the limits that a lower general amount leaves higher, or that now limit something else.
fn warn_of_amount(org: &OrgState, old: &RuleTerms, rule: &AccessRule) -> Option<String> {
    let id = &rule.id;
    let all = org.local_limits(id)?;
    let before = Ceiling::of(&old.tests)?;
    let Ceiling { amount, property, .. } = Ceiling::of(&rule.terms.tests)?;
    if property != before.property {
        let limits = list_items(&all.limits);
        return Some(format!("the local limits of rule `{id}` now apply to {property}: {limits}"));
    }

    let higher = all.filtered(|limit| limit.amount > amount).limits;
    (amount < before.amount && !higher.is_empty()).then(|| {
        let higher = list_items(higher);
        format!("rule `{id}` permits up to {amount}, but its higher limits stay: {higher}")
    })
}

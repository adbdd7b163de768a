//! Finds the exceptions of rules that a local rule fills only for a time. An exception does not
//! expire, so afterwards its group is denied the action there.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::access_rule::{AccessRule, RuleTerms};
use crate::ids::Tick;
use crate::moment::moment;
use crate::object::{Delta, Object};
use crate::place::{Place, cover};
use crate::state::OrgState;

/// A place that a rule excepts, and at which no other rule applies from some time on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Gap<'a> {
    wider: &'a AccessRule,
    place: Place,
    /// When the local rule expires. `None` if it is removed, or applies elsewhere.
    expiry: Option<Tick>,
}

/// Warns of the gaps that some changes open, now or later.
pub fn warn_of_gaps(old: &OrgState, new: &OrgState, changes: &[Delta], now: Tick) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    let mut actions = BTreeSet::new();
    for change in changes {
        if let Some(Object::Rule(replaced)) = &change.before
            && replaced.terms.bounds.hold(now)
            && let Some(gap) = Gap::find(new, &replaced.terms, now)
            && gap.wider.id != replaced.id
        {
            warnings.push(format!("rule `{}` {gap}", replaced.id).into());
        }

        for side in [&change.before, &change.after] {
            if let Some(Object::Rule(rule)) = side {
                actions.insert(&rule.terms.allow);
            }
        }
    }

    for rule in actions.into_iter().flat_map(|it| new.rules.of_action(&it.entity, &it.action)) {
        let Some(gap) = Gap::at_expiry(new, rule, now) else { continue };
        let known = old.rules.get(rule.id.as_str()).and_then(|it| Gap::at_expiry(old, it, now));
        if known.is_none_or(|known| known.place != gap.place || known.expiry != gap.expiry) {
            warnings.push(format!("rule `{}` {gap}", rule.id).into());
        }
    }
    warnings
}

impl<'a> Gap<'a> {
    /// The gap that a rule will leave when it expires, or has left.
    pub(super) fn at_expiry(org: &'a OrgState, local: &AccessRule, now: Tick) -> Option<Self> {
        let end = local.terms.bounds.not_after?;
        let gap = Self::find(org, &local.terms, end.max(now))?;
        Some(Self { expiry: Some(end), ..gap })
    }

    /// A gap within the places of some terms, at a time.
    fn find(org: &'a OrgState, local: &RuleTerms, time: Tick) -> Option<Self> {
        let of_action = org.rules.of_action(&local.allow.entity, &local.allow.action);
        let in_force =
            of_action.filter(|it| it.terms.group == local.group && it.terms.bounds.hold(time));
        let in_force = Vec::from_iter(in_force.map(|rule| &**rule));

        for &wider in &in_force {
            for place in filled_places(org, local, &wider.terms) {
                if !in_force.iter().any(|rule| rule.terms.applies_at(org, place)) {
                    return Some(Self { wider, place: place.clone(), expiry: None });
                }
            }
        }
        None
    }
}

/// The places at which the local rule applies, and the wider one would but for its exceptions.
fn filled_places<'a>(org: &OrgState, local: &'a RuleTerms, wider: &'a RuleTerms) -> Vec<&'a Place> {
    if wider.except.is_empty() {
        return Vec::new();
    }

    let is_filled = |place: &&Place| {
        local.applies_at(org, place)
            && wider.reach().covers(org, place)
            && cover(&wider.except, org, place)
    };
    local.at.iter().chain(&wider.except).filter(is_filled).collect()
}

/// Completes a sentence that starts with the local rule.
impl fmt::Display for Gap<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { wider, place, expiry } = self;
        match expiry {
            Some(end) => write!(f, "expires at {}, and from then on", moment(*end))?,
            None => write!(f, "no longer applies at {place}, so")?,
        }

        write!(
            f,
            " no rule permits `{}` to user group `{}` at {place}, because rule `{}` excepts it: \
             remove that exception when the local limit ends",
            wider.terms.allow, wider.terms.group, wider.id
        )
    }
}

//! Only owners change limits: action tables, rules, opening hours and `may-assign`, and how they
//! apply to a store.

use std::collections::BTreeSet;

use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::model::access_rule::{AccessRule, RuleTerms};
use bailiwick_policy::place::Place;
use bailiwick_policy::state::OrgState;

use super::{Step, Verdict, ensure};
use crate::administrators::contains;
use crate::histories::ASKED_AT;

/// Judges a change for which someone other than an owner is responsible.
pub fn judge(step: &Step<'_>) -> Verdict {
    let old = step.before.acme_state();
    let new = step.after.acme_state();
    ensure(old.tables().eq(new.tables()), || "an action table changes".to_owned())?;

    let rules = old.rules.iter().filter_map(|rule| remainder(new, &rule.terms));
    let are_rules_kept = rules.eq(new.rules.iter().map(|rule| rule.terms.clone()));
    ensure(are_rules_kept, || "a rule changes".to_owned())?;

    let hours = old.hours.values().filter(|hours| hours.place.is_known(new));
    ensure(hours.eq(new.hours.values()), || "opening hours change".to_owned())?;

    for group in new.user_groups.keys() {
        let mut targets = BTreeSet::clone(old.attachments.may_assign(group));
        targets.retain(|target| new.user_groups.contains_key(target));
        let is_kept = targets == *new.attachments.may_assign(group);
        ensure(is_kept, || format!("what `{group}` may assign changes"))?;
    }

    let clock = step.after.state.clock;
    for rule in new.rules.iter().filter(|rule| rule.terms.bounds.hold(clock)) {
        let mut stores = new.stores.keys().filter(|store| old.stores.contains_key(*store));
        stores.try_for_each(|store| judge_store(old, new, rule, store))?;
    }
    Ok(())
}

/// What remains of a rule without the groups and places that no longer exist.
fn remainder(org: &OrgState, terms: &RuleTerms) -> Option<RuleTerms> {
    let mut rest = terms.clone();
    rest.at.retain(|place| place.is_known(org));

    let has_places = rest.at.is_empty() == terms.at.is_empty();
    (has_places && org.user_groups.contains_key(&terms.group)).then_some(rest)
}

fn judge_store(old: &OrgState, new: &OrgState, rule: &AccessRule, store: &StoreCode) -> Verdict {
    let place = Place::Store(store.clone());
    let is_excepted = |org| rule.terms.except.iter().any(|it| contains(org, it, &place));
    ensure(!is_excepted(old) || is_excepted(new), || {
        format!("`{store}` leaves an exception of `{}`", rule.id)
    })?;

    let is_open = |org: &OrgState| org.is_store_open(store.as_str(), ASKED_AT) == Some(true);
    ensure(!rule.terms.reads_hours() || is_open(old) || !is_open(new), || {
        format!("`{store}` opens for `{}`", rule.id)
    })
}

//! Finds violated exclusions, stores at which opening hours never hold, and rows and rules that
//! permit more than they appear to.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::action_table_lint::RowFlaw;
use bailiwick_model::condition::{fixed_offset_advice, is_time_zone};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::rule_lint::{self, RuleFlaw};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::has_time_left;

use super::{LintCode, finding};
use crate::cancel;

pub(super) fn violations(state: &State, org: &OrgState) -> impl Iterator<Item = Finding> {
    org.violations(org.exclusions(), state.tick).into_iter().map(|(subject, conflict)| {
        finding(
            LintCode::ExclusionViolated,
            subject.to_string(),
            format!("{conflict}: take one away"),
        )
    })
}

pub(super) fn time_zones(state: &State, org: &OrgState) -> impl Iterator<Item = Finding> {
    let mut stores = if org.tables().any(|(_, table)| table.reads_time()) {
        org.stores.keys().cloned().map(Place::Store).collect()
    } else {
        stores_under_rules(state, org, RuleTerms::reads_time)
    };
    stores.retain(|store| !org.time_zone(store.code()).is_some_and(is_time_zone));

    let text = "the store has no valid time zone, so no test of the time holds there: set one";
    stores.into_iter().map(move |store| finding(LintCode::TimeZoneMissing, store.to_string(), text))
}

pub(super) fn fixed_time_zones(org: &OrgState) -> impl Iterator<Item = Finding> {
    org.stores.values().filter_map(|store| {
        let advice = fixed_offset_advice(store.details.as_ref()?.time_zone.as_deref()?)?;
        Some(finding(LintCode::TimeZoneFixed, format!("store:{}", store.code), advice))
    })
}

pub(super) fn missing_hours(state: &State, org: &OrgState) -> impl Iterator<Item = Finding> {
    let mut stores = stores_under_rules(state, org, RuleTerms::reads_hours);
    stores.retain(|store| org.nearest_hours(store, None).is_none());

    let text = "the store has no weekly hours, so it counts as closed for rules that test `store \
                is open`: set the hours of the store, its zone or the organisation";
    stores.into_iter().map(move |store| finding(LintCode::HoursMissing, store.to_string(), text))
}

pub(super) fn flawed_hours(org: &OrgState) -> impl Iterator<Item = Finding> {
    org.hours.values().flat_map(|hours| {
        let flaws = hours.opening.flaws().into_iter();
        flaws.map(|flaw| finding(LintCode::HoursSuspicious, hours.place.to_string(), flaw))
    })
}

pub(super) fn flawed_rows(org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for (entity, table) in org.tables() {
        for (number, row) in (1..).zip(&table.rows) {
            for flaw in row.flaws() {
                let code = match flaw {
                    RowFlaw::MisleadingValue(_) => LintCode::TestMisleading,
                    RowFlaw::LowerLimitMissing(_) => LintCode::LowerLimitMissing,
                };
                found.push(finding(
                    code,
                    format!("entity:{entity}"),
                    format!("row {number} {flaw}"),
                ));
            }
        }
    }
    found
}

pub(super) fn flawed_rules(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for rule in org.rules.iter() {
        cancel::checkpoint();
        for flaw in rule_lint::flaws(state, org, rule) {
            let code = match flaw {
                RuleFlaw::LowerLimitMissing(_) => LintCode::LowerLimitMissing,
                RuleFlaw::Ineffective { .. } | RuleFlaw::LimitExceeded { .. } => {
                    LintCode::LimitIneffective
                }
                RuleFlaw::UnlinkedCopy { .. } | RuleFlaw::DriftedCopy(_) => LintCode::LimitUnlinked,
                RuleFlaw::LeavesGap(_) => LintCode::LimitExpires,
                RuleFlaw::MisleadingValue(..) | RuleFlaw::MisleadingProperty(_) => {
                    LintCode::TestMisleading
                }
            };
            let id = org.written_id(&rule.id);
            found.push(finding(code, format!("rule:{id}"), format!("the rule {flaw}")));
        }
    }

    // One limit can have several derived rules.
    found.dedup();
    found
}

/// The stores at which one of the selected rules applies, now or later.
fn stores_under_rules(
    state: &State,
    org: &OrgState,
    is_selected: fn(&RuleTerms) -> bool,
) -> BTreeSet<Place> {
    let selected = unexpired_rules(state, org).map(|rule| &rule.terms).filter(|it| is_selected(it));
    let extents: BTreeSet<_> = selected.map(|it| (it.reach().places(org), &it.except)).collect();

    let mut stores = BTreeSet::new();
    for (places, except) in extents {
        cancel::checkpoint();
        let except = PlaceSet::new(org, except);
        let within = places.iter().flat_map(|place| org.stores_in(place)).map(Place::Store);
        stores.extend(within.filter(|store| !except.covers(store)));
    }
    stores
}

fn unexpired_rules<'a>(state: &State, org: &'a OrgState) -> impl Iterator<Item = &'a AccessRule> {
    let rules = org.rules.iter().map(|rule| &**rule);
    rules.filter(move |rule| has_time_left(rule.terms.bounds, state.clock))
}

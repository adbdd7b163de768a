//! Finds violated exclusions, stores at which opening hours never hold, and rows that permit more
//! than they appear to.

use super::{Finding, NewerLintCode};
use crate::model::action_table_lint::RowFlaw;
use crate::model::condition::is_time_zone;
use crate::model::state::{OrgState, State};

pub(super) fn violations(state: &State, org: &OrgState) -> impl Iterator<Item = Finding> {
    org.violations(org.exclusions(), state.tick).into_iter().map(|(subject, conflict)| {
        NewerLintCode::ExclusionViolated
            .at(subject.to_string(), format!("{conflict}: take one away"))
    })
}

pub(super) fn time_zones(org: &OrgState) -> impl Iterator<Item = Finding> {
    let stores = org.tables().any(|(_, table)| table.reads_time()).then(|| org.stores.keys());
    let text = "the store has no valid time zone, so no test of the time holds there: set one";
    (stores
        .into_iter()
        .flatten()
        .filter(|store| !org.time_zone(store.as_str()).is_some_and(is_time_zone)))
    .map(move |store| NewerLintCode::TimeZoneMissing.at(format!("store:{store}"), text))
}

pub(super) fn flawed_rows(org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for (entity, table) in org.tables() {
        for (number, row) in (1..).zip(&table.rows) {
            for flaw in row.flaws() {
                let code = match flaw {
                    RowFlaw::MisleadingValue(_) => NewerLintCode::TestMisleading,
                    RowFlaw::LowerLimitMissing(_) => NewerLintCode::LowerLimitMissing,
                };
                found.push(code.at(format!("entity:{entity}"), format!("row {number} {flaw}")));
            }
        }
    }
    found
}

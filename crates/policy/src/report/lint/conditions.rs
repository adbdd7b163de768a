//! Finds violated exclusions, and stores at which opening hours never hold.

use super::{Finding, NewerLintCode};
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

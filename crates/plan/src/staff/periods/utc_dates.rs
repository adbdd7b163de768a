//! Warns of access that starts or ends at midnight UTC, where that is during a store's day. A date
//! without a time zone has this effect.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bailiwick_model::condition::Date;
use bailiwick_model::ids::Tick;
use bailiwick_model::moment::moment;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::state::OrgState;

use super::held::{Held, periods_of};
use crate::invariants::Transition;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// The minutes of a day on which people usually work in a store.
const STORE_DAY: Range<u16> = 5 * 60..23 * 60;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    Start,
    End,
}

/// Returns at most one warning for the starts and one for the ends.
pub(crate) fn warn_of_utc_dates(org: Transition<'_>, changes: &[Delta]) -> Vec<Arc<str>> {
    let mut dates = BTreeSet::new();
    for change in changes {
        dates.extend(new_utc_dates(org, change));
    }

    let mut time_zones: BTreeMap<&Place, BTreeSet<&str>> = BTreeMap::new();
    let mut warnings = BTreeMap::new();
    for (edge, at, place) in &dates {
        if warnings.contains_key(edge) {
            continue;
        }
        let zones = time_zones.entry(place).or_insert_with(|| time_zones_in(org.new, place));
        if let Some(warning) = zones.iter().find_map(|zone| warn(*edge, *at, place, zone)) {
            warnings.insert(*edge, Arc::from(warning));
        }
    }
    warnings.into_values().collect()
}

/// The future midnights at which a change makes access start or end, with their places.
fn new_utc_dates(org: Transition<'_>, change: &Delta) -> Vec<(Edge, Tick, Place)> {
    let Some(object) = &change.after else { return Vec::new() };
    let had = change.before.as_ref().map(with_limits).unwrap_or_default();
    let is_new = |at: Tick| had.iter().all(|(_, old)| old.moments().all(|it| it != at));

    let mut dates = Vec::new();
    for (held, period) in with_limits(object) {
        for (edge, at) in [(Edge::Start, period.not_before), (Edge::End, period.not_after)] {
            let Some(at) = at else { continue };
            if !at.0.is_multiple_of(DAY_MS) || at <= org.after.clock || !is_new(at) {
                continue;
            }

            let places = match (held.place, object) {
                (Some(place), _) => vec![place.clone()],
                (None, Object::User(user)) => user.more().places.clone(),
                (None, Object::Rule(rule)) => rule.terms.reach().places(org.new),
                (None, _) => Vec::new(),
            };
            dates.extend(places.into_iter().map(|place| (edge, at, place)));
        }
    }
    dates
}

/// The periods of what an object holds, or of its local limits.
fn with_limits(object: &Object) -> BTreeSet<(Held<'_>, Bounds)> {
    let Some((_, all)) = object.local_limits() else { return periods_of(object) };
    let held = |place| Held { kind: "limit", id: "", place: Some(place) };
    all.limits.iter().map(|limit| (held(&limit.place), limit.bounds)).collect()
}

fn time_zones_in<'a>(org: &'a OrgState, place: &Place) -> BTreeSet<&'a str> {
    org.stores_in(place).iter().filter_map(|store| org.time_zone(store.as_str())).collect()
}

fn warn(edge: Edge, at: Tick, place: &Place, zone: &str) -> Option<String> {
    let (day, minute) = Date::with_minute(at, zone).filter(|(_, it)| STORE_DAY.contains(it))?;
    let clock = format!("{:02}:{:02}", minute / 60, minute % 60);

    // An end is written as the last day that it includes.
    let (verb, date) = match edge {
        Edge::Start => ("starts", Date::in_zone(at, "UTC")?),
        Edge::End => ("ends", Date::in_zone(at, "UTC")?.previous()?),
    };
    Some(format!(
        "access at {place} {verb} at {}, which is {clock} on {day} in {zone}: for the store's own \
         day, write `{date} local`, or a time with its offset",
        moment(at)
    ))
}

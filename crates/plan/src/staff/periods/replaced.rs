//! Warns of the assignments and rules that a change keeps, but with another period.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::Tick;
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::temporary_places::has_time_left;

use super::describe;
use super::held::{Held, periods_of};
use crate::objects::list_items;

pub(crate) fn warnings(changes: &[Delta], now: Tick) -> Vec<Arc<str>> {
    let mut holders: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    for change in changes {
        let (Some(before), Some(after)) = (&change.before, &change.after) else { continue };
        for (held, old, new) in replaced(before, after, now) {
            let key = (held.kind, held.id, old, new);
            holders.entry(key).or_default().insert(describe_holder(after, held.place));
        }
    }

    let unlisted = holders.len().saturating_sub(EXAMPLES_MAX);
    let mut warnings = Vec::new();
    for ((kind, id, old, new), holders) in holders.into_iter().take(EXAMPLES_MAX) {
        warnings.push(format!(
            "this replaces the period of {kind} `{id}` for {}: {} instead of {}",
            list_items(holders),
            describe(new),
            describe(old)
        ));
    }
    if unlisted > 0 {
        warnings.push(format!("this replaces the period of assignments in {unlisted} more ways"));
    }
    warnings.into_iter().map(Arc::from).collect()
}

/// Describes the first assignment whose unexpired end some changes take away.
pub fn lifted_end(changes: &[Delta], now: Tick) -> Option<String> {
    changes.iter().find_map(|change| {
        let (before, after) = change.before.as_ref().zip(change.after.as_ref())?;
        let mut periods = replaced(before, after, now).into_iter();
        let (Held { kind, id, place }, old, _) =
            periods.find(|(_, old, new)| old.not_after.is_some() && new.not_after.is_none())?;
        Some(format!("{} has {kind} `{id}` {}", describe_holder(after, place), describe(old)))
    })
}

/// What loses an unexpired period and gains another, with both periods.
fn replaced<'a>(
    before: &'a Object,
    after: &'a Object,
    now: Tick,
) -> Vec<(Held<'a>, Bounds, Bounds)> {
    let had = periods_of(before);
    let has = periods_of(after);
    let gained: BTreeMap<Held<'_>, Bounds> = has.difference(&had).copied().collect();

    let lost = had.difference(&has).filter(|(_, old)| has_time_left(*old, now));
    lost.filter_map(|&(held, old)| Some((held, old, *gained.get(&held)?))).collect()
}

fn describe_holder(object: &Object, place: Option<&Place>) -> String {
    let holder = match (object, object.attachment()) {
        (Object::Rule(rule), _) => format!("user-group:{}", rule.terms.group),
        (_, Some(attachment)) => attachment.target.to_string(),
        (_, None) => object.id().to_string(),
    };

    match place {
        Some(place) => format!("{holder} at {place}"),
        None => holder,
    }
}

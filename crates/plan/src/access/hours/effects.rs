//! Warns of what a change does to the rules that depend on opening hours or local time (AC-29).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::command::Actor;
use bailiwick_model::condition::{Date, is_time_zone};
use bailiwick_model::hours::Opening;
use bailiwick_model::ids::{ObjectId, StoreCode, Tick};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::has_time_left;

use super::{entry_name, is_past};
use crate::access::rules::list_rules;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::exclusions::{moved_places, visible_names};

/// Something that a store must have, or certain tests never hold there.
struct Prerequisite {
    is_needed_by: fn(&RuleTerms) -> bool,
    is_met_at: fn(&OrgState, &StoreCode) -> bool,
    warning: &'static str,
}

const PREREQUISITES: [Prerequisite; 2] = [
    Prerequisite {
        is_needed_by: RuleTerms::reads_time,
        is_met_at: |org, store| org.time_zone(store.as_str()).is_some_and(is_time_zone),
        warning: "rules that test the time or `store is open` permit nothing at stores without a \
                  time zone",
    },
    Prerequisite {
        is_needed_by: RuleTerms::reads_hours,
        is_met_at: |org, store| org.nearest_hours(&Place::Store(store.clone()), None).is_some(),
        warning: "stores without weekly hours count as closed for `store is open`",
    },
];

pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let mut warnings = warn_of_past_dates(changes, org.after.tick);
    warnings.extend(warn_of_rules(org, changes, actor));
    warnings.into_iter().map(Arc::from).collect()
}

fn warn_of_past_dates(changes: &[Delta], now: Tick) -> Vec<String> {
    let dates = changes.iter().filter_map(|change| match &change.after {
        Some(Object::Hours(hours)) => hours.opening.date(),
        _other => None,
    });
    let past = BTreeSet::from_iter(dates.filter(|date| is_past(*date, now)));

    let listed = past.into_iter().take(EXAMPLES_MAX);
    listed.map(|date| format!("{date} is in the past: check the year")).collect()
}

fn warn_of_rules(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<String> {
    let places: BTreeSet<Place> = changes.iter().flat_map(concerned_places).collect();
    if places.is_empty() || unexpired(org.new, org.after.clock, RuleTerms::reads_time).is_empty() {
        return Vec::new();
    }

    let mut warnings = warn_of_changed_hours(org, changes, actor);
    warnings.extend(warn_of_changed_time_zones(org, &places, actor));

    let stores = places.iter().flat_map(|place| org.new.stores_in(place)).collect();
    warnings.extend(PREREQUISITES.iter().filter_map(|it| it.warn_of_unmet(org, &stores)));
    warnings.extend(warn_of_opened_stores(org, &stores, actor));
    warnings
}

/// Names the stores that inherited hours for a date open, although they are closed on that day of
/// the week (AC-28).
fn warn_of_opened_stores(
    org: Transition<'_>,
    stores: &BTreeSet<StoreCode>,
    actor: &Actor,
) -> Vec<String> {
    if unexpired(org.new, org.after.clock, RuleTerms::reads_hours).is_empty() {
        return Vec::new();
    }

    let mut by_entry: BTreeMap<(Date, &Place), Vec<ObjectId>> = BTreeMap::new();
    for store in stores {
        let place = Place::Store(store.clone());
        let already = opening_entries(org.old, &place);
        for (date, source) in opening_entries(org.new, &place) {
            if !is_past(date, org.after.tick) && already.iter().all(|(it, _)| *it != date) {
                let id = ObjectId::Store(org.new.org.org.clone(), store.clone());
                by_entry.entry((date, source)).or_default().push(id);
            }
        }
    }

    let mut warnings = Vec::new();
    for ((date, source), stores) in by_entry.into_iter().take(EXAMPLES_MAX) {
        warnings.push(format!(
            "the hours for {date} at {source} open {}, whose weekly hours have none on that day: \
             to keep them closed, set their own hours for that date",
            visible_names(org.after, actor, &stores)
        ));
    }
    warnings
}

/// The dates on which a store is open only by the entry of a place above its weekly hours, with
/// those places.
fn opening_entries<'a>(org: &'a OrgState, store: &Place) -> Vec<(Date, &'a Place)> {
    let Some(weekly) = org.nearest_hours(store, None).filter(|it| it.place != Place::Org) else {
        return Vec::new();
    };

    let mut entries = Vec::new();
    for dated in org.effective_hours(store) {
        if let Some(date) = dated.opening.date()
            && !dated.opening.is_closed()
            && weekly.opening.windows_on(date).next().is_none()
            && !weekly.place.covers(org, &dated.place)
        {
            entries.push((date, &dated.place));
        }
    }
    entries
}

impl Prerequisite {
    /// Names the stores that lack the prerequisite only since the change.
    fn warn_of_unmet(&self, org: Transition<'_>, stores: &BTreeSet<StoreCode>) -> Option<String> {
        let unmet = self.unmet_at(org.new, org.after.clock, stores.iter());
        let already = self.unmet_at(org.old, org.after.clock, unmet.iter().copied());

        let new = &unmet - &already;
        (!new.is_empty()).then(|| format!("{}: {}", self.warning, list_items(new)))
    }

    /// The stores at which a rule with this prerequisite applies, and that lack it.
    fn unmet_at<'s>(
        &self,
        org: &OrgState,
        clock: Tick,
        stores: impl Iterator<Item = &'s StoreCode>,
    ) -> BTreeSet<&'s StoreCode> {
        let mut by_exceptions: BTreeMap<&[Place], Vec<Place>> = BTreeMap::new();
        for rule in unexpired(org, clock, self.is_needed_by) {
            by_exceptions.entry(rule.terms.except.as_slice()).or_default().extend(places_of(rule));
        }

        let areas: Vec<_> = by_exceptions
            .iter()
            .map(|(&except, at)| (PlaceSet::new(org, at), PlaceSet::new(org, except)))
            .collect();
        let is_needed_at = |place: &Place| {
            areas.iter().any(|(at, except)| at.covers(place) && !except.covers(place))
        };

        stores
            .filter(|&store| org.stores.contains_key(store) && !(self.is_met_at)(org, store))
            .filter(|&store| is_needed_at(&Place::Store(store.clone())))
            .collect()
    }
}

/// Describes the hours that an edit or a move replaces, if any rule reads them.
fn warn_of_changed_hours(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<String> {
    let mut by_difference: BTreeMap<_, Vec<Place>> = BTreeMap::new();
    for (place, date) in replaceable_entries(org, changes) {
        let [old, new] =
            [org.old, org.new].map(|it| it.nearest_hours(&place, date).map(|it| &it.opening));
        if old != new && !date.is_some_and(|date| is_past(date, org.after.tick)) {
            let difference = (date, describe(old, date), describe(new, date));
            by_difference.entry(difference).or_default().push(place);
        }
    }

    let places = by_difference.values().flatten().collect();
    let Some(rules) = list_affected_rules(org, RuleTerms::reads_hours, &places, actor) else {
        return Vec::new();
    };

    let mut warnings = vec![format!("the changed opening hours affect {rules}")];
    for ((date, old, new), places) in by_difference.iter().take(EXAMPLES_MAX) {
        let entry = entry_name(*date);
        warnings.push(format!("the {entry} at {} change from {old} to {new}", list_items(places)));
    }
    if by_difference.len() > EXAMPLES_MAX {
        warnings.push(format!(
            "opening hours change in {} more ways",
            by_difference.len() - EXAMPLES_MAX
        ));
    }
    warnings
}

/// The places and dates whose hours are edited, or are inherited from other zones after a move.
fn replaceable_entries(org: Transition<'_>, changes: &[Delta]) -> BTreeSet<(Place, Option<Date>)> {
    let mut entries = BTreeSet::new();
    for object in changes.iter().filter_map(Delta::object) {
        if let Object::Hours(hours) = object
            && hours.place.is_known(org.old)
            && hours.place.is_known(org.new)
        {
            entries.insert((hours.place.clone(), hours.opening.date()));
        }
    }

    for place in moved_places(changes) {
        let inherited = [org.old, org.new].map(|it| it.effective_hours(&place));
        entries.extend(inherited.iter().flatten().map(|it| (place.clone(), it.opening.date())));
    }
    entries
}

fn warn_of_changed_time_zones(
    org: Transition<'_>,
    places: &BTreeSet<Place>,
    actor: &Actor,
) -> Option<String> {
    let stores = places.iter().filter(|it| matches!(it, Place::Store(_)));
    let changed: BTreeSet<&Place> = stores
        .filter(|it| it.is_known(org.old) && it.is_known(org.new))
        .filter(|it| org.old.time_zone(it.code()) != org.new.time_zone(it.code()))
        .collect();

    let rules = list_affected_rules(org, RuleTerms::reads_time, &changed, actor)?;
    Some(format!("the changed time zone of {} affects {rules}", list_items(changed)))
}

/// Lists the rules of a kind that apply in any of the places after the change, if there are any.
fn list_affected_rules(
    org: Transition<'_>,
    is_of_kind: fn(&RuleTerms) -> bool,
    places: &BTreeSet<&Place>,
    actor: &Actor,
) -> Option<String> {
    let mut affected = Vec::new();
    for rule in unexpired(org.new, org.after.clock, is_of_kind) {
        let at = places_of(rule);
        let included = PlaceSet::new(org.new, &at);
        let excepted = PlaceSet::new(org.new, &rule.terms.except);
        if places.iter().any(|place| included.may_meet(place) && !excepted.covers(place)) {
            affected.push(&rule.id);
        }
    }

    list_rules(org, &affected, actor)
}

/// The places at whose stores a change can alter the hours, the time zone, or the need for them.
fn concerned_places(change: &Delta) -> Vec<Place> {
    match change.object() {
        Some(Object::Rule(rule)) if rule.terms.reads_time() => places_of(rule),
        Some(Object::Hours(hours)) => vec![hours.place.clone()],
        Some(Object::Store(store)) => vec![Place::Store(store.code.clone())],
        _other => moved_places(std::slice::from_ref(change)),
    }
}

fn unexpired(org: &OrgState, clock: Tick, is_of_kind: fn(&RuleTerms) -> bool) -> Vec<&AccessRule> {
    let all = org.rules.iter().map(|rule| &**rule);
    all.filter(|rule| is_of_kind(&rule.terms) && has_time_left(rule.terms.bounds, clock)).collect()
}

fn places_of(rule: &AccessRule) -> Vec<Place> {
    if rule.terms.at.is_empty() { vec![Place::Org] } else { rule.terms.at.clone() }
}

fn describe(opening: Option<&Opening>, date: Option<Date>) -> String {
    match opening {
        None if date.is_some() => "the weekly hours".to_owned(),
        None => "none".to_owned(),
        Some(opening) if opening.is_closed() => "closed".to_owned(),
        Some(opening) => opening.written().join(", "),
    }
}

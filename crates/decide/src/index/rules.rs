//! The rules that are in force, by ID and by action and place, and the opening hours that they test.
//!
//! A user's record has a key for each membership, and a rule names the key of its group. Hours stay
//! at the place that has them. So a changed rule rewrites no user, and changed hours no store.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleAction};
use bailiwick_model::condition::Date;
use bailiwick_model::hours::Hours;
use bailiwick_model::ids::{RuleId, Tick};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use super::people::{Interner, Table, table};
use super::place_id::PlaceId;

/// Entries of an action's table that take as much memory as an ordinary record.
const ENTRIES_PER_RECORD: u64 = 10;

#[derive(Clone, Debug)]
pub struct RuleRecord {
    rule: Arc<AccessRule>,
    /// The key that the members of the rule's group hold.
    pub membership: u32,
    /// Where the rule applies. Never empty.
    pub places: Arc<[PlaceId]>,
    /// Sorted.
    pub exceptions: Arc<[PlaceId]>,
}

/// The rules of one action.
#[derive(Clone, Debug)]
pub struct ActionRecord {
    by_place: Table<PlaceId, Vec<Arc<AccessRule>>>,
    /// The keys of their groups.
    pub memberships: Vec<u32>,
}

#[derive(Clone, Debug)]
pub struct RuleRecords {
    by_id: Table<RuleId, RuleRecord>,
    /// By type of resource, and then by action.
    by_action: Table<Arc<str>, Table<Arc<str>, ActionRecord>>,
    /// Weekly hours have no date.
    hours: Table<(PlaceId, Option<Date>), Arc<Hours>>,
    seed: u64,
}

impl ActionRecord {
    /// The rules that name this very place.
    pub fn at(&self, place: PlaceId) -> impl Iterator<Item = &AccessRule> {
        self.by_place.get(&place).into_iter().flatten().map(|rule| &**rule)
    }
}

impl RuleRecords {
    pub fn new(seed: u64) -> Self {
        Self { by_id: table(seed), by_action: table(seed), hours: table(seed), seed }
    }

    pub fn get(&self, id: &str) -> Option<&RuleRecord> {
        self.by_id.get(id)
    }

    pub fn action(&self, entity: &str, action: &str) -> Option<&ActionRecord> {
        self.by_action.get(entity)?.get(action)
    }

    /// The hours that this very place has.
    pub fn hours(&self, place: PlaceId, date: Option<Date>) -> Option<&Arc<Hours>> {
        self.hours.get(&(place, date))
    }

    /// Reads rules again, and drops those that are not in force. The tables of their actions are
    /// rebuilt, and share no memory with earlier views, so this returns their size in records.
    pub fn refresh(
        &mut self,
        org: &OrgState,
        ids: &BTreeSet<RuleId>,
        clock: Tick,
        interner: &mut Interner<'_>,
    ) -> u64 {
        let mut actions = BTreeSet::new();
        for id in ids {
            actions.extend(self.by_id.remove(id).map(|old| old.rule.terms.allow.clone()));

            if let Some(rule) = org.rules.get(id.as_str()).filter(|it| it.terms.bounds.hold(clock))
            {
                actions.insert(rule.terms.allow.clone());
                self.by_id.insert(id.clone(), RuleRecord::new(rule, interner));
            }
        }

        let entries: u64 = actions.into_iter().map(|action| self.rebuild_action(org, action)).sum();
        entries / ENTRIES_PER_RECORD
    }

    /// Reads one entry of opening hours again.
    pub fn refresh_hours(
        &mut self,
        org: &OrgState,
        key: &(Place, Option<Date>),
        interner: &mut Interner<'_>,
    ) {
        let (place, date) = key;
        let own_key = (interner.place_id(place), *date);

        match org.hours.get(key) {
            Some(hours) => self.hours.insert(own_key, hours.clone()),
            None => self.hours.remove(&own_key),
        };
    }

    /// Rebuilds the table of an action's rules by place. Returns its number of entries.
    fn rebuild_action(&mut self, org: &OrgState, RuleAction { entity, action }: RuleAction) -> u64 {
        let mut by_place: Table<PlaceId, Vec<_>> = table(self.seed);
        let mut memberships = BTreeSet::new();
        let mut entries = 0;
        for record in org.rules.of_action(&entity, &action).filter_map(|it| self.by_id.get(&it.id))
        {
            memberships.insert(record.membership);
            for place in record.places.iter() {
                by_place.entry(*place).or_default().push(record.rule.clone());
                entries += 1;
            }
        }

        let mut actions = self.by_action.remove(&entity).unwrap_or_else(|| table(self.seed));
        actions.remove(&action);
        if entries > 0 {
            let memberships = Vec::from_iter(memberships);
            actions.insert(action, ActionRecord { by_place, memberships });
        }
        if !actions.is_empty() {
            self.by_action.insert(entity, actions);
        }
        entries
    }
}

impl RuleRecord {
    fn new(rule: &Arc<AccessRule>, interner: &mut Interner<'_>) -> Self {
        let terms = &rule.terms;
        let places =
            if terms.at.is_empty() { vec![PlaceId::ORG] } else { interner.place_ids(&terms.at) };
        let mut exceptions = interner.place_ids(&terms.except);
        exceptions.sort_unstable();

        Self {
            rule: rule.clone(),
            membership: interner.membership_key(&terms.group),
            places: places.into(),
            exceptions: exceptions.into(),
        }
    }
}

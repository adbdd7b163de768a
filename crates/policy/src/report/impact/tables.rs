//! Compares the actions that a subject may perform on an entity, before and after a change.
//!
//! Comparing conditions is expensive, but depends only on which rows are held. Each combination of
//! rows is therefore compared once, whoever holds it, at whichever place and by whichever scope.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Side;
use super::covering::{ByPlace, places_covering};
use crate::decide::evaluate::people::scopes_of_entity;
use crate::decide::request::EntityAction;
use crate::decide::target::STANDARD_ACTIONS;
use crate::model::action_table::{STAND_IN_PREFIX, Table};
use crate::model::condition::Clause;
use crate::model::ids::{EntityId, ScopeId};
use crate::model::place::Place;
use crate::model::state::OrgState;
use crate::report::actions::extents;
use crate::report::cancel;
use crate::report::entitlements::{Entitlement, Held};

/// The actions of one entity, before and after a change.
pub struct EntityActions<'a> {
    before: Rules<'a>,
    after: Rules<'a>,
    /// Whether the entity's action table changes.
    pub is_changed: bool,
}

impl<'a> EntityActions<'a> {
    /// Returns the entities that have an action table with rows, or whose table changes.
    pub fn all(before: &Side<'a>, after: &Side<'a>) -> Vec<Self> {
        let tables = before.org.tables().chain(after.org.tables());
        let entities: BTreeSet<&'a EntityId> = tables.map(|(entity, _)| entity).collect();

        let mut all = Vec::new();
        for entity in entities {
            let old = table_of(before.org, entity);
            let is_changed = old != table_of(after.org, entity);
            if is_changed || old.is_some_and(|table| !table.rows.is_empty()) {
                all.push(Self {
                    before: Rules::new(before, entity),
                    after: Rules::new(after, entity),
                    is_changed,
                });
            }
        }
        all
    }

    /// The scopes that permit any action, before or after the change.
    pub fn scopes(&self) -> Vec<ScopeId> {
        let rules = self.before.rules.iter().chain(&self.after.rules);
        rules.flat_map(|rule| &rule.scopes).cloned().collect()
    }

    /// The scopes of the rows that change. A subject without any of them gains and loses nothing.
    pub fn changed_scopes(&self) -> Vec<ScopeId> {
        if self.before.creator_property != self.after.creator_property {
            return self.scopes();
        }

        let removed = self.before.rules.iter().filter(|rule| !self.after.rules.contains(rule));
        let added = self.after.rules.iter().filter(|rule| !self.before.rules.contains(rule));
        removed.chain(added).flat_map(|rule| &rule.scopes).cloned().collect()
    }

    /// Returns the actions that a subject loses, and those that it gains. `moved` are the places
    /// that lie elsewhere after the change.
    pub fn compare(
        &self,
        [was, is]: [Option<&Held<'_>>; 2],
        moved: &BTreeSet<Place>,
    ) -> [Vec<Entitlement>; 2] {
        let could = self.before.held_by(was);
        let can = self.after.held_by(is);
        [could.beyond(&can, moved), can.beyond(&could, moved)]
    }
}

fn table_of<'a>(org: &'a OrgState, entity: &EntityId) -> Option<&'a Table> {
    org.attachments.action_table(&org.org.org, entity)
}

/// A row of an action table, or a standard action of an entity without one.
#[derive(PartialEq)]
struct Rule {
    action: Arc<str>,
    /// Any one of these scopes is sufficient.
    scopes: Vec<ScopeId>,
    /// The requests that a scope for all instances permits.
    for_all: Clause,
    /// The requests that an own scope permits.
    for_own: Clause,
}

/// A rule as a subject holds it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Way {
    /// The rule's position in [`Rules::rules`].
    rule: usize,
    is_own: bool,
}

/// A way on one side of a change, and the ways to the same action on the other side.
type Comparison = (Way, Vec<Way>);

/// The rules of an entity on one side of a change.
struct Rules<'a> {
    org: &'a OrgState,
    entity: &'a EntityId,
    creator_property: Option<&'a Arc<str>>,
    rules: Vec<Rule>,
    /// The results of [`Self::uncovered`] so far.
    compared: RefCell<BTreeMap<Comparison, Option<Entitlement>>>,
}

impl<'a> Rules<'a> {
    fn new(side: &Side<'a>, entity: &'a EntityId) -> Self {
        let table = table_of(side.org, entity);
        let rules = match table {
            Some(table) if !table.rows.is_empty() => table_rules(table),
            Some(_) | None => standard_rules(side, entity),
        };
        Self {
            org: side.org,
            entity,
            creator_property: table.and_then(|table| table.creator_property.as_ref()),
            rules,
            compared: RefCell::default(),
        }
    }

    fn held_by(&self, held: Option<&Held<'_>>) -> HeldRules<'_> {
        let mut ways: BTreeMap<Place, BTreeSet<Way>> = BTreeMap::new();
        let Some(held) = held else { return HeldRules { rules: self, ways } };

        for (position, rule) in self.rules.iter().enumerate() {
            for scope in &rule.scopes {
                for (place, is_own) in extents(self.org, held, scope) {
                    ways.entry(place).or_default().insert(Way { rule: position, is_own });
                }
            }
        }
        HeldRules { rules: self, ways }
    }

    /// The action of a way, and the requests that it permits.
    fn resolve(&self, way: Way) -> Option<(&str, &Clause)> {
        let rule = self.rules.get(way.rule)?;
        Some((&*rule.action, if way.is_own { &rule.for_own } else { &rule.for_all }))
    }

    /// Describes a way, as if held in the whole org, if it permits a request that none of the other
    /// side's `alternatives` does.
    fn uncovered(
        &self,
        way: Way,
        other: &Rules<'_>,
        alternatives: &BTreeSet<Way>,
    ) -> Option<Entitlement> {
        let (action, clause) = self.resolve(way)?;
        let is_same_creator = self.creator_property == other.creator_property;

        let mut comparable_ways = Vec::new();
        let mut comparable_clauses = Vec::new();
        for alternative in alternatives {
            if let Some((other_action, other_clause)) = other.resolve(*alternative)
                && other_action == action
                && (is_same_creator || !other_clause.reads_creator())
            {
                comparable_ways.push(*alternative);
                comparable_clauses.push(other_clause);
            }
        }

        let mut compared = self.compared.borrow_mut();
        let result = compared.entry((way, comparable_ways)).or_insert_with(|| {
            let name = format!("{}/{action}", self.entity);
            let is_covered = clause.is_covered_by(&comparable_clauses);
            (!is_covered).then(|| Entitlement::action(&name, clause, Place::Org))
        });
        result.clone()
    }
}

fn table_rules(table: &Table) -> Vec<Rule> {
    let mut rules = Vec::new();
    for (row, clause) in table.clauses() {
        rules.push(Rule {
            action: row.action.clone(),
            scopes: row.scopes.clone(),
            for_own: Clause { is_own: true, ..clause.clone() },
            for_all: clause,
        });
    }
    rules
}

fn standard_rules(side: &Side<'_>, entity: &EntityId) -> Vec<Rule> {
    let kind = entity.as_str().strip_prefix(STAND_IN_PREFIX).unwrap_or(entity.as_str());

    let mut rules = Vec::new();
    for (name, action, _) in STANDARD_ACTIONS {
        rules.push(Rule {
            action: name.into(),
            scopes: scopes_of_entity(side.state, side.org, kind, action),
            for_all: Clause::default(),
            // Whoever creates an instance owns it (AC-18).
            for_own: Clause { is_own: action != EntityAction::Create, ..Clause::default() },
        });
    }
    rules
}

/// The rules that a subject holds, by place.
struct HeldRules<'a> {
    rules: &'a Rules<'a>,
    ways: BTreeMap<Place, BTreeSet<Way>>,
}

impl HeldRules<'_> {
    /// Returns the actions that permit some request that `other` does not.
    fn beyond(&self, other: &HeldRules<'_>, moved: &BTreeSet<Place>) -> Vec<Entitlement> {
        let org = self.rules.org;

        let mut found = BTreeSet::new();
        for (held_at, ways) in &self.ways {
            let below = moved.iter().filter(|place| held_at.covers(org, place));
            for place in below.chain([held_at]) {
                let alternatives = other.ways_at(place);
                for way in ways {
                    cancel::checkpoint();
                    if let Some(action) = self.rules.uncovered(*way, other.rules, &alternatives) {
                        found.insert(Entitlement { place: place.clone(), ..action });
                    }
                }
            }
        }

        let by_place = ByPlace::new(org, &found);
        let mut widest = Vec::new();
        for action in &found {
            if by_place.covering(action).into_iter().all(|wider| wider == action) {
                widest.push(action.clone());
            }
        }
        widest
    }

    /// The ways that are held at a place or above it.
    fn ways_at(&self, place: &Place) -> BTreeSet<Way> {
        let places = places_covering(self.rules.org, place);
        places.iter().filter_map(|outer| self.ways.get(outer)).flatten().copied().collect()
    }
}

//! The actions of rules and action tables, and how a change alters each of them.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::place::Place;
use bailiwick_model::report::entitlements::Entitlement;

use super::Side;
use super::excess::Excess;
use super::hours::ChangedHours;
use super::moves::Moves;
use super::ways::{Alternative, Holder, Ways};

/// One action, before and after a change.
pub struct Action<'a> {
    /// `TYPE/ACTION`.
    pub name: String,
    before: Ways<'a>,
    after: Ways<'a>,
    /// Whether its action table or any of its rules changes.
    pub is_edited: bool,
}

/// How the places of an org change.
#[derive(Clone, Copy)]
pub struct PlaceChanges<'a> {
    pub moves: &'a Moves,
    pub hours: &'a ChangedHours,
}

impl<'a> Action<'a> {
    /// Returns the actions that rules or rows name, and the standard actions of the entities whose
    /// table changes.
    pub fn all(before: &Side<'a>, after: &Side<'a>) -> Vec<Self> {
        let orgs = [before.org, after.org];
        let has_edited_table =
            |entity: &str| before.org.table_for(entity) != after.org.table_for(entity);

        let named = orgs.map(|org| org.actions());
        let mut names =
            BTreeSet::from_iter(named.iter().flatten().map(|it| (&*it.entity, &*it.action)));
        for (entity, _) in before.org.tables().chain(after.org.tables()) {
            let entity = entity.as_str();
            if has_edited_table(entity) {
                let actions = orgs.into_iter().flat_map(|org| org.actions_of(entity));
                names.extend(actions.map(|action| (entity, action)));
            }
        }

        let mut all = Vec::new();
        for (entity, action) in names {
            let [old, new] = orgs.map(|org| org.rules.of_action(entity, action));
            all.push(Self {
                name: format!("{entity}/{action}"),
                before: Ways::new(before, entity, action),
                after: Ways::new(after, entity, action),
                is_edited: has_edited_table(entity) || old.ne(new),
            });
        }
        all
    }

    /// The alternatives before the change, and those after it.
    pub fn alternatives(&self) -> impl Iterator<Item = &Alternative<'a>> {
        self.before.alternatives.iter().chain(&self.after.alternatives)
    }

    pub fn rules(&self) -> impl Iterator<Item = &'a AccessRule> {
        self.alternatives().filter_map(|alternative| alternative.rule)
    }

    /// The alternatives that only one side has.
    pub fn edited_alternatives(&self) -> Vec<&Alternative<'a>> {
        if self.before.creator_property != self.after.creator_property {
            return self.alternatives().collect();
        }

        let old = &self.before.alternatives;
        let new = &self.after.alternatives;
        let removed = old.iter().filter(|alternative| !new.contains(alternative));
        let added = new.iter().filter(|alternative| !old.contains(alternative));
        removed.chain(added).collect()
    }

    /// Whether comparing the action's rules took too long, so that a gain or a loss may be reported
    /// where there is none.
    pub fn may_be_overstated(&self) -> bool {
        self.rules().next().is_some() && (self.before.has_given_up() || self.after.has_given_up())
    }

    /// Returns what a subject loses, and what it gains. `moved` are the places within its reach
    /// that lie elsewhere after the change.
    pub fn compare(
        &self,
        [was, is]: &[Holder<'_>; 2],
        PlaceChanges { moves, hours }: PlaceChanges<'_>,
        moved: &BTreeSet<Place>,
    ) -> [Vec<Entitlement>; 2] {
        let could = self.before.held_by(was);
        let can = self.after.held_by(is);

        let lost = Excess {
            name: &self.name,
            own: (&self.before, &could),
            other: (&self.after, &can),
            moves,
            moved,
            open_longer: &hours.removed,
            hours_remark: " in the opening hours that are removed",
        };
        let gained = Excess {
            own: lost.other,
            other: lost.own,
            open_longer: &hours.added,
            hours_remark: " in the opening hours that are added",
            ..lost
        };
        [lost.entitlements(), gained.entitlements()]
    }
}

impl PlaceChanges<'_> {
    /// Whether a rule can permit something else, even if it is not edited.
    pub fn affect(&self, rule: &AccessRule) -> bool {
        let terms = &rule.terms;
        terms.at.iter().chain(&terms.except).any(|place| self.moves.resizes(place))
            || (!self.hours.is_empty() && terms.reads_hours())
    }

    /// The places that cover any changed one.
    pub fn surrounding(&self) -> impl Iterator<Item = &Place> {
        self.moves.surrounding().iter().chain(&self.hours.removed).chain(&self.hours.added)
    }
}

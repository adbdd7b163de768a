//! Finds the rules of an action that a user holds somewhere within a place.

use std::cell::RefCell;
use std::collections::BTreeMap;

use bailiwick_decide::evaluate::people::named_place;
use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::Tick;
use bailiwick_model::object::User;
use bailiwick_model::reach::Reach;
use bailiwick_model::state::OrgState;

use crate::rule_members::{RuleMember, rule_members};
use crate::split::places_of_rule;

pub(super) struct RuleSearch<'a> {
    pub org: &'a OrgState,
    clock: Tick,
    within: Reach,
    /// The rules in force, each with its position among the action's alternatives.
    rules: Vec<(usize, &'a AccessRule)>,
    /// The positions of the rules that each membership has been found to grant.
    granted: RefCell<BTreeMap<RuleMember<'a>, Vec<usize>>>,
}

impl<'a> RuleSearch<'a> {
    /// Returns `None` if no rule is in force, or if nobody can act at the place.
    pub fn new(
        org: &'a OrgState,
        clock: Tick,
        place: Option<&str>,
        mut rules: Vec<(usize, &'a AccessRule)>,
    ) -> Option<Self> {
        rules.retain(|(_, rule)| rule.terms.bounds.hold(clock));
        if rules.is_empty() {
            return None;
        }

        let within = Reach::of_places(&[named_place(org, place.unwrap_or("org"), false).ok()?]);
        Some(Self { org, clock, within, rules, granted: RefCell::default() })
    }

    /// The positions of the rules that a user holds outside their exceptions, sorted.
    pub fn held_by(&self, user: &'a User) -> Vec<usize> {
        let mut granted = self.granted.borrow_mut();

        let mut held = Vec::new();
        for member in rule_members(self.org, user, self.clock) {
            if self.rules.iter().any(|(_, rule)| member.has(rule)) {
                held.extend_from_slice(granted.entry(member).or_insert_with(|| self.find(member)));
            }
        }

        held.sort_unstable();
        held.dedup();
        held
    }

    fn find(&self, member: RuleMember<'_>) -> Vec<usize> {
        let reach = Reach::of_places(member.places).and(self.org, &self.within);

        let mut positions = Vec::new();
        for (position, rule) in &self.rules {
            if member.has(rule) && !places_of_rule(self.org, &rule.terms, &reach).is_empty() {
                positions.push(*position);
            }
        }
        positions
    }
}

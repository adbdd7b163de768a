//! The ways in which an action is permitted on one side of a change, and which of them a subject
//! holds. A *way* is one alternative of the action (a rule, a row of its table, or the standard
//! action), held either for all instances or only for the subject's own.
//!
//! Comparing conditions is expensive, but depends only on which ways are held. Each combination is
//! therefore compared once, whoever holds it, at whichever place and by whichever scope.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::action_table::STAND_IN_PREFIX;
use bailiwick_model::alternatives::Origin;
use bailiwick_model::condition::{Clause, Properties, Test};
use bailiwick_model::ids::{ScopeId, Tick, UserGroupId};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::entitlements::Entitlement;
use bailiwick_model::request::{EntityAction, Subject};
use bailiwick_model::state::OrgState;

use super::Side;
use crate::actions::{extents, written_tests};
use crate::entitlements::Held;
use crate::rule_members::{RuleMember, rule_members};

/// The alternatives of one action, on one side of a change.
pub struct Ways<'a> {
    pub org: &'a OrgState,
    pub creator_property: Option<&'a Arc<str>>,
    pub alternatives: Vec<Alternative<'a>>,
    /// The results of [`Clause::coverage`] so far.
    compared: RefCell<BTreeMap<Comparison, Option<bool>>>,
    /// The rules of each membership so far, whatever their periods.
    granted: RefCell<BTreeMap<MemberKey, Vec<(Place, Way)>>>,
}

/// A rule, a row of an action table, or a standard action.
#[derive(PartialEq)]
pub struct Alternative<'a> {
    pub rule: Option<&'a AccessRule>,
    /// Any one of these scopes is sufficient. A rule has none.
    pub scopes: Vec<ScopeId>,
    /// The requests that a scope for all instances permits, or a rule outside its exceptions.
    for_all: Clause,
    /// The requests that an own scope permits.
    for_own: Clause,
}

/// An alternative as a subject holds it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Way {
    /// The position in [`Ways::alternatives`].
    position: usize,
    is_own: bool,
}

/// A way on one side of a change, and some ways on the other side.
type Comparison = (Way, Vec<Way>);

/// An owned [`RuleMember`].
type MemberKey = (Option<UserGroupId>, Vec<Place>);

/// The scopes and the memberships of a subject at one moment.
pub struct Holder<'a> {
    scopes: Option<&'a Held<'a>>,
    members: Vec<RuleMember<'a>>,
    clock: Tick,
}

impl<'a> Holder<'a> {
    pub fn new(side: &Side<'a>, subject: Subject<'_>, scopes: Option<&'a Held<'a>>) -> Self {
        let clock = side.state.clock;
        let user = if let Subject::User(id) = subject { side.org.users.get(id) } else { None };
        let members = user.map(|user| rule_members(side.org, user, clock)).unwrap_or_default();
        Self { scopes, members, clock }
    }
}

impl<'a> Ways<'a> {
    pub fn new(side: &Side<'a>, entity: &str, action: &str) -> Self {
        let Side { state, org, .. } = *side;
        let kind = entity.strip_prefix(STAND_IN_PREFIX).unwrap_or(entity);

        let mut alternatives = Vec::new();
        for (origin, clause) in org.alternatives(entity, action) {
            let for_all = origin.rule().map_or(clause, |rule| rule.terms.conditions());
            // Whoever creates an instance owns it (AC-18).
            let is_own = origin != Origin::Standard(EntityAction::Create);
            alternatives.push(Alternative {
                rule: origin.rule(),
                scopes: origin.scopes(state, org, kind),
                for_own: Clause { is_own, ..for_all.clone() },
                for_all,
            });
        }

        Self {
            org,
            creator_property: org.table_for(entity).and_then(|it| it.creator_property.as_ref()),
            alternatives,
            compared: RefCell::default(),
            granted: RefCell::default(),
        }
    }

    /// The ways that a subject holds, by open place. The exceptions of rules are not applied.
    pub fn held_by(&self, holder: &Holder<'_>) -> BTreeMap<Place, BTreeSet<Way>> {
        let mut all = holder.scopes.map(|held| self.of_scopes(held)).unwrap_or_default();
        for member in &holder.members {
            all.extend(self.of_member(*member, holder.clock));
        }

        let mut by_place: BTreeMap<Place, BTreeSet<Way>> = BTreeMap::new();
        for (place, way) in all {
            by_place.entry(place).or_default().insert(way);
        }
        by_place
    }

    /// Whether a way permits a request that none of the given ways of the other side does. If the
    /// comparison gives up, the answer is yes.
    pub fn exceeds(&self, way: Way, other: &Ways<'_>, others: &[Way]) -> bool {
        let Some(clause) = self.clause(way) else { return false };
        let is_same_creator = self.creator_property == other.creator_property;

        let mut compared = self.compared.borrow_mut();
        let coverage = compared.entry((way, others.to_vec())).or_insert_with(|| {
            let mut clauses = Vec::from_iter(others.iter().filter_map(|way| other.clause(*way)));
            clauses.retain(|clause| is_same_creator || !clause.reads_creator());
            clause.coverage(&clauses)
        });
        *coverage != Some(true)
    }

    pub fn has_given_up(&self) -> bool {
        self.compared.borrow().values().any(Option::is_none)
    }

    pub fn exceptions(&self, way: Way) -> &'a [Place] {
        self.rule(way).map_or(&[], |rule| &rule.terms.except)
    }

    pub fn reads_hours(&self, way: Way) -> bool {
        self.rule(way).is_some_and(|rule| rule.terms.reads_hours())
    }

    /// Whether a way permits only requests that name a store.
    pub fn needs_store(&self, way: Way) -> bool {
        !self.exceptions(way).is_empty()
            || self.clause(way).is_some_and(|clause| clause.tests.iter().any(Test::reads_time))
    }

    /// Names the creator property if the other side has the same way, but reads another property.
    /// The gain would otherwise read like the loss, and hide it.
    pub fn creator_remark(&self, way: Way, other: &Ways<'a>) -> String {
        let Some(clause) = self.clause(way) else { return String::new() };
        let is_reinterpreted = self.creator_property != other.creator_property
            && clause.reads_creator()
            && other.alternatives.iter().any(|it| it.for_all == *clause || it.for_own == *clause);
        if !is_reinterpreted {
            return String::new();
        }

        let property = self.creator_property.map_or(Properties::CREATED_BY, Arc::as_ref);
        format!(" with resource.{property} as the creator")
    }

    /// Describes a way to the named action. The remark follows its tests.
    pub fn describe(
        &self,
        name: &str,
        way: Way,
        remark: &str,
        place: Place,
    ) -> Option<Entitlement> {
        let clause = self.clause(way)?;
        let (tests, origin) = match self.rule(way) {
            Some(rule) => {
                (written_tests(&rule.terms), format!(" (rule {})", self.org.written_id(&rule.id)))
            }
            None => (clause.to_string(), String::new()),
        };

        let conjunction = if tests.is_empty() { "" } else { " if " };
        let text = format!("{name}{conjunction}{tests}{origin}{remark}");
        Some(Entitlement::action(&text, clause.is_own, place))
    }

    fn of_scopes(&self, held: &Held<'_>) -> Vec<(Place, Way)> {
        let mut ways = Vec::new();
        for (position, alternative) in self.alternatives.iter().enumerate() {
            for scope in &alternative.scopes {
                for (place, is_own) in extents(self.org, held, scope) {
                    ways.push((place, Way { position, is_own }));
                }
            }
        }
        ways
    }

    fn of_member(&self, member: RuleMember<'_>, clock: Tick) -> Vec<(Place, Way)> {
        if !self.alternatives.iter().filter_map(|it| it.rule).any(|rule| member.has(rule)) {
            return Vec::new();
        }

        let mut granted = self.granted.borrow_mut();
        let key = (member.group.cloned(), member.places.to_vec());
        let mut ways = granted.entry(key).or_insert_with(|| self.find_rules(member)).clone();
        ways.retain(|(_, way)| self.rule(*way).is_some_and(|rule| rule.terms.bounds.hold(clock)));
        ways
    }

    fn find_rules(&self, member: RuleMember<'_>) -> Vec<(Place, Way)> {
        let org = self.org;
        let reach = Reach::of_places(member.places);

        let mut ways = Vec::new();
        for (position, alternative) in self.alternatives.iter().enumerate() {
            let Some(rule) = alternative.rule.filter(|rule| member.has(rule)) else { continue };
            for place in rule.terms.reach().and(org, &reach).open(org).places(org) {
                ways.push((place, Way { position, is_own: false }));
            }
        }
        ways
    }

    fn rule(&self, way: Way) -> Option<&'a AccessRule> {
        self.alternatives.get(way.position)?.rule
    }

    /// The requests that a way permits.
    fn clause(&self, way: Way) -> Option<&Clause> {
        let alternative = self.alternatives.get(way.position)?;
        Some(if way.is_own { &alternative.for_own } else { &alternative.for_all })
    }
}

//! The alternatives of an action: the rows of its table or else a standard action, and its rules.
//! Any one of them permits a request. Checks, reports and validation all read them from here.

use std::collections::BTreeSet;
use std::fmt;

use crate::access_rule::{AccessRule, RuleAction};
use crate::action_table::{Row, Table};
use crate::condition::{Clause, Properties, Property, PropertyType, Test};
use crate::entity_action::{EntityAction, STANDARD_ACTIONS, scopes_of_entity};
use crate::ids::ScopeId;
use crate::place::Place;
use crate::state::{OrgState, RulesById, State};

/// What defines an alternative.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin<'a> {
    /// A row of an action table, with its number from 1.
    Row(usize, &'a Row),
    Standard(EntityAction),
    Rule(&'a AccessRule),
}

/// Everything that defines one action on a type of resource.
pub struct Definition<'a> {
    pub table: Option<&'a Table>,
    /// The standard action, and whether it is about a single instance. Rows replace it.
    pub standard: Option<(EntityAction, bool)>,
    /// Includes the rules that have expired or start later, which nobody holds.
    pub rules: Option<&'a RulesById>,
}

impl OrgState {
    /// Every alternative of an action, with the requests to which it applies.
    pub fn alternatives(&self, entity: &str, action: &str) -> Vec<(Origin<'_>, Clause)> {
        Definition::find(Some(self), entity, action).alternatives(action)
    }

    /// The actions that a type of resource has.
    pub fn actions_of(&self, entity: &str) -> BTreeSet<&str> {
        let rows = self.table_for(entity).into_iter().flat_map(|table| &table.rows);
        let mut actions: BTreeSet<&str> = rows.map(|row| &*row.action).collect();
        if actions.is_empty() {
            actions.extend(STANDARD_ACTIONS.map(|(name, ..)| name));
        }

        actions.extend(self.rules.actions_of(entity).map(|action| &**action));
        actions
    }

    /// The actions that any rule or row names. A row's type is the ID of its entity.
    pub fn actions(&self) -> BTreeSet<RuleAction> {
        let mut all: BTreeSet<_> = self.rules.iter().map(|rule| rule.terms.allow.clone()).collect();
        for (entity, table) in self.tables() {
            for row in &table.rows {
                all.insert(RuleAction {
                    entity: entity.as_str().into(),
                    action: row.action.clone(),
                });
            }
        }
        all
    }

    /// The resource property that names the creator of an instance.
    pub fn creator_property(&self, entity: &str) -> &str {
        let declared = self.table_for(entity).and_then(|table| table.creator_property.as_deref());
        declared.unwrap_or(Properties::CREATED_BY)
    }

    /// The properties that the tests of an action read, each with the type that they expect.
    pub fn property_types(&self, entity: &str, action: &str) -> Vec<(Property, PropertyType)> {
        let mut types = Vec::new();
        for (_, clause) in self.alternatives(entity, action) {
            for (property, kind) in clause.tests.iter().flat_map(Test::typed_properties) {
                let entry = (property.clone(), kind);
                if !types.contains(&entry) {
                    types.push(entry);
                }
            }
        }
        types
    }
}

impl<'a> Definition<'a> {
    /// An unknown organisation has only the standard actions.
    pub fn find(org: Option<&'a OrgState>, entity: &str, action: &str) -> Self {
        let table = org.and_then(|org| org.table_for(entity));
        let rules = org.and_then(|org| org.rules.action(entity, action));
        let mut found = Self { table, standard: None, rules };

        if !found.has_rows() {
            let named =
                STANDARD_ACTIONS.iter().find(|(name, ..)| name.eq_ignore_ascii_case(action));
            found.standard = named.map(|&(_, action, is_instance)| (action, is_instance));
        }
        found
    }

    /// Whether the table has rows, for this action or any other.
    pub fn has_rows(&self) -> bool {
        self.table.is_some_and(|table| !table.rows.is_empty())
    }

    pub fn all_rules(&self) -> impl Iterator<Item = &'a AccessRule> + use<'a> {
        self.rules.into_iter().flat_map(RulesById::values).map(|rule| &**rule)
    }

    pub fn alternatives(&self, action: &str) -> Vec<(Origin<'a>, Clause)> {
        let mut all = Vec::new();
        for (number, (row, clause)) in (1..).zip(self.table.into_iter().flat_map(Table::clauses)) {
            if *row.action == *action {
                all.push((Origin::Row(number, row), clause));
            }
        }

        all.extend(self.standard.map(|(action, _)| (Origin::Standard(action), Clause::default())));
        all.extend(self.all_rules().map(|rule| (Origin::Rule(rule), rule.terms.clause())));
        all
    }

    /// The alternatives that can decide a request if it meets their tests, with only the given
    /// rules. Unlike [`Self::alternatives`], this copies no test.
    pub fn candidates(
        &self,
        action: &'a str,
        properties: &'a Properties,
        rules: impl Iterator<Item = &'a AccessRule>,
    ) -> impl Iterator<Item = Origin<'a>> {
        let rows = self.table.into_iter().flat_map(move |table| table.rows_for(action, properties));
        rows.map(|(number, row)| Origin::Row(number, row))
            .chain(self.standard.map(|(action, _)| Origin::Standard(action)))
            .chain(rules.map(Origin::Rule))
    }
}

impl<'a> Origin<'a> {
    /// The scopes of which any one is sufficient. A rule has none.
    pub fn scopes(self, state: &State, org: &OrgState, entity: &str) -> Vec<ScopeId> {
        match self {
            Self::Row(_, row) => row.scopes.clone(),
            Self::Standard(action) => scopes_of_entity(state, org, entity, action),
            Self::Rule(_) => Vec::new(),
        }
    }

    /// Like `Display`, but names a derived rule by the rule that has its limit.
    pub fn name(self, org: &OrgState) -> String {
        match self.rule() {
            Some(rule) => format!("rule `{}`", org.written_id(&rule.id)),
            None => self.to_string(),
        }
    }

    pub fn rule(self) -> Option<&'a AccessRule> {
        if let Self::Rule(rule) = self { Some(rule) } else { None }
    }

    /// The tests that the alternative requires, apart from a rule's exceptions.
    pub fn tests(self) -> impl Iterator<Item = &'a Test> {
        let of_row = if let Self::Row(_, row) = self { row.require.as_slice() } else { &[] };
        of_row.iter().chain(self.rule().into_iter().flat_map(|rule| rule.terms.lowered()))
    }

    pub fn exceptions(self) -> &'a [Place] {
        self.rule().map(|rule| rule.terms.except.as_slice()).unwrap_or_default()
    }
}

impl fmt::Display for Origin<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Row(number, _) => write!(f, "row {number}"),
            Self::Standard(_) => f.write_str("the standard action"),
            Self::Rule(rule) => write!(f, "rule `{}`", rule.id),
        }
    }
}

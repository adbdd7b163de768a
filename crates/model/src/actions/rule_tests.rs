//! Lowers the tests of rules to clauses, and checks the types of the properties that they read.

use std::collections::BTreeMap;
use std::fmt;

use itertools::Itertools;

use crate::access_rule::{RuleAction, RuleTerms};
use crate::alternatives::Origin;
use crate::condition::{Clause, Property, PropertyType, RuleTest, Test};
use crate::state::OrgState;

impl<Group> RuleTerms<Group> {
    /// The requests that the rule permits to those who hold it.
    pub fn clause(&self) -> Clause {
        let mut clause = self.conditions();
        if !self.except.is_empty() {
            clause.tests.push(Test::Outside(self.except.clone()));
        }
        clause
    }

    /// Like [`Self::clause`], without the exceptions.
    pub fn conditions(&self) -> Clause {
        Clause { tests: self.lowered().cloned().collect(), ..Clause::default() }
    }

    /// Whether the rule requires `store is open`.
    pub fn reads_hours(&self) -> bool {
        self.lowered().any(|test| matches!(test, Test::StoreOpen))
    }

    /// Whether the rule depends on the time zones of stores.
    pub fn reads_time(&self) -> bool {
        self.lowered().any(Test::reads_time)
    }

    /// Fails if a list has values of several types, or if no request can meet all tests.
    pub fn check_tests(&self) -> Result<(), String> {
        for test in self.lowered() {
            if test.kind().is_some_and(|kind| !test.accepts(kind)) {
                return Err(format!(
                    "the values in `{test}` have different types: write text that looks like \
                     another type in double quotes"
                ));
            }
        }

        if self.conditions().is_satisfiable() {
            return Ok(());
        }
        Err(format!(
            "no request can meet `{}`: all tests of a rule must hold, so write one rule for each \
             alternative",
            self.tests.iter().format(" and ")
        ))
    }

    pub fn lowered(&self) -> impl Iterator<Item = &Test> {
        self.tests.iter().flat_map(RuleTest::lowered)
    }
}

impl OrgState {
    /// Checks that each property has one type in the rules and rows of an action, and that the
    /// right property of a pair appears in no other test. Both keep the comparison of clauses exact.
    pub fn check_property_types(&self, action: &RuleAction) -> Result<(), String> {
        let mut alternatives = self.alternatives(&action.entity, &action.action);
        // Rows may disagree with each other, so only what a rule reads is binding.
        alternatives.sort_by_key(|(origin, _)| origin.rule().is_none());

        let mut first_uses: BTreeMap<&Property, Use<'_>> = BTreeMap::new();
        for (origin, clause) in &alternatives {
            for test in &clause.tests {
                for (property, kind) in test.typed_properties() {
                    let this = Use { origin: *origin, test, property, kind };
                    if let Some(first) = first_uses.get(property) {
                        first.check_agrees(&this, action)?;
                    } else if origin.rule().is_some() {
                        first_uses.insert(property, this);
                    }
                }
            }
        }
        Ok(())
    }
}

impl Origin<'_> {
    /// One of the alternative's tests as its author wrote it: a bound of a range gives the range.
    pub fn as_written(self, test: &Test) -> String {
        let mut written = self.rule().into_iter().flat_map(|rule| &rule.terms.tests);
        let found = written.find(|written| written.lowered().contains(test));
        found.map_or_else(|| test.to_string(), RuleTest::to_string)
    }
}

/// An occurrence of a property in a test.
struct Use<'a> {
    origin: Origin<'a>,
    test: &'a Test,
    property: &'a Property,
    kind: PropertyType,
}

impl Use<'_> {
    fn check_agrees(&self, other: &Use<'_>, action: &RuleAction) -> Result<(), String> {
        let property = self.property;
        if self.kind != other.kind {
            return Err(format!(
                "{property} has the type {} in {self}, but {} in {other}: give it one type in all \
                 tests of `{action}`",
                self.kind, other.kind
            ));
        }
        if self.left_partner() != other.left_partner() {
            return Err(format!(
                "{property} appears in {self} and in {other}, but the right side of a comparison \
                 of two properties may appear in no other test of `{action}`: swap the sides, or \
                 send the value under a second name"
            ));
        }
        Ok(())
    }

    /// The left property of the pair in which this property is the right one.
    fn left_partner(&self) -> Option<&Property> {
        self.test.property().filter(|left| *left != self.property)
    }
}

impl fmt::Display for Use<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` of {}", self.origin.as_written(self.test), self.origin)
    }
}

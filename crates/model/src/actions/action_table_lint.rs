//! Finds the rows of an action table that permit more than they appear to. Previews, lint and an
//! alarm report them.

use std::fmt;

use crate::action_table::{Condition, Row};
use crate::condition::{Comparison, Property, Test};
use crate::state::State;

/// A valid row that is probably a mistake.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RowFlaw<'a> {
    /// A test compares with a text that reads like a person or a property.
    MisleadingValue(Test),
    /// A number has an upper limit, and no lower one.
    LowerLimitMissing(&'a Property),
}

impl Row {
    pub fn flaws(&self) -> Vec<RowFlaw<'_>> {
        let tests = self.when.iter().map(Condition::test).chain(self.require.iter().cloned());
        let misleading = tests
            .filter(|test| test.misleading_value().or(test.foreign_word_for_subject()).is_some());
        let mut flaws: Vec<_> = misleading.map(RowFlaw::MisleadingValue).collect();

        let unbounded = lacking_lower_limit(&Vec::from_iter(&self.require));
        flaws.extend(unbounded.into_iter().map(RowFlaw::LowerLimitMissing));
        flaws
    }
}

/// The numbers to which some tests give an upper limit, and no lower one.
pub fn lacking_lower_limit<'a>(tests: &[&'a Test]) -> Vec<&'a Property> {
    let mut limited_above = Vec::new();
    let mut limited_below = Vec::new();
    for test in tests.iter().copied() {
        match test {
            Test::Compare(property, comparison, _) | Test::Pair(property, comparison, _) => {
                match comparison {
                    Comparison::Below | Comparison::AtMost => limited_above.push(property),
                    Comparison::Above | Comparison::AtLeast => limited_below.push(property),
                }
            }
            Test::OneOf(property, _) => limited_below.push(property),
            Test::NotEqual(..)
            | Test::Creator { .. }
            | Test::Time(_)
            | Test::Subject { .. }
            | Test::StoreOpen
            | Test::Outside(_) => {}
        }
    }

    limited_above.retain(|property| !limited_below.contains(property));
    limited_above
}

impl State {
    /// Whether any organisation has a test whose text reads like a person or a property.
    pub fn has_misleading_tests(&self) -> bool {
        let tables = self.orgs.values().flat_map(|org| org.tables());
        let rows = tables.flat_map(|(_, table)| &table.rows);
        rows.flat_map(|row| &row.require).any(|test| test.misleading_value().is_some())
    }
}

/// Completes a sentence that starts with the row.
impl fmt::Display for RowFlaw<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MisleadingValue(test) => write!(
                f,
                "has the test `{test}`, which compares with that text and not with a person or a \
                 property: for the subject's own instances, use `creator = subject` or \
                 `creator != subject`"
            ),
            Self::LowerLimitMissing(property) => write!(
                f,
                "has no lower limit for {property}, so any negative number passes: add a test \
                 such as `{property} >= 0`"
            ),
        }
    }
}

//! The highest amount that a rule permits.

use std::collections::BTreeSet;

use crate::condition::{Comparison, Decimal, Property, RuleTest, Test};

/// The tests of a rule, divided into its highest amount and the others.
pub struct Ceiling {
    pub amount: Decimal,
    pub property: Property,
    comparison: Comparison,
    others: BTreeSet<String>,
    written: Vec<RuleTest>,
}

impl Ceiling {
    /// Returns `None` unless the tests have exactly one upper bound.
    pub fn of(tests: &[RuleTest]) -> Option<Self> {
        let (bounds, others): (Vec<&Test>, Vec<&Test>) =
            tests.iter().flat_map(RuleTest::lowered).partition(|test| is_upper_bound(test));
        let [Test::Compare(property, comparison, amount)] = bounds.as_slice() else { return None };

        Some(Self {
            amount: *amount,
            property: property.clone(),
            comparison: *comparison,
            others: others.iter().map(ToString::to_string).collect(),
            written: tests.to_vec(),
        })
    }

    /// Whether the tests differ at most in their highest amount.
    pub fn is_variant_of(&self, other: &Self) -> bool {
        self.property == other.property
            && self.comparison == other.comparison
            && self.others == other.others
    }

    /// The same tests with another highest amount.
    pub fn tests_up_to(&self, amount: Decimal) -> Result<Vec<RuleTest>, String> {
        let property = &self.property;
        let mut tests = Vec::new();
        for test in &self.written {
            tests.push(match test.lowered() {
                [Test::Compare(_, _, low), _] if *low > amount => {
                    return Err(format!("the amount must be at least {low}"));
                }
                [Test::Compare(_, _, low), _] => {
                    format!("{property} in {low}..{amount}").parse()?
                }
                [bound] if is_upper_bound(bound) => {
                    format!("{property} {} {amount}", self.comparison.as_str()).parse()?
                }
                _other => test.clone(),
            });
        }
        Ok(tests)
    }
}

fn is_upper_bound(test: &Test) -> bool {
    matches!(test, Test::Compare(_, Comparison::AtMost | Comparison::Below, _))
}

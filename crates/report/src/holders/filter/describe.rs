//! Applies the tests that a request for a list filter settles, and describes the others. A test
//! that is neither settled nor described removes its whole clause.

use bailiwick_model::condition::{
    Clause, Comparison, Facts, Operand, Property, PropertyType, Source, Test, Value,
};
use serde::Serialize;

/// A test on an instance. It fails if the instance lacks a property that it reads.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct FilterTest {
    /// The name of a resource property. `None` tests whether the subject is the creator.
    pub property: Option<String>,
    /// `number`, `text`, `boolean`, `address` or `person`.
    #[serde(rename = "type")]
    pub kind: String,
    /// `<`, `<=`, `>`, `>=`, `!=` or `in`.
    pub operator: String,
    pub values: Vec<String>,
    /// Replaces the values: `subject`, or another property such as `resource.paid`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operand: Option<String>,
    /// Whether the test must fail.
    #[serde(rename = "negated")]
    pub is_negated: bool,
}

/// The tests of a clause that depend on the instance.
#[derive(Default)]
pub(super) struct Residual<'a> {
    /// The filter applies these to each store.
    pub store_tests: Vec<&'a Test>,
    /// The caller applies these.
    pub instance_tests: Vec<FilterTest>,
}

impl<'a> Residual<'a> {
    /// `None` if no instance can meet the clause.
    pub fn of(clause: &'a Clause, facts: &impl Facts) -> Option<Self> {
        let required = clause.tests.iter().map(|test| (test, false));
        let negated = clause.unless.iter().map(|test| (test, true));

        let mut residual = Self::default();
        for (test, is_negated) in required.chain(negated) {
            if matches!(test, Test::Time(_) | Test::StoreOpen | Test::Outside(_)) && !is_negated {
                residual.store_tests.push(test);
            } else if !is_settled(test, facts) {
                residual.instance_tests.push(FilterTest { is_negated, ..describe(test, facts)? });
            } else if test.holds(facts) == is_negated {
                return None;
            }
        }
        Some(residual)
    }
}

fn is_settled(test: &Test, facts: &impl Facts) -> bool {
    test.property().is_some()
        && !test.typed_properties().any(|(property, _)| varies(property, facts))
}

/// Whether each instance has its own value of a property.
fn varies(property: &Property, facts: &impl Facts) -> bool {
    property.of == Source::Resource && facts.property(property).is_none()
}

fn describe(test: &Test, facts: &impl Facts) -> Option<FilterTest> {
    let equality = |is_equal: bool| if is_equal { "in" } else { "!=" };
    let (operator, values, operand) = match test {
        Test::Compare(_, comparison, bound) => (comparison.as_str(), vec![bound.to_string()], None),
        Test::OneOf(_, operands) => ("in", operands.iter().map(plain).collect(), None),
        Test::NotEqual(_, value) => ("!=", vec![value.to_plain()], None),
        Test::Creator { is_subject } => (equality(*is_subject), Vec::new(), None),
        Test::Subject { is_subject, .. } => {
            (equality(*is_subject), Vec::new(), Some("subject".to_owned()))
        }
        Test::Pair(left, comparison, right) if !varies(right, facts) => {
            return describe_bound(left, *comparison, facts.property(right)?);
        }
        Test::Pair(left, comparison, right) if !varies(left, facts) => {
            return describe_bound(right, comparison.mirrored(), facts.property(left)?);
        }
        Test::Pair(_, comparison, right) => {
            (comparison.as_str(), Vec::new(), Some(right.to_string()))
        }
        Test::Time(_) | Test::StoreOpen | Test::Outside(_) => return None,
    };

    Some(FilterTest {
        property: test.property().map(|property| property.name.to_string()),
        kind: test.kind().unwrap_or(PropertyType::Text).to_string(),
        operator: operator.to_owned(),
        values,
        operand,
        is_negated: false,
    })
}

/// Describes a pair of which the request gives one side.
fn describe_bound(
    property: &Property,
    comparison: Comparison,
    bound: &Value,
) -> Option<FilterTest> {
    PropertyType::Number.admits(bound).then(|| FilterTest {
        property: Some(property.name.to_string()),
        kind: PropertyType::Number.to_string(),
        operator: comparison.as_str().to_owned(),
        values: vec![bound.to_plain()],
        operand: None,
        is_negated: false,
    })
}

fn plain(operand: &Operand) -> String {
    match operand {
        Operand::Value(value) => value.to_plain(),
        Operand::Network(network) => network.to_string(),
    }
}

//! Clauses: the sets of requests that rows and rules admit, and their exact comparison.
//!
//! Each test reads one fact, and its constants divide that fact's values into a few classes that no
//! test can tell apart. One sample of each class therefore stands for all requests.
//!
//! Facts count as independent. Where they are not, such as the time and whether the store is open,
//! the comparison also tries impossible requests, and so errs only towards "not covered".

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use core::net::IpAddr;
use ipnet::IpNet;

use super::{Comparison, Decimal, Facts, MinuteOfWeek, Operand, Property, Test, Value};
use crate::place::Place;

/// The work after which a comparison gives up. No table with conditions reaches it within its
/// limits, unless its rows also have own scopes. The rules of an action can reach it.
const CASES_MAX: usize = 1_024;
const DIMENSIONS_MAX: usize = 64;

/// The requests that meet some tests and fail others.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Clause {
    pub tests: Vec<Test>,
    /// The tests of earlier rows, in a table whose first matching row applies.
    pub unless: Vec<Test>,
    /// Whether the subject must be the instance's creator or assignee.
    pub is_own: bool,
}

/// The fact that a test reads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Dimension<'a> {
    Property(&'a Property),
    Creator,
    Time,
    Person(&'a Property),
    /// The order of two numbers.
    Pair(&'a Property, &'a Property),
    StoreOpen,
    Store,
}

/// A value of one dimension. The default is a missing one.
#[derive(Default, PartialEq)]
struct Sample {
    value: Option<Value>,
    /// The answer to a question about a person, or about whether the store is open.
    answer: Option<bool>,
    is_assignee: bool,
    time: Option<MinuteOfWeek>,
    order: Option<Ordering>,
    /// The only places in which the store does not lie.
    outside: Option<Vec<Place>>,
}

impl Clause {
    /// Applies the tests for which `result` has an answer. Returns the others, or `None` if the
    /// clause does not hold.
    pub fn narrow(&self, result: impl Fn(&Test) -> Option<bool>) -> Option<Self> {
        let open = |tests: &[Test], wanted: bool| {
            let is_met = tests.iter().all(|test| result(test).is_none_or(|it| it == wanted));
            is_met.then(|| tests.iter().filter(|test| result(test).is_none()).cloned().collect())
        };
        Some(Self { tests: open(&self.tests, true)?, unless: open(&self.unless, false)?, ..*self })
    }

    pub fn reads_creator(&self) -> bool {
        self.dimensions().any(|dimension| dimension == Dimension::Creator)
    }

    pub fn is_satisfiable(&self) -> bool {
        !self.is_covered_by(&[])
    }

    /// Whether every request of this clause also meets one of the others. The answer is `false` if
    /// it would take too long to find.
    pub fn is_covered_by(&self, others: &[&Self]) -> bool {
        self.coverage(others) == Some(true)
    }

    /// Like [`Self::is_covered_by`], but `None` if the comparison gives up.
    pub fn coverage(&self, others: &[&Self]) -> Option<bool> {
        if others.contains(&self) {
            return Some(true);
        }

        let all = others.iter().copied().chain([self]);
        let dimensions: BTreeSet<Dimension<'_>> = all.flat_map(Self::dimensions).collect();
        if dimensions.len() > DIMENSIONS_MAX {
            return None;
        }

        // Each case is the others that some request of this clause meets in the dimensions so far.
        let mut cases = vec![BTreeSet::from_iter(0..others.len())];
        for dimension in dimensions {
            // A clause that no case has left cannot matter in any further dimension.
            let mut remaining = Vec::from_iter(others.iter().copied().enumerate());
            remaining.retain(|(position, _)| cases.iter().any(|case| case.contains(position)));

            let classes = self.classes(dimension, &remaining);
            cases = minimal(cases.iter().flat_map(|case| classes.iter().map(move |it| case & it)));
            if cases.len() > CASES_MAX {
                return None;
            }
        }
        Some(cases.iter().all(|case| !case.is_empty()))
    }

    /// Whether one other clause covers this satisfiable one. It stops at the first difference, and
    /// so is much quicker than [`Self::is_covered_by`].
    pub fn implies(&self, other: &Self) -> bool {
        other.dimensions().all(|dimension| {
            self.classes(dimension, &[(0, other)]).iter().all(|met| !met.is_empty())
        })
    }

    /// Whether the clause neither implies an earlier test, nor has it with other values.
    pub fn drops(&self, test: &Test) -> bool {
        let is_upper = |it: &Comparison| matches!(it, Comparison::Below | Comparison::AtMost);
        let is_adjusted = |other: &Test| match (test, other) {
            (Test::Compare(one, old, _), Test::Compare(same, new, _)) => {
                one == same && is_upper(old) == is_upper(new)
            }
            (Test::OneOf(one, _), Test::OneOf(same, _)) => one == same,
            (Test::Time(_), Test::Time(_)) => true,
            _other => false,
        };

        !self.tests.iter().any(is_adjusted)
            && !self.implies(&Self { tests: vec![test.clone()], ..Self::default() })
    }

    /// For each value that this clause admits in a dimension, the positions of the others that also
    /// admit it.
    fn classes(
        &self,
        dimension: Dimension<'_>,
        others: &[(usize, &Self)],
    ) -> BTreeSet<BTreeSet<usize>> {
        let mut admitted = Vec::new();
        for sample in samples(self.dividing_tests(dimension, others).into_iter(), dimension) {
            if self.admits(dimension, &sample) && !admitted.contains(&sample) {
                admitted.push(sample);
            }
        }

        let mut classes = BTreeSet::new();
        for sample in &admitted {
            let met = others.iter().filter(|(_, other)| other.admits(dimension, sample));
            classes.insert(BTreeSet::from_iter(met.map(|(position, _)| *position)));
        }
        classes
    }

    /// The tests whose constants divide the values that this clause admits in a dimension.
    fn dividing_tests<'a>(
        &'a self,
        dimension: Dimension<'_>,
        others: &[(usize, &'a Self)],
    ) -> Vec<&'a Test> {
        // If the clause lists its values, nothing divides them any further.
        let mut own = self.tests.iter().filter(|test| reads(test, dimension));
        if let Some(list) = own.find(|test| lists_texts(test)) {
            return vec![list];
        }

        let mut tests = Vec::new();
        for clause in others.iter().map(|(_, other)| *other).chain([self]) {
            for test in clause.tests.iter().chain(&clause.unless) {
                if reads(test, dimension) && !tests.contains(&test) {
                    tests.push(test);
                }
            }
        }
        tests
    }

    fn dimensions(&self) -> impl Iterator<Item = Dimension<'_>> {
        let tested = self.tests.iter().chain(&self.unless).flat_map(dimensions_of);
        tested.chain(self.is_own.then_some(Dimension::Creator))
    }

    fn admits(&self, dimension: Dimension<'_>, sample: &Sample) -> bool {
        let is_relevant = |test: &&Test| reads(test, dimension);
        let is_own = sample.answer == Some(true) || sample.is_assignee;
        self.tests.iter().filter(is_relevant).all(|test| sample.meets(test))
            && !self.unless.iter().filter(is_relevant).any(|test| sample.meets(test))
            && (is_own || !self.is_own || dimension != Dimension::Creator)
    }
}

/// Drops each set that includes another: it cannot become empty unless the other does.
fn minimal(all: impl Iterator<Item = BTreeSet<usize>>) -> Vec<BTreeSet<usize>> {
    let mut all = Vec::from_iter(BTreeSet::from_iter(all));
    all.sort_by_key(BTreeSet::len);
    let mut kept: Vec<BTreeSet<usize>> = Vec::new();
    for set in all {
        if kept.len() <= CASES_MAX && !kept.iter().any(|smaller| smaller.is_subset(&set)) {
            kept.push(set);
        }
    }
    kept
}

/// Whether a test holds only for the texts that it lists.
fn lists_texts(test: &Test) -> bool {
    let Test::OneOf(_, operands) = test else { return false };
    operands.iter().all(|operand| matches!(operand, Operand::Value(Value::Text(_))))
}

fn reads(test: &Test, dimension: Dimension<'_>) -> bool {
    dimensions_of(test).any(|own| own == dimension)
}

/// A pair reads two dimensions, because it also requires its left property to be a number.
fn dimensions_of(test: &Test) -> impl Iterator<Item = Dimension<'_>> {
    let (first, second) = match test {
        Test::Compare(property, ..) | Test::OneOf(property, _) | Test::NotEqual(property, _) => {
            (Dimension::Property(property), None)
        }
        Test::Pair(left, _, right) => {
            (Dimension::Property(left), Some(Dimension::Pair(left, right)))
        }
        Test::Creator { .. } => (Dimension::Creator, None),
        Test::Time(_) => (Dimension::Time, None),
        Test::Subject { property, .. } => (Dimension::Person(property), None),
        Test::StoreOpen => (Dimension::StoreOpen, None),
        Test::Outside(_) => (Dimension::Store, None),
    };
    std::iter::once(first).chain(second)
}

fn samples<'a>(tests: impl Iterator<Item = &'a Test>, dimension: Dimension<'_>) -> Vec<Sample> {
    let mut samples = vec![Sample::default()];
    match dimension {
        Dimension::Creator | Dimension::Person(_) | Dimension::StoreOpen => {
            for answer in [None, Some(false), Some(true)] {
                let sample = |is_assignee| Sample { answer, is_assignee, ..Sample::default() };
                samples.extend([false, true].map(sample));
            }
        }
        Dimension::Pair(..) => {
            let sample = |order| Sample { order: Some(order), ..Sample::default() };
            samples.extend([Ordering::Less, Ordering::Equal, Ordering::Greater].map(sample));
        }
        Dimension::Property(_) | Dimension::Time | Dimension::Store => {
            samples.extend(tests.flat_map(samples_at_constants));
        }
    }
    samples
}

fn samples_at_constants(test: &Test) -> Vec<Sample> {
    let values = match test {
        Test::Compare(_, _, bound) => bound.with_neighbours().map(Value::Number).into(),
        Test::OneOf(_, operands) => operands.iter().flat_map(around).collect(),
        Test::NotEqual(_, value) => around(&Operand::Value(value.clone())),
        Test::Pair(..) => vec![Value::Number(0_i64.into())],
        Test::Time(window) => {
            let sample = |time| Sample { time: Some(time), ..Sample::default() };
            return window.boundaries().map(sample).collect();
        }
        // A clause has at most one such test. Of the stores that meet it, this one meets the fewest
        // other tests.
        Test::Outside(places) => {
            return vec![Sample { outside: Some(places.clone()), ..Sample::default() }];
        }
        Test::Creator { .. } | Test::Subject { .. } | Test::StoreOpen => Vec::new(),
    };
    values.into_iter().map(|value| Sample { value: Some(value), ..Sample::default() }).collect()
}

/// Values that meet an operand, and the nearest that do not.
fn around(operand: &Operand) -> Vec<Value> {
    match operand {
        Operand::Value(Value::Boolean(_)) => [false, true].map(Value::Boolean).into(),
        Operand::Value(Value::Number(number)) => {
            let neighbours = number.to_decimal().into_iter().flat_map(Decimal::with_neighbours);
            neighbours.map(Value::Number).collect()
        }
        // No operand has a control character.
        Operand::Value(text) => vec![text.clone(), Value::Text("\0".into())],
        Operand::Network(network) => {
            let (first, next): (IpAddr, IpAddr) = match network {
                IpNet::V4(it) => {
                    let next = it.broadcast().to_bits().wrapping_add(1);
                    (it.network().into(), next.to_be_bytes().into())
                }
                IpNet::V6(it) => {
                    let next = it.broadcast().to_bits().wrapping_add(1);
                    (it.network().into(), next.to_be_bytes().into())
                }
            };
            [first, next].map(|address| Value::Text(address.to_string().into())).into()
        }
    }
}

impl Sample {
    /// Whether the sample meets what a test requires in the sample's dimension.
    fn meets(&self, test: &Test) -> bool {
        match (test, self.order) {
            (Test::Pair(_, comparison, _), Some(order)) => comparison.holds(order),
            (Test::Pair(..), None) => matches!(self.value, Some(Value::Number(_))),
            _other => test.holds(self),
        }
    }
}

impl Facts for Sample {
    fn property(&self, _: &Property) -> Option<&Value> {
        self.value.as_ref()
    }

    fn is_creator(&self) -> Option<bool> {
        self.answer
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        self.time
    }

    fn is_subject(&self, _: &Property) -> Option<bool> {
        self.answer
    }

    fn is_store_open(&self) -> Option<bool> {
        self.answer
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        let outside = self.outside.as_ref()?;
        Some(places.iter().all(|place| outside.contains(place)))
    }
}

/// The tests, joined with `and`. Whether the clause is limited to own instances is left out.
impl fmt::Display for Clause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unless = self.unless.iter().map(|test| format!("not {test}"));
        let all: Vec<String> = self.tests.iter().map(Test::to_string).chain(unless).collect();
        f.write_str(&all.join(" and "))
    }
}

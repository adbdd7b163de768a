//! Ranks the alternatives of an action for one request.

use std::cmp::{Ordering, Reverse};

use bailiwick_model::alternatives::Origin;
use bailiwick_model::request::{Ask, Decision, Reason, Subject, Verdict};

use super::facts::SubjectFacts;
use crate::evaluate::nearness;

/// What an alternative asks for, and the decision on that, which ignores the alternative's tests.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub origin: Origin<'a>,
    pub ask: Ask<'a>,
    pub decision: Decision,
}

/// How far a request is from meeting an alternative. The fields are compared in order, so the
/// alternative for the request's currency and store is nearer than any other, however far its limit
/// is exceeded.
#[derive(PartialEq, Eq, PartialOrd, Ord, Default)]
struct Gap {
    failed_selectors: usize,
    is_excepted: bool,
    met_selectors: Reverse<usize>,
    /// Decides between the alternatives for several currencies if the request names none of them.
    excludes_store_currency: bool,
    failed_tests: usize,
    /// The largest distance of a number from its bound.
    distance: u128,
}

/// Prefers an alternative that the subject holds, then one that it holds elsewhere, then one whose
/// tests hold or come nearest. Tests are evaluated only to tell candidates apart.
pub(super) fn best<'a>(
    candidates: impl Iterator<Item = Candidate<'a>>,
    subject: Subject<'_>,
    facts: &SubjectFacts<'_>,
) -> Option<Candidate<'a>> {
    candidates.min_by(|left, right| {
        (left.decision.verdict().cmp(&right.decision.verdict()))
            .then_with(|| left.is_foreign().cmp(&right.is_foreign()))
            .then_with(|| compare_tests(left.origin, right.origin, facts))
            .then_with(|| left.rank(subject).cmp(&right.rank(subject)))
    })
}

fn compare_tests(left: Origin<'_>, right: Origin<'_>, facts: &SubjectFacts<'_>) -> Ordering {
    match (facts.meets(left), facts.meets(right)) {
        (false, false) => Gap::new(left, facts).cmp(&Gap::new(right, facts)),
        (is_left_met, is_right_met) => is_right_met.cmp(&is_left_met),
    }
}

impl<'a> Candidate<'a> {
    /// Whether the subject holds the alternative, regardless of its tests.
    pub fn is_held(&self) -> bool {
        self.decision.verdict() == Verdict::Permit
    }

    /// Whether the subject holds the alternative at no place. It is then meant for other people,
    /// and explains a denial less than one of the subject's own, even if its tests hold.
    fn is_foreign(&self) -> bool {
        self.decision.reason == Reason::ScopeMissing
    }

    /// The best candidate has the lowest rank. A rule wins a tie, if the subject can hold rules.
    fn rank(&self, subject: Subject<'_>) -> impl Ord + use<'a> {
        let Decision { reason, obligations, .. } = self.decision;
        let rule = self.origin.rule().map(|rule| &rule.id);
        let wins_tie = rule.is_some() && matches!(subject, Subject::User(_));

        (obligations, Reverse(nearness(reason)), reason, !wins_tie, rule)
    }
}

impl Gap {
    fn new(origin: Origin<'_>, facts: &SubjectFacts<'_>) -> Self {
        let mut gap = Self { is_excepted: facts.is_excepted(origin), ..Self::default() };
        for test in origin.tests() {
            let selectors = usize::from(test.is_selector());
            if test.holds(facts) {
                gap.met_selectors.0 += selectors;
            } else {
                gap.failed_selectors += selectors;
                gap.excludes_store_currency |=
                    facts.currency().is_some_and(|it| test.excludes_currency(it));
                gap.failed_tests += 1;
                gap.distance = gap.distance.max(test.distance(facts));
            }
        }
        gap
    }
}

//! The grammar of a rule's tests. It adds ranges, `store is open`, and comparisons with the subject
//! or with another number to the tests of action tables.
//!
//! A stored table reads `resource.soldBy != subject` as a comparison with text, so the two grammars
//! cannot be one. A rule stores the text "subject" with its quotes.

use std::fmt;
use std::str::FromStr;

use super::parse::{COMPARISONS, as_text, parse_test, split_at_operator, split_tests};
use super::{Clause, Comparison, Decimal, Property, Test, Written, is_misleading};
use crate::name::abbreviate;

const TEST_FORMS: &str = "expected a test such as `resource.amount in 0..50`, \
    `resource.currency = GBP`, `resource.amount <= resource.paid`, `context.cashier != subject`, \
    `creator != subject` or `store is open`";
const RANGE_FORM: &str = "expected a range of two decimal numbers, such as `0..49.99`; for a \
    single bound, use <= or >=";

/// One test of a rule, as it was written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RuleTest {
    /// The two bounds of a range, or else one test.
    lowered: Vec<Test>,
}

/// A written test of a rule.
pub type WrittenRuleTest = Written<RuleTest>;

impl RuleTest {
    /// Parses any test that a rule can have stored.
    pub fn parse_stored(text: &str) -> Result<Self, String> {
        let lowered = lower(text.trim()).map_err(|problem| invalid(text, &problem))?;
        Ok(Self { lowered })
    }

    /// The released form, which has no quotes around other tools' words for the subject, and
    /// never says `overnight`.
    pub fn stored_text(&self) -> String {
        match self.lowered() {
            [test] if test.foreign_word_for_subject().is_some() => test.stored_text(),
            [time @ Test::Time(_)] => time.stored_text(),
            _other => self.to_string(),
        }
    }

    /// The tests that must all hold.
    pub fn lowered(&self) -> &[Test] {
        &self.lowered
    }

    /// A rule's tests as an export writes them, so that they are also acceptable as new ones.
    pub fn exported(tests: &[Self]) -> Vec<Self> {
        let limits = Test::lowest_limits(tests.iter().flat_map(Self::lowered));
        let limits = limits.into_iter().map(|test| Self { lowered: vec![test] });
        tests.iter().cloned().chain(limits).collect()
    }

    /// The old tests that a new list [drops](Clause::drops).
    pub fn dropped<'a>(old: &'a [Self], new: &[Self]) -> Vec<&'a Self> {
        let tests = new.iter().flat_map(Self::lowered).cloned().collect();
        let kept = Clause { tests, ..Clause::default() };
        old.iter().filter(|old| old.lowered().iter().any(|test| kept.drops(test))).collect()
    }
}

impl FromStr for WrittenRuleTest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let test = RuleTest::parse_stored(text)?;

        let word = test.lowered().iter().find_map(Test::foreign_word_for_subject);
        let bare_word = word.filter(|_| !text.contains('"'));
        let problem = bare_word.map(|word| invalid(text, &compared_as_text(word)));
        let problem =
            problem.or_else(|| test.lowered().iter().find_map(|it| it.check_times(text).err()));
        Ok(Self { test, problem })
    }
}

/// Parses a new test.
impl FromStr for RuleTest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.parse::<WrittenRuleTest>()?.into_new()
    }
}

impl fmt::Display for RuleTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.lowered() {
            [Test::Compare(property, _, low), Test::Compare(_, _, high)] => {
                write!(f, "{property} in {low}..{high}")
            }
            single => single.iter().try_for_each(|test| write!(f, "{test}")),
        }
    }
}

as_text!(
    RuleTest,
    "a test such as `resource.amount in 0..50`",
    stored_text,
    RuleTest::parse_stored
);
as_text!(WrittenRuleTest, "a test such as `resource.amount in 0..50`", to_string, str::parse);

fn invalid(text: &str, problem: &str) -> String {
    format!("invalid test `{}`: {problem}", abbreviate(text))
}

fn lower(text: &str) -> Result<Vec<Test>, String> {
    if split_tests(text).len() > 1 {
        return Err("give each test separately, without `and`".to_owned());
    }

    let (left, rest) = split_at_operator(text).ok_or(TEST_FORMS)?;
    let test = match left {
        "store" if rest.split_whitespace().eq(["is", "open"]) => Test::StoreOpen,
        "store" => {
            return Err("expected `store is open`; to choose stores, give the rule places or \
                        exceptions"
                .to_owned());
        }
        "subject" => {
            return Err("write `subject` last, as in `context.cashier != subject`".to_owned());
        }
        "time" | "creator" => parse_table_test(text)?,
        property => return lower_property_test(property.parse()?, rest, text),
    };
    Ok(vec![test])
}

/// `rest` is the part of the text from its operator on.
fn lower_property_test(property: Property, rest: &str, text: &str) -> Result<Vec<Test>, String> {
    let mut operators = COMPARISONS.map(Comparison::as_str).into_iter().chain(["=", "!=", "in "]);
    let (operator, operand) = operators
        .find_map(|operator| Some((operator, rest.strip_prefix(operator)?.trim_start())))
        .ok_or(TEST_FORMS)?;

    if operand.contains("..") && !operand.contains('"') {
        return parse_range(property, operator, operand);
    }
    let test = match (operator, operand, operand.parse::<Property>()) {
        ("=" | "!=", "subject", _) => Test::Subject { property, is_subject: operator == "=" },
        (_, _, Ok(right)) => parse_pair(property, operator, right)?,
        (_, _, Err(_)) => parse_table_test(text)?,
    };
    Ok(vec![test])
}

fn parse_range(property: Property, operator: &str, range: &str) -> Result<Vec<Test>, String> {
    let (low, high) = range.split_once("..").ok_or(RANGE_FORM)?;
    let low: Decimal = low.trim().parse().map_err(|()| RANGE_FORM)?;
    let high: Decimal = high.trim().parse().map_err(|()| RANGE_FORM)?;

    if operator != "in " {
        return Err(format!("a range needs `in`: write `{property} in {low}..{high}`"));
    }
    if low > high {
        return Err(format!("the range is empty: write `{high}..{low}`"));
    }
    Ok(vec![
        Test::Compare(property.clone(), Comparison::AtLeast, low),
        Test::Compare(property, Comparison::AtMost, high),
    ])
}

fn parse_pair(left: Property, operator: &str, right: Property) -> Result<Test, String> {
    let comparison = COMPARISONS.into_iter().find(|it| it.as_str() == operator).ok_or(
        "two properties can be compared only as numbers, with <, <=, > or >=; for equal numbers, \
         require both <= and >=",
    )?;
    if left == right {
        return Err("it compares a property with itself: name two different ones".to_owned());
    }
    Ok(Test::Pair(left, comparison, right))
}

fn parse_table_test(text: &str) -> Result<Test, String> {
    let mut bare_words = Vec::new();
    let test = parse_test(text, &mut bare_words)?;

    match bare_words.into_iter().find(|word| is_misleading(word)) {
        None => Ok(test),
        Some(word) => Err(compared_as_text(word)),
    }
}

fn compared_as_text(word: &str) -> String {
    format!(
        "`{word}` would be compared as text. For a person, write `PROPERTY = subject` or \
         `PROPERTY != subject`. For the text, write \"{word}\" in double quotes"
    )
}

//! Words the tests of a rule, or of a row of an action table, as a person would say them.

use std::fmt;

use itertools::Itertools;

use crate::condition::{
    Comparison, Decimal, Operand, Property, RuleTest, Source, Test, Value, split_tests,
};

/// Some tests in words. It displays in full, because an omitted test would overstate a right.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Limit {
    /// The bounds of numbers, such as `up to 50 GBP`. Empty if there are none.
    pub amount: String,
    /// The other tests, such as `not their own`.
    pub also: Vec<String>,
}

impl Limit {
    pub fn of_tests<'a>(tests: impl IntoIterator<Item = &'a Test>) -> Self {
        let (bounds, mut others): (Vec<&Test>, Vec<&Test>) =
            tests.into_iter().partition(|test| matches!(test, Test::Compare(..)));

        let mut amounts = Vec::new();
        for property in bounds.iter().filter_map(|test| test.property()).sorted().dedup() {
            let range = describe_range(property, &bounds);
            if !is_named(property, "amount") {
                amounts.push(format!("{} {range}", property.name));
            } else if let Some(currency) = take_currency(&mut others) {
                amounts.push(format!("{range} {currency}"));
            } else {
                amounts.push(range);
            }
        }
        Self { amount: amounts.join(", "), also: others.into_iter().map(describe_test).collect() }
    }

    /// Words tests that are joined with `and`. A part that is not a test stays as it is.
    pub fn of_conditions(conditions: &str) -> Self {
        let mut tests = Vec::new();
        let mut unknown = Vec::new();
        for text in split_tests(conditions) {
            match text.parse::<RuleTest>() {
                Ok(test) => tests.extend_from_slice(test.lowered()),
                Err(_) => unknown.push(text.to_owned()),
            }
        }

        let mut limit = Self::of_tests(&tests);
        limit.also.extend(unknown);
        limit
    }

    /// What a cell shows: the amount, or else the first other test.
    pub fn headline(&self) -> &str {
        self.phrases().next().unwrap_or("no limit")
    }

    /// The tests that the headline omits.
    pub fn rest(&self) -> impl Iterator<Item = &str> {
        self.phrases().skip(1)
    }

    fn phrases(&self) -> impl Iterator<Item = &str> {
        let all = std::iter::once(&self.amount).chain(&self.also);
        all.map(String::as_str).filter(|phrase| !phrase.is_empty())
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.headline())?;
        self.rest().try_for_each(|phrase| write!(f, ", {phrase}"))
    }
}

fn is_named(property: &Property, name: &str) -> bool {
    property.of == Source::Resource && *property.name == *name
}

/// Only a range from zero reads `up to`, so that losing its lower bound changes the words.
fn describe_range(property: &Property, tests: &[&Test]) -> String {
    let mut bounds: Vec<(Comparison, Decimal)> = Vec::new();
    for test in tests {
        if let Test::Compare(own, comparison, bound) = test
            && own == property
        {
            bounds.push((*comparison, *bound));
        }
    }
    bounds.sort_by_key(|(_, bound)| *bound);

    if let [(Comparison::AtLeast, low), (Comparison::AtMost, high)] = bounds.as_slice() {
        let low = low.to_string();
        return if low == "0" { format!("up to {high}") } else { format!("{low} to {high}") };
    }
    bounds.iter().map(|(order, bound)| format!("{} {bound}", describe_order(*order))).join(" and ")
}

/// Removes the test of the currency, and returns the currencies that it accepts.
fn take_currency(tests: &mut Vec<&Test>) -> Option<String> {
    let (at, currencies) = tests.iter().enumerate().find_map(|(at, test)| match test {
        Test::OneOf(property, values) if is_named(property, "currency") => {
            Some((at, values.iter().join(" or ")))
        }
        _other => None,
    })?;
    tests.remove(at);
    Some(currencies)
}

fn describe_test(test: &Test) -> String {
    match test {
        Test::Compare(property, order, bound) => {
            format!("{} {} {bound}", property.name, describe_order(*order))
        }
        Test::Pair(left, order, right) => {
            format!("{} {} {}", left.name, describe_order(*order), right.name)
        }
        Test::OneOf(property, operands) => describe_choice(property, operands),
        Test::NotEqual(property, value) => format!("{} not {}", property.name, quoted(value)),
        Test::Creator { is_subject: true } => "only their own".to_owned(),
        Test::Creator { is_subject: false } => "not their own".to_owned(),
        Test::Subject { property, is_subject: true } => format!("only as {}", property.name),
        Test::Subject { property, is_subject: false } => format!("not as {}", property.name),
        Test::Time(window) => window.to_string(),
        Test::StoreOpen => "while the store is open".to_owned(),
        Test::Outside(places) if places.is_empty() => "at a store".to_owned(),
        Test::Outside(places) => format!("not at {}", places.iter().join(" or ")),
    }
}

fn describe_choice(Property { of, name }: &Property, operands: &[Operand]) -> String {
    let is_mfa = *of == Source::Context && &**name == "mfa";
    match operands {
        [Operand::Value(Value::Boolean(true))] if is_mfa => "with MFA".to_owned(),
        [Operand::Value(Value::Boolean(true))] => format!("if {name}"),
        [Operand::Value(Value::Boolean(false))] => format!("if not {name}"),
        _other => format!("{name} {}", operands.iter().map(describe_operand).join(" or ")),
    }
}

fn describe_operand(operand: &Operand) -> String {
    match operand {
        Operand::Value(value) => quoted(value),
        Operand::Network(network) => network.to_string(),
    }
}

/// Without quotes, a text such as `principal` would read like a person.
fn quoted(value: &Value) -> String {
    match value {
        Value::Text(text) => serde_json::Value::from(&**text).to_string(),
        other => other.to_string(),
    }
}

fn describe_order(comparison: Comparison) -> &'static str {
    match comparison {
        Comparison::Below => "under",
        Comparison::AtMost => "at most",
        Comparison::Above => "over",
        Comparison::AtLeast => "at least",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_test_is_worded_and_the_amount_comes_first() {
        for (conditions, words) in [
            ("", "no limit"),
            ("resource.amount <= 50 and resource.amount >= 0", "up to 50"),
            ("resource.amount <= 50", "at most 50"),
            (
                "resource.items in 2..5 and resource.currency = GBP",
                "items 2 to 5, currency \"GBP\"",
            ),
            ("context.mfa = true and context.cashier != subject", "with MFA, not as cashier"),
            ("not resource.status = archived", "not resource.status = archived"),
            (
                "creator != subject and resource.currency = GBP and resource.amount in 0..50",
                "up to 50 GBP, not their own",
            ),
        ] {
            assert_eq!(Limit::of_conditions(conditions).to_string(), words);
        }
    }
}

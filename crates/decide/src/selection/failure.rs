//! Says why a request does not meet a rule or a row that its subject holds.

use std::fmt;

use bailiwick_model::action_resource::failure_fragment;
use bailiwick_model::alternatives::Origin;
use bailiwick_model::condition::{Facts, PropertyType, Test, Value};
use bailiwick_model::moment::moment;
use bailiwick_model::name::abbreviate;
use bailiwick_model::state::OrgState;
use itertools::Itertools;

use super::facts::SubjectFacts;

const NO_TIME_ZONE: &str = "the request names no store that has a time zone";

/// The test that has caused a denial. It displays as a sentence that includes the request's values.
pub(super) struct Failure<'a> {
    org: &'a OrgState,
    origin: Origin<'a>,
    test: Test,
    facts: SubjectFacts<'a>,
}

impl<'a> Failure<'a> {
    /// An exception or a selector comes first, because the other tests are then not meant for the
    /// request. Only the exception that applies is named, since the caller may not see the others.
    pub fn find(org: &'a OrgState, origin: Origin<'a>, facts: SubjectFacts<'a>) -> Option<Self> {
        let test = if facts.is_excepted(origin) {
            let mut places = origin.exceptions().chunks(1);
            let applying = places.find(|place| facts.is_outside(place) == Some(false));
            Test::Outside(applying.unwrap_or_default().to_vec())
        } else if let Some(selector) = facts.unmet_selector(origin) {
            selector
        } else {
            let selectors = origin.tests().filter(|test| test.is_selector());
            selectors.chain(origin.tests()).find(|test| !test.holds(&facts))?.clone()
        };
        Some(Self { org, origin, test, facts })
    }

    /// The rule and the test for logs, without the request's values.
    pub fn fragment(&self) -> String {
        let rule = self.origin.rule().map(|rule| self.org.written_id(&rule.id));
        failure_fragment(rule, &self.origin.as_written(&self.test))
    }

    /// What the test requires, and for the amount of a local limit, where and until when.
    fn describe_requirement(&self) -> String {
        let Some(rule) = self.origin.rule() else { return self.test.to_string() };
        let written = format!("`{}`", self.origin.as_written(&self.test));
        let has_lower_limits =
            || self.org.local_limits(&rule.id).is_some_and(|it| !it.exceptions.is_empty());

        match (&self.test, self.org.derivation(rule).and_then(|it| it.limit)) {
            (Test::Outside(places), _) if places.is_empty() && has_lower_limits() => {
                "a store, because some have lower limits".to_owned()
            }
            (Test::Outside(_), _) => "a store outside its exceptions".to_owned(),
            (Test::Compare(_, _, amount), Some(limit)) if *amount == limit.amount => {
                let until = limit.bounds.not_after.map(|end| format!(" until {}", moment(end)));
                format!("{written} at {}{}", limit.place, until.unwrap_or_default())
            }
            _other => written,
        }
    }

    /// What the request has instead of what the test requires.
    fn describe_request(&self) -> String {
        let facts = &self.facts;
        match &self.test {
            Test::Compare(..) | Test::OneOf(..) | Test::NotEqual(..) | Test::Pair(..) => {
                let mut values = self.test.typed_properties().map(|(property, expected)| {
                    format!("{property} is {}", describe_value(facts.property(property), expected))
                });
                values.join(" and ")
            }
            Test::Creator { .. } => match facts.is_creator() {
                Some(true) => "the subject is the creator".to_owned(),
                Some(false) => "the subject is not the creator".to_owned(),
                None => "the request does not identify the creator".to_owned(),
            },
            Test::Subject { property, .. } => match facts.is_subject(property) {
                Some(true) => format!("{property} is the subject"),
                Some(false) => format!("{property} is not the subject"),
                None => format!("{property} is missing or does not identify one person"),
            },
            Test::Time(_) => match facts.local_time() {
                Some(time) => format!("it is {time} at the store"),
                None => NO_TIME_ZONE.to_owned(),
            },
            Test::StoreOpen => match (facts.local_time(), facts.opening()) {
                (Some(time), Some(_)) => format!("the store is closed: it is {time} there"),
                (Some(_), None) => "the store has no opening hours".to_owned(),
                (None, _) => NO_TIME_ZONE.to_owned(),
            },
            Test::Outside(places) => match places.first() {
                Some(place) => format!("{place} is one of them"),
                None => "the request names no store".to_owned(),
            },
        }
    }
}

impl fmt::Display for Failure<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.origin.name(self.org);
        write!(
            f,
            "{name} requires {}, but {}",
            self.describe_requirement(),
            self.describe_request()
        )
    }
}

/// Describes what a request has for a property, and names its type if that is wrong.
fn describe_value(value: Option<&Value>, expected: PropertyType) -> String {
    let noun = match expected {
        PropertyType::Number => "a number",
        PropertyType::Text => "text",
        PropertyType::Boolean => "a boolean",
        PropertyType::Address => "an address",
        PropertyType::Person => "a person",
    };
    let Some(value) = value else { return format!("missing or cannot be read as {noun}") };

    let shown = abbreviate(&value.to_string());
    if expected.admits(value) {
        return shown;
    }
    format!("the {} {shown}, not {noun}", value.kind())
}

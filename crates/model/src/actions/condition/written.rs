//! Tests as people write and read them.
//!
//! In `resource.soldBy != subject`, the value is only the text "subject", so the test always holds.
//! Such a word needs quotes in input, and has them in output. The stored form is released, and has
//! none.

use std::fmt;
use std::str::FromStr;

use super::parse::{as_text, is_word, parse_with_bare_words, split_tests};
use super::{Operand, Test, Value};
use crate::name::abbreviate;

/// The words that can start a test, or that follow `creator`.
const KEYWORDS: [&str; 6] = ["action", "context", "creator", "resource", "subject", "time"];
/// The endings that turn a keyword into the name of a property, such as `subject_id`.
const ATTRIBUTES: [&str; 4] = ["", "id", "name", "email"];

/// What other tools call the subject, in lower case and without separators.
const FOREIGN_SUBJECTS: [&str; 9] = [
    "actor",
    "caller",
    "currentuser",
    "me",
    "principal",
    "principalid",
    "requester",
    "self",
    "userid",
];

/// A test in a policy file or a request, which may repeat a stored test without its quotes.
#[derive(Clone, Debug)]
pub struct WrittenTest {
    test: Test,
    /// Why the test is not acceptable as a new one.
    problem: Option<String>,
}

impl WrittenTest {
    /// Fails if the test has a misleading value without quotes, and is none of the stored tests.
    pub fn check<'a>(&self, mut stored: impl Iterator<Item = &'a Test>) -> Result<(), String> {
        match &self.problem {
            Some(problem) if !stored.any(|test| *test == self.test) => Err(problem.clone()),
            Some(_) | None => Ok(()),
        }
    }

    pub fn test(&self) -> &Test {
        &self.test
    }
}

impl From<Test> for WrittenTest {
    fn from(test: Test) -> Self {
        Self { test, problem: None }
    }
}

impl From<WrittenTest> for Test {
    fn from(written: WrittenTest) -> Self {
        written.test
    }
}

impl PartialEq for WrittenTest {
    fn eq(&self, other: &Self) -> bool {
        self.test == other.test
    }
}

impl Eq for WrittenTest {}

impl FromStr for WrittenTest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (test, bare_words) = parse_with_bare_words(text)?;
        let problem = bare_words.into_iter().find(|word| is_misleading(word)).map(|word| {
            format!(
                "invalid test `{}`: `{word}` would be compared as text, because a value cannot be a \
                 person or a property. For the subject's own instances, set the table's creator \
                 property and write `creator = subject` or `creator != subject`. For the text, \
                 write \"{word}\" in double quotes",
                abbreviate(text)
            )
        });
        Ok(Self { test, problem })
    }
}

impl fmt::Display for WrittenTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.test.fmt(f)
    }
}

as_text!(WrittenTest, "a test such as `resource.amount <= 50`", to_string, str::parse);

/// Parses a new test.
impl FromStr for Test {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let written: WrittenTest = text.parse()?;
        written.check(std::iter::empty())?;
        Ok(written.test)
    }
}

/// Parses new tests that are joined with `and`. An empty text has none.
pub fn parse_all(text: &str) -> Result<Vec<Test>, String> {
    split_tests(text).into_iter().map(str::parse).collect()
}

impl Test {
    /// The first of the test's text values that reads like a person or a property.
    pub fn misleading_value(&self) -> Option<&str> {
        match self {
            Self::NotEqual(_, value) => misleading_text(value),
            Self::OneOf(_, operands) => operands.iter().find_map(|operand| match operand {
                Operand::Value(value) => misleading_text(value),
                Operand::Network(_) => None,
            }),
            Self::Compare(..)
            | Self::Creator { .. }
            | Self::Time(_)
            | Self::Subject { .. }
            | Self::Pair(..)
            | Self::StoreOpen
            | Self::Outside(_) => None,
        }
    }

    /// The test's value, if other tools use that word for the subject. `user` is also a common role,
    /// so it counts only where the mistake permits too much.
    pub(crate) fn foreign_word_for_subject(&self) -> Option<&str> {
        let word = match self {
            Self::NotEqual(_, Value::Text(word)) if &**word == "user" => return Some(word),
            Self::NotEqual(_, Value::Text(word)) => word,
            Self::OneOf(_, operands) => match operands.as_slice() {
                [Operand::Value(Value::Text(word))] => word,
                _several => return None,
            },
            _other => return None,
        };

        let letters = word.to_ascii_lowercase().replace(['_', '-'], "");
        FOREIGN_SUBJECTS.contains(&letters.as_str()).then_some(word)
    }
}

fn misleading_text(value: &Value) -> Option<&str> {
    match value {
        Value::Text(text) if is_word(text) && is_misleading(text) => Some(text),
        _other => None,
    }
}

/// Whether a word is a keyword, or looks like a property: `subject`, `creatorId` or `sold_by`.
/// The stored text of rules quotes exactly these words, so the set must not change.
pub fn is_misleading(word: &str) -> bool {
    let letters = word.to_ascii_lowercase().replace(['_', '-'], "");
    let mut endings = KEYWORDS.iter().filter_map(|keyword| letters.strip_prefix(keyword));

    endings.any(|ending| ATTRIBUTES.contains(&ending))
        || word.ends_with("By")
        || word.ends_with("_by")
        || letters == "assignedto"
}

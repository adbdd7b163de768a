//! Tests as people write and read them.
//!
//! In `resource.soldBy != subject`, the value is only the text "subject", so the test always holds.
//! Such a word needs quotes in input, and has them in output. The stored form is released, and has
//! none. Likewise, a new upper limit needs a lower one, which an export adds to a stored one.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use super::parse::{as_text, is_word, parse_with_bare_words, split_tests};
use super::{Comparison, Decimal, Operand, Test, Value};
use crate::action_table_lint::lacking_lower_limit;
use crate::name::abbreviate;

/// The words that can start a test, or that follow `creator`.
const KEYWORDS: [&str; 6] = ["action", "context", "creator", "resource", "subject", "time"];
/// The endings that turn a keyword into the name of a property, such as `subject_id`.
const ATTRIBUTES: [&str; 4] = ["", "id", "name", "email"];

/// What other tools call the subject, in lower case and without separators.
const FOREIGN_SUBJECTS: [&str; 8] =
    ["actor", "caller", "currentuser", "me", "myself", "principal", "requester", "self"];

/// A test in a policy file or a request, which may repeat a stored test without its quotes.
#[derive(Clone, Debug)]
pub struct Written<T> {
    pub(super) test: T,
    /// Why the test is not acceptable as a new one.
    pub(super) problem: Option<String>,
}

/// A written test of an action table's row.
pub type WrittenTest = Written<Test>;

impl<T: PartialEq> Written<T> {
    /// Fails if the test has a misleading value without quotes, and is none of the stored tests.
    pub fn check<'a>(&self, mut stored: impl Iterator<Item = &'a T>) -> Result<(), String>
    where
        T: 'a,
    {
        match &self.problem {
            Some(problem) if !stored.any(|test| *test == self.test) => Err(problem.clone()),
            Some(_) | None => Ok(()),
        }
    }

    pub fn test(&self) -> &T {
        &self.test
    }

    /// The test, if it is acceptable as a new one.
    pub(super) fn into_new(self) -> Result<T, String> {
        self.problem.map_or(Ok(self.test), Err)
    }
}

impl<T> From<T> for Written<T> {
    fn from(test: T) -> Self {
        Self { test, problem: None }
    }
}

impl From<WrittenTest> for Test {
    fn from(written: WrittenTest) -> Self {
        written.test
    }
}

impl<T: PartialEq> PartialEq for Written<T> {
    fn eq(&self, other: &Self) -> bool {
        self.test == other.test
    }
}

impl<T: Eq> Eq for Written<T> {}

impl FromStr for WrittenTest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (test, bare_words) = parse_with_bare_words(text)?;
        let is_mistaken =
            |word: &&str| is_misleading(word) || test.foreign_word_for_subject().is_some();
        let problem = bare_words.into_iter().find(is_mistaken).map(|word| {
            format!(
                "invalid test `{}`: `{word}` would be compared as text, because a value cannot be a \
                 person or a property. For the subject's own instances, set the table's creator \
                 property and write `creator = subject` or `creator != subject`. For the text, \
                 write \"{word}\" in double quotes",
                abbreviate(text)
            )
        });
        let problem = problem.or_else(|| test.check_times(text).err());
        Ok(Self { test, problem })
    }
}

impl<T: fmt::Display> fmt::Display for Written<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.test.fmt(f)
    }
}

as_text!(WrittenTest, "a test such as `resource.amount <= 50`", to_string, str::parse);

/// Parses a new test.
impl FromStr for Test {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.parse::<WrittenTest>()?.into_new()
    }
}

/// Parses new tests that are joined with `and`. An empty text has none.
pub fn parse_all(text: &str) -> Result<Vec<Test>, String> {
    split_tests(text).into_iter().map(str::parse).collect()
}

impl Test {
    /// A row's tests as an export writes them, so that they are also acceptable as new ones.
    pub fn exported(tests: &[Self]) -> Vec<Self> {
        tests.iter().cloned().chain(Self::lowest_limits(tests)).collect()
    }

    /// The lowest possible limit for each number that has only an upper one.
    pub(super) fn lowest_limits<'a>(tests: impl IntoIterator<Item = &'a Self>) -> Vec<Self> {
        let unbounded = BTreeSet::from_iter(lacking_lower_limit(&Vec::from_iter(tests)));
        (unbounded.into_iter())
            .map(|property| Self::Compare(property.clone(), Comparison::AtLeast, Decimal::LOWEST))
            .collect()
    }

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
    pub fn foreign_word_for_subject(&self) -> Option<&str> {
        let word = match self {
            Self::NotEqual(_, Value::Text(word)) if word.eq_ignore_ascii_case("user") => {
                return Some(word);
            }
            Self::NotEqual(_, Value::Text(word)) => word,
            Self::OneOf(_, operands) => match operands.as_slice() {
                [Operand::Value(Value::Text(word))] => word,
                _several => return None,
            },
            _other => return None,
        };
        is_foreign_subject(word).then_some(word)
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

    is_one_of(&letters, &KEYWORDS)
        || word.ends_with("By")
        || word.ends_with("_by")
        || letters == "assignedto"
}

/// Whether other tools use a word for the subject: `principal`, `caller_id` or `userId`.
pub fn is_foreign_subject(word: &str) -> bool {
    let letters = word.to_ascii_lowercase().replace(['_', '-'], "");
    letters == "userid" || is_one_of(&letters, &FOREIGN_SUBJECTS)
}

/// Whether some letters are one of the words, or an attribute of one.
fn is_one_of(letters: &str, words: &[&str]) -> bool {
    let mut endings = words.iter().filter_map(|word| letters.strip_prefix(word));
    endings.any(|ending| ATTRIBUTES.contains(&ending))
}

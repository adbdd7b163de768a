//! Reads a test file.

use serde::Deserialize;

use super::case::TestCase;
use super::written::{Scalars, Written};
use crate::yaml::{self, Budget, Node, YamlError};

/// How messages call a test file.
const KIND: &str = "a test file";

/// A file of at least one test.
#[derive(Debug)]
pub struct TestFile {
    /// The name of the file in reports.
    pub name: Option<String>,
    /// A policy file that the tests assume to be applied. Only the management API accepts one.
    pub assume: Option<String>,
    pub(super) cases: Vec<TestCase>,
    /// The line of each case. Empty if a whole list of cases is an alias.
    pub(super) lines: Vec<u64>,
    /// How the values of the cases' properties are spelt.
    pub(super) scalars: Scalars,
}

/// Why a test file is refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TestFileError {
    #[error(transparent)]
    Yaml(#[from] YamlError),
    #[error("`tests` is empty: add at least one test")]
    Empty,
    #[error("`assume` is in two documents: keep only one")]
    AssumedTwice,
}

impl TestFileError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Yaml(error) => error.code(),
            Self::Empty => "tests_empty",
            Self::AssumedTwice => "invalid_yaml",
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    tests: Option<Vec<TestCase>>,
    /// The content of a policy file, or its text.
    assume: Option<Written>,
}

/// Parses a test file. The tests of all its documents form one list.
pub fn load(bytes: &[u8], budget: Budget) -> Result<TestFile, TestFileError> {
    let text = yaml::decode(bytes, budget, KIND)?;
    let (mut cases, mut lines, mut assume) = (Vec::new(), Vec::new(), None);
    let note_line = |node: &Node<'_>| {
        if node.path.len() == 2 && node.key_at(0) == Some("tests") {
            lines.push(node.line);
        }
    };
    let documents = yaml::parse_all::<Document>(&text, budget, KIND, note_line)?;
    let scalars = Scalars::of(&text);
    for document in documents {
        cases.extend(document.tests.into_iter().flatten());
        let Some(policy) = document.assume.map(|it| it.into_document(&scalars)) else { continue };
        if assume.replace(policy).is_some() {
            return Err(TestFileError::AssumedTwice);
        }
    }
    if cases.is_empty() {
        return Err(TestFileError::Empty);
    }
    if lines.len() != cases.len() {
        lines.clear();
    }
    Ok(TestFile { name: None, assume, cases, lines, scalars })
}

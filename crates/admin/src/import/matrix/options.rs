//! What a matrix file leaves open, and the options that answer it.

use std::fmt;
use std::str::FromStr;

use bailiwick_policy::impact::counted;
use bailiwick_policy::name::{abbreviate, fold};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::marks;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::syntax::OptionSyntax;

/// The meaning of a mark whose cells stay as they are.
const SKIP: &str = "skip";

/// How a matrix is read, besides the options of every file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixOptions {
    /// These take precedence over the usual meanings.
    pub marks: Vec<MarkMeaning>,
    /// Inferred from the headers, or else from the names, if absent.
    pub roles_in: Option<Axis>,
    pub empty_rows: Option<EmptyRows>,
}

/// What a mark means in one file. Its text is `X=no`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct MarkMeaning {
    pub mark: String,
    /// `skip`, or a mark that is always understood.
    pub meaning: String,
}

/// The axis of a grid that lists the roles, groups, sets or controls.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Axis {
    Columns,
    Rows,
}

/// What the rows of a grid are that have a name and no marks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EmptyRows {
    /// Headings of the rows below them.
    Sections,
    /// Rows in which nothing is granted.
    Permissions,
}

/// Something that the file does not say, and that is never guessed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Question {
    /// The meaning of a mark that is unknown, or that teams use both ways.
    Mark {
        mark: String,
        /// The line and the header of its first cell.
        line: u64,
        column: String,
        cells: u64,
        /// Whether only one column has it, and no known mark. That may be a description.
        is_in_one_column: bool,
    },
    /// The meaning of rows without marks.
    EmptyRows { first: String, line: u64, rows: u64 },
}

impl MatrixOptions {
    /// Records the answer to a question. Fails with a message if it is not valid.
    pub fn answer(&mut self, question: &Question, answer: &str) -> Result<(), String> {
        match question {
            Question::Mark { mark, .. } => self.marks.push(MarkMeaning::new(mark, answer)?),
            Question::EmptyRows { .. } => self.empty_rows = Some(answer.parse()?),
        }
        Ok(())
    }

    /// The meaning that the caller has given a mark, in any case. The last one counts.
    pub(super) fn meaning_of(&self, mark: &str) -> Option<&str> {
        let given = self.marks.iter().rfind(|given| fold(&given.mark) == fold(mark));
        given.map(|given| given.meaning.as_str())
    }
}

impl MarkMeaning {
    fn new(mark: &str, meaning: &str) -> Result<Self, String> {
        if fold(meaning) != SKIP && marks::interpret(meaning).is_none() {
            return Err(format!(
                "invalid meaning `{}`: expected yes, no, skip, full, levels such as RW, or \
                 actions such as view,edit",
                abbreviate(meaning)
            ));
        }
        Ok(Self { mark: mark.trim().to_owned(), meaning: meaning.trim().to_owned() })
    }
}

impl FromStr for MarkMeaning {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (mark, meaning) = text.rsplit_once('=').ok_or("expected MARK=MEANING, such as X=no")?;
        Self::new(mark, meaning)
    }
}

impl fmt::Display for MarkMeaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.mark, self.meaning)
    }
}

impl TryFrom<String> for MarkMeaning {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<MarkMeaning> for String {
    fn from(meaning: MarkMeaning) -> Self {
        meaning.to_string()
    }
}

impl Axis {
    pub const ALL: [Self; 2] = [Self::Columns, Self::Rows];

    pub fn name(self) -> &'static str {
        match self {
            Self::Columns => "columns",
            Self::Rows => "rows",
        }
    }
}

impl FromStr for Axis {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|axis| axis.name() == fold(text));
        found.ok_or_else(|| "expected columns or rows".to_owned())
    }
}

impl EmptyRows {
    pub const ALL: [Self; 2] = [Self::Sections, Self::Permissions];

    pub fn name(self) -> &'static str {
        match self {
            Self::Sections => "sections",
            Self::Permissions => "permissions",
        }
    }
}

impl FromStr for EmptyRows {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|meaning| meaning.name() == fold(text));
        found.ok_or_else(|| "expected sections or permissions".to_owned())
    }
}

impl Question {
    /// The usual answers. A mark may also mean other levels or actions.
    pub fn choices(&self) -> &'static [&'static str] {
        match self {
            Self::Mark { .. } => &["yes", "no", SKIP, "read", "write", "full"],
            Self::EmptyRows { .. } => &["sections", "permissions"],
        }
    }

    /// The error for a caller who cannot be asked. It names the options that answer the question.
    pub fn to_error(&self, syntax: OptionSyntax) -> RowError {
        let (line, column, remedy) = match self {
            Self::Mark { mark, line, column, is_in_one_column, .. } => {
                let [yes, no, skip] = ["yes", "no", SKIP]
                    .map(|meaning| syntax.option("mark", &format!("{mark}={meaning}")));
                let mut remedy = format!(
                    "{yes}, {no}, another meaning such as RW or view,edit, or {skip} to leave \
                     those cells as they are"
                );
                if *is_in_one_column {
                    remedy += &format!("; {} skips the column", syntax.option("ignore", column));
                }
                (*line, abbreviate(column), remedy)
            }
            Self::EmptyRows { line, .. } => {
                let [sections, permissions] =
                    EmptyRows::ALL.map(|meaning| syntax.option("empty-rows", meaning.name()));
                (*line, "row".to_owned(), format!("{sections} or {permissions}"))
            }
        };
        let message = format!("{self} Answer with {remedy}");
        RowError::new(line, column, RowErrorCode::InvalidValue, message)
    }

    pub(super) fn mark(&self) -> Option<&str> {
        match self {
            Self::Mark { mark, .. } => Some(mark),
            Self::EmptyRows { .. } => None,
        }
    }
}

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mark { mark, cells, .. } => {
                write!(f, "What does `{}` mean ({})?", abbreviate(mark), counted(*cells, "cell"))
            }
            Self::EmptyRows { first, rows, .. } => write!(
                f,
                "Is a row without marks, such as `{}`, the heading of a section, or a permission \
                 that nobody has ({})?",
                abbreviate(first),
                counted(*rows, "row")
            ),
        }
    }
}

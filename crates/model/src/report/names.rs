//! What a typed name can stand for.

use serde::{Deserialize, Serialize};

/// The kind of thing that a name is looked up as.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum NameKind {
    User,
    /// A user, an application or a store, about which a question is asked.
    Subject,
    /// A store, a zone or a concept.
    Place,
}

impl NameKind {
    /// The kinds of object that such a name can mean.
    pub fn prefixes(self) -> &'static [&'static str] {
        match self {
            Self::User => &["user"],
            Self::Subject => &["user", "application", "store"],
            Self::Place => &["store", "zone", "concept"],
        }
    }
}

/// The error for a name that has several meanings, each of which is `KIND:ID`.
pub fn describe_ambiguity(name: &str, meanings: &[String]) -> String {
    format!("`{name}` is ambiguous: write `{}`", meanings.join("` or `"))
}

//! Selectors: the one syntax by which stores and tills are filtered, such as
//! `zone:south postal_code:75000..79999,733* !franchisee:*`.
//!
//! `parse` reads the text, and `pattern` compares one value.

pub mod parse;
pub mod pattern;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::codec::{decode_selector, encode_selector};
use crate::ids::GroupId;
use crate::labels::LabelKey;
use crate::report::list::{GroupFilter, List};
use crate::selector::pattern::Pattern;

/// Conditions that a store must all meet. There is at least one.
#[derive(Clone, Debug)]
pub struct Selector {
    text: Arc<str>,
    pub terms: Vec<Term>,
}

/// Why a selector is invalid, with the remedy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SelectorError(pub String);

#[derive(Clone, Debug)]
pub struct Term<C = Condition> {
    pub is_negated: bool,
    pub condition: C,
}

#[derive(Clone, Debug)]
pub enum Condition {
    /// Text that the code or the name contains.
    Text(String),
    /// A field or a label that matches one of the patterns.
    Field(Field, Vec<Pattern>),
    /// One of these: whether the store is open.
    Status(Vec<bool>),
    /// One of these, each with a group's ID or name.
    Group(Vec<GroupFilter>),
    /// One of these.
    Trial(Vec<TrialFilter>),
}

/// How a store is observed (AG-33).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrialFilter {
    /// Some group is on trial.
    Any,
    /// The group with this ID or name is on trial.
    Group(GroupId),
    /// The store is open, because its group is not enforced.
    Open,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Field {
    Code,
    /// The store's code, also in a list of tills.
    Store,
    Name,
    Zone,
    Concept,
    Label(LabelKey),
}

/// The keys that name fields of a store. A label with such a key needs the prefix `label.`.
pub const FIELD_KEYS: [&str; 8] =
    ["code", "store", "name", "zone", "concept", "group", "trial", "status"];

impl Selector {
    /// The text that the selector was parsed from.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Limits a list of stores or tills to the rows that match.
    pub fn narrow(&self, list: List) -> List {
        let kind = Some(encode_selector(&self.text));
        List::Only { list: Box::new(list), active: None, kind }
    }

    /// The list of stores and the search text that have the same meaning, if they can express it.
    /// Nodes without selectors answer such a query too.
    pub fn as_plain_stores(&self) -> Option<(List, String)> {
        fn once<T>(slot: &mut Option<T>, value: T) -> Option<()> {
            slot.replace(value).is_none().then_some(())
        }
        let (mut zone, mut concept, mut group, mut active) = (None, None, None, None);
        let mut words = Vec::new();
        for term in &self.terms {
            match &term.condition {
                _ if term.is_negated => return None,
                Condition::Text(text) if !text.contains(' ') => words.push(text.as_str()),
                Condition::Field(Field::Zone, patterns) => {
                    once(&mut zone, sole(patterns)?.literal()?.parse().ok()?)?
                }
                Condition::Field(Field::Concept, patterns) => {
                    once(&mut concept, sole(patterns)?.literal()?.parse().ok()?)?
                }
                Condition::Status(all) => once(&mut active, *sole(all)?)?,
                Condition::Group(all) => once(&mut group, sole(all)?.clone())?,
                Condition::Text(_) | Condition::Field(..) | Condition::Trial(_) => return None,
            }
        }
        Some((List::Stores { zone, concept, group, active, below: true }, words.join(" ")))
    }

    /// The error for a change whose selector matches nothing.
    pub fn matches_nothing(&self) -> SelectorError {
        SelectorError(format!("no store matches `{self}`: correct the selector"))
    }
}

impl List {
    /// Limits a list of stores or tills to the rows that match a selector, if there is one.
    pub fn selected_by(self, selector: Option<&Selector>) -> Self {
        match selector {
            Some(selector) => selector.narrow(self),
            None => self,
        }
    }

    /// Reverses [`Selector::narrow`]: the inner list, and the text of the selector.
    pub fn as_selection(&self) -> Option<(&Self, &str)> {
        let Self::Only { list, active: None, kind: Some(kind) } = self else { return None };
        Some((&**list, decode_selector(kind)?))
    }
}

impl FromStr for Selector {
    type Err = SelectorError;

    fn from_str(text: &str) -> Result<Self, SelectorError> {
        Ok(Self { terms: parse::terms(text)?, text: text.trim().into() })
    }
}

impl PartialEq for Selector {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Selector {}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

impl fmt::Display for SelectorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SelectorError {}

fn sole<T>(all: &[T]) -> Option<&T> {
    if let [one] = all { Some(one) } else { None }
}

//! The cells of a matrix, and their description in words.

use std::fmt;

use bailiwick_policy::access::Levels;
use bailiwick_policy::permission::Actions;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::matrix::{
    Access, CellValue, Fraction, HeadingKind, InactiveReason, MatrixCell, Source,
};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use crate::results::schema;
use crate::results::time::{Timestamp, Validity};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixCell")]
pub struct Cell {
    #[serde(flatten)]
    pub value: Value,
    /// In a comparison: the earlier value, if the cell or one of its children has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<Box<Value>>,
    /// If unused cells are marked: the part of the access that no recorded call needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uncalled: Option<Uncalled>,
}

/// Access that no recorded call of the group's stores and applications needs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixUncalled")]
pub struct Uncalled {
    #[serde(serialize_with = "serialize_access")]
    #[schemars(with = "Vec<String>")]
    pub access: Access,
    /// `unused`, or `unrecorded` if the records have gaps, so that it may be in use.
    pub verdict: &'static str,
}

impl fmt::Display for Uncalled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.access {
            Access::Levels(levels) => write!(f, "{levels} {}", self.verdict),
            _endpoint => f.write_str(self.verdict),
        }
    }
}

/// What a column is granted in a row.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixValue")]
pub struct Value {
    /// Serialised as a list of words, such as `["read", "write"]`.
    #[serde(serialize_with = "serialize_access")]
    #[schemars(with = "Vec<String>")]
    pub access: Access,
    /// For a section: in how many of its children something is granted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Fraction>")]
    pub children: Option<Fraction>,
    /// For a resource: how many of its endpoints a limited grant covers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Fraction>")]
    pub endpoints: Option<Fraction>,
    /// Whether some of the access is limited to places or to endpoints.
    pub limited: bool,
    /// When the first part of the access expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    pub sources: Vec<CellSource>,
}

/// An assignment, a privilege or a scope through which access is granted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixSource")]
pub struct CellSource {
    #[schemars(with = "String")]
    pub kind: HeadingKind,
    pub id: String,
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actions: Option<Vec<String>>,
    /// Never empty: the whole organisation is `org`.
    #[schemars(with = "Vec<String>")]
    pub places: Vec<Place>,
    #[serde(flatten)]
    pub validity: Validity,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub inactive: Option<InactiveReason>,
}

impl From<MatrixCell> for Cell {
    fn from(cell: MatrixCell) -> Self {
        let earlier = cell.earlier.map(|earlier| Box::new(Value::from(*earlier)));
        Self { value: cell.value.into(), earlier, uncalled: None }
    }
}

impl From<CellValue> for Value {
    fn from(value: CellValue) -> Self {
        Self {
            access: value.access,
            children: if let Access::Summary(granted) = value.access {
                Some(granted)
            } else {
                None
            },
            endpoints: value.endpoints,
            limited: value.limited,
            until: value.until.map(Timestamp),
            sources: value.sources.into_iter().map(CellSource::from).collect(),
        }
    }
}

impl From<Source> for CellSource {
    fn from(source: Source) -> Self {
        let mut places: Vec<Place> = source.places.into_iter().map(|named| named.place).collect();
        if places.is_empty() {
            places.push(Place::Org);
        }
        Self {
            kind: source.kind,
            id: source.id,
            name: source.name,
            actions: source.actions.map(action_names),
            places,
            validity: source.bounds.into(),
            inactive: source.inactive,
        }
    }
}

impl Value {
    /// Describes the access in full, with every source, place and time limit. `row` is the ID of
    /// the cell's row.
    pub fn describe(&self, row: &str) -> String {
        if self.sources.is_empty() {
            return match (self.access, self.endpoints) {
                (Access::None, _) => "none".to_owned(),
                (Access::Summary(Fraction { count, of }), _) => format!("{count} of {of}"),
                (Access::Levels(levels), Some(Fraction { count, of })) => {
                    format!("{levels} ({count} of {of} endpoints)")
                }
                (Access::Levels(levels), None) if self.limited => {
                    format!("{levels} (some endpoints)")
                }
                (Access::Levels(levels), None) => levels.to_string(),
                (Access::Actions(actions), _) => action_names(actions).join(", "),
                (Access::Held | Access::Implied | Access::Inactive, _) => "yes".to_owned(),
            };
        }
        let describe = |source: &CellSource| {
            let access = match &source.actions {
                Some(actions) => actions.join(", "),
                None if source.inactive.is_some() => "assigned".to_owned(),
                None if self.access == Access::Implied => "implied".to_owned(),
                None => "yes".to_owned(),
            };
            format!("{access} {}", source.conditions(row)).trim_end().to_owned()
        };
        self.sources.iter().map(describe).collect::<Vec<_>>().join("; ")
    }
}

impl CellSource {
    /// Describes where, when and through what the source grants access. The text is empty for an
    /// unconditional assignment of the object in the row with ID `row`.
    pub fn conditions(&self, row: &str) -> String {
        let mut parts = Vec::new();
        if self.places != [Place::Org] {
            parts.push(format!("at {}", join(&self.places)));
        }
        parts.extend(self.validity.from.map(|time| format!("from {time}")));
        parts.extend(self.validity.until.map(|time| format!("until {time}")));
        if self.kind == HeadingKind::User {
            parts.push("as an owner".to_owned());
        } else if self.id != row || self.actions.is_some() {
            parts.push(format!("through {}", self.name));
        }
        parts.extend(self.inactive.map(|reason| format!("({})", reason.as_str())));
        parts.join(" ")
    }
}

fn join(items: &[impl fmt::Display]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

pub(super) fn action_names(actions: Actions) -> Vec<String> {
    actions.each().map(|action| action.to_string()).collect()
}

fn serialize_access<S: Serializer>(access: &Access, serializer: S) -> Result<S::Ok, S::Error> {
    match *access {
        Access::None | Access::Inactive | Access::Summary(_) => serializer.collect_seq([""; 0]),
        Access::Levels(levels) => {
            let names = [(Levels::R, "read"), (Levels::W, "write")].into_iter();
            let held = names.filter(|(level, _)| levels.contains(*level));
            serializer.collect_seq(held.map(|(_, name)| name))
        }
        Access::Actions(actions) => serializer.collect_seq(action_names(actions)),
        Access::Held => serializer.collect_seq(["held"]),
        Access::Implied => serializer.collect_seq(["implied"]),
    }
}

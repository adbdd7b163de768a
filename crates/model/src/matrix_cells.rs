//! The cells of the matrices of direct grants: their addresses, their values, and edits of them.
//! Proposals and schedules store the JSON forms, so these must never change.

mod holder;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{Class, Levels};
use crate::command::Command;
use crate::ids::*;
use crate::mutation::Mutation;
use crate::name::Name;
use crate::permission::Actions;
use crate::place::Place;
use crate::report::matrix::query::MatrixKind;
use crate::report::matrix::window::{Access, HeadingKind};
pub use holder::Holder;

/// Edits of cells, which are applied as one change. Their order does not matter. Afterwards every
/// listed cell has its new value; edits that contradict each other are refused.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct EditCells {
    /// Each column at most once.
    pub columns: Vec<ColumnEdit>,
    /// Scopes to create, unless they exist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<ScopeId>,
    /// Details of new columns, each of which must also be in `columns`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub creations: Vec<Creation>,
}

/// How a [`Column::New`] is created. Its name must not be taken.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Creation {
    pub kind: BundleKind,
    pub name: Name,
    pub description: Arc<str>,
    /// The ID of an object of the same kind, whose grants and audience the new one starts with.
    pub like: Option<String>,
}

/// The edits of one column. A new column may have none.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ColumnEdit {
    pub column: Column,
    pub cells: Vec<CellEdit>,
}

/// A new value for one cell of a column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CellEdit {
    pub row: Row,
    /// The value that the author saw. If the cell has neither this value nor the new one, the
    /// change is a conflict. `None` overwrites any value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen: Option<Value>,
    pub value: Value,
}

/// The object that stores the cells of a column.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Column {
    Group(GroupId),
    Set(SetId),
    Control(ControlId),
    Role(RoleId),
    User(UserId),
    UserGroup(UserGroupId),
    Application(ApplicationId),
    /// An object to create. If the name is taken, the edit is refused, unless that object has the
    /// requested values already.
    New(BundleKind, Name),
}

/// The kinds of column that an edit can create.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BundleKind {
    Group,
    Set,
    Control,
    Role,
}

/// What a cell grants to its column.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Row {
    /// The [`Levels`] of an access group. An edit keeps the narrowing, and the endpoints that have
    /// no edit of their own follow the new levels.
    Resource(ResourceId, Class),
    /// Whether an access group's grant permits calls of an endpoint. An edit narrows or widens the
    /// grant, and adds a level if it must. No other endpoint gains or loses access.
    Endpoint(EndpointId),
    /// Held unless an access group's grant is narrowed. Granting it removes the narrowing, so that
    /// future endpoints are covered too. A matrix does not show this row.
    AllEndpoints(ResourceId, Class),
    /// Whether an access group's grant covers endpoints that are added later. An edit turns an
    /// `only` list into an `except` list, or back, and no present endpoint gains or loses access. A
    /// matrix does not show this row.
    FutureEndpoints(ResourceId, Class),
    /// The [`Actions`] of a permission set.
    Module(ModuleId),
    /// A scope that an access control lists. One that is only implied is not held.
    Scope(ScopeId),
    /// A privilege of a role.
    Privilege(PrivilegeId),
    /// A permission set that is assigned to a user, for any period. Without a place, it is assigned
    /// at the user's own places, and removed everywhere.
    Set(SetId, Option<Place>),
    /// An access control that is assigned to a user group, for any place and period.
    Control(ControlId),
    /// A role that is assigned to an application, for any period.
    Role(RoleId),
}

/// The value of a cell: the bits of [`Levels`] or [`Actions`], or whether the row is held. The
/// [`Row`] decides which.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Value(pub u8);

impl EditCells {
    pub fn into_command(self, org: &OrgCode) -> Command {
        Mutation::EditCells { org: org.clone(), request: self }.into_command()
    }

    /// Every edit, with its column.
    pub fn cells(&self) -> impl Iterator<Item = (&Column, &CellEdit)> {
        self.columns.iter().flat_map(|edit| edit.cells.iter().map(|cell| (&edit.column, cell)))
    }
}

impl FromIterator<(Column, CellEdit)> for EditCells {
    /// Groups edits by their columns.
    fn from_iter<I: IntoIterator<Item = (Column, CellEdit)>>(edits: I) -> Self {
        let mut by_column = BTreeMap::<Column, Vec<CellEdit>>::new();
        for (column, cell) in edits {
            by_column.entry(column).or_default().push(cell);
        }

        let columns = by_column.into_iter().map(|(column, cells)| ColumnEdit { column, cells });
        Self { columns: columns.collect(), ..Self::default() }
    }
}

impl Creation {
    pub fn column(&self) -> Column {
        Column::New(self.kind, self.name.clone())
    }
}

impl Column {
    /// The column with a heading's kind and ID.
    pub fn of_heading(kind: HeadingKind, id: &str) -> Option<Self> {
        Some(match kind {
            HeadingKind::AccessGroup => Self::Group(id.parse().ok()?),
            HeadingKind::PermissionSet => Self::Set(id.parse().ok()?),
            HeadingKind::AccessControl => Self::Control(id.parse().ok()?),
            HeadingKind::Role => Self::Role(id.parse().ok()?),
            HeadingKind::User => Self::User(id.parse().ok()?),
            HeadingKind::UserGroup => Self::UserGroup(id.parse().ok()?),
            HeadingKind::Application => Self::Application(id.parse().ok()?),
            _other => return None,
        })
    }

    /// The ID of the column's object. A new column has none yet.
    pub fn object(&self, org: &OrgCode) -> Option<ObjectId> {
        let org = org.clone();
        Some(match self.clone() {
            Self::Group(id) => ObjectId::Group(org, id),
            Self::Set(id) => ObjectId::Set(org, id),
            Self::Control(id) => ObjectId::Control(org, id),
            Self::Role(id) => ObjectId::Role(org, id),
            Self::User(id) => ObjectId::User(org, id),
            Self::UserGroup(id) => ObjectId::UserGroup(org, id),
            Self::Application(id) => ObjectId::Application(org, id),
            Self::New(..) => return None,
        })
    }

    /// The ID, or the name of a new column.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Group(id) => id.as_str(),
            Self::Set(id) => id.as_str(),
            Self::Control(id) => id.as_str(),
            Self::Role(id) => id.as_str(),
            Self::User(id) => id.as_str(),
            Self::UserGroup(id) => id.as_str(),
            Self::Application(id) => id.as_str(),
            Self::New(_, name) => name.as_str(),
        }
    }

    /// Whether a row belongs to a matrix with columns of this kind.
    pub fn has_row(&self, row: &Row) -> bool {
        match row {
            Row::Resource(..)
            | Row::Endpoint(_)
            | Row::AllEndpoints(..)
            | Row::FutureEndpoints(..) => {
                matches!(self, Self::Group(_) | Self::New(BundleKind::Group, _))
            }
            Row::Module(_) => matches!(self, Self::Set(_) | Self::New(BundleKind::Set, _)),
            Row::Scope(_) => matches!(self, Self::Control(_) | Self::New(BundleKind::Control, _)),
            Row::Privilege(_) => matches!(self, Self::Role(_) | Self::New(BundleKind::Role, _)),
            Row::Set(..) => matches!(self, Self::User(_)),
            Row::Control(_) => matches!(self, Self::UserGroup(_)),
            Row::Role(_) => matches!(self, Self::Application(_)),
        }
    }
}

impl Row {
    /// The row with a heading's kind and ID. Sections and the rows of derived matrices have none.
    pub fn of_heading(matrix: MatrixKind, kind: HeadingKind, id: &str) -> Option<Self> {
        Some(match (matrix, kind) {
            (MatrixKind::UsersModules | MatrixKind::RolesEndpoints, _) => return None,
            (_, HeadingKind::Resource) => Self::Resource(id.parse().ok()?, matrix.class()?),
            (_, HeadingKind::Endpoint) => Self::Endpoint(id.parse().ok()?),
            (_, HeadingKind::Module) => Self::Module(id.parse().ok()?),
            (_, HeadingKind::Scope) => Self::Scope(id.parse().ok()?),
            (_, HeadingKind::Privilege) => Self::Privilege(id.parse().ok()?),
            (_, HeadingKind::PermissionSet) => Self::Set(id.parse().ok()?, None),
            (_, HeadingKind::AccessControl) => Self::Control(id.parse().ok()?),
            (_, HeadingKind::Role) => Self::Role(id.parse().ok()?),
            _other => return None,
        })
    }

    /// The greatest value that a row of this kind can have.
    pub fn full_value(&self) -> Value {
        match self {
            Self::Resource(..) => Levels::all().into(),
            Self::Module(_) => Actions::all().into(),
            _held => Value::HELD,
        }
    }

    /// A value of this row, as a matrix shows it.
    pub fn access(&self, value: Value) -> Access {
        match self {
            _ if !value.is_granted() => Access::None,
            Self::Resource(..) => Access::Levels(value.levels()),
            Self::Module(_) => Access::Actions(value.actions()),
            _held => Access::Held,
        }
    }

    /// A value of this row in words: `none`, `yes`, `Read+Write` or `view, edit`.
    pub fn describe(&self, value: Value) -> String {
        match self.access(value) {
            Access::None => "none".to_owned(),
            Access::Levels(levels) => levels.to_string(),
            Access::Actions(actions) => {
                Vec::from_iter(actions.each().map(|action| action.to_string())).join(", ")
            }
            _held => "yes".to_owned(),
        }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resource(id, class) => write!(f, "{id} ({class})"),
            Self::Endpoint(id) => write!(f, "{id}"),
            Self::AllEndpoints(id, class) => write!(f, "all endpoints of {id} ({class})"),
            Self::FutureEndpoints(id, class) => write!(f, "future endpoints of {id} ({class})"),
            Self::Module(id) => write!(f, "{id}"),
            Self::Scope(id) => write!(f, "{id}"),
            Self::Privilege(id) => write!(f, "{id}"),
            Self::Set(id, None) => write!(f, "{id}"),
            Self::Set(id, Some(place)) => write!(f, "{id} at {place}"),
            Self::Control(id) => write!(f, "{id}"),
            Self::Role(id) => write!(f, "{id}"),
        }
    }
}

impl Value {
    /// Nothing is granted, in a row of any kind.
    pub const NONE: Self = Self(0);
    /// The value of a row that is simply held.
    pub const HELD: Self = Self(1);

    pub fn is_granted(self) -> bool {
        self != Self::NONE
    }

    /// Whether this value grants everything that another one does.
    pub fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    pub fn levels(self) -> Levels {
        Levels::from_bits_truncate(self.0)
    }

    pub fn actions(self) -> Actions {
        Actions::from_bits_truncate(self.0)
    }
}

impl From<Levels> for Value {
    fn from(levels: Levels) -> Self {
        Self(levels.bits())
    }
}

impl From<Actions> for Value {
    fn from(actions: Actions) -> Self {
        Self(actions.bits())
    }
}

impl From<bool> for Value {
    fn from(is_held: bool) -> Self {
        Self(is_held.into())
    }
}

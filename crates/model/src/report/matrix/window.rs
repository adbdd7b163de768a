//! A window of a matrix: its headings and cells.

use serde::{Deserialize, Serialize};

use crate::access::Levels;
use crate::ids::{Revision, Tick};
use crate::object::UserType;
use crate::permission::Actions;
use crate::place::{Bounds, Place};

/// A rectangular part of a matrix.
///
/// The window starts at the requested offsets. It is smaller than requested at the end of an axis,
/// and if it would exceed a size limit. It has at least one cell if the requested range has any.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixWindow {
    pub columns: Vec<Heading>,
    pub rows: Vec<MatrixRow>,
    /// The index of the first of `columns`.
    pub column_offset: usize,
    /// The index of the first of `rows`.
    pub row_offset: usize,
    /// The number of columns after filtering.
    pub column_total: usize,
    /// The number of rows after filtering and folding.
    pub row_total: usize,
}

/// A row of a window.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixRow {
    pub heading: Heading,
    /// One cell for each column of the window.
    pub cells: Vec<MatrixCell>,
}

/// What a row or a column stands for.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum HeadingKind {
    AccessGroup,
    Resource,
    Endpoint,
    PermissionSet,
    /// A sub-module, or a module's own permissions. The ID is a `ModuleId`.
    Module,
    User,
    AccessControl,
    Scope,
    UserGroup,
    Role,
    Privilege,
    Application,
    /// A row that only groups others: a module, a domain or a kind of privilege.
    #[default]
    Section,
}

/// The heading of a row or a column. `kind` and `id` together identify it on its axis.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Heading {
    pub kind: HeadingKind,
    /// The object's ID, as commands take it.
    pub id: String,
    /// The display name. A child's name does not repeat its parent's.
    pub name: String,
    pub description: String,
    /// The ID of the row that this row is a child of.
    pub parent: Option<String>,
    /// The number of children that match the row filter. A row without any cannot be unfolded.
    pub children: usize,
    /// Whether the children are hidden.
    pub folded: bool,
    /// Whether the platform defines the object, so that the organisation cannot edit it.
    pub built_in: bool,
    /// Whether this is the organisation's default access group.
    pub default: bool,
    /// Whether the object is suspended or deactivated.
    pub inactive: bool,
    /// For an access group: the visible stores at which it is in force, within the query's place.
    pub stores: Option<u64>,
    /// For an access group: the tills of those stores.
    pub tills: Option<u64>,
    /// For a user: their type.
    pub user_type: Option<UserType>,
    /// For a sub-module: the actions that a custom permission set may grant.
    pub offered: Option<Actions>,
    /// For an endpoint of a resource: the levels of which any one permits a call.
    pub needs: Option<Levels>,
    /// For a column: the revision that last changed the object. `None` for platform objects.
    pub revision: Option<Revision>,
    /// In a comparison: whether the object exists at only one of the two revisions.
    pub change: Option<HeadingChange>,
}

/// How the existence of an object differs from the earlier revision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HeadingChange {
    Added,
    Removed,
}

/// A cell of a window.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixCell {
    pub value: CellValue,
    /// In a comparison: the value at the earlier revision, if the cell has changed. A row with
    /// children has changed if any of them has, so the two values may be equal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<Box<CellValue>>,
    pub edit: Editability,
}

/// Whether a cell is a direct grant that can be edited. The caller's rights are not considered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Editability {
    /// The cell is stored in the column's object, and can be edited.
    Direct,
    /// The platform defines the column's object.
    BuiltIn,
    /// The row cannot be granted to the column: a sub-module that offers no action, an access
    /// control for another audience, or a role or privilege for another kind of holder.
    NotOffered,
    /// The row or the column exists only at the earlier revision.
    Removed,
    /// The cell follows from other cells: a summary, a role's endpoint or an effective right.
    #[default]
    Derived,
}

/// What a column is granted in a row.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CellValue {
    pub access: Access,
    /// For a resource: how many of its endpoints the grant covers, if it is limited to some.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Fraction>,
    /// Whether some of the access applies only at certain places, or only to some endpoints.
    pub limited: bool,
    /// When the first part of the access expires, unless another source continues it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Tick>,
    /// The assignments, privileges or scopes behind the access. Empty if the grant is stored in the
    /// column's object and is not an assignment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<Source>,
    /// The number of sources that are not listed.
    pub more_sources: usize,
}

/// The access that a cell shows.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    /// Nothing is granted.
    #[default]
    None,
    /// Read, Write or both, on a resource. Never empty.
    Levels(Levels),
    /// Actions on a sub-module. Never empty.
    Actions(Actions),
    /// The row is held, or the endpoint may be called.
    Held,
    /// The scope is included in another one, or the endpoint is open to all. The sources say which.
    Implied,
    /// The row is assigned but has no effect now. The sources say why.
    Inactive,
    /// For a section: in how many of its children something is granted. Never zero.
    Summary(Fraction),
}

/// A part of a whole, as in "2 of 31".
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Fraction {
    pub count: usize,
    pub of: usize,
}

/// One reason for a cell's access: an assignment, a privilege or an including scope.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Source {
    /// The kind of object that grants the access. `User` means that the user is an owner.
    pub kind: HeadingKind,
    pub id: String,
    pub name: String,
    /// For a user's effective rights: the actions that this source grants.
    pub actions: Option<Actions>,
    /// Where the source applies. Empty means the whole organisation.
    pub places: Vec<NamedPlace>,
    /// The number of places that are not listed.
    pub more_places: usize,
    pub bounds: Bounds,
    /// Why the source has no effect now.
    pub inactive: Option<InactiveReason>,
}

/// A place and its display name, which is its code if the caller may not see the place.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NamedPlace {
    pub place: Place,
    pub name: String,
}

/// Why an assignment has no effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InactiveReason {
    /// It starts later.
    Scheduled,
    Expired,
    /// Its holder or the organisation is suspended.
    Suspended,
    /// Its places lie outside the user's own.
    OutsideUserPlaces,
    /// The role came with the application's registration and grants nothing.
    Inert,
}

impl InactiveReason {
    /// A short description, such as `not started`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Scheduled => "not started",
            Self::Expired => "expired",
            Self::Suspended => "suspended",
            Self::OutsideUserPlaces => "outside the user's places",
            Self::Inert => "grants nothing",
        }
    }
}

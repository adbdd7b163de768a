//! Which matrix is requested, and which part of it.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::access::Class;
use crate::limits::MATRIX_TOGGLED_ROWS_MAX;
use crate::place::Place;

/// A matrix, named by its columns and then its rows.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum MatrixKind {
    /// Access groups × resources of the Data API. A resource unfolds to its endpoints.
    #[default]
    GroupsData,
    /// Access groups × resources of the Config API. A resource unfolds to its endpoints.
    GroupsConfig,
    /// Permission sets × modules. A module unfolds to its sub-modules.
    SetsModules,
    /// Users × the permission sets that are assigned to them.
    UsersSets,
    /// Users × modules: their effective rights. A module unfolds to its sub-modules.
    UsersModules,
    /// Access controls × domains. A domain unfolds to its scopes.
    ControlsScopes,
    /// User groups × access controls.
    UserGroupsControls,
    /// Roles × kinds of privilege. A kind unfolds to its privileges.
    RolesPrivileges,
    /// Roles × the platform's endpoints.
    RolesEndpoints,
    /// Applications × roles.
    ApplicationsRoles,
}

impl MatrixKind {
    /// All matrices, in display order.
    pub const ALL: [Self; 10] = [
        Self::GroupsData,
        Self::GroupsConfig,
        Self::SetsModules,
        Self::UsersSets,
        Self::UsersModules,
        Self::ControlsScopes,
        Self::UserGroupsControls,
        Self::RolesPrivileges,
        Self::RolesEndpoints,
        Self::ApplicationsRoles,
    ];

    /// The title of the columns, such as `Access groups`.
    pub fn columns_title(self) -> &'static str {
        match self {
            Self::GroupsData | Self::GroupsConfig => "Access groups",
            Self::SetsModules => "Permission sets",
            Self::UsersSets | Self::UsersModules => "Users",
            Self::ControlsScopes => "Access controls",
            Self::UserGroupsControls => "User groups",
            Self::RolesPrivileges | Self::RolesEndpoints => "Roles",
            Self::ApplicationsRoles => "Applications",
        }
    }

    /// The title of the rows, such as `Resources`.
    pub fn rows_title(self) -> &'static str {
        match self {
            Self::GroupsData | Self::GroupsConfig => "Resources",
            Self::SetsModules | Self::UsersModules => "Modules",
            Self::UsersSets => "Permission sets",
            Self::ControlsScopes => "Scopes",
            Self::UserGroupsControls => "Access controls",
            Self::RolesPrivileges => "Privileges",
            Self::RolesEndpoints => "Endpoints",
            Self::ApplicationsRoles => "Roles",
        }
    }

    /// The API class, for a matrix of access groups.
    pub fn class(self) -> Option<Class> {
        match self {
            Self::GroupsData => Some(Class::Data),
            Self::GroupsConfig => Some(Class::Config),
            _other => None,
        }
    }

    /// Whether rows with children start folded. Resources do, since they have grants of their own.
    pub fn starts_folded(self) -> bool {
        self.class().is_some()
    }
}

/// A range of rows or columns.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Span {
    /// The index of the first one.
    pub offset: usize,
    /// How many are requested. A window may contain fewer: see
    /// [`MatrixWindow`](super::window::MatrixWindow).
    pub count: usize,
}

/// Which rows hide their children.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Folding {
    /// Whether all rows are folded or unfolded. With `None`, [`MatrixKind::starts_folded`] decides,
    /// and a row that the row filter matches only through its children is unfolded.
    pub all: Option<bool>,
    /// The IDs of rows that are in the opposite state.
    #[serde(deserialize_with = "deserialize_toggled")]
    pub toggled: BTreeSet<String>,
}

impl Folding {
    /// Folds the row with this ID if it is unfolded, and unfolds it otherwise.
    pub fn toggle(&mut self, id: &str) {
        if !self.toggled.remove(id) {
            self.toggled.insert(id.to_owned());
        }
    }
}

/// A request for a window of a matrix.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixQuery {
    pub kind: MatrixKind,
    /// The rows of the window, counted after filtering and folding.
    pub rows: Span,
    /// The columns of the window, counted after filtering.
    pub columns: Span,
    /// Comma-separated terms, of which a row's name or ID must contain one, in any case. A term
    /// that starts with `=` must equal the name or ID. The children of a matching row match too.
    /// Endpoints are searched only for the terms that match no resource.
    pub row_filter: String,
    /// Terms for the columns, in the syntax of `row_filter`.
    pub column_filter: String,
    pub folding: Folding,
    /// Hides the rows and columns in which nothing is granted.
    pub granted_only: bool,
    /// Keeps only the rows that differ between the columns that match the filter. In a comparison
    /// with an earlier revision, keeps only the rows and columns with a changed cell.
    pub differences_only: bool,
    /// Keeps only the columns that are in use within this place, and the grants that apply there.
    pub place: Option<Place>,
    /// A selector. Keeps only the access groups that its stores have, and counts only those stores.
    pub stores: Option<String>,
    /// Lists all sources and places of every cell, as an export needs.
    pub complete: bool,
}

/// Keeps one ID more than the limit, so that an oversized request is rejected without being held in
/// memory.
fn deserialize_toggled<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeSet<String>, D::Error> {
    struct Ids;

    impl<'de> Visitor<'de> for Ids {
        type Value = BTreeSet<String>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of row IDs")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut ids: A) -> Result<Self::Value, A::Error> {
            let mut kept = BTreeSet::new();
            while let Some(id) = ids.next_element()? {
                if kept.len() <= MATRIX_TOGGLED_ROWS_MAX {
                    kept.insert(id);
                }
            }
            Ok(kept)
        }
    }

    from.deserialize_seq(Ids)
}

//! The kinds of file that can be imported.

use super::columns::{
    ALLOCATION_COLUMNS, Column, ENDPOINT_COLUMNS, STORE_COLUMNS, TILL_COLUMNS, TREE_COLUMNS,
    USER_COLUMNS,
};

/// What a file contains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ImportKind {
    Endpoints,
    Zones,
    Concepts,
    Stores,
    Tills,
    /// The access group of each store.
    Allocations,
    /// Users, and the user groups that they join.
    Users,
    /// Endpoints, as the operations of an OpenAPI document.
    OpenApi,
}

impl ImportKind {
    pub const ALL: [Self; 8] = [
        Self::Endpoints,
        Self::Zones,
        Self::Concepts,
        Self::Stores,
        Self::Tills,
        Self::Allocations,
        Self::Users,
        Self::OpenApi,
    ];

    /// The stable name of this kind.
    pub fn name(self) -> &'static str {
        match self {
            Self::Endpoints => "endpoints",
            Self::Zones => "zones",
            Self::Concepts => "concepts",
            Self::Stores => "stores",
            Self::Tills => "tills",
            Self::Allocations => "allocations",
            Self::Users => "users",
            Self::OpenApi => "openapi",
        }
    }

    /// The plural noun for the objects that a file of this kind describes.
    pub fn noun(self) -> &'static str {
        if self == Self::OpenApi { Self::Endpoints.name() } else { self.name() }
    }

    /// The inverse of [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// The columns that a file of this kind can have.
    pub fn columns(self) -> &'static [Column] {
        match self {
            Self::Endpoints => ENDPOINT_COLUMNS,
            Self::Zones | Self::Concepts => TREE_COLUMNS,
            Self::Stores => STORE_COLUMNS,
            Self::Tills => TILL_COLUMNS,
            Self::Allocations => ALLOCATION_COLUMNS,
            Self::Users => USER_COLUMNS,
            Self::OpenApi => &[],
        }
    }
}

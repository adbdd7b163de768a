//! The rows of a file, with its errors and notes.

use std::collections::HashSet;

use bailiwick_policy::command::{Command, ConceptRow, EndpointRow, StoreRow, TillRow, ZoneRow};
use bailiwick_policy::labels::LabelEdits;

use super::hours::StoreHours;
use super::notes::Notes;
use super::openings::Opening;
use super::places::Places;
use super::rows::AllocationImport;
use super::rows::users::UserImport;
use super::users::Leavers;
use crate::import::error::RowError;
use crate::import::reading::table::Origin;
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::syntax::OptionSyntax;

/// The rows of a file, one for each key.
#[derive(Clone, Debug)]
pub enum Rows {
    Endpoints(Vec<EndpointRow>),
    Zones(Vec<ZoneRow>),
    Concepts(Vec<ConceptRow>),
    Stores(Vec<StoreRow>),
    Tills(Vec<TillRow>),
    Allocations(Vec<AllocationImport>),
    Users(Vec<UserImport>),
}

impl Rows {
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Endpoints(rows) => rows.len(),
            Self::Zones(rows) => rows.len(),
            Self::Concepts(rows) => rows.len(),
            Self::Stores(rows) => rows.len(),
            Self::Tills(rows) => rows.len(),
            Self::Allocations(rows) => rows.len(),
            Self::Users(rows) => rows.len(),
        }
    }
}

/// The result of reading a file.
#[derive(Clone, Debug)]
pub struct ParsedFile {
    pub kind: ImportKind,
    /// The valid rows, one for each key. Users whom the import leaves unchanged are omitted.
    pub rows: Rows,
    /// The line of each row.
    pub lines: Vec<u64>,
    /// The labels of each row of a store file; empty if the file has none.
    pub(super) labels: Vec<LabelEdits>,
    /// The access group and the tills of each row of a store file; empty if it has neither.
    pub(super) openings: Vec<Opening>,
    pub(super) hours: StoreHours,
    pub(super) places: Places,
    /// The operation of each row of an OpenAPI document, such as `GET /orders`.
    pub operations: Vec<String>,
    /// The endpoints that the import removes, because their document no longer has them.
    pub(super) pruned: Vec<Command>,
    /// What a sync does besides replacing the objects in its rows.
    pub(super) sync: Option<Leavers>,
    /// Every key in a CSV file, including those of invalid rows.
    pub keys: HashSet<String>,
    /// The errors that were found without validating the rows against the state.
    pub errors: Vec<RowError>,
    pub notes: Notes,
    /// The lines and columns of the cells that have their column's default.
    pub(super) defaulted: HashSet<(u64, &'static str)>,
    pub(super) syntax: OptionSyntax,
    /// The sheet, if the file is a workbook.
    pub(super) origin: Option<Origin>,
}

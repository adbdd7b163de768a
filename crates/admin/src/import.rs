//! Imports CSV files (AG-40), workbooks and OpenAPI documents. The whole file is validated before
//! anything is sent, and then applied in batches, each of which is atomic.
//!
//! The steps are [`read`], [`validate()`] and [`ParsedFile::batches`]. The same file and state
//! always give the same batches, so that an interrupted import can be resumed.

mod allocations;
mod batch;
mod dates;
pub mod degrees;
mod error;
mod header;
pub(crate) mod hours;
mod labels;
mod layout;
pub mod limits;
mod locales;
mod names;
mod near_misses;
mod notes;
pub mod openapi;
mod openings;
mod parse;
mod providers;
mod rows;
mod spelling;
pub mod standard_sets;
mod survey;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod users;
mod validate;
mod workbook;
mod wrong_file;

use bailiwick_policy::ids::OrgCode;

pub use self::batch::{Batch, batches};
pub use self::dates::DateOrder;
pub use self::error::{ImportError, RowError, RowErrorCode};
pub use self::labels::LabelOptions;
pub use self::layout::{Layout, OptionSyntax, UserOptions};
pub use self::notes::{Notes, UserNote};
pub use self::parse::{ParsedFile, Rows};
pub use self::providers::Provider;
pub(crate) use self::rows::users::GROUP_SEPARATORS;
pub(crate) use self::rows::{
    EXTERNAL_ID_SEPARATORS, PERMISSION_SEPARATORS, VIA_DEFAULT, VIA_EXPLICIT,
};
pub use self::survey::{ColumnUse, Survey};
pub use self::table::{Column, Record, Table};
pub use self::validate::{Validation, validate};
pub use self::workbook::is_container as is_workbook;
use crate::backend::Reader;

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
        parse::columns(self)
    }
}

/// Parses a file, orders its rows, and matches them with the organisation's users and groups.
/// Errors in the file's content are collected for [`validate()`] to return.
pub async fn read(
    reader: &impl Reader,
    org: &OrgCode,
    kind: ImportKind,
    bytes: &[u8],
    layout: &Layout,
) -> Result<ParsedFile, ImportError> {
    layout.check(kind.columns(), kind.name())?;
    layout.labels.check(kind)?;
    let mut file = parse::parse(kind, bytes, layout);
    batch::sort_parents_first(&mut file.rows, &mut file.lines);
    openapi::keep_existing_settings(reader, org, &mut file, &layout.openapi).await?;
    labels::fall_back(reader, &mut file, layout).await?;
    openings::check_groups(reader, org, &mut file).await?;
    file.hours.compare(reader, org).await?;
    locales::normalize(reader, org, &mut file).await?;
    users::resolve(reader, org, &mut file, layout).await?;
    let errors = match &mut file.rows {
        Rows::Allocations(rows) => {
            allocations::check_inherited(reader, org, rows, &file.lines).await?
        }
        Rows::Endpoints(_)
        | Rows::Zones(_)
        | Rows::Concepts(_)
        | Rows::Stores(_)
        | Rows::Tills(_)
        | Rows::Users(_) => Vec::new(),
    };
    file.errors.extend(errors);
    for default in &mut file.notes.defaults {
        let uses = file.defaulted.iter().filter(|(_, column)| *column == default.column);
        default.rows = uses.count() as u64;
    }
    Ok(file)
}

/// Reads a table without interpreting its cells. Fails on an invalid header or a damaged cell.
/// `noun` is the plural for the file's rows.
pub fn read_table(
    bytes: &[u8],
    columns: &'static [Column],
    noun: &'static str,
    layout: &Layout,
) -> Result<Table, ImportError> {
    layout.check(columns, noun)?;
    let table = table::read(bytes, columns, layout).map_err(ImportError::InvalidRows)?;
    let errors: Vec<RowError> =
        table.records.iter().flat_map(|record| table.damaged_cells(record)).collect();
    if errors.is_empty() { Ok(table) } else { Err(ImportError::InvalidRows(table.locate(errors))) }
}

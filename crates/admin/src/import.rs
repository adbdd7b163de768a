//! Imports CSV files (AG-40), workbooks and OpenAPI documents. The whole file is validated before
//! anything is sent, and then applied in batches, each of which is atomic.
//!
//! The steps are [`read`], [`validate()`] and [`ParsedFile::batches`]. The same file and state
//! always give the same batches, so that an interrupted import can be resumed.

mod allocations;
mod batch;
mod columns;
mod dates;
pub mod degrees;
mod error;
mod guess;
mod header;
pub(crate) mod hours;
mod kind;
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
mod parsed;
mod providers;
mod rows;
mod spelling;
pub mod standard_sets;
mod survey;
mod syntax;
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
pub use self::columns::Column;
pub(crate) use self::columns::WEEKLY_HOURS;
pub use self::dates::DateOrder;
pub use self::error::{ImportError, RowError, RowErrorCode};
pub use self::kind::ImportKind;
pub use self::layout::{LabelOptions, Layout, UserOptions};
pub use self::notes::{Notes, UserNote};
pub use self::parsed::{ParsedFile, Rows};
pub use self::providers::Provider;
pub(crate) use self::rows::users::GROUP_SEPARATORS;
pub(crate) use self::rows::{
    EXTERNAL_ID_SEPARATORS, PERMISSION_SEPARATORS, VIA_DEFAULT, VIA_EXPLICIT,
};
pub use self::survey::{ColumnUse, Survey};
pub use self::syntax::OptionSyntax;
pub use self::table::{Record, Table, read_table};
pub use self::validate::{Validation, validate};
pub use self::workbook::is_container as is_workbook;
use crate::backend::Reader;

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
    openings::check_groups(reader, org, &file.openings, &file.lines, &mut file.errors).await?;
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

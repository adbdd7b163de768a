//! Imports CSV files (AG-40), workbooks and OpenAPI documents. The whole file is validated before
//! anything is sent, and then applied in batches, each of which is atomic.
//!
//! The steps are [`read`], [`validate()`] and [`ParsedFile::batches`]. The same file and state
//! always give the same batches, so that an interrupted import can be resumed.
//!
//! The code has three layers. Each imports only from those listed after it:
//!
//! 1. `converting` turns the records of a table into rows, notes and commands. Beside it,
//!    [`matrix`] reads permission matrices.
//! 2. `reading` turns bytes into a table: encodings, CSV and workbooks. It chooses the delimiter
//!    and the sheet by which of them gives a header that is recognised.
//! 3. `recognising` knows the kinds of file, their columns and headers, and the caller's options.
//!
//! The layers share `error`, `limits` and `spelling`. `causes` summarises the errors of a file.

pub mod causes;
mod converting;
mod error;
pub mod limits;
pub mod matrix;
pub mod matrix_change;
mod reading;
mod recognising;
mod spelling;
#[cfg(test)]
mod tests;

pub use self::converting::batch::{Batch, batches};
pub(crate) use self::converting::hours;
pub use self::converting::notes::{Notes, UserNote};
pub use self::converting::parsed::{ParsedFile, Rows};
pub(crate) use self::converting::rows::users::GROUP_SEPARATORS;
pub(crate) use self::converting::rows::{
    EXTERNAL_ID_SEPARATORS, PERMISSION_SEPARATORS, VIA_DEFAULT, VIA_EXPLICIT,
};
pub use self::converting::users::previews::Previews;
pub use self::converting::validate::{Validation, validate};
pub use self::converting::{degrees, openapi, read, read_and_validate, standard_sets};
pub use self::error::{ImportError, RowError, RowErrorCode};
pub use self::reading::survey::{ColumnUse, Survey};
pub use self::reading::table::{Record, Table, read_table};
pub use self::reading::workbook::is_container as is_workbook;
pub use self::recognising::columns::Column;
pub(crate) use self::recognising::columns::{TRIAL, WEEKLY_HOURS};
pub use self::recognising::dates::DateOrder;
pub use self::recognising::kind::ImportKind;
pub use self::recognising::layout::{
    Deferral, HiddenRows, LabelOptions, Layout, PlaceOptions, SyncOptions, UserOptions,
};
pub use self::recognising::providers::Provider;
pub use self::recognising::syntax::OptionSyntax;

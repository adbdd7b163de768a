//! Imports and exports of CSV files, workbooks and OpenAPI documents.

pub(crate) mod exchange;
pub(crate) mod import_options;
pub(crate) mod imports;
mod matrices;
mod matrix_round_trip;
pub(crate) mod mistakes;
mod openapi;
mod raw_lists;
mod removed_users;
pub(crate) mod staff_lists;
pub(crate) mod staff_sync;
pub(crate) mod store_sheets;
pub(crate) mod user_files;
pub(crate) mod users;
pub(crate) mod workbooks;

//! Reads the bytes of a CSV file or a workbook into a table, without interpreting its cells.

pub(super) mod survey;
pub(super) mod table;
pub(super) mod text;
pub(super) mod workbook;

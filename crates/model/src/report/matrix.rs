//! The query for a permission matrix, and a window of its cells.

pub mod comparison;
pub mod file;
pub mod query;
pub mod window;

//! The query for a permission matrix, and a window of its cells.

pub mod query;
pub mod window;

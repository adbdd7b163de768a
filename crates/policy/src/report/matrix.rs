//! Permission matrices: one kind of object in the columns, and what each is granted in the rows.
//!
//! A [`MatrixQuery`] selects a matrix and a part of it, and a [`MatrixWindow`] is that part.

mod query;
mod window;

pub use query::*;
pub use window::*;

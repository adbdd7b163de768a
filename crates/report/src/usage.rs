//! Finds the grants that a permit is based on, so that an org can see which of its grants are used
//! and which never were.
//!
//! A use counts for every grant that would permit the request, not only for the one that gives the
//! reason. If one of them were removed, the others might still permit it, so none of them counts as
//! unused. Opening a navigation node is a use like any other. This module doesn't know when or by
//! whom uses are counted: `of` returns the grants of one permit, `listed` those that an org has,
//! and both use the same names.

mod held;
mod listed;
mod object;
mod used;

pub use bailiwick_decide::recent_uses::RecentUses;
pub use bailiwick_model::report::usage::Used;

pub(crate) use held::held_by;
pub use listed::{Page, listed, unknown_kind};
pub use object::meanings;
pub use used::{of_credential, used_by};

//! The operations on zones, concepts, stores and tills.

pub(crate) mod allocations;
pub(crate) mod hours;
pub(crate) mod reallocation;
pub(crate) mod selections;
pub(crate) mod stores;
pub(crate) mod tills;
pub(crate) mod trees;
pub(crate) mod trials;

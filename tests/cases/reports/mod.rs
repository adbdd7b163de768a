//! Reports on a real cluster.

pub(crate) mod abilities;
pub(crate) mod calls;
pub(crate) mod denials;
pub(crate) mod holders;
pub(crate) mod matrices;
pub(crate) mod overview;
pub(crate) mod usage;

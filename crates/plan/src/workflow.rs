//! Changes that wait for a person or for a time, and the undoing of past ones.

pub(crate) mod deferred;
pub(crate) mod patch;
pub(crate) mod proposals;
pub(crate) mod requests;
pub(crate) mod reviews;
pub(crate) mod schedules;
pub(crate) mod undo;

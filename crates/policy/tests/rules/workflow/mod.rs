//! Changes that wait for a person or for a time, and the undoing of past ones.

pub(crate) mod access_requests;
mod key_creators;
pub(crate) mod patches;
pub(crate) mod proposals;
pub(crate) mod schedules;
pub(crate) mod time;
pub(crate) mod undo;

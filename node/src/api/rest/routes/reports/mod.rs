//! The operations that answer questions about access and its history.

pub(crate) mod access_reports;
pub(crate) mod audit;
pub(crate) mod calls;
pub(crate) mod decisions;
pub(crate) mod events;
pub(crate) mod matrices;
pub(crate) mod org_reports;
pub(crate) mod suggestions;

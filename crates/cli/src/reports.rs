//! What has happened: the audit log, denials, usage and notifications.

pub mod audit;
pub(crate) mod calls;
pub mod denies;
pub(crate) mod notify;
pub(crate) mod usage;
pub(crate) mod watch;

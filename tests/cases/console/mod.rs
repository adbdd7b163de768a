//! The console in a real terminal. `keys` has the scripted jobs.

pub(crate) mod console_failover;
pub(crate) mod console_far_away;
pub(crate) mod console_terminal;
mod tables;

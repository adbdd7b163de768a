//! The queries and results of reports, as they are sent to clients. Nothing here computes a report.

pub mod abilities;
pub mod actions;
pub mod audit;
pub mod directories;
pub mod entitlements;
pub mod explain;
pub mod fleet;
pub mod history;
pub mod holders;
pub mod impact;
pub mod limit;
pub mod lint;
pub mod list;
pub mod matrix;
pub mod names;
pub mod notices;
pub mod overview;
pub mod reviews;
pub mod rights;
pub mod risk;
pub mod usage;
pub mod what_can;
pub mod whoami;
pub mod wording;
pub mod zone_groups;

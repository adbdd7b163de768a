//! Answers questions about the policy other than checks: lists, who can do something, what a
//! subject can do, the impact of a change, and likely mistakes.

pub mod abilities;
#[doc(hidden)]
pub mod actions;
pub mod assumed;
pub mod attachments;
pub mod audit;
#[doc(hidden)]
pub mod built_ins;
#[doc(hidden)]
pub mod cancel;
pub mod compare;
pub mod directories;
pub mod document;
pub mod entitlements;
pub mod explain;
pub mod fleet;
pub mod history;
pub mod holders;
pub mod impact;
pub mod inherited;
pub mod lint;
pub mod list;
mod managers;
pub mod matrix;
#[doc(hidden)]
pub mod names;
pub mod overview;
pub mod preview;
#[doc(hidden)]
pub mod projection;
pub mod relations;
pub mod reviews;
pub mod rights;
mod rule_members;
pub mod selector;
pub mod sentence;
mod split;
pub mod suggest;
pub mod usage;
pub mod what_can;
pub mod who_can;
pub mod whoami;
#[doc(hidden)]
pub mod zone_groups;
pub use bailiwick_model::report::limit;

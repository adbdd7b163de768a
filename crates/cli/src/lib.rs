//! The command line of `bailiwick`, and the modules that the console shares with it.
//!
//! This crate is internal and has no stable API: an item is public only because the console or a
//! test uses it.
//!
//! `args` parses the arguments, and `dispatch` maps them to an `action`: a handler that has not run
//! yet. A handler returns a typed result or the commands of a change. `run` submits the commands
//! and prints results through `render` and `out`. `answer` does the same for the console. Both use
//! `api` and `remote` for calls to a cluster, `show` for objects as text, and `parse` and `time`
//! for values as people write them.

pub mod answer;
pub mod api;
pub mod args;
pub mod as_of;
pub mod attachments;
pub mod audit;
pub mod built_ins;
pub mod check;
pub mod cluster;
pub mod denies;
pub mod exit;
pub mod group_sets;
pub mod import;
pub mod invocation;
pub mod irreversible;
pub mod limit_table;
pub mod machine;
pub mod new_file;
pub mod offline;
pub mod rows;
pub mod schedules;
pub mod sentence;
pub mod show;
pub mod tenures;
pub mod versions;

mod action;
mod allocate;
mod backend;
mod backup;
mod bands;
mod build;
mod cluster_report;
mod commands;
mod compare;
mod confirm;
mod context;
mod credential;
mod delivery;
mod diff;
mod dispatch;
mod document;
mod environment;
mod erase;
mod escape;
mod export;
mod files;
mod help;
mod holders;
mod http;
mod input;
mod instants;
mod invitation;
mod jobs;
mod last_change;
mod lint;
mod login;
mod mail;
mod matrix;
mod members;
mod narrow;
mod notify;
mod open_console;
mod out;
pub mod periods;
mod policy_tests;
mod progress;
mod proposals;
mod proposing;
mod read;
mod remote;
mod render;
mod replace;
mod retry_key;
mod reviews;
mod run;
mod scheduling;
mod secret;
mod selection;
mod settings;
mod sso;
mod start;
mod suggest;
mod suspend;
mod to_words;
mod token;
mod upgrade;
mod usage;
mod watch;
mod who_can;
mod whoami;
mod widening;
mod write;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

use bailiwick_admin::parse;
use bailiwick_admin::time;

pub use context::list_all;
pub use open_console::{Opening, SignIn};
pub use out::wrap;
pub use start::main;
pub use to_words::{quoted, to_words};

//! The command line.
//!
//! `args` parses the arguments, and `dispatch` maps them to an `action`: a handler that has not run
//! yet. A handler returns a typed result or the commands of a change. `run` submits the commands
//! and prints results through `render` and `out`. `answer` does the same for the console.

pub mod args;
pub(crate) mod as_of;
pub(crate) mod matrix;

mod action;
mod build;
mod context;
mod escape;
pub(crate) mod exit;
mod help;
mod http;
mod mail;
mod narrow;
pub(crate) mod offline;
mod open_console;
mod out;
mod render;

mod allocate;
pub(crate) mod answer;
pub(crate) mod attachments;
pub(crate) mod audit;
mod backend;
mod backup;
pub(crate) mod check;
pub(crate) mod cluster;
mod cluster_report;
mod commands;
mod compare;
mod confirm;
mod credential;
mod delivery;
pub(crate) mod denies;
mod diff;
mod document;
mod export;
mod files;
pub(crate) mod group_sets;
mod holders;
pub(crate) mod import;
mod input;
mod invitation;
pub(crate) mod invocation;
mod jobs;
mod lint;
mod login;
mod members;
pub(crate) mod new_file;
mod notify;
mod periods;
mod policy_tests;
mod progress;
mod proposals;
mod proposing;
mod read;
mod replace;
pub(crate) mod rows;
pub(crate) mod schedules;
pub(crate) mod scheduling;
mod secret;
mod sso;
mod suggest;
mod suspend;
mod usage;
pub(crate) mod versions;
mod watch;
mod who_can;
mod whoami;
mod widening;
mod write;

mod dispatch;
mod environment;
mod erase;
mod retry_key;
mod reviews;
mod run;
mod selection;
mod settings;
mod start;
pub(crate) mod tenures;
mod to_words;

pub(crate) use context::list_all;
pub use open_console::{Opening, SignIn};
pub(crate) use out::wrap;
pub use start::main;
pub(crate) use to_words::{quoted, to_words};

#[cfg(test)]
mod tests;

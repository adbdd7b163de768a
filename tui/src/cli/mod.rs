//! The command line: the same questions and changes as in the console, for scripts.
//!
//! `args` parses the arguments, `build` makes commands of them, `run` executes them with an `Api`, and `out` prints. Exit
//! codes are in `exit`. Nothing here decides anything about policy: the cluster does.

pub mod args;

mod build;
mod context;
pub(crate) mod exit;
mod narrow;
mod out;
mod render;

mod allocate;
pub(crate) mod answer;
pub(crate) mod audit;
mod backend;
mod backup;
pub(crate) mod check;
pub(crate) mod cluster;
mod commands;
mod compare;
mod confirm;
mod credential;
pub(crate) mod denies;
mod export;
mod files;
pub(crate) mod import;
mod input;
mod jobs;
mod lint;
mod login;
mod members;
pub(crate) mod new_file;
mod policy_tests;
mod proposals;
mod read;
mod secret;
mod suggest;
mod suspend;
mod usage;
mod watch;
mod who_can;
mod whoami;
mod write;

mod retry_key;
mod run;
mod settings;
mod start;
mod to_words;

pub(crate) use context::list_all;
pub(crate) use out::wrap;
pub use start::main;
pub(crate) use to_words::{quoted, to_words};

#[cfg(test)]
mod tests;

//! The command line of `bailiwick`, and the modules that the console shares with it.
//!
//! This crate is internal and has no stable API: an item is public only because the console or a
//! test uses it.
//!
//! `grammar` parses a command line into `args`, and `run` maps that to a handler. A handler returns
//! a typed result for `output`, or the commands of a change, which `write` submits. Each group of
//! modules below uses only the groups above it.

pub mod args;

pub mod api;
mod escape;
pub mod exit;
mod http;

mod output;

mod input;

mod context;

mod grammar;

mod write;

mod questions;

mod commands;

mod reports;

mod files;

pub mod cluster;

mod connection;

mod run;

#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;

use bailiwick_admin::parse;
use bailiwick_admin::time;

pub use self::commands::{deferred, schedules};
pub use self::context::list_all;
pub use self::context::{
    attachments, built_ins, group_sets, instants, machine, names, rows, versions,
};
pub use self::files::import;
pub use self::grammar::help::presented;
pub use self::grammar::invocation;
pub use self::grammar::to_words::{access_words, quoted, to_words};
pub use self::output::out::wrap;
pub use self::output::{limit_table, new_file, sentence, show};
pub use self::questions::holders::count_hidden;
pub use self::questions::{check, tenures};
pub use self::reports::{audit, denies};
pub use self::run::open_console::{Opening, SignIn};
pub use self::run::start::main;
pub use self::run::{answer, as_of};
pub use self::write::requesting::AccessRequest;
pub use self::write::{periods, rejection};

//! Bailiwick's terminal console and command line.
//!
//! Both use the same modules: `api` and `remote` for calls to a cluster, `show` for objects as
//! text, and `parse` and `time` for values as people write them.

use std::process::ExitCode;

use bailiwick_admin::parse;
use bailiwick_policy::moment as time;

mod api;
mod built_ins;
mod irreversible;
mod last_change;
mod limit_table;
mod remote;
mod sentence;
mod show;
#[cfg(test)]
mod testing;

pub mod cli;
pub mod console;

/// Runs a subcommand, or the console if there is none.
pub fn main() -> ExitCode {
    cli::main(console::start)
}

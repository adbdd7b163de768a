//! Bailiwick's terminal console, and the entry point of the binary `bailiwick`.
//!
//! The command line is in `bailiwick_cli`. The console's forms call its handlers, and both use its
//! `api` for calls to a cluster and its `show` for objects as text.

use std::process::ExitCode;

use bailiwick_admin::parse;
use bailiwick_admin::time;
use bailiwick_cli::{self as cli, api, built_ins, limit_table, sentence, show};

pub mod console;

#[cfg(test)]
use bailiwick_cli::testing;

/// Runs a subcommand, or the console if there is none.
pub fn main() -> ExitCode {
    cli::main(console::start)
}

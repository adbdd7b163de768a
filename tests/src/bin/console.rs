//! The console and command line, built here so that the tests of this package can start them.

use std::process::ExitCode;

fn main() -> ExitCode {
    bailiwick_tui::main()
}

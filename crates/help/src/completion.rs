//! Shell completion. The script only calls the binary, which computes the candidates. A script that
//! listed every subcommand and flag would take megabytes, and slow down the start of each shell.

use std::io::{self, Write};

use clap::Command;
use clap_complete::CompleteEnv;
pub use clap_complete::Shell;
use clap_complete::env::Shells;

/// The variable through which a script asks for candidates. Its value is the name of the shell.
const REQUEST: &str = "_BAILIWICK_COMPLETE";

/// If a completion script started this process, prints the candidates and exits. Call this first
/// in `main`, because it changes the environment, which is unsound once other threads run.
pub fn serve_request(command: fn() -> Command) {
    // `help` has a copy of every subcommand below it, which would be built for each key press.
    CompleteEnv::with_factory(|| command().disable_help_subcommand(true)).var(REQUEST).complete();
}

/// Returns the completion script for a program, which it looks up on the `PATH`.
pub fn script(shell: Shell, program: &str) -> io::Result<Vec<u8>> {
    let shells = Shells::builtins();
    let completer = shells
        .completer(&shell.to_string())
        .ok_or_else(|| io::Error::other(format!("completion is not available for {shell}")))?;
    let mut script = Vec::new();
    completer.write_registration(REQUEST, program, program, program, &mut script)?;
    if shell == Shell::Zsh {
        // From `fpath`, zsh runs the file as the completion function at the first key press. The
        // file would only register the real function then, and complete nothing.
        writeln!(script, "[[ $funcstack[1] != _{program} ]] || $_comps[{program}] \"$@\"")?;
    }
    Ok(script)
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;

    #[test]
    fn every_shell_has_a_script_that_calls_the_program() {
        for shell in Shell::value_variants() {
            let script = String::from_utf8(script(*shell, "shop-tool").unwrap()).unwrap();
            assert!(script.contains(REQUEST) && script.contains("shop-tool"), "{shell}: {script}");
        }
    }
}

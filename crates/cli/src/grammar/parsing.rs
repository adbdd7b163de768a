//! Parses a command line.

use std::ffi::OsString;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use clap::error::ErrorKind;
use clap::{Command, CommandFactory, FromArgMatches};

use super::synonyms::Line;
use super::{help, suggestions};
use crate::args::{Cli, GivenWords, Mode, Verb};

impl Cli {
    /// Parses the arguments that follow `bailiwick`.
    pub(crate) fn from_words<'a>(
        words: impl IntoIterator<Item = &'a String>,
    ) -> Result<Self, clap::Error> {
        let words = std::iter::once("bailiwick").chain(words.into_iter().map(String::as_str));
        Self::from_args(&words.map(OsString::from).collect::<Vec<_>>())
    }

    /// Parses a whole command line.
    pub fn from_args(args: &[OsString]) -> Result<Self, clap::Error> {
        let line = Line::read(&program(), args);

        let matches = program().try_get_matches_from_mut(line.canonical());
        let matches = matches.map_err(|error| with_help(error, &line))?;
        let mut cli = Self::from_arg_matches(&matches)?;

        if cli.mode != Mode::default() && !matches!(cli.verb, Some(Verb::Subcommand(_))) {
            let message = "--dry-run, --propose and --when require a command that makes a change";
            return Err(Self::command().error(ErrorKind::ArgumentConflict, message));
        }

        let words = args.iter().skip(1).map(|word| word.to_string_lossy().into_owned());
        cli.common.words = GivenWords(words.collect());
        Ok(cli)
    }
}

/// The definition of all commands. Building it takes longer than most commands do.
fn program() -> MutexGuard<'static, Command> {
    static PROGRAM: LazyLock<Mutex<Command>> = LazyLock::new(|| Mutex::new(Cli::command()));
    PROGRAM.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Repeats a failed parse with the commands as the help shows them, which are costly to arrange.
fn with_help(error: clap::Error, line: &Line<'_>) -> clap::Error {
    let args = line.canonical();
    let program = help::presented();

    let error =
        help::for_args(program.clone(), &args).try_get_matches_from(args).err().unwrap_or(error);
    suggestions::improve(error, &program, &line.path, &line.rest)
}

//! Parses a command line.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};

use super::help;
use crate::args::{Cli, Mode};

impl Cli {
    /// Parses the arguments that follow `bailiwick`.
    pub(crate) fn from_words<'a>(
        words: impl IntoIterator<Item = &'a String>,
    ) -> Result<Self, clap::Error> {
        let words = std::iter::once("bailiwick").chain(words.into_iter().map(String::as_str));
        Self::from_args(&words.map(OsString::from).collect::<Vec<_>>())
    }

    /// Parses a whole command line. The help is arranged only if it may be shown.
    pub fn from_args(args: &[OsString]) -> Result<Self, clap::Error> {
        let cli = Self::try_parse_from(args).map_err(|error| match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                help::for_args(args).try_get_matches_from(args).err().unwrap_or(error)
            }
            _ => error,
        })?;
        cli.with_mode_applied()
    }

    fn with_mode_applied(mut self) -> Result<Self, clap::Error> {
        let mode = std::mem::take(&mut self.mode);
        if mode == Mode::default() {
            return Ok(self);
        }

        let message = "--dry-run, --propose and --when require a command that makes a change";
        let refusal = || Self::command().error(ErrorKind::ArgumentConflict, message);
        Ok(Self { verb: Some(mode.apply(self.verb).ok_or_else(refusal)?), ..self })
    }
}

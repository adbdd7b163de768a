//! A subcommand with typed arguments, as the console passes it to the handlers.

use bailiwick_admin::schedule::Due;
use clap::error::ErrorKind;

use crate::args::{Cli, Common, ImportVerb, Subcommand, Verb};
use crate::escape::safe;
use crate::exit::CliError;

/// Flags that select a cluster or a credential. The console has its own.
const CONNECTION_FLAGS: [&str; 7] =
    ["--profile", "--dev", "--nodes", "--ca", "--certificate", "--key", "--token-file"];

/// A subcommand and the common flags that apply to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invocation {
    pub subcommand: Box<Subcommand>,
    pub common: Box<Common>,
    /// The equivalent command line, for titles and for the user to copy. It is never executed.
    pub words: Vec<String>,
    /// The time from which durations count, if the change is scheduled.
    pub due: Option<Due>,
}

/// A command line that was typed in the console.
pub enum Parsed {
    Command(Invocation),
    /// The text that `--help` or `--version` asks for.
    Help(Vec<String>),
}

impl From<Subcommand> for Invocation {
    fn from(subcommand: Subcommand) -> Self {
        Self::new(subcommand, Common::default())
    }
}

impl Invocation {
    pub fn new(subcommand: Subcommand, common: Common) -> Self {
        Self {
            subcommand: Box::new(subcommand),
            common: Box::new(common),
            words: Vec::new(),
            due: None,
        }
    }

    /// A subcommand without common flags, and the command line to show for it.
    pub fn shown_as(subcommand: Subcommand, words: &[&str]) -> Self {
        Self { words: words.iter().map(|word| (*word).to_owned()).collect(), ..subcommand.into() }
    }

    /// A subcommand for the given organisation instead of the current one.
    pub fn in_org(org: String, subcommand: Subcommand) -> Self {
        Self::new(subcommand, Common { org: Some(org), ..Common::default() })
    }

    /// A subcommand with a reason for the audit log.
    pub fn with_reason(reason: Option<String>, subcommand: Subcommand) -> Self {
        Self::new(subcommand, Common { reason, ..Common::default() })
    }

    pub fn is_import(&self) -> bool {
        matches!(*self.subcommand, Subcommand::Import(ImportVerb::File(_) | ImportVerb::Matrix(_)))
    }

    /// Parses the arguments that follow `bailiwick`.
    pub fn parse(words: Vec<String>) -> Result<Parsed, CliError> {
        let mut flags = words
            .iter()
            .take_while(|word| *word != "--")
            .map(|word| word.split('=').next().unwrap_or_default());
        if let Some(flag) = flags.find(|flag| CONNECTION_FLAGS.contains(flag)) {
            return Err(CliError::Usage(format!(
                "{flag} cannot be used here: commands run on the console's cluster, as the \
                 signed-in user"
            )));
        }
        let cli = match Cli::from_words(&words) {
            Ok(cli) => cli,
            Err(error)
                if !error.use_stderr()
                    || error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand =>
            {
                return Ok(Parsed::Help(error.to_string().lines().map(safe).collect()));
            }
            Err(error) => return Err(CliError::from(&error)),
        };
        if cli.mode.proposes() {
            return Err(CliError::Usage(
                "omit --propose: the console proposes a change that needs approval".to_owned(),
            ));
        }
        if cli.mode.when.is_some() {
            return Err(CliError::Usage(
                "run the command without --when, then press @ in its preview".to_owned(),
            ));
        }
        let subcommand = match cli.verb {
            Some(Verb::Subcommand(subcommand)) if cli.mode.is_direct(&subcommand) => subcommand,
            _other => return Err(CliError::Usage(
                "expected a query or a change, such as `user list`; the console previews every \
                 change automatically"
                    .to_owned(),
            )),
        };
        if cli.common.request_id.is_some() {
            return Err(CliError::Usage(
                "--request-id cannot be used here: the console assigns each change a request ID \
                 and reuses it for retries"
                    .to_owned(),
            ));
        }
        if cli.common.wait_for_followers.is_some() {
            return Err(CliError::Usage(
                "--wait-for-followers cannot be used here: run the command in a shell".to_owned(),
            ));
        }
        // clap also reads the profile from the environment.
        let common = Common { profile: None, ..cli.common };
        Ok(Parsed::Command(Self { words, ..Self::new(subcommand, common) }))
    }
}

//! The exit codes of subcommands, and their errors.

use std::process::ExitCode;

use crate::api::CallError;
use crate::escape::safe;

/// The exit codes, which scripts rely on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exit {
    /// Yes, or done.
    Done = 0,
    /// An error, or rejected.
    Failed = 1,
    /// The command line is wrong.
    Usage = 2,
    /// No.
    Denied = 3,
    /// The answer isn't known.
    Indeterminate = 4,
    /// A write may or may not have been applied.
    Unknown = 5,
    /// `policy diff --exit-code` found differences.
    Differs = 6,
    /// A change was applied, but `--wait-for-followers` ended before all followers had it.
    Undelivered = 7,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        ExitCode::from(exit as u8)
    }
}

/// Why a subcommand failed.
#[derive(Debug)]
pub enum CliError {
    /// The command line is wrong. The text says what is wrong and what would be right.
    Usage(String),
    /// Neither the flags nor a profile say which cluster to call. Has the names of the profiles.
    NoCluster(Vec<String>),
    /// Something on this machine is wrong: a file, a setting.
    Local(String),
    /// The cluster gave no answer.
    Call(CallError),
    /// The program that read the output has ended. This is no error, and nothing more is printed.
    /// The exit code is `Out::verdict`.
    ReaderGone,
}

impl CliError {
    /// The exit code.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Usage(_) | Self::NoCluster(_) => Exit::Usage,
            Self::Local(_) | Self::Call(_) => Exit::Failed,
            Self::ReaderGone => Exit::Done,
        }
    }

    /// The code of the error for `--json`.
    pub fn code(&self) -> &str {
        match self {
            Self::Usage(_) | Self::NoCluster(_) => "usage",
            Self::Local(_) => "local",
            Self::Call(fault) => fault.code(),
            Self::ReaderGone => "reader_gone",
        }
    }
}

impl std::fmt::Display for CliError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Usage(message) | Self::Local(message) => f.write_str(message),
            Self::NoCluster(profiles) if !profiles.is_empty() => write!(
                f,
                "no profile selected: pass --profile or set BAILIWICK_PROFILE; the saved profiles \
                 are {}",
                profiles.join(", ")
            ),
            Self::NoCluster(_) => f.write_str(
                "no cluster specified: pass --dev, --profile NAME, or --nodes and --ca with a \
                 credential such as --token-file",
            ),
            Self::Call(fault) => fault.fmt(f),
            Self::ReaderGone => f.write_str("broken pipe: the output was closed"),
        }
    }
}

impl From<CallError> for CliError {
    fn from(fault: CallError) -> Self {
        Self::Call(fault)
    }
}

impl From<CliError> for CallError {
    fn from(error: CliError) -> Self {
        match error {
            CliError::Call(fault) => fault,
            other => Self::Refused(other.to_string()),
        }
    }
}

impl From<&clap::Error> for CliError {
    /// Condenses clap's message to one line.
    fn from(error: &clap::Error) -> Self {
        let text = error.to_string();
        let lines: Vec<&str> = text
            .lines()
            .take_while(|line| !line.starts_with("Usage:") && !line.starts_with("For more"))
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .collect();
        Self::Usage(safe(lines.join(" ").trim_start_matches("error: ")))
    }
}

impl From<std::io::Error> for CliError {
    fn from(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::BrokenPipe => Self::ReaderGone,
            _other => Self::Local(error.to_string()),
        }
    }
}

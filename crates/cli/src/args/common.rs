//! The flags that every subcommand accepts.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_rpc::api::At;
use clap::Args;

use super::AsOf;
use crate::parse::{parse_at, parse_duration};

/// The flags that every subcommand accepts.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "Common flags")]
pub struct Common {
    /// The arguments as they were given, for suggestions.
    #[arg(skip)]
    pub words: GivenWords,
    /// Organisation to operate on [default: the caller's own, or the profile's]
    #[arg(long, global = true, value_name = "ORG")]
    pub org: Option<String>,
    /// Profile in `~/.config/bailiwick/config.toml` that provides the nodes, credential and
    /// organisation
    #[arg(long, global = true, value_name = "NAME", env = "BAILIWICK_PROFILE", hide_env = true)]
    pub profile: Option<String>,
    /// Connect to the local development cluster started by `bailiwick-node dev`
    #[arg(long, global = true)]
    pub dev: bool,
    /// Answer a query from this policy file alone, without a cluster
    #[arg(long, global = true, value_name = "FILE", conflicts_with_all = ["dev", "nodes", "at", "as_of"])]
    pub policy: Option<PathBuf>,
    /// Client addresses of the nodes, as a comma-separated list of HOST:PORT
    #[arg(long, global = true, value_name = "NODES", value_delimiter = ',')]
    pub nodes: Vec<String>,
    /// CA certificate of the cluster (PEM)
    #[arg(long, global = true, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Client certificate to authenticate with (PEM)
    #[arg(long, global = true, value_name = "FILE")]
    pub certificate: Option<PathBuf>,
    /// Private key of the client certificate (PEM)
    #[arg(long, global = true, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Authenticate with the token in this file instead of a certificate
    #[arg(long, global = true, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long, global = true)]
    pub json: bool,
    /// Print a table as CSV
    #[arg(long, global = true)]
    pub csv: bool,
    /// Reject any command that would make a change
    #[arg(long, global = true)]
    pub read_only: bool,
    /// Consistency level for reads: local, max_staleness=DURATION, at_least=RECEIPT, linearizable
    /// or at_exactly=REVISION [default: local]
    #[arg(long, global = true, value_name = "LEVEL", value_parser = parse_at)]
    pub at: Option<At>,
    /// Read the policy as it was at a time: a date (the end of that day, UTC), `last monday`, an
    /// RFC 3339 timestamp, or a duration ago (2h, 7d)
    #[arg(long, global = true, value_name = "DATE", value_parser = AsOf::parse, conflicts_with = "at")]
    pub as_of: Option<AsOf>,
    /// Request timeout, such as 500ms, 10s or 2m
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse_duration)]
    pub deadline: Option<Duration>,
    /// Idempotency key for a change: retries with the same ID are applied only once
    #[arg(long, global = true, value_name = "ULID")]
    pub request_id: Option<RequestId>,
    /// Confirm wide-reaching, risky and irreversible changes without a prompt
    #[arg(long, global = true)]
    pub yes: bool,
    /// Reason for the change, recorded in the audit log
    #[arg(long, global = true, value_name = "TEXT")]
    pub reason: Option<String>,
    /// After a change, wait up to this long until the followers have it, or else exit with 7
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse_duration, conflicts_with = "policy")]
    pub wait_for_followers: Option<Duration>,
}

impl Common {
    /// The time of `--as-of`, once it is resolved.
    pub(crate) fn pinned_time(&self) -> Option<Tick> {
        match self.as_of {
            Some(AsOf::Resolved(time)) => Some(time),
            Some(AsOf::Text(_)) | None => None,
        }
    }

    /// The flags that select a profile instead. Only `--deadline` and `--read-only` still apply.
    pub fn for_profile(&self, name: &str) -> Self {
        Self {
            profile: Some(name.to_owned()),
            deadline: self.deadline,
            read_only: self.read_only,
            ..Self::default()
        }
    }

    /// The flags that select the same cluster and organisation again, each followed by a space.
    pub fn target_flags(&self) -> String {
        let org = self.org.iter().flat_map(|org| ["--org".to_owned(), org.clone()]);
        self.flags().into_iter().chain(org).map(|word| format!("{word} ")).collect()
    }

    /// The flags that select the same cluster again.
    pub fn flags(&self) -> Vec<String> {
        let nodes = Some(self.nodes.join(",")).filter(|nodes| !nodes.is_empty());
        let file = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let named = [
            ("--profile", self.profile.clone()),
            ("--nodes", nodes),
            ("--ca", file(&self.ca)),
            ("--certificate", file(&self.certificate)),
            ("--key", file(&self.key)),
            ("--token-file", file(&self.token_file)),
        ];
        let dev = self.dev.then(|| "--dev".to_owned());
        dev.into_iter()
            .chain(
                named
                    .into_iter()
                    .flat_map(|(flag, value)| value.map(|value| [flag.to_owned(), value]))
                    .flatten(),
            )
            .collect()
    }
}

/// The arguments of a command line. Two spellings of one command are equal.
#[derive(Clone, Debug, Default)]
pub struct GivenWords(pub Vec<String>);

impl PartialEq for GivenWords {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for GivenWords {}

//! The settings that also have a command-line flag.

use std::ffi::OsStr;
use std::path::PathBuf;

use clap::builder::{PathBufValueParser, RangedU64ValueParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, Command};
use serde::Serialize;

/// Flags that override the environment and the configuration file. Each field is named after its
/// setting.
#[derive(Clone, Debug, Default, Serialize, clap::Args)]
pub struct Overrides {
    /// Data directory for the Raft log, state and snapshots
    #[arg(
        long,
        env = "BAILIWICK_DATA",
        value_name = "DIR",
        value_parser = NamesVariable(PathBufValueParser::new(), "a path")
    )]
    pub data: Option<PathBuf>,
    /// Address of the peer listener, for other nodes
    #[arg(long, env = "BAILIWICK_PEER_LISTEN", value_name = "HOST:PORT")]
    pub peer_listen: Option<String>,
    /// Address of the client listener, for the CLI, the console and the client library
    #[arg(long, env = "BAILIWICK_CLIENT_LISTEN", value_name = "HOST:PORT")]
    pub client_listen: Option<String>,
    /// Address of the HTTP listener, for gateways and monitoring
    #[arg(long, env = "BAILIWICK_WEB_LISTEN", value_name = "HOST:PORT")]
    pub web_listen: Option<String>,
    /// Address of the plain HTTP listener, for probes, metrics and a gateway on this host
    #[arg(long, env = "BAILIWICK_PLAIN_LISTEN", value_name = "HOST:PORT")]
    pub plain_listen: Option<String>,
    /// Maximum staleness in milliseconds, above which checks return `indeterminate`
    #[arg(long, env = "BAILIWICK_STALENESS_BOUND_MS", value_name = "MS", value_parser = number())]
    pub staleness_bound_ms: Option<u64>,
    /// Milliseconds for which checks are still answered after SIGTERM, while `/readyz` fails
    #[arg(long, env = "BAILIWICK_SHUTDOWN_DELAY_MS", value_name = "MS", value_parser = number())]
    pub shutdown_delay_ms: Option<u64>,
}

fn number() -> NamesVariable<RangedU64ValueParser<u64>> {
    NamesVariable(RangedU64ValueParser::new(), "a non-negative integer")
}

/// A value parser, and a description of what it accepts. If an invalid value comes from the flag's
/// variable, the error names the variable; clap would name a flag that the user did not pass.
#[derive(Clone)]
pub struct NamesVariable<P>(pub P, pub &'static str);

impl<P: TypedValueParser> TypedValueParser for NamesVariable<P> {
    type Value = P::Value;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<P::Value, clap::Error> {
        self.0.parse_ref(command, arg, value).map_err(|error| {
            let variable = arg.and_then(Arg::get_env);
            match variable.filter(|name| std::env::var_os(name).as_deref() == Some(value)) {
                None => error,
                Some(name) => clap::Error::raw(
                    ErrorKind::InvalidValue,
                    format!(
                        "environment variable `{}`: invalid value {value:?}: expected {}\n",
                        name.display(),
                        self.1
                    ),
                ),
            }
        })
    }
}

//! The node's command line: `serve`, `dev`, `certs`, `operator`, `backup`, `force-new-cluster` and
//! `audit verify`.

mod backup;
mod certs;
pub mod dev;
mod log_writer;
mod operator;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use bailiwick_storage::Fault;
use clap::{Parser, Subcommand};

use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::recovery::verify;
use crate::server;
use backup::{BackupVerb, Target};
use log_writer::LogWriter;

/// The exit code for a failure that a restart cannot fix, and that needs an operator. The unit in
/// `contrib/systemd` relies on this value.
const EXIT_NO_RESTART: u8 = 78;

/// A replica of Bailiwick: serves checks, takes changes, replicates.
#[derive(Parser)]
#[command(name = "bailiwick-node", version)]
pub struct Cli {
    #[command(subcommand)]
    verb: Verb,
    /// What is logged to standard error, as `tracing` filters have it.
    // A failed heartbeat is retried ten times a second and would be logged each time. Calls that
    // time out are for the caller to report.
    #[arg(
        long,
        global = true,
        env = "BAILIWICK_LOG",
        default_value = "info,openraft=warn,openraft::core::heartbeat=error,tarpc=warn,\
            tarpc::server::in_flight_requests=off,tarpc::client::in_flight_requests=off,\
            rustls=warn"
    )]
    log: String,
}

#[derive(Subcommand)]
enum Verb {
    /// Runs one node from a configuration file.
    #[command(after_help = "Example:\n  bailiwick-node serve --config /etc/bailiwick/node.toml")]
    Serve {
        /// The configuration file (TOML).
        #[arg(long, env = "BAILIWICK_CONFIG")]
        config: PathBuf,
        #[command(flatten)]
        overrides: Overrides,
        /// The data folder was moved whole after its node had stopped. An older copy makes a node forget what it acknowledged, and
        /// the others refuse it.
        #[arg(long)]
        moved: bool,
    },
    /// Runs a three-node cluster on loopback, with generated certificates and a demo organisation.
    #[command(after_help = "Example:\n  bailiwick-node dev\n  bailiwick --dev cluster status")]
    Dev(dev::Options),
    /// Makes certificates for a cluster: its authority, its nodes, its operators. Nothing is overwritten but by --renew.
    #[command(after_help = "\
Examples:
  bailiwick-node certs --dir certs --cluster shop --node 1=10.0.0.1 --node 2=10.0.0.2 --node 3=10.0.0.3
  bailiwick-node certs --dir certs --node 4=10.0.0.4,db4.example     (later, by the same authority)
  bailiwick-node certs --dir certs --renew --node 1                   (before it ends: the node takes it while it runs)
  bailiwick-node certs --dir certs --operator night-shift             (`bailiwick credential create operator` registers it)")]
    Certs(certs::Options),
    /// Lets a platform operator in again when none can sign in, by a new credential.
    #[command(
        after_help = "Example, beside a running node:\n  bailiwick-node operator night-shift \
            --config /etc/bailiwick/node.toml --token-out night-shift.token"
    )]
    Operator(operator::Options),
    /// Backups: from a stopped node's data, verified, restored into a new cluster
    #[command(subcommand, arg_required_else_help = true)]
    Backup(BackupVerb),
    /// Makes a cluster of this node alone, when most nodes are lost for good. CHANGES MAY BE LOST; without --confirm it only says which.
    #[command(after_help = "\
Example:
  bailiwick-node force-new-cluster --config /etc/bailiwick/node.toml                   (says what it would do)
  bailiwick-node force-new-cluster --config /etc/bailiwick/node.toml --confirm prod")]
    ForceNewCluster {
        #[command(flatten)]
        target: Target,
        /// The cluster's name: yes, all other nodes are lost.
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// The audit of a stopped node
    #[command(subcommand, arg_required_else_help = true)]
    Audit(AuditVerb),
}

#[derive(Subcommand)]
enum AuditVerb {
    /// Verifies that no row of the audit was altered, removed or put in: exit code 1 and the place if one was.
    #[command(after_help = "Example:\n  bailiwick-node audit verify --data /var/lib/bailiwick")]
    Verify {
        /// The data folder of a node that doesn't run.
        #[arg(long, env = "BAILIWICK_DATA")]
        data: PathBuf,
    },
}

/// Parses the command line, runs the subcommand, and reports any error.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    let filter = match tracing_subscriber::EnvFilter::try_new(&cli.log) {
        Ok(filter) => filter,
        Err(error) => {
            eprintln!("bailiwick-node: --log `{}`: {error}", cli.log);
            return ExitCode::from(2);
        }
    };
    let mut log = LogWriter::start(std::io::stderr());
    let writer = log.clone();
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(move || writer.clone())
        .with_ansi(false)
        .init();
    let is_node = matches!(cli.verb, Verb::Serve { .. });
    let result = match cli.verb {
        Verb::Serve { config, overrides, moved } => Config::load(&config, &overrides)
            .map_err(BoxError::from)
            .and_then(|config| server::serve(config, moved)),
        Verb::Dev(options) => dev::run(options),
        Verb::Certs(options) => certs::run(&options),
        Verb::Operator(options) => operator::run(&options).map(|token| println!("{token}")),
        Verb::Backup(verb) => backup::run(&verb).map(|output| println!("{output}")),
        Verb::ForceNewCluster { target, confirm } => {
            backup::force_new_cluster(&target, confirm.as_deref())
                .map(|output| println!("{output}"))
        }
        Verb::Audit(AuditVerb::Verify { data }) => {
            verify::verify(&data).map(|output| println!("{output}"))
        }
    };
    let code = match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // `eprintln` would block if nobody reads standard error.
            drop(log.write_all(format!("bailiwick-node: {error}\n").as_bytes()));
            if is_node && needs_operator(error) {
                ExitCode::from(EXIT_NO_RESTART)
            } else {
                ExitCode::FAILURE
            }
        }
    };
    drop(log.flush());
    code
}

/// Whether the node stopped for a permanent fault in its data directory, rather than for a device
/// error or another condition that may be transient.
fn needs_operator(error: BoxError) -> bool {
    error.downcast::<Fault>().is_ok_and(|fault| !fault.kind.may_pass())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_storage::FaultKind;

    #[test]
    fn only_a_permanent_storage_fault_needs_an_operator() {
        let needs_operator_for = |kind| needs_operator(Fault::new(kind, "data", "wrong").into());
        assert!(
            needs_operator_for(FaultKind::Stranger)
                && needs_operator_for(FaultKind::Rules)
                && !needs_operator_for(FaultKind::Full)
        );
        assert!(!needs_operator("the address is taken".into()));
    }
}

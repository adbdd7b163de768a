//! The node's command line: `serve`, `dev`, `certs`, `operator`, `backup`, `force-new-cluster` and `audit verify`.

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

/// The exit code of a node that would end again however often it is started, until a person has seen to it. `contrib/systemd` knows it.
const EXIT_NO_RESTART: u8 = 78;

/// A replica of Bailiwick: serves checks, takes changes, replicates.
#[derive(Parser)]
#[command(name = "bailiwick-node", version)]
pub struct Cli {
    #[command(subcommand)]
    verb: Verb,
    /// What is logged to standard error, as `tracing` filters have it.
    // A heartbeat that fails is tried again ten times a second, and logged each time. Calls that take too long are the caller's to know.
    #[arg(
        long,
        global = true,
        env = "BAILIWICK_LOG",
        default_value = "info,openraft=warn,openraft::core::heartbeat=error,tarpc=warn,tarpc::server::in_flight_requests=off,tarpc::client::in_flight_requests=off,rustls=warn"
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
        after_help = "Example, beside a running node:\n  bailiwick-node operator night-shift --config /etc/bailiwick/node.toml --token-out night-shift.token"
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

/// Parses, runs, says what went wrong.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    let filter = match tracing_subscriber::EnvFilter::try_new(&cli.log) {
        Ok(filter) => filter,
        Err(why) => {
            eprintln!("bailiwick-node: --log `{}`: {why}", cli.log);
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
        Verb::Backup(verb) => backup::run(&verb).map(|said| println!("{said}")),
        Verb::ForceNewCluster { target, confirm } => {
            backup::force_new_cluster(&target, confirm.as_deref()).map(|said| println!("{said}"))
        }
        Verb::Audit(AuditVerb::Verify { data }) => {
            verify::verify(&data).map(|said| println!("{said}"))
        }
    };
    let code = match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            // Not by `eprintln`, which would wait for whoever reads the log.
            drop(log.write_all(format!("bailiwick-node: {why}\n").as_bytes()));
            if is_node && needs_operator(why) {
                ExitCode::from(EXIT_NO_RESTART)
            } else {
                ExitCode::FAILURE
            }
        }
    };
    drop(log.flush());
    code
}

/// Whether what ended a node is wrong with its data folder, and not with the device or with anything else that may pass.
fn needs_operator(why: BoxError) -> bool {
    why.downcast::<Fault>().is_ok_and(|fault| !fault.kind.may_pass())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_storage::FaultKind;

    #[test]
    fn only_a_data_folder_that_is_wrong_needs_a_person() {
        let ended = |kind| needs_operator(Fault::new(kind, "data", "wrong").into());
        assert!(ended(FaultKind::Stranger) && ended(FaultKind::Rules) && !ended(FaultKind::Full));
        assert!(!needs_operator("the address is taken".into()));
    }
}

//! The `backup` and `force-new-cluster` subcommands.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::recovery::{files, restore, survivor};

/// Subcommands of `backup`.
#[derive(Subcommand)]
pub enum BackupVerb {
    /// Create a backup from a stopped node's data; for a running cluster, use
    /// `bailiwick cluster backup`
    #[command(after_help = "Example:\n  bailiwick-node backup create prod.backup --data \
            /var/lib/bailiwick")]
    Create {
        /// Backup file to create; must not exist
        file: PathBuf,
        /// Data directory of a stopped node
        #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
        data: PathBuf,
    },
    /// Verify a backup and summarise its contents; exit with code 1 if it cannot be restored
    #[command(after_help = "Example:\n  bailiwick-node backup verify prod.backup")]
    Verify {
        /// Backup file
        file: PathBuf,
    },
    /// Restore a backup onto the first node of a new cluster; the other nodes start empty
    #[command(after_help = "\
Example, on the node with the lowest ID in `initial_members`:
  bailiwick-node backup restore prod.backup --config /etc/bailiwick/node.toml

Then start all nodes. The other nodes must have empty data directories.")]
    Restore {
        /// Backup file
        file: PathBuf,
        /// The first node of the new cluster.
        #[command(flatten)]
        target: Target,
    },
}

/// The first node of a restored or re-formed cluster.
#[derive(Args)]
pub struct Target {
    /// Configuration file of the node (TOML); environment variables override it, as for `serve`
    #[arg(long, env = "BAILIWICK_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Data directory [default: `data` in the configuration file]
    #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// Register this certificate (PEM) as a platform operator, if all existing operator credentials
    /// are lost
    #[arg(long, value_name = "FILE")]
    operator: Option<PathBuf>,
}

impl Target {
    fn config(&self) -> Result<Config, BoxError> {
        Ok(Config::of_process(
            self.config.as_deref(),
            &Overrides { data: self.data.clone(), ..Overrides::default() },
        )?)
    }
}

/// Runs the subcommand and returns the text to print.
pub fn run(verb: &BackupVerb) -> Result<String, BoxError> {
    match verb {
        BackupVerb::Create { file, data } => block_on(files::create(file, data)),
        BackupVerb::Verify { file } => files::verify(file),
        BackupVerb::Restore { file, target } => {
            block_on(restore::restore(file, &target.config()?, target.operator.as_deref()))
        }
    }
}

/// Forms a single-node cluster. Unless `confirm` is the cluster's name, only describes what would
/// happen.
pub fn force_new_cluster(target: &Target, confirm: Option<&str>) -> Result<String, BoxError> {
    block_on(survivor::force(&target.config()?, confirm, target.operator.as_deref()))
}

fn block_on<T>(work: impl Future<Output = Result<T, BoxError>>) -> Result<T, BoxError> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?
        .block_on(work)
}

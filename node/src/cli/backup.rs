//! The `backup` and `force-new-cluster` subcommands.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::recovery::{files, restore, survivor};

/// What can be done with backups.
#[derive(Subcommand)]
pub enum BackupVerb {
    /// Writes a backup from a stopped node's data. From a running cluster, `bailiwick cluster backup` takes one.
    #[command(after_help = "Example:\n  bailiwick-node backup create prod.backup --data \
            /var/lib/bailiwick")]
    Create {
        /// The file to write; it must not be there.
        file: PathBuf,
        /// The data folder of a node that doesn't run.
        #[arg(long, env = "BAILIWICK_DATA")]
        data: PathBuf,
    },
    /// Reads all of a backup and says what it holds: exit code 1 and what is wrong if it can't be restored.
    #[command(after_help = "Example:\n  bailiwick-node backup verify prod.backup")]
    Verify {
        /// The backup.
        file: PathBuf,
    },
    /// Makes the data of a new cluster's first node from a backup; the other nodes start on empty folders.
    #[command(after_help = "\
Example, on the node with the least id of `initial_members`:
  bailiwick-node backup restore prod.backup --config /etc/bailiwick/node.toml
Then start all nodes, the others with empty data folders.")]
    Restore {
        /// The backup.
        file: PathBuf,
        /// The node that the cluster goes on from.
        #[command(flatten)]
        target: Target,
    },
}

/// The node that a cluster goes on from.
#[derive(Args)]
pub struct Target {
    /// The node's configuration file (TOML).
    #[arg(long, env = "BAILIWICK_CONFIG")]
    config: PathBuf,
    /// Folder for log, state and snapshots, if not the configuration's.
    #[arg(long, env = "BAILIWICK_DATA")]
    data: Option<PathBuf>,
    /// A certificate (PEM) that is to let in as a platform operator, where all those that the cluster knows are lost.
    #[arg(long, value_name = "FILE")]
    operator: Option<PathBuf>,
}

impl Target {
    fn config(&self) -> Result<Config, BoxError> {
        Ok(Config::load(
            &self.config,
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

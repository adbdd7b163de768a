//! The `backup` and `force-new-cluster` subcommands.

use std::path::PathBuf;

use bailiwick_encryption::Recipients;
use clap::{Args, Subcommand};

use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::recovery::{Input, files, restore, survivor};

/// Subcommands of `backup`.
#[derive(Subcommand)]
pub enum BackupVerb {
    /// Create a backup from a stopped node's data; for a running cluster, use
    /// `bailiwick cluster backup`
    #[command(after_help = "Example:\n  bailiwick-node backup create prod.backup --data \
            /var/lib/bailiwick")]
    Create {
        /// Backup file to create, which must not exist, or `-` for standard output
        file: PathBuf,
        /// Data directory of a stopped node
        #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
        data: PathBuf,
        /// Encrypt the backup to this age public key; can be repeated
        #[arg(long, value_name = "RECIPIENT")]
        encrypt_to: Vec<String>,
        /// Encrypt the backup to the age public keys in this file, one per line; can be repeated
        #[arg(long, value_name = "FILE")]
        recipients_file: Vec<PathBuf>,
    },
    /// Verify a backup and summarise its contents; exit with code 1 if it cannot be restored
    #[command(after_help = "\
Examples:
  bailiwick-node backup verify prod.backup
  bailiwick-node backup verify prod.backup.age --identity backup.key")]
    Verify {
        /// The backup.
        #[command(flatten)]
        source: Source,
    },
    /// Restore a backup onto the first node of a new cluster; the other nodes start empty
    #[command(after_help = "\
Example, on the node with the lowest ID in `initial_members`:
  bailiwick-node backup restore prod.backup --config /etc/bailiwick/node.toml

Then start all nodes. The other nodes must have empty data directories.")]
    Restore {
        /// The backup.
        #[command(flatten)]
        source: Source,
        /// The first node of the new cluster.
        #[command(flatten)]
        target: Target,
    },
}

/// A backup to read.
#[derive(Args)]
pub struct Source {
    /// Backup file, or `-` for standard input
    file: PathBuf,
    /// File with the age private key of an encrypted backup; can be repeated
    #[arg(long, value_name = "FILE")]
    identity: Vec<PathBuf>,
}

impl Source {
    fn open(&self) -> Result<Input, BoxError> {
        Input::open(&self.file, &self.identity)
    }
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
    /// Register this certificate (PEM) as a platform operator, unless it is one already; a restore
    /// defaults to `first_operator`
    #[arg(long, value_name = "FILE")]
    operator: Option<PathBuf>,
}

impl Target {
    fn config(&self) -> Result<Config, BoxError> {
        let overrides = Overrides { data: self.data.clone(), ..Overrides::default() };
        Ok(Config::of_process(self.config.as_deref(), &overrides)?)
    }
}

/// Runs the subcommand and prints its summary.
pub fn run(verb: &BackupVerb) -> Result<(), BoxError> {
    let summary = match verb {
        BackupVerb::Create { file, data, encrypt_to, recipients_file } => {
            let recipients = Recipients::load(encrypt_to, recipients_file)?;
            let summary = files::create(file, data, &recipients)?;
            if file.as_os_str() == "-" {
                // Standard output carries the backup itself.
                eprintln!("{summary}");
                return Ok(());
            }
            summary
        }
        BackupVerb::Verify { source } => files::verify(source.open()?)?,
        BackupVerb::Restore { source, target } => {
            let config = target.config()?;
            block_on(restore::restore(source.open()?, &config, target.operator.as_deref()))?
        }
    };

    println!("{summary}");
    Ok(())
}

/// Forms a single-node cluster. Unless `confirm` is the cluster's name, only describes what would
/// happen.
pub fn force_new_cluster(target: &Target, confirm: Option<&str>) -> Result<String, BoxError> {
    block_on(survivor::force_new_cluster(&target.config()?, confirm, target.operator.as_deref()))
}

fn block_on<T>(work: impl Future<Output = Result<T, BoxError>>) -> Result<T, BoxError> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?
        .block_on(work)
}

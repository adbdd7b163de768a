//! Reads and raises the cluster version through the command line.

use serde_json::Value;

use super::cli::Cli;
use super::wait::{BOUND, until};

/// The arguments that raise the cluster version.
pub const UPGRADE: &[&str] = &["cluster", "upgrade", "--yes"];
/// The command text of the resulting audit entry.
pub const UPGRADE_EVENT: &str = "cluster upgrade to version 5";

/// Returns the cluster version, or `None` if `cluster status` reports none.
pub fn cluster_version(cli: &Cli) -> Option<u64> {
    let ran = cli.run(&["cluster", "status", "--json"]);
    serde_json::from_str::<Value>(&ran.stdout).ok()?["cluster_version"].as_u64()
}

/// Repeats `cluster upgrade` until it succeeds and `cluster status` reports version 5.
pub async fn complete(cli: &Cli) {
    until("the upgrade to cluster version 5", BOUND, async || {
        let ran = cli.run(UPGRADE);
        match (ran.code, cluster_version(cli)) {
            (0, Some(5)) => Ok(()),
            (_, version) => Err(format!("version {version:?} after {ran}")),
        }
    })
    .await;
}

//! Upgrades of three nodes behind nginx, under continuous checks and writes.
//!
//! - `run` owns the cluster and verifies each stage; `checks` sends requests through nginx.
//! - `roll` replaces the nodes, one by one or all at once.
//!
//! Each upgrade prints a summary of its stages. It panics if a check fails while a node is up, an
//! acknowledged change is lost or applied twice, the nodes differ, or the cluster does not reach
//! version 5 by itself.

mod checks;
mod roll;
mod run;

use bailiwick_policy::version::ClusterVersion;

use super::Programs;
use run::{Build, Run};

/// How nodes are taken down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shutdown {
    /// SIGTERM, after which the node must exit successfully.
    Clean,
    /// SIGKILL.
    Kill,
}

/// Rolls a cluster forward from `version`, and then upgrades it. One that starts at version 5 is
/// first rolled back, and forward again.
pub async fn check_rolling(
    old: &Programs,
    new: &Programs,
    version: ClusterVersion,
    shutdown: Shutdown,
) {
    let mut run = Run::start(old, new, version, shutdown).await;

    let mut stages = vec![("roll forward", Build::New)];
    if version == ClusterVersion::V5 {
        stages.extend([("roll back", Build::Old), ("roll forward again", Build::New)]);
    }
    for (name, build) in stages {
        let stage = run.begin(name).await;
        roll::replace_nodes(&run, &stage, build).await;
        run.verify(stage, ClusterVersion::V5).await;
    }
    run.upgrade().await;
}

/// Kills all nodes of a cluster at `version`, and starts the new build on their directories. One
/// that starts at version 5 then returns to the old build in the same way.
pub async fn check_outage(old: &Programs, new: &Programs, version: ClusterVersion) {
    let mut run = Run::start(old, new, version, Shutdown::Kill).await;

    let mut stages = vec![("kill all, start the new build", Build::New)];
    if version == ClusterVersion::V5 {
        stages.push(("kill all, start the old build", Build::Old));
    }
    for (name, build) in stages {
        let mut stage = run.begin(name).await;
        roll::kill_all(&run, &mut stage, build).await;
        run.verify(stage, ClusterVersion::V5).await;
    }
}

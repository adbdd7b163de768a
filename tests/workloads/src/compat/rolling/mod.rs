//! The rolling upgrade of three nodes behind nginx, under continuous checks and writes.
//!
//! - `run` owns the cluster and verifies each stage; `checks` sends requests through nginx.
//! - `roll` replaces the nodes one by one.
//! - `upgrade` raises the cluster version.
//! - `old_build` verifies that the old build is shut out afterwards.

mod checks;
mod old_build;
mod roll;
mod run;
mod upgrade;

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

/// Rolls a cluster forward, back and forward again, and then raises the cluster version if the new
/// build has a later one. Prints a summary of each stage.
///
/// # Panics
/// If a check fails, an acknowledged change is lost or applied twice, or the nodes differ.
pub async fn check(old: &Programs, new: &Programs, shutdown: Shutdown) {
    let mut run = Run::start(old, new, shutdown).await;

    let stage = run.begin("roll forward").await;
    roll::replace_nodes(&run, &stage, Build::New).await;
    run.verify(stage).await;

    let stage = run.begin("roll back").await;
    roll::replace_nodes(&run, &stage, Build::Old).await;
    run.verify(stage).await;

    let stage = run.begin("roll forward again").await;
    roll::replace_nodes(&run, &stage, Build::New).await;
    run.verify(stage).await;

    if run.can_upgrade {
        let stage = run.begin("cluster upgrade").await;
        upgrade::raise_version(&run).await;
        run.verify(stage).await;
    }

    if shutdown == Shutdown::Kill {
        let mut stage = run.begin("kill all nodes").await;
        roll::kill_all(&run, &mut stage).await;
        run.verify(stage).await;
    }

    let stage = run.begin("restart each leader").await;
    roll::restart_nodes(&run, &stage).await;
    run.verify(stage).await;

    if run.can_upgrade {
        let stage = run.begin("refuse the old build").await;
        old_build::check_data_is_refused(&run).await;
        old_build::check_empty_node_is_refused(&mut run.cluster).await;
        run.verify(stage).await;

        upgrade::assert_upgraded_once(&run);
    }
}

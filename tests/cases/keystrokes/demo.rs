//! Loads the demo organisation once per test run, and gives each test a copy.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use bailiwick_node::cli::dev::calls::Calls;
use bailiwick_node::cli::dev::demo::{self, ORG};
use bailiwick_tests::harness::{Cluster, Settings, code};
use tempfile::NamedTempFile;

use crate::support::one_node;

/// Starts a cluster that has the demo.
pub async fn start(settings: Settings) -> Cluster {
    let backup = copy_backup().await;
    let cluster = Cluster::restore(backup.path(), settings).await;
    cluster.equal().await;
    cluster
}

/// Returns a copy of this run's backup. Another run's would not do, because the code may have
/// changed, and the demo's time limits count from its loading.
async fn copy_backup() -> NamedTempFile {
    let lock = File::create(shared_path("demo.lock")).expect("a lock file");
    lock.lock().expect("the lock");

    let run = std::env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| std::process::id().to_string());
    let directory = shared_path("demo");
    let backup = directory.join(run);
    if !backup.exists() {
        drop(fs::remove_dir_all(&directory));
        fs::create_dir(&directory).expect("a directory");
        create_backup(&backup).await;
    }

    let copy = NamedTempFile::new().expect("a temporary file");
    fs::copy(&backup, &copy).expect("a copy");
    copy
}

async fn create_backup(file: &Path) {
    let cluster = Cluster::start(one_node()).await;
    let calls = Calls::new(&cluster.ca(), cluster.operator(), cluster.addresses()).expect("TLS");
    demo::load(&calls, &code(ORG)).await.expect("the demo loads");

    cluster.cli(ORG).expect(0, &["cluster", "backup", &file.display().to_string()]);
}

fn shared_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

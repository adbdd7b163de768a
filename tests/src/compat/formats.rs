//! Data fixtures of the cluster versions after 1, in `tests/formats/`. They hold what the commands
//! of a release's fixtures leave in a new cluster of that version.

use std::path::PathBuf;

use bailiwick_policy::version::{ClusterVersion, VersionRange};

use super::{Programs, Release, copy_directory, data};

/// The release whose commands and configuration the fixtures use.
const BASE: &str = "4a0de200";

/// Asserts that a stopped directory, a killed one and a backup of this version open whole. With
/// `GOLDEN_ADD=1`, records the fixtures of the newest version if they are missing.
pub async fn check(version: ClusterVersion, programs: &Programs) {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let base = Release::new(BASE);
    copy_directory(&base.directory, scratch.path());
    let release = Release { directory: scratch.path().to_owned(), ..base };

    let fixtures = directory(version);
    if !fixtures.exists() {
        assert!(
            version == VersionRange::SUPPORTED.max && std::env::var_os("GOLDEN_ADD").is_some(),
            "`{}` is missing: run with GOLDEN_ADD=1 to record it",
            fixtures.display()
        );
        data::record(&release, programs).await;
        std::fs::create_dir_all(&fixtures).expect("the directory is created");
        for name in data::FILES {
            std::fs::copy(release.directory.join(name), fixtures.join(name)).expect("a copy");
        }
    }
    copy_directory(&fixtures, scratch.path());
    data::check_stopped(&release, programs).await;
    data::check_killed(&release, programs).await;
    data::check_backup(&release, programs).await;
}

fn directory(version: ClusterVersion) -> PathBuf {
    crate::tidy::root().join(format!("tests/formats/cluster-version-{version}"))
}

//! Data fixtures of the cluster versions that no release has yet, in `tests/formats/`. They hold
//! what the commands of the newest release leave in a new cluster of that version.

use bailiwick_policy::version::{ClusterVersion, VersionRange};

use super::{NEWEST_RELEASE, Programs, Release, copy_directory, data};

/// Asserts that a stopped directory, a killed one and a backup of this version open whole. With
/// `GOLDEN_ADD=1`, records the fixtures of the newest version if they are missing.
pub async fn check(version: ClusterVersion, programs: &Programs) {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let base = Release::new(NEWEST_RELEASE);
    copy_directory(&base.directory, scratch.path());
    let release = Release { directory: scratch.path().to_owned(), ..base };

    let fixtures = crate::tidy::root().join(format!("tests/formats/cluster-version-{version}"));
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

//! The data fixtures in `tests/formats/`: a whole log of cluster version 1, and the data of the
//! cluster versions that no release has yet. The latter hold what the commands of the newest release,
//! and then those in `tests/formats/additions/`, leave in a new cluster of that version.

use std::path::{Path, PathBuf};

use bailiwick_policy::object::Object;
use bailiwick_policy::version::{ClusterVersion, VersionRange};

use super::{NEWEST_RELEASE, Programs, Release, Transcript, copy_directory, data, read};

/// Asserts that a log of cluster version 1 replays to its recorded history. 9dcfe096 wrote the log
/// while it ran its `commands.txt`, so it has rejected commands too.
pub async fn check_version_1_log(programs: &Programs) {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let release = copy_of_newest_release(scratch.path());
    copy_directory(&fixtures(ClusterVersion::V1), scratch.path());
    data::check_replay(&release, programs).await;
}

/// Asserts that a stopped directory, a killed one and a backup of this version open whole, and
/// returns their objects. With `GOLDEN_ADD=1`, records the fixtures of the newest version if they
/// are missing.
pub async fn check(version: ClusterVersion, programs: &Programs) -> Vec<Object> {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let release = copy_of_newest_release(scratch.path());
    copy_directory(&additions().join("files"), &scratch.path().join("files"));

    let fixtures = fixtures(version);
    if !fixtures.exists() {
        assert!(
            version == VersionRange::SUPPORTED.max && std::env::var_os("GOLDEN_ADD").is_some(),
            "`{}` is missing: run with GOLDEN_ADD=1 to record it",
            fixtures.display()
        );
        record(&release, programs).await;
        std::fs::create_dir_all(&fixtures).expect("the directory is created");
        for name in data::FILES {
            std::fs::copy(release.directory.join(name), fixtures.join(name)).expect("a copy");
        }
    }
    copy_directory(&fixtures, scratch.path());
    data::check_stopped(&release, programs).await;
    data::check_killed(&release, programs).await;
    data::check_backup(&release, programs).await;
    data::objects(&release, programs).await
}

fn copy_of_newest_release(directory: &Path) -> Release {
    let release = Release::new(NEWEST_RELEASE);
    copy_directory(&release.directory, directory);
    Release { directory: directory.to_owned(), ..release }
}

fn fixtures(version: ClusterVersion) -> PathBuf {
    crate::tidy::root().join(format!("tests/formats/cluster-version-{version}"))
}

fn additions() -> PathBuf {
    crate::tidy::root().join("tests/formats/additions")
}

/// Appends the additions to the release's transcripts, and records them. Each must succeed.
async fn record(release: &Release, programs: &Programs) {
    let directory = additions();
    let released = [data::PENDING, data::QUERIES, data::RESOLVE].map(|name| {
        let mut transcript = release.transcript(name);
        let released = transcript.steps.len();
        let additions = directory.join(name);
        if read(&additions).lines().any(|line| line.starts_with("$ ")) {
            transcript.steps.extend(Transcript::read(&additions).steps);
        }
        transcript.write(&release.directory);
        (name, released)
    });
    data::record(release, programs).await;
    for (name, released) in released {
        for step in &release.transcript(name).steps[released..] {
            assert_eq!(step.result["exit"], 0, "{name}: {}: {}", step.input, step.result);
        }
    }
}

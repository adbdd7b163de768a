//! Tests a release's binaries against the current ones, or records its fixtures. `scripts/compat`
//! builds the binaries and runs this.

mod rolling;

use std::path::PathBuf;

use bailiwick_policy::version::ClusterVersion;
use bailiwick_tests::compat::{
    Programs, Release, Sandbox, commands, copy_directory, data, follower, http, local_limits,
    mixed, newer_objects, options, requests,
};
use clap::Args;

use rolling::Shutdown;

/// Test compatibility with a release, or record the release's fixtures
#[derive(Args)]
pub struct Options {
    /// Released commit, as named in tests/compat
    commit: String,
    /// Directory that contains the release's binaries
    #[arg(long)]
    old: PathBuf,
    /// Directory that contains the current binaries
    #[arg(long, required_unless_present = "record")]
    new: Option<PathBuf>,
    /// Record the release's fixtures instead of testing.
    #[arg(long, conflicts_with = "new")]
    record: bool,
}

pub async fn run(options: Options) -> Result<(), String> {
    let release = Release::new(&options.commit);
    let old = Programs::in_directory(&options.old);
    match options.new {
        Some(new) => test(&release, &old, &Programs::in_directory(&new)).await,
        None => record(&release, &old).await,
    }
    Ok(())
}

async fn record(release: &Release, programs: &Programs) {
    let directory = &release.directory;
    options::record(&Sandbox::new(release, programs, 1).await).await.write(directory);
    data::record(release, programs).await;
    requests::record(release, programs).await.write(directory);
    if !release.is_first() {
        http::observe(release, programs).await.write(directory);
    }
    if release.has(follower::FOLLOWER) {
        follower::record(release, programs).await;
    }
}

async fn test(release: &Release, old: &Programs, new: &Programs) {
    let stage = |name: &str| eprintln!("== {}: {name}", release.commit);

    stage("the old command line against a new node");
    let programs = Programs { node: new.node.clone(), cli: old.cli.clone() };
    release.assert_compatible(&commands::observe(release, &programs).await);

    stage("the new command line against an old node");
    let programs = Programs { node: old.node.clone(), cli: new.cli.clone() };
    release.assert_compatible(&commands::observe(release, &programs).await);

    stage("data freshly written by an old node, opened by a new node");
    let scratch = tempfile::tempdir().expect("a temporary directory");
    copy_directory(&release.directory, scratch.path());
    let fresh = Release { directory: scratch.path().to_owned(), ..release.clone() };
    data::record(&fresh, old).await;
    data::check_stopped(&fresh, new).await;
    if release.is_first() {
        data::check_migration(&fresh, old, new).await;
        return;
    }
    data::check_killed(&fresh, new).await;
    data::check_backup(&fresh, new).await;

    if release.has(follower::FOLLOWER) {
        stage("an old follower of a new node");
        follower::check_live(release, new, old).await;

        stage("a new follower of an old node");
        follower::check_live(release, old, new).await;
    }

    // The objects of these checks are those of cluster version 4.
    if release.has(follower::FOLLOWER) && old.cluster_version().await < ClusterVersion::V4 {
        stage("an old follower and an old CLI beside objects that they do not know");
        newer_objects::check_follower(release, old, new).await;
        newer_objects::check_export(release, old, new).await;
    }

    if release.commit == local_limits::RELEASE {
        stage("local limits across an upgrade, with an old follower and an old CLI");
        local_limits::check_upgrade(release, old, new).await;
    }

    stage("every command on a cluster of old and new nodes");
    mixed::check_commands(release, old, new).await;

    stage("a rolling upgrade behind nginx, with clean stops");
    rolling::check(old, new, Shutdown::Clean).await;

    stage("a rolling upgrade behind nginx, with kill -9");
    rolling::check(old, new, Shutdown::Kill).await;
}

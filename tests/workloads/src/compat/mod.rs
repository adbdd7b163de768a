//! Tests the preceding release's binaries against the current ones, or records a release's
//! fixtures. `scripts/compat` builds the binaries and runs this.

mod rolling;

use std::path::PathBuf;

use bailiwick_policy::version::ClusterVersion;
use bailiwick_tests::compat::{
    Programs, Release, Sandbox, commands, copy_directory, data, follower, http, mixed, options,
    requests,
};
use clap::Args;

use rolling::Shutdown;

/// Test compatibility with the preceding release, or record a release's fixtures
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
    /// Only upgrade running clusters
    #[arg(long, conflicts_with = "record")]
    rolling: bool,
    /// Cluster version at which an upgraded cluster starts; can be repeated
    #[arg(
        long,
        value_name = "N",
        default_values_t = [1, 4, 5],
        value_parser = clap::value_parser!(u32).range(1..=5),
        conflicts_with = "record"
    )]
    cluster_version: Vec<u32>,
}

pub async fn run(options: Options) -> Result<(), String> {
    let release = Release::new(&options.commit);
    let old = Programs::released(&options.old);
    let Some(new) = options.new.as_deref().map(Programs::in_directory) else {
        record(&release, &old).await;
        return Ok(());
    };

    if !options.rolling {
        test_interfaces(&release, &old, &new).await;
    }
    for version in options.cluster_version {
        test_upgrades(&release, &old, &new, ClusterVersion(version)).await;
    }
    Ok(())
}

async fn record(release: &Release, programs: &Programs) {
    let directory = &release.directory;
    options::record(&Sandbox::new(release, programs, 1).await).await.write(directory);
    data::record(release, programs).await;
    requests::record(release, programs).await.write(directory);
    http::observe(release, programs).await.write(directory);
    follower::record(release, programs).await;
}

/// Mixes the clients, nodes, followers and data of the two builds.
async fn test_interfaces(release: &Release, old: &Programs, new: &Programs) {
    let stage = |name: &str| eprintln!("== {}: {name}", release.commit);

    let version = old.cluster_version().await;
    for (name, programs) in [
        ("the old command line against a new node", old.with_node_of(new)),
        ("the new command line against an old node", new.with_node_of(old)),
    ] {
        stage(name);
        release.assert_compatible(&commands::observe_mixed(release, &programs, version).await);
    }

    stage("data freshly written by an old node, opened by a new node");
    let scratch = tempfile::tempdir().expect("a temporary directory");
    copy_directory(&release.directory, scratch.path());
    let fresh = Release { directory: scratch.path().to_owned(), ..release.clone() };
    data::record(&fresh, old).await;
    data::check_stopped(&fresh, new).await;
    data::check_killed(&fresh, new).await;
    data::check_backup(&fresh, new).await;

    stage("an old follower of a new node");
    follower::check_live(release, new, old).await;

    stage("an old follower after the cluster version is raised");
    follower::check_after_upgrade(release, new, old).await;

    stage("a new follower of an old node");
    follower::check_live(release, old, new).await;

    stage("every command on a cluster of old and new nodes");
    mixed::check_commands(release, old, new).await;
}

/// Upgrades running clusters that the old build has formed at `version`.
async fn test_upgrades(release: &Release, old: &Programs, new: &Programs, version: ClusterVersion) {
    let stage =
        |name: &str| eprintln!("== {} at cluster version {version}: {name}", release.commit);

    stage("a rolling upgrade with clean stops");
    rolling::check_rolling(old, new, version, Shutdown::Clean).await;

    stage("a rolling upgrade with kill -9");
    rolling::check_rolling(old, new, version, Shutdown::Kill).await;

    stage("an upgrade after kill -9 of all nodes");
    rolling::check_outage(old, new, version).await;
}

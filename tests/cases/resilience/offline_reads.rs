//! `audit verify`, `backup create` and a dry run of `force-new-cluster` leave a data directory as
//! it is. The storage crate's `disk_faults` asserts the same after each kind of damage.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bailiwick_tests::compat::{Release, Sandbox, data};
use bailiwick_tests::harness::*;

use crate::compat::programs;
use crate::support::one_node;

/// Everything at and below a path, with its time of modification and its content.
fn contents(path: &Path) -> BTreeMap<PathBuf, (SystemTime, Vec<u8>)> {
    let modified = path.metadata().and_then(|it| it.modified()).expect("a time");
    let bytes = if path.is_dir() { Vec::new() } else { fs::read(path).expect("a file") };

    let mut found = BTreeMap::from([(path.to_owned(), (modified, bytes))]);
    for entry in fs::read_dir(path).into_iter().flatten() {
        found.extend(contents(&entry.expect("an entry").path()));
    }
    found
}

/// Runs `audit verify`, `backup create` and `force-new-cluster`, and asserts that none of them
/// changes the directory. The backup is the file `offline.backup` beside it.
pub(super) fn read_offline(cli: &Cli, data: &Path, config: &Path) -> [Ran; 3] {
    let backup = data.with_file_name("offline.backup");
    drop(fs::remove_file(&backup));

    let backup = backup.display().to_string();
    let directory = format!("--data={}", data.display());
    let config = format!("--config={}", config.display());
    let commands: [&[&str]; 3] = [
        &["audit", "verify", &directory],
        &["backup", "create", &backup, &directory],
        &["force-new-cluster", &config, &directory],
    ];

    let before = contents(data);
    commands.map(|command| {
        let ran = cli.run(command);
        assert!(contents(data) == before, "{command:?} has changed the directory: {ran}");
        ran
    })
}

/// Asserts that the backup of [`read_offline`] is valid, and returns its description.
fn verify_backup(cli: &Cli, data: &Path) -> String {
    let backup = data.with_file_name("offline.backup").display().to_string();
    cli.expect(0, &["backup", "verify", &backup]).stdout
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_a_killed_and_a_torn_directory_stay_as_they_are() {
    let cluster = Cluster::start(one_node()).await;
    let cli = cluster.node_cli();
    let data = cluster.data(1);
    seed::retailer(&cluster.node(1).caller, "acme", 4).await;
    let (_, content, _) = cluster.equal().await;

    let assert_read_whole = || {
        for ran in read_offline(&cli, &data, &cluster.config(1)) {
            assert!(ran.code == 0 && !ran.stdout.contains("damaged"), "{ran}");
        }
        assert!(verify_backup(&cli, &data).contains(&content));
    };

    cluster.stop(1);
    assert_read_whole();

    cluster.start_node(1).await;
    cluster.fresh().await;
    cluster.node(1).process.kill();
    assert_read_whole();

    // A start would cut these tails.
    for wal in power_loss::files(&data).iter().filter(|it| it.extension() == Some("log".as_ref())) {
        let mut file = fs::OpenOptions::new().append(true).open(wal).expect("a file");
        file.write_all(b"an incomplete record").expect("a tail");
    }
    assert_read_whole();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_directories_of_every_release_stay_as_they_are() {
    for release in Release::all() {
        for archive in [data::STOPPED, data::KILLED].into_iter().filter(|it| release.has(it)) {
            let sandbox = Sandbox::new(&release, &programs(), 1).await;
            sandbox.unpack(archive).await;
            let cli = Cli::bare(&programs().node, &sandbox.path(""));
            let directory = sandbox.path("data-1");
            let config = sandbox.path("node-1.toml");

            let [verified, backed_up, dry_run] = read_offline(&cli, &directory, &config);
            if release.is_first() && archive == data::KILLED {
                assert!(backed_up.stderr.contains("upgrade in two steps"), "{backed_up}");
                continue;
            }
            assert!(verified.code == 0 && backed_up.code == 0, "{verified}{backed_up}");
            assert!(dry_run.to_string().contains("already the only member"), "{dry_run}");
            let with_log = verify_backup(&cli, &directory);

            fs::remove_dir_all(directory.join("raft")).expect("the log is lost");
            let [_, backed_up, dry_run] = read_offline(&cli, &directory, &config);
            assert!(backed_up.stdout.contains("Raft log is damaged"), "{backed_up}");
            assert!(dry_run.stderr.contains("Nothing was changed"), "{dry_run}");
            assert!(archive == data::KILLED || verify_backup(&cli, &directory) == with_log);
        }
    }
}

//! Root must not leave files in a data directory that the node's own user could not write.

use bailiwick_tests::harness::{Cluster, Progress};

use crate::support::one_node;

#[tokio::test(flavor = "multi_thread")]
async fn root_does_not_open_another_users_data_directory() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    cluster.stop(1);
    let (cli, foreign) = (cluster.node_cli(), cluster.directory().join("foreign"));
    let [data, config, backup, target] = [
        cluster.data(1),
        cluster.config(1),
        cluster.directory().join("a.backup"),
        foreign.join("data"),
    ]
    .map(|path| path.display().to_string());
    cli.expect(0, &["backup", "create", &backup, "--data", &data]);
    std::fs::create_dir(&foreign).expect("a directory");
    for path in [cluster.data(1).join("identity"), foreign] {
        if let Err(error) = std::os::unix::fs::chown(path, Some(12_345), None) {
            return progress.skipped(&format!("only root can change the owner of a file: {error}"));
        }
    }
    let commands: [&[&str]; 3] = [
        &["serve", "--config", &config],
        &["audit", "verify", "--data", &data],
        &["backup", "restore", &backup, "--config", &config, "--data", &target],
    ];
    for command in commands {
        let refused = cli.expect(1, command);
        assert!(refused.stderr.contains("user 12345"), "{refused}");
    }
}

//! Data directories that belong to another user than the process.

use std::process::Command;

use bailiwick_tests::harness::{Cluster, Progress};

use crate::support::one_node;

#[tokio::test(flavor = "multi_thread")]
async fn root_does_not_write_to_another_users_data_directory() {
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
        &["force-new-cluster", "--config", &config],
        &["backup", "restore", &backup, "--config", &config, "--data", &target],
    ];
    for command in commands {
        let refused = cli.expect(1, command);
        assert!(refused.stderr.contains("user 12345"), "{refused}");
    }

    // A read creates no file that root would own.
    cli.expect(0, &["audit", "verify", "--data", &data]);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_users_files_lead_to_chown_and_are_not_taken_for_damage() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    cluster.stop(1);
    let data = cluster.data(1).display().to_string();
    let config = cluster.config(1).display().to_string();

    let chown = |user, path: &str| Command::new("chown").args(["-R", user, path]).status();
    if !chown("nobody", &format!("{data}/raft")).expect("chown").success() {
        return progress.skipped("only root can change the owner of a file");
    }

    // Without its capabilities, root is a user like any other.
    let run = |arguments: &[&str]| {
        let mut command = Command::new("setpriv");
        command.args(["--bounding-set=-all", "--inh-caps=-all"]);
        let output = command.arg(cluster.node(1).process.program()).args(arguments).output();
        let output = output.expect("setpriv");
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let verify = ["audit", "verify", "--data", &data];
    for (arguments, code) in [(&["serve", "--config", &config][..], 78), (&verify, 1)] {
        let (found, message) = run(arguments);
        assert_eq!(found, Some(code), "{message}");
        assert!(message.contains("belongs to user nobody, and this process runs as user root"));
        assert!(message.contains(&format!("`chown -R root {data}`")), "{message}");
    }

    chown("root", &data).expect("chown");
    assert_eq!(run(&verify).0, Some(0));
}

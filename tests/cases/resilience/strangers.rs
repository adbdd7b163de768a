//! A wiped member returns as a cluster of its own, with its old name, address and certificate.

use bailiwick_client::Change;
use bailiwick_rpc::api::At;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::{settings, until_printed};

const ORG: &str = "acme";
/// Each new process starts at a random node, so this many try every node first.
const PROCESSES: usize = 15;

/// Wipes node 3, and starts it as the only member of a cluster that has the same organisation.
async fn estrange_node_3(cluster: &Cluster) {
    cluster.node(3).process.kill();
    std::fs::remove_dir_all(cluster.data(3)).expect("removed");

    let text = std::fs::read_to_string(cluster.config(3)).expect("a configuration");
    let mut config: toml::Table = text.parse().expect("TOML");
    config["initial_members"].as_array_mut().expect("a list").drain(..2);
    std::fs::write(cluster.config(3), config.to_string()).expect("written");

    cluster.start_node(3).await;
    cluster.fresh_node(3).await;
    seed::retailer(&cluster.node(3).caller, ORG, 3).await;
}

async fn until_follower_logs(shell: &Shell, text: &str) {
    until_printed(shell, &format!("grep -om1 '{text}' follower.log"), text).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_client_uses_a_member_that_has_become_a_cluster_of_its_own() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 3).await).await;
    let running = cluster.client();
    running.node_status(2, false).await.expect("a connection to node 3");

    progress.phase("node 3 forms its own cluster");
    estrange_node_3(&cluster).await;
    cluster.fresh().await;
    let stranger = &cluster.node(3).caller;
    let before = stranger.status(false).await.expect("its status");

    progress.phase("neither a running client nor new processes send it anything");
    running.node_status(2, false).await.expect_err("it is not asked");
    running.submit(Change::new(seed::stores(ORG, ["s9"]))).await.expect("a change");
    let cli = cluster.cli(ORG);
    for number in 0..PROCESSES {
        cli.expect(0, &["org", "edit", ORG, "--name", &format!("Acme {number}")]);
        let check = check_of(ORG, "till:s1/t1", "GET", "/v2/tasks", At::Local);
        cluster.client().check(check).await.expect("a decision");
    }
    let after = stranger.status(false).await.expect("its status");
    assert_eq!((after.revision, after.decisions), (before.revision, before.decisions));

    progress.phase("the status, the console and the logs of both peers name it");
    for peer in [1, 2] {
        let status = cli.at(&[cluster.node(peer).client_addr.clone()]).run(&["cluster", "status"]);
        assert!(status.stdout.contains("node 3 is in another cluster"), "{status}");
        cluster
            .node(peer)
            .process
            .wait_for_log("the listening node belongs to another cluster")
            .await;
    }
    let status = cli.expect(0, &["--json", "cluster", "status"]);
    assert_eq!(status.json()["nodes"][2]["state"], "foreign");
    let console = cli.console((120, 40));
    console.expect("2/3 nodes");
    console.press("8");
    console.expect("✗ in another cluster");

    progress.phase("without a majority, a new process refuses");
    let two = cli.at(&cluster.addresses()[1..]);
    let refused = two.run(&["org", "edit", ORG, "--name", "Lost"]);
    assert!(refused.stderr.contains("cannot tell which cluster is meant"), "{refused}");
    assert_eq!(stranger.status(false).await.expect("its status").revision, before.revision);

    progress.phase("the running client follows `force-new-cluster`");
    cluster.node(1).process.kill();
    cluster.stop(2);
    let config = format!("--config={}", cluster.config(2).display());
    cluster.node_cli().expect(0, &["force-new-cluster", &config, "--confirm", "tests"]);
    cluster.start_node(2).await;
    cluster.fresh_node(2).await;
    assert_eq!(running.whoami().await.expect("an answer").node, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_takes_no_copy_from_a_stranger() {
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 3).await).await;
    let shell = Shell::new(&cluster, &settings());
    shell.output("operator --org acme follower create shop --place org --token-out shop.token");
    cluster.equal().await;

    estrange_node_3(&cluster).await;
    let stranger = cluster.cli(ORG).at(&cluster.addresses()[2..]);
    stranger.expect(0, &["follower", "create", "shop", "--place", "org"]);
    cluster.stop(1);
    cluster.stop(2);

    let _follower = shell.follow(&cluster, &format!("127.0.0.1:{}", ports::free(1)[0]));
    until_follower_logs(&shell, "does not know this key").await;
    assert_eq!(shell.output("ls copy"), "follower.lock");

    cluster.start_node(1).await;
    cluster.start_node(2).await;
    until_follower_logs(&shell, "the copy is current").await;
}

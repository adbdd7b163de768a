//! Members that have names and share one configuration and one certificate.

mod corporate_ca;
mod incidents;
mod pods;

use bailiwick_tests::harness::{BOUND, Progress};

use pods::Pods;

/// Restarts a pod on an empty volume, and waits until it asks to be replaced.
async fn lose_volume(pods: &Pods, index: usize, id: u64) {
    pods.wipe(index);
    pods.pod(index).process.start();
    let advice = format!("lost the data of node {id}: run `bailiwick cluster replace pod-{index}`");
    pods.waits(index, &advice).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_loses_its_volume_rejoins_under_its_name() {
    let progress = Progress::begin();
    let mut pods = Pods::prepare("");
    pods.start(&[0, 1, 2]).await;
    pods.change();
    pods.verify(&[("pod-0", 1), ("pod-1", 2), ("pod-2", 3)]).await;
    let running = pods.run("cluster replace pod-0 --yes --json");
    assert_eq!((running.code, running.field("code")), (1, "node_running".into()), "{running}");

    progress.phase("the first member loses its volume");
    lose_volume(&pods, 0, 1).await;
    pods.succeed("cluster replace pod-0 --dry-run").await;
    pods.change();
    let status = pods.run("cluster status");
    assert!(status.stdout.contains("run `bailiwick cluster replace pod-0`"), "{status}");
    pods.succeed("cluster replace pod-0 --yes --reason volume-lost").await;
    pods.verify(&[("pod-1", 2), ("pod-2", 3), ("pod-0", 4)]).await;
    let entries = pods.succeed("audit list --json").await;
    assert_eq!(entries.stdout.matches("volume-lost").count(), 3, "{entries}");

    progress.phase("it loses it again, and once more halfway through the replacement");
    lose_volume(&pods, 0, 4).await;
    pods.succeed("cluster remove pod-0 --yes").await;
    pods.waits(0, "`pod-0` is not a member of the cluster").await;
    pods.succeed("cluster add pod-0 --yes").await;
    pods.ready(0).await;
    lose_volume(&pods, 0, 5).await;
    pods.change();
    pods.succeed("cluster replace pod-0 --yes").await;
    pods.verify(&[("pod-1", 2), ("pod-2", 3), ("pod-0", 6)]).await;

    progress.phase("another member is replaced by its ID before it is back");
    pods.wipe(2);
    pods.succeed("cluster replace 3 --dry-run").await;
    let early = pods.run("cluster replace 3 --yes --wait 1ms --json");
    assert_eq!((early.code, early.field("code")), (1, "learner_behind".into()), "{early}");
    pods.start(&[2]).await;
    pods.succeed("cluster replace pod-2 --yes").await;
    pods.change();
    pods.verify(&[("pod-1", 2), ("pod-0", 6), ("pod-2", 7)]).await;

    progress.phase("the list grows, and the new position is a retired ID");
    pods.list(4);
    pods.pod(3).process.start();
    pods.waits(3, "run `bailiwick cluster add pod-3 ").await;
    let log = pods.pod(3).process.log_text();
    let logged = log.split('`').find_map(|span| span.strip_prefix("bailiwick cluster add "));
    pods.succeed(&format!("cluster add {} --yes", logged.expect("a command"))).await;
    pods.ready(3).await;
    for index in 0..3 {
        assert!(pods.pod(index).process.stop(BOUND).success());
    }
    pods.start(&[0, 1, 2]).await;
    for verb in ["promote", "transfer --to"] {
        pods.succeed(&format!("cluster {verb} pod-3 --yes")).await;
    }
    pods.verify(&[("pod-1", 2), ("pod-0", 6), ("pod-2", 7), ("pod-3", 8)]).await;
    let rescue = pods.offline(0, &["operator", "rescue"]);
    assert!(rescue.status.success(), "{rescue:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_members_form_no_second_cluster() {
    let progress = Progress::begin();
    let mut pods = Pods::prepare("");
    pods.start(&[0, 1, 2]).await;
    pods.change();
    pods.verify(&[("pod-0", 1), ("pod-1", 2), ("pod-2", 3)]).await;
    // Every member has seen the data directory of a leader.
    pods.succeed("cluster transfer --to pod-0 --yes").await;
    let backup = pods.path("monday.backup");
    pods.succeed(&format!("cluster backup {backup}")).await;

    progress.phase("a majority is empty, and the member with data is down");
    pods.pod(2).process.kill();
    for index in [0, 1] {
        pods.wipe(index);
    }
    for index in [0, 1] {
        pods.pod(index).process.start();
    }
    for index in [0, 1] {
        pods.waits(index, "waits for the other members").await;
    }
    assert!(pods.pod(1).process.stop(BOUND).success(), "a waiting node stops cleanly");
    pods.pod(1).process.start();

    progress.phase("the member with data returns");
    pods.pod(2).process.start();
    pods.waits(0, "bailiwick-node force-new-cluster").await;
    let refused = pods.run("cluster replace pod-0 --yes --deadline 1s --json");
    assert_eq!((refused.code, refused.field("code")), (1, "unavailable".into()), "{refused}");
    for index in [0, 1] {
        pods.waits(index, &format!("member `pod-{index}` has")).await;
    }

    progress.phase("the survivor forms a cluster, and the others are replaced");
    assert!(pods.pod(2).process.stop(BOUND).success());
    let forced = pods.offline(2, &["force-new-cluster", "--confirm", "shop"]);
    assert!(forced.status.success(), "{forced:?}");
    pods.start(&[2]).await;
    for name in ["pod-0", "pod-1"] {
        pods.succeed(&format!("cluster replace {name} --yes")).await;
    }
    pods.verify(&[("pod-2", 3), ("pod-0", 4), ("pod-1", 5)]).await;

    progress.phase("a backup is restored on the first member");
    (0..3).for_each(|index| pods.wipe(index));
    let misplaced = pods.offline(1, &["backup", "restore", &backup]);
    let message = String::from_utf8_lossy(&misplaced.stderr);
    assert!(message.contains("run the restore on `pod-0`"), "{misplaced:?}");
    let restored = pods.offline(0, &["backup", "restore", &backup]);
    assert!(restored.status.success(), "{restored:?}");
    pods.pod(0).process.start();
    pods.pod(1).process.start();
    pods.waits(1, "waits for the other members").await;
    pods.start(&[2]).await;
    pods.verify(&[("pod-0", 1), ("pod-1", 2), ("pod-2", 3)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fixed_id_and_names_form_one_cluster() {
    let pods = Pods::prepare("");
    let first = &pods.pod(0).process;
    first.set_env("BAILIWICK_NAME", None);
    first.set_env("BAILIWICK_NODE", Some("1"));
    first.start();
    pods.logs(0, "waits for the other members").await;
    assert!(!first.log_text().contains("cluster formed"), "{}", first.tail());

    pods.start(&[1, 2]).await;
    pods.verify(&[("pod-0", 1), ("pod-1", 2), ("pod-2", 3)]).await;
    assert!((0..3).any(|index| pods.pod(index).process.log_text().contains("cluster formed")));
}

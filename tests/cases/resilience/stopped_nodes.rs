//! `backup create` and `force-new-cluster`, after a crash has left something unfinished.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use bailiwick_storage::{
    Entry, EntryPayload, IdentityExpectation, LogId, Membership, PeerNode, Storage, TypeConfig,
};
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};

use crate::support::one_node;

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_is_not_written_through_an_existing_part_file() {
    let cluster = Cluster::start(one_node()).await;
    let shell = Shell::new(&cluster, &one_node());
    cluster.stop(1);

    let file = |name: &str| cluster.directory().join(name);
    for name in ["readable.part", "notes"] {
        fs::write(file(name), "text").expect("a file");
        fs::set_permissions(file(name), Permissions::from_mode(0o644)).expect("its mode");
    }
    symlink("notes", file("linked.part")).expect("a link");

    for name in ["readable", "linked"] {
        shell.output(&format!("bailiwick-node backup create {name} --data data-1"));
        shell.output(&format!("bailiwick-node backup verify {name}"));

        let backup = file(name).symlink_metadata().expect("a backup");
        assert!(backup.is_file(), "{name}");
        assert_eq!(backup.permissions().mode() & 0o777, 0o600, "{name}");
    }
    assert_eq!(fs::read(file("notes")).expect("a file"), b"text");
}

#[tokio::test(flavor = "multi_thread")]
async fn force_new_cluster_retires_a_member_that_only_the_unapplied_log_names() {
    let cluster = Cluster::start(one_node()).await;
    let shell = Shell::new(&cluster, &one_node());
    cluster.stop(1);
    log_second_voter(&cluster.data(1)).await;

    let force = "bailiwick-node force-new-cluster --config n1.toml";
    let warned = shell.expect(1, force);
    assert!(warned.stderr.contains("Stop nodes 2 "), "{warned}");

    shell.output(&format!("{force} --confirm tests"));
    assert_eq!(retired_nodes(&cluster.data(1)), [2]);

    cluster.start_node(1).await;
    cluster.fresh().await;
    cluster.node(1).caller.change(&seed::org("acme")).await;
}

fn node_1() -> IdentityExpectation {
    IdentityExpectation { cluster: cluster::NAME.to_owned(), node: 1 }
}

/// Appends an uncommitted membership with node 2 to the log of node 1.
async fn log_second_voter(data: &Path) {
    let mut opened = Storage::open(data, &node_1()).expect("a stopped node's data");
    let log = RaftLogStorage::<TypeConfig>::get_log_state(&mut opened.log).await.expect("a log");
    let last = log.last_log_id.expect("an entry");

    let view = opened.views.load();
    let own = view.membership.membership().get_node(&1).expect("a member").clone();
    let second = PeerNode { peer: "127.0.0.1:0".to_owned(), client: "127.0.0.1:0".to_owned() };
    let nodes = BTreeMap::from([(1, own), (2, second)]);
    let membership = Membership::new(vec![BTreeSet::from([1, 2])], nodes).expect("a membership");

    let log_id = LogId { index: last.index + 1, ..last };
    let entry = Entry { log_id, payload: EntryPayload::Membership(membership) };
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut opened.log, [entry])
        .await
        .expect("appended");
    opened.storage.close();
}

fn retired_nodes(data: &Path) -> Vec<u64> {
    let opened = Storage::open(data, &node_1()).expect("a stopped node's data");
    let view = opened.views.load();
    opened.storage.close();

    view.state.cluster.as_ref().expect("a cluster").retired_nodes.to_vec()
}

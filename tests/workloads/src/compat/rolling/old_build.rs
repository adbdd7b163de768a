//! After the upgrade, the old build can neither open a node's data nor join the cluster.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use bailiwick_storage::engine::{Database, Engine, Order, RocksEngine, Visit};

use super::run::{Build, ORG, Run};
use bailiwick_tests::compat::copy_directory;
use bailiwick_tests::harness::{BOUND, Cluster, until};

/// Asserts that the old build exits on an upgraded data directory without changing its contents,
/// and that the new build opens it again.
pub async fn check_data_is_refused(run: &Run) {
    let id = 3;
    let (process, data) = (&run.cluster.node(id).process, run.cluster.data(id));
    run.shut_down(id);
    let mut before = fingerprint(&data);
    assert!(before.contains_key("/raft/log"), "the Raft log was not found: {before:#?}");

    run.spawn(id, Build::Old).await;
    let status = until("the old build exits", BOUND, async || {
        process.ended().ok_or_else(|| "it is running".to_owned())
    })
    .await;
    process.kill();
    assert!(status.code().is_some_and(|code| code != 0), "the old build ended with {status}");
    eprintln!("   the old build says: {}", process.tail().lines().last().unwrap_or_default());

    // A kill can leave a partly written snapshot, which is never read and any start may delete.
    let after = fingerprint(&data);
    let is_partial = |name: &str| name.starts_with("/snapshots/") && name.ends_with(".tmp");
    before.retain(|name, _| after.contains_key(name) || !is_partial(name));
    assert_eq!(after, before, "the old build modified the data directory");

    run.start_node(id, Build::New).await;
}

/// Asserts that an empty node of the old build cannot be added, and receives no data.
pub async fn check_empty_node_is_refused(cluster: &mut Cluster) {
    // A further node runs the build that the cluster was started with.
    let id = cluster.add_node();
    let node = cluster.remove_node(id);
    // A node binds its ports before it answers on them, and one that is silent can be added.
    until("the old node serves", BOUND, async || {
        let log = node.process.log_text();
        if log.contains("serving") { Ok(()) } else { Err(log) }
    })
    .await;

    let (id, peer, client) = (id.to_string(), &node.peer_addr, &node.client_addr);
    let add = ["cluster", "add", &id, "--peer", peer, "--client", client, "--yes"];
    let ran = cluster.cli(ORG).run(&add);
    assert!(ran.code > 0, "an old node must not be added: {ran}");
    let output = format!("{}{}", ran.stdout, ran.stderr);
    assert!(output.contains("version"), "the refusal must be about the version: {ran}");
    for status in cluster.status(false).await {
        assert_eq!(status.members.len(), 3, "{status:#?}");
    }
    // A node that is refused may also exit.
    if let Ok(status) = node.caller.status(false).await {
        assert_eq!((status.last_log, status.revision.0), (0, 0), "{status:#?}");
    }
}

/// Hashes every file of a data directory, and every column family of its databases. The databases'
/// own files cannot be compared, because RocksDB rewrites them whenever it opens them.
fn fingerprint(data: &Path) -> BTreeMap<String, u64> {
    let copy = tempfile::tempdir().expect("a temporary directory");
    copy_directory(data, copy.path());
    let mut hashes = BTreeMap::new();
    hash_entry(copy.path(), "", &mut hashes);
    hashes
}

fn hash_entry(path: &Path, name: &str, hashes: &mut BTreeMap<String, u64>) {
    if path.is_file() {
        let mut hasher = DefaultHasher::new();
        fs::read(path).expect("a readable file").hash(&mut hasher);
        hashes.insert(name.to_owned(), hasher.finish());
    } else if path.join("CURRENT").is_file() {
        hash_database(path, name, hashes);
    } else {
        for entry in fs::read_dir(path).expect("a directory") {
            let entry = entry.expect("an entry");
            let name = format!("{name}/{}", entry.file_name().to_string_lossy());
            hash_entry(&entry.path(), &name, hashes);
        }
    }
}

fn hash_database(path: &Path, name: &str, hashes: &mut BTreeMap<String, u64>) {
    let database = match name.split('/').nth(1) {
        Some("raft") => Database::Raft,
        Some("state") => Database::State,
        Some("usage") => Database::Usage,
        _ => panic!("unknown database `{name}`"),
    };
    let engine = RocksEngine::open(path, database).expect("the database opens");
    for space in database.spaces() {
        let mut hasher = DefaultHasher::new();
        let scanned = engine.scan(*space, &[], &[0xff; 64], Order::Ascending, &mut |key, value| {
            (key, value).hash(&mut hasher);
            Ok(Visit::On)
        });
        scanned.expect("the database is readable");
        hashes.insert(format!("{name}/{}", space.name()), hasher.finish());
    }
}

//! A replaced node and a restored cluster hold the whole audit log, and pruning keeps it verifiable.

use std::time::Duration;

use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::object::Profile;
use bailiwick_policy::place::Place;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::{settings, until_printed};

/// How long a node may take to receive or read a large log.
const TRANSFER: Duration = Duration::from_mins(10);

#[tokio::test(flavor = "multi_thread")]
async fn a_short_log_is_pruned_and_still_verifies() {
    replace_restore_and_prune(3, 10, 0).await;
}

mod slow {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_log_larger_than_a_snapshot_reaches_a_new_node_and_a_backup() {
        super::replace_restore_and_prune(1_200, 1_000, 1 << 30).await;
    }
}

/// Renames `users` users `changes` times, which must give a backup of more than `bytes_min`.
async fn replace_restore_and_prune(changes: usize, users: usize, bytes_min: u64) {
    let progress = Progress::begin();
    let mut few = Settings { clocks: true, ..settings() };
    (few.raft.snapshot_log_bytes, few.raft.log_keep_entries) = (1 << 32, 1);
    let mut cluster = Cluster::start(few).await;
    let shell = Shell::new(&cluster, &settings()).within(TRANSFER);
    seed::retailer(&cluster.node(1).caller, "acme", 1).await;
    for change in 0..changes {
        cluster.node(1).caller.change(&rename(users, change)).await;
    }
    shell.output("operator credential create metrics scraper --token-out token");
    let metric = |cluster: &Cluster, id: u64, name: &str| {
        format!(
            "curl -s --cacert $BAILIWICK_CA -H \"Authorization: Bearer $(cat token)\" \
             https://{}/metrics | awk '/^bailiwick_audit_{name} / {{ print $2 + 0 }}'",
            cluster.node(id).web_addr
        )
    };
    note_memory(&progress, &cluster);

    progress.phase("each node replaces its Raft log with a snapshot");
    let threshold = (bytes_min / 64 + 4_096).to_string();
    for node in cluster.nodes() {
        cluster.stop(node.id);
        node.process.set_env("BAILIWICK_RAFT_SNAPSHOT_LOG_BYTES", Some(&threshold));
        cluster.start_node(node.id).await;
    }
    for node in cluster.nodes() {
        until_logged(node, "snapshot written").await;
    }
    cluster.equal().await;

    progress.phase("a new node fetches every entry");
    let id = cluster.add_node();
    let new = cluster.node(id);
    shell.output(&format!(
        "operator cluster add {id} --peer {} --client {} --yes",
        new.peer_addr, new.client_addr
    ));
    if bytes_min > 0 {
        until_logged(new, "older audit log entries fetched").await;
    }
    cluster.equal().await;
    until_printed(&shell, &metric(&cluster, id, "oldest_revision"), "1").await;
    shell.output("operator audit verify --deadline 5m");

    progress.phase("so does a cluster that is restored from that node's backup");
    shell.output(&format!("operator --nodes {} cluster backup whole.backup", new.client_addr));
    let bytes: u64 = shell.output("stat -c %s whole.backup").parse().expect("a size");
    assert!(bytes > bytes_min, "{bytes}");
    progress.note(&format!("the backup has {} MiB", bytes >> 20));
    note_memory(&progress, &cluster);
    let restored = shell.output(
        "sed 's|^data = .*|data = \"restored\"|' n1.toml >restored.toml
        bailiwick-node backup restore whole.backup --config restored.toml >/dev/null
        bailiwick-node audit verify --data restored; rm -r restored whole.backup",
    );
    assert!(restored.contains("revisions 1 to"), "{restored}");

    progress.phase("expired entries are pruned on every node");
    let kept = shell.output("operator audit retention 1d --yes --json | jq .revision");
    cluster.nodes().iter().for_each(|node| node.process.clock().set("+3d"));
    let floor = format!("{}", kept.parse::<u64>().expect("a revision") + 1);
    for node in cluster.nodes() {
        until_printed(&shell, &metric(&cluster, node.id, "oldest_revision"), &floor).await;
    }
    assert!(shell.output("operator audit list").contains("prune"));
    shell.output("operator audit verify; operator cluster backup pruned; bailiwick-node backup verify pruned");
    for query in [
        "audit show 3",
        "undo 3",
        "policy diff 3 4",
        "--as-of 2d store list",
        "audit list --until 2d",
    ] {
        let ran = shell.expect(1, &format!("operator --org acme --json {query}"));
        assert!(ran.to_string().contains("compacted"), "{query}: {ran}");
    }
    shell.output("operator --org acme --as-of 12h store list; operator audit list --until 12h");
    let restored = shell.output("bailiwick-node backup restore pruned --config restored.toml");
    assert!(restored.contains("audit retention 1d"), "{restored}");
    cluster.node(1).process.kill();
    assert!(
        shell
            .output("bailiwick-node audit verify --data data-1")
            .contains(&format!("revisions {floor} to"))
    );
}

async fn until_logged(node: &Node, line: &str) {
    until(line, TRANSFER, async || {
        let log = node.process.log_text();
        if log.contains(line) { Ok(()) } else { Err(log) }
    })
    .await;
}

/// Gives every user long names that differ from those of any other change.
fn rename(users: usize, change: usize) -> Command {
    let row = |user: usize| {
        let text = format!("{change} {user} {}", "x".repeat(85));
        let part = || Some(text.as_str().into());
        UserRow {
            name: Some(code(&text)),
            places: Field::To(vec![Place::Org]),
            profile: Some(Profile {
                first: part(),
                middle: part(),
                last: part(),
                ..Profile::default()
            }),
            ..UserRow::new(code(&format!("u{user}")))
        }
    };
    Command::PutUsers {
        org: code("acme"),
        mode: PutMode::Import,
        rows: (0..users).map(row).collect(),
    }
}

fn note_memory(progress: &Progress, cluster: &Cluster) {
    for node in cluster.nodes() {
        let path = format!("/proc/{}/status", node.process.pid().expect("a process"));
        let status = std::fs::read_to_string(path).expect("the status");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).expect("a peak");
        progress.note(&format!("peak memory of node {}: {}", node.id, peak.trim()));
    }
}

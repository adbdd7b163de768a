//! `user erase` on real clusters: what a search finds before and after, and `audit verify`.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::settings;

const PERSONAL: [&str; 5] = ["jzeb", "Zebedee", "Quillon", "jane@acme.example", "+441915550123"];

/// The personal values in a script's output. Backups are not compressed.
fn found(shell: &Shell, script: &str) -> Vec<&'static str> {
    let text = shell.output(&format!("{{ {script}; }} | tr -cd '[:print:]'"));
    PERSONAL.into_iter().filter(|personal| text.contains(personal)).collect()
}

/// Each place to search, with the number of personal values that it has before the erasure.
const PLACES: [(&str, usize); 7] = [
    ("operator --org acme export org", 4),
    ("operator --org acme export users", 3),
    ("operator audit export -", 5),
    ("operator --org acme credential list --json", 2),
    ("operator --org acme user list --json --at \"at_exactly=$(cat hired)\"", 4),
    ("operator --org acme audit denies --json", 1),
    ("operator cluster backup -", 5),
];

#[tokio::test(flavor = "multi_thread")]
async fn an_erased_user_is_found_nowhere_and_the_chain_verifies() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    let shell = Shell::new(&cluster, &settings());
    shell.output(include_str!("erasure/history.sh"));
    cluster.equal().await;
    for (place, count) in PLACES {
        let found = found(&shell, place);
        assert!(found.len() >= count, "{place}: {found:?}");
    }

    progress.phase("a follower is killed while it rewrites its audit log");
    let follower = cluster.others(cluster.leader().await)[0];
    cluster.stop(follower.id);
    follower.process.set_env("BAILIWICK_FAILPOINT", Some("redact.before:kill:2"));
    cluster.start_node(follower.id).await;
    cluster.fresh().await;
    shell.expect(2, "operator --org acme user erase jzeb");
    shell.output("operator --org acme user erase jzeb --yes --reason 'asked by Jane Quillon'");
    until("the follower is killed", BOUND, async || {
        follower.process.ended().map(drop).ok_or("it runs".to_owned())
    })
    .await;
    follower.process.kill();
    follower.process.set_env("BAILIWICK_FAILPOINT", None);
    cluster.start_node(follower.id).await;
    cluster.fresh().await;
    cluster.equal().await;

    progress.phase("nothing is found, and every chain verifies");
    for (place, _) in PLACES {
        assert_eq!(found(&shell, place), [""; 0], "{place}");
    }
    let undo = shell.expect(1, "operator --org acme undo \"$(cat hired)\"");
    assert!(undo.stderr.contains("it was redacted"), "{undo}");
    let online = shell.expect(0, "operator audit verify --json").json();
    let digest = online["nodes"][2]["redaction_digest"].as_str().expect("a digest");
    let backup = shell.output("operator cluster backup - | bailiwick-node backup verify -");
    assert!(backup.contains(digest), "{backup}");
    for node in cluster.nodes() {
        until("the data is removed from disk", BOUND, async || {
            let log = node.process.log_text();
            if log.contains("erased data removed from disk") { Ok(()) } else { Err(log) }
        })
        .await;
    }
    for node in cluster.nodes() {
        cluster.stop(node.id);
        let files = format!("cat data-{}/{{snapshots/*,raft/0*,state/gen-*/0*}}", node.id);
        assert_eq!(found(&shell, &files), [""; 0], "node {}", node.id);
        let offline = shell.output(&format!("bailiwick-node audit verify --data data-{}", node.id));
        assert!(offline.contains("intact") && offline.contains(digest), "{offline}");
    }
}

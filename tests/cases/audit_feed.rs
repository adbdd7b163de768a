//! `audit list --follow --from`, as a SIEM uses it: across restarts, membership changes and
//! restores.

use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;
use serde_json::Value;

use crate::support::settings;

const READ: &str = "bailiwick --token-file siem.token audit list --json";

/// Starts a cluster with an organisation and an audit credential.
async fn start() -> (Cluster, Shell) {
    let cluster = Cluster::start(settings()).await;
    let shell = Shell::new(&cluster, &settings());
    shell.output("operator org create acme --name Acme --owner ada");
    shell.output("operator credential create audit siem --token-out siem.token");
    cluster.equal().await;
    (cluster, shell)
}

/// Makes a change, and returns its receipt.
fn create_zone(shell: &Shell, code: &str) -> String {
    let script = format!("operator --org acme zone create {code} --name {code} --json");
    text(&shell.expect(0, &script).json(), "receipt")
}

fn text(line: &Value, field: &str) -> String {
    line[field].as_str().unwrap_or_else(|| panic!("no `{field}` in {line}")).to_owned()
}

/// Parses the complete lines.
fn parse(lines: &str) -> Vec<Value> {
    let complete = lines.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    complete.map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

fn read_from(shell: &Shell, receipt: &str) -> Vec<Value> {
    parse(&shell.expect(0, &format!("{READ} --from {receipt}")).stdout)
}

fn collected(cluster: &Cluster) -> Vec<Value> {
    parse(&std::fs::read_to_string(cluster.directory().join("siem.jsonl")).unwrap_or_default())
}

/// Starts a reader that appends to its file, after the file's last line.
fn follow(cluster: &Cluster, shell: &Shell) -> Background {
    let from = collected(cluster).last().map_or("oldest".to_owned(), |line| text(line, "receipt"));
    shell.spawn(&format!("{READ} --follow --from {from} >>siem.jsonl"))
}

/// Waits until the reader's last line has this receipt, and returns all its lines.
async fn reached(cluster: &Cluster, receipt: &str) -> Vec<Value> {
    until(&format!("the line with receipt {receipt}"), BOUND, async || {
        let lines = collected(cluster);
        let last = lines.last().map(|line| text(line, "receipt"));
        if last.as_deref() == Some(receipt) { Ok(lines) } else { Err(format!("{last:?}")) }
    })
    .await
}

/// Replaces the cluster with one that is restored from a backup.
async fn restore(cluster: &Cluster, shell: &Shell, backup: &str) {
    cluster.nodes().iter().for_each(|node| node.process.kill());
    shell.output(&format!("rm -r data-*; bailiwick-node backup restore {backup} --config n1.toml"));
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
}

/// The zone that each line creates, or else its command.
fn events(lines: &[Value]) -> Vec<String> {
    let event = |line: &Value| match text(line, "command").as_str() {
        "zone create" => text(&line["changes"][0]["after"], "name"),
        command => command.to_owned(),
    };
    lines.iter().map(event).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_gets_every_entry_once_across_membership_changes_and_restores() {
    let progress = Progress::begin();
    let (mut cluster, shell) = start().await;
    let reader = follow(&cluster, &shell);
    let start = reached(&cluster, &create_zone(&shell, "a")).await.len();
    shell.output("operator cluster backup monday");

    progress.phase("membership changes are entries, with their reason");
    let fourth = cluster.add_node();
    let Node { peer_addr, client_addr, .. } = cluster.node(fourth);
    let flags = "--yes --reason 'ticket 42'";
    shell.output(&format!(
        "operator cluster add 4 --peer {peer_addr} --client {client_addr} {flags}"
    ));
    cluster.fresh_node(fourth).await;
    cluster.equal().await;
    shell.output(&format!("operator cluster promote 4 {flags}"));
    let before_restores = create_zone(&shell, "b");
    let lines = reached(&cluster, &before_restores).await;
    assert_eq!(lines.len(), start + 3, "{lines:?}");
    for (line, verb) in lines[start..].iter().zip(["cluster add 4", "cluster promote 4"]) {
        assert!(text(line, "command").contains(verb) && line["reason"] == "ticket 42", "{line}");
    }
    drop(cluster.remove_node(fourth));

    progress.phase("a running reader gets the restore, and the revisions that repeat");
    restore(&cluster, &shell, "monday").await;
    let after_first_restore = create_zone(&shell, "c");
    let lines = reached(&cluster, &after_first_restore).await;
    assert_eq!(events(&lines[start + 3..]), ["cluster restore", "c"]);
    assert_eq!(lines[start]["revision"], lines[start + 3]["revision"]);
    shell.output("operator cluster backup tuesday");

    progress.phase("a stopped reader resumes, although the cluster has passed its revision");
    drop(reader);
    restore(&cluster, &shell, "tuesday").await;
    let last = ["d", "e"].map(|code| create_zone(&shell, code));
    let _reader = follow(&cluster, &shell);
    let lines = reached(&cluster, &last[1]).await;
    let since_backup = ["cluster restore", "c", "cluster restore", "d", "e"];
    assert_eq!(events(&lines[start + 3..]), since_backup);

    progress.phase("a reader that missed both restores gets the same lines");
    cluster.equal().await;
    assert_eq!(read_from(&shell, &before_restores), lines[start + 3..]);
    assert_eq!(read_from(&shell, "oldest"), [&lines[..start], &lines[start + 3..]].concat());

    progress.phase("a restore of the first backup discards both later incarnations");
    restore(&cluster, &shell, "monday").await;
    let lines = reached(&cluster, &create_zone(&shell, "f")).await;
    assert_eq!(events(&lines[start + 8..]), ["cluster restore", "f"]);
    cluster.equal().await;
    let discarded = shell.expect(0, &format!("{READ} --from {after_first_restore}"));
    assert!(discarded.stderr.contains("discarded the incarnation"), "{discarded}");
    assert_eq!(parse(&discarded.stdout), lines[start + 8..]);
    let receipts: std::collections::BTreeSet<_> =
        lines.iter().map(|line| text(line, "receipt")).collect();
    assert_eq!(receipts.len(), lines.len());

    progress.phase("an export has the same lines, and the last hash is the head of the chain");
    let export = shell.expect(0, "bailiwick --token-file siem.token audit export -");
    assert_eq!(parse(&export.stdout), [&lines[..start], &lines[start + 8..]].concat());
    cluster.stop(1);
    let verified = shell.output("bailiwick-node audit verify --data data-1");
    let hash = text(lines.last().expect("a line"), "hash");
    assert!(verified.contains(&format!("head {hash}:")), "{verified}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_outlives_restarts_and_a_partial_feed_is_announced() {
    let progress = Progress::begin();
    let (cluster, shell) = start().await;
    let mut reader = follow(&cluster, &shell);
    reached(&cluster, &create_zone(&shell, "a")).await;

    progress.phase("the reader fails over during a rolling restart");
    for node in cluster.nodes() {
        node.process.set_env("BAILIWICK_LOG", Some("info,openraft=warn,bailiwick_rpc=debug"));
        cluster.stop(node.id);
        reached(&cluster, &create_zone(&shell, &format!("without-{}", node.id))).await;
        cluster.start_node(node.id).await;
        cluster.fresh().await;
    }

    progress.phase("all nodes stop, and none waits out its grace period for the reader");
    reached(&cluster, &create_zone(&shell, "waiting")).await;
    cluster.nodes().iter().for_each(|node| cluster.stop(node.id));
    for node in cluster.nodes() {
        assert!(!node.process.log_text().contains("grace period expired"), "node {}", node.id);
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
    let last = create_zone(&shell, "b");
    let lines = reached(&cluster, &last).await;
    assert!(reader.is_running());
    let revisions: Vec<_> = lines.iter().filter_map(|line| line["revision"].as_u64()).collect();
    assert_eq!(revisions, Vec::from_iter(1..=lines.len() as u64));
    cluster.equal().await;

    progress.phase("a profile's organisation does not filter, and --org warns");
    let all = shell.expect(
        0,
        r#"mkdir -p config/bailiwick
        cat >config/bailiwick/config.toml <<END
[profile.siem]
nodes = ["${BAILIWICK_NODES%%,*}"]
ca = "$BAILIWICK_CA"
token_file = "$PWD/siem.token"
org = "acme"
END
        unset BAILIWICK_NODES BAILIWICK_CA
        bailiwick --profile siem audit list --json --from oldest"#,
    );
    assert_eq!((parse(&all.stdout), all.stderr.as_str()), (lines.clone(), ""));
    let part = shell.expect(0, &format!("{READ} --from oldest --org acme"));
    assert!(part.stderr.contains("omits the cluster's own entries"), "{part}");
    assert!(parse(&part.stdout).iter().all(|line| line["org"] == "acme"), "{part}");
    shell.output("operator --org acme credential create user ada-1 --user ada --token-out ada");
    cluster.equal().await;
    let owner = shell.expect(0, "bailiwick --token-file ada audit list --json --from oldest");
    assert!(owner.stderr.contains("sees only entries of organisation `acme`"), "{owner}");
    assert!(owner.stdout.starts_with(&part.stdout), "{owner}");

    progress.phase("a position that this cluster has never had is an error");
    for (flags, code) in [
        ("--from other.1.1", "bad_request"),
        ("--from tests.1.999", "bad_request"),
        ("--from tests.2.1", "bad_request"),
        ("--from oldest --org acne", "not_found"),
    ] {
        assert_eq!(shell.expect(1, &format!("{READ} --follow {flags}")).field("code"), code);
    }
}

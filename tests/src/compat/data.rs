//! Records and opens a release's data: a cleanly stopped directory, a directory of a node that was
//! killed under load, and a backup.

use std::cell::{Cell, RefCell};

use bailiwick_client::{Change, Client, WriteOutcome};
use bailiwick_policy::object::Object;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::{At, AuditFeedRequest, FeedEntry, FeedStart, NodeStatus};
use bailiwick_storage::{FaultKind, IdentityExpectation, Storage};
use futures::future::join_all;
use serde::{Deserialize, Serialize};

use super::commands::{self, COMMANDS};
use super::sandbox::Node;
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, read};
use crate::harness::{BOUND, enough, seed, until};

/// The archive of the directory after `commands.txt` and SIGTERM.
pub const STOPPED: &str = "stopped.tar.gz";
/// The archive of the same directory after more writes and SIGKILL.
pub const KILLED: &str = "killed.tar.gz";
/// The archive of a backup with the content of [`STOPPED`].
pub const BACKUP: &str = "backup.tar.gz";

/// The transcript that leaves proposals and schedules pending in all three.
pub(super) const PENDING: &str = "pending.txt";
/// The transcript that approves or cancels what [`PENDING`] has left, if the release has it.
pub(super) const RESOLVE: &str = "resolve.txt";
/// The Unix time at which [`PENDING`] is recorded: 2090-01-01. A proposal lasts at most 30 days, so
/// only one that was made in the far future stays pending.
const FAR_FUTURE: u64 = 3_786_912_000;

/// The transcript of reads that have the same answers on all three.
pub(super) const QUERIES: &str = "queries.txt";
const EXPECTED: &str = "data.json";
/// The files that the checks of this module read.
pub const FILES: [&str; 6] = [STOPPED, KILLED, BACKUP, QUERIES, RESOLVE, EXPECTED];
const DATA: &str = "data-1";
const BACKUP_FILE: &str = "cluster.backup";

/// The org that the load writes to, which no query reads.
const LOAD_ORG: &str = "load";
const WRITERS: usize = 16;
/// The node is killed once this many writes are acknowledged.
const WRITES: usize = 40;
/// How often the node is killed at most, until its log has entries that its state lacks.
const KILLS_MAX: usize = 50;

/// What the release itself found in its data.
#[derive(Serialize, Deserialize)]
struct Expected {
    stopped: Digest,
    /// After the release had recovered from the kill.
    killed: Digest,
    /// The stores whose creation was acknowledged before the kill.
    acknowledged: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Digest {
    revision: u64,
    content_hash: String,
    history_hash: String,
}

impl From<NodeStatus> for Digest {
    fn from(status: NodeStatus) -> Self {
        let content_hash = status.content_hash.expect("the content hash");
        Self { revision: status.revision.0, content_hash, history_hash: status.history_hash }
    }
}

/// Records `commands.txt`, and the data that it leaves.
pub async fn record(release: &Release, programs: &Programs) {
    let mut sandbox = Sandbox::new(release, programs, 1).await;
    let node = sandbox.start(&[]).await;
    commands::run(&sandbox, COMMANDS, Detail::Shape).await.write(&release.directory);
    node.stop().await;
    record_pending(&mut sandbox).await;

    let mut node = sandbox.start(&[]).await;
    create_load_org(&sandbox.client()).await;
    commands::run(&sandbox, QUERIES, Detail::Values).await.write(&release.directory);
    let backup = format!("bailiwick cluster backup {BACKUP_FILE}");
    assert_eq!(Shell::new(&sandbox, Detail::Shape).run(&backup).await["exit"], 0);
    sandbox.pack(BACKUP, BACKUP_FILE).await;
    let stopped = sandbox.ready(&mut node).await.into();
    node.stop().await;
    sandbox.pack(STOPPED, DATA).await;

    let mut acknowledged = Vec::new();
    for round in 1.. {
        let node = sandbox.start(&[]).await;
        acknowledged.extend(under_load(&sandbox.client(), round, node.kill()).await);
        sandbox.pack(KILLED, DATA).await;
        if has_unapplied_entries(release, programs, KILLED).await {
            break;
        }
        assert!(round < KILLS_MAX, "no kill left unapplied log entries");
    }
    let killed = sandbox.ready(&mut sandbox.start(&[]).await).await.into();
    let expected = serde_json::to_string(&Expected { stopped, killed, acknowledged });
    std::fs::write(release.directory.join(EXPECTED), expected.expect("JSON") + "\n")
        .expect("the file is written");

    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = start_from(&sandbox, STOPPED).await;
    commands::run(&sandbox, RESOLVE, Detail::Shape).await.write(&release.directory);
}

/// Records [`PENDING`] in the far future. The replicated clock stays in the present, because it
/// advances only when a time limit is reached, and `commands.txt` leaves none before then.
async fn record_pending(sandbox: &mut Sandbox) {
    sandbox.set_clock(Some(FAR_FUTURE)).await;
    let node = sandbox.spawn(&sandbox.programs.node, 1, &[]);
    // This process keeps the real time, so it would not accept the node's certificate.
    let ready = "bailiwick org show harbour --at linearizable until:/org=harbour";
    Shell::new(sandbox, Detail::Shape).run(ready).await;
    commands::run(sandbox, PENDING, Detail::Shape).await.write(&sandbox.release.directory);
    node.stop().await;
    sandbox.set_clock(None).await;
}

/// Extracts an archived data directory, starts a node on it, and waits until the node has raised
/// the cluster version.
pub async fn start_from(sandbox: &Sandbox, archive: &str) -> Node {
    sandbox.unpack(archive).await;
    // The first release doesn't record where its directory is, and has no such flag.
    let node = sandbox.start(if sandbox.release.is_first() { &[] } else { &["--moved"] }).await;
    wait_for_raise(sandbox).await;
    node
}

async fn wait_for_raise(sandbox: &Sandbox) {
    let client = sandbox.client();
    until("the cluster version is raised", BOUND, async || {
        let report = client.version_report().await.map_err(|error| error.to_string())?;
        match report.cluster_version() {
            Some(version) if version >= ClusterVersion::V5 => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

/// Asserts that a node has the recorded content, and the recorded history up to its revision. Only
/// the raise of the cluster version may follow.
async fn assert_recorded(sandbox: &Sandbox, node: &mut Node, recorded: &Digest) {
    let found = Digest::from(sandbox.ready(node).await);
    assert_eq!(found.content_hash, recorded.content_hash);

    let later = assert_history(sandbox, recorded).await;
    assert!(later.is_empty() || later == ["cluster upgrade to version 5"], "{later:?}");
}

/// Asserts that the history has the recorded hash at the recorded revision. Returns the commands of
/// the later entries.
async fn assert_history(sandbox: &Sandbox, recorded: &Digest) -> Vec<String> {
    let feed = audit_feed(&sandbox.client()).await;
    let mut from_recorded = feed.iter().skip_while(|it| it.entry.revision.0 < recorded.revision);
    let last = from_recorded.next().expect("the last recorded entry");
    assert_eq!(last.hash.as_ref(), Some(&recorded.history_hash));

    from_recorded.map(|it| it.entry.command.to_string()).collect()
}

async fn audit_feed(client: &Client) -> Vec<FeedEntry> {
    let mut entries = Vec::new();
    let mut request = AuditFeedRequest::default();
    loop {
        let page = client.call(request.clone()).await.expect("a page of the feed");
        entries.extend(page.entries);
        if !page.has_more {
            return entries;
        }
        request.start = FeedStart::After(page.next.expect("the next page"));
    }
}

/// Asserts that a node finds the recorded content and history in the cleanly stopped directory.
pub async fn check_stopped(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let mut node = start_from(&sandbox, STOPPED).await;
    assert_recorded(&sandbox, &mut node, &expected(release).stopped).await;
    check_serves(&sandbox, node).await;
}

/// Asserts that a node recovers the killed directory to the same state as the release did.
pub async fn check_killed(release: &Release, programs: &Programs) {
    assert!(has_unapplied_entries(release, programs, KILLED).await, "nothing needs recovery");
    let sandbox = Sandbox::new(release, programs, 1).await;
    let mut node = start_from(&sandbox, KILLED).await;

    let expected = expected(release);
    assert_recorded(&sandbox, &mut node, &expected.killed).await;
    assert_stores_exist(&sandbox.client(), &expected.acknowledged).await;
    check_serves(&sandbox, node).await;
}

/// Asserts that a node refuses the killed directory of the first release, and that its error starts
/// with the migration steps.
pub async fn check_killed_is_refused(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    sandbox.unpack(KILLED).await;
    let mut node = sandbox.spawn(&programs.node, 1, &[]);
    let (status, log) = (node.exited().await, node.log());
    assert!(!status.success(), "{log}");
    let error = log.lines().find(|line| line.starts_with("bailiwick-node: ")).unwrap_or_default();
    let steps = "upgrade in two steps: 1. start all nodes with the previous version and stop them \
                 cleanly; 2. start all nodes with this version";
    assert!(error.starts_with(&format!("bailiwick-node: {steps}")), "{log}");
}

/// Asserts that a node whose state is missing replays its whole log to the recorded history.
pub(super) async fn check_replay(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    sandbox.unpack(STOPPED).await;
    std::fs::remove_dir_all(sandbox.path(DATA).join("state")).expect("the state is removed");

    let _node = sandbox.start(&["--moved"]).await;
    wait_for_raise(&sandbox).await;
    assert_history(&sandbox, &expected(release).stopped).await;
}

/// Asserts that the backup is restored with the recorded content.
pub async fn check_backup(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    sandbox.unpack(BACKUP).await;
    sandbox.run_node_command(&["backup", "verify", BACKUP_FILE]).await;

    // The restore would add this sandbox's first operator to the recorded content.
    let [operator, aside] = ["certs/operator.pem", "operator.aside"].map(|name| sandbox.path(name));
    std::fs::rename(&operator, &aside).expect("the certificate is moved");
    sandbox.run_node_command(&["backup", "restore", BACKUP_FILE, "--config", "node-1.toml"]).await;
    std::fs::rename(&aside, &operator).expect("the certificate is moved back");

    let mut node = sandbox.start(&[]).await;
    let restored = Digest::from(sandbox.ready(&mut node).await);
    assert_eq!(restored.content_hash, expected(release).stopped.content_hash);
    check_serves(&sandbox, node).await;
}

/// Asserts that a removed user and a suspended one are erased from the release's data.
pub async fn check_erasure(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let node = start_from(&sandbox, STOPPED).await;
    let mut shell = Shell::new(&sandbox, Detail::Shape);
    let found = |backup: &str| {
        let bytes = std::fs::read(sandbox.path(backup)).expect("a backup");
        let text = String::from_utf8_lossy(&bytes);
        ["Eve Example", "user:eve", "Bob Example", "bob@harbour.example", "+44 1632 960000"]
            .map(|personal| text.contains(personal))
    };
    for command in [
        "cluster backup before",
        "user erase eve --yes",
        "user suspend bob",
        "user erase bob --yes",
        "audit verify",
        "cluster backup after",
    ] {
        assert_eq!(shell.run(&format!("bailiwick {command}")).await["exit"], 0, "{command}");
    }
    assert_eq!((found("before"), found("after")), ([true; 5], [false; 5]));
    node.stop().await;
    sandbox.run_node_command(&["audit", "verify", "--data", DATA]).await;
    sandbox.run_node_command(&["backup", "verify", "after"]).await;
}

/// Asserts that the upgrade links the copies that cluster version 4 stored as local limits, and
/// that those which a schedule changes cannot be left behind.
pub async fn check_conversion(release: &Release, programs: &Programs) {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let node = start_from(&sandbox, STOPPED).await;
    let mut shell = Shell::new(&sandbox, Detail::Shape);

    let edit = "rule edit pay-out --add-if 'context.mfa = true' --yes";
    for (command, exit) in [
        (edit, 1),
        ("cluster upgrade --yes", 0),
        ("check tia cash/pay-out amount=30", 0),
        ("check tia cash/pay-out amount=31", 3),
        (edit, 0),
        ("check tia cash/pay-out amount=30", 3),
        ("check tia cash/pay-out amount=30 context.mfa=true", 0),
        ("--org haven rule edit till-refund --add-if 'context.mfa = true' --yes", 1),
        ("--org haven check dee refund/issue amount=30", 0),
        ("--org haven rule remove till-refund --yes", 0),
        // No rule is left, so the action is unknown.
        ("--org haven check dee refund/issue amount=30", 1),
    ] {
        let result = shell.run(&format!("bailiwick {command}")).await;
        assert_eq!(result["exit"], exit, "{command}: {result}");
    }

    node.stop().await;
    sandbox.run_node_command(&["audit", "verify", "--data", DATA]).await;
}

/// Asserts that a node answers the recorded queries, resolves what is pending, takes a write, and
/// leaves an intact audit log.
async fn check_serves(sandbox: &Sandbox, node: Node) {
    sandbox.release.assert_compatible(&commands::run(sandbox, QUERIES, Detail::Values).await);
    if sandbox.release.has(RESOLVE) {
        sandbox.release.assert_compatible(&commands::run(sandbox, RESOLVE, Detail::Shape).await);
    }
    assert!(create_store(&sandbox.client(), "after-upgrade").await, "a write failed");
    node.stop().await;
    sandbox.run_node_command(&["audit", "verify", "--data", DATA]).await;
}

fn expected(release: &Release) -> Expected {
    serde_json::from_str(&read(&release.directory.join(EXPECTED))).expect("the expected state")
}

/// Returns the objects in the cleanly stopped directory.
pub async fn objects(release: &Release, programs: &Programs) -> Vec<Object> {
    let copy = Sandbox::new(release, programs, 1).await;
    copy.unpack(STOPPED).await;
    let opened = Storage::open(&copy.path(DATA), &identity()).expect("the directory opens");
    let objects = opened.views.load().state.objects().collect();
    opened.storage.close();
    objects
}

fn identity() -> IdentityExpectation {
    IdentityExpectation { cluster: "compat".to_owned(), node: 1 }
}

/// Returns whether an archived directory has log entries that its state lacks.
async fn has_unapplied_entries(release: &Release, programs: &Programs, archive: &str) -> bool {
    let copy = Sandbox::new(release, programs, 1).await;
    copy.unpack(archive).await;
    match Storage::open(&copy.path(DATA), &identity()) {
        Ok(opened) => {
            let unapplied = opened.storage.log_ends().1 > opened.views.load().applied;
            opened.storage.close();
            unapplied
        }
        Err(fault) if fault.kind == FaultKind::Rules => true,
        Err(fault) => panic!("{archive} of {} can't be opened: {fault}", release.commit),
    }
}

/// Creates the org that [`under_load`] writes to.
async fn create_load_org(client: &Client) {
    for command in [seed::org(LOAD_ORG), seed::default(LOAD_ORG, Some("POS"))] {
        let outcome = client.submit(Change::new(command)).await;
        assert!(matches!(outcome, Ok(WriteOutcome::Committed(_))), "{outcome:?}");
    }
}

/// Creates stores concurrently, runs `fault` once the load is in progress, and returns the stores
/// whose creation was acknowledged until `fault` was done.
async fn under_load(client: &Client, round: usize, fault: impl Future<Output = ()>) -> Vec<String> {
    let acknowledged = RefCell::new(Vec::new());
    let next = Cell::new(0);
    let writer = async || {
        loop {
            let store = format!("s{round}-{}", next.replace(next.get() + 1));
            if create_store(client, &store).await {
                acknowledged.borrow_mut().push(store);
            }
        }
    };
    let interrupt = async {
        until("writes", BOUND, async || enough(acknowledged.borrow().len(), WRITES)).await;
        fault.await;
    };
    tokio::select! {
        _ = join_all((0..WRITERS).map(|_| writer())) => {}
        () = interrupt => {}
    }
    acknowledged.into_inner()
}

async fn create_store(client: &Client, store: &str) -> bool {
    let outcome = client.submit(Change::new(seed::stores(LOAD_ORG, [store]))).await;
    matches!(outcome, Ok(WriteOutcome::Committed(_)))
}

/// Asserts that the load's org has these stores.
async fn assert_stores_exist(client: &Client, stores: &[String]) {
    assert!(stores.len() >= WRITES, "only {} writes were acknowledged", stores.len());
    for store in stores {
        let found = client.get(seed::store_id(LOAD_ORG, store), At::Linearizable).await;
        assert!(found.is_ok(), "the acknowledged store `{store}` is missing: {found:?}");
    }
}

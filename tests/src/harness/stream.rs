//! A stream of allocations, each of which is retried until it is known to be committed. Afterwards,
//! every acknowledged write must be on every node and in the audit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bailiwick_client::Client;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{At, WatchRequest};
use tokio::task::JoinHandle;

use super::ask::new_id;
use super::caller::Caller;
use super::cluster::Cluster;
use super::seed;
use super::wait::{BOUND, enough, pause, until};
use super::writes::{self, Tried};

/// The time between the writes of a throttled writer.
const THROTTLED_INTERVAL: Duration = Duration::from_millis(500);

/// A write that is known to be committed.
#[derive(Clone, Debug)]
pub struct Written {
    /// The store.
    pub store: String,
    /// The group that was allocated; `None` if the store inherits one.
    pub group: Option<&'static str>,
    /// The revision that the write made.
    pub revision: Revision,
    /// When it was known to be committed.
    pub acknowledged: Instant,
    /// Whether its first answer was "unknown".
    pub was_unknown: bool,
}

/// How a writer sends its requests.
#[derive(Clone)]
pub enum Route {
    /// By the client, which looks up unknown outcomes by itself.
    Client(Client),
    /// Through one node after the other. The writer itself asks for an unknown outcome by the
    /// request's id.
    Nodes(Arc<Vec<Caller>>),
}

/// What a stream tells its writers.
#[derive(Default)]
struct Signals {
    stop: AtomicBool,
    throttle: AtomicBool,
}

/// Running writers, each with its own stores.
pub struct Stream {
    org: &'static str,
    log: Arc<Mutex<Vec<Written>>>,
    signals: Arc<Signals>,
    writers: Vec<JoinHandle<()>>,
}

impl Stream {
    /// Starts a writer for each of these sets of stores. `ways` are assigned to the writers in
    /// turn.
    pub fn start<'a>(
        org: &'static str,
        stores: impl Iterator<Item = &'a [String]>,
        ways: &[Route],
    ) -> Self {
        let log = Arc::default();
        let signals = Arc::default();
        let writers = stores
            .zip(ways.iter().cycle())
            .map(|(own, way)| {
                tokio::spawn(allocate(
                    org,
                    way.clone(),
                    own.to_vec(),
                    Arc::clone(&log),
                    Arc::clone(&signals),
                ))
            })
            .collect();
        Self { org, log, signals, writers }
    }

    /// Waits until `more` further writes are acknowledged.
    pub async fn acknowledged(&self, more: usize) {
        let count = || self.log.lock().expect("no writer panicked").len();
        let from = count();
        until("the stream of writes", BOUND, async || enough(count() - from, more)).await;
    }

    /// Slows the writers down, or returns them to full speed.
    pub fn set_throttled(&self, throttled: bool) {
        self.signals.throttle.store(throttled, Ordering::Relaxed);
    }

    /// Adds a write that was made by something else than the stream.
    pub fn note(&self, written: Written) {
        self.log.lock().expect("no writer panicked").push(written);
    }

    /// Ends the writers; returns what they wrote.
    pub async fn end(self) -> Log {
        self.signals.stop.store(true, Ordering::Relaxed);
        for writer in self.writers {
            writer.await.expect("no writer failed");
        }
        let written = self.log.lock().expect("no writer panicked").clone();
        Log { org: self.org, written }
    }
}

/// Allocates the stores one after the other, each time another group, until `stop` is set.
async fn allocate(
    org: &'static str,
    way: Route,
    stores: Vec<String>,
    log: Arc<Mutex<Vec<Written>>>,
    signals: Arc<Signals>,
) {
    for group in [Some("Instore"), Some("POS"), Some("Admin"), None].into_iter().cycle() {
        for store in &stores {
            if signals.stop.load(Ordering::Relaxed) {
                return;
            }
            if signals.throttle.load(Ordering::Relaxed) {
                tokio::time::sleep(THROTTLED_INTERVAL).await;
            }

            let written = write(&way, org, store, group).await;
            log.lock().expect("no writer panicked").push(written);
        }
    }
}

/// Makes a write, and retries it with the same request id until it is known to be committed.
pub async fn write(way: &Route, org: &str, store: &str, group: Option<&'static str>) -> Written {
    let (id, command) = (new_id(), seed::allocate(org, &[store], group));
    let (mut was_unknown, began) = (false, Instant::now());
    for turn in 0.. {
        let tried = match way {
            Route::Client(client) => writes::by_client(client, id, &command).await,
            Route::Nodes(nodes) => {
                let node = &nodes[turn % nodes.len()];
                // A command that may have been applied is asked for first, and sent again only if
                // it wasn't.
                let known = if was_unknown { writes::outcome(node, id).await } else { None };
                match known {
                    Some(outcome) => outcome,
                    None => writes::by_node(node, id, &command).await,
                }
            }
        };
        match tried {
            Tried::Committed { revision, changed } => {
                assert!(
                    changed,
                    "an allocation of {store} to {group:?} changed nothing: it was applied twice"
                );
                return Written {
                    store: store.to_owned(),
                    group,
                    revision,
                    acknowledged: Instant::now(),
                    was_unknown,
                };
            }
            Tried::Rejected(rejection) => panic!("{store} to {group:?}: {rejection}"),
            Tried::Unknown(_) => was_unknown = true,
            // The command wasn't proposed, so the same id may be used again.
            Tried::Nothing(_) => {}
        }
        assert!(began.elapsed() < BOUND, "{id} is not resolved after {:?}", began.elapsed());
        pause().await;
    }
    unreachable!("the turns have no end")
}

/// The writes of a [`Stream`], with checks on them.
#[derive(Debug)]
pub struct Log {
    org: &'static str,
    written: Vec<Written>,
}

impl Log {
    /// The number of writes.
    pub fn len(&self) -> usize {
        self.written.len()
    }

    /// Whether nothing was written.
    pub fn is_empty(&self) -> bool {
        self.written.is_empty()
    }

    /// All writes.
    pub fn written(&self) -> &[Written] {
        &self.written
    }

    /// The number of writes whose first answer was "unknown".
    pub fn unknown(&self) -> usize {
        self.written.iter().filter(|written| written.was_unknown).count()
    }

    /// Asserts that no two writes have the same revision.
    pub fn assert_revisions_unique(&self) {
        let revisions: BTreeSet<Revision> =
            self.written.iter().map(|written| written.revision).collect();
        assert_eq!(
            revisions.len(),
            self.written.len(),
            "two acknowledged writes have one revision"
        );
    }

    /// Asserts that every node has every store with the group that was acknowledged last.
    pub async fn every_store_is_as_last_acknowledged(&self, cluster: &Cluster) {
        let mut last: BTreeMap<&str, &Written> = BTreeMap::new();
        for written in &self.written {
            let present = last.entry(&written.store).or_insert(written);
            if written.revision > present.revision {
                *present = written;
            }
        }
        for node in cluster.nodes() {
            let list =
                List::Stores { zone: None, concept: None, group: None, active: None, below: false };
            let reply = node
                .caller
                .rows(self.org, list, At::Linearizable)
                .await
                .unwrap_or_else(|why| panic!("node {}: {why}", node.id));
            let groups: BTreeMap<String, Option<String>> = reply
                .window
                .items
                .iter()
                .filter_map(|item| match item {
                    Item::Store { store, .. } => Some((
                        store.code.to_string(),
                        store.group.as_ref().map(ToString::to_string),
                    )),
                    _other => None,
                })
                .collect();
            for (store, written) in &last {
                assert_eq!(
                    groups[*store].as_deref(),
                    written.group,
                    "node {}: {written:?} was acknowledged last",
                    node.id
                );
            }
        }
    }

    /// Asserts that every revision after `base`, up to `head`, is either an acknowledged write or
    /// an operation on the cluster that changes no object. Returns the operations' command texts.
    pub async fn cluster_events(
        &self,
        caller: &Caller,
        base: Revision,
        head: Revision,
    ) -> Vec<String> {
        const OPERATIONS: [&str; 3] = ["cluster upgrade", "cluster add", "cluster promote"];
        let written: BTreeSet<Revision> = self.written.iter().map(|write| write.revision).collect();
        let mut events = Vec::new();
        for revision in (base.0 + 1..=head.0).map(Revision).filter(|r| !written.contains(r)) {
            let entry = caller.audit_entry(revision).await.expect("an audit entry");
            let is_operation = OPERATIONS.iter().any(|text| entry.command.starts_with(*text));
            assert!(is_operation && entry.changes.is_empty(), "nobody made {entry:?}");
            events.push(entry.command);
        }
        events
    }

    /// Asserts that the audit has every acknowledged write at its revision, with its store, and no
    /// other allocation after `base`.
    pub async fn every_write_is_in_the_audit(&self, caller: &Caller, base: Revision) {
        let wanted: BTreeMap<Revision, &Written> =
            self.written.iter().map(|written| (written.revision, written)).collect();
        let (mut from, mut found) = (base, 0);
        while found < wanted.len() {
            let reply = caller
                .watch(WatchRequest {
                    from: Some(from),
                    max: 1_000,
                    wait_ms: 1_000,
                    ..WatchRequest::default()
                })
                .await
                .expect("a watch");
            assert!(
                !reply.events.is_empty(),
                "the audit ends at revision {from}: {found} of {} found; {:?}",
                wanted.len(),
                reply.compacted
            );
            for event in reply.events.iter().filter(|event| event.command == "allocate") {
                let written =
                    wanted.get(&event.revision).unwrap_or_else(|| panic!("nobody made {event:?}"));
                assert_eq!(event.objects, [format!("store:{}", written.store)], "{event:?}");
                found += 1;
            }
            from = reply.next;
        }
    }
}

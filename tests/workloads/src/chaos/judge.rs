//! Compares the answers of nodes with the history of changes. Each must be right for its own
//! revision, and that revision must be as recent as promised.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{At, CheckManyRequest};
use tokio::task::JoinHandle;

use bailiwick_tests::harness::stream::{Log, Written};
use bailiwick_tests::harness::{Cluster, Credential, check_of, pause, seed};

/// A call that some groups permit and others don't.
const CALL: (&str, &str) = ("GET", "/v2/tasks");
/// The decision of a node that can't tell, such as one that is too stale.
const CANT_TELL: &str = "indeterminate";

/// Whether each group permits the call. The key `None` stands for the group that a store inherits.
#[derive(Debug)]
pub struct Groups(BTreeMap<Option<&'static str>, bool>);

impl Groups {
    /// Finds out by checks on a healthy cluster.
    pub async fn learn(cluster: &Cluster, org: &str, store: &str) -> Self {
        let (caller, mut all) = (&cluster.node(1).caller, BTreeMap::new());
        for group in [Some("Instore"), Some("POS"), Some("Admin"), None] {
            let (receipt, _) = caller.change(&seed::allocate(org, &[store], group)).await;
            let reply = caller
                .check(check_of(
                    org,
                    &format!("till:{store}/t1"),
                    CALL.0,
                    CALL.1,
                    At::AtLeast(receipt),
                ))
                .await;
            all.insert(group, reply.expect("an answer").decision == "permit");
        }
        assert!(
            all.values().collect::<BTreeSet<_>>().len() == 2,
            "a call that all groups are permitted, or none, shows nothing: {all:?}"
        );
        Self(all)
    }
}

/// The answer to one call.
#[derive(Clone, Debug)]
pub struct Answer {
    node: u64,
    linearizable: bool,
    asked: Instant,
    revision: Revision,
    staleness: Duration,
    /// Whether each store's till is permitted the call, in the order of the stores.
    pub permits: Vec<bool>,
}

/// A loop that asks one node about all stores.
pub struct Asker {
    stop: Arc<AtomicBool>,
    task: JoinHandle<Vec<Answer>>,
}

impl Asker {
    /// Starts the loop. Every fourth question is linearizable.
    pub fn start(cluster: &Cluster, node: u64, org: &'static str, stores: &[String]) -> Self {
        let caller = cluster.caller(node, &Credential::Certificate(cluster.operator().clone()));
        let checks: Vec<_> = stores
            .iter()
            .map(|store| (format!("till:{store}/t1"), CALL.0.to_owned(), CALL.1.to_owned()))
            .collect();
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let task = tokio::spawn(async move {
            let mut all = Vec::new();
            for turn in 0u64.. {
                if stopped.load(Ordering::Relaxed) {
                    break;
                }
                let linearizable = turn % 4 == 0;
                let at = if linearizable { At::Linearizable } else { At::Local };
                let asked = Instant::now();
                // A node that is down, cut off or too stale has no answer; that is as promised.
                if let Ok(reply) = caller
                    .check_many(CheckManyRequest {
                        org: Some(org.to_owned()),
                        checks: checks.clone(),
                        at,
                        ..CheckManyRequest::default()
                    })
                    .await
                    && reply.answers.iter().all(|(decision, _)| decision != CANT_TELL)
                {
                    let permits =
                        reply.answers.iter().map(|(decision, _)| decision == "permit").collect();
                    let staleness = Duration::from_millis(reply.staleness_ms);
                    all.push(Answer {
                        node,
                        linearizable,
                        asked,
                        revision: reply.revision,
                        staleness,
                        permits,
                    });
                }
                pause().await;
            }
            all
        });
        Self { stop, task }
    }

    /// Ends the loop, and returns all answers.
    pub async fn end(self) -> Vec<Answer> {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.expect("the asker ended")
    }
}

/// How stale a state may be from which a node decides, as nodes of the harness are configured.
const STALENESS_MAX: Duration = Duration::from_millis(5_000);

/// What was true at each revision.
pub struct History {
    /// Changes of whether a store's till is permitted the call, for each store in the order of the
    /// questions.
    permits: Vec<BTreeMap<Revision, bool>>,
    inherited: bool,
    /// The highest revision that was acknowledged by a moment.
    acknowledged: Vec<(Instant, Revision)>,
}

impl History {
    /// Builds the history from the acknowledged writes, which were compared with the audit before.
    pub fn from_log(log: &Log, groups: &Groups, stores: &[String]) -> Self {
        let place: BTreeMap<&str, usize> =
            stores.iter().enumerate().map(|(at, store)| (store.as_str(), at)).collect();
        let mut permits = vec![BTreeMap::new(); stores.len()];
        for Written { store, group, revision, .. } in log.written() {
            permits[place[store.as_str()]].insert(*revision, groups.0[group]);
        }
        let mut acknowledged: Vec<(Instant, Revision)> =
            log.written().iter().map(|written| (written.acknowledged, written.revision)).collect();
        acknowledged.sort();
        let mut highest = Revision(0);
        for (_, revision) in &mut acknowledged {
            highest = highest.max(*revision);
            *revision = highest;
        }
        Self { permits, inherited: groups.0[&None], acknowledged }
    }

    /// Asserts that an answer agrees with the history.
    pub fn judge(&self, answer: &Answer) {
        let was = |of: &BTreeMap<Revision, bool>| {
            of.range(..=answer.revision).next_back().map_or(self.inherited, |(_, permits)| *permits)
        };
        for (at, (permits, of)) in answer.permits.iter().zip(&self.permits).enumerate() {
            assert_eq!(
                *permits,
                was(of),
                "store {at} at revision {}, says node {}: {answer:?}",
                answer.revision,
                answer.node
            );
        }
        assert!(
            answer.linearizable || answer.staleness <= STALENESS_MAX,
            "node {} decided from a state that was too old: {answer:?}",
            answer.node
        );
        let told = if answer.linearizable { Duration::ZERO } else { answer.staleness };
        let Some(known) = answer.asked.checked_sub(told) else { return };
        let before = self.acknowledged.partition_point(|(moment, _)| *moment < known);
        let Some((_, least)) = before.checked_sub(1).and_then(|last| self.acknowledged.get(last))
        else {
            return;
        };
        assert!(
            answer.revision >= *least,
            "node {} answered from revision {}, and {least} was acknowledged by then: {answer:?}",
            answer.node,
            answer.revision
        );
    }
}

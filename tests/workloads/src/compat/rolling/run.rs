//! The cluster and the load of a rolling upgrade, and the verification that ends each stage.

use std::time::Instant;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::version::{ClusterVersion, VersionRange};

use super::Shutdown;
use super::checks::{API_KEY, Checks, SUBJECT, Tally};
use bailiwick_tests::compat::Programs;
use bailiwick_tests::harness::stream::Log;
use bailiwick_tests::harness::upgrade::all_at;
use bailiwick_tests::harness::{Cluster, Gateway, Nginx, Route, Settings, Stream, seed};

const ORG: &str = "acme";
const WRITERS: usize = 4;
/// Each stage writes to stores of its own, so that every write is a change.
const STORES_PER_STAGE: usize = 2 * WRITERS;
const STAGES_MAX: usize = 4;
/// The checks and the writes that must succeed both before and after the steps of each stage.
pub const LOAD_MIN: usize = 20;

/// A build of the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Build {
    Old,
    New,
}

/// A cluster behind nginx.
pub struct Run {
    pub checks: Checks,
    _nginx: Nginx,
    pub cluster: Cluster,
    shutdown: Shutdown,
    /// The cluster version at the end of the previous stage.
    version: ClusterVersion,
    old: Programs,
    new: Programs,
    /// The stores that no stage has used yet.
    stores: Vec<String>,
    /// The writes of the finished stages.
    logs: Vec<Log>,
    /// The revision at the end of the previous stage.
    revision: Revision,
}

/// A stage in progress.
pub struct Stage {
    name: &'static str,
    began: Instant,
    pub writers: Stream,
    /// The results of checks that were sent before the latest [`Checks::take`].
    pub tally: Tally,
    /// The checks that nginx answered with 503 while no node was available.
    pub unavailable: usize,
}

impl Run {
    /// Starts three nodes of the old build at `version`, nginx and the checks.
    pub async fn start(
        old: &Programs,
        new: &Programs,
        version: ClusterVersion,
        shutdown: Shutdown,
    ) -> Self {
        let mut settings = Settings::shipped(old.node.clone(), new.cli.clone());
        settings.initial_version = Some(version.0);
        // A node that is down soon needs a snapshot.
        settings.raft.snapshot_log_bytes = 64 * 1024;
        settings.raft.log_keep_entries = 10;
        let cluster = Cluster::start(settings).await;

        let mut stores = seed::codes(1 + STAGES_MAX * STORES_PER_STAGE);
        seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
        // The first store is the subject of the checks.
        stores.remove(0);
        let (key, revision) = Gateway::credential(&cluster.node(1).caller, ORG).await;
        cluster.reached(revision).await;
        let nginx = Nginx::start(&cluster, &key, API_KEY, SUBJECT);
        all_at(&cluster, version).await;
        Self {
            checks: Checks::start(&nginx.address).await,
            _nginx: nginx,
            cluster,
            shutdown,
            version,
            old: old.clone(),
            new: new.clone(),
            stores,
            logs: Vec::new(),
            revision,
        }
    }

    /// Starts the writers of a stage, and waits until the load is in progress.
    pub async fn begin(&mut self, name: &'static str) -> Stage {
        let stores: Vec<String> = self.stores.drain(..STORES_PER_STAGE).collect();
        let route = Route::Client(self.cluster.client());
        let writers = Stream::start(ORG, stores.chunks(STORES_PER_STAGE / WRITERS), &[route]);
        writers.acknowledged(LOAD_MIN).await;
        self.checks.permitted(LOAD_MIN).await;
        Stage { name, began: Instant::now(), writers, tally: Tally::default(), unavailable: 0 }
    }

    /// Runs `cluster upgrade` under load, as a stage of its own.
    pub async fn upgrade(&mut self) {
        let stage = self.begin("cluster upgrade").await;
        self.cluster.cli(ORG).expect(0, &["cluster", "upgrade", "--yes"]);
        self.verify(stage, VersionRange::SUPPORTED.max).await;
    }

    /// Ends a stage, prints its summary, and asserts that nothing failed or was lost, and that the
    /// cluster is at `version`.
    pub async fn verify(&mut self, stage: Stage, version: ClusterVersion) {
        let Stage { name, began, writers, mut tally, unavailable } = stage;
        writers.acknowledged(LOAD_MIN).await;
        self.checks.permitted(LOAD_MIN).await;
        let log = writers.end().await;
        self.cluster.fresh().await;
        let (revision, content, history) = self.cluster.equal().await;

        let rest = self.checks.take();
        tally.permitted += rest.permitted;
        tally.failures.extend(rest.failures);
        let outage = match unavailable {
            0 => String::new(),
            count => format!(" (and {count} unavailable during the outage)"),
        };
        eprintln!(
            "   {name}: {:.1} s, {} checks permitted, {} failed{outage}, {} writes; \
             revision {revision}, content {content:.8}, history {history:.8}",
            began.elapsed().as_secs_f64(),
            tally.permitted,
            tally.failures.len(),
            log.len(),
        );
        tally.failures.truncate(10);
        assert!(tally.failures.is_empty(), "{name}: checks failed: {:#?}", tally.failures);

        log.assert_revisions_unique();
        for node in self.cluster.nodes() {
            log.every_write_is_in_the_audit(&node.caller, self.revision).await;
        }
        // A write that was applied twice would have a revision that is neither acknowledged nor an
        // operation on the cluster.
        let events =
            log.cluster_events(&self.cluster.node(1).caller, self.revision, revision).await;
        let raise = format!("cluster upgrade to version {version}");
        assert_eq!(events, vec![raise; usize::from(self.version < version)], "{name}");
        all_at(&self.cluster, version).await;

        self.version = version;
        self.revision = revision;
        self.logs.push(log);
        for log in &self.logs {
            log.every_store_is_as_last_acknowledged(&self.cluster).await;
        }
    }

    /// Takes a node down.
    pub fn shut_down(&self, id: u64) {
        match self.shutdown {
            Shutdown::Clean => self.cluster.stop(id),
            Shutdown::Kill => self.cluster.node(id).process.kill(),
        }
    }

    /// Starts a node that is down, without waiting for it.
    pub async fn spawn(&self, id: u64, build: Build) {
        let programs = match build {
            Build::Old => &self.old,
            Build::New => &self.new,
        };
        self.cluster.node(id).process.set_program(&programs.node);
        self.cluster.start_node(id).await;
    }

    /// Starts a node that is down, and waits until it serves checks.
    pub async fn start_node(&self, id: u64, build: Build) {
        self.spawn(id, build).await;
        self.cluster.fresh_node(id).await;
    }
}

//! A cluster of real nodes, on loopback or in network namespaces: its certificates, configurations
//! and processes, and functions that wait for a state of it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bailiwick_client::Client;
use bailiwick_node::config::{Config, InitialMember, RaftTiming, Shares, Tls};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::call::FailedNodesRequest;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::KeyFiles;
use bailiwick_storage::Planted;
use tempfile::TempDir;

use super::caller::{Caller, Credential};
use super::cli::Cli;
use super::clock::Clock;
use super::disk::Disk;
use super::namespaces::Namespaces;
use super::ports;
use super::process::NodeProcess;
use super::slow_sync::SlowSync;
use super::wait::{BOUND, until};

/// How long a node may take to stop after SIGTERM.
const STOP_WITHIN: Duration = Duration::from_secs(15);

/// The name of every cluster in these tests.
pub const NAME: &str = "tests";

/// What may differ between clusters.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node's program.
    pub node_program: PathBuf,
    /// The console's program.
    pub console_program: PathBuf,
    /// How many nodes.
    pub nodes: u64,
    /// Staleness beyond which checks answer indeterminate, in milliseconds.
    pub staleness_bound_ms: u64,
    /// Raft's timing and the triggers of snapshots.
    pub raft: RaftTiming,
    /// Whether each node has a clock of its own, which a test can set.
    pub clocks: bool,
    /// The size of each node's own disk, in MiB. If absent, the data is on this machine's disk.
    pub disks: Option<u64>,
    /// Whether a test can delay each node's syncs.
    pub slow_syncs: bool,
    /// The cluster version at which the cluster starts. If absent, it is the build's newest one.
    pub initial_version: Option<u32>,
    /// Environment variables of single nodes: the node's ID, the name and the value.
    pub env: Vec<(u64, &'static str, &'static str)>,
    /// A deliberate bug that all nodes have.
    pub planted: Option<Planted>,
    /// The directory below which the nodes' data is. If absent, it is the system's directory for
    /// temporary files.
    pub under: Option<PathBuf>,
    /// The authorities that sign certificates of identity providers. If absent, they are those of
    /// the system.
    pub issuer_ca: Option<PathBuf>,
    /// The proxy through which nodes fetch the keys of issuers.
    pub issuer_proxy: Option<String>,
    /// What one org may have of each node.
    pub shares: Shares,
}

impl Settings {
    /// Three nodes with the default configuration.
    pub fn shipped(node_program: PathBuf, console_program: PathBuf) -> Self {
        Self {
            node_program,
            console_program,
            nodes: 3,
            staleness_bound_ms: 5_000,
            raft: RaftTiming::default(),
            clocks: false,
            disks: None,
            slow_syncs: false,
            initial_version: None,
            env: Vec::new(),
            planted: None,
            under: None,
            issuer_ca: None,
            issuer_proxy: None,
            shares: Shares::default(),
        }
    }

    /// Like [`shipped`](Self::shipped), with the programs from a directory. The default is the
    /// directory of the running program.
    ///
    /// # Errors
    /// Returns which of the programs is missing, and how to build it.
    pub fn from_directory(programs: Option<&Path>) -> Result<Self, String> {
        let own = std::env::current_exe().map_err(|why| why.to_string())?;
        let directory = programs.or_else(|| own.parent()).unwrap_or(Path::new("."));
        let program = |name: &str| {
            let path = directory.join(name);
            let missing = || {
                format!(
                    "`{}` is not there: build it with `cargo build --release`, or name its directory by --programs",
                    path.display()
                )
            };
            if path.is_file() { Ok(path) } else { Err(missing()) }
        };
        Ok(Self::shipped(program("bailiwick-node")?, program("bailiwick")?))
    }
}

/// A running cluster. On drop it kills its nodes; if the test is panicking, it first prints the
/// ends of their logs.
#[derive(Debug)]
pub struct Cluster {
    settings: Settings,
    nodes: Vec<Node>,
    operator: KeyFiles,
    authority: Authority,
    /// The first members, which every configuration lists.
    first: Vec<InitialMember>,
    /// The address of each node for gateways.
    web: BTreeMap<u64, String>,
    /// The highest id that a node has had.
    last_id: u64,
    /// The nodes' network namespaces, if they aren't on loopback. Dropped after the nodes.
    namespaces: Option<Namespaces>,
    /// The nodes' own disks, if they have any. Dropped after the nodes.
    disks: BTreeMap<u64, Disk>,
    directory: TempDir,
}

/// A node of a [`Cluster`].
#[derive(Debug)]
pub struct Node {
    /// Its id, from 1.
    pub id: u64,
    /// Its process.
    pub process: NodeProcess,
    /// Calls this node only, as the first operator.
    pub caller: Caller,
    /// The address for other nodes.
    pub peer_addr: String,
    /// The address for callers.
    pub client_addr: String,
    /// The address for gateways.
    pub web_addr: String,
}

impl Cluster {
    /// Starts the nodes and waits until all of them are fresh.
    pub async fn start(settings: Settings) -> Self {
        Self::started(Self::prepare(settings, None)).await
    }

    /// Like [`start`](Self::start), with a network namespace for each node.
    pub async fn start_in(namespaces: Namespaces, settings: Settings) -> Self {
        Self::started(Self::prepare(settings, Some(namespaces))).await
    }

    /// Like [`start`](Self::start), with the content of a backup.
    pub async fn restore(backup: &Path, settings: Settings) -> Self {
        let cluster = Self::prepare(settings, None);

        let backup = backup.display().to_string();
        let config = format!("--config={}", cluster.config(1).display());
        let operator = format!("--operator={}", cluster.operator.certificate.display());
        cluster.node_cli().expect(0, &["backup", "restore", &backup, &config, &operator]);

        Self::started(cluster).await
    }

    /// Writes the certificates and configurations, so that a test can fill the data directories
    /// before it starts the nodes.
    pub fn stopped(settings: Settings) -> Self {
        Self::prepare(settings, None)
    }

    async fn started(cluster: Self) -> Self {
        cluster.nodes.iter().for_each(|node| node.process.start());
        cluster.fresh().await;
        cluster
    }

    /// Writes certificates and configurations. Starts nothing yet.
    fn prepare(settings: Settings, mut namespaces: Option<Namespaces>) -> Self {
        let directory = match &settings.under {
            Some(under) => tempfile::Builder::new().prefix("bailiwick-").tempdir_in(under),
            None => tempfile::Builder::new().prefix("bailiwick-").tempdir(),
        };
        let directory = directory.expect("a temporary directory");
        let authority = Authority::create(NAME).expect("an authority");
        authority.write(directory.path()).expect("the authority's files");
        let issued = authority.issue_operator("tests").expect("an operator's certificate");
        let (certificate, key) =
            issued.write(directory.path(), "operator").expect("the operator's files");
        let operator = KeyFiles { certificate, key };
        let places = places(&mut namespaces, 1, settings.nodes);
        let web = (1..).zip(places.iter().map(|[_, _, web]| web.clone())).collect();
        let first = (1..)
            .zip(places)
            .map(|(id, [peer, client, _])| InitialMember { name: None, id: Some(id), peer, client })
            .collect();
        let last_id = settings.nodes;
        let mut cluster = Self {
            settings,
            nodes: Vec::new(),
            operator,
            authority,
            first,
            web,
            last_id,
            namespaces,
            disks: BTreeMap::new(),
            directory,
        };
        for id in 1..=last_id {
            cluster.add_disk(id);
        }
        cluster.nodes = (1..)
            .zip(&cluster.first)
            .map(|(id, member)| cluster.prepare_node(id, member))
            .collect();
        cluster
    }

    fn add_disk(&mut self, id: u64) {
        if let Some(mebibytes) = self.settings.disks {
            self.disks.insert(id, Disk::create(self.directory.path(), id, mebibytes));
        }
    }

    fn prepare_node(&self, id: u64, own: &InitialMember) -> Node {
        let config = self.write_config(id, own);
        let mut process = NodeProcess::new(
            &self.settings.node_program,
            config,
            self.directory.path().join(format!("n{id}.log")),
        );
        if self.settings.clocks {
            let clock = Clock::create(self.directory.path().join(format!("n{id}.clock")));
            process = process.by_clock(clock.unwrap_or_else(|why| panic!("{why}")));
        }
        if self.settings.slow_syncs {
            process = process.with_slow_sync(SlowSync::create(self.directory.path(), id));
        }
        for &(node, name, value) in &self.settings.env {
            if node == id {
                process.set_env(name, Some(value));
            }
        }
        if let Some(bug) = self.settings.planted {
            process = process.with_bug(bug);
        }
        Node {
            id,
            process: match &self.namespaces {
                Some(namespaces) => process.within(namespaces.name(id)),
                None => process,
            },
            caller: Caller::new(
                &own.client,
                &self.ca(),
                &Credential::Certificate(self.operator.clone()),
            ),
            peer_addr: own.peer.clone(),
            client_addr: own.client.clone(),
            web_addr: self.web[&id].clone(),
        }
    }

    /// Starts another node and returns its id. Its configuration lists the first members, as that
    /// of every node does. It isn't a member of the cluster yet.
    pub fn add_node(&mut self) -> u64 {
        self.last_id += 1;
        let [peer, client, web] =
            places(&mut self.namespaces, self.last_id, self.last_id).remove(0);
        self.web.insert(self.last_id, web);
        self.add_disk(self.last_id);
        let own = InitialMember { name: None, id: Some(self.last_id), peer, client };
        let node = self.prepare_node(self.last_id, &own);
        node.process.start();
        self.nodes.push(node);
        self.last_id
    }

    /// Removes a node from those that the harness asks and compares. Its process runs until the
    /// returned node is dropped.
    pub fn remove_node(&mut self, id: u64) -> Node {
        let place =
            self.nodes.iter().position(|node| node.id == id).expect("a node of this cluster");
        self.nodes.remove(place)
    }

    /// A node by its id.
    pub fn node(&self, id: u64) -> &Node {
        self.nodes.iter().find(|node| node.id == id).expect("a node of this cluster")
    }

    /// All nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// All nodes except one.
    pub fn others(&self, id: u64) -> Vec<&Node> {
        self.nodes.iter().filter(|node| node.id != id).collect()
    }

    /// The addresses of all nodes for callers.
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.client_addr.clone()).collect()
    }

    /// The file with the authority's certificate.
    pub fn ca(&self) -> PathBuf {
        self.directory.path().join("ca.pem")
    }

    /// The first operator's certificate and key.
    pub fn operator(&self) -> &KeyFiles {
        &self.operator
    }

    /// The network namespaces of the nodes.
    ///
    /// # Panics
    /// If the cluster was started without them.
    pub fn namespaces(&self) -> &Namespaces {
        self.namespaces.as_ref().expect("networks of their own")
    }

    /// The data directory of a node.
    pub fn data(&self, id: u64) -> PathBuf {
        self.disks.get(&id).map_or(self.directory.path(), Disk::path).join(format!("data-{id}"))
    }

    /// The disk of a node.
    ///
    /// # Panics
    /// If the nodes have no disks of their own.
    pub fn disk(&self, id: u64) -> &Disk {
        self.disks.get(&id).expect("disks of their own")
    }

    /// Cuts the power of some nodes at once: they are killed, and their disks lose what wasn't
    /// synced. The nodes stay down.
    pub fn lose_power(&self, nodes: &[u64]) {
        nodes.iter().for_each(|id| self.node(*id).process.kill());
        nodes.iter().for_each(|id| self.disk(*id).lose_power());
    }

    /// A directory for files of the test.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// A client of the whole cluster, as the first operator.
    pub fn client(&self) -> Client {
        super::writes::client(&self.addresses(), &self.ca(), &self.operator)
    }

    /// A caller of one node with another credential than the first operator's.
    pub fn caller(&self, node: u64, credential: &Credential) -> Caller {
        Caller::new(&self.node(node).client_addr, &self.ca(), credential)
    }

    /// The command line as the first operator, for an org.
    pub fn cli(&self, org: &str) -> Cli {
        Cli::new(
            &self.settings.console_program,
            self.directory.path(),
            &self.addresses(),
            &self.ca(),
            &self.operator,
            org,
        )
    }

    /// The node's program without flags, for commands on the data of stopped nodes.
    pub fn node_cli(&self) -> Cli {
        Cli::bare(&self.settings.node_program, self.directory.path())
    }

    /// The configuration file of a node.
    pub fn config(&self, id: u64) -> PathBuf {
        self.directory.path().join(format!("n{id}.toml"))
    }

    /// Starts a node that is down, and forgets the connections to its old process.
    pub async fn start_node(&self, id: u64) {
        let node = self.node(id);
        node.process.start();
        node.caller.forget().await;
    }

    /// Sends SIGTERM to a node and waits for its end.
    ///
    /// # Panics
    /// If the node's exit status isn't zero.
    pub fn stop(&self, id: u64) {
        let status = self.node(id).process.stop(STOP_WITHIN);
        assert!(status.success(), "node {id} ended with {status} on SIGTERM");
    }

    /// Waits until a majority of the voters agree on a leader, which leads, and returns its id.
    pub async fn leader(&self) -> u64 {
        until("a leader", BOUND, async || {
            let mut votes = BTreeMap::<u64, usize>::new();
            let all = self.running(false).await;
            let voters = all
                .iter()
                .map(|status| status.members.iter().filter(|member| member.role == "voter").count())
                .max()
                .unwrap_or(0);
            for status in all.iter().filter(|status| status.role == "voter") {
                if let (Some(leader), true) = (status.leader, status.staleness_ms.is_some()) {
                    *votes.entry(leader).or_default() += 1;
                }
            }
            let majority = voters / 2 + 1;
            // Until the next election, the others still name a leader that has ended.
            let leads =
                |id: u64| all.iter().any(|status| status.id == id && status.state == "leader");
            votes
                .iter()
                .find(|(leader, votes)| **votes >= majority && leads(**leader))
                .map(|(leader, _)| *leader)
                .ok_or(format!("named as leader: {votes:?}"))
        })
        .await
    }

    /// Waits until every node whose process runs answers, knows a leader, and is fresh.
    pub async fn fresh(&self) {
        for node in self.nodes.iter().filter(|node| node.process.pid().is_some()) {
            self.fresh_node(node.id).await;
        }
    }

    /// Waits until every node has recorded the data directory of every other. In the first second
    /// of a cluster, two followers may not have been in contact yet.
    pub async fn directories_recorded(&self) {
        let client = self.client();

        // This request makes each node probe all others.
        until("contact between all nodes", BOUND, async || {
            match client.call(FailedNodesRequest::new()).await {
                Ok(failed) if failed.is_empty() => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
    }

    /// Waits until one node answers, knows a leader, and is fresh.
    pub async fn fresh_node(&self, id: u64) {
        let node = self.node(id);
        let bound = self.settings.staleness_bound_ms;
        until(&format!("node {id} fresh"), BOUND, async || {
            if let Some(status) = node.process.ended() {
                panic!("node {id} ended by itself: {status}");
            }
            let status = node.caller.status(false).await.map_err(|why| why.to_string())?;
            let fresh =
                status.staleness_ms.is_some_and(|ms| ms <= bound) && status.leader.is_some();
            if fresh {
                Ok(())
            } else {
                Err(format!(
                    "state {}, leader {:?}, staleness {:?} ms",
                    status.state, status.leader, status.staleness_ms
                ))
            }
        })
        .await;
    }

    fn write_config(&self, id: u64, own: &InitialMember) -> PathBuf {
        let (directory, stem) = (self.directory.path(), format!("n{id}"));
        let host = own.client.rsplit_once(':').map_or("", |(host, _)| host);
        let issued =
            self.authority.issue_node(id, &[host, "localhost"]).expect("a node's certificate");
        let (certificate, key) = issued.write(directory, &stem).expect("the node's files");
        let config = Config {
            cluster: NAME.to_owned(),
            name: None,
            node: id,
            data: self.data(id),
            peer_listen: own.peer.clone(),
            client_listen: own.client.clone(),
            web_listen: Some(self.web[&id].clone()),
            plain_listen: None,
            public_url: None,
            issuer_ca: self.settings.issuer_ca.clone(),
            issuer_proxy: self.settings.issuer_proxy.clone(),
            tls: Tls { ca: self.ca(), certificate, key, ..Tls::default() },
            first_operator: self.operator.certificate.clone(),
            initial_members: self.first.clone(),
            initial_version: self.settings.initial_version,
            staleness_bound_ms: self.settings.staleness_bound_ms,
            serve_stale_ms: None,
            freshness_interval_ms: 50,
            raft: self.settings.raft.clone(),
            shares: self.settings.shares.clone(),
            log: None,
            decision_log: None,
            request_threads: None,
            shutdown_delay_ms: None,
            http_idle_timeout_ms: None,
        };
        let path = directory.join(format!("{stem}.toml"));
        let mut table = toml::Table::try_from(&config).expect("a configuration is TOML");
        // Settings at their default are left out, so that each build uses its own defaults.
        let shares = toml::Table::try_from(Shares::default()).expect("quotas are TOML");
        let raft = toml::Table::try_from(RaftTiming::default()).expect("Raft settings are TOML");
        for (name, defaults) in [("quotas", shares), ("raft", raft)] {
            let section = table[name].as_table_mut().expect("a table");
            section.retain(|key, value| defaults.get(key) != Some(value));
        }
        std::fs::write(&path, table.to_string()).expect("written");
        path
    }

    /// Waits until every node that runs has this revision.
    pub async fn reached(&self, revision: Revision) {
        let running: Vec<u64> = self
            .nodes
            .iter()
            .filter(|node| node.process.pid().is_some())
            .map(|node| node.id)
            .collect();
        self.reached_by(&running, revision).await;
    }

    /// Waits until these nodes have this revision.
    pub async fn reached_by(&self, nodes: &[u64], revision: Revision) {
        for node in nodes.iter().map(|id| self.node(*id)) {
            until(&format!("node {} at revision {revision}", node.id), BOUND, async || {
                let status = node.caller.status(false).await.map_err(|why| why.to_string())?;
                if status.revision >= revision {
                    Ok(())
                } else {
                    Err(format!("revision {}", status.revision))
                }
            })
            .await;
        }
    }

    /// Asks each node for its status.
    ///
    /// # Panics
    /// If a node doesn't answer.
    pub async fn status(&self, hashes: bool) -> Vec<NodeStatus> {
        let mut all = Vec::new();
        for node in &self.nodes {
            let status = node.caller.status(hashes).await;
            all.push(status.unwrap_or_else(|why| panic!("node {}: {why}", node.id)));
        }
        all
    }

    /// Like [`status`](Self::status), without the nodes that don't answer.
    pub async fn running(&self, hashes: bool) -> Vec<NodeStatus> {
        let mut all = Vec::new();
        for node in self.nodes.iter().filter(|node| node.process.pid().is_some()) {
            all.extend(node.caller.status(hashes).await);
        }
        all
    }

    /// Waits until a node's log begins after a snapshot that is newer than an index; returns the
    /// snapshot's last index. A node answers from a snapshot a moment before Raft hears that it is
    /// installed.
    pub async fn installed_snapshot(&self, id: u64, newer_than: u64) -> u64 {
        until(&format!("node {id} has installed a snapshot"), BOUND, async || {
            let status = self.node(id).caller.status(false).await.map_err(|why| why.to_string())?;
            if status.snapshot > newer_than && status.purged > newer_than {
                Ok(status.snapshot)
            } else {
                Err(format!("{status:#?}"))
            }
        })
        .await
    }

    /// Waits until all nodes are at the same revision, and asserts that they then have the same
    /// content and history; returns revision, content hash and history hash.
    pub async fn equal(&self) -> (Revision, String, String) {
        let all = until("all nodes at one revision", BOUND, async || {
            let at = |all: &[NodeStatus]| {
                all.iter().map(|s| (s.revision.0, s.applied)).collect::<Vec<(u64, u64)>>()
            };
            let same = |at: &[(u64, u64)]| {
                at.len() == self.nodes.len() && at.windows(2).all(|pair| pair[0] == pair[1])
            };
            let before = at(&self.running(false).await);
            if !same(&before) {
                return Err(format!("revisions and applied indexes {before:?}"));
            }
            // The nodes are asked for their hashes one after the other. A tick may come between,
            // and then the hashes are of different moments.
            let hashed = self.status(true).await;
            if same(&at(&hashed)) {
                Ok(hashed)
            } else {
                Err(format!("revisions and applied indexes {:?}, with hashes", at(&hashed)))
            }
        })
        .await;
        let all: Vec<(Revision, String, String)> = all
            .into_iter()
            .map(|s| (s.revision, s.content_hash.expect("asked for"), s.history_hash))
            .collect();
        assert!(all.windows(2).all(|pair| pair[0] == pair[1]), "nodes differ: {all:#?}");
        let first = all[0].clone();
        assert!(
            first.1.len() == 64 && first.2.len() == 64,
            "hashes are 32 bytes in hex: {first:?}"
        );
        first
    }
}

/// Returns the addresses of each of these nodes for peers, callers and gateways.
fn places(namespaces: &mut Option<Namespaces>, from: u64, to: u64) -> Vec<[String; 3]> {
    if let Some(namespaces) = namespaces {
        return (from..=to)
            .map(|id| {
                namespaces.add(id).unwrap_or_else(|why| panic!("the namespace of node {id}: {why}"))
            })
            .collect();
    }
    let count = usize::try_from(to + 1 - from).expect("few nodes");
    ports::free(3 * count)
        .chunks(3)
        .map(|ports| [ports[0], ports[1], ports[2]].map(|port| format!("127.0.0.1:{port}")))
        .collect()
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for node in &self.nodes {
                eprintln!("—— end of the log of node {} ——\n{}", node.id, node.process.tail());
            }
        }
        // The nodes are dropped next, and none can end while its disk hangs.
        self.disks.values().for_each(Disk::let_go);
    }
}

//! The simulated cluster, and what an operator can do to it.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_client::{Client, ClientConfig, Credential};
use bailiwick_node::config::Config;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::KeyFiles;
use bailiwick_storage::View;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use crate::history::History;
use crate::invariants::{Invariant, ensure, violated};
use crate::machine::Machine;
use crate::network::{self, Network};
use crate::node::{Crash, Node, Run};
use crate::scheduler::now;
use crate::trace;

const CLUSTER: &str = "simulation";
/// How long anything may take that must eventually happen on a healthy cluster.
const EVENTUALLY: Duration = Duration::from_secs(60);
/// How long a node that has failed stays down.
const RESTART_DELAY: Duration = Duration::from_secs(1);
/// How often a condition or a process is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The shape of a cluster.
#[derive(Clone, Debug)]
pub struct Settings {
    pub nodes: usize,
    /// More lines for each node's configuration file, in which `{machine}` is its machine's index.
    pub config: String,
}

/// The machines and their nodes. There is one more machine than members, for replacements.
pub struct World {
    pub settings: Settings,
    pub machines: Vec<&'static Machine>,
    pub history: RefCell<History>,
    /// The platform operator's client, which knows all machines.
    pub operator: Client,
    /// The operator's clients that each know one machine.
    direct: Vec<Client>,
    nodes: RefCell<BTreeMap<usize, Node>>,
    authority: Authority,
    last_id: Cell<u64>,
}

/// The peer address and the client address of a machine.
pub fn addresses(machine: usize) -> (String, String) {
    (format!("machine-{machine}:7400"), format!("machine-{machine}:7410"))
}

/// A client that knows these machines.
pub fn client(machines: impl IntoIterator<Item = usize>, credential: Credential) -> Client {
    let nodes = machines.into_iter().map(|machine| addresses(machine).1).collect();
    let config = ClientConfig::new(nodes, "ca.pem".into(), credential);
    Client::connect(ClientConfig { net: Arc::new(Network), ..config }).expect("a client")
}

/// Waits until `condition` succeeds, which it must on a healthy cluster.
pub async fn eventually<T>(what: &str, mut condition: impl AsyncFnMut() -> Result<T, String>) -> T {
    let mut last = "no answer".to_owned();
    let attempts = async {
        loop {
            match condition().await {
                Ok(value) => return value,
                Err(reason) => last = reason,
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(EVENTUALLY, attempts).await.unwrap_or_else(|_| {
        violated(Invariant::Recovery, format_args!("waited in vain until {what}: {last}"))
    })
}

impl World {
    /// Creates the machines and the CA in the current directory. Installs no node.
    pub fn new(settings: Settings) -> &'static Self {
        let authority = Authority::create(CLUSTER).expect("a CA");
        authority.write(Path::new(".")).expect("the CA's files");
        let issued = authority.issue_operator("operator").expect("a certificate");
        let (certificate, key) = issued.write(Path::new("."), "operator").expect("its files");
        let credential = Credential::Certificate(KeyFiles { certificate, key });
        let indexes = 1..=settings.nodes + 1;
        let world: &Self = Box::leak(Box::new(Self {
            machines: indexes.clone().map(Machine::new).collect(),
            history: RefCell::default(),
            operator: client(indexes.clone(), credential.clone()),
            direct: indexes.map(|index| client([index], credential.clone())).collect(),
            nodes: RefCell::default(),
            authority,
            last_id: Cell::new(0),
            settings,
        }));
        spawn_local(network::time_out_connections());
        world
    }

    /// Starts the initial members on empty disks, and waits until the cluster has formed.
    pub async fn form_cluster(&'static self) {
        for machine in 1..=self.settings.nodes {
            self.install(machine);
        }
        self.converge().await;
    }

    pub fn machine(&self, index: usize) -> &'static Machine {
        self.machines[index - 1]
    }

    /// The operator's client for one machine.
    pub fn direct(&self, machine: usize) -> &Client {
        &self.direct[machine - 1]
    }

    /// A machine without a node.
    pub fn spare(&self) -> usize {
        (1..).find(|index| !self.installed().contains(index)).expect("a spare machine")
    }

    /// The machines that have a node, running or not.
    pub fn installed(&self) -> Vec<usize> {
        self.nodes.borrow().keys().copied().collect()
    }

    pub fn node(&self, machine: usize) -> Option<RefMut<'_, Node>> {
        RefMut::filter_map(self.nodes.borrow_mut(), |nodes| nodes.get_mut(&machine)).ok()
    }

    /// The process on a machine.
    pub fn run(&self, machine: usize) -> Option<Arc<Run>> {
        self.node(machine)?.run.clone()
    }

    /// The machine of the node with this ID.
    pub fn machine_of(&self, id: u64) -> Option<usize> {
        let nodes = self.nodes.borrow();
        nodes.iter().find(|(_, node)| node.config.node == id).map(|(machine, _)| *machine)
    }

    /// The state of the running node that has applied the most.
    pub fn newest_view(&self) -> Option<Arc<View>> {
        let views = self.installed().into_iter().filter_map(|machine| self.view(machine));
        views.max_by_key(|view| view.applied_index())
    }

    pub fn view(&self, machine: usize) -> Option<Arc<View>> {
        Some(self.run(machine)?.storage()?.views.load())
    }

    /// The machine of the node that wrote the newest applied entry.
    pub fn leader(&self) -> Option<usize> {
        self.machine_of(self.newest_view()?.applied?.leader_id.node_id)
    }

    pub async fn status(&self, machine: usize) -> Result<NodeStatus, String> {
        self.direct(machine).node_status(0, false).await.map_err(|error| error.to_string())
    }

    /// Starts a node with an empty disk and an unused ID, and returns the ID.
    pub fn install(&'static self, machine: usize) -> u64 {
        let id = self.install_stopped(machine);
        self.start_node(machine);
        id
    }

    /// Like [`Self::install`], without starting the node.
    pub fn install_stopped(&self, machine: usize) -> u64 {
        let id = self.last_id.replace(self.last_id.get() + 1) + 1;
        let issued = self.authority.issue_node(id, &[&format!("machine-{machine}")]);
        let name = format!("node-{id}");
        issued.and_then(|issued| issued.write(Path::new("."), &name)).expect("a certificate");
        let node = Node::new(self.machine(machine), self.config(machine, id));
        self.nodes.borrow_mut().insert(machine, node);
        id
    }

    /// Stops a machine's node for good.
    pub fn uninstall(&self, machine: usize) {
        self.crash(machine, Crash::Kill);
        self.nodes.borrow_mut().remove(&machine);
    }

    /// Starts a machine's node, unless it is running.
    pub fn start_node(&'static self, machine: usize) {
        let Some(mut node) = self.node(machine).filter(|node| node.run.is_none()) else { return };
        let id = node.config.node;
        trace::event(format_args!("node {id} starts on machine {machine}"));
        self.history.borrow_mut().started(id);
        let run = node.start();
        spawn_local(self.observe(id, run.clone()));
        spawn_local(self.reap(machine, run));
    }

    pub fn crash(&self, machine: usize, crash: Crash) {
        let Some(mut node) = self.node(machine) else { return };
        let Some(run) = node.run.clone() else { return };
        node.crash(crash);
        self.history.borrow_mut().stopped(node.config.node);
        self.record_state(node.config.node, &run, true);
    }

    /// Sends SIGTERM, and waits until the process has exited.
    pub async fn stop(&self, machine: usize) {
        let Some(run) = self.run(machine) else { return };
        run.terminate.cancel();
        while !run.process.is_killed() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until all nodes that have ever run are fresh and have contacted each other.
    pub async fn converge(&self) {
        for machine in self.installed() {
            eventually(&format!("machine {machine} is fresh"), async || {
                let status = self.direct(machine).status(false).await.map_err(|e| e.to_string())?;
                let is_fresh = |node: &NodeStatus| node.staleness_ms.is_some_and(|ms| ms < 1_000);
                let has_run = |node: &NodeStatus| node.id <= self.last_id.get();
                match status.nodes.iter().find(|node| has_run(node) && !is_fresh(node)) {
                    Some(node) => Err(format!("{node:?}")),
                    None => Ok(()),
                }
            })
            .await;
        }
    }

    /// Records the states of a process.
    async fn observe(&self, id: u64, run: Arc<Run>) {
        while run.storage().is_none() && !run.process.is_killed() {
            sleep(Duration::from_millis(1)).await;
        }
        let Some(storage) = run.storage() else { return };
        let mut progress = storage.views.subscribe();
        self.record_state(id, &run, true);
        while progress.changed().await.is_ok() {
            self.record_state(id, &run, false);
        }
    }

    fn record_state(&self, id: u64, run: &Run, compares_content: bool) {
        let Some(view) = run.storage().map(|storage| storage.views.load()) else { return };
        let mut history = self.history.borrow_mut();
        history.first_seen.entry(view.revision).or_insert_with(now);
        if !run.process.has_wrong_memory() {
            history.applied(id, &view, compares_content);
        }
    }

    /// Checks that a process that exits by itself had a reason. If that was its disk, restarts it
    /// as a service manager would.
    async fn reap(&'static self, machine: usize, run: Arc<Run>) {
        while !run.process.is_killed() {
            if let Some(exit) = run.process.exit() {
                trace::event(format_args!("the node on machine {machine} exits: {exit:?}"));
                let has_lost_data = self.node(machine).is_some_and(|node| node.has_lost_data);
                let is_expected = exit.is_ok()
                    || has_lost_data
                    || run.process.has_disk_failed()
                    || run.process.has_wrong_memory();
                let reason = format_args!("the node on machine {machine} has failed: {exit:?}");
                ensure(Invariant::Recovery, is_expected, reason);
                self.crash(machine, Crash::Kill);
                if exit.is_err() && run.process.has_disk_failed() {
                    sleep(RESTART_DELAY).await;
                    self.start_node(machine);
                }
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn config(&self, machine: usize, id: u64) -> Config {
        let Settings { nodes, config, .. } = &self.settings;
        let member = |index| {
            let (peer, client) = addresses(index);
            format!(r#"{{ peer = "{peer}", client = "{client}" }}"#)
        };
        let members = (1..=*nodes).map(member).collect::<Vec<_>>().join(", ");
        let (peer, client) = addresses(machine);
        let config = config.replace("{machine}", &machine.to_string());
        let text = format!(
            r#"
            cluster = "{CLUSTER}"
            node = {id}
            data = "data"
            peer_listen = "{peer}"
            client_listen = "{client}"
            plain_listen = "machine-{machine}:7430"
            first_operator = "operator.pem"
            initial_members = [{members}]
            request_threads = 1
            tls = {{ ca = "ca.pem", certificate = "node-{id}.pem", key = "node-{id}.key" }}
            {config}
            "#
        );
        toml::from_str(&text).expect("a valid configuration")
    }
}

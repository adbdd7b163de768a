//! `dev`: a three-node cluster on loopback, as three processes, with generated certificates and a demo organisation:
//! what somebody gets who wants to see it, and what the scripts start.

mod calls;
pub mod demo;

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::KeyFiles;
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{MissedTickBehavior, interval};
use tracing::{info, warn};

use crate::config::{Config, InitialMember, RaftTiming, Shares, Tls};
use crate::error::BoxError;

/// The name of the cluster that `dev` runs.
const CLUSTER: &str = "dev";
/// Its nodes.
const NODES: u64 = 3;
/// How long the cluster has to form, recover and elect.
const READY_WAIT: Duration = Duration::from_secs(60);
/// How long a node has to stop in order before it is killed.
const STOP_WAIT: Duration = Duration::from_secs(10);

/// Options of `dev`.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Folder for `dev.json` and the cluster's data [default: $XDG_STATE_HOME/bailiwick or ~/.local/state/bailiwick].
    #[arg(long, env = "BAILIWICK_DEV_STATE")]
    state: Option<PathBuf>,
    /// Throws an earlier dev cluster's data away and starts anew.
    #[arg(long)]
    fresh: bool,
    /// First of the ports to use: nodes on +1 to +3, callers on +11 to +13, gateways on +21 to +23; the next free ones if they are taken.
    #[arg(long, default_value_t = 7400)]
    base_port: u16,
    /// Leaves the demo organisation out.
    #[arg(long)]
    no_demo: bool,
}

/// What `dev.json` says; `bailiwick --dev` reads it.
#[derive(Debug, Serialize, Deserialize)]
struct DevFile {
    cluster: String,
    org: String,
    ca: PathBuf,
    pid: u32,
    nodes: Vec<DevNode>,
    operator: DevOperator,
}

#[derive(Debug, Serialize, Deserialize)]
struct DevNode {
    id: u64,
    client: String,
    peer: String,
    /// Where gateways and monitors reach it, by HTTP and gRPC.
    web: String,
    pid: u32,
    dir: PathBuf,
}

#[derive(Debug, Serialize, Deserialize)]
struct DevOperator {
    certificate: PathBuf,
    key: PathBuf,
}

/// Runs the cluster until told to stop.
pub fn run(options: Options) -> Result<(), BoxError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(run_until_told(options))
}

async fn run_until_told(options: Options) -> Result<(), BoxError> {
    let state = options.state.clone().map_or_else(default_state, Ok)?;
    let dev_json = state.join("dev.json");
    fs::create_dir_all(&state)?;
    // Held until this process ends: two that start at once would use the same data.
    let lock = fs::File::create(state.join("dev.lock"))?;
    lock.try_lock().map_err(|_| {
        format!(
            "a dev cluster is starting, or runs, in `{}`: wait for it, or end it with scripts/down",
            state.display()
        )
    })?;
    refuse_if_running(&dev_json)?;
    let home = state.join("dev");
    if options.fresh && home.exists() {
        fs::remove_dir_all(&home)?;
    }
    fs::create_dir_all(&home)?;
    let authority = match Authority::load(&home) {
        Ok(authority) => authority,
        Err(_) if !home.join("ca.pem").exists() => {
            let authority = Authority::create(CLUSTER)?;
            authority.write(&home)?;
            authority
        }
        Err(why) => return Err(why.into()),
    };
    let operator = operator_files(&authority, &home)?;
    let configs = configs(&authority, &home, &operator, options.base_port)?;
    // By name: a build in the meantime replaces the program, and the system then calls the old one deleted.
    let program = std::env::current_exe()?;
    let mut cluster = Running { program, configs, home, children: BTreeMap::new() };
    cluster.start_missing()?;
    // Already now, so that scripts/down can end what is starting.
    cluster.write(&dev_json, &operator)?;
    let result = tokio::select! {
        ended = bring_up(&dev_json, &operator, &mut cluster, !options.no_demo) => ended,
        () = told_to_stop() => Ok(()),
    };
    info!("stopping the cluster");
    cluster.stop().await;
    remove_if_ours(&dev_json);
    result
}

/// Waits for the cluster, loads the demo, says so, and stays until a child's end is all that is left. On SIGUSR1, nodes that have
/// ended are started again.
async fn bring_up(
    dev_json: &Path,
    operator: &KeyFiles,
    cluster: &mut Running,
    demo: bool,
) -> Result<(), BoxError> {
    let mut asked = signal(SignalKind::user_defined1())?;
    let addresses: Vec<String> =
        cluster.configs.iter().map(|(_, config)| config.client_listen.clone()).collect();
    let calls = calls::Calls::new(&cluster.home.join("ca.pem"), operator, addresses)?;
    calls.ready(READY_WAIT, || cluster.first_dead()).await?;
    if demo {
        demo::load(&calls).await?;
    }
    cluster.write(dev_json, operator)?;
    println!("ready: {NODES} nodes, org {}, {}", demo::ORG, dev_json.display());
    let mut ticks = interval(Duration::from_millis(500));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut told = std::collections::BTreeSet::new();
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            _ = asked.recv() => {
                if let Err(why) = cluster.start_missing().and_then(|()| cluster.write(dev_json, operator)) {
                    warn!(%why, "what is missing can't be started; the others go on");
                }
                told.clear();
            }
        }
        for (id, status) in cluster.ended() {
            if told.insert(id) {
                warn!(node = id, %status, "a node has ended; the others go on");
            }
        }
        if told.len() as u64 == NODES {
            return Err("all nodes have ended: see their logs".into());
        }
    }
}

fn default_state() -> Result<PathBuf, BoxError> {
    let base = match std::env::var_os("XDG_STATE_HOME").filter(|v| !v.is_empty()) {
        Some(dir) => PathBuf::from(dir),
        None => PathBuf::from(
            std::env::var_os("HOME")
                .ok_or("neither XDG_STATE_HOME nor HOME is set: give --state DIR")?,
        )
        .join(".local/state"),
    };
    Ok(base.join("bailiwick"))
}

/// Whether a process lives. Signal 0 would need unsafe code; the kernel's own list doesn't.
fn lives(pid: u32) -> bool {
    let Ok(stat) = fs::read_to_string(format!("/proc/{pid}/stat")) else { return false };
    let state = stat
        .rsplit_once(')')
        .and_then(|(_, rest)| rest.split_whitespace().next().map(str::to_owned));
    state.is_some_and(|s| s != "Z" && s != "X")
}

fn refuse_if_running(dev_json: &Path) -> Result<(), BoxError> {
    let Ok(text) = fs::read(dev_json) else { return Ok(()) };
    let Ok(file) = serde_json::from_slice::<DevFile>(&text) else { return Ok(()) };
    let living: Vec<u32> = std::iter::once(file.pid)
        .chain(file.nodes.iter().map(|n| n.pid))
        .filter(|pid| lives(*pid))
        .collect();
    if living.is_empty() {
        return Ok(());
    }
    Err(format!("a dev cluster runs already (processes {living:?}, `{}`): use it, or end it with scripts/down", dev_json.display()).into())
}

fn remove_if_ours(dev_json: &Path) {
    let ours = fs::read(dev_json)
        .ok()
        .and_then(|text| serde_json::from_slice::<DevFile>(&text).ok())
        .is_some_and(|f| f.pid == std::process::id());
    if ours && let Err(why) = fs::remove_file(dev_json) {
        warn!(%why, "`{}` can't be removed", dev_json.display());
    }
}

fn operator_files(authority: &Authority, home: &Path) -> Result<KeyFiles, BoxError> {
    let files = KeyFiles { certificate: home.join("operator.pem"), key: home.join("operator.key") };
    if !(files.certificate.exists() && files.key.exists()) {
        authority.issue_operator("dev")?.write(home, "operator")?;
    }
    Ok(files)
}

/// The configurations: those of the last time if there are any, with other ports where somebody else has taken them.
fn configs(
    authority: &Authority,
    home: &Path,
    operator: &KeyFiles,
    base_port: u16,
) -> Result<Vec<(PathBuf, Config)>, BoxError> {
    let files: Vec<PathBuf> =
        (1..=NODES).map(|id| home.join(format!("n{id}")).join("node.toml")).collect();
    let saved = files
        .iter()
        .filter(|file| file.exists())
        .map(|file| Config::load(file, &crate::config::Overrides::default()));
    let mut configs = saved.collect::<Result<Vec<_>, _>>()?;
    if configs.len() < files.len() {
        configs = (1..=NODES)
            .map(|id| new_config(authority, home, operator, id))
            .collect::<Result<_, _>>()?;
    }
    let wanted = configs.iter().zip(1..).flat_map(move |(config, id)| {
        let saved = [
            port_of(&config.peer_listen),
            port_of(&config.client_listen),
            config.web_listen.as_deref().and_then(port_of),
        ];
        saved
            .into_iter()
            .zip([id, 10 + id, 20 + id])
            .map(move |(saved, offset)| saved.unwrap_or(base_port.saturating_add(offset)))
    });
    let ports = free_ports(wanted)?;
    let (places, _) = ports.as_chunks::<3>();
    let places: Vec<[String; 3]> =
        places.iter().map(|ports| ports.map(|port| format!("127.0.0.1:{port}"))).collect();
    let member = |(id, [peer, client, _]): (u64, &[String; 3])| InitialMember {
        id,
        peer: peer.clone(),
        client: client.clone(),
    };
    let members: Vec<InitialMember> = (1..=NODES).zip(&places).map(member).collect();
    for ((config, file), [peer, client, web]) in configs.iter_mut().zip(&files).zip(places) {
        (config.peer_listen, config.client_listen, config.web_listen) = (peer, client, Some(web));
        config.initial_members = members.clone();
        fs::write(file, toml::to_string_pretty(config)?)?;
    }
    Ok(files.into_iter().zip(configs).collect())
}

/// The configuration of a new node, without addresses.
fn new_config(
    authority: &Authority,
    home: &Path,
    operator: &KeyFiles,
    id: u64,
) -> Result<Config, BoxError> {
    let folder = home.join(format!("n{id}"));
    fs::create_dir_all(&folder)?;
    let (certificate, key) =
        authority.issue_node(id, &["localhost", "127.0.0.1"])?.write(&folder, "node")?;
    Ok(Config {
        cluster: CLUSTER.to_owned(),
        node: id,
        data: folder.join("data"),
        peer_listen: String::new(),
        client_listen: String::new(),
        web_listen: None,
        issuer_ca: None,
        tls: Tls { ca: home.join("ca.pem"), certificate, key },
        first_operator: operator.certificate.clone(),
        initial_members: Vec::new(),
        staleness_bound_ms: 5_000,
        shares: Shares::default(),
        freshness_interval_ms: 100,
        raft: RaftTiming::default(),
        decision_log: None,
        request_threads: None,
    })
}

fn port_of(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// The wanted ports, and others for those that are taken. They are let go again before the nodes take them: on a busy machine
/// somebody else may be quicker, and the node then says so.
fn free_ports(wanted: impl Iterator<Item = u16>) -> Result<Vec<u16>, BoxError> {
    let take = |port: u16| {
        TcpListener::bind(("127.0.0.1", port)).or_else(|_taken| TcpListener::bind(("127.0.0.1", 0)))
    };
    let held = wanted.map(take).collect::<Result<Vec<_>, _>>()?;
    Ok(held
        .iter()
        .map(|listener| listener.local_addr().map(|address| address.port()))
        .collect::<Result<_, _>>()?)
}

/// The three processes.
struct Running {
    program: PathBuf,
    configs: Vec<(PathBuf, Config)>,
    home: PathBuf,
    children: BTreeMap<u64, Child>,
}

impl Running {
    /// Starts the nodes that don't run.
    fn start_missing(&mut self) -> Result<(), BoxError> {
        for (id, _) in self.ended() {
            self.children.remove(&id);
        }
        for (file, config) in &self.configs {
            if self.children.contains_key(&config.node) {
                continue;
            }
            let log = fs::OpenOptions::new()
                .create(true)
                .append(true)
                .open(self.home.join(format!("n{}.log", config.node)))?;
            let child = Command::new(&self.program)
                .arg("serve")
                .arg("--config")
                .arg(file)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(log)
                .spawn()?;
            info!(node = config.node, pid = child.id(), callers = config.client_listen, "started");
            self.children.insert(config.node, child);
        }
        Ok(())
    }

    /// Tells others where the cluster is.
    fn write(&self, dev_json: &Path, operator: &KeyFiles) -> Result<(), BoxError> {
        let node = |(_, config): &(PathBuf, Config)| DevNode {
            id: config.node,
            client: config.client_listen.clone(),
            peer: config.peer_listen.clone(),
            web: config.web_listen.clone().unwrap_or_default(),
            pid: self.children.get(&config.node).map_or(0, Child::id),
            dir: config.data.clone(),
        };
        let file = DevFile {
            cluster: CLUSTER.to_owned(),
            org: demo::ORG.to_owned(),
            ca: self.home.join("ca.pem"),
            pid: std::process::id(),
            nodes: self.configs.iter().map(node).collect(),
            operator: DevOperator {
                certificate: operator.certificate.clone(),
                key: operator.key.clone(),
            },
        };
        let beside = dev_json.with_extension("json.new");
        fs::write(&beside, serde_json::to_vec_pretty(&file)?)?;
        Ok(fs::rename(&beside, dev_json)?)
    }

    fn ended(&mut self) -> Vec<(u64, std::process::ExitStatus)> {
        self.children
            .iter_mut()
            .filter_map(|(id, child)| child.try_wait().ok().flatten().map(|status| (*id, status)))
            .collect()
    }

    fn first_dead(&mut self) -> Option<String> {
        self.ended().first().map(|(id, status)| {
            format!("node {id} ended while starting ({status}): see dev/n{id}.log")
        })
    }

    /// Asks each to stop, and kills those that don't.
    async fn stop(&mut self) {
        for child in self.children.values() {
            terminate(child.id());
        }
        let deadline = Instant::now() + STOP_WAIT;
        let mut ticks = interval(Duration::from_millis(20));
        while Instant::now() < deadline && self.ended().len() < self.children.len() {
            ticks.tick().await;
        }
        for (id, child) in &mut self.children {
            if !matches!(child.try_wait(), Ok(Some(_))) {
                warn!(node = id, "killed: it didn't stop in time");
                let (_killed, _waited) = (child.kill(), child.wait());
            }
        }
    }
}

/// Sends SIGTERM to a child of ours.
fn terminate(pid: u32) {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    if let Some(Err(why)) = pid.map(|pid| kill_process(pid, Signal::TERM)) {
        warn!(?pid, %why, "can't be told to stop");
    }
}

async fn told_to_stop() {
    // The nodes outlive a terminal that is closed, since it tells them to read their certificates.
    let signals = (
        signal(SignalKind::terminate()),
        signal(SignalKind::interrupt()),
        signal(SignalKind::hangup()),
    );
    if let (Ok(mut terminate), Ok(mut interrupt), Ok(mut hangup)) = signals {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
            _ = hangup.recv() => {}
        }
    } else {
        std::future::pending::<()>().await;
    }
}

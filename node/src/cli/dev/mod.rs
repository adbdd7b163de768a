//! `dev`: runs a three-node cluster as three processes on loopback, with generated certificates and
//! a demo organisation. It is meant for trying Bailiwick out, and the scripts use it too.

pub mod calls;
pub mod demo;
mod followers;
mod policy;
mod state;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bailiwick_admin::policy_file::Standalone;
use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::KeyFiles;
use rustix::process::{Pid, Signal, kill_process};
use tokio::signal::unix::{Signal as Signals, SignalKind, signal};
use tokio::time::{MissedTickBehavior, interval};
use tracing::{info, warn};

use crate::config::{Config, InitialMember, RaftTiming, Shares, Tls};
use crate::error::BoxError;
use state::{DevFile, DevNode, DevOperator};

/// The name of the cluster that `dev` runs.
const CLUSTER: &str = "dev";
/// The directory of the cluster that `dev --policy` runs.
const POLICY_HOME: &str = "dev-policy";
/// The number of nodes, except with `--policy`.
const NODES: u64 = 3;
/// How long the cluster may take to form or recover, and to elect a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a node may take to shut down gracefully before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Options of `dev`.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Directory for `dev.json` and the cluster's data [default: $XDG_STATE_HOME/bailiwick or
    /// ~/.local/state/bailiwick]
    #[arg(long, env = "BAILIWICK_DEV_STATE", value_name = "DIR")]
    state: Option<PathBuf>,
    /// Delete the existing development cluster's data before starting
    #[arg(long)]
    fresh: bool,
    /// Base port: peer listeners use +1 to +3, client listeners +11 to +13 and HTTP listeners +21
    /// to +23; a port that is in use is replaced by a free one
    #[arg(long, value_name = "PORT", default_value_t = 7400)]
    base_port: u16,
    /// Do not load the demo organisation
    #[arg(long)]
    no_demo: bool,
    /// Do not send sample checks to the demo organisation
    #[arg(long)]
    no_traffic: bool,
    /// Run one node that has only this policy file, for an application's tests; its data is
    /// replaced at every start
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Make every decision as at this RFC 3339 timestamp, such as 2027-03-22T10:00:00Z, and stop the
    /// clock there; requires --policy
    #[arg(long, value_name = "TIMESTAMP", requires = "policy", value_parser = parse_time)]
    time: Option<Tick>,
    /// Be the node of `--time`. That node is not run by `serve`, so that no flag or setting of a
    /// real node can stop its clock
    #[arg(long, hide = true, value_name = "MILLISECONDS")]
    node_time: Option<u64>,
}

/// Runs the cluster until a shutdown signal arrives.
pub fn run(options: Options) -> Result<(), BoxError> {
    let state = state::locate(options.state.clone(), |name| std::env::var_os(name))?;
    if let Some(time) = options.node_time {
        return policy::serve_at(&node_file(&state.join(POLICY_HOME), 1), Tick(time));
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(run_until_signal(options, state))
}

async fn run_until_signal(options: Options, state: PathBuf) -> Result<(), BoxError> {
    let _lock = state::lock(&state)?;
    let dev_json = state.join("dev.json");
    let policy =
        options.policy.as_deref().map(|file| policy::read(file, options.time)).transpose()?;
    let (home, nodes) = if policy.is_some() { (POLICY_HOME, 1) } else { ("dev", NODES) };
    let home = state.join(home);
    if (options.fresh || policy.is_some()) && home.try_exists()? {
        fs::remove_dir_all(&home)?;
    }
    fs::create_dir_all(&home)?;
    let authority = match Authority::load(&home) {
        Ok(authority) => authority,
        Err(_) if matches!(home.join("ca.pem").try_exists(), Ok(false)) => {
            let authority = Authority::create(CLUSTER)?;
            authority.write(&home)?;
            authority
        }
        Err(error) => return Err(error.into()),
    };
    let operator = operator_files(&authority, &home)?;
    let configs = prepare_configs(&authority, &home, &operator, nodes, options.base_port)?;
    // The path is resolved once: after a rebuild replaces the binary, the kernel reports the
    // running one as deleted.
    let binary = std::env::current_exe()?;
    let org = policy.as_ref().map_or(demo::ORG, |policy| policy.org.as_str()).to_owned();
    let mut cluster = Running {
        org,
        binary,
        configs,
        state,
        home,
        fixed_time: options.time,
        children: BTreeMap::new(),
    };
    cluster.start_missing()?;
    // The file is written early, so that a cluster that is still starting can be stopped by PID.
    cluster.write(&dev_json, &operator)?;
    let result = tokio::select! {
        result = supervise(&dev_json, &operator, &mut cluster, &options, policy) => result,
        () = wait_for_shutdown_signal() => Ok(()),
    };
    info!("stopping the cluster");
    cluster.stop().await;
    state::remove_if_ours(&dev_json);
    result
}

/// Waits for the cluster, loads the demo, prints that it is ready, and supervises the nodes until
/// all have exited. SIGUSR1 restarts the nodes that have exited.
async fn supervise(
    dev_json: &Path,
    operator: &KeyFiles,
    cluster: &mut Running,
    options: &Options,
    policy: Option<Standalone>,
) -> Result<(), BoxError> {
    let restart = signal(SignalKind::user_defined1())?;
    let addresses: Vec<String> =
        cluster.configs.iter().map(|(_, config)| config.client_listen.clone()).collect();
    let calls = calls::Calls::new(&cluster.home.join("ca.pem"), operator, addresses)?;
    calls.wait_until_ready(READY_TIMEOUT, || cluster.first_exit()).await?;
    if let Some(policy) = policy {
        let key = cluster.home.join("application.key");
        policy::load(&calls, policy, &key, options.time).await?;
        println!(
            "ready: 1 node, org {}, {}, key {}",
            cluster.org,
            dev_json.display(),
            key.display()
        );
        return watch_nodes(dev_json, operator, cluster, restart).await;
    }
    if !options.no_demo {
        demo::load(&calls, &demo::ORG.parse()?).await?;
        let upstreams = cluster.configs.iter().filter_map(|(_, config)| config.web_listen.as_ref());
        let upstream =
            Vec::from_iter(upstreams.map(|address| format!("https://{address}"))).join(",");
        followers::start(&calls, &cluster.home, &upstream, options.base_port).await?;
    }
    cluster.write(dev_json, operator)?;
    println!("ready: {NODES} nodes, org {}, {}", demo::ORG, dev_json.display());
    info!("run `bailiwick --dev` in another terminal; press Ctrl-C here to stop the cluster");
    let has_traffic = !options.no_demo && !options.no_traffic;
    tokio::select! {
        result = watch_nodes(dev_json, operator, cluster, restart) => result,
        result = demo::send_traffic(&calls), if has_traffic => result,
    }
}

/// Reports nodes that exit, and restarts them on the `restart` signal.
async fn watch_nodes(
    dev_json: &Path,
    operator: &KeyFiles,
    cluster: &mut Running,
    mut restart: Signals,
) -> Result<(), BoxError> {
    let mut ticks = interval(Duration::from_millis(500));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut reported = std::collections::BTreeSet::new();
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            _ = restart.recv() => {
                let started =
                    cluster.start_missing().and_then(|()| cluster.write(dev_json, operator));
                if let Err(error) = started {
                    warn!(%error, "cannot restart the stopped nodes");
                }
                reported.clear();
            }
        }
        for (id, status) in cluster.exited() {
            if reported.insert(id) {
                warn!(node = id, %status, "node exited");
            }
        }
        if reported.len() == cluster.configs.len() {
            return Err("all nodes have exited: see their logs".into());
        }
    }
}

fn operator_files(authority: &Authority, home: &Path) -> Result<KeyFiles, BoxError> {
    let files = KeyFiles { certificate: home.join("operator.pem"), key: home.join("operator.key") };
    if !(files.certificate.try_exists()? && files.key.try_exists()?) {
        authority.issue_operator("dev")?.write(home, "operator")?;
    }
    Ok(files)
}

/// Writes and returns the nodes' configurations. Those of the previous run are reused if they
/// exist, with new ports for any that are now in use.
fn prepare_configs(
    authority: &Authority,
    home: &Path,
    operator: &KeyFiles,
    nodes: u64,
    base_port: u16,
) -> Result<Vec<(PathBuf, Config)>, BoxError> {
    let files: Vec<PathBuf> = (1..=nodes).map(|id| node_file(home, id)).collect();
    let saved = files
        .iter()
        .filter(|file| !matches!(file.try_exists(), Ok(false)))
        .map(|file| Config::load(file, &crate::config::Overrides::default()));
    let mut configs = saved.collect::<Result<Vec<_>, _>>()?;
    if configs.len() < files.len() {
        configs = (1..=nodes)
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
    let (addresses, _) = ports.as_chunks::<3>();
    let addresses: Vec<[String; 3]> =
        addresses.iter().map(|ports| ports.map(|port| format!("127.0.0.1:{port}"))).collect();
    let member = |(id, [peer, client, _]): (u64, &[String; 3])| InitialMember {
        name: None,
        id: Some(id),
        peer: peer.clone(),
        client: client.clone(),
    };
    let members: Vec<InitialMember> = (1..=nodes).zip(&addresses).map(member).collect();
    for ((config, file), [peer, client, web]) in configs.iter_mut().zip(&files).zip(addresses) {
        (config.peer_listen, config.client_listen, config.web_listen) = (peer, client, Some(web));
        config.initial_members = members.clone();
        fs::write(file, config.to_toml()?)?;
    }
    Ok(files.into_iter().zip(configs).collect())
}

fn node_file(home: &Path, id: u64) -> PathBuf {
    home.join(format!("n{id}")).join("node.toml")
}

/// The configuration of a new node, without addresses.
fn new_config(
    authority: &Authority,
    home: &Path,
    operator: &KeyFiles,
    id: u64,
) -> Result<Config, BoxError> {
    let dir = home.join(format!("n{id}"));
    fs::create_dir_all(&dir)?;
    let (certificate, key) =
        authority.issue_node(id, &["localhost", "127.0.0.1"])?.write(&dir, "node")?;
    Ok(Config {
        cluster: CLUSTER.to_owned(),
        name: None,
        node: id,
        data: dir.join("data"),
        peer_listen: String::new(),
        client_listen: String::new(),
        web_listen: None,
        plain_listen: None,
        public_url: None,
        issuer_ca: None,
        issuer_proxy: None,
        tls: Tls { ca: home.join("ca.pem"), certificate, key, ..Tls::default() },
        first_operator: operator.certificate.clone(),
        initial_members: Vec::new(),
        initial_version: None,
        staleness_bound_ms: 5_000,
        serve_stale_ms: None,
        shares: Shares::default(),
        freshness_interval_ms: 100,
        raft: RaftTiming::default(),
        log: None,
        decision_log: None,
        request_threads: None,
        shutdown_delay_ms: None,
        http_idle_timeout_ms: None,
    })
}

fn port_of(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// Returns the wanted ports, substituting free ones for those in use. The ports are released before
/// the nodes bind them, so on a busy machine another process may take one first. The node then
/// reports the error.
fn free_ports(wanted: impl Iterator<Item = u16>) -> Result<Vec<u16>, BoxError> {
    let take = |port: u16| {
        TcpListener::bind(("127.0.0.1", port)).or_else(|_taken| TcpListener::bind(("127.0.0.1", 0)))
    };
    let listeners = wanted.map(take).collect::<Result<Vec<_>, _>>()?;
    Ok(listeners
        .iter()
        .map(|listener| listener.local_addr().map(|address| address.port()))
        .collect::<Result<_, _>>()?)
}

/// The node processes.
struct Running {
    org: String,
    binary: PathBuf,
    configs: Vec<(PathBuf, Config)>,
    state: PathBuf,
    home: PathBuf,
    fixed_time: Option<Tick>,
    children: BTreeMap<u64, Child>,
}

impl Running {
    /// Starts the nodes that are not running.
    fn start_missing(&mut self) -> Result<(), BoxError> {
        for (id, _) in self.exited() {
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
            let mut command = Command::new(&self.binary);
            for (name, _) in std::env::vars_os().filter(|(name, _)| is_for_another_node(name)) {
                command.env_remove(name);
            }
            match self.fixed_time {
                None => command.args(["serve", "--config"]).arg(file),
                Some(Tick(time)) => command
                    .args(["dev", "--node-time", &time.to_string(), "--state"])
                    .arg(&self.state),
            };
            let child = command
                // No load balancer is watching.
                .env("BAILIWICK_SHUTDOWN_DELAY_MS", "0")
                .envs(crate::cli::logging::child_environment())
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(log)
                .spawn()?;
            info!(
                node = config.node,
                pid = child.id(),
                client = config.client_listen,
                "node started"
            );
            self.children.insert(config.node, child);
        }
        Ok(())
    }

    /// Writes `dev.json`, through which clients find the cluster.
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
            org: self.org.clone(),
            ca: self.home.join("ca.pem"),
            pid: std::process::id(),
            nodes: self.configs.iter().map(node).collect(),
            operator: DevOperator {
                certificate: operator.certificate.clone(),
                key: operator.key.clone(),
            },
        };
        let temporary = dev_json.with_extension("json.new");
        fs::write(&temporary, serde_json::to_vec_pretty(&file)?)?;
        Ok(fs::rename(&temporary, dev_json)?)
    }

    fn exited(&mut self) -> Vec<(u64, std::process::ExitStatus)> {
        self.children
            .iter_mut()
            .filter_map(|(id, child)| child.try_wait().ok().flatten().map(|status| (*id, status)))
            .collect()
    }

    fn first_exit(&mut self) -> Option<String> {
        self.exited().first().map(|(id, status)| {
            let log = self.home.join(format!("n{id}.log"));
            format!("node {id} exited during startup ({status}): see `{}`", log.display())
        })
    }

    /// Sends SIGTERM to each node, and kills those that do not exit in time.
    async fn stop(&mut self) {
        for child in self.children.values() {
            terminate(child.id());
        }
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut ticks = interval(Duration::from_millis(20));
        while Instant::now() < deadline && self.exited().len() < self.children.len() {
            ticks.tick().await;
        }
        for (id, child) in &mut self.children {
            if !matches!(child.try_wait(), Ok(Some(_))) {
                warn!(node = id, "shutdown timed out; killing the node");
                let (_killed, _waited) = (child.kill(), child.wait());
            }
        }
    }
}

/// Whether a variable sets a node's identity, addresses or files. Such a variable would override
/// the generated configurations, and could point the dev nodes at a real node's data.
fn is_for_another_node(variable: &OsStr) -> bool {
    let prefixes =
        ["CLUSTER", "NODE", "NAME", "DATA", "TLS_", "FIRST_OPERATOR", "INITIAL_", "DECISION_LOG"];
    variable.to_str().and_then(|name| name.strip_prefix("BAILIWICK_")).is_some_and(|key| {
        key.ends_with("_LISTEN") || prefixes.iter().any(|prefix| key.starts_with(prefix))
    })
}

/// Sends SIGTERM to a child process.
fn terminate(pid: u32) {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    if let Some(Err(error)) = pid.map(|pid| kill_process(pid, Signal::TERM)) {
        warn!(?pid, %error, "cannot send SIGTERM");
    }
}

async fn wait_for_shutdown_signal() {
    // SIGHUP must stop the cluster. The nodes treat it as a request to reload their certificates,
    // so they would outlive a closed terminal.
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

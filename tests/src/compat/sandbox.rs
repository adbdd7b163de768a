//! A temporary directory with a release's input files and configuration, in which nodes and
//! commands run. All paths in it are relative, so recordings name no path of a machine.
//!
//! Certificates are generated for each sandbox, and the recorded data knows callers by tokens, so
//! no fixture expires.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, UNIX_EPOCH};

use bailiwick_client::{Client, ClientConfig, Credential};
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::tls::KeyFiles;
use bailiwick_rpc::token::Token;
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::{Release, copy_directory, read};
use crate::harness::{BOUND, Clock, ports, process, until};

/// The token of the operator that the first step of `commands.txt` creates.
const OPERATOR_TOKEN: &str = "secrets/operator.token";
/// The certificate that is valid for every node.
const SHARED_CERTIFICATE: &str = "certs/node.pem";

/// The two programs under test. They may be of different versions.
#[derive(Clone, Debug)]
pub struct Programs {
    pub node: PathBuf,
    pub cli: PathBuf,
    pub node_is_released: bool,
    pub cli_is_released: bool,
}

impl Programs {
    /// Returns today's programs, which are in a directory.
    pub fn in_directory(directory: &Path) -> Self {
        let directory = std::path::absolute(directory).expect("a path");
        Self {
            node: directory.join("bailiwick-node"),
            cli: directory.join("bailiwick"),
            node_is_released: false,
            cli_is_released: false,
        }
    }

    /// Returns a release's programs, which are in a directory.
    pub fn released(directory: &Path) -> Self {
        Self { node_is_released: true, cli_is_released: true, ..Self::in_directory(directory) }
    }

    /// Returns this CLI with the node of `other`.
    #[must_use]
    pub fn with_node_of(&self, other: &Self) -> Self {
        Self { node: other.node.clone(), node_is_released: other.node_is_released, ..self.clone() }
    }

    /// Returns the newest cluster version that the node supports.
    pub async fn cluster_version(&self) -> ClusterVersion {
        let printed = output(Command::new(&self.node).arg("--version").kill_on_drop(true)).await;
        let text = String::from_utf8_lossy(&printed.stdout);
        let range = text.lines().find_map(|line| line.strip_prefix("cluster versions: "));
        let newest = range.and_then(|range| range.rsplit(' ').next()).expect("cluster versions");
        ClusterVersion(newest.parse().expect("a version"))
    }
}

/// The addresses of a node's listeners.
#[derive(Clone, Debug)]
pub struct Addresses {
    pub peer: String,
    pub client: String,
    pub web: String,
    pub plain: String,
}

/// A directory that is removed on drop.
#[derive(Debug)]
pub struct Sandbox {
    pub release: Release,
    pub programs: Programs,
    /// The addresses of each node; node 1 is first.
    pub addresses: Vec<Addresses>,
    directory: TempDir,
    clock: Option<Clock>,
}

impl Sandbox {
    /// Prepares the files for a cluster of `nodes` nodes. Starts nothing.
    pub async fn new(release: &Release, programs: &Programs, nodes: usize) -> Self {
        Self::at_version(release, programs, nodes, programs.cluster_version().await).await
    }

    /// Like [`Self::new`], for a cluster that starts at a given version.
    pub async fn at_version(
        release: &Release,
        programs: &Programs,
        nodes: usize,
        version: ClusterVersion,
    ) -> Self {
        let address = |port: u16| format!("127.0.0.1:{port}");
        let addresses = ports::free(4 * nodes)
            .chunks(4)
            .map(|p| Addresses {
                peer: address(p[0]),
                client: address(p[1]),
                web: address(p[2]),
                plain: address(p[3]),
            })
            .collect();
        let directory = tempfile::tempdir().expect("a temporary directory");
        let sandbox = Self {
            release: release.clone(),
            programs: programs.clone(),
            addresses,
            directory,
            clock: None,
        };
        for directory in ["secrets", "exported", ".config/bailiwick"] {
            fs::create_dir_all(sandbox.path(directory)).expect("a directory");
        }
        if release.has("files") {
            copy_directory(&release.directory.join("files"), sandbox.directory.path());
        }

        sandbox.create_certificates().await;

        let version = version.to_string();
        let members = |identity: fn(usize) -> String| {
            let member = |(id, own): (usize, &Addresses)| {
                format!("{{ {}, peer = {:?}, client = {:?} }}", identity(id), own.peer, own.client)
            };
            (1..).zip(&sandbox.addresses).map(member).collect::<Vec<_>>().join(", ")
        };
        for (id, own) in (1..).zip(&sandbox.addresses) {
            let config = read(&release.directory.join("node.toml"))
                .replace("$NODE", &id.to_string())
                .replace("$PEER", &own.peer)
                .replace("$CLIENT", &own.client)
                .replace("$WEB", &own.web)
                .replace("$PLAIN", &own.plain)
                .replace("$VERSION", &version)
                .replace("$MEMBERS", &members(|id| format!("id = {id}")))
                .replace("$NAMED_MEMBERS", &members(|id| format!("id = {id}, name = 'n{id}'")));
            fs::write(sandbox.path(format!("node-{id}.toml")), config).expect("a configuration");
        }
        sandbox.write_profiles(&sandbox.addresses[0].client);
        sandbox
    }

    /// Sets the clock of the programs that start from now on to a Unix time, or back to the real
    /// time, and replaces the certificates by ones that are valid then.
    pub async fn set_clock(&mut self, unix_time: Option<u64>) {
        self.clock = unix_time.map(|time| {
            let clock = Clock::create(self.path("clock")).expect("libfaketime");
            let now = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs();
            clock.set(&format!("+{}", time - now));
            clock
        });
        fs::remove_dir_all(self.path("certs")).expect("the certificates are removed");
        self.create_certificates().await;
    }

    async fn create_certificates(&self) {
        let mut certs = self.command(&self.programs.node);
        certs.args(["certs", "--dir", "certs", "--cluster", "compat"]);
        certs.args((1..=self.addresses.len()).map(|id| format!("--node={id}=127.0.0.1")));
        if read(&self.release.directory.join("node.toml")).contains(SHARED_CERTIFICATE) {
            certs.arg("--shared=127.0.0.1");
        }
        succeed(certs).await;
    }

    /// Writes the release's client profiles, with the address that the command line connects to.
    pub fn write_profiles(&self, address: &str) {
        let profiles = read(&self.release.directory.join("profiles.toml"));
        fs::write(self.path(".config/bailiwick/config.toml"), profiles.replace("$CLIENT", address))
            .expect("the profiles are written");
    }

    /// Returns the absolute path of a file in the sandbox.
    pub fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Prepares a command that runs in the sandbox, which is also its home directory.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        for (name, _) in std::env::vars_os() {
            if ["BAILIWICK_", "XDG_"].iter().any(|p| name.to_string_lossy().starts_with(p)) {
                command.env_remove(name);
            }
        }
        command.current_dir(self.directory.path()).env("HOME", self.directory.path());
        command.env("BAILIWICK_PROFILE", "operator").env("NO_COLOR", "1");
        command.envs(self.clock.iter().flat_map(Clock::environment));
        command.stdin(Stdio::null()).kill_on_drop(true);
        process::prepare(command.as_std_mut());
        command
    }

    /// Starts a node, without waiting for it.
    pub fn spawn(&self, program: &Path, id: usize, flags: &[&str]) -> Node {
        let config = format!("node-{id}.toml");
        self.spawn_with(program, id, &[&["serve", "--config", &config], flags].concat())
    }

    /// Starts the node program with these arguments, and with the log file of node `id`.
    pub(super) fn spawn_with(&self, program: &Path, id: usize, args: &[&str]) -> Node {
        let log = self.path(format!("node-{id}.log"));
        let mut command = self.command(program);
        command.args(args);
        command.stderr(File::create(&log).expect("a log file"));
        let child = command.spawn().unwrap_or_else(|e| panic!("`{}`: {e}", program.display()));
        Node { id, child, log }
    }

    /// Starts the only node of a cluster, and waits until it is ready.
    pub async fn start(&self, flags: &[&str]) -> Node {
        let mut node = self.spawn(&self.programs.node, 1, flags);
        self.ready(&mut node).await;
        node
    }

    /// Waits until a node knows a leader and has applied its whole log, and returns its status.
    pub async fn ready(&self, node: &mut Node) -> NodeStatus {
        let client = self.client_of_node(node.id);
        until("the node is ready", BOUND, async || {
            if let Some(status) = node.child.try_wait().expect("a child process") {
                panic!("node {} exited with {status}:\n{}", node.id, node.log());
            }
            let status = client.node_status(0, true).await.map_err(|e| e.to_string())?;
            let is_fresh = status.staleness_ms.is_some_and(|ms| ms <= status.staleness_bound_ms);
            if is_fresh && status.leader.is_some() && status.applied == status.last_log {
                Ok(status)
            } else {
                Err(format!("{status:?}"))
            }
        })
        .await
    }

    /// Returns the operator's token, once it has been created or unpacked.
    pub fn token(&self) -> Option<Token> {
        let text = fs::read_to_string(self.path(OPERATOR_TOKEN)).ok()?;
        Some(Token::parse(&text).expect("a token"))
    }

    /// Returns a client of all nodes that authenticates as an operator.
    pub fn client(&self) -> Client {
        self.client_of(self.addresses.iter().map(|node| node.client.clone()).collect())
    }

    /// Returns a client of one node. A client of all would not use a node of the minority's release.
    pub fn client_of_node(&self, id: usize) -> Client {
        self.client_of(vec![self.addresses[id - 1].client.clone()])
    }

    /// Returns a client of these addresses that authenticates as an operator.
    pub fn client_of(&self, addresses: Vec<String>) -> Client {
        let certificate = || Credential::Certificate(self.key_files("operator"));
        let credential = self.token().map_or_else(certificate, Credential::Token);
        let config = ClientConfig::new(addresses, self.path("certs/ca.pem"), credential);
        Client::connect(config).expect("a client")
    }

    /// Returns the certificate and key with this name.
    pub fn key_files(&self, name: &str) -> KeyFiles {
        let file = |extension: &str| self.path(format!("certs/{name}.{extension}"));
        KeyFiles { certificate: file("pem"), key: file("key") }
    }

    /// Archives one entry of the sandbox, with the tokens and exported files, as a fixture.
    pub async fn pack(&self, archive: &str, entry: &str) {
        let mut tar = self.command("tar");
        // RocksDB's text logs describe the machine, and nothing reads them.
        tar.args(["--owner=0", "--group=0", "--numeric-owner", "--exclude=LOG*", "-czf"]);
        tar.arg(self.release.directory.join(archive)).args([entry, "secrets", "exported"]);
        succeed(tar).await;
    }

    /// Extracts one of the release's archives into the sandbox.
    pub async fn unpack(&self, archive: &str) {
        let mut tar = self.command("tar");
        tar.args(["--no-same-owner", "--touch", "-xzf"]).arg(self.release.directory.join(archive));
        succeed(tar).await;
    }

    /// Runs the node program with these arguments, and asserts that it succeeds.
    pub async fn run_node_command(&self, args: &[&str]) {
        let mut command = self.command(&self.programs.node);
        command.args(args);
        succeed(command).await;
    }
}

/// A node process. It is killed on drop.
#[derive(Debug)]
pub struct Node {
    pub id: usize,
    child: Child,
    log: PathBuf,
}

impl Node {
    /// Sends SIGTERM, and asserts that the node exits successfully.
    pub async fn stop(mut self) {
        process::signal(self.child.id().expect("the node is running"), libc::SIGTERM);
        let status = self.exited().await;
        assert!(status.success(), "node {} exited with {status}:\n{}", self.id, self.log());
    }

    /// Sends SIGKILL, and waits until the process is gone.
    pub async fn kill(mut self) {
        self.child.kill().await.expect("the node is killed");
    }

    /// Waits until the node exits.
    pub async fn exited(&mut self) -> ExitStatus {
        let status = timeout(BOUND, self.child.wait()).await;
        status
            .unwrap_or_else(|_| panic!("the node didn't exit:\n{}", self.log()))
            .expect("a status")
    }

    /// Returns what the node has logged.
    pub fn log(&self) -> String {
        read(&self.log)
    }
}

/// Runs a command with a time limit, and returns its output.
pub(super) async fn output(command: &mut Command) -> std::process::Output {
    let limit = Duration::from_secs(60);
    let output = timeout(limit, command.output()).await;
    let output = output.unwrap_or_else(|_| panic!("{command:?} didn't exit within {limit:?}"));
    output.unwrap_or_else(|error| panic!("{command:?}: {error}"))
}

async fn succeed(mut command: Command) {
    let output = output(&mut command).await;
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}

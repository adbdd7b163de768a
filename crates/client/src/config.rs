//! The configuration of a client: the nodes' addresses, the trusted CAs and the credential.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::net::{Net, Tcp};
use bailiwick_rpc::tls::KeyFiles;
use bailiwick_rpc::token::Token;

use crate::failover::Settings;

/// How a client authenticates.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Credential {
    /// No credential. A node refuses such a client, except for single sign-on.
    #[default]
    None,
    /// A client certificate that a CA trusted by the nodes has signed.
    Certificate(KeyFiles),
    /// An access token.
    Token(Token),
}

/// The configuration of a client. Nothing is read from the environment.
#[derive(Clone)]
pub struct ClientConfig {
    /// The addresses of the nodes' client listeners, as `host:port`. List every node, because the
    /// client does not discover others. If they belong to different clusters, the client uses only
    /// the one that most of them belong to.
    pub nodes: Vec<String>,
    /// The PEM file with the trusted CA certificates. It is read again for each connection.
    pub ca: PathBuf,
    /// How the client authenticates.
    pub credential: Credential,
    /// The client's name in the nodes' logs, such as `bailiwick 0.2.0`.
    pub name: String,
    /// The timeout of a read, including failover. One node gets at most half of it. Explanations,
    /// and batches of more than 100 checks, get at least 4 s.
    pub read_timeout: Duration,
    /// How long one node may be silent before the next is tried. For a check, this limits the whole
    /// attempt; other reads continue while data arrives. At most half of `read_timeout` is used.
    pub attempt_timeout: Duration,
    /// The timeout of a write, including failover and queries for its outcome. A write that no node
    /// has accepted is not retried in the last tenth of this time, up to one second.
    pub write_timeout: Duration,
    /// The interval at which every node is probed, to report its health and to find the nearest
    /// one. Use `None` for short-lived programs. Without probes, reads stay on a slow node as long
    /// as it answers within `attempt_timeout`.
    pub probe_every: Option<Duration>,
    /// The backoff and the preferences of failover.
    pub failover: Settings,
    /// The network through which connections are opened. Tests replace it to inject faults.
    pub net: Arc<dyn Net>,
}

impl ClientConfig {
    /// Creates a configuration for these nodes, with the default time limits.
    pub fn new(nodes: Vec<String>, ca: PathBuf, credential: Credential) -> Self {
        Self {
            nodes,
            ca,
            credential,
            name: concat!("bailiwick-client ", env!("CARGO_PKG_VERSION")).to_owned(),
            read_timeout: Duration::from_secs(10),
            attempt_timeout: Duration::from_secs(2),
            write_timeout: Duration::from_secs(20),
            probe_every: None,
            failover: Settings::default(),
            net: Arc::new(Tcp),
        }
    }

    /// Creates a configuration for a service that needs low latency. The client fails over from a
    /// silent node after 300 ms, times a read out after 1 s, and probes every node every 5 s.
    pub fn for_service(nodes: Vec<String>, ca: PathBuf, credential: Credential) -> Self {
        Self {
            read_timeout: Duration::from_secs(1),
            attempt_timeout: Duration::from_millis(300),
            probe_every: Some(Duration::from_secs(5)),
            ..Self::new(nodes, ca, credential)
        }
    }

    /// How long a read waits for one node: at most half of its time, so that another can be tried.
    pub(crate) fn attempt_time(&self) -> Duration {
        self.attempt_timeout.min(self.read_timeout / 2)
    }
}

impl fmt::Debug for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientConfig")
            .field("nodes", &self.nodes)
            .field("ca", &self.ca)
            .field("credential", &self.credential)
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

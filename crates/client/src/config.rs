//! Configuration of a client: where the nodes are, which authorities it trusts, and how it
//! authenticates.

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
    /// No authentication. A node refuses this, and says which credential it wants.
    #[default]
    None,
    /// With a certificate that the cluster's CA signed.
    Certificate(KeyFiles),
    /// With an access token.
    Token(Token),
}

/// The configuration of a client. Nothing of it is read from the environment.
#[derive(Clone)]
pub struct ClientConfig {
    /// Where callers reach the nodes: `host:port` of each. Any one is enough to begin with, but
    /// only these are used.
    pub nodes: Vec<String>,
    /// The certificates of the authorities that the client trusts, PEM. Read again for each
    /// connection.
    pub ca: PathBuf,
    /// How the client authenticates.
    pub credential: Credential,
    /// The client's name in the nodes' logs: `bailiwick 0.1.4`.
    pub name: String,
    /// How long a read may take over all nodes. One node gets at most half of it. Explanations, and
    /// more than 100 checks at once, get at least 4 s.
    pub read_timeout: Duration,
    /// How long one node may be silent before another is asked: for a check its whole time, for
    /// other reads as long as nothing arrives. For reads it is at most half of `read_timeout`, so
    /// that another node can be asked.
    pub attempt_timeout: Duration,
    /// How long a write may take over all nodes, its outcome included.
    pub write_timeout: Duration,
    /// How often every node is asked how it is, for the display of health and the choice of the
    /// nearest; none for programs that end soon. Without it, reads never leave a node that answers
    /// slowly but within `attempt_timeout`, since nobody knows that others are faster.
    pub probe_every: Option<Duration>,
    /// The settings of failover.
    pub failover: Settings,
    /// The network; tests put faults in.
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

    /// Creates a configuration for a service that waits for the answers to its checks. The client
    /// leaves a silent node after 300 ms, gives a read up after 1 s, and asks every node every 5 s
    /// how it is.
    pub fn for_service(nodes: Vec<String>, ca: PathBuf, credential: Credential) -> Self {
        Self {
            read_timeout: Duration::from_secs(1),
            attempt_timeout: Duration::from_millis(300),
            probe_every: Some(Duration::from_secs(5)),
            ..Self::new(nodes, ca, credential)
        }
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

//! Configures an [`Authorizer`].

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_model::ids::OrgCode;
use bailiwick_rpc::tls::KeyFiles;
use bailiwick_rpc::token::Token;

use super::{Authorizer, Error, ErrorKind};
use crate::{Client, ClientConfig, Credential};

/// Configures an [`Authorizer`]. Nothing is read from the environment.
#[derive(Clone, Debug)]
#[must_use = "call `build` to create the authorizer"]
pub struct AuthorizerBuilder {
    nodes: Vec<String>,
    ca: Option<PathBuf>,
    /// Parsed immediately, so that `Debug` never prints a token.
    credential: Result<Credential, Error>,
    org: Option<String>,
    timeout: Option<Duration>,
    node_timeout: Option<Duration>,
}

impl AuthorizerBuilder {
    pub(super) fn new() -> Self {
        Self {
            nodes: Vec::new(),
            ca: None,
            credential: Err(invalid("no credential is configured: call `token` or `certificate`")),
            org: None,
            timeout: None,
            node_timeout: None,
        }
    }

    /// Sets the addresses of the nodes' client listeners, as `host:port`. List every node, because
    /// the authorizer does not discover others.
    pub fn nodes(self, addresses: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { nodes: addresses.into_iter().map(Into::into).collect(), ..self }
    }

    /// Sets the PEM file with the cluster's CA certificates. It is read again for each connection.
    pub fn ca_file(self, path: impl Into<PathBuf>) -> Self {
        Self { ca: Some(path.into()), ..self }
    }

    /// Authenticates with a token or key, instead of any credential set earlier. A trailing newline
    /// is ignored.
    pub fn token(self, token: impl AsRef<str>) -> Self {
        let token = Token::parse(token.as_ref()).map_err(|error| invalid(error.to_string()));
        Self { credential: token.map(Credential::Token), ..self }
    }

    /// Authenticates with a client certificate and its private key, instead of any credential set
    /// earlier. Both are PEM files, which are read again if a node refuses the certificate.
    pub fn certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        let files = KeyFiles { certificate: certificate.into(), key: key.into() };
        Self { credential: Ok(Credential::Certificate(files)), ..self }
    }

    /// Sets the organisation of all checks. The default is the credential's organisation, so only a
    /// platform operator needs this.
    pub fn org(self, code: impl Into<String>) -> Self {
        Self { org: Some(code.into()), ..self }
    }

    /// Sets how long a check may take, including failover. The default is 1 s. A batch of more than
    /// 100 checks gets at least 4 s.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Sets how long one node may be silent before the next is tried. The default is 300 ms, and at
    /// most half of [`timeout`](Self::timeout()) is used. A node gets longer for a batch of more
    /// than 100 checks, and at a consistency level that may need the leader or a past revision.
    pub fn node_timeout(self, timeout: Duration) -> Self {
        Self { node_timeout: Some(timeout), ..self }
    }

    /// Creates the authorizer on the current Tokio runtime, which must have its I/O and time
    /// drivers enabled and must outlive the authorizer.
    ///
    /// Connections are opened in the background, so this succeeds while the cluster is down. A
    /// check reports an unreachable cluster or a refused credential.
    ///
    /// # Errors
    ///
    /// Fails with [`ErrorKind::Config`] if a setting is missing or invalid, a file cannot be read,
    /// or no Tokio runtime is running.
    pub fn build(self) -> Result<Authorizer, Error> {
        for address in &self.nodes {
            if address.rsplit_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_err()) {
                let address = address.escape_debug();
                return Err(invalid(format!("invalid address `{address}`: expected HOST:PORT")));
            }
        }
        if let Some(org) = &self.org {
            org.parse::<OrgCode>().map_err(|error| invalid(error.to_string()))?;
        }
        for (name, timeout) in [("timeout", self.timeout), ("node_timeout", self.node_timeout)] {
            if timeout == Some(Duration::ZERO) {
                return Err(invalid(format!("`{name}` must be greater than zero")));
            }
        }
        let ca = self.ca.ok_or_else(|| invalid("no CA is configured: call `ca_file`"))?;
        let mut config = ClientConfig::for_service(self.nodes, ca, self.credential?);
        config.read_timeout = self.timeout.unwrap_or(config.read_timeout);
        config.attempt_timeout = self.node_timeout.unwrap_or(config.attempt_timeout);
        let client = Client::connect(config).map_err(Error::from_client)?;
        Ok(Authorizer { client, org: self.org })
    }
}

fn invalid(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::Config, message)
}

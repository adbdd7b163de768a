//! The development cluster of this machine, as `bailiwick-node dev` describes it in `dev.json`.

use std::fmt;
use std::path::{Path, PathBuf};

use bailiwick_rpc::tls::KeyFiles;
use serde::{Deserialize, Serialize};

use crate::config::{ClientConfig, Credential};
use crate::home::{Lookup, state_file};

/// The file's name in the user's state directory.
pub const DEV_FILE: &str = "dev.json";

/// A running development cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DevCluster {
    /// The cluster's name.
    pub cluster: String,
    /// The code of the demo organisation.
    pub org: String,
    /// The path of the CA certificate.
    pub ca: PathBuf,
    /// The cluster's nodes.
    pub nodes: Vec<DevNode>,
    /// The first operator's certificate.
    pub operator: DevOperator,
    /// The path of a file with the access token of the demo organisation's owner.
    #[serde(default)]
    pub owner_token: Option<PathBuf>,
}

/// A node of the development cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DevNode {
    /// The node ID.
    pub id: u64,
    /// The address of the client listener.
    pub client: String,
    /// The address of the peer listener.
    pub peer: String,
    /// The address of the HTTP listener. Empty if an older release started the cluster.
    #[serde(default)]
    pub web: String,
    /// The process ID.
    pub pid: u32,
    /// The data directory.
    pub dir: PathBuf,
}

/// The first operator's files.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DevOperator {
    /// The path of the certificate, in PEM format.
    pub certificate: PathBuf,
    /// The path of the private key, in PEM format.
    pub key: PathBuf,
}

/// Why the development cluster can't be used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DevError {
    /// Neither `XDG_STATE_HOME` nor `HOME` is set.
    NoHome,
    /// The file does not exist, so no cluster has been started.
    NotRunning(PathBuf),
    /// The file cannot be read or parsed.
    File {
        /// The file's path.
        path: PathBuf,
        /// The cause of the error.
        cause: String,
    },
}

impl fmt::Display for DevError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoHome => f.write_str(
                "cannot locate the development cluster: neither `XDG_STATE_HOME` nor `HOME` is set",
            ),
            Self::NotRunning(path) => {
                write!(
                    f,
                    "no development cluster found (`{}` does not exist): start one with \
                     `bailiwick-node dev`",
                    path.display()
                )
            }
            Self::File { path, cause } => {
                write!(f, "`{}`: {cause}; restart the development cluster", path.display())
            }
        }
    }
}

impl std::error::Error for DevError {}

impl DevCluster {
    /// Returns the path of `dev.json`: in `BAILIWICK_DEV_STATE` if that is set, or else in the
    /// user's XDG state directory.
    pub fn path(lookup: Lookup<'_>) -> Result<PathBuf, DevError> {
        let set = lookup("BAILIWICK_DEV_STATE")
            .filter(|directory| !directory.is_empty())
            .map(|directory| PathBuf::from(directory).join(DEV_FILE));
        set.or_else(|| state_file(lookup, DEV_FILE)).ok_or(DevError::NoHome)
    }

    /// Reads the file. This does not check that the nodes are running.
    pub fn read(path: &Path) -> Result<Self, DevError> {
        let text = std::fs::read_to_string(path).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => DevError::NotRunning(path.to_owned()),
            _ => DevError::File { path: path.to_owned(), cause: error.to_string() },
        })?;
        serde_json::from_str(&text)
            .map_err(|error| DevError::File { path: path.to_owned(), cause: error.to_string() })
    }

    /// Returns the configuration of a client that authenticates as the cluster's first operator.
    pub fn client_config(&self) -> ClientConfig {
        let own = KeyFiles {
            certificate: self.operator.certificate.clone(),
            key: self.operator.key.clone(),
        };
        let nodes = self.nodes.iter().map(|node| node.client.clone()).collect();
        ClientConfig::new(nodes, self.ca.clone(), Credential::Certificate(own))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{ "cluster": "dev", "org": "demo", "ca": "/d/ca.pem",
        "nodes": [{"id":1,"client":"127.0.0.1:7001","peer":"127.0.0.1:7101","pid":42,"dir":"/d/n1"}],
        "operator": {"certificate": "/d/op.pem", "key": "/d/op.key"}, "colour": "red" }"#;

    #[test]
    fn dev_json_makes_a_client_of_the_first_operator() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(DEV_FILE);
        std::fs::write(&path, TEXT).unwrap();
        let dev = DevCluster::read(&path).unwrap();
        assert_eq!((dev.org.as_str(), dev.owner_token.clone()), ("demo", None));
        let config = dev.client_config();
        assert_eq!(config.nodes, vec!["127.0.0.1:7001"]);
        assert_eq!(
            config.credential,
            Credential::Certificate(KeyFiles {
                certificate: "/d/op.pem".into(),
                key: "/d/op.key".into()
            })
        );
        assert_eq!(
            serde_json::from_str::<DevCluster>(&serde_json::to_string(&dev).unwrap()).unwrap(),
            dev
        );
    }

    #[test]
    fn errors_name_the_file_and_the_remedy() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(DEV_FILE);
        assert!(
            DevCluster::read(&path)
                .unwrap_err()
                .to_string()
                .ends_with("start one with `bailiwick-node dev`")
        );
        std::fs::write(&path, "{").unwrap();
        let told = DevCluster::read(&path).unwrap_err().to_string();
        assert!(told.contains("dev.json") && told.contains("line 1"), "{told}");
    }
}

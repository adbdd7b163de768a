//! How many files and connections the system lets this process have open. Shells and services mostly begin with 1,024, which
//! strangers could use up: then the storage couldn't open its own files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::warn;

use crate::serve::CONNECTIONS_MAX;

/// Connections of callers and of gateways; then those that have proved nothing, other nodes', and the storage's files.
const NEEDED: u64 = 2 * CONNECTIONS_MAX as u64 + 4_096;

/// Raises the limit as far as the system allows.
pub fn raise_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum.or(Some(NEEDED)), ..limit };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        warn!(%error, "the limit of open files stays as it is");
    }
}

/// What the node's status says while the limit is too low.
pub fn alarm() -> Option<String> {
    let allowed = getrlimit(Resource::Nofile).current.filter(|allowed| *allowed < NEEDED)?;
    Some(format!(
        "{allowed} files may be open, and {NEEDED} can be needed: raise the limit of this process (`LimitNOFILE=` of its service, `ulimit -Hn`)"
    ))
}

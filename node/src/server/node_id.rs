//! Finds the ID of a node that is configured with a `name`, before the node starts.

use std::sync::Arc;

use bailiwick_rpc::discovery::NO_ID;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::{Fault, FaultKind, Identity};

use super::signals::StopSignals;
use super::waiting::Wait;
use super::{Host, Listeners};
use crate::cluster::WaitingNode;
use crate::config::Config;
use crate::error::BoxError;
use crate::recovery;

/// The response of `/readyz`, which anyone can read.
const NOT_READY: &str = "this node has no data, and is waiting for a node ID: see its log";

/// This node's ID: the configured one, the one in its data directory, or else one that the other
/// members confirm. Returns `None` if the node receives a stop signal while it waits.
pub(super) async fn resolve(
    host: &dyn Host,
    config: &Config,
    signals: &mut StopSignals,
) -> Result<Option<u64>, BoxError> {
    let Some(name) = &config.name else { return Ok(Some(config.node)) };

    recovery::refuse_unfinished(&config.data)?;
    if let Some(identity) = Identity::read(&config.data)? {
        return Ok(Some(identity.node));
    }
    Identity::ensure_not_lost(&config.data)?;

    // Report an unreadable operator certificate before this node helps to form a cluster.
    recovery::fingerprint_of(&config.first_operator)?;
    let tls = Arc::new(NodeTls::load(config.tls.settings(), &config.cluster, NO_ID)?);
    let (initial_id, member) = config.own_member().ok_or_else(|| config.unknown_name(name))?;
    let node = WaitingNode::new(initial_id, member);

    // The ID is stored only when the storage is created. A node that dies before that asks again.
    let listeners = Listeners::bind(host, config).await?;
    let wait = Wait { host, config: &Config { node: NO_ID, ..config.clone() }, tls: &tls };
    wait.run(listeners, node.clone(), NOT_READY, signals, node.wait_for_id(config, tls.peers()))
        .await
}

/// Fails if the data belongs to another listed member. Nodes that share a certificate could
/// otherwise start on each other's volumes. `logged_peer` is this node's address according to its
/// data.
pub(super) fn check_data_owner(config: &Config, logged_peer: &str) -> Result<(), Fault> {
    let Some(name) = &config.name else { return Ok(()) };
    let Some((_, own)) = config.own_member() else { return Ok(()) };

    match config.listed_member(config.node, logged_peer) {
        Some(owner) if owner != own => Err(Fault::new(
            FaultKind::WrongOwner,
            config.data.display().to_string(),
            format_args!(
                "this data directory belongs to node {}, the member at {}, not to `{name}`: start \
                 each member on its own data directory",
                config.node, owner.peer
            ),
        )),
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_of_another_listed_member_is_refused() {
        let text = r#"
            cluster = "dev"
            name = "a"
            data = "data"
            peer_listen = "0.0.0.0:7400"
            client_listen = "0.0.0.0:7410"
            first_operator = "operator.pem"
            initial_members = [
                { name = "a", peer = "a:7400", client = "a:7410" },
                { name = "b", peer = "b:7400", client = "b:7410" },
            ]
            tls = { ca = "ca.pem", certificate = "node.pem", key = "node.key" }
        "#;
        let config = Config { node: 7, ..toml::from_str(text).unwrap() };
        assert_eq!(check_data_owner(&config, "a:7400"), Ok(()));
        assert_eq!(check_data_owner(&config, "moved:7400"), Ok(()));
        assert_eq!(check_data_owner(&config, "b:7400").unwrap_err().kind, FaultKind::WrongOwner);
    }
}

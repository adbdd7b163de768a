//! Finds a node's ID before it starts. An empty node waits here until it is known to be new.

use std::sync::Arc;

use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::{Fault, FaultKind, Identity, Planted};

use super::signals::StopSignals;
use super::waiting::Wait;
use super::{Host, Listeners};
use crate::cluster::WaitingNode;
use crate::config::Config;
use crate::error::BoxError;
use crate::recovery;

/// The response of `/readyz`, which anyone can read.
const NOT_READY: &str = "this node has no data, and waits for the other members: see its log";

/// This node's ID. For an empty node, the other members must first confirm that the ID is unused.
/// Returns `None` if the node receives a stop signal while it waits.
pub(super) async fn resolve(
    host: &dyn Host,
    config: &Config,
    signals: &mut StopSignals,
) -> Result<Option<u64>, BoxError> {
    recovery::refuse_unfinished(&config.data)?;
    if let Some(identity) = Identity::read(&config.data)? {
        // The storage refuses the directory of another node than the configured one.
        return Ok(Some(if config.name.is_some() { identity.node } else { config.node }));
    }
    Identity::ensure_not_lost(&config.data)?;
    if Planted::TrustEmptyNode.is_active() && config.name.is_none() {
        return Ok(Some(config.node));
    }

    // Report an unreadable operator certificate before this node helps to form a cluster.
    recovery::fingerprint_of(&config.first_operator)?;
    let tls = Arc::new(NodeTls::load(config.tls.settings(), &config.cluster, config.node)?);
    let node = WaitingNode::new(config);
    let net = host.net();

    // The ID is stored only when the storage is created. A node that dies before that asks again.
    let listeners = Listeners::bind(host, config).await?;
    let wait = Wait { host, config, tls: &tls };
    wait.run(listeners, node.clone(), NOT_READY, signals, node.wait_for_id(&*net, tls.peers()))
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

//! Finds the ID of a node that is configured with a `name`, before the node starts.

use std::sync::Arc;

use bailiwick_pdp::http::starting;
use bailiwick_rpc::discovery::NO_ID;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::{Limits, NodeName, Stats, serve_connections};
use bailiwick_storage::Identity;
use futures::FutureExt;
use futures::future::{BoxFuture, select_all};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::Listeners;
use super::signals::StopSignals;
use crate::cluster::{WaitingNode, reload_certificates};
use crate::config::Config;
use crate::error::BoxError;
use crate::recovery;

/// The response of `/readyz`, which anyone can read.
const NOT_READY: &str = "this node has no data, and is waiting for a node ID: see its log";

/// This node's ID: the configured one, the one in its data directory, or else one that the other
/// members confirm. Returns `None` if the node is told to stop while it waits for that.
pub(super) async fn resolve(
    config: &Config,
    signals: &mut StopSignals,
) -> Result<Option<u64>, BoxError> {
    let Some(name) = &config.name else { return Ok(Some(config.node)) };
    recovery::refuse_unfinished(&config.data)?;
    if let Some(identity) = Identity::read(&config.data)? {
        return Ok(Some(identity.node));
    }
    // A mistake here must show before this node takes part in forming a cluster.
    recovery::fingerprint_of(&config.first_operator)?;
    let tls = Arc::new(NodeTls::load(config.tls.settings(), &config.cluster, NO_ID)?);
    let (initial_id, member) = config.own_member().ok_or_else(|| config.unknown_name(name))?;
    let node = WaitingNode::new(initial_id, member);
    signals.listen()?;
    let serving = select_all(tasks(config, &tls, &node).await?);
    tokio::select! {
        id = node.wait_for_id(config, tls.peers()) => Ok(Some(id)),
        _ = signals.received() => Ok(None),
        _ = serving => Err("a listener has stopped".into()),
    }
}

/// The tasks of a waiting node. The client listener stays closed, so that clients fail over.
async fn tasks(
    config: &Config,
    tls: &Arc<NodeTls>,
    node: &WaitingNode,
) -> Result<Vec<BoxFuture<'static, ()>>, BoxError> {
    let listeners = Listeners::bind(config).await?;
    let name = NodeName {
        node: NO_ID,
        cluster: config.cluster.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        folder: String::new(),
    };
    let peers = serve_connections(
        listeners.peer,
        tls.peers().clone(),
        Limits::default(),
        name,
        Arc::new(node.clone()),
        Stats::named("peer"),
        CancellationToken::new(),
    );
    let reload = reload_certificates(tls.clone(), signal(SignalKind::hangup())?);
    let mut tasks = vec![peers.boxed(), reload.boxed()];
    if let Some(listener) = listeners.http {
        tasks.push(starting::serve(listener, Some(tls.callers().clone()), NOT_READY).boxed());
    }
    if let Some(listener) = listeners.plain {
        tasks.push(starting::serve(listener, None, NOT_READY).boxed());
    }
    Ok(tasks)
}

//! Serves the listeners of a node that waits for something before it can start.

use std::sync::Arc;

use bailiwick_pdp::http::starting;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::{Handler, Limits, NodeName, serve_connections};
use futures::FutureExt;
use futures::future::select_all;
use tokio::signal::unix::SignalKind;
use tokio_util::sync::CancellationToken;

use super::signals::StopSignals;
use super::{Host, Listeners};
use crate::cluster::reload_certificates;
use crate::config::Config;
use crate::error::BoxError;

/// A node that has not started yet.
pub(super) struct Wait<'a> {
    pub host: &'a dyn Host,
    pub config: &'a Config,
    pub tls: &'a Arc<NodeTls>,
}

impl Wait<'_> {
    /// Waits for `work`, or returns `None` after a stop signal. Meanwhile, `handler` serves the
    /// peers, and `/readyz` fails with `reason`, which anyone can read.
    pub async fn run<T>(
        &self,
        listeners: Listeners,
        handler: impl Handler<PeerIdentity>,
        reason: &'static str,
        signals: &mut StopSignals,
        work: impl Future<Output = T>,
    ) -> Result<Option<T>, BoxError> {
        let Self { host, config, tls } = *self;
        signals.listen(host)?;

        // The client listener closes, so that clients fail over.
        let Listeners { peer, client, http, plain } = listeners;
        drop(client);

        let name = NodeName {
            node: config.node,
            cluster: config.cluster.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            folder: String::new(),
        };
        let peers = serve_connections(
            peer,
            tls.peers().clone(),
            Limits::default(),
            name,
            Arc::new(handler),
            Stats::named("peer"),
            CancellationToken::new(),
        );
        let reload = reload_certificates(tls.clone(), host.signal(SignalKind::hangup())?);

        let mut tasks = vec![peers.boxed(), reload.boxed()];
        tasks.extend(
            http.map(|it| starting::serve(it, Some(tls.callers().clone()), reason).boxed()),
        );
        tasks.extend(plain.map(|it| starting::serve(it, None, reason).boxed()));

        tokio::select! {
            result = work => Ok(Some(result)),
            _ = signals.received() => Ok(None),
            _ = select_all(tasks) => Err("a listener has stopped".into()),
        }
    }
}

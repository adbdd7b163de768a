//! Asks the listed nodes which cluster they belong to, before a call goes to an unconfirmed one.
//!
//! A survey runs beside the client's first connection, and again whenever a node states another
//! cluster than the chosen one. It needs only handshakes, and closes the connections that it adds.

use std::sync::Arc;

use bailiwick_rpc::cluster_id::ClusterId;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::Inner;
use crate::choice::{Statements, UNSTATED, majority};
use crate::failover::Place;
use crate::pool::Service;

impl Inner {
    /// Returns whether calls may go to the node at `index`, which states a cluster that has not
    /// been chosen so far.
    pub(super) async fn confirm<S: Service>(self: &Arc<Self>, index: Place, id: ClusterId) -> bool {
        // A survey that is already running may have missed this node, so a second one can follow.
        for _ in 0..2 {
            self.survey::<S>(index).cancelled().await;

            let choice = &mut self.lock().choice;
            if choice.admit(id) {
                return true;
            }
            if choice.has_found(index, id) {
                break;
            }
        }
        false
    }

    /// Starts a survey unless one is running, and returns a token that is cancelled at its end. It
    /// has a task of its own, so that it also ends if every caller gives up sooner.
    pub(super) fn survey<S: Service>(self: &Arc<Self>, caller: Place) -> CancellationToken {
        let ended = CancellationToken::new();
        {
            let last = &mut self.lock().survey;
            if let Some(running) = last.as_ref().filter(|last| !last.is_cancelled()) {
                return running.clone();
            }
            *last = Some(ended.clone());
        }

        let inner = Arc::clone(self);
        let guard = ended.clone().drop_guard();
        let survey = async move {
            let collecting = inner.collect_statements::<S>(caller);
            if let Some(statements) = inner.stop.run_until_cancelled(collecting).await {
                inner.lock().choice.update(statements);
            }
            drop(guard);
        };
        self.tasks.spawn_on(survey, &self.runtime);
        ended
    }

    /// Waits until a majority agrees, or every other node has responded, failed or stayed silent.
    async fn collect_statements<S: Service>(&self, caller: Place) -> Statements {
        let mut statements = vec![None; self.nodes.len()];
        let mut pending: FuturesUnordered<_> = (0..self.nodes.len())
            .map(|index| async move { (index, self.statement_of::<S>(index, caller).await) })
            .collect();

        while majority(&statements).is_none()
            && let Ok(Some((index, id))) = timeout(self.config.attempt_time(), pending.next()).await
            && let Some(statement) = statements.get_mut(index)
        {
            *statement = id;
        }
        statements
    }

    /// The caller's own node is asked on the connection that its call will use.
    async fn statement_of<S: Service>(&self, index: Place, caller: Place) -> Option<ClusterId> {
        let dialled = if index == caller {
            S::slot(self.node(index)).get(|| self.dial::<S>(index)).await
        } else {
            self.dial::<S>(index).await
        };

        match dialled {
            Ok(live) => Some(live.cluster_id()),
            Err(error) => {
                // A node without a state states no cluster either, but its refusal is transient.
                let refusal = error.refusal()?;
                refusal.cluster_id.or((!refusal.code.is_passing()).then_some(UNSTATED))
            }
        }
    }
}

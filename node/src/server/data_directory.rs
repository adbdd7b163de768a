//! Opens a node's data directory, and arranges the repairs that storage cannot make alone.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::repair::{self, Part};
use bailiwick_storage::{
    DirectoryRegistry, Fault, FaultKind, IdentityExpectation, Opened, UsageRead, UsageStore,
};
use tokio::task::spawn_blocking;
use tracing::info;

use super::signals::StopSignals;
use super::{Host, Listeners, node_id, waiting};
use crate::cluster::{Repairing, SnapshotFetch};
use crate::config::Config;
use crate::error::{BoxError, damaged_state};
use crate::recovery;

/// A process whose state is damaged again this soon after it started, and repaired it, does not
/// restart itself. It could otherwise do so forever.
const REPAIR_PROBATION: Duration = Duration::from_secs(300);

/// The opened data directory.
pub(super) struct DataDirectory {
    pub opened: Opened,
    pub usage: (UsageStore, UsageRead),
    pub registry: DirectoryRegistry,
}

/// What a starting node needs in order to open its data directory.
pub(super) struct Opening<'a> {
    pub host: &'a Arc<dyn Host>,
    pub config: &'a Config,
    pub tls: &'a Arc<NodeTls>,
    pub moved: bool,
}

impl Opening<'_> {
    /// Binds the listeners and opens the directory. A state that only a peer can repair makes this
    /// wait for one. Returns `None` if the node receives a stop signal meanwhile.
    pub async fn run(
        &self,
        signals: &mut StopSignals,
    ) -> Result<Option<(Listeners, DataDirectory)>, BoxError> {
        let mut needed_index = 0;
        loop {
            // Bind before the storage is opened, so that a port in use does not cost a recovery.
            let listeners = Listeners::bind(&**self.host, self.config).await?;
            let damage = match self.open().await? {
                Ok(data) => return Ok(Some((listeners, self.recover(data).await?))),
                Err(fault) if fault.kind == FaultKind::DamagedState => fault,
                Err(fault) => return Err(fault.into()),
            };

            let net = self.host.net();
            let fetch = SnapshotFetch { config: self.config, net: &*net, tls: self.tls.peers() };
            let wait = waiting::Wait { host: &**self.host, config: self.config, tls: self.tls };
            let fetching = fetch.fetch(needed_index, &damage);
            let fetched = wait.run(listeners, Repairing, Repairing::MESSAGE, signals, fetching);
            let Some(snapshot) = fetched.await?.transpose()? else { return Ok(None) };

            // A lagging peer's snapshot may end before this node's log begins.
            needed_index = snapshot.meta().last_log_id.map_or(0, |last| last.index) + 1;
            repair::replace_snapshot(&self.config.data, &snapshot)?;
        }
    }

    async fn open(&self) -> Result<Result<DataDirectory, Fault>, BoxError> {
        let Config { cluster, node, data, .. } = self.config;
        let expected = IdentityExpectation { cluster: cluster.clone(), node: *node };
        let directory = data.clone();
        let host = self.host.clone();
        let moved = self.moved;

        let opening = spawn_blocking(move || {
            // The storage verifies whose directory this is, so it must come before any other write.
            let opened = host.open_storage(&directory, &expected)?;
            let usage = host.open_usage(&directory);

            // The start is counted on disk before any peer hears of it. Peers use that count to
            // recognise an older copy of this directory.
            let registry = DirectoryRegistry::start(&directory, moved)?;
            Ok(DataDirectory { opened, usage, registry })
        });
        Ok(opening.await?)
    }

    /// Takes the steps that must come between opening the directory and starting Raft.
    async fn recover(&self, mut data: DataDirectory) -> Result<DataDirectory, BoxError> {
        let config = self.config;

        // A rebuilt state may still be empty, as if its cluster had never formed.
        if data.opened.views.load().state.cluster.is_none() {
            recovery::apply_committed(&mut data.opened, config.node).await?;
        }

        if let Some(own) = data.opened.views.load().membership.membership().get_node(&config.node) {
            node_id::check_data_owner(config, &own.peer)?;
        }

        // Raft must not send entries of another rules version, so replace them before it starts.
        if data.opened.log.has_other_rules()? {
            info!(
                "the Raft log was written under another rules version: replacing it with a \
                 snapshot"
            );
            recovery::replace_log(&mut data.opened).await?;
        }

        info!(node = config.node, revision = data.opened.views.load().revision.0, "recovered");
        Ok(data)
    }
}

/// Turns a damaged state, for which the process would restart itself, into a fault for the operator
/// unless a restart is likely to repair it. `started` is when the process started.
pub(super) fn limit_restarts(error: BoxError, config: &Config, started: Instant) -> BoxError {
    let Some(fault) = damaged_state(&error) else { return error };

    let obstacle = if Part::State.repairs() > 0 && started.elapsed() < REPAIR_PROBATION {
        "the state was repaired only minutes ago, so the disk may be failing. Another start \
         repeats the repair"
    } else if !matches!(repair::requested_rebuild(&config.data), Ok(Some(_))) {
        "the request to rebuild the state could not be written"
    } else {
        return error;
    };
    Fault::corrupt(&fault.place, format_args!("{}; {obstacle}", fault.cause)).into()
}

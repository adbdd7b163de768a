//! Collects the settings and the metrics of the members, and the time of the last backup.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::call::NodeDiagnostics;
use bailiwick_rpc::identity::CallerIdentity;

use super::access::Access;
use super::peer_requests::ask_members;
use super::{Inner, Service, metrics};

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "diagnostics";
/// How long a member has to reply. Its metrics wait for the members that are down.
const REPLY_WAIT: Duration = Duration::from_secs(3);

impl Service {
    /// Records the settings in force. They name the files of keys, and hold no secret themselves.
    pub fn set_settings(&self, toml: String) {
        *self.0.settings.lock() = toml;
    }

    /// When the last backup succeeded, as this member was told.
    pub async fn last_backup(&self, caller: &CallerIdentity) -> Result<Option<Tick>, Error> {
        let access = Access::Operator("read the time of the last backup");
        let cx = self.admit(caller, access, 0).await?;

        let seconds = cx.service.cluster.counters().last_backup_seconds;
        Ok((seconds > 0).then(|| Tick(seconds.saturating_mul(1_000))))
    }

    /// The diagnostics of every member that answers, also without a quorum.
    pub async fn diagnostics(
        &self,
        caller: &CallerIdentity,
    ) -> Result<Vec<NodeDiagnostics>, Error> {
        let cx = self.admit(caller, Access::Diagnostics, 0).await?;
        let others = ask_members(&cx.service, TOPIC, &(), REPLY_WAIT);
        let (others, own) = tokio::join!(others, local(&cx.service));
        let (mut nodes, _silent) = others?;
        nodes.push(own);
        nodes.sort_by_key(|it| it.node);
        Ok(nodes)
    }
}

pub(super) async fn local(service: &Inner) -> NodeDiagnostics {
    let metrics = metrics::encode(service).await.unwrap_or_else(|error| format!("# {error}"));
    NodeDiagnostics::new(service.node, service.settings.lock().clone(), metrics)
}

//! Collects from all members their settings and metrics, the members that they cannot reach, and the
//! time of the last backup.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::{millis_rounded_up, wall_clock};
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::call::{FailedNode, NodeDiagnostics};
use bailiwick_rpc::identity::CallerIdentity;

use super::access::Access;
use super::peer_requests::ask_members;
use super::{Inner, Service, metrics};
use crate::cluster::PeerFailure;

/// The topics of the requests between nodes.
pub(super) const TOPIC: &str = "diagnostics";
pub(super) const FAILURES_TOPIC: &str = "peer-failures";
pub(super) const BACKUP_TOPIC: &str = "last-backup";
/// How long a member has to reply with its failures, whose probes take up to a second.
const FAILURES_WAIT: Duration = Duration::from_millis(1_200);
/// How long a member has to reply with its last backup.
const BACKUP_WAIT: Duration = Duration::from_secs(1);
/// How long a member has to reply. Its metrics wait for the members that are down.
const REPLY_WAIT: Duration = Duration::from_secs(3);

impl Service {
    /// Records the settings in force. They name the files of keys, and hold no secret themselves.
    pub fn set_settings(&self, toml: String) {
        *self.0.settings.lock() = toml;
    }

    /// When the last backup succeeded, by the latest time of all members. One that was down
    /// or replaced has missed it.
    pub async fn last_backup(&self, caller: &CallerIdentity) -> Result<Option<Tick>, Error> {
        let access = Access::Operator("read the time of the last backup");
        let cx = self.admit(caller, access, 0).await?;

        let (others, _silent) = ask_members(&cx.service, BACKUP_TOPIC, &(), BACKUP_WAIT).await?;
        let own = cx.service.cluster.counters().last_backup_seconds;
        let seconds = others.into_iter().fold(own, u64::max);
        Ok((seconds > 0).then(|| Tick(seconds.saturating_mul(1_000))))
    }

    /// The members that some member cannot reach, also without a quorum.
    pub async fn failed_nodes(&self, caller: &CallerIdentity) -> Result<Vec<FailedNode>, Error> {
        let cx = self.admit(caller, Access::Diagnostics, 0).await?;
        let others =
            ask_members::<Vec<PeerFailure>>(&cx.service, FAILURES_TOPIC, &(), FAILURES_WAIT);
        let (others, own) = tokio::join!(others, cx.service.cluster.peer_failures());

        let now = wall_clock();
        let mut nodes = BTreeMap::new();
        for failure in others?.0.into_iter().flatten().chain(own) {
            let PeerFailure { id, name, observer, error, silence, is_lost } = failure;
            let unseen = || FailedNode::new(id, name, None, false, BTreeMap::new());
            let node = nodes.entry(id).or_insert_with(unseen);

            let contact = silence.map(|it| Tick(now.0.saturating_sub(millis_rounded_up(it))));
            node.last_contact = node.last_contact.max(contact);
            node.is_lost |= is_lost;
            node.errors.insert(observer, error);
        }
        Ok(nodes.into_values().collect())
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

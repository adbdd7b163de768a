//! The status of this node and of the cluster, as a caller may see it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::credential::Principal;
use bailiwick_rpc::api::{ClusterStatus, NodeStatus};

use super::access::Context;
use super::{Inner, credential_expiry, followers};
use crate::cluster::{Alarm, AlarmKind};

/// How long users are served the same cluster status, so that they cannot keep the peers busy.
const CACHE_TTL: Duration = Duration::from_millis(100);

/// The reply that users were last served, and when it was collected from the members.
#[derive(Default)]
pub(super) struct Cache<T>(ArcSwapOption<(Instant, T)>);

impl<T: Clone> Cache<T> {
    /// Returns the last reply if it is recent, and otherwise collects a new one.
    pub async fn get_or(&self, collect: impl Future<Output = T>) -> T {
        if let Some(cached) = self.0.load_full().filter(|cached| cached.0.elapsed() < CACHE_TTL) {
            return cached.1.clone();
        }
        let reply = collect.await;
        self.0.store(Some((Instant::now(), reply.clone()).into()));
        reply
    }
}

pub(super) async fn node(cx: Context, hashes: bool) -> Result<NodeStatus, Error> {
    let status = local(&cx.service, hashes).await;
    Ok(if is_operator(&cx) { status } else { without_totals(status) })
}

pub(super) async fn cluster(cx: Context, hashes: bool) -> Result<ClusterStatus, Error> {
    let service = &cx.service;
    let collect =
        async || service.cluster.cluster_status(local(service, hashes).await, hashes).await;
    if is_operator(&cx) {
        return Ok(collect().await);
    }
    let collect_for_users = async {
        let status = collect().await;
        ClusterStatus { nodes: status.nodes.into_iter().map(without_totals).collect(), ..status }
    };
    Ok(service.status_cache.get_or(collect_for_users).await)
}

/// The full status of this node.
pub(super) async fn local(service: &Inner, hashes: bool) -> NodeStatus {
    let status = without_alarms(service, hashes).await;
    NodeStatus {
        alarms: alarms(service).into_iter().map(|alarm| alarm.message).collect(),
        ..status
    }
}

/// The active alarms of all layers.
pub(super) fn alarms(service: &Inner) -> Vec<Alarm> {
    let mut alarms = service.cluster.alarms();
    alarms.extend(AlarmKind::Quota.each(service.pdp.admission().alarm()));
    alarms.extend(AlarmKind::IssuerKeys.each(service.pdp.key_set_alarms()));
    alarms
        .extend(AlarmKind::CredentialExpiry.each(credential_expiry::alarm(service, wall_clock())));
    alarms.extend(followers::alarms(service));
    let view = service.views.policy();
    alarms.extend(AlarmKind::LastOwner.each(service.provisioning.alarm(&view.state)));
    alarms.extend(AlarmKind::DirectoryRefused.each(service.provisioning.refusal_alarm()));
    if !view.state.failed_schedules.is_empty() {
        alarms.push(AlarmKind::ScheduleFailed.alarm(
            "a scheduled change has failed: see `bailiwick schedule list`, and cancel the schedule \
             to clear this alarm",
        ));
    }
    if view.state.has_misleading_tests() {
        alarms.push(AlarmKind::TestMisleading.alarm(
            "an action table compares a property with a text such as \"subject\", and may permit \
             more than it appears to: run `bailiwick policy lint` in each organisation",
        ));
    }
    alarms
}

/// The status of this node, except for its alarms.
pub(super) async fn without_alarms(service: &Inner, hashes: bool) -> NodeStatus {
    let mut status = service.cluster.node_status(hashes).await;
    if service.pdp.reader().is_shutting_down() {
        // Raft keeps running until the requests in progress have finished.
        "shutdown".clone_into(&mut status.state);
    }
    status.decisions = service.pdp.metrics().decisions();
    status.writes = service.writes.count();
    [status.write_p50_us, status.write_p99_us] = service.writes.percentiles_us([50, 99]);
    status
}

pub(super) fn is_operator(cx: &Context) -> bool {
    cx.viewer().principal == Principal::Operator
}

/// Removes the counts that add up the activity of all organisations.
fn without_totals(status: NodeStatus) -> NodeStatus {
    NodeStatus { decisions: BTreeMap::new(), writes: 0, ..status }
}

//! The node's Prometheus metrics. They cover the whole node and name no organisation.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::auth_log::Reason;
use bailiwick_storage::repair::Part;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

use super::access::Context;
use super::{Inner, credential_expiry, status};
use crate::cluster::{Alarm, AlarmKind, Counters, PeerHealth};

/// The number of recent writes from which latency percentiles are computed.
const WRITES_SAMPLED: usize = 1_024;

/// Counts the writes that this node has answered.
#[derive(Default)]
pub(super) struct WriteStats {
    count: Counter,
    total_us: Counter,
    recent_us: Mutex<VecDeque<u64>>,
}

impl WriteStats {
    pub fn record(&self, latency: Duration) {
        let us = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
        self.count.inc();
        self.total_us.inc_by(us);
        let mut recent = self.recent_us.lock();
        if recent.len() == WRITES_SAMPLED {
            recent.pop_front();
        }
        recent.push_back(us);
    }

    pub fn count(&self) -> u64 {
        self.count.get()
    }

    pub fn percentiles_us(&self, percents: [usize; 2]) -> [u64; 2] {
        let mut recent = Vec::from(self.recent_us.lock().clone());
        recent.sort_unstable();
        let last = recent.len().saturating_sub(1);
        percents.map(|percent| recent.get(last * percent / 100).copied().unwrap_or(0))
    }
}

pub(super) async fn render(cx: Context) -> Result<String, Error> {
    encode(&cx.service).await
}

pub(super) async fn encode(service: &Inner) -> Result<String, Error> {
    let peers = service.peer_cache.get_or(service.cluster.peer_health()).await;
    let status = status::without_alarms(service, false).await;
    let mut registry = Registry::with_prefix("bailiwick");
    service.pdp.register_metrics(&mut registry);
    register_node(&mut registry, service, &status);
    register_alarms(&mut registry, &status::alarms(service));
    register_membership(&mut registry, &status, &peers);
    register_versions(&mut registry, service);
    register_listeners(&mut registry, service);
    register_auth_failures(&mut registry, service);
    service.provisioning.register(&mut registry);
    super::followers::register_metrics(&mut registry, service);
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &registry)
        .map_err(|error| Error::Unavailable(format!("cannot encode the metrics: {error}")))?;
    Ok(text)
}

fn register_node(registry: &mut Registry, service: &Inner, status: &NodeStatus) {
    let counts = service.cluster.counters();
    register_gauges(registry, service, status, &counts);
    register_slow_disk(registry, &counts);
    register_counters(registry, service, status, &counts);
    register_repairs(registry);
}

fn register_gauges(
    registry: &mut Registry,
    service: &Inner,
    status: &NodeStatus,
    counts: &Counters,
) {
    let gauges = [
        (
            "staleness_seconds",
            "Upper bound on the staleness of this node's state",
            status.staleness_ms.map_or(f64::INFINITY, |ms| ms as f64 / 1e3),
        ),
        (
            "staleness_bound_seconds",
            "Staleness above which checks are indeterminate",
            status.staleness_bound_ms as f64 / 1e3,
        ),
        ("revision", "Revision of the policy on this node", status.revision.0 as f64),
        (
            "recorded_calls_bytes",
            "Memory for the records of which endpoints stores and applications have called",
            service.calls.bytes() as f64,
        ),
        ("raft_term", "Current Raft term", status.term as f64),
        (
            "raft_leader",
            "1 if this node considers itself the leader, even without a quorum, otherwise 0",
            f64::from(status.leader == Some(status.id)),
        ),
        (
            "raft_has_leader",
            "1 if this node knows a leader that has recently confirmed its quorum, otherwise 0",
            f64::from(counts.has_leader),
        ),
        ("raft_last_log_index", "Index of the last log entry", status.last_log as f64),
        ("raft_applied_index", "Index of the last applied log entry", status.applied as f64),
        (
            "raft_snapshot_index",
            "Index of the last entry in the latest snapshot",
            status.snapshot as f64,
        ),
        (
            "raft_read_index_seconds",
            "Duration of the last read index request",
            seconds(status.read_index_us),
        ),
        (
            "disk_free_bytes",
            "Free space on the disk of the data directory",
            status.disk_free_bytes as f64,
        ),
        (
            "disk_size_bytes",
            "Size of the disk of the data directory",
            counts.disk_size_bytes as f64,
        ),
        (
            "audit_size_bytes",
            "Approximate size of the audit log and its index on this node's disk",
            counts.audit.bytes as f64,
        ),
        (
            "audit_oldest_revision",
            "Revision of the oldest audit log entry on this node",
            counts.audit.oldest.0.0 as f64,
        ),
        (
            "audit_oldest_timestamp_seconds",
            "Time of the oldest audit log entry on this node",
            counts.audit.oldest.1.0 as f64 / 1e3,
        ),
        ("resident_memory_bytes", "Resident memory of the process", status.resident_bytes as f64),
        ("uptime_seconds", "Time since the process started", status.uptime_s as f64),
        (
            "backup_last_success_timestamp_seconds",
            "When a client last confirmed that it had stored a complete backup, or 0",
            counts.last_backup_seconds as f64,
        ),
        (
            "certificate_seconds_left",
            "Time until the node's certificate or its CA expires",
            counts.certificate_seconds_left as f64,
        ),
        (
            "credential_expiry_timestamp_seconds",
            "Earliest known expiry of a credential that needs renewal, or +Inf if none is known",
            credential_expiry::earliest(service, wall_clock())
                .map_or(f64::INFINITY, |at| at.0 as f64 / 1e3),
        ),
    ];
    for (name, help, value) in gauges {
        registry.register(name, help, ConstGauge::new(value));
    }
}

fn register_slow_disk(registry: &mut Registry, counts: &Counters) {
    let slow_disk = Family::<_, Gauge<f64, AtomicU64>>::default();
    slow_disk
        .get_or_create(&[("directory", counts.data_directory.clone())])
        .set(counts.slow_sync_ms as f64 / 1e3);
    registry.register(
        "slow_disk_sync_seconds",
        "Duration of a Raft log sync while the slow disk alarm is active, otherwise 0",
        slow_disk,
    );
}

fn register_counters(
    registry: &mut Registry,
    service: &Inner,
    status: &NodeStatus,
    counts: &Counters,
) {
    let counters = [
        (
            "leader_changes",
            "Leader changes seen by this node, including loss of the leader",
            counts.leader_changes as f64,
        ),
        (
            "early_elections",
            "Elections that this node started early because the leader refused connections",
            counts.early_elections as f64,
        ),
        ("log_syncs", "Completed syncs of the Raft log", counts.log_syncs as f64),
        ("log_sync_seconds", "Total time spent syncing the Raft log", seconds(counts.log_sync_us)),
        ("writes", "Write requests answered by this node", status.writes as f64),
        (
            "write_seconds",
            "Total time spent on write requests",
            seconds(service.writes.total_us.get()),
        ),
    ];
    for (name, help, value) in counters {
        registry.register(name, help, ConstCounter::new(value));
    }
}

fn register_repairs(registry: &mut Registry) {
    let repairs = Family::<_, Counter>::default();
    for part in Part::ALL {
        repairs.get_or_create(&[("part", part.name())]).inc_by(part.repairs());
    }
    let help = "Repairs of damaged data in the data directory, by the part that was rebuilt";
    registry.register("storage_repairs", help, repairs);
}

fn seconds(us: u64) -> f64 {
    us as f64 / 1e6
}

fn register_alarms(registry: &mut Registry, alarms: &[Alarm]) {
    registry.register(
        "alarms",
        "Number of active alarms, as listed by `bailiwick cluster status`",
        ConstGauge::new(alarms.len() as f64),
    );
    let by_kind = Family::<_, Gauge>::default();
    for kind in AlarmKind::ALL {
        let count = alarms.iter().filter(|alarm| alarm.kind == *kind).count();
        by_kind.get_or_create(&[("kind", kind.as_str())]).set(count as i64);
    }
    registry.register("alarm", "Number of active alarms, by kind", by_kind);
}

fn register_membership(registry: &mut Registry, status: &NodeStatus, peers: &[PeerHealth]) {
    registry.register("node_id", "Raft ID of this node", ConstGauge::new(status.id));
    let is_voter = ConstGauge::new(i64::from(status.role == "voter"));
    registry.register("raft_voter", "1 if this node is a voter, otherwise 0", is_voter);
    let members = Family::<_, Gauge>::default();
    for role in ["voter", "learner"] {
        let count = status.members.iter().filter(|member| member.role == role).count();
        members.get_or_create(&[("role", role)]).set(count as i64);
    }
    registry.register(
        "members",
        "Members of the cluster as this node knows them, by role",
        members,
    );

    let (up, lags) = (Family::<_, Gauge>::default(), Family::<_, Gauge<u64, AtomicU64>>::default());
    for peer in peers {
        let role = if peer.is_voter { "voter" } else { "learner" };
        let labels = [("peer", peer.id.to_string()), ("role", role.to_owned())];
        up.get_or_create(&labels).set(i64::from(peer.is_reachable));
        if let Some(lag) = peer.lag {
            lags.get_or_create(&labels).set(lag);
        }
    }
    registry.register("peer_up", "1 if another member responds to this node, otherwise 0", up);
    registry.register(
        "peer_lag_entries",
        "Log entries that another member lacks; only the leader reports this",
        lags,
    );
}

fn register_versions(registry: &mut Registry, service: &Inner) {
    let build = crate::cluster::build();
    let labels = [
        ("version", build.version_text().to_owned()),
        ("commit", build.commit_text().to_owned()),
        ("min_cluster_version", build.supports.min.to_string()),
        ("max_cluster_version", build.supports.max.to_string()),
    ];
    let info = Family::<_, Gauge>::default();
    info.get_or_create(&labels).set(1);
    registry.register("build_info", "Always 1; the labels identify this node's build", info);
    let state = &service.views.load().state;
    let version = state.cluster.as_ref().map_or(0, |_| state.cluster_version.0);
    registry.register(
        "cluster_version",
        "Cluster version on this node, or 0 before it has joined a cluster",
        ConstGauge::new(i64::from(version)),
    );
}

fn register_listeners(registry: &mut Registry, service: &Inner) {
    let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    let open = Family::<_, Gauge<u64, AtomicU64>>::default();
    let attempts = Family::<_, Counter>::default();
    for (listener, stats) in &service.listeners {
        let Stats {
            connections, accepted_total, refused_total, failed_total, evicted_total, ..
        } = &**stats;
        open.get_or_create(&[("listener", *listener)]).set(read(connections));
        let results = [
            ("accepted", accepted_total),
            ("refused", refused_total),
            ("failed", failed_total),
            ("evicted", evicted_total),
        ];
        for (result, count) in results {
            attempts
                .get_or_create(&[("listener", *listener), ("result", result)])
                .inc_by(read(count));
        }
    }
    registry.register("rpc_connections", "Open RPC connections, by listener", open);
    registry.register(
        "rpc_connection_attempts",
        "Incoming RPC connections, by listener and result",
        attempts,
    );
}

fn register_auth_failures(registry: &mut Registry, service: &Inner) {
    let failures = Family::<_, Counter>::default();
    let rpc = service.listeners.iter().map(|(_, stats)| stats);
    for stats in rpc.chain([service.pdp.metrics().http_listener()]) {
        for reason in Reason::ALL {
            let labels = [("listener", stats.auth_log.listener()), ("reason", reason.as_str())];
            failures.get_or_create(&labels).inc_by(stats.auth_log.total(reason));
        }
    }
    registry.register(
        "auth_failures",
        "Failed authentication attempts, by listener and reason",
        failures,
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_cover_only_recent_writes() {
        let stats = WriteStats::default();
        (1..=100).for_each(|ms| stats.record(Duration::from_millis(ms)));
        assert_eq!((stats.count(), stats.percentiles_us([50, 99])), (100, [50_000, 99_000]));
        (0..WRITES_SAMPLED).for_each(|_| stats.record(Duration::from_micros(7)));
        assert_eq!(stats.percentiles_us([50, 100]), [7, 7]);
    }
}

//! The counts of a node as Prometheus reads them. Each is named once, here; the dashboard in `contrib/` shows them.

use std::fmt;
use std::sync::atomic::Ordering;
use std::time::SystemTime;

use bailiwick_rpc::api::NodeStatus;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use crate::app::App;
use crate::metrics::Histogram;

/// The prefix of all names.
const PREFIX: &str = "bailiwick";

/// Everything as of one moment.
struct Scrape {
    app: App,
    status: NodeStatus,
}

impl fmt::Debug for Scrape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scrape").finish_non_exhaustive()
    }
}

/// All counts as text.
pub async fn text(app: &App) -> String {
    let scrape = Scrape { app: app.clone(), status: app.node_status(false).await };
    let mut registry = Registry::with_prefix(PREFIX);
    registry.register_collector(Box::new(scrape));
    let mut text = String::new();
    match encode(&mut text, &registry) {
        Ok(()) => text,
        // Writing to a text in memory can't fail; what is cut off would be taken for the whole.
        Err(fmt::Error) => String::new(),
    }
}

#[expect(clippy::cast_precision_loss, reason = "Prometheus has nothing but floats")]
fn float(number: u64) -> f64 {
    number as f64
}

fn seconds(us: u64) -> f64 {
    float(us) / 1e6
}

impl Collector for Scrape {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (app, s) = (&self.app, &self.status);
        let web = |count: &std::sync::atomic::AtomicU64| count.load(Ordering::Relaxed);
        let (sets, sets_failed) = app.issuer_keys.counts();
        let (syncs, sync_us) = app.storage.log_syncs();
        let (tls, now) = (app.consensus.peers.tls(), SystemTime::now());
        let certificate_s = tls
            .authority_expiry()
            .into_iter()
            .chain([tls.expiry()])
            .map(|expiry| expiry.seconds_left(now))
            .min()
            .unwrap_or_default();
        let gauges = [
            (
                "ready",
                "1 if checks are answered within the staleness bound",
                f64::from(u8::from(app.readiness().is_ok())),
            ),
            (
                "staleness_seconds",
                "How stale the answers can be",
                s.staleness_ms.map_or(f64::INFINITY, |ms| float(ms) / 1e3),
            ),
            ("staleness_bound_seconds", "How stale they may be", float(s.staleness_bound_ms) / 1e3),
            ("revision", "How often the policy has changed", float(s.revision.0)),
            ("raft_term", "The term of the present leader", float(s.term)),
            ("raft_leader", "1 if this node leads", f64::from(u8::from(s.leader == Some(s.id)))),
            ("raft_last_log_index", "The last entry of the log", float(s.last_log)),
            ("raft_applied_index", "The last entry that is in force here", float(s.applied)),
            (
                "raft_snapshot_index",
                "The last entry that the latest snapshot has",
                float(s.snapshot),
            ),
            (
                "raft_read_index_seconds",
                "How long the leader took to confirm how far its log goes, when last asked",
                seconds(s.read_index_us),
            ),
            ("disk_free_bytes", "Room on the disk of the data folder", float(s.disk_free_bytes)),
            ("resident_memory_bytes", "Memory that the process holds", float(s.resident_bytes)),
            ("uptime_seconds", "Since the process has started", float(s.uptime_s)),
            (
                "certificate_seconds_left",
                "Until the node's certificate ends, or its authority's",
                float(certificate_s),
            ),
            ("alarms", "What `bailiwick cluster status` warns of", float(s.alarms.len() as u64)),
            (
                "gateway_connections",
                "Connections of gateways and monitors",
                float(web(&app.metrics.web.standing)),
            ),
            ("issuer_key_sets", "Sets of public keys that identity providers publish", float(sets)),
            (
                "issuer_key_sets_failed",
                "Those that could not be fetched when last tried, or have no key that can be used",
                float(sets_failed),
            ),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(value);
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        let (writes, write_us) = app.metrics.write_time();
        let counters = [
            (
                "leader_changes",
                "How often another node has come to lead, or none",
                float(app.metrics.leader_changes()),
            ),
            ("log_syncs", "Writes of the log that the disk has confirmed", float(syncs)),
            ("log_sync_seconds", "How long they took, all together", seconds(sync_us)),
            ("writes", "Changes that this node has answered", float(writes)),
            ("write_seconds", "How long they took, all together", seconds(write_us)),
            (
                "gateway_connections_evicted",
                "Connections that proved nothing and had to make room",
                float(web(&app.metrics.web.evicted)),
            ),
            (
                "decision_log_dropped",
                "Decisions that were drawn for the log and are not in it: it was busy, its disk nearly full, or it couldn't be written",
                float(app.decisions.dropped()),
            ),
        ];
        for (name, help, value) in counters {
            let counter = ConstCounter::new(value);
            counter.encode(encoder.encode_descriptor(name, help, None, MetricType::Counter)?)?;
        }
        let mut decisions = encoder.encode_descriptor(
            "decisions",
            "Checks that this node has answered, by reason",
            None,
            MetricType::Counter,
        )?;
        for (reason, count) in &s.decisions {
            let labels = [("reason", reason.as_str())];
            ConstCounter::new(*count).encode(decisions.encode_family(&labels)?)?;
        }
        let mut answers = encoder.encode_descriptor(
            "gateway_answers",
            "Answers to gateways, by what they ask by and the HTTP status",
            None,
            MetricType::Counter,
        )?;
        for (door, outcome, count) in app.metrics.answers() {
            let labels = [("door", door.to_owned()), ("status", outcome.status().to_string())];
            ConstCounter::new(count).encode(answers.encode_family(&labels)?)?;
        }
        let Histogram { buckets, count, sum_s } = app.metrics.check_time();
        let mut checks = encoder.encode_descriptor(
            "check_seconds",
            "How long checks took in this node",
            None,
            MetricType::Histogram,
        )?;
        checks.encode_histogram::<NoLabelSet>(sum_s, count, &buckets, None)
    }
}

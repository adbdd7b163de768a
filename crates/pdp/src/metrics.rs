//! The metrics of checks, gateways and admission.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Reason, Verdict};
use bailiwick_rpc::accept::Stats;
use prometheus_client::encoding::{EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use crate::Pdp;
use crate::denials::denial_codes;

/// The upper bounds of the buckets for check latency, in microseconds.
const LATENCY_BOUNDS_US: [u64; 12] =
    [1, 2, 5, 10, 25, 50, 100, 250, 1_000, 10_000, 100_000, 1_000_000];
/// The HTTP statuses with which gateways are answered.
const GATEWAY_STATUSES: [u16; 5] = [200, 401, 403, 429, 503];

/// The protocol that a gateway uses.
#[derive(Clone, Copy)]
pub(crate) enum Protocol {
    Http,
    Grpc,
}

/// Counters since the start of the process. Updating them takes no lock.
pub struct Metrics {
    /// In the order of [`Reason::ALL`].
    decisions: Vec<Counter>,
    /// By the code of the reason that the caller is told.
    denials: BTreeMap<&'static str, Counter>,
    pub(crate) stale_decisions: Counter,
    check_latency: LatencyHistogram,
    /// By protocol, then in the order of [`GATEWAY_STATUSES`].
    gateway_responses: [[Counter; GATEWAY_STATUSES.len()]; 2],
    pub(crate) http_listener: Arc<Stats>,
}

impl Default for Metrics {
    fn default() -> Self {
        Self {
            decisions: Reason::ALL.iter().map(|_| Counter::default()).collect(),
            denials: denial_codes().map(|code| (code, Counter::default())).collect(),
            stale_decisions: Counter::default(),
            check_latency: LatencyHistogram::default(),
            gateway_responses: Default::default(),
            http_listener: Stats::named("http"),
        }
    }
}

impl Metrics {
    /// The number of decisions for each released reason that has occurred.
    pub fn decisions(&self) -> BTreeMap<String, u64> {
        let counts =
            Reason::ALL.iter().zip(&self.decisions).map(|(reason, count)| (reason, count.get()));
        counts
            .filter(|(_, count)| *count > 0)
            .map(|(reason, count)| (reason.as_str().to_owned(), count))
            .collect()
    }

    /// The counters of the HTTP listener.
    pub fn http_listener(&self) -> &Arc<Stats> {
        &self.http_listener
    }

    pub fn count_decision(&self, reason: DecisionReason) {
        let released = reason.to_released();
        if let Some((_, count)) =
            Reason::ALL.iter().zip(&self.decisions).find(|(known, _)| **known == released)
        {
            count.inc();
        }
        if reason.verdict() == Verdict::Deny {
            self.count_denial(reason.as_str());
        }
    }

    /// Counts a denial alone: that of a vetoed permit, or of a request that was never decided.
    pub(crate) fn count_denial(&self, code: &str) {
        if let Some(count) = self.denials.get(code) {
            count.inc();
        }
    }

    pub(crate) fn count_gateway_response(&self, protocol: Protocol, status: u16) {
        let [http, grpc] = &self.gateway_responses;
        let counts = match protocol {
            Protocol::Http => http,
            Protocol::Grpc => grpc,
        };
        if let Some((_, count)) =
            GATEWAY_STATUSES.iter().zip(counts).find(|(known, _)| **known == status)
        {
            count.inc();
        }
    }

    /// Measures a check until the returned value is dropped.
    pub(crate) fn time_check(&self) -> CheckTimer<'_> {
        CheckTimer { histogram: &self.check_latency, start: Instant::now() }
    }
}

impl Pdp {
    /// Adds the current values of this crate's metrics to the registry of one scrape.
    pub fn register_metrics(&self, registry: &mut Registry) {
        let metrics = self.metrics();
        let decisions = Family::<_, Counter>::default();
        for (reason, count) in metrics.decisions() {
            decisions.get_or_create(&[("reason", reason)]).inc_by(count);
        }
        registry.register("decisions", "Checks answered by this node, by reason", decisions);

        let denials = Family::<_, Counter>::default();
        for (code, count) in metrics.denials.iter().filter(|(_, count)| count.get() > 0) {
            denials.get_or_create(&[("reason", *code)]).inc_by(count.get());
        }
        registry.register(
            "denials",
            "Checks denied by this node, by the reason that the caller was given",
            denials,
        );
        registry.register(
            "check_seconds",
            "Latency of single checks",
            metrics.check_latency.clone(),
        );

        let responses = Family::<_, Counter>::default();
        for (protocol, counts) in ["http", "grpc"].into_iter().zip(&metrics.gateway_responses) {
            for (status, count) in GATEWAY_STATUSES.iter().zip(counts) {
                let labels = [("door", protocol.to_owned()), ("status", status.to_string())];
                responses.get_or_create(&labels).inc_by(count.get());
            }
        }
        registry.register(
            "gateway_answers",
            "Responses to gateways, by protocol and HTTP status",
            responses,
        );
        registry.register(
            "quota_rejections",
            "Requests and connections rejected by a quota, by kind of limit",
            self.admission().rejections(),
        );

        let listener = &metrics.http_listener;
        let (key_sets, key_sets_failed) = self.key_set_counts();
        let gauges = [
            (
                "ready",
                "1 if this node is ready to answer checks within the staleness bound, otherwise 0",
                u64::from(self.reader().readiness().is_ok() && !self.reader().is_unreachable()),
            ),
            (
                "serving_stale",
                "1 if this node answers checks from its last known policy, otherwise 0",
                u64::from(self.reader().is_serving_stale()),
            ),
            (
                "gateway_connections",
                "Open connections on the HTTP listener",
                listener.open.load(Ordering::Relaxed),
            ),
            (
                "issuer_key_sets",
                "Issuer key sets (JWKS) that this node fetches from identity providers",
                key_sets,
            ),
            (
                "issuer_key_sets_failed",
                "Issuer key sets whose last fetch failed or returned no usable key",
                key_sets_failed,
            ),
        ];
        for (name, help, value) in gauges {
            registry.register(name, help, ConstGauge::new(value as f64));
        }
        let counters = [
            (
                "stale_decisions",
                "Checks answered from the last known policy, beyond the staleness bound",
                metrics.stale_decisions.get(),
            ),
            (
                "gateway_connections_evicted",
                "Unauthenticated HTTP connections that were closed to admit new ones",
                listener.evicted_total.load(Ordering::Relaxed),
            ),
            (
                "decision_log_dropped",
                "Lines that could not be written to the decision log",
                self.0.decision_log.dropped(),
            ),
        ];
        for (name, help, value) in counters {
            registry.register(name, help, ConstCounter::new(value as f64));
        }
    }
}

pub(crate) struct CheckTimer<'a> {
    histogram: &'a LatencyHistogram,
    start: Instant,
}

impl Drop for CheckTimer<'_> {
    fn drop(&mut self) {
        self.histogram.observe(self.start.elapsed());
    }
}

/// A histogram on atomics. The library's histogram takes a mutex, which all checks would share.
#[derive(Clone, Debug, Default)]
struct LatencyHistogram {
    /// One for each bound, and one for slower checks.
    buckets: [Counter; LATENCY_BOUNDS_US.len() + 1],
    sum_ns: Counter,
}

impl LatencyHistogram {
    fn observe(&self, latency: Duration) {
        let index =
            LATENCY_BOUNDS_US.partition_point(|bound| u128::from(*bound) <= latency.as_micros());
        if let Some(bucket) = self.buckets.get(index) {
            bucket.inc();
        }
        self.sum_ns.inc_by(u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX));
    }
}

impl EncodeMetric for LatencyHistogram {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> fmt::Result {
        let bounds = LATENCY_BOUNDS_US.iter().map(|us| Duration::from_micros(*us).as_secs_f64());
        let counts = self.buckets.iter().map(Counter::get);
        let buckets: Vec<(f64, u64)> = bounds.chain([f64::INFINITY]).zip(counts).collect();
        let count = buckets.iter().map(|(_, count)| count).sum();
        let sum = Duration::from_nanos(self.sum_ns.get()).as_secs_f64();
        encoder.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decisions_are_counted_by_reason() {
        let metrics = Metrics::default();
        for reason in [Reason::PermitGroup, Reason::NeedsWrite, Reason::PermitGroup] {
            metrics.count_decision(reason.into());
        }
        let expected = [("permit_group".to_owned(), 2), ("needs_write".to_owned(), 1)];
        assert_eq!(metrics.decisions(), BTreeMap::from(expected));
    }

    #[test]
    fn a_failed_condition_has_its_own_reason_only_among_the_denials() {
        let metrics = Metrics::default();
        metrics.count_decision(DecisionReason::ConditionFailed);
        metrics.count_decision(Reason::ScopeMissing.into());
        assert_eq!(metrics.decisions(), BTreeMap::from([("scope_missing".to_owned(), 2)]));
        let denials = ["condition_failed", "scope_missing"].map(|code| metrics.denials[code].get());
        assert_eq!(denials, [1, 1]);
    }

    #[test]
    fn latencies_are_exported_as_cumulative_buckets() {
        let histogram = LatencyHistogram::default();
        for ns in [500, 1_500, 1_500, 2_000_000_000] {
            histogram.observe(Duration::from_nanos(ns));
        }
        let (mut registry, mut text) = (Registry::default(), String::new());
        registry.register("check", "", histogram);
        prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
        let counts: Vec<&str> = text
            .lines()
            .filter(|line| line.starts_with("check_bucket"))
            .filter_map(|line| line.split(' ').nth(1))
            .collect();
        assert_eq!(counts, [&["1"][..], &["3"; 11], &["4"]].concat(), "{text}");
        // Without this bucket, Prometheus computes no quantile.
        assert!(text.contains("check_bucket{le=\"+Inf\"} 4"), "{text}");
        assert!(text.contains("check_count 4") && text.contains("check_sum 2.0000035"), "{text}");
    }
}

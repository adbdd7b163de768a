//! A node's configuration. Flags override environment variables, which override the file, which
//! overrides the defaults. An unknown key is an error.
//!
//! No setting is read while applying a log entry: everything that the replicas must agree on is in
//! the replicated state.

pub mod address;
mod members;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bailiwick_pdp::admission::Quotas;
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::tls::{KeyFiles, NodeFiles};
use serde::{Deserialize, Serialize};

/// The smallest staleness bound that outlasts a failover with the default election timeouts.
const DEFAULT_FAILOVER_STALENESS_MS: u64 = 4_000;
/// The default of `shutdown_delay_ms`.
const SHUTDOWN_DELAY_MS: u64 = 1_000;
/// The longest shutdown delay: half of the time that the systemd unit allows for stopping.
const SHUTDOWN_DELAY_MS_MAX: u64 = 30_000;

/// The contents of the configuration file. The doc comments of the fields are the settings
/// reference.
///
/// A renamed key is serialised under its alias, which released nodes accept too.
/// [`Config::to_toml`] writes the documented names.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Cluster name: 1 to 40 lower-case letters, digits and dashes. The name is part of the DNS
    /// names in the nodes' certificates.
    pub cluster: String,
    /// Name of this node's entry in `initial_members`, such as the name of its pod. The node finds
    /// out its ID by itself, and keeps its name when it is replaced. Set either `name` or `node`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// ID of this node, starting at 1. An ID is never reused within a cluster. Set either `name` or
    /// `node`.
    #[serde(default, skip_serializing_if = "members::is_unset")]
    pub node: u64,
    /// Data directory, which holds the Raft log, the state and the snapshots.
    pub data: PathBuf,
    /// Address (`host:port`) of the peer listener, which other nodes connect to.
    pub peer_listen: String,
    /// Address (`host:port`) of the client listener, which the CLI, the console and the client
    /// library connect to.
    pub client_listen: String,
    /// Address (`host:port`) of the HTTP listener, which serves gateways (HTTP and gRPC) and
    /// monitoring. If unset, the HTTP listener is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_listen: Option<String>,
    /// CA certificates (PEM) used to verify the TLS certificates of identity providers. If unset,
    /// the node uses the system's trust store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer_ca: Option<PathBuf>,
    /// TLS certificates and private key of this node.
    pub tls: Tls,
    /// Certificate (PEM) of the first platform operator. The node that writes the cluster's first
    /// log entry reads this file.
    pub first_operator: PathBuf,
    /// The initial members of the cluster, and any that were added later. Use the same list on
    /// every node. Once the cluster has formed, the Raft log determines membership, but a member
    /// whose entry has an `id` is also contacted at the address in this list.
    pub initial_members: Vec<InitialMember>,
    /// Cluster version at which a new cluster starts. Use the same value on every node. If unset,
    /// a new cluster starts at the newest version. This setting has no effect once the cluster has
    /// formed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u32>,
    /// Maximum staleness, in milliseconds. A node that has not confirmed within this time that it
    /// is up to date answers checks with `indeterminate`. Must be at least twice
    /// `freshness_interval_ms`.
    #[serde(default = "staleness_bound_ms")]
    pub staleness_bound_ms: u64,
    /// Keep answering checks from the last known policy, marked as stale, until it is this many
    /// milliseconds old. Revocations that the node has missed do not apply meanwhile. Must be
    /// greater than `staleness_bound_ms`. If unset or 0, the node serves no stale answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serve_stale_ms: Option<u64>,
    /// Interval at which the node confirms that it is up to date, in milliseconds.
    #[serde(default = "freshness_interval_ms")]
    pub freshness_interval_ms: u64,
    /// Number of threads that serve checks and other requests. If unset, the node uses one per CPU
    /// core, and at least two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_threads: Option<NonZeroUsize>,
    /// How long the node keeps answering checks after `SIGTERM` while `/readyz` already fails, in
    /// milliseconds. Maximum: 30000. If unset, the delay is one second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shutdown_delay_ms: Option<u64>,
    /// Raft timing, snapshots and log retention.
    #[serde(default)]
    pub raft: RaftTiming,
    /// Per-organisation quotas on this node. A single credential can use half of each quota.
    /// Platform operators are exempt. `[shares]` is accepted as an alias.
    #[serde(default, rename(deserialize = "quotas"), alias = "shares")]
    pub shares: Shares,
    /// Decision logging. If this table is absent, decisions are not logged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision_log: Option<DecisionLog>,
}

/// Settings of the decision log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DecisionLog {
    /// File to which decisions are appended as JSON lines. If the file is moved for log rotation,
    /// the node creates a new one within seconds.
    pub file: PathBuf,
    /// Sampling rate: one in every N decisions is logged.
    #[serde(default = "one_in")]
    pub one_in: u64,
}

fn one_in() -> u64 {
    100
}

/// The quotas of each organisation on this node. A credential has half of each quota. Platform
/// operators are exempt.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Shares {
    /// Memory for an organisation's in-flight requests, in MiB. Minimum: 32.
    pub memory_mib: u32,
    /// Concurrent queries per organisation, such as lists, previews and audit log searches.
    /// Minimum: 2. `questions` is accepted as an alias.
    #[serde(rename(deserialize = "queries"), alias = "questions")]
    pub questions: u32,
    /// Changes per second per organisation, enforced while this node is the leader. Each 64 KiB of
    /// a change counts as one additional change. Minimum: 2.
    pub changes_per_s: u32,
    /// Requests per second per organisation, excluding checks. Each 64 KiB of a request counts as
    /// one additional request. Minimum: 2.
    pub requests_per_s: u32,
    /// Checks per second per organisation. Each check in a batch counts. Minimum: 2. If unset,
    /// checks are not rate-limited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checks_per_s: Option<u32>,
    /// Deprecated. The node accepts this key and ignores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub large_mib_per_s: Option<u32>,
    /// Deprecated. The node accepts this key and ignores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub throttled_percent: Option<u32>,
}

impl Default for Shares {
    fn default() -> Self {
        Self {
            memory_mib: 64,
            questions: 4,
            changes_per_s: 200,
            requests_per_s: 2_000,
            checks_per_s: None,
            large_mib_per_s: None,
            throttled_percent: None,
        }
    }
}

impl Shares {
    /// The quotas for admission control.
    pub fn quotas(&self) -> Quotas {
        Quotas {
            memory_mib: self.memory_mib,
            queries: self.questions,
            writes_per_s: self.changes_per_s,
            requests_per_s: self.requests_per_s,
            checks_per_s: self.checks_per_s,
        }
    }

    /// The keys that are set but have no effect.
    pub fn obsolete_keys(&self) -> impl Iterator<Item = &'static str> {
        let keys = [
            ("quotas.large_mib_per_s", self.large_mib_per_s),
            ("quotas.throttled_percent", self.throttled_percent),
        ];
        keys.into_iter().filter_map(|(key, value)| value.map(|_| key))
    }

    fn validate(&self) -> Result<(), String> {
        // A credential's half must hold the largest request, and allow one request at a time.
        let minimums = [
            ("memory_mib", Some(self.memory_mib), 32),
            ("queries", Some(self.questions), 2),
            ("changes_per_s", Some(self.changes_per_s), 2),
            ("requests_per_s", Some(self.requests_per_s), 2),
            ("checks_per_s", self.checks_per_s, 2),
        ];
        for (key, value, minimum) in minimums {
            if let Some(value) = value.filter(|value| *value < minimum) {
                return Err(format!("`quotas.{key}` must be at least {minimum}, but is {value}"));
            }
        }
        Ok(())
    }
}

/// Paths of the node's TLS files.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// CA certificates (PEM) that verify clients, and also peers unless `peer_ca` is set.
    pub ca: PathBuf,
    /// Certificate (PEM) of this node.
    pub certificate: PathBuf,
    /// Private key (PEM) of this node.
    pub key: PathBuf,
    /// CA certificates (PEM) that verify peers. If unset, the node uses `ca`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_ca: Option<PathBuf>,
    /// Certificate (PEM) that this node presents to peers. If unset, the node uses `certificate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_certificate: Option<PathBuf>,
    /// Private key (PEM) of `peer_certificate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_key: Option<PathBuf>,
    /// DNS name that marks a certificate as valid for any node of this cluster. Use the same value
    /// on every node. If unset, the name is `node.CLUSTER.bailiwick.internal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_name: Option<String>,
}

impl Tls {
    /// The files from which the node loads its certificates.
    pub fn files(&self) -> NodeFiles {
        let own = KeyFiles { certificate: self.certificate.clone(), key: self.key.clone() };
        NodeFiles { ca: self.ca.clone(), own }
    }
}

/// An entry of `initial_members`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InitialMember {
    /// Name of the member, for the `name` setting and the `cluster` commands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Node ID of the member. If unset, a new cluster uses the entry's position, starting at 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    /// Address (`host:port`) at which other nodes reach the member's peer listener.
    pub peer: String,
    /// Address (`host:port`) at which clients reach the member's client listener.
    pub client: String,
}

/// Raft timing, snapshot triggers and log retention.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftTiming {
    /// Heartbeat interval, in milliseconds.
    pub heartbeat_ms: u64,
    /// Minimum election timeout, in milliseconds. Must be at least twice `heartbeat_ms`, and should
    /// exceed the time of two disk syncs. If only `election_ms_max` is set, the default is 200 less,
    /// between 300 and 1100. If neither is set and `staleness_bound_ms` is below 4000, it is 300.
    pub election_ms_min: u64,
    /// Maximum election timeout, in milliseconds. Must be greater than `election_ms_min`. A
    /// follower also waits this long for a silent leader before its election timeout starts. The
    /// default is 200 more than `election_ms_min`, and at least 600.
    pub election_ms_max: u64,
    /// The node takes a snapshot when the Raft log has grown by this many bytes since the last one.
    /// The value also caps the size of the entries that `log_keep_entries` retains.
    pub snapshot_log_bytes: u64,
    /// The node takes a snapshot when the last one is this many seconds old and the Raft log has
    /// new entries.
    pub snapshot_age_s: u64,
    /// Maximum number of Raft log entries retained from before the second most recent snapshot, so
    /// that a follower can catch up from the log after a short outage.
    pub log_keep_entries: u64,
}

impl Default for RaftTiming {
    fn default() -> Self {
        Self {
            heartbeat_ms: 100,
            election_ms_min: 1_100,
            election_ms_max: 1_300,
            snapshot_log_bytes: 256 * 1024 * 1024,
            snapshot_age_s: 3_600,
            log_keep_entries: 10_000,
        }
    }
}

impl RaftTiming {
    /// Shorter election timeouts, for a faster failover on disks that sync within 100 ms.
    pub fn fast() -> Self {
        Self { election_ms_min: 300, election_ms_max: 600, ..Self::default() }
    }

    /// Fits the election timeouts that the file's `[raft]` table omits to the other settings.
    fn derive_omitted(&mut self, table: Option<&toml::Value>, staleness_bound_ms: u64) {
        let is_set = |key: &str| table.is_some_and(|table| table.get(key).is_some());
        let (fast, default) = (Self::fast(), Self::default());
        let spread = default.election_ms_max - default.election_ms_min;
        match (is_set("election_ms_min"), is_set("election_ms_max")) {
            (true, true) => {}
            (true, false) => {
                self.election_ms_max =
                    self.election_ms_min.saturating_add(spread).max(fast.election_ms_max);
            }
            (false, true) => {
                let min = self.election_ms_max.saturating_sub(spread);
                self.election_ms_min = min.clamp(fast.election_ms_min, default.election_ms_min);
            }
            (false, false) if staleness_bound_ms < DEFAULT_FAILOVER_STALENESS_MS => {
                self.election_ms_min = fast.election_ms_min;
                self.election_ms_max = fast.election_ms_max;
            }
            (false, false) => {}
        }
    }
}

fn staleness_bound_ms() -> u64 {
    5_000
}

fn freshness_interval_ms() -> u64 {
    100
}

/// An unreadable or invalid configuration file.
#[derive(Debug, thiserror::Error)]
#[error("configuration file `{}`: {why}", .file.display())]
pub struct ConfigError {
    file: PathBuf,
    why: String,
}

/// Flags and environment variables that override the configuration file.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Overrides {
    /// Data directory for the Raft log, state and snapshots
    #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Address of the peer listener, for other nodes
    #[arg(long, env = "BAILIWICK_PEER_LISTEN", value_name = "HOST:PORT")]
    pub peer_listen: Option<String>,
    /// Address of the client listener, for the CLI, the console and the client library
    #[arg(long, env = "BAILIWICK_CLIENT_LISTEN", value_name = "HOST:PORT")]
    pub client_listen: Option<String>,
    /// Address of the HTTP listener, for gateways and monitoring
    #[arg(long, env = "BAILIWICK_WEB_LISTEN", value_name = "HOST:PORT")]
    pub web_listen: Option<String>,
    /// Maximum staleness in milliseconds, above which checks return `indeterminate`
    #[arg(long, env = "BAILIWICK_STALENESS_BOUND_MS", value_name = "MS")]
    pub staleness_bound_ms: Option<u64>,
    /// Milliseconds for which checks are still answered after SIGTERM, while `/readyz` fails
    #[arg(long, env = "BAILIWICK_SHUTDOWN_DELAY_MS", value_name = "MS")]
    pub shutdown_delay_ms: Option<u64>,
}

impl Config {
    /// Reads the file, applies the overrides and validates the result.
    pub fn load(file: &Path, overrides: &Overrides) -> Result<Self, ConfigError> {
        let fail = |why: String| ConfigError { file: file.to_owned(), why };
        let text =
            std::fs::read_to_string(file).map_err(|e| fail(format!("cannot be read: {e}")))?;
        let table: toml::Table = toml::from_str(&text).map_err(|e| fail(e.to_string()))?;
        reject_duplicate_aliases(&table).map_err(fail)?;
        let mut config: Self = toml::from_str(&text).map_err(|e| fail(e.to_string()))?;
        let o = overrides.clone();
        config.data = o.data.unwrap_or(config.data);
        config.peer_listen = o.peer_listen.unwrap_or(config.peer_listen);
        config.client_listen = o.client_listen.unwrap_or(config.client_listen);
        config.web_listen = o.web_listen.or(config.web_listen);
        config.staleness_bound_ms = o.staleness_bound_ms.unwrap_or(config.staleness_bound_ms);
        config.shutdown_delay_ms = o.shutdown_delay_ms.or(config.shutdown_delay_ms);
        config.raft.derive_omitted(table.get("raft"), config.staleness_bound_ms);
        config.check().map_err(fail)?;
        Ok(config)
    }

    /// Formats the configuration as a file, using the documented name of each key.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        let mut table = toml::Table::try_from(self)?;
        if let Some(toml::Value::Table(mut quotas)) = table.remove("shares") {
            if let Some(queries) = quotas.remove("questions") {
                quotas.insert("queries".to_owned(), queries);
            }
            table.insert("quotas".to_owned(), quotas.into());
        }
        toml::to_string_pretty(&table)
    }

    /// The staleness above which checks are indeterminate.
    pub fn staleness_bound(&self) -> Duration {
        Duration::from_millis(self.staleness_bound_ms)
    }

    /// The greatest age of a policy that may give stale answers, or `None` if they are disabled.
    pub fn serve_stale(&self) -> Option<Duration> {
        self.serve_stale_ms.filter(|ms| *ms > 0).map(Duration::from_millis)
    }

    /// The time between SIGTERM and the closing of the client listeners.
    pub fn shutdown_delay(&self) -> Duration {
        Duration::from_millis(self.shutdown_delay_ms.unwrap_or(SHUTDOWN_DELAY_MS))
    }

    fn check(&self) -> Result<(), String> {
        let word = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if self.cluster.is_empty() || self.cluster.len() > 40 || !self.cluster.chars().all(word) {
            return Err(format!(
                "invalid `cluster` {:?}: use 1 to 40 lower-case letters, digits and dashes",
                self.cluster
            ));
        }
        let supported = VersionRange::SUPPORTED;
        if let Some(version) = self.initial_version
            && !supported.contains(ClusterVersion(version))
        {
            return Err(format!(
                "invalid `initial_version` {version}: this build supports {supported}"
            ));
        }
        self.check_members()?;
        let r = &self.raft;
        if r.heartbeat_ms == 0
            || r.election_ms_min < 2 * r.heartbeat_ms
            || r.election_ms_max <= r.election_ms_min
        {
            return Err("invalid `[raft]` timing: `heartbeat_ms` must be greater than 0, \
                `election_ms_min` at least twice `heartbeat_ms`, and `election_ms_max` greater \
                than `election_ms_min`"
                .to_owned());
        }
        self.shares.validate()?;
        if let Some(delay) = self.shutdown_delay_ms.filter(|ms| *ms > SHUTDOWN_DELAY_MS_MAX) {
            return Err(format!(
                "`shutdown_delay_ms` must be at most {SHUTDOWN_DELAY_MS_MAX}, but is {delay}"
            ));
        }
        if let Some(age) = self.serve_stale().filter(|age| *age <= self.staleness_bound()) {
            return Err(format!(
                "`serve_stale_ms` must be greater than `staleness_bound_ms` ({}), but is {}: raise \
                 it, or set it to 0 to serve no stale answers",
                self.staleness_bound_ms,
                age.as_millis()
            ));
        }
        if self.freshness_interval_ms == 0
            || self.staleness_bound_ms < 2 * self.freshness_interval_ms
        {
            return Err(
                "`freshness_interval_ms` must be greater than 0, and `staleness_bound_ms` \
                at least twice `freshness_interval_ms`"
                    .to_owned(),
            );
        }
        Ok(())
    }
}

/// Rejects a file that sets a key under both its name and its alias. serde would only report a
/// duplicate field, which is confusing when the file contains each name once.
fn reject_duplicate_aliases(file: &toml::Table) -> Result<(), String> {
    let check = |table: &toml::Table, name: &str, alias: &str| {
        if table.contains_key(name) && table.contains_key(alias) {
            return Err(format!(
                "both `{name}` and its alias `{alias}` are set: keep only `{name}`"
            ));
        }
        Ok(())
    };
    check(file, "quotas", "shares")?;
    match file.get("quotas").or(file.get("shares")).and_then(toml::Value::as_table) {
        Some(quotas) => check(quotas, "queries", "questions"),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
        cluster = "dev"
        node = 1
        data = "/tmp/x"
        peer_listen = "127.0.0.1:1"
        client_listen = "127.0.0.1:2"
        first_operator = "op.pem"
        initial_members = [{ id = 1, peer = "127.0.0.1:1", client = "127.0.0.1:2" }]
        [tls]
        ca = "ca.pem"
        certificate = "n1.pem"
        key = "n1.key"
    "#;

    fn load(text: &str) -> Result<Config, String> {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("node.toml");
        std::fs::write(&file, text).expect("written");
        Config::load(&file, &Overrides::default()).map_err(|e| e.to_string())
    }

    #[test]
    fn defaults_fill_in() {
        let config = load(GOOD).expect("good");
        assert_eq!((config.staleness_bound_ms, config.raft.heartbeat_ms), (5_000, 100));
    }

    #[test]
    fn a_node_knows_the_command_that_adds_it() {
        let mut config = load(&GOOD.replace("node = 1", "node = 4"))
            .expect("good: not every node is among the first");
        assert_eq!(
            config.add_command(),
            "`bailiwick cluster add 4 --peer 127.0.0.1:1 --client 127.0.0.1:2`"
        );
        config.peer_listen = "0.0.0.0:7400".to_owned();
        assert_eq!(
            config.add_command(),
            "`bailiwick cluster add 4 --peer HOST:7400 --client 127.0.0.1:2`"
        );
    }

    #[test]
    fn an_unknown_key_is_an_error_that_names_it() {
        let error = load(&GOOD.replace("node = 1", "node = 1\n nodes = 2")).expect_err("refused");
        assert!(error.contains("unknown field `nodes`"), "{error}");
    }

    fn load_with(tables: &str) -> Result<Config, String> {
        load(&format!("{GOOD}\n{tables}"))
    }

    #[test]
    fn omitted_election_timeouts_fit_the_other_settings() {
        for (settings, expected) in [
            ("", (1_100, 1_300)),
            ("raft.heartbeat_ms = 150", (1_100, 1_300)),
            ("raft = { election_ms_min = 300, election_ms_max = 600 }", (300, 600)),
            ("raft.election_ms_min = 200", (200, 600)),
            ("raft.election_ms_min = 2000", (2_000, 2_200)),
            ("raft = { heartbeat_ms = 150, election_ms_max = 301 }", (300, 301)),
            ("raft.election_ms_max = 1000", (800, 1_000)),
            ("raft.election_ms_max = 3000", (1_100, 3_000)),
            ("staleness_bound_ms = 2000", (300, 600)),
        ] {
            let raft = load(&format!("{settings}\n{GOOD}")).expect(settings).raft;
            assert_eq!((raft.election_ms_min, raft.election_ms_max), expected, "{settings}");
        }
    }

    #[test]
    fn aliases_load_the_same_configuration() {
        let text = |config: Config| config.to_toml().expect("TOML");
        let expected = load_with("[quotas]\nqueries = 9\nmemory_mib = 48").expect("valid");
        assert_eq!((expected.shares.questions, expected.shares.memory_mib), (9, 48));
        let expected = text(expected);
        for (table, key) in
            [("shares", "questions"), ("shares", "queries"), ("quotas", "questions")]
        {
            let config = load_with(&format!("[{table}]\n{key} = 9\nmemory_mib = 48"));
            assert_eq!(text(config.expect("valid")), expected, "{table}.{key}");
        }
    }

    #[test]
    fn a_key_and_its_alias_together_are_an_error() {
        let tables = "both `quotas` and its alias `shares` are set: keep only `quotas`";
        let keys = "both `queries` and its alias `questions` are set: keep only `queries`";
        for (text, expected) in [
            ("[quotas]\nqueries = 9\n[shares]\nmemory_mib = 48", tables),
            ("[quotas]\nqueries = 9\nquestions = 9", keys),
            ("[shares]\nqueries = 9\nquestions = 9", keys),
        ] {
            let error = load_with(text).expect_err("rejected");
            assert!(error.ends_with(expected), "{error}");
        }
    }

    #[test]
    fn a_written_file_uses_the_documented_names() {
        let config = load_with("[shares]\nquestions = 9").expect("valid");
        let text = config.to_toml().expect("TOML");
        assert!(text.contains("[quotas]") && text.contains("queries = 9"), "{text}");
        assert_eq!(load(&text).expect("valid").shares.questions, 9);
    }

    #[test]
    fn obsolete_keys_are_accepted_and_reported() {
        let shares = "[shares]\nlarge_mib_per_s = 16\nthrottled_percent = 1\n[tls]";
        let config = load(&GOOD.replace("[tls]", shares)).expect("valid");
        assert_eq!(config.shares.obsolete_keys().count(), 2);
        assert_eq!(load(GOOD).expect("valid").shares.obsolete_keys().count(), 0);
    }

    #[test]
    fn nonsense_is_refused() {
        let (no_share, no_time) =
            ("[shares]\nquestions = 1\n[tls]", "[shares]\nchecks_per_s = 0\n[tls]");
        for (from, to) in [
            ("\"dev\"", "\"Dev!\""),
            ("node = 1", "node = 0"),
            ("[{ id = 1", "[{ id = 0"),
            (r#"peer = "127.0.0.1:1""#, r#"peer = "0.0.0.0:1""#),
            ("[tls]", no_share),
            ("[tls]", no_time),
            ("[tls]", "shutdown_delay_ms = 30001\n[tls]"),
        ] {
            assert!(load(&GOOD.replace(from, to)).is_err(), "{to}");
        }
    }
}

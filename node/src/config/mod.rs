//! A node's configuration. Flags override environment variables, which override the file, which
//! overrides the defaults. An unknown key is an error. A new field of [`Config`] gets its variable
//! automatically.
//!
//! No setting is read while applying a log entry: everything that the replicas must agree on is in
//! the replicated state.

pub mod address;
mod flags;
mod follower;
mod keys;
mod load;
mod members;
mod proxy;
mod quotas;
mod raft;
#[cfg(test)]
mod tests;
mod tls;
mod variables;

use std::num::{NonZeroU64, NonZeroUsize};
use std::path::PathBuf;
use std::time::Duration;

use bailiwick_pdp::authn::jwks::is_proxy_url;
use bailiwick_pdp::http::authzen::is_base_url;
use bailiwick_policy::condition::Property;
use bailiwick_policy::version::{ClusterVersion, VersionRange, WRITABLE_MIN};
use serde::{Deserialize, Serialize};
use tracing_subscriber::EnvFilter;

pub use flags::{NamesVariable, Overrides};
pub use follower::{FollowerConfig, FollowerFlags};
pub use keys::Setting;
pub use load::ConfigError;
pub use proxy::Proxy;
pub use quotas::Shares;
pub use raft::RaftTiming;
pub use variables::Variables;

/// The default of `shutdown_delay_ms`.
const SHUTDOWN_DELAY_MS: u64 = 1_000;
/// The longest shutdown delay: half of the time that the systemd unit allows for stopping.
const SHUTDOWN_DELAY_MS_MAX: u64 = 30_000;

/// The renamed keys. A table comes before its keys.
const ALIASES: [Alias; 2] = [
    Alias { table: &[], name: "quotas", alias: "shares" },
    Alias { table: &["quotas"], name: "queries", alias: "questions" },
];

/// A second name under which the file may set a key. It has no variable.
struct Alias {
    table: &'static [&'static str],
    name: &'static str,
    alias: &'static str,
}

/// The contents of the configuration file. The doc comments of the fields are the settings
/// reference.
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
    /// Address (`host:port`) of the HTTP listener, which serves gateways (HTTP and gRPC),
    /// applications (AuthZEN) and monitoring. If unset, the HTTP listener is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_listen: Option<String>,
    /// Address (`host:port`) of the plain HTTP listener, which serves `/livez`, `/readyz` and
    /// `/metrics` without authentication, and checks to loopback clients only. If unset, the plain
    /// HTTP listener is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_listen: Option<String>,
    /// URL (`https://host` or `https://host:port`) at which applications reach the HTTP listener,
    /// for the AuthZEN discovery document and for SCIM locations. If unset, these name the host
    /// that each request was sent to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    /// CA certificates (PEM) used to verify the TLS certificates of identity providers. If unset,
    /// the node uses the system's trust store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer_ca: Option<PathBuf>,
    /// Proxy (`http://host:port` or `https://host:port`) through which the node fetches the keys of
    /// identity providers. If unset, the node uses the proxy in the `HTTPS_PROXY` variable, which
    /// may include credentials. Hosts in `NO_PROXY` bypass either proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer_proxy: Option<String>,
    /// TLS certificates and private key of this node.
    pub tls: Tls,
    /// Certificate (PEM) of the first platform operator. The node that writes the cluster's first
    /// log entry reads this file, and so does a restore.
    pub first_operator: PathBuf,
    /// The initial members of the cluster, and any that were added later. Use the same list on
    /// every node. Once the cluster has formed, the Raft log determines membership, but a member
    /// whose entry has an `id` is also contacted at the address in this list.
    pub initial_members: Vec<InitialMember>,
    /// Cluster version at which a new cluster starts, by default the newest. Set it to 5 on every
    /// node if 0.1.4 must be able to join. A lower value counts as 5, with a warning.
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
    /// How long an idle HTTP/1.1 connection stays open, in milliseconds. It must exceed the idle
    /// timeout of a load balancer, which is 600 seconds for Google's. If unset, it is 75 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_idle_timeout_ms: Option<NonZeroU64>,
    /// Log filter in the syntax of the `tracing` crate, such as `debug`. If unset, the level is
    /// `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<String>,
    /// Raft timing, snapshots and log retention.
    #[serde(default)]
    pub raft: RaftTiming,
    /// Per-organisation quotas on this node. A single credential can use half of each quota.
    /// Platform operators are exempt. `[shares]` is accepted as an alias.
    #[serde(default, rename = "quotas", alias = "shares")]
    pub shares: Shares,
    /// Decision logging. If this table is absent, decisions are not logged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision_log: Option<DecisionLog>,
}

/// Settings of the decision log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DecisionLog {
    /// File to which decisions are appended as JSON lines, or `-` for standard output. If the file
    /// is moved for log rotation, the node creates a new one within a second.
    pub file: PathBuf,
    /// Size at which the file is renamed with the suffix `.1`, replacing the previous one. If unset,
    /// a node does not rotate the file, and a follower does so at 100 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotate_bytes: Option<NonZeroU64>,
    /// Sampling rate: one in every N decisions is logged. With 1 or 0, all are logged.
    #[serde(default = "one_in")]
    pub one_in: u64,
    /// Log every denial and failed authentication, and sample only permits.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_denials: bool,
    /// Log users, paths, places, credentials, source addresses and request IDs. Failed
    /// authentication and changes are then logged too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub identities: bool,
    /// Properties of a request whose values are logged, such as `["resource.amount"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub properties: Vec<Property>,
}

fn one_in() -> u64 {
    100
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

fn staleness_bound_ms() -> u64 {
    5_000
}

fn freshness_interval_ms() -> u64 {
    100
}

impl Config {
    /// Formats the configuration as a file.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        toml::to_string_pretty(&toml::Table::try_from(self)?)
    }

    /// The keys that are set, but do not have the effect that they ask for.
    pub fn obsolete_keys(&self) -> impl Iterator<Item = &'static str> {
        let older = self.initial_version.filter(|version| *version < WRITABLE_MIN.0);
        older.map(|_| "initial_version").into_iter().chain(self.shares.obsolete_keys())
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

    /// This configuration with those settings of `new` that a running node can change.
    pub fn with_reloadable_of(&self, new: &Self) -> Result<Self, String> {
        let Self { log, serve_stale_ms, shares, .. } = new.clone();
        let merged = Self { log, serve_stale_ms, shares, ..self.clone() };
        merged.check_stale_answers()?;
        Ok(merged)
    }

    fn check_stale_answers(&self) -> Result<(), String> {
        match self.serve_stale().filter(|age| *age <= self.staleness_bound()) {
            None => Ok(()),
            Some(age) => Err(format!(
                "`serve_stale_ms` must be greater than `staleness_bound_ms` ({}), but is {}: raise \
                 it, or set it to 0 to serve no stale answers",
                self.staleness_bound_ms,
                age.as_millis()
            )),
        }
    }

    fn check_listeners(&self) -> Result<(), String> {
        let listeners = [
            ("peer_listen", Some(&self.peer_listen)),
            ("client_listen", Some(&self.client_listen)),
            ("web_listen", self.web_listen.as_ref()),
            ("plain_listen", self.plain_listen.as_ref()),
        ];
        let has_port = |address: &str| {
            address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok())
        };
        for (key, address) in listeners {
            if let Some(address) = address.filter(|address| !has_port(address)) {
                return Err(format!(
                    "invalid `{key}` {address:?}: expected HOST:PORT, such as 0.0.0.0:7400"
                ));
            }
        }
        if let Some(url) = self.public_url.as_ref().filter(|url| !is_base_url(url)) {
            return Err(format!(
                "invalid `public_url` {url:?}: expected https://HOST or https://HOST:PORT, without \
                 a path"
            ));
        }
        Ok(())
    }

    /// Validates the settings. A message names the keys involved in backticks, such as `tls.ca`,
    /// and the loader adds where they were set.
    fn check(&self) -> Result<(), String> {
        let word = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if self.cluster.is_empty() || self.cluster.len() > 40 || !self.cluster.chars().all(word) {
            return Err(format!(
                "invalid `cluster` {:?}: use 1 to 40 lower-case letters, digits and dashes",
                self.cluster
            ));
        }
        self.check_listeners()?;
        // The value is not repeated, because it may contain a password.
        if self.issuer_proxy.as_deref().is_some_and(|url| !is_proxy_url(url)) {
            return Err(
                "invalid `issuer_proxy`: expected http://HOST:PORT or https://HOST:PORT. For a \
                 proxy that requires credentials, set the variable HTTPS_PROXY instead"
                    .to_owned(),
            );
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
        self.tls.check()?;
        let r = &self.raft;
        if r.heartbeat_ms == 0
            || r.election_ms_min < r.heartbeat_ms.saturating_mul(2)
            || r.election_ms_max <= r.election_ms_min
        {
            return Err("invalid Raft timing: `raft.heartbeat_ms` must be greater than 0, \
                `raft.election_ms_min` at least twice that, and `raft.election_ms_max` greater \
                than the minimum"
                .to_owned());
        }
        self.shares.validate()?;
        if let Some(delay) = self.shutdown_delay_ms.filter(|ms| *ms > SHUTDOWN_DELAY_MS_MAX) {
            return Err(format!(
                "`shutdown_delay_ms` must be at most {SHUTDOWN_DELAY_MS_MAX}, but is {delay}"
            ));
        }
        self.check_stale_answers()?;
        if let Some(Err(error)) = self.log.as_ref().map(EnvFilter::try_new) {
            return Err(format!("invalid `log` filter: {error}"));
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

//! The `[quotas]` table.

use bailiwick_pdp::admission::Quotas;
use serde::{Deserialize, Serialize};

/// The quotas of each organisation on this node. A credential has half of each quota. Platform
/// operators are exempt.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Shares {
    /// Memory for an organisation's in-flight requests, in MiB. Minimum: 32.
    pub memory_mib: u32,
    /// Concurrent queries per organisation, such as reports, previews and audit log searches.
    /// Lists and previews of revocations share a separate quota of the same size. Minimum: 2.
    /// `questions` is accepted as an alias.
    #[serde(alias = "questions")]
    pub queries: u32,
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
            queries: 4,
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
            queries: self.queries,
            writes_per_s: self.changes_per_s,
            requests_per_s: self.requests_per_s,
            checks_per_s: self.checks_per_s,
        }
    }

    /// The keys that are set but have no effect.
    pub(super) fn obsolete_keys(&self) -> impl Iterator<Item = &'static str> {
        let keys = [
            ("quotas.large_mib_per_s", self.large_mib_per_s),
            ("quotas.throttled_percent", self.throttled_percent),
        ];
        keys.into_iter().filter_map(|(key, value)| value.map(|_| key))
    }

    pub(super) fn validate(&self) -> Result<(), String> {
        // A credential's half must hold the largest request, and allow one request at a time.
        let minimums = [
            ("memory_mib", Some(self.memory_mib), 32),
            ("queries", Some(self.queries), 2),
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

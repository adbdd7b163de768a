//! Why a node lacks the current keys of an issuer, and how it reports that.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bailiwick_policy::impact::counted;
use bailiwick_policy::lint::{Finding, LintCode};
use bailiwick_policy::state::{OrgState, State};

use super::fetched_issuers;
use crate::Pdp;

/// A failure to obtain an issuer's keys.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{cause}: {detail}")]
pub(crate) struct Problem {
    pub cause: Cause,
    /// This can name the provider, so only the log and the issuer's organisation get it.
    pub detail: String,
}

/// The kind of a [`Problem`]. Its text names neither a host nor an organisation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Cause {
    Settings,
    Connection,
    Proxy,
    Certificate,
    Timeout,
    Status(u16),
    Content,
    NoUsableKey,
    HostNotAllowed,
    IssuerMismatch,
}

impl Cause {
    pub(super) fn problem(self, detail: impl Into<String>) -> Problem {
        Problem { cause: self, detail: detail.into() }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Settings => "the node's `issuer_ca` or proxy is unusable",
            Self::Connection => "the connection failed",
            Self::Proxy => "the connection through the proxy failed",
            Self::Certificate => "the server's certificate is not trusted (see `issuer_ca`)",
            Self::Timeout => "the request timed out",
            Self::Status(status) => return write!(f, "the server responded with status {status}"),
            Self::Content => "the response is not a valid key set or discovery document",
            Self::NoUsableKey => "the key set has no usable key",
            Self::HostNotAllowed => "the discovered key set is not on an allowed host",
            Self::IssuerMismatch => "the discovery document is that of another issuer",
        })
    }
}

impl Pdp {
    /// One alarm for each cause of a problem. It names no issuer, since all organisations see it.
    pub fn key_set_alarms(&self) -> Vec<String> {
        let mut counts = BTreeMap::<Cause, u64>::new();
        for (_, problem) in self.key_set_problems(&self.reader().latest().state) {
            *counts.entry(problem.cause).or_default() += 1;
        }
        let alarm = |(cause, count): (Cause, u64)| {
            format!(
                "cannot fetch the signing keys of {}: {cause}; for details, see `bailiwick policy lint` \
                 or the node's log",
                counted(count, "token issuer")
            )
        };
        counts.into_iter().map(alarm).collect()
    }

    /// The problems of one organisation's issuers on this node, in detail.
    pub fn key_set_findings(&self, state: &State, org: &OrgState) -> Vec<Finding> {
        let findings = fetched_issuers(&state.platform, org).filter_map(|(issuer, url)| {
            let status = self.0.key_sets.status(issuer, url, &state.platform);
            let has_keys = status.keys.is_some_and(|keys| !keys.is_empty());
            let effect = if has_keys {
                "the last valid keys remain in use"
            } else {
                "its tokens are refused"
            };
            Some(Finding {
                code: LintCode::IssuerKeysUnavailable.as_str().into(),
                place: format!("issuer:{}", issuer.id),
                text: format!("cannot fetch the issuer's keys, so {effect}: {}", status.problem?),
            })
        });
        findings.collect()
    }

    /// The number of key sets, and the number of those with a problem.
    pub(crate) fn key_set_counts(&self) -> (u64, u64) {
        let view = self.reader().latest();
        let failed: BTreeSet<&str> =
            self.key_set_problems(&view.state).into_iter().map(|(url, _)| url).collect();
        (self.0.key_sets.sets.read().len() as u64, failed.len() as u64)
    }

    /// The URL and the problem of each issuer that has one.
    fn key_set_problems<'a>(&self, state: &'a State) -> Vec<(&'a str, Problem)> {
        let issuers = state.orgs.values().flat_map(|org| fetched_issuers(&state.platform, org));
        let problems = issuers.filter_map(|(issuer, url)| {
            Some((&**url, self.0.key_sets.status(issuer, url, &state.platform).problem?))
        });
        problems.collect()
    }
}

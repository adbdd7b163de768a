//! The messages of the read `verify_audit`.

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};

/// How long the members have to verify their audit logs, in milliseconds.
pub const AUDIT_VERIFY_WAIT_MS: u64 = 120_000;

/// What verifying each member's audit log found.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct AuditVerification {
    /// The members whose hash chain is intact, by ID.
    pub nodes: Vec<VerifiedChain>,
    /// One sentence for each broken chain, silent member, or difference between members.
    pub problems: Vec<String>,
}

/// The intact hash chain of one member.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct VerifiedChain {
    pub node: u64,
    /// The oldest revision that the member retains.
    pub from: Revision,
    /// The newest revision that was verified.
    pub to: Revision,
    /// The hash after that revision, in hex.
    pub head: String,
    /// How many entries are redacted.
    pub redacted: u64,
    /// The revision of the last erasure.
    pub last_erasure: Option<Revision>,
    /// A hash of the redacted entries in hex, if there are any.
    pub redaction_digest: Option<String>,
}

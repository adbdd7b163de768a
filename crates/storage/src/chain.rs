//! Verifies the hash chain of the audit log, one row at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::ids::{OrgCode, Revision};
use sha2::{Digest, Sha256};

use crate::fault::Fault;
use crate::keys;
use crate::keys::audit::{Chained, Head, Redaction};

const PLACE: &str = "audit";

/// A summary of a verified chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ChainVerdict {
    /// The number of rows.
    pub rows: u64,
    /// The first revision. Older rows are not kept on this node.
    pub from: Revision,
    /// The head after the last row.
    pub head: [u8; 32],
    /// How many of the rows are redacted.
    pub redacted: u64,
    /// The last erasure among the rows.
    pub last_erasure: Option<Revision>,
    /// The SHA-256 of the redacted rows' seals. The head does not cover what these rows contain,
    /// nor the rows before them, and this digest does.
    pub redaction_digest: [u8; 32],
}

/// A redacted row whose erasure has not been reached yet.
struct Claim {
    revision: Revision,
    org: Option<OrgCode>,
    erasure_head: Head,
}

pub(crate) struct Verifier {
    verdict: ChainVerdict,
    next: Revision,
    seals: Sha256,
    /// By the revision of the erasure. Of equal claims, only the first is kept.
    claims: BTreeMap<Revision, Vec<Claim>>,
}

impl Verifier {
    /// Starts at the first retained revision, after the given head.
    pub(crate) fn new(from: Revision, head: Head) -> Self {
        let verdict = ChainVerdict {
            rows: 0,
            from,
            head,
            redacted: 0,
            last_erasure: None,
            redaction_digest: [0; 32],
        };
        Self { verdict, next: from.max(Revision(1)), seals: Sha256::new(), claims: BTreeMap::new() }
    }

    /// Verifies the next row.
    pub(crate) fn link(&mut self, key: &[u8], value: &[u8]) -> Result<(), Fault> {
        let chained = keys::audit::decode(key, value)?;
        let revision = chained.row.revision;

        // A redacted row's head cannot reveal that a row before it is missing.
        let has_gap = chained.redaction.is_some() && revision != self.next;
        if has_gap {
            return Err(broken_before(revision));
        }
        extend(&self.verdict.head, revision, value)?;

        self.settle_claims(&chained)?;
        if let Some(redaction) = chained.redaction {
            self.add_claim(&chained, redaction);
        }

        self.verdict.head = chained.head;
        self.verdict.rows += 1;
        self.next = Revision(revision.0.saturating_add(1));
        Ok(())
    }

    /// Settles the claims on erasures that come after the rows, which `read` supplies.
    pub(crate) fn settle_with(
        &mut self,
        read: impl Fn(Revision) -> Result<Option<Arc<Chained>>, Fault>,
    ) -> Result<(), Fault> {
        for revision in Vec::from_iter(self.claims.keys().copied()) {
            if let Some(erasure) = read(revision)? {
                self.settle_claims(&erasure)?;
            }
        }
        Ok(())
    }

    /// Verifies that the chain has ended in the head that the state records.
    pub(crate) fn finish(self, head: &Head) -> Result<ChainVerdict, Fault> {
        if let Some(claim) = self.claims.values().flatten().next() {
            return Err(unjustified(claim.revision));
        }
        ensure_ends_in(&self.verdict.head, head)?;
        Ok(ChainVerdict { redaction_digest: self.seals.finalize().into(), ..self.verdict })
    }

    fn add_claim(&mut self, chained: &Chained, Redaction { erasure, seal }: Redaction) {
        self.verdict.redacted += 1;
        self.seals.update(seal);

        let revision = chained.row.revision;
        let org = chained.row.org.clone();
        let claims = self.claims.entry(erasure.revision).or_default();
        if !claims.iter().any(|claim| claim.org == org && claim.erasure_head == erasure.head) {
            claims.push(Claim { revision, org, erasure_head: erasure.head });
        }
    }

    /// Checks that a row is the erasure that earlier rows claim it to be. It may be redacted
    /// itself, but then claims a still later one, so the last one is intact.
    fn settle_claims(&mut self, chained: &Chained) -> Result<(), Fault> {
        let row = &chained.row;
        let is_erasure = row.changes.iter().any(|change| change.marks_erasure());
        if is_erasure {
            self.verdict.last_erasure = Some(row.revision);
        }

        for claim in self.claims.remove(&row.revision).unwrap_or_default() {
            let is_same_org = claim.org.is_none() || claim.org == row.org;
            if !is_erasure || !is_same_org || claim.erasure_head != chained.head {
                return Err(unjustified(claim.revision));
            }
        }
        Ok(())
    }
}

/// Verifies that a stored row continues the chain from `previous`, and returns the head after it.
/// This does not decode the row, and so takes a fraction of the time of [`Verifier::link`].
pub(crate) fn extend(previous: &Head, revision: Revision, value: &[u8]) -> Result<Head, Fault> {
    if !keys::audit::follows(previous, value)? {
        return Err(broken_before(revision));
    }
    keys::audit::head(value)
}

/// Verifies that a chain has reached the head that the state records.
pub(crate) fn ensure_ends_in(reached: &Head, recorded: &Head) -> Result<(), Fault> {
    if reached != recorded {
        let cause = "the hash chain of the audit log does not match the state";
        return Err(Fault::corrupt(PLACE, cause));
    }
    Ok(())
}

fn broken_before(revision: Revision) -> Fault {
    Fault::corrupt(PLACE, format_args!("the hash chain is broken before revision {revision}"))
}

/// The fault of a redacted row that no erasure accounts for.
pub(crate) fn unjustified(revision: Revision) -> Fault {
    let cause =
        format_args!("revision {revision} is redacted, but no later erasure accounts for it");
    Fault::corrupt(PLACE, cause)
}

//! Verifies an update, whether it comes from the network or from the disk.

use std::path::PathBuf;
use std::sync::Arc;

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::projection::assemble;
use bailiwick_policy::state::State;
use bailiwick_rpc::signed::Signed;
use bailiwick_rpc::tls::TlsError;
use bailiwick_storage::FaultKind;
use bailiwick_storage::codec::strict;
use bytes::Bytes;

use crate::lease::{FORMAT, Hash, Lease, Packed, Terms, Update};

/// Whose signatures a follower accepts, and the hash of its own key.
pub struct Trust {
    pub ca: PathBuf,
    pub peer_name: Option<String>,
    pub key: Hash,
}

/// A copy that has passed verification.
pub struct Verified {
    pub signed: Signed,
    pub lease: Lease,
    pub terms: Terms,
    pub parts: [Packed; 2],
    pub view: Arc<PolicyView>,
}

/// Why an update is refused. The held copy stays in use.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    #[error("the copy is damaged: {0}")]
    Damaged(String),
    #[error(
        "the copy is not signed by a node of a trusted CA ({0}): check `ca`, `tls.peer_ca` and \
         `tls.peer_name`"
    )]
    Forged(#[from] TlsError),
    #[error(
        "the copy is for another follower or cluster: check `upstream`, `token_file` and `data`"
    )]
    Foreign,
    #[error("the copy answers an earlier request: a proxy must not cache responses")]
    Replayed,
    #[error(
        "the copy (revision {0}) is older than the one in use: if that lasts, stop the follower and \
         delete `bailiwick-copy-*` in `data`"
    )]
    Older(Revision),
    #[error("the copy has a newer format ({0}): upgrade this follower")]
    Newer(String),
}

impl Trust {
    /// Returns the copy that replaces `held`, or `None` if the follower is revoked. `nonce` is the
    /// poll's, or `None` for an update from the disk.
    pub fn verify(
        &self,
        update: Update,
        nonce: Option<u64>,
        held: Option<&Verified>,
    ) -> Result<Option<Verified>, Refusal> {
        let lease = self.verify_lease(&update.lease)?;
        self.check_addressee_and_order(&lease, nonce, held)?;

        // A revocation has no parts, so it applies whatever its format.
        let Some(terms) = lease.terms else { return Ok(None) };
        if lease.format != FORMAT {
            return Err(Refusal::Newer(lease.format.to_string()));
        }

        let parts = find_parts(&terms, update.parts, held)?;
        let view = match held.filter(|held| held.terms.parts == terms.parts) {
            // The same parts need no new index.
            Some(same) => PolicyView::with_index(
                same.view.index.clone(),
                State { revision: lease.position.revision, ..same.view.state.clone() },
            ),
            None => build_view(&lease, &parts)?,
        };
        Ok(Some(Verified { signed: update.lease, lease, terms, parts, view: Arc::new(view) }))
    }

    /// Checks that a lease is for this follower, answers this poll, and is not older than `held`.
    fn check_addressee_and_order(
        &self,
        lease: &Lease,
        nonce: Option<u64>,
        held: Option<&Verified>,
    ) -> Result<(), Refusal> {
        // A stored lease may be from before a change of the key.
        if nonce.is_some() && lease.key != self.key {
            return Err(Refusal::Foreign);
        }

        // Only a new key can move a follower to another cluster, whose positions are unrelated.
        let earlier = held
            .map(|held| &held.lease)
            .filter(|earlier| earlier.key == lease.key || earlier.cluster == lease.cluster);
        if earlier.is_some_and(|earlier| earlier.cluster != lease.cluster) {
            return Err(Refusal::Foreign);
        }

        if nonce.is_some_and(|nonce| nonce != lease.nonce) {
            return Err(Refusal::Replayed);
        }
        if earlier.is_some_and(|earlier| earlier.position > lease.position) {
            return Err(Refusal::Older(lease.position.revision));
        }
        Ok(())
    }

    fn verify_lease(&self, signed: &Signed) -> Result<Lease, Refusal> {
        let lease: Lease =
            strict::from_slice("lease", &signed.message).map_err(|fault| match fault.kind {
                FaultKind::Newer => Refusal::Newer(fault.cause.to_string()),
                _other => Refusal::Damaged(fault.cause.to_string()),
            })?;

        // The certificate is verified as of the lease's time, so that a copy can outlast it.
        signed.verify(&self.ca, &lease.cluster, self.peer_name.as_deref(), lease.time)?;
        Ok(lease)
    }
}

/// Finds the parts that the signed terms name by hash, among the received and the held ones.
fn find_parts(
    terms: &Terms,
    received: Vec<Bytes>,
    held: Option<&Verified>,
) -> Result<[Packed; 2], Refusal> {
    let mut candidates: Vec<Packed> = received.into_iter().map(Packed::from).collect();
    if let Some(held) = held {
        candidates.extend_from_slice(&held.parts);
    }

    let found = terms.parts.map(|hash| candidates.iter().find(|part| part.hash == hash).cloned());
    let [Some(common), Some(local)] = found else {
        let cause = "a part is missing, or differs from the signed one";
        return Err(Refusal::Damaged(cause.to_owned()));
    };
    Ok([common, local])
}

fn build_view(lease: &Lease, [common, local]: &[Packed; 2]) -> Result<PolicyView, Refusal> {
    // The parts match their signed hashes, so one that cannot be decoded is from a newer build.
    let common = common.unpack().map_err(|error| Refusal::Newer(error.to_string()))?;
    let local = local.unpack().map_err(|error| Refusal::Newer(error.to_string()))?;

    Ok(PolicyView::new(assemble([&common, &local], lease.position.revision, lease.clock)))
}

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

use crate::lease::{FORMAT, Hash, Lease, Packed, Terms, Update};

/// Whose signatures a follower accepts, and who it is.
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
    /// Returns the copy that follows `held`, or `None` if the follower is revoked. `nonce` is that of
    /// the poll, unless the update was stored.
    pub fn verify(
        &self,
        update: Update,
        nonce: Option<u64>,
        held: Option<&Verified>,
    ) -> Result<Option<Verified>, Refusal> {
        let lease = self.verify_lease(&update.lease)?;

        // The stored copy and the held one may be from before a change of the key.
        let is_for_other_key = nonce.is_some() && lease.key != self.key;
        let earlier =
            held.filter(|it| it.lease.key == lease.key || it.lease.cluster == lease.cluster);
        if is_for_other_key || earlier.is_some_and(|it| it.lease.cluster != lease.cluster) {
            return Err(Refusal::Foreign);
        }
        if nonce.is_some_and(|nonce| nonce != lease.nonce) {
            return Err(Refusal::Replayed);
        }
        if earlier.is_some_and(|it| it.lease.position > lease.position) {
            return Err(Refusal::Older(lease.position.revision));
        }
        let Some(terms) = lease.terms else { return Ok(None) };
        if lease.format != FORMAT {
            return Err(Refusal::Newer(lease.format.to_string()));
        }
        let received = update.parts.into_iter().map(Packed::from);
        let all = Vec::from_iter(received.chain(held.into_iter().flat_map(|it| it.parts.clone())));
        let [Some(common), Some(local)] =
            terms.parts.map(|hash| all.iter().find(|it| it.hash == hash).cloned())
        else {
            return Err(Refusal::Damaged(
                "a part is missing, or differs from the signed one".to_owned(),
            ));
        };
        let revision = lease.position.revision;
        let view = match held.filter(|it| it.terms.parts == terms.parts) {
            Some(same) => PolicyView::with_index(
                same.view.index.clone(),
                State { revision, ..same.view.state.clone() },
            ),
            None => {
                let [common, local] = [&common, &local]
                    .map(|it| it.unpack().map_err(|error| Refusal::Newer(error.to_string())));
                PolicyView::new(assemble([&common?, &local?], revision, lease.clock))
            }
        };
        Ok(Some(Verified {
            signed: update.lease,
            lease,
            terms,
            parts: [common, local],
            view: Arc::new(view),
        }))
    }

    fn verify_lease(&self, signed: &Signed) -> Result<Lease, Refusal> {
        let lease: Lease =
            strict::from_slice("lease", &signed.message).map_err(|fault| match fault.kind {
                FaultKind::Newer => Refusal::Newer(fault.cause.to_string()),
                _other => Refusal::Damaged(fault.cause.to_string()),
            })?;
        // At the lease's time, so that a copy outlasts a short-lived certificate.
        signed.verify(&self.ca, &lease.cluster, self.peer_name.as_deref(), lease.time)?;
        Ok(lease)
    }
}

//! Remembers the receipt of the user's last change, so that their next command reads a state that
//! includes it, whichever node answers.
//!
//! The file is only an aid: if it cannot be written or read, reads are local.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bailiwick_client::home::{Lookup, state_file};
use bailiwick_policy::ids::ObjectId;
use bailiwick_rpc::api::{ApiError, At, Receipt};
use bailiwick_rpc::call::GetRequest;
use sha2::{Digest, Sha256};
use tokio::time::timeout;

use crate::api::Api;

/// How long a receipt is used. A node that lags by more than its staleness bound, which is far
/// shorter by default, refuses reads by itself.
const RECEIPT_AGE_MAX: Duration = Duration::from_secs(60);

/// The file with the receipt of the last change to one cluster.
#[derive(Clone, Debug)]
pub(crate) struct LastChange {
    path: PathBuf,
}

/// No node has confirmed in time that it has the last change.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Unconfirmed;

impl LastChange {
    /// The CA identifies the cluster, because commands may name different nodes and credentials.
    pub fn of_cluster(ca: &Path, lookup: Lookup<'_>) -> Option<Self> {
        let name = hex::encode(Sha256::digest(std::fs::read(ca).ok()?));
        Some(Self { path: state_file(lookup, "receipts")?.join(name) })
    }

    /// Records a committed change, unless a concurrent command has recorded a later one.
    pub fn record(&self, receipt: &Receipt) {
        if self.recent().is_some_and(|known| is_later(&known, receipt)) {
            return;
        }
        // The change is committed, so a read-only home directory must not fail the command.
        let _saved = self.save(receipt);
    }

    /// Waits until a node has the last change, and returns the consistency level that includes it.
    ///
    /// A receipt that cannot be confirmed is forgotten, so that an outage delays only one command.
    pub async fn catch_up(&self, api: &dyn Api, wait: Duration) -> Result<At, Unconfirmed> {
        let Some(receipt) = self.recent() else { return Ok(At::Local) };
        let at = At::AtLeast(receipt);

        // A lookup does not queue behind reports. The node reaches the revision before it looks for
        // the object, so `not_found` confirms the receipt too.
        let lookup = api.call(GetRequest::new(ObjectId::Cluster, at.clone()));
        match timeout(wait, lookup).await {
            Ok(Ok(_)) => Ok(at),
            Ok(Err(error)) if error.code() == ApiError::NOT_FOUND => Ok(at),
            // The receipt is from another cluster with the same CA, or from before a restore.
            Ok(Err(error)) if error.code() == ApiError::BAD_REQUEST => {
                self.forget();
                Ok(At::Local)
            }
            // The command reports a problem with the credential itself.
            Ok(Err(error)) if !error.is_temporary() => Ok(At::Local),
            Ok(Err(_)) | Err(_) => {
                self.forget();
                Err(Unconfirmed)
            }
        }
    }

    fn recent(&self) -> Option<Receipt> {
        let age = self.path.metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default();
        if age > RECEIPT_AGE_MAX {
            return None;
        }
        std::fs::read_to_string(&self.path).ok().map(Receipt)
    }

    /// Replaces the file atomically, because other commands may be reading it.
    fn save(&self, receipt: &Receipt) -> io::Result<()> {
        if let Some(directory) = self.path.parent() {
            std::fs::create_dir_all(directory)?;
        }
        let temporary = self.path.with_extension(std::process::id().to_string());
        std::fs::write(&temporary, &receipt.0)?;
        std::fs::rename(&temporary, &self.path)
    }

    fn forget(&self) {
        // A file that cannot be removed expires.
        let _removed = std::fs::remove_file(&self.path);
    }
}

/// Whether `one` is of a later revision than `other`, in the same incarnation of a cluster.
fn is_later(one: &Receipt, other: &Receipt) -> bool {
    let (Some(one), Some(other)) = (one.parts(), other.parts()) else { return false };
    let (cluster, incarnation, revision) = one;
    let (other_cluster, other_incarnation, other_revision) = other;
    cluster == other_cluster && incarnation == other_incarnation && revision > other_revision
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::ids::Revision;
    use bailiwick_policy::object::Delta;

    use super::*;
    use crate::api::CallError;
    use crate::testing::Fake;

    const WAIT: Duration = Duration::from_secs(30);

    fn last_change(fake: &Fake) -> LastChange {
        LastChange { path: fake.jobs.path().join("receipts/cluster") }
    }

    fn receipt(revision: u64) -> Receipt {
        Receipt::new("test", 1, Revision(revision))
    }

    #[test]
    fn a_lagging_node_is_read_at_the_last_change() {
        let fake = Fake::acme();
        let store = ObjectId::Store("acme".parse().unwrap(), "east-1".parse().unwrap());
        let mut lagging = fake.state.borrow().clone();
        let before = lagging.get(&store);
        lagging.apply(&Delta { before, after: None });
        *fake.behind.borrow_mut() = Some(lagging);

        let last = last_change(&fake);
        let sees_store = async || {
            let at = last.catch_up(&fake, WAIT).await.unwrap();
            fake.call(GetRequest::new(store.clone(), at)).await.is_ok()
        };
        assert!(!runtime().block_on(sees_store()));

        let revision = fake.state.borrow().revision;
        last.record(&receipt(revision.0));
        assert!(runtime().block_on(sees_store()));
    }

    #[test]
    fn an_outage_is_reported_once_and_a_foreign_receipt_not_at_all() {
        for (code, first) in
            [(ApiError::UNAVAILABLE, Err(Unconfirmed)), (ApiError::BAD_REQUEST, Ok(At::Local))]
        {
            let fake = Fake::acme();
            let last = last_change(&fake);
            last.record(&receipt(1));
            *fake.down.borrow_mut() = Some(CallError::new(code, "no"));

            assert_eq!(runtime().block_on(last.catch_up(&fake, WAIT)), first);
            assert_eq!(last.recent(), None);
        }
    }

    #[test]
    fn an_earlier_change_does_not_replace_a_later_one() {
        let fake = Fake::acme();
        let last = last_change(&fake);
        last.record(&receipt(7));
        last.record(&receipt(6));
        assert_eq!(last.recent(), Some(receipt(7)));

        let restored = Receipt::new("test", 2, Revision(3));
        last.record(&restored);
        assert_eq!(last.recent(), Some(restored));
    }

    fn runtime() -> tokio::runtime::Runtime {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
    }
}

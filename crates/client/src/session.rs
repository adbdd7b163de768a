//! Read-your-writes consistency: a session tracks its newest receipt, for later reads to require.

use std::sync::{Arc, Mutex, PoisonError};

use bailiwick_model::ids::Revision;
use bailiwick_rpc::api::{At, Receipt};

use crate::client::{Change, Client};
use crate::error::ClientError;
use crate::write::WriteOutcome;

/// A client that tracks the newest revision that it has seen. Clones share that revision.
#[derive(Clone, Debug)]
pub struct Session {
    client: Client,
    last: Arc<Mutex<Option<Receipt>>>,
}

impl Session {
    /// Creates a session without a receipt.
    pub fn new(client: Client) -> Self {
        Self { client, last: Arc::default() }
    }

    /// Returns the underlying client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Submits a change, and records its receipt.
    pub async fn submit(&self, change: Change) -> Result<WriteOutcome, ClientError> {
        let outcome = self.client.submit(change).await?;
        if let WriteOutcome::Committed(committed) = &outcome {
            self.remember(&committed.receipt);
        }
        Ok(outcome)
    }

    /// Returns the consistency level that includes everything that the session has seen.
    pub fn at(&self) -> At {
        self.last().map_or(At::Local, At::AtLeast)
    }

    /// Returns the newest receipt.
    pub fn last(&self) -> Option<Receipt> {
        self.lock().clone()
    }

    /// Records a receipt from another source, such as an outcome query or another program.
    pub fn remember(&self, receipt: &Receipt) {
        let mut last = self.lock();
        let newer = match (last.as_ref().and_then(Receipt::parts), receipt.parts()) {
            (Some((cluster, incarnation, revision)), Some((c, i, r))) => {
                c != cluster || (i, r) > (incarnation, revision)
            }
            (None, _) => true,
            // A receipt that can't be parsed can't be compared: the later one counts.
            (Some(_), None) => true,
        };
        if newer {
            *last = Some(receipt.clone());
        }
    }

    /// Records the revision of a reply, so that later replies are not older. It is ignored until
    /// the session has a receipt, which identifies the cluster.
    pub fn saw(&self, revision: Revision) {
        let mut last = self.lock();
        let raised =
            last.as_ref().and_then(Receipt::parts).filter(|(_, _, known)| *known < revision);
        if let Some((cluster, incarnation, _)) = raised {
            *last = Some(Receipt::new(cluster, incarnation, revision));
        }
    }

    /// Discards the receipt. Call this after a restore, which makes earlier receipts invalid.
    pub fn forget(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Receipt>> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

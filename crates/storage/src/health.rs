//! Latches the first storage fault. Raft's core can stop while the process keeps running and its
//! metrics still show it as the leader, so the process waits on this latch and exits.

use std::sync::Arc;

use tokio::sync::watch;

use crate::fault::Fault;

/// Whether this node's storage is still usable. Clones are cheap, and share one latch.
#[derive(Clone, Debug)]
pub struct Health(Arc<watch::Sender<Option<Fault>>>);

impl Default for Health {
    fn default() -> Self {
        Self(Arc::new(watch::Sender::new(None)))
    }
}

impl Health {
    /// The first fault, if there has been one.
    pub fn fault(&self) -> Option<Fault> {
        self.0.borrow().clone()
    }

    /// Fails with the first fault. Writers call this before each write, so that nothing is retried
    /// after a failure.
    pub fn check(&self) -> Result<(), Fault> {
        match &*self.0.borrow() {
            Some(fault) => Err(fault.clone()),
            None => Ok(()),
        }
    }

    /// Waits for the first fault.
    pub async fn failed(&self) -> Fault {
        let mut receiver = self.0.subscribe();
        loop {
            if let Some(fault) = self.fault() {
                return fault;
            }
            if receiver.changed().await.is_err() {
                // Unreachable, because `self` owns the sender.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Marks the storage as failed. Only the first fault is kept, because later ones follow from
    /// it.
    pub(crate) fn fail(&self, fault: &Fault) {
        let is_first = self.0.send_if_modified(|latched| match latched {
            Some(_) => false,
            None => {
                *latched = Some(fault.clone());
                true
            }
        });
        if is_first {
            tracing::error!(error = %fault, "storage failed");
        }
    }
}

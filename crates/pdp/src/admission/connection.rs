//! The quota of a connection on which each request carries its own credential, as in HTTP.

use std::sync::Arc;

use bailiwick_policy::ids::CredentialId;
use bailiwick_rpc::accept::PendingConnection;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{Admission, Limit, Overloaded, Permit, QUEUE_WAIT_MAX, Tenant, Turns};

/// Tracks which credential a connection is charged to: that of its latest admitted request. A
/// proxy can send the requests of many credentials over one connection.
pub struct ConnectionSlot {
    /// The listener's limit on authenticated connections.
    listener: Arc<Semaphore>,
    state: Mutex<SlotState>,
    turns: Turns,
}

enum SlotState {
    /// No request has been admitted, so the listener may evict the connection.
    Pending(Option<PendingConnection>),
    Admitted {
        credential: CredentialId,
        quota: Permit,
        _listener: OwnedSemaphorePermit,
    },
}

impl ConnectionSlot {
    /// Creates the slot of a new connection. `pending` is released once a request is admitted.
    pub fn new(listener: Arc<Semaphore>, pending: Option<PendingConnection>) -> Self {
        Self { listener, state: Mutex::new(SlotState::Pending(pending)), turns: Turns::default() }
    }

    /// The turns of the organisation that the connection is charged to.
    pub fn turns(&self) -> &Turns {
        &self.turns
    }

    /// The credential that the connection is charged to.
    pub fn credential(&self) -> Option<CredentialId> {
        match &*self.state.lock() {
            SlotState::Pending(_) => None,
            SlotState::Admitted { credential, .. } => Some(credential.clone()),
        }
    }
}

impl Admission {
    /// Charges a connection to the tenant of its current request, unless it already is.
    pub fn admit_connection(
        &self,
        tenant: Tenant<'_>,
        slot: &ConnectionSlot,
    ) -> Result<(), Overloaded> {
        let mut state = slot.state.lock();
        match &mut *state {
            SlotState::Admitted { credential, .. } if credential == tenant.credential => {}
            SlotState::Admitted { credential, quota, .. } => {
                *quota = self.charge_connection(tenant, &self.platform_http_connections)?;
                *credential = tenant.credential.clone();
                self.scheduler.assign(&slot.turns, tenant.org);
            }
            SlotState::Pending(pending) => {
                let full = || self.reject(tenant, Limit::Connections, QUEUE_WAIT_MAX);
                let quota = self.charge_connection(tenant, &self.platform_http_connections)?;
                let listener = slot.listener.clone().try_acquire_owned().map_err(|_| full())?;
                if pending.as_ref().is_some_and(|pending| !pending.promote()) {
                    return Err(full());
                }
                let credential = tenant.credential.clone();
                *state = SlotState::Admitted { credential, quota, _listener: listener };
                self.scheduler.assign(&slot.turns, tenant.org);
            }
        }

        slot.turns.record_request();
        Ok(())
    }
}

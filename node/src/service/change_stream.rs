//! Follows the changes of an organisation for as long as the caller stays connected.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bailiwick_admin::results::audit::WatchEvent;
use bailiwick_pdp::Error;
use bailiwick_pdp::admission::{Limit, Overloaded, QUEUE_WAIT_MAX};
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision};
use bailiwick_rpc::api::{ApiError, Receipt, WatchRequest};
use bailiwick_rpc::identity::CallerIdentity;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::access::Access;
use super::{Service, Session};

/// Maximum number of event streams per credential and node.
// limits.md: requests
pub const EVENT_STREAMS_MAX: usize = 16;
/// The events that a stream reads at once, and so the most that it holds for a slow reader.
const EVENTS_PER_READ: usize = 100;

/// The changes of an organisation that a caller may see, in order.
pub struct ChangeStream {
    service: Service,
    caller: CallerIdentity,
    request: WatchRequest,
    /// Many streams can share one HTTP/2 connection, so each counts as a connection itself.
    _quota: (Session, OwnedSemaphorePermit),
}

impl Service {
    /// Opens a stream after a position, or at the current revision. Also returns the first changes.
    pub async fn open_change_stream(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        after: Option<(Revision, Option<Receipt>)>,
    ) -> Result<(ChangeStream, Vec<WatchEvent>), Error> {
        let cx = self.admit(caller, Access::Browse, 0).await?;
        let org = Some(cx.caller().resolve_org(Some(org))?);
        let slot = self.0.stream_slots.acquire(&cx.viewer().credential)?;
        let (from, receipt) = after.unzip();
        let receipt = receipt.flatten();
        let mut stream = ChangeStream {
            service: self.clone(),
            caller: caller.clone(),
            request: WatchRequest { org, from, receipt, max: EVENTS_PER_READ, wait_ms: 0 },
            _quota: (self.open_session(caller)?, slot),
        };
        let events = stream.next(Duration::ZERO).await?;
        Ok((stream, events))
    }
}

impl ChangeStream {
    /// The next changes, or none if there are none within `wait`. Fails with `compacted` if some
    /// changes are no longer known, and once the credential is invalid or the node shuts down.
    pub async fn next(&mut self, wait: Duration) -> Result<Vec<WatchEvent>, Error> {
        self.request.wait_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
        let reply = self.service.watch(&self.caller, self.request.clone()).await?;
        if reply.compacted.is_some() {
            return Err(Error::Other(ApiError::new(
                ApiError::COMPACTED,
                "the changes after this position are not in the cluster's retained history: open \
                 a stream without a position, then read the objects again",
            )));
        }
        (self.request.from, self.request.receipt) = (Some(reply.next), reply.receipt);
        let receipt = self.position();
        Ok(reply.events.into_iter().map(|event| WatchEvent::new(event, receipt)).collect())
    }

    /// The position after the changes returned so far, and after those that the caller cannot see.
    pub fn position(&self) -> Option<&Receipt> {
        self.request.receipt.as_ref()
    }
}

/// Limits the open streams of each credential.
#[derive(Default)]
pub(super) struct StreamSlots(Mutex<HashMap<CredentialId, Weak<Semaphore>>>);

impl StreamSlots {
    fn acquire(&self, credential: &CredentialId) -> Result<OwnedSemaphorePermit, Overloaded> {
        let mut slots = self.0.lock();
        slots.retain(|_, open| open.strong_count() > 0);
        let open = slots.get(credential).and_then(Weak::upgrade);
        let open = open.unwrap_or_else(|| Arc::new(Semaphore::new(EVENT_STREAMS_MAX)));
        slots.insert(credential.clone(), Arc::downgrade(&open));
        open.try_acquire_owned()
            .map_err(|_| Overloaded { limit: Limit::Connections, retry_after: QUEUE_WAIT_MAX })
    }
}

//! The place of one connection: opened when first wanted, shared by all who want it, and opened
//! again once it has broken.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;

use crate::connect::ConnectError;

/// An open connection, as its users share it.
pub trait Link: Clone {
    /// Whether it may still be used.
    fn is_alive(&self) -> bool;

    /// Marks it as no longer to be used: it hangs, though it may not know it.
    fn discard(&self);
}

/// What dialling comes to; shared, since several may wait for one connection.
pub type Dialled<L> = Result<L, Arc<ConnectError>>;

/// The place of one connection.
pub struct Slot<L: Link> {
    dial: Mutex<Option<Shared<BoxFuture<'static, Dialled<L>>>>>,
}

impl<L: Link> Default for Slot<L> {
    fn default() -> Self {
        Self { dial: Mutex::new(None) }
    }
}

impl<L: Link> Slot<L> {
    /// The connection that stands, or that is being made; else a new one by `dial`, which several
    /// may await.
    pub async fn get(&self, dial: impl FnOnce() -> BoxFuture<'static, Dialled<L>>) -> Dialled<L> {
        let shared = {
            let mut slot = self.dial.lock();
            let usable = slot.as_ref().filter(|shared| is_usable(shared.peek()));
            match usable {
                Some(shared) => shared.clone(),
                None => slot.insert(dial().shared()).clone(),
            }
        };
        shared.await
    }

    /// Gives up a connection that is taking too long to come about; the next call dials again.
    pub fn give_up(&self) {
        let mut slot = self.dial.lock();
        if slot.as_ref().is_some_and(|shared| shared.peek().is_none()) {
            *slot = None;
        }
    }

    /// Forgets the connection: what is in progress on it ends its calls, new calls connect again.
    pub fn forget(&self) {
        let mut slot = self.dial.lock();
        if let Some(Ok(link)) = slot.as_ref().and_then(Shared::peek) {
            link.discard();
        }
        *slot = None;
    }
}

/// Whether a connection attempt is still in progress, or has opened a connection that is alive.
fn is_usable<L: Link>(result: Option<&Dialled<L>>) -> bool {
    match result {
        None => true,
        Some(Ok(link)) => link.is_alive(),
        Some(Err(_)) => false,
    }
}

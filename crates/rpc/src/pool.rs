//! A shared connection that is opened on first use, and reopened after it fails.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;

use crate::connect::ConnectError;

/// A handle to an open connection.
pub trait Link: Clone {
    /// Whether the connection is still usable.
    fn is_alive(&self) -> bool;

    /// Marks the connection as unusable, for example because it hangs without an error.
    fn discard(&self);
}

/// The result of a connection attempt, which several callers may await.
pub type Dialled<L> = Result<L, Arc<ConnectError>>;

/// Holds at most one connection, or one attempt to open it.
pub struct Slot<L: Link> {
    dial: Mutex<Option<Shared<BoxFuture<'static, Dialled<L>>>>>,
}

impl<L: Link> Default for Slot<L> {
    fn default() -> Self {
        Self { dial: Mutex::new(None) }
    }
}

impl<L: Link> Slot<L> {
    /// Returns the open connection, or joins the attempt in progress. Otherwise starts one with
    /// `dial`.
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

    /// Abandons the attempt in progress, if any, so that the next call starts a new one.
    pub fn give_up(&self) {
        let mut slot = self.dial.lock();
        if slot.as_ref().is_some_and(|shared| shared.peek().is_none()) {
            *slot = None;
        }
    }

    /// Discards the connection, so that the next call opens a new one.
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

//! Tracks how much of the applied state has reached the disk. The persister reports its progress
//! here, and other tasks request a flush or wait for one.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use parking_lot::Mutex;
use tokio::sync::watch;

type Hook = Box<dyn Fn() + Send + Sync>;

/// The log indexes up to which the state is written and durable. `None` is before the first entry.
pub(crate) struct FlushTracker {
    /// The last applied entry that is written to the state's database, but may not be durable.
    persisted: watch::Sender<Option<u64>>,
    /// The last applied entry whose effects would survive a power loss.
    flushed: watch::Sender<Option<u64>>,
    /// The indexes up to which a flush was requested. A later one must not delay an earlier one.
    flush_requests: Mutex<BTreeSet<u64>>,
    flushed_hook: OnceLock<Hook>,
    flush_request_hook: OnceLock<Hook>,
}

impl FlushTracker {
    pub(crate) fn new(applied: Option<u64>) -> Self {
        Self {
            persisted: watch::Sender::new(applied),
            flushed: watch::Sender::new(applied),
            flush_requests: Mutex::default(),
            flushed_hook: OnceLock::new(),
            flush_request_hook: OnceLock::new(),
        }
    }

    pub(crate) fn persisted(&self) -> Option<u64> {
        *self.persisted.borrow()
    }

    pub(crate) fn flushed(&self) -> Option<u64> {
        *self.flushed.borrow()
    }

    pub(crate) fn set_persisted(&self, applied: Option<u64>) {
        self.persisted.send_replace(applied);
    }

    pub(crate) fn set_flushed(&self, applied: Option<u64>) {
        self.flushed.send_replace(applied);
        if let Some(hook) = self.flushed_hook.get() {
            hook();
        }
    }

    /// Registers the hook that runs after every flush. It wakes the log writer, which can then
    /// purge the entries that it had to keep. Only the first registration takes effect.
    pub(crate) fn on_flushed(&self, hook: impl Fn() + Send + Sync + 'static) {
        drop(self.flushed_hook.set(Box::new(hook)));
    }

    /// Requests a flush as soon as the state is persisted up to `index`.
    pub(crate) fn request_flush(&self, index: u64) {
        self.flush_requests.lock().insert(index);
        if let Some(hook) = self.flush_request_hook.get() {
            hook();
        }
    }

    /// Drops the requests that a flush has satisfied, and returns whether the state is persisted up
    /// to the earliest remaining one.
    pub(crate) fn flush_due(&self) -> bool {
        let mut requests = self.flush_requests.lock();
        requests.retain(|index| Some(*index) > self.flushed());
        requests.first().is_some_and(|index| Some(*index) <= self.persisted())
    }

    /// Registers the hook that runs after every flush request. It wakes the persister. Only the
    /// first registration takes effect.
    pub(crate) fn on_flush_request(&self, hook: impl Fn() + Send + Sync + 'static) {
        drop(self.flush_request_hook.set(Box::new(hook)));
    }

    /// Waits until the state is durable up to `index`. It does not request a flush.
    pub(crate) async fn flushed_to(&self, index: u64) {
        let mut flushed = self.flushed.subscribe();
        // The sender lives as long as `self`.
        drop(flushed.wait_for(|reached| *reached >= Some(index)).await);
    }

    /// Waits until the state is written to its database up to `index`.
    pub(crate) async fn persisted_to(&self, index: u64) {
        let mut persisted = self.persisted.subscribe();
        drop(persisted.wait_for(|reached| *reached >= Some(index)).await);
    }
}

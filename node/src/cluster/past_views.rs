//! Serves revisions whose published views are no longer in memory. They are rebuilt from the audit
//! log, a few at a time, and the most recently used are cached so that repeated queries are cheap.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadError;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::state::State;
use bailiwick_storage::{AuditReader, Fault, Views};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// The most concurrent rebuilds. Each scans the disk, and queueing is cheaper than thrashing.
const REBUILDS_MAX: usize = 2;
/// The most cached revisions. Each has its own index, which shares no memory with the current one.
const CACHE_CAPACITY: usize = 4;
/// How long a revision stays cached. It may never be requested again, and can use a lot of memory.
const CACHE_TTL: Duration = Duration::from_secs(60);

/// A revision in an epoch of the published views. An erasure starts a new epoch.
type Key = (u64, Revision);

/// Rebuilt revisions, the most recently used first.
type Cache<T> = Arc<Mutex<VecDeque<(Key, T)>>>;

/// Serves past revisions. Clones share the caches.
#[derive(Clone)]
pub struct PastViews {
    published: Views,
    audit: AuditReader,
    pool: BackgroundPool,
    rebuilds: Arc<Semaphore>,
    states: Cache<State>,
    views: Cache<Arc<PolicyView>>,
}

impl PastViews {
    pub fn new(published: Views, audit: AuditReader, pool: BackgroundPool) -> Self {
        let rebuilds = Arc::new(Semaphore::new(REBUILDS_MAX));
        Self { published, audit, pool, rebuilds, states: Cache::default(), views: Cache::default() }
    }

    /// The view at a revision: the published one, or one rebuilt with its own index.
    pub async fn view_at(&self, revision: Revision) -> Result<Arc<PolicyView>, ReadError> {
        let key = (self.published.epoch(), revision);
        let published = self.published.at(revision).map(|view| view.policy.clone());
        if let Some(view) = published.or_else(|| lookup(&self.views, key)) {
            return Ok(view);
        }

        self.rebuild(move |past| {
            // Another request may have rebuilt it while this one waited.
            if let Some(view) = lookup(&past.views, key) {
                return Ok(Some(view));
            }
            let Some(state) = past.rebuild_state(revision)? else { return Ok(None) };
            let view = Arc::new(PolicyView { revision, ..PolicyView::new(state) });
            insert(&past.views, key, view.clone());
            Ok(Some(view))
        })
        .await
    }

    /// The state at a revision, without the cost of building an index.
    pub async fn state_at(&self, revision: Revision) -> Result<State, ReadError> {
        let key = (self.published.epoch(), revision);
        let published = self.published.at(revision).map(|view| view.state.clone());
        match published.or_else(|| lookup(&self.states, key)) {
            Some(state) => Ok(state),
            None => self.rebuild(move |past| past.rebuild_state(revision)).await,
        }
    }

    fn rebuild_state(&self, revision: Revision) -> Result<Option<State>, Fault> {
        let key = (self.published.epoch(), revision);
        if let Some(state) = lookup(&self.states, key) {
            return Ok(Some(state));
        }
        let state = self.audit.state_at(revision)?;
        Ok(state.inspect(|state| insert(&self.states, key, state.clone())))
    }

    /// Runs a rebuild on the pool. `None` means that the audit log no longer reaches that far back.
    async fn rebuild<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<Option<T>, Fault> + Send + 'static,
    ) -> Result<T, ReadError> {
        let past = self.clone();
        match self.pool.run_limited(&self.rebuilds, move || work(&past)).await? {
            Ok(Some(rebuilt)) => Ok(rebuilt),
            Ok(None) => Err(ReadError::Indeterminate(Reason::Compacted)),
            Err(fault) => Err(Error::Unavailable(fault.to_string()).into()),
        }
    }
}

/// Returns a cached value, and marks it as the most recently used.
fn lookup<T: Clone>(cache: &Cache<T>, key: Key) -> Option<T> {
    let mut cache = cache.lock();
    let position = cache.iter().position(|(at, _)| *at == key)?;
    let found = cache.remove(position)?;
    let value = found.1.clone();
    cache.push_front(found);
    Some(value)
}

/// Caches a value for at most [`CACHE_TTL`], evicting the least recently used if necessary.
fn insert<T: Send + 'static>(cache: &Cache<T>, key: Key, value: T) {
    let weak = Arc::downgrade(cache);
    let mut cache = cache.lock();
    cache.retain(|(at, _)| *at != key);
    cache.push_front((key, value));
    cache.truncate(CACHE_CAPACITY);

    tokio::spawn(async move {
        tokio::time::sleep(CACHE_TTL).await;
        let Some(cache) = weak.upgrade() else { return };
        let mut cache = cache.lock();
        let old =
            cache.iter().position(|(at, _)| *at == key).and_then(|position| cache.remove(position));
        // Freeing a large state is slow, and would block the other tasks on this thread.
        tokio::task::spawn_blocking(move || drop(old));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_cache_evicts_the_least_recently_used_and_expires_entries() {
        let cache = Cache::default();
        for n in 1..=4 {
            insert(&cache, (0, Revision(n)), n);
        }
        assert_eq!(lookup(&cache, (0, Revision(1))), Some(1), "a hit makes it the most recent");
        insert(&cache, (0, Revision(5)), 5);
        assert_eq!(lookup(&cache, (0, Revision(2))), None);
        assert_eq!(lookup(&cache, (0, Revision(1))), Some(1));
        assert_eq!(cache.lock().len(), CACHE_CAPACITY);
        tokio::time::sleep(CACHE_TTL + Duration::from_secs(1)).await;
        assert_eq!(cache.lock().len(), 0);
    }
}

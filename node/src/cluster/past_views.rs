//! Older revisions that are no longer held as they were published: rebuilt from the audit, few at once, and the last
//! few kept, so that the same question again is cheap.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadError;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decision::Reason;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::state::State;
use bailiwick_storage::{AuditReader, Fault, Views};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// Rebuilds that run at once: each walks the disk, and what waits is cheaper than what thrashes.
const REBUILDS_MAX: usize = 2;
/// Rebuilt revisions that are kept: each has an index of its own, which shares nothing with the present one.
const KEPT_MAX: usize = 4;
/// For how long they are kept: nobody may ask for them again, and large ones take much memory.
const KEPT_FOR: Duration = Duration::from_secs(60);

/// What was rebuilt last, the latest first.
type Kept<T> = Arc<Mutex<VecDeque<(Revision, T)>>>;

/// Serves past revisions. Clones share the caches.
#[derive(Clone)]
pub struct PastViews {
    published: Views,
    audit: AuditReader,
    pool: BackgroundPool,
    rebuilds: Arc<Semaphore>,
    states: Kept<State>,
    views: Kept<Arc<PolicyView>>,
}

fn recall<T: Clone>(kept: &Kept<T>, revision: Revision) -> Option<T> {
    let mut kept = kept.lock();
    let place = kept.iter().position(|(at, _)| *at == revision)?;
    let found = kept.remove(place)?;
    let value = found.1.clone();
    kept.push_front(found);
    Some(value)
}

fn keep<T: Send + 'static>(kept: &Kept<T>, revision: Revision, value: T) {
    let later = Arc::downgrade(kept);
    let mut kept = kept.lock();
    kept.retain(|(at, _)| *at != revision);
    kept.push_front((revision, value));
    kept.truncate(KEPT_MAX);
    tokio::spawn(async move {
        tokio::time::sleep(KEPT_FOR).await;
        let Some(kept) = later.upgrade() else { return };
        let mut kept = kept.lock();
        let old =
            kept.iter().position(|(at, _)| *at == revision).and_then(|place| kept.remove(place));
        // To free a large state takes long, and others wait for this thread.
        tokio::task::spawn_blocking(move || drop(old));
    });
}

impl PastViews {
    pub fn new(published: Views, audit: AuditReader, pool: BackgroundPool) -> Self {
        let rebuilds = Arc::new(Semaphore::new(REBUILDS_MAX));
        Self { published, audit, pool, rebuilds, states: Kept::default(), views: Kept::default() }
    }

    /// The view at a revision: as it was published, or rebuilt with its own index.
    pub async fn view_at(&self, revision: Revision) -> Result<Arc<PolicyView>, ReadError> {
        let published = self.published.at(revision).map(|view| view.policy.clone());
        if let Some(view) = published.or_else(|| recall(&self.views, revision)) {
            return Ok(view);
        }
        self.rebuild(move |past| {
            // Another request may have rebuilt it while this one waited.
            if let Some(view) = recall(&past.views, revision) {
                return Ok(Some(view));
            }
            let Some(state) = past.rebuild_state(revision)? else { return Ok(None) };
            let view = Arc::new(PolicyView { revision, ..PolicyView::new(state) });
            keep(&past.views, revision, view.clone());
            Ok(Some(view))
        })
        .await
    }

    /// The state at a revision, without the cost of building an index.
    pub async fn state_at(&self, revision: Revision) -> Result<State, ReadError> {
        let published = self.published.at(revision).map(|view| view.state.clone());
        match published.or_else(|| recall(&self.states, revision)) {
            Some(state) => Ok(state),
            None => self.rebuild(move |past| past.rebuild_state(revision)).await,
        }
    }

    fn rebuild_state(&self, revision: Revision) -> Result<Option<State>, Fault> {
        if let Some(state) = recall(&self.states, revision) {
            return Ok(Some(state));
        }
        let state = self.audit.state_at(revision)?;
        Ok(state.inspect(|state| keep(&self.states, revision, state.clone())))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_last_few_are_kept_by_use_and_for_a_while() {
        let kept = Kept::default();
        for n in 1..=4 {
            keep(&kept, Revision(n), n);
        }
        assert_eq!(recall(&kept, Revision(1)), Some(1), "used: it is no longer the oldest");
        keep(&kept, Revision(5), 5);
        assert_eq!(recall(&kept, Revision(2)), None);
        assert_eq!(recall(&kept, Revision(1)), Some(1));
        assert_eq!(kept.lock().len(), KEPT_MAX);
        tokio::time::sleep(KEPT_FOR + Duration::from_secs(1)).await;
        assert_eq!(kept.lock().len(), 0);
    }
}

//! Immutable views of the state, each published atomically. One load is one revision, so a reader
//! that needs several consistent lookups loads one view and keeps it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use bailiwick_decide::PolicyView;
use bailiwick_model::erasure::Redactor;
use bailiwick_model::ids::Revision;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{broadcast, watch};

use crate::types::{LogId, StoredMembership};

/// Maximum number of past revisions that a node keeps in memory. Older ones are rebuilt from the
/// audit log.
///
/// They serve cursors, diffs and `at_exactly`.
// limits.md: node
pub const VIEWS_KEPT_MAX: usize = 1_024;
/// How long a past revision is kept in memory.
pub const VIEWS_KEPT_FOR: Duration = Duration::from_secs(600);
/// The approximate limit on the memory that the oldest kept view does not share with the current
/// one. A large import would otherwise retain gigabytes.
const UNSHARED_BYTES_MAX: u64 = 64 << 20;
/// The approximate memory for a record written to the state or the index, including its tree nodes.
const RECORD_BYTES: u64 = 1_000;

/// How many erasures wait for a subscriber before the oldest is dropped.
const ERASURES_QUEUED: usize = 1_024;

/// The state after one log entry, with the index that checks read.
#[derive(Clone, Debug)]
pub struct View {
    /// The policy, which is all that a check needs.
    pub policy: Arc<PolicyView>,
    /// The last entry applied.
    pub applied: Option<LogId>,
    /// Voters and learners as of that entry.
    pub membership: StoredMembership,
}

impl std::ops::Deref for View {
    type Target = PolicyView;

    fn deref(&self) -> &PolicyView {
        &self.policy
    }
}

impl View {
    /// The index of the last entry applied.
    pub fn applied_index(&self) -> Option<u64> {
        self.applied.map(|id| id.index)
    }
}

/// The last applied index and the revision of the published view.
pub type Progress = (Option<u64>, Revision);

/// The handle through which all views are read. Cheap to clone; all clones see the same views.
#[derive(Clone)]
pub struct Views(Arc<Inner>);

struct Inner {
    current: ArcSwap<View>,
    /// Recent views including the current one, oldest first, and at most one for each revision.
    /// The lock also serialises publishing.
    kept: Mutex<VecDeque<Kept>>,
    progress: watch::Sender<Progress>,
    epoch: AtomicU64,
    /// A log index at or after the last erasure that this process applied or resumed.
    erased_at: Mutex<Option<u64>>,
    erasures: broadcast::Sender<Arc<Redactor>>,
}

type KeptViews<'a> = MutexGuard<'a, VecDeque<Kept>>;

struct Kept {
    since: Instant,
    view: Arc<View>,
    /// Roughly how many bytes had been written when it was published.
    written_bytes: u64,
}

impl Kept {
    /// Whether the view is too old to keep, or holds too much memory that `newest` does not share.
    fn is_expired(&self, newest: &Self) -> bool {
        self.since.elapsed() > VIEWS_KEPT_FOR
            || newest.written_bytes.saturating_sub(self.written_bytes) > UNSHARED_BYTES_MAX
    }
}

impl Views {
    pub(crate) fn new(first: View) -> Self {
        let progress = (first.applied_index(), first.revision);
        let first = Arc::new(first);
        Self(Arc::new(Inner {
            kept: Mutex::new(VecDeque::from([Kept {
                since: Instant::now(),
                view: first.clone(),
                written_bytes: 0,
            }])),
            current: ArcSwap::new(first),
            progress: watch::Sender::new(progress),
            epoch: AtomicU64::new(0),
            erased_at: Mutex::default(),
            erasures: broadcast::Sender::new(ERASURES_QUEUED),
        }))
    }

    /// The current view. Takes no lock.
    pub fn load(&self) -> Arc<View> {
        self.0.current.load_full()
    }

    /// The policy of the current view. Takes no lock.
    pub fn policy(&self) -> Arc<PolicyView> {
        self.0.current.load().policy.clone()
    }

    /// The view at exactly this revision, if it is kept. A revision in the middle of a batch is
    /// never published; [`crate::AuditReader::state_at`] rebuilds those and older ones.
    pub fn at(&self, revision: Revision) -> Option<Arc<View>> {
        let kept = self.kept();
        let at = kept.partition_point(|kept| kept.view.revision < revision);
        kept.get(at).filter(|kept| kept.view.revision == revision).map(|kept| kept.view.clone())
    }

    /// The oldest kept view at or after a revision, from which that revision can be rebuilt.
    pub fn not_before(&self, revision: Revision) -> Option<Arc<View>> {
        let kept = self.kept();
        let at = kept.partition_point(|kept| kept.view.revision < revision);
        kept.get(at).map(|kept| kept.view.clone())
    }

    /// Subscribes to the progress of the published view.
    pub fn subscribe(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    /// Increases whenever earlier views become invalid: after an erasure, and when a snapshot is
    /// installed. Read it before a view, to tell later whether that view is outdated.
    pub fn epoch(&self) -> u64 {
        self.0.epoch.load(Ordering::SeqCst)
    }

    /// A log index at or after the last erasure that this process has worked on.
    pub fn erased_at(&self) -> Option<u64> {
        *self.0.erased_at.lock()
    }

    /// Receives each erasure that this node applies, to remove the user from other data.
    pub fn subscribe_erasures(&self) -> broadcast::Receiver<Arc<Redactor>> {
        self.0.erasures.subscribe()
    }

    /// Announces an erasure that the current view includes.
    pub(crate) fn announce_erasure(&self, redactor: &Redactor) {
        *self.0.erased_at.lock() = self.load().applied_index();
        // Sending fails only if nobody has subscribed.
        drop(self.0.erasures.send(Arc::new(redactor.clone())));
    }

    /// Publishes a view and discards all earlier ones, after a snapshot is installed or a user is
    /// erased.
    pub(crate) fn publish_and_invalidate(&self, view: View) {
        self.put(self.kept(), view, 0, true);
    }

    /// Publishes a view. `row_bytes` is the size of the audit rows since the previous one.
    pub(crate) fn publish(&self, view: View, row_bytes: u64) {
        self.put(self.kept(), view, row_bytes, false);
    }

    /// Publishes a view whose index was built again, if it is of the current view's entry. The
    /// views of later entries have that index anyway.
    pub(crate) fn publish_index(&self, view: View) {
        let users: usize = view.state.orgs.values().map(|org| org.users.len()).sum();
        let index_bytes = view.index.subject_bytes() as u64 + users as u64 * RECORD_BYTES;

        let kept = self.kept();
        if self.load().applied == view.applied {
            self.put(kept, view, index_bytes, false);
        }
    }

    /// `new_bytes` is the memory that the view adds, apart from the records of its changes.
    fn put(&self, mut kept: KeptViews<'_>, view: View, new_bytes: u64, invalidates: bool) {
        let progress = (view.applied_index(), view.revision);
        let view = Arc::new(view);
        Self::keep(&mut kept, &view, new_bytes, invalidates);

        // The view is stored first, so that a reader who sees the new epoch or progress finds it.
        self.0.current.store(view);
        if invalidates {
            self.0.epoch.fetch_add(1, Ordering::SeqCst);
        }
        self.0.progress.send_replace(progress);
    }

    /// Adds a view to the kept ones, and evicts those that are invalid or beyond the limits.
    fn keep(kept: &mut VecDeque<Kept>, view: &Arc<View>, new_bytes: u64, invalidates: bool) {
        let written_bytes = kept.back().map_or(0, |last| {
            let records = view.index.written().saturating_sub(last.view.index.written());
            last.written_bytes + records * RECORD_BYTES + new_bytes
        });

        // Revisions should only increase. If one does not, the later views are not of this log.
        if invalidates || kept.back().is_some_and(|last| last.view.revision > view.revision) {
            kept.clear();
        }

        let newest = Kept { since: Instant::now(), view: Arc::clone(view), written_bytes };
        while kept.len() >= VIEWS_KEPT_MAX
            || kept.front().is_some_and(|oldest| oldest.is_expired(&newest))
        {
            kept.pop_front();
        }

        // Only the latest view of each revision is kept.
        if kept.back().is_some_and(|last| last.view.revision == view.revision) {
            kept.pop_back();
        }
        kept.push_back(newest);
    }

    fn kept(&self) -> KeptViews<'_> {
        self.0.kept.lock()
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_decide::index::Index;
    use bailiwick_model::object::{Delta, Object};
    use bailiwick_model::state::State;

    use super::*;

    fn view(revision: u64, applied: u64) -> View {
        let state = State { revision: Revision(revision), ..State::default() };
        View {
            policy: Arc::new(PolicyView::new(state)),
            applied: Some(crate::sample::log_id(1, 1, applied)),
            membership: StoredMembership::default(),
        }
    }

    #[test]
    fn older_revisions_are_kept_and_bounded() {
        let views = Views::new(view(0, 0));
        for n in 1..=VIEWS_KEPT_MAX as u64 + 10 {
            views.publish(view(n, n), 0);
        }
        assert_eq!(views.load().revision, Revision(1_034));
        assert_eq!(views.at(Revision(1_034)).map(|v| v.applied_index()), Some(Some(1_034)));
        assert!(views.at(Revision(11)).is_some());
        assert!(views.at(Revision(10)).is_none());
        assert!(views.at(Revision(2_000)).is_none());
    }

    /// Without the limit, the past views of a large import hold more memory than the current one.
    #[test]
    fn of_large_changes_fewer_are_kept() {
        let mut state = State::default();
        let mut index = Index::build(&state);
        let mut put = |revision: u64, objects: Vec<Object>| {
            let changes: Vec<Delta> = objects
                .into_iter()
                .map(|object| Delta { before: None, after: Some(object) })
                .collect();
            changes.iter().for_each(|change| state.apply(change));
            index.apply(&state, &changes);
            let state = State { revision: Revision(revision), ..state.clone() };
            let policy = Arc::new(PolicyView::with_index(index.clone(), state));
            View { policy, ..view(revision, revision) }
        };
        let views = Views::new(put(0, crate::sample::objects()));
        for batch in 1..=100 {
            views.publish(
                put(
                    batch,
                    (0..1_000)
                        .map(|n| crate::sample::store(&format!("s-{batch}-{n}"), "Store", true))
                        .collect(),
                ),
                0,
            );
        }
        // A store is written to the state and to the index, and each sixteenth splits a leaf.
        let kept = || (0..1_000).filter(|revision| views.at(Revision(*revision)).is_some()).count();
        assert!((30..=33).contains(&kept()), "{}", kept());
        assert!(views.at(Revision(100)).is_some());
        // A proposal of eight megabytes is one record.
        for revision in 101..=150 {
            views.publish(put(revision, Vec::new()), 8 << 20);
        }
        assert_eq!(kept(), 9);

        views.publish_and_invalidate(view(200, 200));
        assert_eq!(
            (views.at(Revision(150)).is_some(), views.at(Revision(200)).is_some()),
            (false, true)
        );
        assert_eq!(
            views.not_before(Revision(100)).map(|view| view.revision),
            Some(Revision(200)),
            "from it, older ones are rebuilt"
        );
    }

    #[test]
    fn one_revision_is_kept_once_at_its_latest() {
        let views = Views::new(view(5, 1));
        views.publish(view(5, 2), 0);
        views.publish(view(7, 3), 0);
        assert_eq!(views.at(Revision(5)).and_then(|v| v.applied_index()), Some(2));
        assert!(views.at(Revision(6)).is_none(), "6 lay in the middle of a batch");
        assert_eq!(views.not_before(Revision(6)).map(|v| v.revision), Some(Revision(7)));
    }
}

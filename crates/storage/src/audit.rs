//! Reads the audit: rows by revision, by org, by actor, by object; judges the chain; rebuilds older
//! states.
//!
//! Rows are written behind the answer, so those that are still on their way are read from memory: a
//! reader that has seen a revision finds its row.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bailiwick_model::erasure::Redactor;
use bailiwick_model::ids::Revision;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::state::State;
use parking_lot::{Mutex, MutexGuard};

use crate::chain::{ChainVerdict, Verifier};
use crate::engine::{Engine, Order, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::keys;
use crate::keys::audit::{Chained, Head};
use crate::keys::audit_index::AuditSubject;
use crate::keys::{audit_relations, watermark};
use crate::redaction::{self, Redactions};
use crate::state::generations::CurrentEngine;
use crate::views::Views;

/// Which way, from where, and how many.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AuditPage {
    /// The first revision of the page, itself included.
    pub from: Revision,
    /// Oldest or newest first.
    pub order: Order,
    /// Rows at most.
    pub max: usize,
}

/// Rows that are applied and not on disk yet.
#[derive(Default)]
pub(crate) struct PendingRows {
    rows: Mutex<BTreeMap<Revision, Arc<Chained>>>,
    /// Erasures that are applied, but whose rows are not all rewritten yet.
    pub(crate) redactions: Redactions,
    /// Whether rows have been deleted whose space is not reclaimed yet.
    is_pruned: AtomicBool,
}

impl PendingRows {
    pub(crate) fn add(&self, rows: &[Arc<Chained>]) {
        let mut pending = self.rows();
        for chained in rows {
            pending.insert(chained.row.revision, chained.clone());
        }
    }

    pub(crate) fn written(&self, rows: &[Arc<Chained>]) {
        let mut pending = self.rows();
        for chained in rows {
            pending.remove(&chained.row.revision);
        }
    }

    pub(crate) fn set_pruned(&self) {
        self.is_pruned.store(true, Ordering::Relaxed);
    }

    pub(crate) fn clear(&self) {
        self.rows().clear();
        self.redactions.clear();
    }

    fn rows(&self) -> MutexGuard<'_, BTreeMap<Revision, Arc<Chained>>> {
        self.rows.lock()
    }

    fn matching(&self, has: impl Fn(&AuditRow) -> bool) -> BTreeMap<Revision, Arc<Chained>> {
        // Only copied under the lock: applying waits for it, and a row may have thousands of
        // changes.
        let mut rows = self.rows().clone();
        rows.retain(|_, chained| has(&chained.row));
        rows
    }
}

/// Reads the audit of this node. Cheap to clone. Its calls read the disk: they don't belong on a
/// runtime's threads.
#[derive(Clone)]
pub struct AuditReader {
    current_engine: Arc<CurrentEngine>,
    pending: Arc<PendingRows>,
    views: Views,
}

/// Told each row, as it lies on disk.
type EachRow<'a> = &'a mut dyn FnMut(Revision, &[u8]) -> Result<(), Fault>;

impl AuditReader {
    pub(crate) fn new(
        current_engine: Arc<CurrentEngine>,
        pending: Arc<PendingRows>,
        views: Views,
    ) -> Self {
        Self { current_engine, pending, views }
    }

    /// Rows from a revision on, oldest first.
    pub fn rows(&self, from: Revision, max: usize) -> Result<Vec<AuditRow>, Fault> {
        self.about(&[], AuditPage { from, order: Order::Up, max })?.collect()
    }

    /// A page of the rows about an org, by an actor, or of an object.
    pub fn page_about(
        &self,
        subject: &AuditSubject,
        page: AuditPage,
    ) -> Result<Vec<AuditRow>, Fault> {
        self.about(std::slice::from_ref(subject), page)?.collect()
    }

    /// A page of the rows about any of these subjects, or of all rows if there are none. A row may
    /// have megabytes: each is read when the iterator comes to it.
    pub fn about(
        &self,
        subjects: &[AuditSubject],
        page: AuditPage,
    ) -> Result<impl Iterator<Item = Result<AuditRow, Fault>> + use<>, Fault> {
        // The view first: all its rows are pending or on disk. Then pending, then the disk: a row
        // that is written in between is then seen twice, never not at all.
        let head = self.views.load().revision;
        let mut jobs = self.pending.redactions.jobs();
        jobs.retain(|job| job.erasure.revision <= head);
        let subjects = redaction::with_original_subjects(&jobs, subjects);
        let pending = self
            .pending
            .matching(|row| subjects.is_empty() || subjects.iter().any(|subject| subject.has(row)));
        let engine = self.current_engine.load();
        let floor = self.floor_head(&*engine)?.0;
        let (low, high) = match page.order {
            Order::Up => (page.from.max(floor), head),
            Order::Down => (floor, page.from.min(head)),
        };
        let mut revisions: Vec<Revision> =
            pending.keys().copied().filter(|at| (low..=high).contains(at)).collect();
        if subjects.is_empty() {
            // Each revision has a row.
            let all = low.0.max(1)..=high.0;
            match page.order {
                Order::Up => revisions.extend(all.take(page.max).map(Revision)),
                Order::Down => revisions.extend(all.rev().take(page.max).map(Revision)),
            }
        }
        let mut scans: Vec<_> = subjects.iter().map(|subject| (subject.clone(), low)).collect();
        let related = subjects.iter().find_map(|subject| match subject {
            AuditSubject::Relations(id) => id.org(),
            _other => None,
        });
        if let Some(org) = related {
            // Any row of the org after the mark may lack its keys.
            let unindexed = Revision(audit_relations::read_mark(&*engine)?.0.saturating_add(1));
            scans.push((AuditSubject::Org(org.clone()), low.max(unindexed)));
        }
        for (subject, low) in scans.into_iter().filter(|(_, low)| page.max > 0 && *low <= high) {
            let (mut left, end) = (page.max, Revision(high.0.saturating_add(1)));
            engine.scan(
                Space::AuditIndex,
                &subject.key(low),
                &subject.key(end),
                page.order,
                &mut |key, _nothing| {
                    revisions.push(keys::audit_index::revision(key)?);
                    left -= 1;
                    Ok(if left == 0 { Visit::Stop } else { Visit::On })
                },
            )?;
        }
        revisions.sort_unstable();
        revisions.dedup();
        if page.order == Order::Down {
            revisions.reverse();
        }
        revisions.truncate(page.max);
        Ok(revisions.into_iter().map(move |revision| {
            if let Some(chained) = pending.get(&revision) {
                return Ok(redaction::redact(&jobs, chained)
                    .map_or_else(|| chained.row.clone(), |(_, row)| row));
            }
            let key = keys::audit::key(revision);
            let value = engine.get(Space::Audit, &key)?.ok_or_else(|| {
                Fault::new(
                    FaultKind::Missing,
                    "audit",
                    format_args!("the entry for revision {revision} is missing"),
                )
            })?;
            let chained = keys::audit::decode(&key, &value)?;
            let redacted = redaction::redact(&jobs, &chained);
            Ok(redacted.map_or(chained.row, |(_, row)| row))
        }))
    }

    /// The first revision whose row is kept here. Below it, the answer is `compacted`.
    pub fn floor(&self) -> Result<Revision, Fault> {
        Ok(self.start()?.0)
    }

    /// The head of the chain after the row of a revision; none if that row isn't kept here, or is
    /// still to come.
    pub fn head_at(&self, revision: Revision) -> Result<Option<[u8; 32]>, Fault> {
        Ok(self.stored(revision)?.map(|chained| chained.head))
    }

    /// The row of a revision, without the redactions that are still unwritten.
    pub(crate) fn stored(&self, revision: Revision) -> Result<Option<Arc<Chained>>, Fault> {
        if let Some(chained) = self.pending.rows().get(&revision) {
            return Ok(Some(chained.clone()));
        }
        let key = keys::audit::key(revision);
        let value = self.current_engine.load().get(Space::Audit, &key)?;
        value.map(|value| keys::audit::decode(&key, &value).map(Arc::new)).transpose()
    }

    /// The approximate size of the rows and their index on disk, in bytes.
    pub fn size(&self) -> Result<u64, Fault> {
        let engine = self.current_engine.load();
        Ok(engine.size(Space::Audit)? + engine.size(Space::AuditIndex)?)
    }

    /// Frees the disk space of the rows that were deleted since the last call.
    pub fn reclaim(&self) -> Result<(), Fault> {
        if !self.pending.is_pruned.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        self.current_engine.load().reclaim(Space::Audit, &keys::audit::key(self.floor()?))
    }

    /// The erasure that last changed the row of a revision, if that row is redacted.
    pub fn redacted_by(&self, revision: Revision) -> Result<Option<Revision>, Fault> {
        let jobs = self.pending.redactions.jobs();
        let Some(chained) = self.stored(revision)? else { return Ok(None) };
        let unwritten = redaction::redact(&jobs, &chained).map(|(erasure, _)| erasure);
        Ok(unwritten.or(chained.redaction.map(|it| it.erasure)).map(|erasure| erasure.revision))
    }

    /// The rows that hold the earlier names, addresses and IDs of a redactor's user. Those that
    /// `state` has pruned are left out, although a slow node may still have them.
    pub fn sources_of(
        &self,
        redactor: &Redactor,
        state: &State,
    ) -> Result<impl Iterator<Item = Result<AuditRow, Fault>> + use<>, Fault> {
        let page = AuditPage { from: state.oldest_retained(), order: Order::Up, max: usize::MAX };
        self.about(&redactor.sources().map(AuditSubject::Object), page)
    }

    /// Verifies every link of the chain, and that it ends in the head that the state names.
    pub fn verify(&self) -> Result<ChainVerdict, Fault> {
        loop {
            let (epoch, view) = (self.views.epoch(), self.views.load());
            let (from, head) = self.start()?;
            let mut verifier = Verifier::new(from, head);
            let verdict = self
                .values((from, head), view.revision, view.revision, &mut |revision, value| {
                    verifier.link(&keys::audit::key(revision), value)
                })
                .and_then(|()| verifier.finish(&view.state.history));
            // An erasure, a snapshot or a pruning may have changed rows while they were read.
            if verdict.is_ok() || (self.views.epoch() == epoch && self.floor()? <= from) {
                return verdict;
            }
        }
    }

    /// The state at an older revision: a kept view, with the rows above it undone. None if it is
    /// compacted, or still to come. Off the hot path: it costs a row for each revision between.
    pub fn state_at(&self, revision: Revision) -> Result<Option<State>, Fault> {
        loop {
            let epoch = self.views.epoch();
            let state = self.rebuild(revision)?;
            // A view from before an erasure does not fit the rows that it has rewritten.
            if self.views.epoch() == epoch {
                return Ok(state);
            }
        }
    }

    fn rebuild(&self, revision: Revision) -> Result<Option<State>, Fault> {
        let Some(view) = self.views.not_before(revision) else { return Ok(None) };
        if view.revision == revision {
            return Ok(Some(view.state.clone()));
        }
        if self.floor()? > Revision(revision.0.saturating_add(1)) {
            return Ok(None);
        }
        let mut state = view.state.clone();
        let max = usize::try_from(view.revision.0 - revision.0).unwrap_or(usize::MAX);
        for row in self.about(&[], AuditPage { from: view.revision, order: Order::Down, max })? {
            let row = row?;
            for change in row.changes.iter().rev() {
                state.apply(&change.inverse());
            }
            state.revision = Revision(row.revision.0.saturating_sub(1));
        }
        // Fewer rows are left if a snapshot was installed in the meantime.
        Ok(Some(state).filter(|state| state.revision == revision))
    }

    /// Every row from a floor up to a revision, oldest first, as a snapshot carries it. Fails if an
    /// erasure after `as_of` has rewritten one of them.
    pub(crate) fn values(
        &self,
        (from, mut previous): (Revision, Head),
        upto: Revision,
        as_of: Revision,
        visit: EachRow<'_>,
    ) -> Result<(), Fault> {
        let mut jobs = self.pending.redactions.jobs();
        jobs.retain(|job| job.erasure.revision <= as_of);
        let pending = self.pending.matching(|row| row.revision >= from && row.revision <= upto);
        let engine = self.current_engine.load();
        let mut visit_redacted = |revision: Revision, value: &[u8]| {
            let redacted = redaction::redact_value(&jobs, &previous, revision, value, as_of)?;
            previous = keys::audit::head(value)?;
            visit(revision, redacted.as_deref().unwrap_or(value))
        };
        let mut last = None;
        let high = keys::audit::key(Revision(upto.0.saturating_add(1)));
        engine.scan(
            Space::Audit,
            &keys::audit::key(from),
            &high,
            Order::Up,
            &mut |key, value| {
                let revision = keys::audit::revision(key)?;
                last = Some(revision);
                visit_redacted(revision, value)?;
                Ok(Visit::On)
            },
        )?;
        for (revision, chained) in pending.into_iter().filter(|(at, _)| Some(*at) > last) {
            visit_redacted(revision, &chained.value)?;
        }
        Ok(())
    }

    /// The floor at which the newest rows up to a revision take at most so many bytes, and the head
    /// before it. The newest row is included whatever its size.
    pub(crate) fn newest(&self, upto: Revision, bytes_max: u64) -> Result<(Revision, Head), Fault> {
        let engine = self.current_engine.load();
        let floor = self.floor_head(&*engine)?;
        let mut bytes = 0u64;
        let mut cut = None;
        let high = keys::audit::key(Revision(upto.0.saturating_add(1)));
        engine.scan(
            Space::Audit,
            &keys::audit::key(floor.0),
            &high,
            Order::Down,
            &mut |key, value| {
                let is_newest = bytes == 0;
                bytes += value.len() as u64;
                if bytes > bytes_max && !is_newest {
                    // This row is the last that is left out: its head is what the next one follows.
                    let left_out = keys::audit::decode(key, value)?;
                    cut =
                        Some((Revision(left_out.row.revision.0.saturating_add(1)), left_out.head));
                    return Ok(Visit::Stop);
                }
                Ok(Visit::On)
            },
        )?;
        Ok(cut.unwrap_or(floor))
    }

    /// The floor, and the head before it.
    pub(crate) fn start(&self) -> Result<(Revision, Head), Fault> {
        self.floor_head(&*self.current_engine.load())
    }

    /// Whether this node has applied a revision.
    pub(crate) fn has_reached(&self, revision: Revision) -> bool {
        self.views.load().revision >= revision
    }

    fn floor_head(&self, engine: &dyn Engine) -> Result<(Revision, Head), Fault> {
        let value = engine.get(Space::Watermark, watermark::KEY)?.ok_or_else(|| {
            Fault::new(FaultKind::Missing, engine.place(), "the state watermark is missing")
        })?;
        Ok(watermark::decode(&value)?.audit_floor)
    }
}

//! Reads the audit log by revision, organisation, actor or object, verifies its hash chain, and
//! rebuilds past states from it.
//!
//! Rows are written asynchronously, and are read from memory until then. A reader that has seen a
//! revision therefore always finds its row. The *floor* is the oldest revision whose row is kept.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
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
use crate::health::Health;
use crate::keys;
use crate::keys::audit::{Chained, Head};
use crate::keys::audit_index::AuditSubject;
use crate::keys::audit_relations;
use crate::redaction::{self, Job, Redactions};
use crate::state::generations::CurrentEngine;
use crate::state::load::read_watermark;
use crate::views::{View, Views};

/// A range of the audit log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AuditPage {
    /// The revision at which the page starts, inclusive.
    pub from: Revision,
    /// Oldest or newest first.
    pub order: Order,
    /// The maximum number of rows.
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

    pub(crate) fn remove(&self, rows: &[Arc<Chained>]) {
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

    fn matching(&self, predicate: impl Fn(&AuditRow) -> bool) -> BTreeMap<Revision, Arc<Chained>> {
        // Filter outside the lock: the state machine needs it, and a row may have thousands of
        // changes.
        let mut rows = self.rows().clone();
        rows.retain(|_, chained| predicate(&chained.row));
        rows
    }
}

/// Reads this node's audit log. It is cheap to clone. Its methods block on the disk, so they must
/// not run on an async runtime's threads. A read that finds damage fails the storage, so that the
/// state is rebuilt.
#[derive(Clone)]
pub struct AuditReader {
    current_engine: Arc<CurrentEngine>,
    pending: Arc<PendingRows>,
    views: Views,
    health: Health,
}

/// Receives each row in its stored encoding.
type RowVisitor<'a> = &'a mut dyn FnMut(Revision, &[u8]) -> Result<(), Fault>;

impl AuditReader {
    pub(crate) fn new(
        current_engine: Arc<CurrentEngine>,
        pending: Arc<PendingRows>,
        views: Views,
        health: Health,
    ) -> Self {
        Self { current_engine, pending, views, health }
    }

    /// Rows from a revision on, oldest first.
    pub fn rows(&self, from: Revision, max: usize) -> Result<Vec<AuditRow>, Fault> {
        self.about(&[], AuditPage { from, order: Order::Ascending, max })?.collect()
    }

    /// A page of the rows about one subject.
    pub fn page_about(
        &self,
        subject: &AuditSubject,
        page: AuditPage,
    ) -> Result<Vec<AuditRow>, Fault> {
        self.about(std::slice::from_ref(subject), page)?.collect()
    }

    /// A page of the rows about any of these subjects, or of all rows if there are none. A row can
    /// have megabytes, so the iterator reads them one at a time.
    pub fn about(
        &self,
        subjects: &[AuditSubject],
        page: AuditPage,
    ) -> Result<impl Iterator<Item = Result<AuditRow, Fault>> + use<>, Fault> {
        // The order matters: the view, then the pending rows, then the disk. Each row of the view
        // is pending or on disk, so one that is written meanwhile is seen twice instead of missed.
        let latest = self.views.load().revision;
        let mut jobs = self.pending.redactions.jobs();
        jobs.retain(|job| job.erasure.revision <= latest);
        let subjects = redaction::with_original_subjects(&jobs, subjects);
        let pending = self.pending.matching(|row| is_about(row, &subjects));
        let engine = self.current_engine.load();

        let floor = read_floor(&*engine)?.0;
        let range = match page.order {
            Order::Ascending => page.from.max(floor)..=latest,
            Order::Descending => floor..=page.from.min(latest),
        };

        // Collect the candidates from memory and from disk.
        let mut revisions: Vec<Revision> =
            pending.keys().copied().filter(|revision| range.contains(revision)).collect();
        if subjects.is_empty() {
            revisions.extend(consecutive_revisions(&range, page));
        } else {
            let indexed = indexed_revisions(&*engine, &subjects, &range, page);
            revisions.extend(indexed.map_err(|fault| self.report(fault))?);
        }

        // Merge them into one page.
        revisions.sort_unstable();
        revisions.dedup();
        if page.order == Order::Descending {
            revisions.reverse();
        }
        revisions.truncate(page.max);

        let reader = self.clone();
        Ok(revisions.into_iter().map(move |revision| {
            let is_pruned = || read_floor(&*engine).is_ok_and(|(floor, _)| revision < floor);
            read_redacted(&*engine, &pending, &jobs, revision)
                .map_err(|fault| if is_pruned() { fault } else { reader.report(fault) })
        }))
    }

    /// Fails the storage if a fault is damage, and returns the fault with the remedy for that.
    pub(crate) fn report(&self, fault: Fault) -> Fault {
        let fault = fault.in_state();
        if fault.kind == FaultKind::DamagedState {
            self.health.fail(&fault);
        }
        fault
    }

    /// Whether a snapshot has replaced the rows of a view.
    pub(crate) fn is_replaced(&self, view: &View) -> bool {
        let mark = read_watermark(&*self.current_engine.load());
        mark.is_ok_and(|mark| mark.installed.map(|id| id.index) > view.applied_index())
    }

    /// The oldest revision whose row this node keeps. Reads below it fail with `compacted`.
    pub fn floor(&self) -> Result<Revision, Fault> {
        Ok(self.start()?.0)
    }

    /// The head of the hash chain after a revision. `None` if this node does not have that row.
    pub fn head_at(&self, revision: Revision) -> Result<Option<[u8; 32]>, Fault> {
        Ok(self.stored(revision)?.map(|chained| chained.head))
    }

    /// The row of a revision, without the redactions that are still unwritten.
    pub(crate) fn stored(&self, revision: Revision) -> Result<Option<Arc<Chained>>, Fault> {
        if let Some(chained) = self.pending.rows().get(&revision) {
            return Ok(Some(chained.clone()));
        }
        let key = keys::audit::key(revision);
        let read = || {
            let value = self.current_engine.load().get(Space::Audit, &key)?;
            value.map(|value| keys::audit::decode(&key, &value).map(Arc::new)).transpose()
        };
        read().map_err(|fault| self.report(fault))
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
        let page =
            AuditPage { from: state.oldest_retained(), order: Order::Ascending, max: usize::MAX };
        self.about(&redactor.sources().map(AuditSubject::Object), page)
    }

    /// Verifies every link of the hash chain, and that it ends in the head that the state records.
    pub fn verify(&self) -> Result<ChainVerdict, Fault> {
        loop {
            let epoch = self.views.epoch();
            let view = self.views.load();
            let floor = self.start()?;
            let verdict = self.verify_from(floor, &view);

            // Retry if an erasure, a snapshot or a pruning may have changed rows meanwhile.
            let has_changed =
                self.views.epoch() != epoch || self.is_replaced(&view) || self.floor()? > floor.0;
            if verdict.is_ok() || !has_changed {
                return verdict.map_err(|fault| self.report(fault));
            }
        }
    }

    /// Verifies the chain from a floor up to a view.
    pub(crate) fn verify_from(
        &self,
        floor: (Revision, Head),
        view: &View,
    ) -> Result<ChainVerdict, Fault> {
        let mut verifier = Verifier::new(floor.0, floor.1);
        self.values(floor, view.revision, view.revision, &mut |revision, value| {
            verifier.link(&keys::audit::key(revision), value)
        })?;
        verifier.finish(&view.state.history)
    }

    /// Rebuilds the state at a past revision by undoing rows on a kept view, which reads one row
    /// for each revision in between. `None` if the revision is compacted or in the future.
    pub fn state_at(&self, revision: Revision) -> Result<Option<State>, Fault> {
        loop {
            let epoch = self.views.epoch();
            let state = self.rebuild(revision)?;
            // A view from before an erasure is inconsistent with the rewritten rows.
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
        for row in
            self.about(&[], AuditPage { from: view.revision, order: Order::Descending, max })?
        {
            let row = row?;
            for change in row.changes.iter().rev() {
                state.apply(&change.inverse());
            }
            state.revision = Revision(row.revision.0.saturating_sub(1));
        }

        // Fewer rows are left if a snapshot was installed in the meantime.
        Ok(Some(state).filter(|state| state.revision == revision))
    }

    /// Visits every row from a floor up to `upto`, oldest first, encoded as in a snapshot. Fails if
    /// an erasure after `as_of` has rewritten one of them.
    pub(crate) fn values(
        &self,
        (from, mut previous): (Revision, Head),
        upto: Revision,
        as_of: Revision,
        visit: RowVisitor<'_>,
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
            Order::Ascending,
            &mut |key, value| {
                let revision = keys::audit::revision(key)?;
                last = Some(revision);
                visit_redacted(revision, value)?;
                Ok(Visit::On)
            },
        )?;

        // A row that was written during this call is in both places.
        for (revision, chained) in pending.into_iter().filter(|(at, _)| Some(*at) > last) {
            visit_redacted(revision, &chained.value)?;
        }
        Ok(())
    }

    /// The lowest floor at which the rows up to `upto` fit into `bytes_max`, and the chain's head
    /// before it. The newest row is included whatever its size.
    pub(crate) fn newest(&self, upto: Revision, bytes_max: u64) -> Result<(Revision, Head), Fault> {
        let engine = self.current_engine.load();
        let mut floor = read_floor(&*engine)?;
        let low = keys::audit::key(floor.0);
        let high = keys::audit::key(Revision(upto.0.saturating_add(1)));

        let mut bytes = 0u64;
        engine.scan(Space::Audit, &low, &high, Order::Descending, &mut |key, value| {
            let is_newest = bytes == 0;
            bytes += value.len() as u64;
            if bytes <= bytes_max || is_newest {
                return Ok(Visit::On);
            }

            // The included rows continue the chain from this row's head.
            let excluded = keys::audit::decode(key, value)?;
            floor = (Revision(excluded.row.revision.0.saturating_add(1)), excluded.head);
            Ok(Visit::Stop)
        })?;
        Ok(floor)
    }

    /// The floor, and the chain's head before it.
    pub(crate) fn start(&self) -> Result<(Revision, Head), Fault> {
        read_floor(&*self.current_engine.load())
    }

    /// Whether this node has applied a revision.
    pub(crate) fn has_reached(&self, revision: Revision) -> bool {
        self.views.load().revision >= revision
    }
}

/// Reads the floor, and the chain's head before it, from the watermark.
fn read_floor(engine: &dyn Engine) -> Result<(Revision, Head), Fault> {
    Ok(read_watermark(engine)?.audit_floor)
}

/// An empty list of subjects matches every row.
fn is_about(row: &AuditRow, subjects: &[AuditSubject]) -> bool {
    subjects.is_empty() || subjects.iter().any(|subject| subject.has(row))
}

/// A page of the revisions in a range. Every revision from 1 on has a row, so this needs no index.
fn consecutive_revisions(range: &RangeInclusive<Revision>, page: AuditPage) -> Vec<Revision> {
    let numbers = range.start().0.max(1)..=range.end().0;
    match page.order {
        Order::Ascending => numbers.take(page.max).map(Revision).collect(),
        Order::Descending => numbers.rev().take(page.max).map(Revision).collect(),
    }
}

/// A page of revisions from the index for each subject. The result can contain duplicates.
fn indexed_revisions(
    engine: &dyn Engine,
    subjects: &[AuditSubject],
    range: &RangeInclusive<Revision>,
    page: AuditPage,
) -> Result<Vec<Revision>, Fault> {
    let fallback = relations_fallback(engine, subjects)?;

    let mut revisions = Vec::new();
    for subject in subjects {
        revisions.extend(scan_index(engine, subject, *range.start(), *range.end(), page)?);
    }
    if let Some((org, unindexed)) = fallback {
        let low = unindexed.max(*range.start());
        revisions.extend(scan_index(engine, &org, low, *range.end(), page)?);
    }
    Ok(revisions)
}

/// The index of relations may lag behind the rows. If the subjects need it, returns their
/// organisation and the first unindexed revision, from which all of its rows are candidates.
fn relations_fallback(
    engine: &dyn Engine,
    subjects: &[AuditSubject],
) -> Result<Option<(AuditSubject, Revision)>, Fault> {
    let org = subjects.iter().find_map(|subject| match subject {
        AuditSubject::Relations(id) => id.org(),
        _other => None,
    });
    let Some(org) = org else { return Ok(None) };

    let unindexed = Revision(audit_relations::read_mark(engine)?.0.saturating_add(1));
    Ok(Some((AuditSubject::Org(org.clone()), unindexed)))
}

/// A page of one subject's revisions in `low..=high`.
fn scan_index(
    engine: &dyn Engine,
    subject: &AuditSubject,
    low: Revision,
    high: Revision,
    page: AuditPage,
) -> Result<Vec<Revision>, Fault> {
    let mut revisions: Vec<Revision> = Vec::new();
    if page.max == 0 || low > high {
        return Ok(revisions);
    }

    let from = subject.key(low);
    let end = subject.key(Revision(high.0.saturating_add(1)));
    engine.scan(Space::AuditIndex, &from, &end, page.order, &mut |key, _empty| {
        revisions.push(keys::audit_index::revision(key)?);
        Ok(if revisions.len() < page.max { Visit::On } else { Visit::Stop })
    })?;
    Ok(revisions)
}

/// Reads a row from the pending ones or from disk, and applies the unfinished redactions to it.
fn read_redacted(
    engine: &dyn Engine,
    pending: &BTreeMap<Revision, Arc<Chained>>,
    jobs: &[Arc<Job>],
    revision: Revision,
) -> Result<AuditRow, Fault> {
    if let Some(chained) = pending.get(&revision) {
        let redacted = redaction::redact(jobs, chained);
        return Ok(redacted.map_or_else(|| chained.row.clone(), |(_, row)| row));
    }

    let value = redaction::read_value(engine, revision)?;
    let chained = keys::audit::decode(&keys::audit::key(revision), &value)?;
    let redacted = redaction::redact(jobs, &chained);
    Ok(redacted.map_or(chained.row, |(_, row)| row))
}

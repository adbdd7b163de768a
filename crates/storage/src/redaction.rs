//! Redacts the audit rows that precede an erasure.
//!
//! Rewriting them takes time, so applying an erasure only stores a [`Job`]. The persister rewrites
//! the rows in slices, and readers apply the unfinished jobs to what they read. Both produce the
//! same bytes, so a job's progress is not observable.

use std::sync::Arc;

use bailiwick_model::command::Actor;
use bailiwick_model::erasure::Redactor;
use bailiwick_model::ids::{ObjectId, Revision};
use bailiwick_model::outcome::AuditRow;
use parking_lot::Mutex;

use crate::engine::{Batch, Engine, Order, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::keys::audit::{Chained, ErasureRef, Head};
use crate::keys::audit_index::{self, AuditSubject};
use crate::{chain, failpoint, keys};

/// The rows, and roughly the bytes, that one slice reads. Other writes of the state wait for it.
const SLICE_ROWS: usize = if cfg!(test) { 4 } else { 4_096 };
const SLICE_BYTES: usize = 4 << 20;

/// An erasure whose rows are not all rewritten yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Job {
    pub(crate) erasure: ErasureRef,
    pub(crate) redactor: Redactor,
}

/// The unfinished jobs, oldest first.
#[derive(Default)]
pub(crate) struct Redactions(Mutex<Vec<Arc<Job>>>);

impl Redactions {
    /// A reader must call this before it reads rows, because a job may finish in between.
    pub(crate) fn jobs(&self) -> Vec<Arc<Job>> {
        self.0.lock().clone()
    }

    pub(crate) fn add(&self, job: Arc<Job>) {
        self.0.lock().push(job);
    }

    pub(crate) fn remove(&self, erasure: Revision) {
        self.0.lock().retain(|job| job.erasure.revision != erasure);
    }

    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }
}

/// Reads the jobs that the last run left unfinished.
pub(crate) fn load(engine: &dyn Engine) -> Result<Vec<Job>, Fault> {
    let [first, end] = [Revision(0), Revision(u64::MAX)].map(keys::redaction::key);
    let mut jobs = Vec::new();
    engine.scan(Space::Watermark, &first, &end, Order::Ascending, &mut |_key, value| {
        jobs.push(keys::redaction::decode(value)?);
        Ok(Visit::On)
    })?;
    Ok(jobs)
}

/// Applies the jobs that a stored row still lacks. See [`redact_row`].
pub(crate) fn redact(jobs: &[Arc<Job>], chained: &Chained) -> Option<(ErasureRef, AuditRow)> {
    redact_row(jobs, chained.redaction.map(|it| it.erasure.revision), &chained.row)
}

/// Applies the jobs after the row and after the erasure that has redacted it. Returns the last
/// erasure that changed the row, with the result.
pub(crate) fn redact_row(
    jobs: &[Arc<Job>],
    redacted_by: Option<Revision>,
    row: &AuditRow,
) -> Option<(ErasureRef, AuditRow)> {
    let mut result: Option<(ErasureRef, AuditRow)> = None;
    for job in jobs.iter().filter(|job| job.erasure.revision > redacted_by.unwrap_or(row.revision))
    {
        if let Some(redacted) = job.redactor.row(result.as_ref().map_or(row, |(_, row)| row)) {
            result = Some((job.erasure, redacted));
        }
    }
    result
}

/// Applies jobs to a row's value, for a chain that ends at `upto`. Returns `None` if no job changes
/// it.
pub(crate) fn redact_value(
    jobs: &[Arc<Job>],
    previous: &Head,
    revision: Revision,
    value: &[u8],
    upto: Revision,
) -> Result<Option<Vec<u8>>, Fault> {
    if keys::audit::redaction(value)?.is_some_and(|it| it.erasure.revision > upto) {
        return Err(chain::unjustified(revision));
    }
    if jobs.is_empty() {
        return Ok(None);
    }

    let chained = keys::audit::decode(&keys::audit::key(revision), value)?;
    let Some((erasure, row)) = redact(jobs, &chained) else { return Ok(None) };
    // A new seal must not hide that the row was altered before its redaction.
    chain::extend(previous, revision, value)?;
    Ok(Some(keys::audit::redacted(previous, &chained.head, erasure, &row)))
}

/// Adds the subjects under which the index still lists rows that are not rewritten yet. They come
/// first, so that a row which moves during a search is found twice instead of never.
pub(crate) fn with_original_subjects(
    jobs: &[Arc<Job>],
    subjects: &[AuditSubject],
) -> Vec<AuditSubject> {
    let mut all = Vec::new();
    for job in jobs {
        all.extend(subjects.iter().filter_map(|subject| original_subject(&job.redactor, subject)));
    }
    all.extend_from_slice(subjects);
    all
}

/// What a subject was called before an erasure, if the erasure renamed it.
fn original_subject(redactor: &Redactor, subject: &AuditSubject) -> Option<AuditSubject> {
    match subject {
        AuditSubject::Object(id) => redactor.original_id(id).map(AuditSubject::Object),
        AuditSubject::Actor(Actor::Credential(id)) => {
            match redactor.original_id(&ObjectId::Credential(id.clone()))? {
                ObjectId::Credential(id) => Some(AuditSubject::Actor(Actor::Credential(id))),
                _other => None,
            }
        }
        AuditSubject::Actor(Actor::System)
        | AuditSubject::Org(_)
        | AuditSubject::Relations(_)
        | AuditSubject::GroupAssignments(_) => None,
    }
}

/// The progress of a job. It is not stored: a restart scans again, and skips the rewritten rows.
pub(crate) struct Rewrite {
    job: Arc<Job>,
    next: Revision,
}

impl Rewrite {
    pub(crate) fn new(job: Arc<Job>) -> Self {
        Self { job, next: Revision(0) }
    }

    /// The revision of the erasure.
    pub(crate) fn revision(&self) -> Revision {
        self.job.erasure.revision
    }

    /// Rewrites the next slice of the organisation's rows, and their index keys, in one batch.
    /// Returns `true` once the job is finished and deleted.
    pub(crate) fn advance(
        &mut self,
        engine: &dyn Engine,
        floor: (Revision, Head),
    ) -> Result<bool, Fault> {
        failpoint::at("redact.before");
        self.next = self.next.max(floor.0);
        let revisions = self.next_revisions(engine)?;

        let mut batch = Batch::default();
        let mut bytes = 0;
        for &revision in &revisions {
            if bytes >= SLICE_BYTES {
                break;
            }
            let value = read_value(engine, revision)?;
            bytes += value.len();

            let chained = keys::audit::decode(&keys::audit::key(revision), &value)?;
            self.rewrite_row(engine, floor, &chained, &mut batch)?;
            self.next = Revision(revision.0 + 1);
        }

        // The job is deleted after its last slice. A power loss discards only the latest batches,
        // so the next start finds the job whenever a row still needs it.
        let is_finished = revisions.is_empty();
        if is_finished {
            batch.delete(Space::Watermark, keys::redaction::key(self.revision()));
        }
        if !batch.is_empty() {
            engine.write(batch, false)?;
        }
        Ok(is_finished)
    }

    /// Adds a row's redacted value and index keys to the batch, if the job changes the row.
    fn rewrite_row(
        &self,
        engine: &dyn Engine,
        floor: (Revision, Head),
        chained: &Chained,
        batch: &mut Batch,
    ) -> Result<(), Fault> {
        let Some((erasure, row)) = redact(std::slice::from_ref(&self.job), chained) else {
            return Ok(());
        };

        let revision = chained.row.revision;
        let previous = if revision > floor.0.max(Revision(1)) {
            keys::audit::head(&read_value(engine, Revision(revision.0 - 1))?)?
        } else {
            floor.1
        };
        chain::extend(&previous, revision, &chained.value)?;

        let value = keys::audit::redacted(&previous, &chained.head, erasure, &row);
        batch.put(Space::Audit, keys::audit::key(revision), value);
        move_index_keys(&chained.row, &row, batch);
        Ok(())
    }

    fn next_revisions(&self, engine: &dyn Engine) -> Result<Vec<Revision>, Fault> {
        let org = AuditSubject::Org(self.job.redactor.org().clone());
        let from = org.key(self.next);
        let to = org.key(self.revision());

        let mut revisions = Vec::new();
        engine.scan(Space::AuditIndex, &from, &to, Order::Ascending, &mut |key, _empty| {
            revisions.push(audit_index::revision(key)?);
            Ok(if revisions.len() < SLICE_ROWS { Visit::On } else { Visit::Stop })
        })?;
        Ok(revisions)
    }
}

fn move_index_keys(old: &AuditRow, new: &AuditRow, batch: &mut Batch) {
    // Redacting keeps the number and the order of a row's keys. The keys of relations name no user.
    let pairs = audit_index::keys(old).into_iter().zip(audit_index::keys(new));
    for (old, new) in pairs.filter(|(old, new)| old != new) {
        batch.delete(Space::AuditIndex, old);
        batch.put(Space::AuditIndex, new, Vec::new());
    }
}

/// Reads the stored value of a row that must exist.
pub(crate) fn read_value(engine: &dyn Engine, revision: Revision) -> Result<Vec<u8>, Fault> {
    engine.get(Space::Audit, &keys::audit::key(revision))?.ok_or_else(|| {
        let cause = format_args!("the entry for revision {revision} is missing");
        Fault::new(FaultKind::Missing, "audit", cause)
    })
}

//! The incarnations that a cluster's history has passed through. Revisions repeat after a restore,
//! so only an incarnation and a revision together identify an entry.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::AuditRow;

use super::{AuditLog, AuditPage, AuditSubject, Order};

/// The entry that started an incarnation.
#[derive(Clone, Copy, Debug)]
struct Restore {
    revision: Revision,
    before: u64,
    after: u64,
}

impl Restore {
    fn find_in(row: &AuditRow) -> Option<Self> {
        row.changes.iter().find_map(|change| match (&change.before, &change.after) {
            (Some(Object::Cluster(before)), Some(Object::Cluster(after)))
                if before.incarnation != after.incarnation =>
            {
                let before = before.incarnation;
                let after = after.incarnation;
                Some(Self { revision: row.revision, before, after })
            }
            _ => None,
        })
    }
}

/// Where a reader continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Resume {
    /// After this revision.
    After(Revision),
    /// The reader's incarnation is not an ancestor of the current one. It continues after this
    /// revision, with the restore that replaced its incarnation.
    Discarded(Revision),
    /// The restore that ended the reader's incarnation is no longer retained.
    Compacted,
    /// The reader is ahead of this history.
    Unknown,
}

/// The restores in the most recent part of the audit log.
pub(super) struct Lineage {
    /// Oldest first. Incarnations increase along a history.
    restores: Vec<Restore>,
    incarnation: u64,
    head: Revision,
}

impl Lineage {
    /// Reads the restores after a revision, up to `head`, which is in `incarnation`.
    pub fn read(
        audit: &dyn AuditLog,
        after: Revision,
        head: Revision,
        incarnation: u64,
    ) -> Result<Self, Error> {
        let from = Revision(after.0.saturating_add(1));
        let page = AuditPage { from, order: Order::Up, max: usize::MAX };
        let mut restores = Vec::new();
        if from <= head {
            for row in audit.about(&[AuditSubject::Object(ObjectId::Cluster)], page)? {
                restores.extend(Restore::find_in(&row?).filter(|restore| restore.revision <= head));
            }
        }
        Ok(Self { restores, incarnation, head })
    }

    /// The incarnation in which a revision was made.
    pub fn incarnation_at(&self, revision: Revision) -> u64 {
        let next = self.restores.iter().find(|restore| restore.revision > revision);
        next.map_or(self.incarnation, |restore| restore.before)
    }

    /// The revisions of the restores.
    pub fn restores(&self) -> impl Iterator<Item = Revision> {
        self.restores.iter().map(|restore| restore.revision)
    }

    /// Locates a reader whose last entry was `revision` of `incarnation`.
    pub fn resume(&self, incarnation: u64, revision: Revision) -> Resume {
        let Some(end) = self.restores.iter().find(|restore| restore.after > incarnation) else {
            return if incarnation < self.incarnation {
                Resume::Compacted
            } else if incarnation == self.incarnation && revision <= self.head {
                Resume::After(revision)
            } else {
                Resume::Unknown
            };
        };
        let backup = Revision(end.revision.0.saturating_sub(1));
        match end.before.cmp(&incarnation) {
            std::cmp::Ordering::Equal => Resume::After(revision.min(backup)),
            std::cmp::Ordering::Less => Resume::Discarded(backup),
            std::cmp::Ordering::Greater => Resume::Compacted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Incarnation 1 up to revision 10, 50 up to revision 20, and 70 up to revision 25.
    fn lineage() -> Lineage {
        let restores = vec![
            Restore { revision: Revision(11), before: 1, after: 50 },
            Restore { revision: Revision(21), before: 50, after: 70 },
        ];
        Lineage { restores, incarnation: 70, head: Revision(25) }
    }

    #[test]
    fn a_restore_entry_belongs_to_the_incarnation_that_it_starts() {
        let found = [10, 11, 20, 21, 25].map(|at| lineage().incarnation_at(Revision(at)));
        assert_eq!(found, [1, 50, 50, 70, 70]);
    }

    #[test]
    fn a_reader_resumes_where_its_history_and_the_clusters_diverge() {
        for (incarnation, revision, expected) in [
            (1, 4, Resume::After(Revision(4))),
            (1, 10, Resume::After(Revision(10))),
            (1, 23, Resume::After(Revision(10))),
            (40, 13, Resume::Discarded(Revision(10))),
            (50, 11, Resume::After(Revision(11))),
            (50, 99, Resume::After(Revision(20))),
            (60, 12, Resume::Discarded(Revision(20))),
            (70, 25, Resume::After(Revision(25))),
            (70, 26, Resume::Unknown),
            (80, 22, Resume::Unknown),
        ] {
            let found = lineage().resume(incarnation, Revision(revision));
            assert_eq!(found, expected, "{incarnation}.{revision}");
        }
    }

    #[test]
    fn a_reader_cannot_resume_across_a_restore_that_is_no_longer_retained() {
        let mut lineage = lineage();
        lineage.restores.remove(0);
        assert_eq!(lineage.resume(1, Revision(23)), Resume::Compacted);
        lineage.restores.clear();
        assert_eq!(lineage.resume(50, Revision(23)), Resume::Compacted);
    }
}

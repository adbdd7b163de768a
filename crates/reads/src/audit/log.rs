//! The audit log as reads see it, and an implementation in memory.

use bailiwick_pdp::Error;
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::relations::{changes_group_sets, related_objects};

/// Entries that are read as the iterator reaches them, because one can take megabytes.
pub type AuditRows<'a> = Box<dyn Iterator<Item = Result<AuditRow, Error>> + 'a>;

/// An indexed audit log. Its methods may block.
pub trait AuditLog {
    /// A page of the entries about any of these subjects, or of all entries if there are none.
    fn about(&self, subjects: &[AuditSubject], page: AuditPage) -> Result<AuditRows<'_>, Error>;

    /// The first revision whose entry is retained.
    fn floor(&self) -> Result<Revision, Error>;

    /// The head of the hash chain after an entry, if that entry is retained.
    fn head_at(&self, revision: Revision) -> Result<Option<[u8; 32]>, Error>;

    /// The erasure that last changed an entry, if that entry is redacted.
    fn redacted_by(&self, revision: Revision) -> Result<Option<Revision>, Error>;

    /// The first retained entry from a revision on.
    fn first_from(&self, from: Revision) -> Result<Option<AuditRow>, Error> {
        self.about(&[], AuditPage { from, order: Order::Up, max: 1 })?.next().transpose()
    }
}

/// A range of entries.
#[derive(Clone, Copy, Debug)]
pub struct AuditPage {
    /// The first revision, inclusive.
    pub from: Revision,
    pub order: Order,
    /// The most entries.
    pub max: usize,
}

/// The direction in which entries are read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// Oldest first.
    Up,
    /// Newest first.
    Down,
}

/// A key of the audit log's index.
#[derive(Clone, Debug)]
pub enum AuditSubject {
    /// An organisation's entries, and the platform's entries that changed its objects.
    Org(OrgCode),
    Actor(Actor),
    Object(ObjectId),
    /// The changes to an object's relations, such as its members. A log may add unrelated entries
    /// of the object's organisation.
    Relations(ObjectId),
    /// The changes to the assignments of a permission set to user groups.
    GroupAssignments(ObjectId),
}

impl AuditSubject {
    fn matches(&self, row: &AuditRow) -> bool {
        let any = |matches: &dyn Fn(&Delta) -> bool| row.changes.iter().any(matches);
        match self {
            Self::Org(org) if row.org.is_some() => row.org.as_ref() == Some(org),
            Self::Org(org) => any(&|change| change.org() == Some(org)),
            Self::Actor(actor) => row.actor == *actor,
            Self::Object(id) => any(&|change| change.id().as_ref() == Some(id)),
            Self::Relations(id) => any(&|change| related_objects(change).contains(id)),
            Self::GroupAssignments(id) => {
                any(&|change| changes_group_sets(change) && related_objects(change).contains(id))
            }
        }
    }
}

/// An audit log for tests. It has no index, redacts nothing, and has revisions in place of hashes.
#[derive(Default)]
pub struct MemoryLog {
    /// Oldest first.
    pub rows: Vec<AuditRow>,
    /// The entries before this revision count as pruned.
    pub floor: Revision,
}

impl AuditLog for MemoryLog {
    fn about(&self, subjects: &[AuditSubject], page: AuditPage) -> Result<AuditRows<'_>, Error> {
        let rows: Box<dyn Iterator<Item = &AuditRow>> = match page.order {
            Order::Up => Box::new(self.rows.iter().filter(move |row| row.revision >= page.from)),
            Order::Down => {
                Box::new(self.rows.iter().rev().filter(move |row| row.revision <= page.from))
            }
        };
        let subjects = subjects.to_vec();
        let is_selected = move |row: &&AuditRow| {
            row.revision >= self.floor
                && (subjects.is_empty() || subjects.iter().any(|subject| subject.matches(row)))
        };
        Ok(Box::new(rows.filter(is_selected).take(page.max).cloned().map(Ok)))
    }

    fn floor(&self) -> Result<Revision, Error> {
        Ok(self.floor)
    }

    fn head_at(&self, revision: Revision) -> Result<Option<[u8; 32]>, Error> {
        let mut head = [0; 32];
        head[24..].copy_from_slice(&revision.0.to_be_bytes());
        Ok(self.first_from(revision)?.filter(|row| row.revision == revision).map(|_| head))
    }

    fn redacted_by(&self, _: Revision) -> Result<Option<Revision>, Error> {
        Ok(None)
    }
}

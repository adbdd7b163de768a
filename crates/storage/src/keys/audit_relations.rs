//! Further keys in the space `audit-index`: the revisions that changed an object's relations, and a
//! marker for the revision up to which these keys are complete.
//!
//! The keys are local to a node, and no snapshot or hash includes them. Release 4a0de200 ignores
//! them and writes rows without them, so the marker can lag.

use std::collections::BTreeSet;

use bailiwick_model::ids::Revision;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::relations::{changes_group_sets, related_objects};

use super::audit_index::AuditSubject;
use crate::engine::{Batch, Engine, Space};
use crate::fault::Fault;

/// The marker's key: its kind, and the version of the keys. A new version indexes all rows again.
pub(crate) const MARK: [u8; 2] = [6, 1];

/// Every key that a row has for relations.
pub(crate) fn keys(row: &AuditRow) -> BTreeSet<Vec<u8>> {
    let mut keys = BTreeSet::new();
    for change in &row.changes {
        for id in related_objects(change) {
            if changes_group_sets(change) {
                keys.insert(AuditSubject::GroupAssignments(id.clone()).key(row.revision));
            }
            keys.insert(AuditSubject::Relations(id).key(row.revision));
        }
    }
    keys
}

pub(crate) fn put_keys(row: &AuditRow, batch: &mut Batch) {
    for key in keys(row) {
        batch.put(Space::AuditIndex, key, Vec::new());
    }
}

pub(crate) fn put_mark(revision: Revision, batch: &mut Batch) {
    batch.put(Space::AuditIndex, MARK, revision.0.to_be_bytes());
}

/// The revision up to which every row has its keys. A missing or unreadable marker counts as 0.
pub(crate) fn read_mark(engine: &dyn Engine) -> Result<Revision, Fault> {
    let value = engine.get(Space::AuditIndex, &MARK)?;
    let bytes = value.and_then(|value| <[u8; 8]>::try_from(value).ok());
    Ok(Revision(bytes.map_or(0, u64::from_be_bytes)))
}

//! Deletes the audit rows that lie below the floor, which readers already ignore.

use bailiwick_model::ids::Revision;

use crate::engine::{Batch, Engine, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys::{self, audit_index, audit_relations};

/// The rows, and roughly the bytes, that one slice reads. Other writes of the state wait for it.
const SLICE_ROWS: usize = if cfg!(test) { 4 } else { 2_048 };
const SLICE_BYTES: usize = 2 << 20;

/// Deletes some rows from `from` on, with their index keys. Returns where to continue, which is
/// `floor` at the end.
pub(super) fn delete_slice(
    engine: &dyn Engine,
    from: Revision,
    floor: Revision,
) -> Result<Revision, Fault> {
    let low = keys::audit::key(from);
    let high = keys::audit::key(floor);

    let mut batch = Batch::default();
    let mut next = floor;
    let mut rows = 0;
    let mut bytes = 0;
    engine.scan(Space::Audit, &low, &high, Order::Ascending, &mut |key, value| {
        delete_row(key, value, &mut batch);

        rows += 1;
        bytes += value.len();
        if rows < SLICE_ROWS && bytes < SLICE_BYTES {
            return Ok(Visit::On);
        }
        next = Revision(keys::audit::revision(key)?.0 + 1);
        Ok(Visit::Stop)
    })?;

    if !batch.is_empty() {
        engine.write(batch, false)?;
    }
    Ok(next)
}

fn delete_row(key: &[u8], value: &[u8], batch: &mut Batch) {
    batch.delete(Space::Audit, key);

    // A corrupt row is deleted too. Readers ignore the index keys that it leaves.
    if let Ok(chained) = keys::audit::decode(key, value) {
        let relations = audit_relations::keys(&chained.row);
        for key in audit_index::keys(&chained.row).into_iter().chain(relations) {
            batch.delete(Space::AuditIndex, key);
        }
    }
}

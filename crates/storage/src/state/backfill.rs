//! Adds the keys of relations to the audit index, for rows that an older release wrote.

use bailiwick_model::ids::Revision;

use crate::engine::{Batch, Engine, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys::{self, audit_relations};

/// The rows, and roughly the bytes, that one slice reads. Other writes of the state wait for it.
const SLICE_ROWS: usize = if cfg!(test) { 4 } else { 2_048 };
const SLICE_BYTES: usize = 2 << 20;

/// Reads the next rows after `indexed`, up to `newest`. Returns the batch that indexes them, and
/// the last revision that it covers. The batch also stores that revision, where a restart resumes.
pub(super) fn next_slice(
    engine: &dyn Engine,
    indexed: Revision,
    newest: Revision,
) -> Result<(Batch, Revision), Fault> {
    let from = keys::audit::key(Revision(indexed.0.saturating_add(1)));
    let end = keys::audit::key(Revision(newest.0.saturating_add(1)));

    let mut batch = Batch::default();
    let mut reached = newest;
    let mut rows = 0;
    let mut bytes = 0;
    engine.scan(Space::Audit, &from, &end, Order::Ascending, &mut |key, value| {
        let row = keys::audit::decode(key, value)?.row;
        audit_relations::put_keys(&row, &mut batch);

        rows += 1;
        bytes += value.len();
        if rows < SLICE_ROWS && bytes < SLICE_BYTES {
            return Ok(Visit::On);
        }
        reached = row.revision;
        Ok(Visit::Stop)
    })?;

    audit_relations::put_mark(reached, &mut batch);
    Ok((batch, reached))
}

//! The in-memory engine for tests. It tracks what would survive a power loss, and can inject
//! faults.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry::{Occupied, Vacant};
use std::ops::Bound;

use parking_lot::{Mutex, MutexGuard};

use super::{Batch, Engine, Op, Order, Space, Visit, Visitor};
use crate::fault::Fault;

type Rows = BTreeMap<(Space, Vec<u8>), Vec<u8>>;

/// Runs before a sync takes effect, and can delay it or make it fail.
pub type SyncHook = fn() -> Result<(), Fault>;

/// An engine that keeps its rows in memory.
#[derive(Debug)]
pub struct MemoryEngine {
    inner: Mutex<Inner>,
    pub(crate) on_sync: SyncHook,
}

impl Default for MemoryEngine {
    fn default() -> Self {
        Self::new(|| Ok(()))
    }
}

#[derive(Debug, Default)]
struct Inner {
    live: Rows,
    durable: Rows,
    /// The batches since the last sync, which a power loss may discard.
    unsynced: Vec<Batch>,
    /// The fault that the next write or flush returns.
    fail_next: Option<Fault>,
    retired: bool,
    writes: u64,
    syncs: u64,
}

impl MemoryEngine {
    pub(crate) fn new(on_sync: SyncHook) -> Self {
        Self { inner: Mutex::default(), on_sync }
    }

    /// What is left after a crash now, as a new engine. Given the number of unsynced batches,
    /// `survivors` returns how many of the oldest are kept.
    pub fn after_crash(&self, survivors: impl FnOnce(usize) -> usize) -> Self {
        let inner = self.inner();
        let mut rows = inner.durable.clone();
        for batch in inner.unsynced.iter().take(survivors(inner.unsynced.len())) {
            apply(&mut rows, batch.clone());
        }

        let recovered = Inner { live: rows.clone(), durable: rows, ..Inner::default() };
        Self { inner: Mutex::new(recovered), on_sync: self.on_sync }
    }

    /// Makes the next write or flush fail without any effect.
    pub fn fail_next(&self, fault: Fault) {
        self.inner().fail_next = Some(fault);
    }

    /// Whether the engine has been replaced. On disk, its files would be deleted.
    pub(crate) fn is_retired(&self) -> bool {
        self.inner().retired
    }

    /// Flips a bit in the value of a space's `nth` row, in both the live and the durable copy.
    pub fn rot(&self, space: Space, nth: usize, byte: usize) {
        let mut inner = self.inner();
        inner.sync();
        let key = inner.live.keys().filter(|(of, _)| *of == space).nth(nth).cloned();

        let Inner { live, durable, .. } = &mut *inner;
        for rows in [live, durable] {
            if let Some(value) = key.as_ref().and_then(|key| rows.get_mut(key)) {
                let at = byte % value.len().max(1);
                if let Some(found) = value.get_mut(at) {
                    *found ^= 1;
                }
            }
        }
    }

    /// The number of batches written, and the number of syncs.
    pub fn counts(&self) -> (u64, u64) {
        let inner = self.inner();
        (inner.writes, inner.syncs)
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock()
    }

    fn sync(&self) -> Result<(), Fault> {
        (self.on_sync)()?;
        self.inner().sync();
        Ok(())
    }
}

impl Inner {
    fn sync(&mut self) {
        for batch in std::mem::take(&mut self.unsynced) {
            apply(&mut self.durable, batch);
        }
        self.syncs += 1;
    }

    fn fail(&mut self) -> Result<(), Fault> {
        self.fail_next.take().map_or(Ok(()), Err)
    }
}

fn apply(rows: &mut Rows, batch: Batch) {
    for op in batch.ops {
        match op {
            Op::Put(space, key, value) => match rows.entry((space, key)) {
                Occupied(mut row) => drop(row.insert(value)),
                Vacant(place) => drop(place.insert(value)),
            },
            Op::Delete(space, key) => drop(rows.remove(&(space, key))),
            Op::DeleteRange(space, from, to) => {
                let deleted: Vec<_> =
                    range(rows, space, &from, &to).map(|(key, _)| key.clone()).collect();
                for key in deleted {
                    rows.remove(&key);
                }
            }
        }
    }
}

fn range<'a>(
    rows: &'a Rows,
    space: Space,
    from: &[u8],
    to: &[u8],
) -> impl DoubleEndedIterator<Item = (&'a (Space, Vec<u8>), &'a Vec<u8>)> + use<'a> {
    // `BTreeMap::range` panics if the bounds are reversed.
    let to = to.max(from);
    rows.range((Bound::Included((space, from.to_vec())), Bound::Excluded((space, to.to_vec()))))
}

impl Engine for MemoryEngine {
    fn place(&self) -> String {
        "memory".to_owned()
    }

    fn get(&self, space: Space, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.inner().live.get(&(space, key.to_vec())).cloned())
    }

    fn scan(
        &self,
        space: Space,
        from: &[u8],
        to: &[u8],
        order: Order,
        visit: Visitor<'_>,
    ) -> Result<(), Fault> {
        // The rows are copied, so that a visitor can call the engine without a deadlock.
        let mut rows: Vec<(Vec<u8>, Vec<u8>)> = {
            let inner = self.inner();
            range(&inner.live, space, from, to)
                .map(|((_, key), value)| (key.clone(), value.clone()))
                .collect()
        };
        if order == Order::Descending {
            rows.reverse();
        }

        for (key, value) in rows {
            if visit(&key, &value)? == Visit::Stop {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: Batch, sync: bool) -> Result<(), Fault> {
        let mut inner = self.inner();
        inner.fail()?;
        inner.writes += 1;
        apply(&mut inner.live, batch.clone());
        inner.unsynced.push(batch);
        drop(inner);

        if sync { self.sync() } else { Ok(()) }
    }

    fn flush(&self) -> Result<(), Fault> {
        self.inner().fail()?;
        self.sync()
    }

    fn retire(&self) {
        self.inner().retired = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn power_loss_takes_what_was_not_synced_and_nothing_else() {
        let engine = MemoryEngine::default();
        let put = |key: &str, sync| {
            let mut batch = Batch::default();
            batch.put(Space::Log, key, "x");
            engine.write(batch, sync).unwrap();
        };
        put("a", false);
        put("b", true);
        put("c", false);
        let left = engine.after_crash(|_| 0);
        assert!(left.get(Space::Log, b"a").unwrap().is_some());
        assert!(left.get(Space::Log, b"b").unwrap().is_some());
        assert_eq!(left.get(Space::Log, b"c").unwrap(), None);
    }
}

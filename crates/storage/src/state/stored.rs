//! Compares the state in memory with its database, whose rows have checksums.
//!
//! Successive states share the objects that have not changed. A wrong object in the current state
//! is therefore also wrong in the one that the database holds, which is the one that is compared.

use std::sync::Arc;

use arc_swap::ArcSwap;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::Object;
use bailiwick_model::state::State;
use parking_lot::{Mutex, MutexGuard};

use super::load::read_watermark;
use crate::engine::{Batch, Engine, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys;
use crate::keys::watermark::Watermark;
use crate::planted_bugs::Planted;

/// Receives the space, the key and the value of each verified row.
pub(crate) type OnRow<'a> = &'a mut dyn FnMut(Space, &[u8], &[u8]) -> Result<(), Fault>;

/// The state's database, with the state that it holds.
pub(crate) struct StoredState {
    current: ArcSwap<Stored>,
    /// Held while the database is ahead of `current`.
    writing: Mutex<()>,
}

struct Stored {
    engine: Arc<dyn Engine>,
    state: State,
}

/// A stored state that is not overwritten until its scan has begun.
pub(crate) struct Pinned<'a> {
    stored: Arc<Stored>,
    writing: MutexGuard<'a, ()>,
}

impl StoredState {
    pub(crate) fn new(engine: Arc<dyn Engine>, state: State) -> Self {
        Self { current: ArcSwap::from_pointee(Stored { engine, state }), writing: Mutex::default() }
    }

    /// Writes the batch that leads to `state`, without a sync.
    pub(super) fn write(&self, batch: Batch, state: State) -> Result<(), Fault> {
        let _writing = self.writing.lock();
        let engine = self.current.load().engine.clone();
        engine.write(batch, false)?;
        self.replace(engine, state);
        Ok(())
    }

    /// Switches to another generation.
    pub(super) fn replace(&self, engine: Arc<dyn Engine>, state: State) {
        self.current.store(Arc::new(Stored { engine, state }));
    }

    /// Reads the watermark from the database.
    pub(crate) fn watermark(&self) -> Result<Watermark, Fault> {
        read_watermark(&*self.current.load_full().engine)
    }

    /// Compares one object with its row.
    pub(crate) fn verify_object(&self, id: &ObjectId) -> Result<(), Fault> {
        // The row may just have been written. Only that case waits for the persister.
        self.current.load_full().verify_object(id).or_else(|_| self.pin().stored.verify_object(id))
    }

    /// Holds up the persister until the result is scanned or dropped.
    pub(crate) fn pin(&self) -> Pinned<'_> {
        let writing = self.writing.lock();
        Pinned { stored: self.current.load_full(), writing }
    }
}

impl Pinned<'_> {
    /// The state and its watermark, which are verified only once [`Self::scan`] has succeeded.
    pub(crate) fn state(&self) -> Result<(State, Watermark), Fault> {
        Ok((self.stored.state.clone(), read_watermark(&*self.stored.engine)?))
    }

    /// Compares every object and then every outcome with its row, and passes it on if they match.
    pub(crate) fn scan(self, on_row: OnRow<'_>) -> Result<(), Fault> {
        let Self { stored, writing } = self;

        // A scan reads the rows as of its beginning, so writes can resume once both have begun.
        stored.scan(Space::Requests, on_row, |on_row| {
            stored.scan(Space::Objects, on_row, |_| {
                drop(writing);
                Ok(())
            })
        })
    }
}

impl Stored {
    fn verify_object(&self, id: &ObjectId) -> Result<(), Fault> {
        let key = keys::object::key(id);
        let row = self.engine.get(Space::Objects, &key)?;
        ensure_matches(&key, row.as_deref(), self.state.get(id).as_ref())
    }

    /// Verifies one space. `on_begun` runs before the first row, and also if there is none.
    fn scan(
        &self,
        space: Space,
        on_row: OnRow<'_>,
        on_begun: impl FnOnce(OnRow<'_>) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let mut on_begun = Some(on_begun);
        let mut begin = |on_row: OnRow<'_>| on_begun.take().map_or(Ok(()), |run| run(on_row));

        let mut rows = 0;
        self.engine.scan(space, &[0], keys::END, Order::Ascending, &mut |key, row| {
            begin(on_row)?;
            rows += 1;
            on_row(space, key, &self.verify_row(space, key, row)?)?;
            Ok(Visit::On)
        })?;
        begin(on_row)?;

        let in_memory = match space {
            Space::Objects => self.state.objects().count(),
            _requests => self.state.requests.len(),
        };
        if rows == in_memory { Ok(()) } else { Err(mismatch(space)) }
    }

    /// Returns a row in this build's encoding, if memory has the same value.
    fn verify_row(&self, space: Space, key: &[u8], row: &[u8]) -> Result<Vec<u8>, Fault> {
        let (on_disk, in_memory) = if space == Space::Objects {
            let object = keys::object::decode(key, row)?;
            let in_memory = self.state.get(&object.id());
            (keys::object::value(&object), in_memory.as_ref().map(keys::object::value))
        } else {
            let (id, recorded) = keys::request::decode(key, row)?;
            let in_memory = self.state.requests.get(&id);
            (keys::request::value(&recorded), in_memory.map(|it| keys::request::value(it)))
        };

        in_memory
            .filter(|value| *value == on_disk || Planted::TrustMemory.is_active())
            .ok_or_else(|| mismatch(space))
    }
}

/// Checks that an object in memory is the one in a row, or that neither exists.
pub(super) fn ensure_matches(
    key: &[u8],
    row: Option<&[u8]>,
    object: Option<&Object>,
) -> Result<(), Fault> {
    let in_memory = object.map(keys::object::value);
    if row == in_memory.as_deref() || Planted::TrustMemory.is_active() {
        return Ok(());
    }

    // An older release may have encoded the same object differently.
    let on_disk = row.map(|row| keys::object::decode(key, row)).transpose()?;
    if on_disk.as_ref().map(keys::object::value) == in_memory {
        return Ok(());
    }
    Err(mismatch(Space::Objects))
}

/// The fault names no object, because every organisation can read it as an alarm.
fn mismatch(space: Space) -> Fault {
    let cause = "the state in memory does not match its database (check the machine's memory)";
    Fault::corrupt(space.name(), cause).in_state()
}

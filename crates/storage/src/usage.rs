//! A small node-local database, separate from the state, that records when grants were used.
//! Other observations of the node, such as calls and denials, each have a [`Section`] of it.
//!
//! The data is advisory, so no fault in it prevents a start or stops the node. If uses have been
//! lost, a new observation window begins. Data that cannot be written stays in memory.

mod section;

use std::collections::BTreeMap;
#[cfg(feature = "rocksdb")]
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;

use bailiwick_model::ids::Tick;
use parking_lot::Mutex;

pub use self::section::{Section, SectionChange, SectionRow, SectionWriter};
use crate::engine::{Batch, Condition, Engine, MemoryEngine, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys::{self, usage as family};
use crate::repair::Part;

/// The database's name in a data directory.
#[cfg(feature = "rocksdb")]
const DIRECTORY: &str = "usage";

/// When a grant was used, in minutes since 1970, by the node's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UsageMark {
    /// The first recorded use.
    pub first: u32,
    /// The last recorded use.
    pub last: u32,
}

/// The observation window, which shows how meaningful the absence of a use is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct UsageWindow {
    /// When recording began. It includes any time for which the node was down.
    pub since: Tick,
    /// The number of uses since then that were dropped for lack of capacity.
    pub missed: u64,
}

/// The usage of one grant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UsageRow {
    /// The organisation's code.
    pub org: String,
    /// The policy's name for the grant.
    pub grant: String,
    /// The first and the last use.
    pub mark: UsageMark,
}

/// The contents of the database when it was opened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UsageRead {
    /// The observation window.
    pub window: UsageWindow,
    /// The rows, ordered by organisation and grant.
    pub rows: Vec<UsageRow>,
}

/// The usage database.
pub struct UsageStore {
    connection: Arc<Mutex<Connection>>,
    /// The rows that were read when it was opened, until their owners take them.
    sections: BTreeMap<Section, Vec<SectionRow>>,
}

/// What the writers share. After a failure to open or write the database, the next write reopens it.
struct Connection {
    engine: Option<Arc<dyn Engine>>,
    /// `None` if the database is only in memory.
    directory: Option<PathBuf>,
    /// Raised whenever the database may have lost a write.
    generation: u64,
}

impl UsageStore {
    /// Opens the database of a data directory, and recreates it after any fault except a full or
    /// failing disk. If that fails, it starts empty, and each write tries to open it again.
    #[cfg(feature = "rocksdb")]
    pub fn open(data: &Path, now: Tick) -> (Self, UsageRead) {
        use crate::engine::{Database, RocksEngine};

        let directory = data.join(DIRECTORY);
        let opened = RocksEngine::open(&directory, Database::Usage)
            .and_then(|engine| Self::load(Arc::new(engine), now));
        let opened = match opened {
            Ok(opened) => Ok(opened),
            // The data may be intact, so a transient fault must not delete it.
            Err(fault) if fault.kind.is_transient() => Err(fault),
            Err(fault) => recreate(&directory, &fault).and_then(|engine| Self::load(engine, now)),
        };

        let (store, read) = opened.unwrap_or_else(|fault| {
            tracing::warn!(
                error = %fault,
                "cannot store grant usage data: resetting it and keeping it in memory until it can \
                 be written"
            );
            (Self::new(None), Self::memory(now).1)
        });
        store.connection.lock().directory = Some(directory);
        (store, read)
    }

    /// Replaces the database with an empty one after [`Self::write`] has found it damaged. The
    /// caller must then write all of its rows again.
    #[cfg(feature = "rocksdb")]
    pub fn recreate(&mut self, damage: &Fault) -> Result<(), Fault> {
        let mut connection = self.connection.lock();
        if let Some(directory) = connection.directory.clone() {
            connection.generation += 1;
            connection.engine = None;
            connection.engine = Some(recreate(&directory, damage)?);
        }
        Ok(())
    }

    /// Creates an empty database in memory.
    pub fn memory(now: Tick) -> (Self, UsageRead) {
        let window = UsageWindow { since: now, missed: 0 };
        (Self::new(Some(Arc::new(MemoryEngine::default()))), UsageRead { window, rows: Vec::new() })
    }

    fn new(engine: Option<Arc<dyn Engine>>) -> Self {
        let connection = Connection { engine, directory: None, generation: 0 };
        Self { connection: Arc::new(Mutex::new(connection)), sections: BTreeMap::new() }
    }

    #[cfg_attr(
        not(feature = "rocksdb"),
        expect(dead_code, reason = "only what is on a disk is read back")
    )]
    fn load(engine: Arc<dyn Engine>, now: Tick) -> Result<(Self, UsageRead), Fault> {
        // The rows that are left are true, but no longer show that a grant was not used.
        let mut stored = engine.get(Space::Usage, family::WINDOW)?;
        if let Condition::Truncated(damage) = engine.condition() {
            Part::Usage.record_repair(&damage);
            stored = None;
        }

        let window = match stored {
            Some(value) => family::decode_window(&value)?,
            None => {
                let window = UsageWindow { since: now, missed: 0 };
                let mut batch = Batch::default();
                batch.put(Space::Usage, family::WINDOW, family::window(window));
                engine.write(batch, true)?;
                window
            }
        };

        let mut rows = Vec::new();
        engine.scan(
            Space::Usage,
            family::FIRST,
            keys::END,
            Order::Ascending,
            &mut |key, value| {
                let (org, grant, mark) = family::decode(key, value)?;
                rows.push(UsageRow { org, grant, mark });
                Ok(Visit::On)
            },
        )?;

        let sections = section::read_all(&*engine)?;
        Ok((Self { sections, ..Self::new(Some(engine)) }, UsageRead { window, rows }))
    }

    /// Removes deleted rows from the database's files.
    pub fn compact(&self) -> Result<bool, Fault> {
        self.connection.lock().compact()
    }

    /// Writes the window and the changed rows atomically, and syncs them. A grant without a mark is
    /// deleted.
    pub fn write<'a>(
        &mut self,
        window: UsageWindow,
        changed: impl IntoIterator<Item = (&'a str, &'a str, Option<UsageMark>)>,
    ) -> Result<(), Fault> {
        let mut batch = Batch::default();
        batch.put(Space::Usage, family::WINDOW, family::window(window));
        for (org, grant, mark) in changed {
            match mark {
                Some(mark) => batch.put(Space::Usage, family::key(org, grant), family::value(mark)),
                None => batch.delete(Space::Usage, family::key(org, grant)),
            }
        }
        self.connection.lock().write(batch)
    }
}

impl Connection {
    /// Writes a batch, and syncs it.
    fn write(&mut self, batch: Batch) -> Result<(), Fault> {
        let engine = self.engine.take().map_or_else(|| self.reopen(), Ok)?;
        let written = engine.write(batch, true);

        // After a failed write, RocksDB accepts no other until it is reopened.
        if written.is_ok() || self.directory.is_none() {
            self.engine = Some(engine);
        }
        self.generation += u64::from(written.is_err());
        written
    }

    fn compact(&self) -> Result<bool, Fault> {
        self.engine
            .as_ref()
            .map_or(Ok(false), |engine| engine.compact(crate::engine::Database::Usage))
    }

    #[cfg(feature = "rocksdb")]
    fn reopen(&self) -> Result<Arc<dyn Engine>, Fault> {
        use crate::engine::{Database, RocksEngine};

        let directory = self.directory.as_deref().unwrap_or(Path::new(DIRECTORY));
        let open =
            if crate::disk::exists(directory)? { RocksEngine::open } else { RocksEngine::create };
        Ok(Arc::new(open(directory, Database::Usage)?))
    }

    #[cfg(not(feature = "rocksdb"))]
    fn reopen(&self) -> Result<Arc<dyn Engine>, Fault> {
        Ok(Arc::new(MemoryEngine::default()))
    }
}

/// Creates an empty database in place of one that is missing or damaged.
#[cfg(feature = "rocksdb")]
fn recreate(directory: &Path, damage: &Fault) -> Result<Arc<dyn Engine>, Fault> {
    use crate::engine::{Database, RocksEngine};
    use crate::{disk, repair};

    let is_repair = disk::exists(directory)?;
    if let Some(data) = directory.parent().filter(|_| is_repair) {
        repair::set_aside(data, &[directory.to_owned()])?;
    }

    let engine = RocksEngine::create(directory, Database::Usage)?;
    if is_repair {
        Part::Usage.record_repair(damage);
    }
    Ok(Arc::new(engine))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::FaultKind;

    const NOW: Tick = Tick(1_700_000_000_000);

    fn written(engine: &MemoryEngine) -> UsageRead {
        UsageStore::load(Arc::new(engine.after_crash(|_| 0)), Tick(NOW.0 + 1)).unwrap().1
    }

    #[test]
    fn marks_and_the_window_survive_and_a_mark_is_replaced_or_forgotten() {
        let (mut store, read) = UsageStore::load(Arc::new(MemoryEngine::default()), NOW).unwrap();
        assert_eq!(
            read,
            UsageRead { window: UsageWindow { since: NOW, missed: 0 }, rows: Vec::new() }
        );
        let window = UsageWindow { missed: 2, ..read.window };
        let mark = |last| Some(UsageMark { first: 1, last });
        store
            .write(
                window,
                [
                    ("acme", "02\tPOS", mark(1)),
                    ("acme", "02\tAdmin", mark(1)),
                    ("beta", "02\tPOS", mark(1)),
                ],
            )
            .unwrap();
        store
            .write(
                window,
                [
                    ("acme", "02\tPOS", mark(4)),
                    ("acme", "02\tAdmin", None),
                    ("beta", "02\tKiosk", None),
                ],
            )
            .unwrap();
        let rows = [("acme", 4), ("beta", 1)].map(|(org, last)| UsageRow {
            org: org.into(),
            grant: "02\tPOS".into(),
            mark: UsageMark { first: 1, last },
        });
        let engine = store.connection.lock().engine.clone().unwrap();
        let read = UsageStore::load(engine, Tick(NOW.0 + 1)).unwrap().1;
        assert_eq!(
            read,
            UsageRead { window, rows: rows.to_vec() },
            "the window is that of the first time"
        );
    }

    #[test]
    fn what_was_written_survives_the_loss_of_power() {
        let engine = Arc::new(MemoryEngine::default());
        let (mut store, read) = UsageStore::load(engine.clone(), NOW).unwrap();
        store
            .write(read.window, [("acme", "02\tPOS", Some(UsageMark { first: 1, last: 1 }))])
            .unwrap();
        assert_eq!(written(&engine).rows.len(), 1);
        assert_eq!(written(&engine).window.since, NOW);
    }

    #[test]
    fn a_rotten_row_is_told_from_a_sound_one() {
        let engine = Arc::new(MemoryEngine::default());
        let (mut store, read) = UsageStore::load(engine.clone(), NOW).unwrap();
        store
            .write(read.window, [("acme", "02\tPOS", Some(UsageMark { first: 1, last: 1 }))])
            .unwrap();
        for (nth, what) in [(0, "the window"), (1, "a mark")] {
            engine.rot(Space::Usage, nth, 9);
            let fault = UsageStore::load(Arc::new(engine.after_crash(|_| 0)), NOW).err().unwrap();
            assert_eq!(fault.kind, FaultKind::Corrupt, "{what}");
            engine.rot(Space::Usage, nth, 9);
        }
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn on_disk_it_survives_and_what_is_damaged_is_begun_anew() {
        let data = tempfile::tempdir().unwrap();
        let (mut store, read) = UsageStore::open(data.path(), NOW);
        assert_eq!(read.window.since, NOW);
        store
            .write(read.window, [("acme", "02\tPOS", Some(UsageMark { first: 1, last: 2 }))])
            .unwrap();
        drop(store);
        let later = Tick(NOW.0 + 60_000);
        let (store, read) = UsageStore::open(data.path(), later);
        assert_eq!((read.window.since, read.rows.len()), (NOW, 1));
        drop(store);
        std::fs::write(data.path().join(DIRECTORY).join("CURRENT"), "nonsense").unwrap();
        let (_store, read) = UsageStore::open(data.path(), later);
        assert_eq!(
            read,
            UsageRead { window: UsageWindow { since: later, missed: 0 }, rows: Vec::new() }
        );
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn what_could_not_be_opened_is_written_once_it_can_be() {
        let data = tempfile::tempdir().unwrap();
        std::fs::write(data.path().join(DIRECTORY), "in the way").unwrap();
        let (mut store, read) = UsageStore::open(data.path(), NOW);
        let mut write = || {
            store.write(read.window, [("acme", "02\tPOS", Some(UsageMark { first: 1, last: 2 }))])
        };
        assert!(write().is_err());
        std::fs::remove_file(data.path().join(DIRECTORY)).unwrap();
        write().unwrap();
        drop(store);
        assert_eq!(UsageStore::open(data.path(), Tick(NOW.0 + 60_000)).1.rows.len(), 1);
    }
}

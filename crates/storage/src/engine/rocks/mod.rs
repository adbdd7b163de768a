//! The RocksDB engine. Every batch goes to RocksDB's write-ahead log (WAL). `manual_wal_flush` and
//! WAL recycling stay off, and a batch survives a killed process even without a sync.
//!
//! RocksDB passes over some damage in silence, so the engine does not rely on its recovery. Each
//! batch carries two records of ours: the database's `checksum`, and how far the database had been
//! synced. `open` uses them to tell a power loss from damage, with `tails` and `sync_mark`.

mod checksum;
mod open;
pub(crate) mod record_log;
mod sync_mark;
mod tails;

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use parking_lot::Mutex;
use rocksdb::{
    BottommostLevelCompaction, ColumnFamily, CompactOptions, DB, ErrorKind, ReadOptions,
    WriteBatch, WriteOptions,
};

use super::{Batch, Condition, Database, Engine, Op, Order, Space, Visit, Visitor};
use crate::disk;
use crate::fault::{Fault, FaultKind};
use checksum::{Checksum, StoredChecksum};
pub(crate) use open::Checks;
use sync_mark::SyncMark;

/// The largest key space that is compacted on request, which rewrites all of it.
const COMPACTED_BYTES_MAX: u64 = 256 << 20;

/// A RocksDB database.
pub struct RocksEngine {
    // Fields are dropped in order, so the database is closed before its directory is deleted.
    db: DB,
    directory: Directory,
    condition: Condition,
    /// Held for the whole of a write or a sync.
    writes: Mutex<WriteState>,
}

/// What the next batch records about the earlier ones.
struct WriteState {
    checksum: Checksum,
    /// The sequence number that is stored with that checksum.
    written: u64,
    /// The sequence number up to which the database is durable.
    synced: u64,
    /// `None` if the database is read-only.
    mark: Option<SyncMark>,
}

impl WriteState {
    fn new(checksum: Checksum, synced: u64) -> Self {
        Self { checksum, written: synced, synced, mark: None }
    }

    fn record_sync(&mut self) {
        self.synced = self.written;
        if let Some(mark) = &self.mark {
            mark.raise(self.synced);
        }
    }
}

/// The directory of a database.
struct Directory {
    path: PathBuf,
    obsolete: OnceLock<PathBuf>,
}

impl Directory {
    fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), obsolete: OnceLock::new() }
    }

    fn delete_when_closed(&self, obsolete: PathBuf) {
        self.obsolete.get_or_init(|| obsolete);
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        if let Some(Err(fault)) = self.obsolete.get().map(|path| disk::remove_directory(path)) {
            // The next start deletes it.
            tracing::warn!(path = fault.place, fault.cause, "cannot remove an obsolete directory");
        }
    }
}

impl RocksEngine {
    fn family(&self, space: Space) -> Result<&ColumnFamily, Fault> {
        self.db.cf_handle(space.name()).ok_or_else(|| {
            Fault::new(
                FaultKind::Missing,
                self.place(),
                format_args!("column family `{}` is missing", space.name()),
            )
        })
    }

    fn fault(&self, error: &rocksdb::Error) -> Fault {
        fault(&self.directory.path, error)
    }

    fn add_operations(&self, batch: &Batch, write: &mut WriteBatch) -> Result<(), Fault> {
        for op in &batch.ops {
            let family = self.family(op.space())?;
            match op {
                Op::Put(_, key, value) => write.put_cf(family, key, value),
                Op::Delete(_, key) => write.delete_cf(family, key),
                Op::DeleteRange(_, from, to) => write.delete_range_cf(family, from, to),
            }
        }
        Ok(())
    }
}

/// Classifies a RocksDB error. The bindings expose the cause of an I/O error only as text.
fn fault(path: &Path, error: &rocksdb::Error) -> Fault {
    let text = error.as_ref();
    let kind = if text.contains("No space left on device") || text.contains("Disk quota exceeded") {
        FaultKind::Full
    } else {
        match error.kind() {
            // A damaged file can also look like an unknown format or a wrong option.
            ErrorKind::Corruption | ErrorKind::NotSupported | ErrorKind::InvalidArgument => {
                FaultKind::Corrupt
            }
            // A file that the manifest lists does not exist.
            ErrorKind::NotFound => FaultKind::Missing,
            ErrorKind::IOError if text.contains("No such file") => FaultKind::Missing,
            _other => FaultKind::Io,
        }
    };
    Fault::new(kind, path.display().to_string(), text)
}

impl Engine for RocksEngine {
    fn place(&self) -> String {
        self.directory.path.display().to_string()
    }

    fn condition(&self) -> Condition {
        self.condition.clone()
    }

    fn get(&self, space: Space, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        self.db.get_cf(self.family(space)?, key).map_err(|e| self.fault(&e))
    }

    fn scan(
        &self,
        space: Space,
        from: &[u8],
        to: &[u8],
        order: Order,
        visit: Visitor<'_>,
    ) -> Result<(), Fault> {
        if from >= to {
            return Ok(());
        }

        // Snapshots and scrubs scan whole tables, which would displace every cached block.
        let mut read = ReadOptions::default();
        read.fill_cache(false);
        read.set_iterate_lower_bound(from);
        read.set_iterate_upper_bound(to);
        let mut rows = self.db.raw_iterator_cf_opt(self.family(space)?, read);
        match order {
            Order::Ascending => rows.seek_to_first(),
            Order::Descending => rows.seek_to_last(),
        }

        while let Some((key, value)) = rows.item() {
            match (visit(key, value)?, order) {
                (Visit::Stop, _) => break,
                (Visit::On, Order::Ascending) => rows.next(),
                (Visit::On, Order::Descending) => rows.prev(),
            }
        }
        rows.status().map_err(|e| self.fault(&e))
    }

    fn write(&self, batch: Batch, sync: bool) -> Result<(), Fault> {
        let mut writes = self.writes.lock();
        writes.checksum.update(self, &batch)?;

        // The log data comes first, where `record_log` reads it. Each operation, and the checksum,
        // takes one sequence number.
        let sequence = self.db.latest_sequence_number() + batch.ops.len() as u64 + 1;
        let mut write = WriteBatch::default();
        write.put_log_data(writes.synced.to_be_bytes());
        self.add_operations(&batch, &mut write)?;
        write.put(checksum::KEY, StoredChecksum { sequence, sum: writes.checksum.sum }.encode());

        let mut options = WriteOptions::default();
        options.set_sync(sync);
        self.db.write_opt(write, &options).map_err(|e| self.fault(&e))?;

        writes.written = sequence;
        if sync {
            writes.record_sync();
        }
        Ok(())
    }

    fn flush(&self) -> Result<(), Fault> {
        let mut writes = self.writes.lock();
        self.db.flush_wal(true).map_err(|e| self.fault(&e))?;
        writes.record_sync();
        Ok(())
    }

    fn compact(&self, database: Database) -> Result<bool, Fault> {
        let mut options = CompactOptions::default();
        options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);

        // The write-ahead logs are deleted once every column family is flushed.
        self.db.flush().map_err(|e| self.fault(&e))?;

        let mut is_complete = true;
        for space in database.spaces() {
            let family = self.family(*space)?;
            self.db.flush_cf(family).map_err(|e| self.fault(&e))?;

            let bytes = self.db.property_int_value_cf(family, "rocksdb.live-sst-files-size");
            if bytes.map_err(|e| self.fault(&e))?.is_some_and(|bytes| bytes > COMPACTED_BYTES_MAX) {
                is_complete = false;
            } else {
                self.db.compact_range_cf_opt(family, None::<&[u8]>, None::<&[u8]>, &options);
            }
        }
        Ok(is_complete)
    }

    fn size(&self, space: Space) -> Result<u64, Fault> {
        let mut bytes = 0;
        for property in ["rocksdb.live-sst-files-size", "rocksdb.cur-size-all-mem-tables"] {
            let value = self.db.property_int_value_cf(self.family(space)?, property);
            bytes += value.map_err(|e| self.fault(&e))?.unwrap_or(0);
        }
        Ok(bytes)
    }

    fn reclaim(&self, space: Space, end: &[u8]) -> Result<(), Fault> {
        self.db.compact_range_cf(self.family(space)?, None::<&[u8]>, Some(end));
        Ok(())
    }

    fn retire(&self) {
        self.directory.delete_when_closed(self.directory.path.clone());
    }
}

impl std::fmt::Debug for RocksEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RocksEngine").field("path", &self.directory.path).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt;

    use super::open::{INFO_LOG_BYTES_MAX, INFO_LOGS_KEPT};
    use super::*;

    #[test]
    fn only_its_owner_may_read_its_directory() {
        let above = tempfile::tempdir().unwrap();
        let directory = above.path().join("raft");
        let mode = || std::fs::metadata(&directory).unwrap().permissions().mode() & 0o777;
        drop(RocksEngine::create(&directory, Database::Raft).unwrap());
        assert_eq!(mode(), 0o700);
        std::fs::set_permissions(&directory, Permissions::from_mode(0o755)).unwrap();
        drop(RocksEngine::open(&directory, Database::Raft).unwrap());
        assert_eq!(mode(), 0o700);
    }

    #[test]
    fn its_own_log_is_bounded_in_files_and_in_bytes() {
        let directory = tempfile::tempdir().unwrap();
        drop(RocksEngine::create(directory.path(), Database::Raft).unwrap());
        let files = std::fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
        let options = files
            .filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("OPTIONS-"))
            .max()
            .unwrap();
        let text = std::fs::read_to_string(options).unwrap();
        for option in [
            format!("keep_log_file_num={INFO_LOGS_KEPT}\n"),
            format!("max_log_file_size={INFO_LOG_BYTES_MAX}\n"),
        ] {
            assert!(text.contains(&option), "no {option} in {text}");
        }
    }
}

//! The engine on disk: RocksDB under the options that were found to lose nothing.
//!
//! - Log: write-ahead log synced; `TolerateCorruptedTailRecords`, which leaves out a last batch
//!   that is cut short, and refuses damage. A last batch that has holes is left out too, by
//!   `write_ahead`; no recycling of write-ahead logs (with it every write without one fails); no
//!   `manual_wal_flush`.
//! - State and usage: a write-ahead log that is synced now and then; small memtables. After a loss
//!   of power it is read up to the first record that didn't reach the disk.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use rocksdb::{
    BottommostLevelCompaction, ColumnFamily, ColumnFamilyDescriptor, CompactOptions, DB,
    DBRecoveryMode, IteratorMode, Options, ReadOptions, WriteBatch, WriteOptions,
};

use super::{Batch, Database, Engine, Op, Order, Space, Visit, Visitor, write_ahead};
use crate::disk;
use crate::fault::{Fault, FaultKind};

/// Bytes of a memtable of the state: small, since the log can repeat what is in it.
const STATE_MEMTABLE_BYTES: usize = 4 << 20;
/// Bytes of a memtable of the log: after a crash as much is read and written out before anything
/// else begins.
const LOG_MEMTABLE_BYTES: usize = 8 << 20;
/// Bytes of write-ahead logs: the marks are few, and would keep every old file alive that one of
/// them is in.
const WAL_BYTES_MAX: u64 = 4 * LOG_MEMTABLE_BYTES as u64;
/// Threads for flushes and compactions of one database: a node shares its machine with its
/// listeners.
const BACKGROUND_JOBS: i32 = 2;
/// Files of RocksDB's own log that are kept, and the bytes of each.
const INFO_LOGS_KEPT: usize = 4;
const INFO_LOG_BYTES_MAX: usize = 16 << 20;

/// The largest key space that is compacted on request, which rewrites all of it.
const COMPACTED_BYTES_MAX: u64 = 256 << 20;

/// A database of RocksDB.
pub struct RocksEngine {
    // Closed before the directory is removed: fields are dropped in this order.
    db: DB,
    directory: Directory,
}

struct Directory {
    path: PathBuf,
    retired: AtomicBool,
}

impl Drop for Directory {
    fn drop(&mut self) {
        if self.retired.load(Ordering::Acquire)
            && let Err(error) = std::fs::remove_dir_all(&self.path)
        {
            // Swept again at the next start.
            tracing::warn!(
                path = %self.path.display(),
                %error,
                "cannot remove an old state generation"
            );
        }
    }
}

impl RocksEngine {
    /// Opens a database that exists.
    pub fn open(path: &Path, which: Database) -> Result<Self, Fault> {
        if !path.join("CURRENT").is_file() {
            return Err(Fault::new(
                FaultKind::Missing,
                path.join("CURRENT").display().to_string(),
                "the database file is missing",
            ));
        }
        // Earlier versions let every user of the machine read some folders. Only the owner of a
        // directory can change that.
        drop(std::fs::set_permissions(path, Permissions::from_mode(0o700)));
        Self::open_with(path, which, false)
    }

    /// Makes a database that does not exist.
    pub fn create(path: &Path, which: Database) -> Result<Self, Fault> {
        disk::make_folder(path)?;
        Self::open_with(path, which, true)
    }

    fn open_with(path: &Path, which: Database, new: bool) -> Result<Self, Fault> {
        let mode = match which {
            Database::Raft => DBRecoveryMode::TolerateCorruptedTailRecords,
            Database::State | Database::Usage => DBRecoveryMode::PointInTime,
        };
        match Self::open_in(path, which, new, mode) {
            Err(fault)
                if which == Database::Raft
                    && fault.kind == FaultKind::Corrupt
                    && write_ahead::is_only_torn(path).unwrap_or(false) =>
            {
                tracing::warn!(
                    path = %path.display(),
                    "discarded an unacknowledged write torn by a power failure"
                );
                Self::open_in(path, which, new, DBRecoveryMode::PointInTime)
            }
            opened => opened,
        }
    }

    fn open_in(
        path: &Path,
        which: Database,
        new: bool,
        mode: DBRecoveryMode,
    ) -> Result<Self, Fault> {
        let mut options = Options::default();
        options.create_if_missing(new);
        options.create_missing_column_families(new);
        options.set_paranoid_checks(true);
        options.set_wal_recovery_mode(mode);
        options.set_max_background_jobs(BACKGROUND_JOBS);
        options.set_keep_log_file_num(INFO_LOGS_KEPT);
        options.set_max_log_file_size(INFO_LOG_BYTES_MAX);
        options.set_atomic_flush(which == Database::State);
        options.set_max_total_wal_size(WAL_BYTES_MAX);
        let families = which.spaces().iter().map(|space| {
            let mut family = Options::default();
            family.set_compression_type(rocksdb::DBCompressionType::Lz4);
            family.set_write_buffer_size(match which {
                Database::Raft => LOG_MEMTABLE_BYTES,
                Database::State | Database::Usage => STATE_MEMTABLE_BYTES,
            });
            ColumnFamilyDescriptor::new(space.name(), family)
        });
        let default = ColumnFamilyDescriptor::new("default", Options::default());
        let db = DB::open_cf_descriptors(&options, path, families.chain([default]))
            .map_err(|e| fault(path, &e))?;
        let directory = Directory { path: path.to_owned(), retired: AtomicBool::new(false) };
        Ok(Self { db, directory })
    }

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
}

fn fault(path: &Path, error: &rocksdb::Error) -> Fault {
    let text = error.as_ref();
    let kind = if text.contains("No space left on device") || text.contains("Disk quota exceeded") {
        FaultKind::Full
    } else {
        match error.kind() {
            rocksdb::ErrorKind::Corruption => FaultKind::Corrupt,
            // A file that the manifest names and the directory lacks.
            rocksdb::ErrorKind::NotFound => FaultKind::Missing,
            rocksdb::ErrorKind::IOError if text.contains("No such file") => FaultKind::Missing,
            _other => FaultKind::Io,
        }
    };
    Fault::new(kind, path.display().to_string(), text)
}

impl Engine for RocksEngine {
    fn place(&self) -> String {
        self.directory.path.display().to_string()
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
        let mut read = ReadOptions::default();
        read.set_iterate_lower_bound(from);
        read.set_iterate_upper_bound(to);
        let mode = match order {
            Order::Up => IteratorMode::Start,
            Order::Down => IteratorMode::End,
        };
        for row in self.db.iterator_cf_opt(self.family(space)?, read, mode) {
            let (key, value) = row.map_err(|e| self.fault(&e))?;
            if visit(&key, &value)? == Visit::Stop {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: Batch, sync: bool) -> Result<(), Fault> {
        let mut write = WriteBatch::default();
        for op in &batch.ops {
            match op {
                Op::Put(space, key, value) => write.put_cf(self.family(*space)?, key, value),
                Op::Delete(space, key) => write.delete_cf(self.family(*space)?, key),
                Op::DeleteRange(space, from, to) => {
                    write.delete_range_cf(self.family(*space)?, from, to)
                }
            }
        }
        let mut options = WriteOptions::default();
        options.set_sync(sync);
        self.db.write_opt(write, &options).map_err(|e| self.fault(&e))
    }

    fn flush(&self) -> Result<(), Fault> {
        self.db.flush_wal(true).map_err(|e| self.fault(&e))
    }

    fn compact(&self, database: Database) -> Result<bool, Fault> {
        let mut options = CompactOptions::default();
        options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
        let mut is_complete = true;
        for space in database.spaces() {
            let family = self.family(*space)?;
            // The write-ahead logs are deleted once every key space is flushed.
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
        self.directory.retired.store(true, Ordering::Release);
    }
}

impl std::fmt::Debug for RocksEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RocksEngine").field("path", &self.directory.path).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_owner_may_read_its_folder() {
        let above = tempfile::tempdir().unwrap();
        let directory = above.path().join("raft");
        let mode = || std::fs::metadata(&directory).unwrap().permissions().mode() & 0o777;
        drop(RocksEngine::create(&directory, Database::Raft).unwrap());
        assert_eq!(mode(), 0o700);
        std::fs::set_permissions(&directory, Permissions::from_mode(0o755)).unwrap();
        drop(RocksEngine::open(&directory, Database::Raft).unwrap());
        assert_eq!(mode(), 0o700);
    }

    /// As some file systems leave it: the file has its length, and some of its sectors were never
    /// written.
    #[test]
    fn a_last_write_that_a_loss_of_power_has_torn_is_left_out_and_damage_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let db = RocksEngine::create(directory.path(), Database::Raft).unwrap();
        for key in [1, 2, 3] {
            let mut batch = Batch::default();
            batch.put(Space::Log, vec![key], vec![key; 100_000]);
            db.write(batch, true).unwrap();
        }
        // The keys that are there after sectors around a place are lost, or bits flipped, in a
        // copy.
        let after = |at: f64, value: fn(u8) -> u8| {
            let copy = tempfile::tempdir().unwrap();
            for file in
                std::fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path())
            {
                let mut bytes = std::fs::read(&file).unwrap();
                if file.extension().is_some_and(|end| end == "log") && !bytes.is_empty() {
                    let from = (bytes.len() as f64 * at) as usize / 4_096 * 4_096;
                    bytes[from..from + 4_096].iter_mut().for_each(|byte| *byte = value(*byte));
                }
                std::fs::write(copy.path().join(file.file_name().unwrap()), bytes).unwrap();
            }
            let db = RocksEngine::open(copy.path(), Database::Raft).map_err(|fault| fault.kind)?;
            Ok([1, 2, 3].map(|key| db.get(Space::Log, &[key]).unwrap().is_some()))
        };
        assert_eq!(after(0.5, |byte| byte), Ok([true, true, true]));
        assert_eq!(after(0.9, |_| 0), Ok([true, true, false]), "torn");
        assert_eq!(
            after(0.9, |byte| byte ^ 1),
            Err(FaultKind::Corrupt),
            "rotten, and it may have been confirmed"
        );
        assert_eq!(after(0.5, |_| 0), Err(FaultKind::Corrupt), "another batch follows");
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

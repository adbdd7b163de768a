//! The RocksDB engine. Every batch goes to RocksDB's write-ahead log (WAL). `manual_wal_flush` and
//! WAL recycling stay off, and a batch survives a killed process even without a sync.
//!
//! The databases recover differently after a power loss:
//!
//! - The Raft log discards a last batch that is truncated or torn, which was never acknowledged.
//!   Any other corruption is an error, because it may affect an acknowledged batch.
//! - The state and the usage data are recovered up to the first invalid WAL record. The Raft log
//!   then restores the rest of the state.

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

/// The size of a memtable of the state or the usage data.
const STATE_MEMTABLE_BYTES: usize = 4 << 20;
/// The size of a memtable of the log. After a crash, this much is replayed before the node starts.
const LOG_MEMTABLE_BYTES: usize = 8 << 20;
/// The total size of a database's WAL files. Without a limit, the rarely flushed `marks` family
/// would keep every file that it has a record in.
const WAL_BYTES_MAX: u64 = 4 * LOG_MEMTABLE_BYTES as u64;
/// The threads for one database's flushes and compactions, which share the machine with requests.
const BACKGROUND_JOBS: i32 = 2;
/// The number of RocksDB's diagnostic log files that are kept, and the size of each.
const INFO_LOGS_KEPT: usize = 4;
const INFO_LOG_BYTES_MAX: usize = 16 << 20;

/// The largest key space that is compacted on request, which rewrites all of it.
const COMPACTED_BYTES_MAX: u64 = 256 << 20;

/// A RocksDB database.
pub struct RocksEngine {
    // Fields are dropped in order, so the database is closed before its directory is deleted.
    db: DB,
    directory: Directory,
}

/// Deletes the directory of a retired database when dropped.
struct Directory {
    path: PathBuf,
    retired: AtomicBool,
}

impl Drop for Directory {
    fn drop(&mut self) {
        if self.retired.load(Ordering::Acquire)
            && let Err(error) = std::fs::remove_dir_all(&self.path)
        {
            // The next start deletes it.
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
    pub fn open(path: &Path, database: Database) -> Result<Self, Fault> {
        if !path.join("CURRENT").is_file() {
            return Err(Fault::new(
                FaultKind::Missing,
                path.join("CURRENT").display().to_string(),
                "the database file is missing",
            ));
        }

        // Older builds created world-readable directories. Only the owner can change that, so a
        // failure is ignored.
        drop(std::fs::set_permissions(path, Permissions::from_mode(0o700)));
        Self::open_with_recovery(path, database, false)
    }

    /// Creates a new database.
    pub fn create(path: &Path, database: Database) -> Result<Self, Fault> {
        disk::create_directory(path)?;
        Self::open_with_recovery(path, database, true)
    }

    fn open_with_recovery(path: &Path, database: Database, create: bool) -> Result<Self, Fault> {
        let mode = match database {
            Database::Raft => DBRecoveryMode::TolerateCorruptedTailRecords,
            Database::State | Database::Usage => DBRecoveryMode::PointInTime,
        };

        match Self::open_in_mode(path, database, create, mode) {
            // The log's mode accepts a truncated last batch, but not one with unwritten sectors.
            // `PointInTime` would also hide real corruption, so the WAL is inspected first.
            Err(fault)
                if database == Database::Raft
                    && fault.kind == FaultKind::Corrupt
                    && write_ahead::is_only_torn(path).unwrap_or(false) =>
            {
                tracing::warn!(
                    path = %path.display(),
                    "discarded an unacknowledged write torn by a power failure"
                );
                Self::open_in_mode(path, database, create, DBRecoveryMode::PointInTime)
            }
            opened => opened,
        }
    }

    fn open_in_mode(
        path: &Path,
        database: Database,
        create: bool,
        mode: DBRecoveryMode,
    ) -> Result<Self, Fault> {
        let mut options = Options::default();
        options.create_if_missing(create);
        options.create_missing_column_families(create);
        options.set_paranoid_checks(true);
        options.set_wal_recovery_mode(mode);
        options.set_max_background_jobs(BACKGROUND_JOBS);
        options.set_keep_log_file_num(INFO_LOGS_KEPT);
        options.set_max_log_file_size(INFO_LOG_BYTES_MAX);
        options.set_atomic_flush(database == Database::State);
        options.set_max_total_wal_size(WAL_BYTES_MAX);

        let families = database
            .spaces()
            .iter()
            .map(|space| ColumnFamilyDescriptor::new(space.name(), family_options(database)));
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

fn family_options(database: Database) -> Options {
    let mut options = Options::default();
    options.set_compression_type(rocksdb::DBCompressionType::Lz4);
    options.set_write_buffer_size(match database {
        Database::Raft => LOG_MEMTABLE_BYTES,
        Database::State | Database::Usage => STATE_MEMTABLE_BYTES,
    });
    options
}

/// Classifies a RocksDB error. The bindings expose the cause of an I/O error only as text.
fn fault(path: &Path, error: &rocksdb::Error) -> Fault {
    let text = error.as_ref();
    let kind = if text.contains("No space left on device") || text.contains("Disk quota exceeded") {
        FaultKind::Full
    } else {
        match error.kind() {
            rocksdb::ErrorKind::Corruption => FaultKind::Corrupt,
            // A file that the manifest lists does not exist.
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
            Order::Ascending => IteratorMode::Start,
            Order::Descending => IteratorMode::End,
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

    /// Some file systems leave a file at its full length, with sectors that were never written.
    #[test]
    fn a_last_write_that_a_loss_of_power_has_torn_is_left_out_and_damage_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let db = RocksEngine::create(directory.path(), Database::Raft).unwrap();
        for key in [1, 2, 3] {
            let mut batch = Batch::default();
            batch.put(Space::Log, vec![key], vec![key; 100_000]);
            db.write(batch, true).unwrap();
        }
        // Damages one page of the WAL in a copy, and returns which keys survive.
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

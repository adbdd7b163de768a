//! Opens a database. It is first verified read-only, because RocksDB's recovery deletes files, and
//! a database that is refused must stay as it was found.

use std::fs::{DirBuilder, Permissions};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use rocksdb::{
    BlockBasedOptions, Cache, ColumnFamilyDescriptor, DB, DBRecoveryMode,
    DEFAULT_COLUMN_FAMILY_NAME, Options,
};

use super::checksum::{self, Checksum, StoredChecksum};
use super::sync_mark::SyncMark;
use super::tails::Tails;
use super::{Directory, RocksEngine, WriteState, fault};
use crate::disk;
use crate::disk_space::disk_free;
use crate::engine::{Condition, Database, Engine};
use crate::fault::{Fault, FaultKind};
use crate::planted_bugs::Planted;

/// The size of a memtable of the state or the usage data.
const STATE_MEMTABLE_BYTES: usize = 4 << 20;
/// The size of a memtable of the log. After a crash, this much is replayed before the node starts.
const LOG_MEMTABLE_BYTES: usize = 8 << 20;
/// The total size of a database's WAL files. Without a limit, the rarely flushed `marks` family
/// would keep every file that it has a record in.
const WAL_BYTES_MAX: u64 = 4 * LOG_MEMTABLE_BYTES as u64;
/// The size of a database's block cache. Checks never read a database, so it can be small.
const BLOCK_CACHE_BYTES: usize = 8 << 20;
/// The threads for one database's flushes and compactions, which share the machine with requests.
const BACKGROUND_JOBS: i32 = 2;
/// The number of RocksDB's diagnostic log files that are kept, and the size of each.
pub(super) const INFO_LOGS_KEPT: usize = 4;
pub(super) const INFO_LOG_BYTES_MAX: usize = 16 << 20;

/// The subdirectory in which a database is verified without its tails.
const PREVIEW: &str = "preview";

/// What opening a database verifies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Checks {
    /// That every table opens, and that the rows match the database's checksum.
    All,
    /// Only that checksum. A damaged table fails the reads that need it.
    Checksum,
    /// Rows may be missing or outdated.
    Nothing,
}

impl RocksEngine {
    /// Opens a database that exists. Fails unless it holds all batches up to some point, and no
    /// others. The Raft log must also hold every synced batch.
    pub fn open(path: &Path, database: Database) -> Result<Self, Fault> {
        // A crash can leave a preview behind.
        let preview = path.join(PREVIEW);
        disk::remove_directory(&preview)?;

        let (verified, tails) = Self::verify(path, database, Checks::All, || Ok(preview))?;
        let Self { db, directory, condition, writes } = verified;
        drop((db, directory));

        if let Condition::Truncated(loss) = &condition
            && database == Database::Raft
            && !Planted::IgnoreLostWrites.is_active()
        {
            return Err(loss.clone());
        }

        if !tails.is_empty() {
            let tails = tails.describe();
            tracing::warn!(path = %path.display(), tails, "discarding incomplete writes");
        }
        tails.cut(path)?;

        // Older builds created world-readable directories. Only the owner can change that, so a
        // failure is ignored.
        drop(std::fs::set_permissions(path, Permissions::from_mode(0o700)));
        Self::open_for_writing(path, database, options(database), condition, writes.into_inner())
    }

    /// Opens a database for reading, also if it has lost its last batches. Writes nothing to its
    /// directory.
    pub(crate) fn open_read_only(
        path: &Path,
        database: Database,
        checks: Checks,
    ) -> Result<Self, Fault> {
        Ok(Self::verify(path, database, checks, create_temporary_directory)?.0)
    }

    /// Creates a new database.
    pub fn create(path: &Path, database: Database) -> Result<Self, Fault> {
        disk::create_directory(path)?;

        let mut options = options(database);
        options.create_if_missing(true);
        options.create_missing_column_families(true);
        let writes = WriteState::new(Checksum::new(database), 0);
        Self::open_for_writing(path, database, options, Condition::Intact, writes)
    }

    fn open_for_writing(
        path: &Path,
        database: Database,
        mut options: Options,
        condition: Condition,
        mut writes: WriteState,
    ) -> Result<Self, Fault> {
        // RocksDB preallocates megabytes for each file, or else all the space that is left.
        if disk_free(path).is_ok_and(|space| !space.has_spare_room()) {
            let changed = options.get_options_from_string("allow_fallocate=false");
            options = changed.map_err(|e| fault(path, &e))?;
        }

        let db = DB::open_cf_descriptors(&options, path, families(database));
        let db = db.map_err(|e| fault(path, &e))?;

        writes.mark = Some(SyncMark::open(path, writes.synced)?);
        Ok(Self { db, directory: Directory::new(path), condition, writes: Mutex::new(writes) })
    }

    /// Opens a database read-only, and verifies it. If it has tails, a copy without them is opened,
    /// in the directory that `preview` returns.
    fn verify(
        path: &Path,
        database: Database,
        checks: Checks,
        preview: impl FnOnce() -> Result<PathBuf, Fault>,
    ) -> Result<(Self, Tails), Fault> {
        if !disk::exists(&path.join("CURRENT"))? {
            let place = path.join("CURRENT").display().to_string();
            return Err(Fault::new(FaultKind::Missing, place, "the database file is missing"));
        }

        let tails = Tails::find(path, SyncMark::read(path)?)?;
        let directory = Directory::new(path);
        let mut source = path.to_owned();
        if !tails.is_empty() && !Planted::KeepTornTails.is_active() {
            source = preview()?;
            directory.delete_when_closed(source.clone());
            tails.preview(path, &source)?;
        }

        let mut options = options(database);
        options.set_paranoid_checks(checks == Checks::All);
        let db = DB::open_cf_descriptors_read_only(&options, source, families(database), false);
        let db = db.map_err(|e| fault(path, &e))?;
        let writes = Mutex::new(WriteState::new(Checksum::new(database), 0));
        let mut engine = Self { db, directory, condition: Condition::Unverified, writes };

        if checks != Checks::Nothing {
            let stored = engine.stored_checksum()?;
            let computed = Checksum::compute(&engine, database)?;
            engine.condition = engine.judge(stored, &computed, &tails)?;
            engine.writes = Mutex::new(WriteState::new(computed, stored.sequence));
        }
        Ok((engine, tails))
    }

    fn stored_checksum(&self) -> Result<StoredChecksum, Fault> {
        match self.db.get(checksum::KEY).map_err(|e| self.fault(&e))? {
            Some(value) => StoredChecksum::decode(&self.place(), &value),
            None => Ok(StoredChecksum::default()),
        }
    }

    /// Decides what a database is worth, from its checksums and from what it had synced.
    fn judge(
        &self,
        stored: StoredChecksum,
        computed: &Checksum,
        tails: &Tails,
    ) -> Result<Condition, Fault> {
        let is_match = stored.sum == computed.sum || Planted::SkipChecksum.is_active();
        let has_lost_synced = stored.sequence < tails.synced;
        let has_older_writer = self.db.latest_sequence_number() > stored.sequence;

        let damage = |cause: &str| match tails.is_empty() {
            true => Fault::corrupt(self.place(), cause),
            false => {
                Fault::corrupt(self.place(), format!("{cause} (invalid: {})", tails.describe()))
            }
        };
        match (is_match, has_lost_synced) {
            (true, false) => Ok(Condition::Intact),
            (true, true) => Ok(Condition::Truncated(damage("the last synced writes are lost"))),
            (false, false) if has_older_writer => Ok(Condition::Unverified),
            (false, _) => Err(damage("the database does not match its checksum: writes are lost")),
        }
    }
}

/// Creates a private directory. A container with a read-only root file system has only `/dev/shm`.
fn create_temporary_directory() -> Result<PathBuf, Fault> {
    let name = format!("bailiwick-{PREVIEW}-{:016x}", rand::random::<u64>());
    let create = |parent: &Path| {
        let path = parent.join(&name);
        DirBuilder::new().mode(0o700).create(&path).map(|()| path)
    };

    let parent = std::env::temp_dir();
    create(&parent).or_else(|_| create(Path::new("/dev/shm"))).map_err(|error| {
        let fault = Fault::io(parent.display().to_string(), &error);
        fault.while_doing("creating a temporary directory (`TMPDIR` selects another)")
    })
}

fn options(database: Database) -> Options {
    let mut options = Options::default();
    options.set_paranoid_checks(true);
    // The tails are cut before RocksDB reads the files.
    options.set_wal_recovery_mode(DBRecoveryMode::AbsoluteConsistency);
    options.set_max_background_jobs(BACKGROUND_JOBS);
    options.set_max_file_opening_threads(BACKGROUND_JOBS);
    options.set_keep_log_file_num(INFO_LOGS_KEPT);
    options.set_max_log_file_size(INFO_LOG_BYTES_MAX);
    options.set_atomic_flush(database == Database::State);
    options.set_max_total_wal_size(WAL_BYTES_MAX);
    options
}

fn families(database: Database) -> impl Iterator<Item = ColumnFamilyDescriptor> {
    // By default, each family has a cache of 32 MiB. A cache must not outlive its database, or a
    // later verification would read its blocks instead of the disk.
    let cache = Cache::new_lru_cache(BLOCK_CACHE_BYTES);

    let names = database.spaces().iter().map(|space| space.name());
    names
        .chain([DEFAULT_COLUMN_FAMILY_NAME])
        .map(move |name| ColumnFamilyDescriptor::new(name, family_options(database, &cache)))
}

fn family_options(database: Database, cache: &Cache) -> Options {
    let mut tables = BlockBasedOptions::default();
    tables.set_block_cache(cache);

    let mut options = Options::default();
    options.set_block_based_table_factory(&tables);
    options.set_compression_type(rocksdb::DBCompressionType::Lz4);
    options.set_write_buffer_size(match database {
        Database::Raft => LOG_MEMTABLE_BYTES,
        Database::State | Database::Usage => STATE_MEMTABLE_BYTES,
    });
    options
}

//! Finds the tails that must be cut from a database's WALs and manifests before RocksDB reads them.
//!
//! A power loss can tear, zero or reorder any unsynced bytes, so everything from the first invalid
//! record on is discarded, whatever it looks like. Whether that included synced data is decided
//! afterwards, from [`Tails::synced`].

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use super::record_log::{self, BatchHeader};
use crate::disk;
use crate::fault::Fault;

/// The tails of one database's files.
pub(super) struct Tails {
    /// Each file that has a tail, with the length to keep. The oldest file is first.
    cuts: Vec<(PathBuf, usize)>,
    /// The sequence number up to which the database is known to have been synced.
    pub synced: u64,
}

/// The contents of a WAL or a manifest.
struct LogFile {
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Tails {
    /// Reads the files of a database, and changes nothing. `synced` is from its sync mark.
    pub(super) fn find(directory: &Path, synced: u64) -> Result<Self, Fault> {
        let mut tails = Self { cuts: Vec::new(), synced };

        for manifest in read_files(directory, is_manifest)? {
            let records = record_log::valid_prefix(&manifest.bytes);
            tails.add_cut(&manifest, records.last().map_or(0, |record| record.end));
        }

        let wals = read_files(directory, is_wal)?;
        if let Some((file, offset)) = find_break(&wals, synced) {
            let rest = wals.get(file..).unwrap_or_default();
            tails.synced = synced.max(synced_according_to(rest, offset));

            let lengths = std::iter::once(offset).chain(std::iter::repeat(0));
            rest.iter().zip(lengths).for_each(|(wal, length)| tails.add_cut(wal, length));
        }
        Ok(tails)
    }

    fn add_cut(&mut self, file: &LogFile, length: usize) {
        if length < file.bytes.len() {
            self.cuts.push((file.path.clone(), length));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.cuts.is_empty()
    }

    /// Lists the tails, for a message.
    pub(super) fn describe(&self) -> String {
        let describe = |(path, length): &(PathBuf, usize)| {
            format!("{} from offset {length}", path.file_name().unwrap_or_default().display())
        };
        Vec::from_iter(self.cuts.iter().map(describe)).join(", ")
    }

    /// Makes `copy` look as the database would after [`Self::cut`]. Other files are only linked.
    pub(super) fn preview(&self, directory: &Path, copy: &Path) -> Result<(), Fault> {
        let files = disk::list(directory)?;
        disk::create_directory(copy)?;

        for path in files {
            let name = path.file_name().unwrap_or_default();
            let written = match self.cuts.iter().find(|(cut, _)| *cut == path) {
                Some((_, length)) => fs::read(&path).and_then(|mut bytes| {
                    bytes.truncate(*length);
                    fs::write(copy.join(name), bytes)
                }),
                None => std::path::absolute(&path).and_then(|path| symlink(path, copy.join(name))),
            };
            written.map_err(|e| Fault::io(copy.display().to_string(), &e))?;
        }
        Ok(())
    }

    /// Cuts the tails, and makes what remains durable.
    pub(super) fn cut(&self, directory: &Path) -> Result<(), Fault> {
        // The newest file goes first, so that the next start still finds the break after a crash.
        for (path, length) in self.cuts.iter().rev() {
            let fault = |e| Fault::io(path.display().to_string(), &e);
            let file = OpenOptions::new().write(true).open(path).map_err(fault)?;
            file.set_len(*length as u64).and_then(|()| file.sync_all()).map_err(fault)?;
        }

        // A killed process leaves unsynced batches, which later batches will count as synced.
        for path in disk::list(directory)?.iter().filter(|path| is_wal(path)) {
            let synced = File::open(path).and_then(|file| file.sync_all());
            synced.map_err(|e| Fault::io(path.display().to_string(), &e))?;
        }
        Ok(())
    }
}

/// The file and the offset at which the sequence of batches breaks off, if it does.
fn find_break(wals: &[LogFile], synced: u64) -> Option<(usize, usize)> {
    let mut next = None;
    for (file, wal) in wals.iter().enumerate() {
        let records = record_log::valid_prefix(&wal.bytes);
        let batches = Vec::from_iter(records.iter().filter_map(record_log::Record::batch));

        // The previous file may have lost whole batches. If those had been synced, they were
        // probably in an obsolete file that is deleted, and the checksum decides.
        if let Some((expected, first)) = next.zip(batches.first())
            && first.sequence != expected
            && synced.max(synced_according_to(wals.get(file..)?, 0)) < expected
        {
            return Some((file, 0));
        }

        let valid = records.last().map_or(0, |record| record.end);
        if valid < wal.bytes.len() {
            return Some((file, valid));
        }
        next = batches.last().map(|last| last.sequence + u64::from(last.count)).or(next);
    }
    None
}

/// How far the database had been synced, according to the batches from an offset in the first file.
fn synced_according_to(wals: &[LogFile], offset: usize) -> u64 {
    let Some((first, later)) = wals.split_first() else { return 0 };
    let mut records = record_log::search(&first.bytes, offset);
    records.extend(later.iter().flat_map(|wal| record_log::search(&wal.bytes, 0)));
    let batches: Vec<BatchHeader> = records.iter().filter_map(record_log::Record::batch).collect();

    // An older release's batch does not say what was synced, so all before it may have been. The
    // exception is a last batch behind a commit marker that was never written.
    let may_be_torn = batches.len() == 1 && record_log::is_unwritten(&first.bytes, offset);
    let assumed = |batch: &BatchHeader| if may_be_torn { 0 } else { batch.sequence };
    batches.iter().map(|batch| batch.synced.unwrap_or_else(|| assumed(batch))).max().unwrap_or(0)
}

/// Reads the selected files of a directory, oldest first.
fn read_files(directory: &Path, is_selected: fn(&Path) -> bool) -> Result<Vec<LogFile>, Fault> {
    let mut paths = disk::list(directory)?;
    paths.retain(|path| is_selected(path));
    // The names end in numbers, which outgrow their padding.
    paths.sort_by_key(|path| (path.as_os_str().len(), path.clone()));

    let read = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => Ok(LogFile { path, bytes }),
        Err(error) => Err(Fault::io(path.display().to_string(), &error)),
    };
    paths.into_iter().map(read).collect()
}

fn is_wal(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "log")
}

fn is_manifest(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"MANIFEST-"))
}

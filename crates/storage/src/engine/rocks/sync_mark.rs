//! The file `SYNCED` in a database's directory: a sequence number up to which the database has been
//! synced. It distinguishes a damaged last batch from a torn one, which no later batch can.
//!
//! The file is overwritten after each sync, and is never synced itself. Any value that survives a
//! power loss is therefore true, and an unreadable file only means that nothing is known.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::codec::frame;
use crate::disk;
use crate::fault::Fault;

const FILE: &str = "SYNCED";
const VERSION: u16 = 1;

/// The open file.
pub(super) struct SyncMark(File);

impl SyncMark {
    /// Reads the mark of a database. Returns 0 if it is missing or damaged.
    pub(super) fn read(directory: &Path) -> Result<u64, Fault> {
        let bytes = disk::read_if_exists(&directory.join(FILE))?.unwrap_or_default();
        let Ok((_version, payload)) = frame::unwrap(FILE, VERSION, &bytes) else { return Ok(0) };
        Ok(payload.try_into().map_or(0, u64::from_be_bytes))
    }

    /// Opens or creates the file, and sets the mark.
    pub(super) fn open(directory: &Path, synced: u64) -> Result<Self, Fault> {
        let path = directory.join(FILE);
        let fault = |e| Fault::io(path.display().to_string(), &e);
        let bytes = encode(synced);

        let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(fault)?;
        file.write_all_at(&bytes, 0).map_err(fault)?;
        file.set_len(bytes.len() as u64).map_err(fault)?;
        Ok(Self(file))
    }

    /// Raises the mark. After a failure, the previous mark is still true.
    pub(super) fn raise(&self, synced: u64) {
        drop(self.0.write_all_at(&encode(synced), 0));
    }
}

fn encode(synced: u64) -> Vec<u8> {
    frame::wrap(VERSION, &synced.to_be_bytes())
}

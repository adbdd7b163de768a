//! A snapshot on its way in: chunks in order into a temporary file, judged whole before anybody may
//! install it.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use super::{SnapshotFile, TemporaryFile, format};
use crate::fault::{Fault, FaultKind};
use crate::{disk, disk_space};

/// A file that is being received. Dropped before it is installed, it leaves nothing behind. Its
/// calls block on the disk, and leave room there for the log and the state.
#[derive(Debug)]
pub struct Receiving {
    temporary: TemporaryFile,
    file: File,
    len: u64,
}

impl Receiving {
    /// Begins a file in the directory of snapshots ([`crate::Storage::snapshot_folder`]).
    pub fn create(directory: &Path) -> Result<Self, Fault> {
        disk::make_folder(directory)?;
        let (temporary, file) = TemporaryFile::create(directory, "receiving")?;
        Ok(Self { temporary, file, len: 0 })
    }

    /// Refuses what will have so many bytes in all, if there is no room for it and for the state
    /// that it becomes.
    pub fn expect(&self, bytes: u64) -> Result<(), Fault> {
        self.ensure_space(bytes.saturating_sub(self.len).saturating_add(bytes))
    }

    fn ensure_space(&self, bytes: u64) -> Result<(), Fault> {
        let directory = self.temporary.0.parent().unwrap_or(&self.temporary.0);
        disk_space::ensure_space(directory, bytes).map_err(|e| Fault::io(self.place(), &e))
    }

    /// Bytes received so far: where the next chunk begins.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Whether nothing has been received yet.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Takes a chunk. One that was sent again takes the place of the first and of all after it; a
    /// gap is refused.
    pub fn write_chunk(&mut self, offset: u64, chunk: &[u8]) -> Result<(), Fault> {
        if offset > self.len {
            return Err(Fault::new(
                FaultKind::Misuse,
                self.place(),
                format_args!("received a chunk at offset {offset}, expected offset {}", self.len),
            ));
        }
        self.ensure_space(chunk.len() as u64)?;
        self.file.write_all_at(chunk, offset).map_err(|e| Fault::io(self.place(), &e))?;
        self.len = offset + chunk.len() as u64;
        Ok(())
    }

    /// Ends the file, syncs it and judges all of it. What comes back may be installed.
    pub fn finish(self) -> Result<SnapshotFile, Fault> {
        self.expect(self.len)?;
        self.file
            .set_len(self.len)
            .and_then(|()| self.file.sync_all())
            .map_err(|e| Fault::io(self.place(), &e))?;
        let file = SnapshotFile::open(&self.temporary.0, |place, file| {
            Ok(format::read(place, file, &mut |_, _| Ok(()))?.summary)
        })?;
        Ok(SnapshotFile { _temporary: Some(Arc::new(self.temporary)), ..file })
    }

    fn place(&self) -> String {
        self.temporary.0.display().to_string()
    }
}

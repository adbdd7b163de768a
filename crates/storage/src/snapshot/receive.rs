//! Receives a snapshot in chunks into a temporary file, and verifies it before it can be installed.
//! After a crash, the next start deletes that file.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use super::{SnapshotFile, TemporaryFile, format};
use crate::fault::{Fault, FaultKind};
use crate::{disk, disk_space};

/// A snapshot that is being received. Dropping it deletes the file. Its methods block on the disk,
/// and by default never use the space that is reserved for the log and the state.
#[derive(Debug)]
pub struct Receiving {
    temporary: TemporaryFile,
    file: File,
    len: u64,
    keeps_reserve: bool,
}

impl Receiving {
    /// Creates a temporary file in [`crate::Storage::snapshot_directory`].
    pub fn create(directory: &Path) -> Result<Self, Fault> {
        disk::create_directory(directory)?;
        let (temporary, file) = TemporaryFile::create(directory, "receiving")?;
        Ok(Self { temporary, file, len: 0, keeps_reserve: true })
    }

    /// Lets the file use the reserve, for a repair without which the node cannot start.
    pub fn using_reserve(self) -> Self {
        Self { keeps_reserve: false, ..self }
    }

    /// Fails unless the disk has room for the rest of a snapshot of this total size, and for the
    /// state that is built from it.
    pub fn expect(&self, bytes: u64) -> Result<(), Fault> {
        self.ensure_space(bytes.saturating_sub(self.len).saturating_add(bytes))
    }

    fn ensure_space(&self, bytes: u64) -> Result<(), Fault> {
        if !self.keeps_reserve {
            return Ok(());
        }

        let directory = self.temporary.0.parent().unwrap_or(&self.temporary.0);
        disk_space::ensure_space(directory, bytes).map_err(|e| Fault::io(self.place(), &e))
    }

    /// The number of bytes received, which is the offset of the next chunk.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Whether nothing has been received yet.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Writes a chunk. A repeated chunk discards everything from its offset on, and a gap is an
    /// error.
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

    /// Syncs and verifies the whole file, which can then be installed.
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

//! Backups of a running cluster. A backup is a snapshot of this node's state that has everything acknowledged before it was asked
//! for. It is sent in pieces, each asked for by itself, so that a slow reader holds up nobody.

use std::io::{self, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ApiError, At, BackupReply, BackupRequest};
use bailiwick_storage::{DiskSpace, SnapshotFile, Storage, Views, snapshot};
use parking_lot::Mutex;
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};

use super::consensus::Consensus;

/// How long a caller waits for the snapshot before it is told to ask again.
const WRITE_WAIT: Duration = Duration::from_secs(10);
/// How long a wait for the snapshot lasts before another is asked for: the one under way may have begun too early.
const LOOK: Duration = Duration::from_secs(1);
/// Bytes of one piece.
const PIECE_BYTES: usize = 4 * 1024 * 1024;
/// Backups that are kept for their readers. Each may take up the disk with a file that is no snapshot any more.
const KEPT_MAX: usize = 2;
/// For how long one that nobody reads is kept.
const KEPT_FOR: Duration = Duration::from_secs(60);

/// A backup that is being read.
#[derive(Clone)]
struct Kept {
    /// SHA-256 of the whole, in hex.
    id: String,
    file: SnapshotFile,
    revision: Revision,
    read_at: Instant,
}

/// Serves backups of this node's state.
pub struct Backups {
    consensus: Consensus,
    storage: Arc<Storage>,
    views: Views,
    reader: Reader,
    /// The backups that clients are reading.
    open: Mutex<Vec<Kept>>,
}

impl Backups {
    pub fn new(consensus: Consensus, storage: Arc<Storage>, views: Views, reader: Reader) -> Self {
        Self { consensus, storage, views, reader, open: Mutex::default() }
    }

    /// Closes the backups that their clients have abandoned. Never returns.
    pub async fn expire_idle(&self) {
        let mut ticks = ticker(LOOK);
        loop {
            ticks.tick().await;
            self.open.lock().retain(|backup| backup.read_at.elapsed() < KEPT_FOR);
        }
    }

    fn keep(&self, new: Kept) {
        let mut open = self.open.lock();
        open.retain(|backup| backup.id != new.id);
        open.sort_by_key(|backup| backup.read_at);
        let excess = (open.len() + 1).saturating_sub(KEPT_MAX);
        open.drain(..excess);
        open.push(new);
    }

    fn find(&self, id: &str) -> Option<Kept> {
        let mut open = self.open.lock();
        let backup = open.iter_mut().find(|backup| backup.id == id)?;
        backup.read_at = Instant::now();
        Some(backup.clone())
    }

    /// Takes a backup, or reads more of one.
    pub async fn read(&self, request: &BackupRequest) -> Result<BackupReply, ApiError> {
        if !request.id.is_empty() {
            let gone = || {
                ApiError::new(
                    ApiError::BACKUP_GONE,
                    format!("node {} no longer has this backup: begin another", self.consensus.id),
                )
            };
            return self.piece(self.find(&request.id).ok_or_else(gone)?, request.offset).await;
        }
        let index = match request.index {
            Some(index) => index,
            None => {
                self.reader.read(&At::Linearizable).await.map_err(Error::from)?;
                self.views.load().applied_index().unwrap_or(0)
            }
        };
        let Some(file) = self.snapshot_from(index).await? else {
            return Ok(BackupReply { node: self.consensus.id, index, ..BackupReply::default() });
        };
        let kept =
            tokio::task::spawn_blocking(move || judged(file)).await.map_err(unavailable)??;
        self.keep(kept.clone());
        self.piece(kept, request.offset).await
    }

    /// A snapshot that reaches an index of the log; none if it isn't written in time.
    async fn snapshot_from(&self, index: u64) -> Result<Option<SnapshotFile>, ApiError> {
        let reaches =
            |file: &SnapshotFile| file.meta().last_log_id.is_some_and(|last| last.index >= index);
        let deadline = Instant::now() + WRITE_WAIT;
        loop {
            let present = self.storage.snapshot();
            if let Some(file) = present.as_ref().filter(|file| reaches(file)) {
                return Ok(Some(file.clone()));
            }
            if Instant::now() >= deadline {
                return Ok(None);
            }
            self.has_room_for_snapshot(present.map_or(0, |file| file.len()))?;
            let raft = &self.consensus.raft;
            raft.trigger().snapshot().await.map_err(unavailable)?;
            let written = raft
                .wait(Some(LOOK))
                .metrics(|m| m.snapshot.is_some_and(|last| last.index >= index), "a snapshot")
                .await;
            // Not yet: the next turn looks again.
            drop(written);
        }
    }

    fn has_room_for_snapshot(&self, last_bytes: u64) -> Result<(), ApiError> {
        let Some(free) = scant(&self.storage.disk_free().map_err(unavailable)?, last_bytes) else {
            return Ok(());
        };
        let told = format!(
            "only {free} are free on node {}, too little to write a backup: give it a larger disk, or ask another node",
            self.consensus.id
        );
        Err(ApiError::new(ApiError::DISK_FULL, told))
    }

    async fn piece(&self, kept: Kept, offset: u64) -> Result<BackupReply, ApiError> {
        let Kept { id, file, revision, .. } = kept;
        let (bytes, index) = (file.len(), file.meta().last_log_id.map_or(0, |last| last.index));
        let read = tokio::task::spawn_blocking(move || file.read_at(offset, PIECE_BYTES));
        let data = ByteBuf::from(read.await.map_err(unavailable)?.map_err(unavailable)?.to_vec());
        Ok(BackupReply { node: self.consensus.id, index, id, bytes, revision, data })
    }
}

/// Reads a snapshot's file from its beginning to its end, and hashes what it reads.
struct Hashing<'a> {
    file: &'a SnapshotFile,
    offset: u64,
    hash: Sha256,
}

impl Read for Hashing<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.file.read_at(self.offset, buffer.len())?;
        if let Some(start) = buffer.get_mut(..bytes.len()) {
            start.copy_from_slice(&bytes);
        }
        self.hash.update(&bytes);
        self.offset += bytes.len() as u64;
        Ok(bytes.len())
    }
}

/// Judges a file once more before anybody relies on it. Reads all of it.
fn judged(file: SnapshotFile) -> Result<Kept, ApiError> {
    let mut source = Hashing { file: &file, offset: 0, hash: Sha256::new() };
    let revision = snapshot::revision_of(&file.path().display().to_string(), &mut source)
        .map_err(unavailable)?;
    let id = hex::encode(source.hash.finalize());
    Ok(Kept { id, file, revision, read_at: Instant::now() })
}

/// How much is free of what a disk has too little of for a snapshot; none if there is enough. A node whose disk runs full while it writes
/// one ends, so there must be room for two of the last one's size.
fn scant(space: &DiskSpace, last_bytes: u64) -> Option<String> {
    if space.refuses_growth() {
        Some(space.free())
    } else {
        (space.free_bytes <= 2 * last_bytes).then(|| format!("{} MiB", space.free_bytes >> 20))
    }
}

fn unavailable(why: impl ToString) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, why.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_what_is_too_little() {
        let space = |free_bytes, free_files| DiskSpace {
            free_bytes,
            total_bytes: 100 << 30,
            free_files,
            total_files: 1_000_000,
        };
        assert_eq!(scant(&space(6 << 30, 40_000), 2 << 30), None);
        assert_eq!(
            scant(&space(6 << 30, 40_000), 3 << 30).as_deref(),
            Some("6144 MiB"),
            "so few files are enough"
        );
        assert_eq!(scant(&space(6 << 30, 200), 0).as_deref(), Some("200 files (inodes)"));
    }
}

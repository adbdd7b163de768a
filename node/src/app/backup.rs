//! Backups of a running cluster. A backup is a snapshot of this node's state that has everything acknowledged before it was asked
//! for. It is sent in pieces, each asked for by itself, so that a slow reader holds up nobody.

use std::io::{self, Read};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{ApiError, At, BackupReply, BackupRequest};
use bailiwick_storage::{DiskSpace, SnapshotFile, snapshot};
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};

use super::{App, NoView};
use crate::raft::hex;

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

/// The backups that are being read.
#[derive(Default)]
pub struct Backups(Mutex<Vec<Kept>>);

impl Backups {
    /// Gives up those that nobody reads.
    pub fn forget_idle(&self) {
        self.change(|kept| kept.retain(|one| one.read_at.elapsed() < KEPT_FOR));
    }

    fn keep(&self, new: Kept) {
        self.change(|kept| {
            kept.retain(|one| one.id != new.id);
            kept.sort_by_key(|one| one.read_at);
            let excess = (kept.len() + 1).saturating_sub(KEPT_MAX);
            kept.drain(..excess);
            kept.push(new);
        });
    }

    fn find(&self, id: &str) -> Option<Kept> {
        self.change(|kept| {
            let found = kept.iter_mut().find(|one| one.id == id)?;
            found.read_at = Instant::now();
            Some(found.clone())
        })
    }

    fn change<T>(&self, change: impl FnOnce(&mut Vec<Kept>) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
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
    let id = hex(&source.hash.finalize());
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

impl App {
    /// Takes a backup, or reads more of one.
    pub async fn backup(
        &self,
        viewer: &Viewer,
        request: &BackupRequest,
    ) -> Result<BackupReply, ApiError> {
        if viewer.kind != CredentialKind::Operator {
            return Err(ApiError::new(
                ApiError::FORBIDDEN,
                "only a platform operator may take a backup: it holds every organisation",
            ));
        }
        if !request.id.is_empty() {
            let gone = || {
                ApiError::new(
                    ApiError::BACKUP_GONE,
                    format!("node {} no longer has this backup: begin another", self.config.node),
                )
            };
            return self
                .piece(self.backups.find(&request.id).ok_or_else(gone)?, request.offset)
                .await;
        }
        let index = match request.index {
            Some(index) => index,
            None => self
                .choose(&At::Linearizable)
                .await
                .map_err(NoView::into_api)?
                .view
                .applied_index()
                .unwrap_or(0),
        };
        let Some(file) = self.snapshot_from(index).await? else {
            return Ok(BackupReply { node: self.config.node, index, ..BackupReply::default() });
        };
        let kept =
            tokio::task::spawn_blocking(move || judged(file)).await.map_err(unavailable)??;
        self.backups.keep(kept.clone());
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
            self.config.node
        );
        Err(ApiError::new(ApiError::DISK_FULL, told))
    }

    async fn piece(&self, kept: Kept, offset: u64) -> Result<BackupReply, ApiError> {
        let Kept { id, file, revision, .. } = kept;
        let (bytes, index) = (file.len(), file.meta().last_log_id.map_or(0, |last| last.index));
        let read = tokio::task::spawn_blocking(move || file.read_at(offset, PIECE_BYTES));
        let data = ByteBuf::from(read.await.map_err(unavailable)?.map_err(unavailable)?.to_vec());
        Ok(BackupReply { node: self.config.node, index, id, bytes, revision, data })
    }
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

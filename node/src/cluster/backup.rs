//! Backups of a running cluster. A backup has this node's state and its whole audit log, with every
//! change acknowledged before the request. The client requests each chunk separately, so a slow
//! client blocks nothing. A backup has succeeded once its client confirms that it has stored it.
//!
//! A member whose state is damaged downloads this node's snapshot in the same way.

mod downloads;
mod last_success;

use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::{CredentialId, Revision};
use bailiwick_rpc::api::{ApiError, At, BackupReply, BackupRequest};
use bailiwick_storage::{DiskSpace, Fault, FaultKind, SnapshotFile, Storage, Views, snapshot};
use bytes::Bytes;
use parking_lot::Mutex;
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::audit_transfer::AuditTransfer;
use super::consensus::Consensus;
use downloads::{Downloads, Full, IDLE_TIMEOUT};
use last_success::LastSuccess;

/// The topic on which a node tells the other members that a backup has succeeded.
pub const TOPIC: &str = "backup-succeeded";
/// How long a confirmation waits for the other members.
const ANNOUNCE_WAIT: Duration = Duration::from_secs(2);
/// How long a request waits for the file before the client is told to retry.
const WRITE_WAIT: Duration = Duration::from_secs(10);
/// How often idle backups are closed, and a member asks for a snapshot that is being written.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The most data in one reply.
const CHUNK_BYTES: usize = 4 * 1024 * 1024;

/// A backup that is being read.
#[derive(Clone)]
struct OpenBackup {
    /// The SHA-256 of a backup's file, in hex, or a random ID for a snapshot.
    id: String,
    file: SnapshotFile,
    revision: Revision,
}

/// The result of a request for a new backup.
enum Started {
    Open(Box<OpenBackup>),
    /// The backup that covers this log index is still being written.
    Pending {
        index: u64,
    },
}

/// A backup that is being written, or that no client has opened yet. A node writes one at a time.
#[derive(Clone)]
struct Job {
    /// The backup covers the log up to here at least.
    index: u64,
    result: watch::Receiver<Option<Result<OpenBackup, ApiError>>>,
    /// When a client last requested this backup.
    requested_at: Instant,
}

impl Job {
    /// Whether the job has a result, or its task has ended without one.
    fn is_done(&self) -> bool {
        self.result.borrow().is_some() || self.result.has_changed().is_err()
    }

    fn is_abandoned(&self) -> bool {
        self.is_done() && self.requested_at.elapsed() >= IDLE_TIMEOUT
    }
}

/// Serves backups of this node's state.
pub struct Backups {
    consensus: Consensus,
    storage: Arc<Storage>,
    views: Views,
    reader: Reader,
    audit_transfer: Arc<AuditTransfer>,
    job: Mutex<Option<Job>>,
    /// The backups that clients are reading.
    downloads: Mutex<Downloads<OpenBackup>>,
    last_success: Arc<LastSuccess>,
}

impl Backups {
    pub fn new(
        consensus: Consensus,
        storage: Arc<Storage>,
        views: Views,
        reader: Reader,
        audit_transfer: Arc<AuditTransfer>,
        data: &Path,
    ) -> Self {
        let downloads = Mutex::new(Downloads::new());
        let last_success = Arc::new(LastSuccess::load(data));
        Self {
            consensus,
            storage,
            views,
            reader,
            audit_transfer,
            job: Mutex::default(),
            downloads,
            last_success,
        }
    }

    /// Closes the backups that their clients have abandoned. Never returns.
    pub async fn expire_idle(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        loop {
            ticks.tick().await;
            self.downloads.lock().expire_idle();
            self.job.lock().take_if(|job| job.is_abandoned());
        }
    }

    /// When a backup from any member last succeeded, in seconds since the Unix epoch, or 0.
    pub fn last_success(&self) -> u64 {
        self.last_success.get()
    }

    /// Records that a backup has just succeeded.
    pub async fn record_success(&self) {
        let last_success = self.last_success.clone();
        let now = wall_clock().0 / 1_000;
        if let Err(error) = tokio::task::spawn_blocking(move || last_success.set(now)).await {
            tracing::warn!(%error, "cannot save the last backup time");
        }
    }

    /// Starts a backup, reads its next chunk, or confirms it. A request without an ID starts one,
    /// and a request at the end of the file confirms it.
    pub async fn read(
        &self,
        credential: &CredentialId,
        request: &BackupRequest,
    ) -> Result<BackupReply, ApiError> {
        let backup = if request.id.is_empty() {
            match self.start(credential, request).await? {
                Started::Open(backup) => *backup,
                Started::Pending { index } => {
                    let node = self.consensus.id;
                    return Ok(BackupReply { node, index, ..BackupReply::default() });
                }
            }
        } else {
            self.find_download(credential, &request.id)?
        };

        let reply = self.read_chunk(backup, request.offset).await?;
        let length = reply.data.len() as u64;
        self.downloads.lock().record_sent(credential, &reply.id, request.offset, length);

        let is_confirmed = request.offset == reply.bytes
            && self.downloads.lock().confirm(credential, &reply.id, reply.bytes);
        if is_confirmed {
            tracing::info!(
                %credential,
                revision = reply.revision.0,
                bytes = reply.bytes,
                "backup delivered"
            );
            // Every member reports the time, so that the metric outlives this node.
            let announce = self.consensus.ask_members(TOPIC, Bytes::new(), ANNOUNCE_WAIT);
            tokio::join!(self.record_success(), announce);
        }
        Ok(reply)
    }

    /// Reads a chunk of the current snapshot for a damaged member, which takes no disk space here.
    /// A reply without an ID means that a snapshot which covers the requested index is on its way.
    pub async fn read_snapshot(
        &self,
        member: &CredentialId,
        request: &BackupRequest,
    ) -> Result<BackupReply, ApiError> {
        if !request.id.is_empty() {
            return self.read_chunk(self.find_download(member, &request.id)?, request.offset).await;
        }

        let index = request.index.unwrap_or(0);
        let Some(file) = self.snapshot_covering(index).await? else {
            return Ok(BackupReply { node: self.consensus.id, index, ..BackupReply::default() });
        };

        // The member rejects a damaged file. By its next attempt, this node has found that too.
        let storage = self.storage.clone();
        tokio::task::spawn_blocking(move || storage.verify_snapshot());

        let id = ulid::Ulid::generate().to_string();
        let snapshot = OpenBackup { id, file, revision: Revision::default() };
        self.open_download(member, &snapshot)?;
        self.read_chunk(snapshot, request.offset).await
    }

    /// The current snapshot, if it is intact and covers `index`. Otherwise requests a new one.
    async fn snapshot_covering(&self, index: u64) -> Result<Option<SnapshotFile>, ApiError> {
        let covers =
            |file: &SnapshotFile| file.meta().last_log_id.is_some_and(|it| it.index >= index);
        let current = self.storage.snapshot().filter(covers);
        if current.is_some() && !self.storage.is_snapshot_damaged() {
            return Ok(current);
        }

        if self.views.load().applied_index() < Some(index) {
            return Err(unavailable("this node is behind"));
        }
        if let Some(Fault { cause, .. }) = self.storage.snapshot_fault() {
            return Err(ApiError::new(ApiError::DISK_FULL, cause));
        }

        // The member repeats its request as soon as it has the reply.
        self.consensus.raft.trigger().snapshot().await.map_err(unavailable)?;
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(None)
    }

    fn open_download(&self, owner: &CredentialId, backup: &OpenBackup) -> Result<(), ApiError> {
        self.downloads.lock().open(owner, &backup.id, backup.clone()).map_err(|Full| {
            let node = self.consensus.id;
            let message = format!("node {node} is serving too many backups: try again later");
            ApiError::new(ApiError::OVERLOADED, message)
        })
    }

    /// Downloads exist only in memory, so a client must start again after this node restarts.
    fn find_download(&self, credential: &CredentialId, id: &str) -> Result<OpenBackup, ApiError> {
        let backup = self.downloads.lock().get(credential, id);
        backup.ok_or_else(|| {
            let node = self.consensus.id;
            let message = format!("node {node} no longer has this backup: start a new backup");
            ApiError::new(ApiError::BACKUP_GONE, message)
        })
    }

    /// Opens a download as soon as its backup is written. If that takes too long, the client
    /// repeats the request with the pending index, and so waits for the same job.
    async fn start(
        &self,
        credential: &CredentialId,
        request: &BackupRequest,
    ) -> Result<Started, ApiError> {
        let index = match request.index {
            Some(index) => index,
            None => self.index_to_cover().await?,
        };

        let Ok(written) = tokio::time::timeout(WRITE_WAIT, self.write(index)).await else {
            return Ok(Started::Pending { index });
        };
        let backup = written?;

        self.open_download(credential, &backup)?;
        Ok(Started::Open(Box::new(backup)))
    }

    /// A log index that includes every change acknowledged so far. Fails if a backup from this node
    /// would lack audit log entries that another node has.
    async fn index_to_cover(&self) -> Result<u64, ApiError> {
        self.reader.read(&At::Linearizable).await.map_err(Error::from)?;

        if let Some((node, _)) = self.audit_transfer.source().await {
            return Err(unavailable(format_args!(
                "node {} is still fetching older audit log entries: take the backup from node \
                 {node}, or remove that node if it is lost",
                self.consensus.id
            )));
        }
        Ok(self.applied_index())
    }

    /// Returns a backup that covers the log up to `index`. Writing continues if the caller is
    /// cancelled.
    async fn write(&self, index: u64) -> Result<OpenBackup, ApiError> {
        if self.applied_index() < index {
            return Err(unavailable("this node is behind: start a new backup"));
        }

        // A job that began before `index` was applied must finish before another can start.
        loop {
            let mut job = self.join_or_start(index)?;
            let result = job.result.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
            if job.index >= index {
                self.job.lock().take_if(|known| known.result.same_channel(&job.result));
                return result.ok_or_else(|| unavailable("the backup was aborted"))?;
            }
        }
    }

    /// Returns the current job. Starts one if there is none, or if it has finished without covering
    /// `index`.
    fn join_or_start(&self, index: u64) -> Result<Job, ApiError> {
        let mut current = self.job.lock();
        current.take_if(|job| job.index < index && job.is_done());
        if let Some(job) = &mut *current {
            job.requested_at = Instant::now();
            return Ok(job.clone());
        }

        self.ensure_disk_space()?;

        // The file is unlinked once it is written. If the node dies before that, the storage
        // deletes it at the next start.
        let index = self.applied_index();
        let (sender, result) = watch::channel(None);
        let storage = self.storage.clone();
        tokio::spawn(async move { sender.send_replace(Some(create(&storage).await)) });
        Ok(current.insert(Job { index, result, requested_at: Instant::now() }).clone())
    }

    fn ensure_disk_space(&self) -> Result<(), ApiError> {
        let snapshot_bytes = self.storage.snapshot().map_or(0, |file| file.len());
        let audit_bytes = self.audit_transfer.audit.size().map_err(unavailable)?;
        let space = self.storage.disk_free().map_err(unavailable)?;
        let Some(free) = describe_shortage(&space, snapshot_bytes.max(audit_bytes)) else {
            return Ok(());
        };

        let message = format!(
            "not enough disk space for a backup (only {free} free on node {}): free some space, \
             or take the backup from another node",
            self.consensus.id
        );
        Err(ApiError::new(ApiError::DISK_FULL, message))
    }

    fn applied_index(&self) -> u64 {
        self.views.load().applied_index().unwrap_or(0)
    }

    async fn read_chunk(&self, backup: OpenBackup, offset: u64) -> Result<BackupReply, ApiError> {
        let OpenBackup { id, file, revision } = backup;
        let bytes = file.len();
        let index = file.meta().last_log_id.map_or(0, |last| last.index);

        let read = tokio::task::spawn_blocking(move || file.read_at(offset, CHUNK_BYTES));
        let data = ByteBuf::from(read.await.map_err(unavailable)?.map_err(unavailable)?.to_vec());
        Ok(BackupReply { node: self.consensus.id, index, id, bytes, revision, data })
    }
}

/// Reads a snapshot file sequentially, hashing what it reads.
struct HashingReader<'a> {
    file: &'a SnapshotFile,
    offset: u64,
    hash: Sha256,
}

impl Read for HashingReader<'_> {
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

async fn create(storage: &Storage) -> Result<OpenBackup, ApiError> {
    let file = storage.backup().await.map_err(|fault| match fault {
        Fault { kind: FaultKind::Full, cause, .. } => ApiError::new(
            ApiError::DISK_FULL,
            format!("not enough disk space for a backup ({cause}): free some space"),
        ),
        other => unavailable(other),
    })?;
    tokio::task::spawn_blocking(move || validate(file)).await.map_err(unavailable)?
}

/// Reads the whole file to validate it before it is served as a backup.
fn validate(file: SnapshotFile) -> Result<OpenBackup, ApiError> {
    let mut source = HashingReader { file: &file, offset: 0, hash: Sha256::new() };
    let revision = snapshot::revision_of(&file.path().display().to_string(), &mut source)
        .map_err(unavailable)?;
    let id = hex::encode(source.hash.finalize());
    Ok(OpenBackup { id, file, revision })
}

/// Describes the free space or inodes if they are insufficient for a backup. The log and the state
/// share the disk, so twice the backup's estimated size must be free.
fn describe_shortage(space: &DiskSpace, estimated_bytes: u64) -> Option<String> {
    if space.refuses_growth() {
        Some(space.free())
    } else {
        (space.free_bytes <= 2 * estimated_bytes).then(|| format!("{} MiB", space.free_bytes >> 20))
    }
}

fn unavailable(reason: impl ToString) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, reason.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortage_names_the_exhausted_resource() {
        let space = |free_bytes, free_files| DiskSpace {
            free_bytes,
            total_bytes: 100 << 30,
            free_files,
            total_files: 1_000_000,
        };
        assert_eq!(describe_shortage(&space(6 << 30, 40_000), 2 << 30), None);
        assert_eq!(
            describe_shortage(&space(6 << 30, 40_000), 3 << 30).as_deref(),
            Some("6144 MiB"),
            "the free inodes are sufficient"
        );
        assert_eq!(
            describe_shortage(&space(6 << 30, 200), 0).as_deref(),
            Some("200 files (inodes)")
        );
    }
}

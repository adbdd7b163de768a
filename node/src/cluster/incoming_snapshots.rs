//! Receives snapshots, at most one per sending node. Chunks are written to a file, which is then
//! validated and passed to Raft.
//!
//! Installing takes as long as loading the state, so the last chunk is acknowledged like the others
//! and the sender polls until the installation finishes. Any chunk may arrive twice: each reply
//! carries the offset to resume from.
//!
//! Chunks are not synced. If the receiver crashes, its next start deletes the partial file, and the
//! transfer begins again at offset 0.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use bailiwick_rpc::peer::{ChunkAnswer, SnapshotChunk};
use bailiwick_storage::{Fault, FaultKind, Receiving, SnapshotFile};
use bytes::Bytes;
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

/// How long a poll waits for the installation to finish. Well below the sender's timeout.
const INSTALL_WAIT: Duration = Duration::from_secs(3);
/// How long a transfer may be idle before it is deleted as aborted or no longer needed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Raft's encoded response, once the installation has finished.
type InstallResult = watch::Receiver<Option<Result<Bytes, Fault>>>;

/// The snapshot transfers in progress, by sending node.
#[derive(Clone)]
pub struct IncomingSnapshots {
    slots: Arc<parking_lot::Mutex<BTreeMap<u64, Slot>>>,
    install_wait: Duration,
    idle_timeout: Duration,
}

/// One sender's transfer. The lock can be held during disk I/O.
type Slot = Arc<Mutex<Option<Transfer>>>;

/// One snapshot from one leader.
struct Transfer {
    id: String,
    meta: Bytes,
    last_activity: Instant,
    stage: Stage,
}

enum Stage {
    Partial(Receiving),
    Complete { len: u64, result: InstallResult },
}

/// The result of handling a chunk.
enum Progress {
    ResumeAt(u64),
    /// The file is complete, and has this length.
    Installing(u64, InstallResult),
}

impl Default for IncomingSnapshots {
    fn default() -> Self {
        Self { slots: Arc::default(), install_wait: INSTALL_WAIT, idle_timeout: IDLE_TIMEOUT }
    }
}

impl IncomingSnapshots {
    /// Writes a chunk to a file in `directory`. After the last chunk, `install` is called with the
    /// file on a separate task.
    pub async fn receive<F>(
        &self,
        from: u64,
        directory: &Path,
        chunk: SnapshotChunk,
        install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
    ) -> Result<ChunkAnswer, Fault>
    where
        F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
    {
        let slot = self.slot(from);
        let directory = directory.to_owned();

        // The chunk is recorded even if the caller is cancelled. An error discards the transfer.
        let current = slot.clone();
        let handling = spawn_blocking(move || {
            let mut current = current.blocking_lock();
            let progress = handle_chunk(&mut current, &chunk, &directory, install);
            if progress.is_err() {
                *current = None;
            }
            progress
        });
        let progress = handling.await.map_err(stopped)??;

        match progress {
            Progress::ResumeAt(next_offset) => {
                Ok(ChunkAnswer { next_offset, response: Bytes::new() })
            }
            Progress::Installing(len, result) => {
                let response = self.wait_for_install(&slot, result).await?;
                Ok(ChunkAnswer { next_offset: len, response })
            }
        }
    }

    /// Returns Raft's response, or an empty one if the installation is still running. A failure
    /// discards the transfer, so that the sender can start again.
    async fn wait_for_install(
        &self,
        slot: &Slot,
        mut result: InstallResult,
    ) -> Result<Bytes, Fault> {
        let outcome = match timeout(self.install_wait, result.wait_for(Option::is_some)).await {
            Ok(outcome) => outcome.map_err(stopped)?.clone(),
            Err(_not_yet) => None,
        };

        match outcome {
            None => Ok(Bytes::new()),
            Some(Ok(response)) => Ok(response),
            Some(Err(fault)) => {
                *slot.lock().await = None;
                Err(fault)
            }
        }
    }

    fn slot(&self, from: u64) -> Slot {
        let mut slots = self.slots.lock();
        let slot = slots.entry(from).or_insert_with(|| {
            let slot = Slot::default();
            tokio::spawn(expire_idle(Arc::downgrade(&slot), self.idle_timeout));
            slot
        });
        slot.clone()
    }
}

/// Adds a chunk to the sender's transfer, and starts the installation after the last one.
fn handle_chunk<F>(
    current: &mut Option<Transfer>,
    chunk: &SnapshotChunk,
    directory: &Path,
    install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
) -> Result<Progress, Fault>
where
    F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
{
    // A different snapshot replaces the previous one, whose disk space it may need.
    let known = current.take().filter(|known| known.id == chunk.id && known.meta == chunk.meta);
    let stage = match known {
        Some(known) => known.stage,
        None => {
            let receiving = Receiving::create(directory)?;
            receiving.expect(chunk.len)?;
            Stage::Partial(receiving)
        }
    };

    let stage = match stage {
        Stage::Partial(mut receiving) if receiving.len() == chunk.offset => {
            receiving.write_chunk(chunk.offset, &chunk.data)?;
            if chunk.last {
                let len = receiving.len();
                Stage::Complete { len, result: spawn_install(receiving, install) }
            } else {
                Stage::Partial(receiving)
            }
        }
        // The chunk is a duplicate, follows a gap, or polls for the result of the installation.
        unchanged => unchanged,
    };

    let progress = match &stage {
        Stage::Partial(receiving) => Progress::ResumeAt(receiving.len()),
        Stage::Complete { len, result } => Progress::Installing(*len, result.clone()),
    };
    *current = Some(Transfer {
        id: chunk.id.clone(),
        meta: chunk.meta.clone(),
        last_activity: Instant::now(),
        stage,
    });
    Ok(progress)
}

/// Syncs and validates the file, and then installs it. Storage switches to the new state in one
/// rename, so a crash leaves either the old state or the new one.
fn spawn_install<F>(
    receiving: Receiving,
    install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
) -> InstallResult
where
    F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
{
    let (sender, result) = watch::channel(None);
    tokio::spawn(async move {
        let validated = spawn_blocking(move || receiving.finish()).await.map_err(stopped).flatten();
        let installed = match validated {
            Ok(file) => install(file).await,
            Err(fault) => Err(fault),
        };
        sender.send_replace(Some(installed));
    });
    result
}

/// Deletes the slot's transfer whenever its sender has gone idle.
async fn expire_idle(slot: Weak<Mutex<Option<Transfer>>>, idle_timeout: Duration) {
    loop {
        sleep(idle_timeout).await;
        let Some(slot) = slot.upgrade() else { return };
        // If the lock is held, a chunk is being written, so the transfer is not idle.
        if let Ok(mut current) = slot.try_lock()
            && let Some(idle) =
                current.take_if(|transfer| transfer.last_activity.elapsed() >= idle_timeout)
        {
            spawn_blocking(move || drop(idle));
        }
    }
}

fn stopped(reason: impl std::fmt::Display) -> Fault {
    Fault::new(FaultKind::Stopped, "snapshot", reason)
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::{Storage, TypeConfig};
    use openraft::storage::{RaftSnapshotBuilder, RaftStateMachine};
    use tokio::sync::oneshot;

    use super::*;

    /// Generous enough for a busy machine.
    const TEST_TIMEOUT: Duration = Duration::from_secs(20);

    /// A snapshot of an empty state, as two full chunks and a half chunk.
    async fn chunks() -> Vec<SnapshotChunk> {
        let mut store = Storage::open_memory().expect("a store");
        let mut builder =
            RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
        let file = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder)
            .await
            .expect("a snapshot")
            .snapshot;
        let (len, size) = (file.len(), file.len() * 2 / 5);
        let offsets = [0, size, 2 * size];
        let chunk = |offset| {
            let data = file
                .read_at(offset, usize::try_from(size).expect("a small size"))
                .expect("a chunk");
            SnapshotChunk {
                id: "one".to_owned(),
                offset,
                last: offset + data.len() as u64 == len,
                data,
                len,
                ..SnapshotChunk::default()
            }
        };
        offsets.map(chunk).to_vec()
    }

    fn count_files(directory: &Path) -> usize {
        std::fs::read_dir(directory).expect("a directory").count()
    }

    async fn never_install(_file: SnapshotFile) -> Result<Bytes, Fault> {
        std::future::pending().await
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_installation_can_outlast_a_request() {
        let (directory, chunks) = (tempfile::tempdir().expect("a directory"), chunks().await);
        let incoming = IncomingSnapshots {
            install_wait: Duration::from_millis(10),
            ..IncomingSnapshots::default()
        };
        let (finish, finished) = oneshot::channel::<()>();
        let install = |_file| async move {
            finished.await.expect("the signal to finish");
            Ok(Bytes::from_static(b"installed"))
        };
        for chunk in &chunks[..2] {
            let reply = incoming
                .receive(1, directory.path(), chunk.clone(), never_install)
                .await
                .expect("a reply");
            assert_eq!(
                (reply.next_offset, reply.response.len()),
                (chunk.offset + chunk.data.len() as u64, 0)
            );
        }
        let last = incoming
            .receive(1, directory.path(), chunks[2].clone(), install)
            .await
            .expect("a reply");
        assert_eq!(
            (last.next_offset, last.response.len()),
            (chunks[2].len, 0),
            "fully received but not yet installed"
        );

        let request =
            SnapshotChunk { offset: last.next_offset, data: Bytes::new(), ..chunks[2].clone() };
        let poll = async || {
            incoming
                .receive(1, directory.path(), request.clone(), never_install)
                .await
                .expect("a reply")
                .response
        };
        assert_eq!(poll().await, "");
        finish.send(()).expect("the installation is waiting");
        let installed = async { while poll().await != "installed" {} };
        timeout(TEST_TIMEOUT, installed).await.expect("the installation is reported");
        assert_eq!(poll().await, "installed", "a lost reply can be repeated");
        assert_eq!(count_files(directory.path()), 0);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_interrupted_transfer_resumes_at_its_offset() {
        let (directory, chunks) = (tempfile::tempdir().expect("a directory"), chunks().await);
        let incoming = IncomingSnapshots::default();
        let send = async |from, chunk: &SnapshotChunk| {
            incoming
                .receive(from, directory.path(), chunk.clone(), never_install)
                .await
                .expect("a reply")
                .next_offset
        };
        assert_eq!(send(1, &chunks[1]).await, 0, "the first chunk is missing");
        assert_eq!(send(1, &chunks[0]).await, chunks[1].offset);
        assert_eq!(send(1, &chunks[0]).await, chunks[1].offset);
        assert_eq!(send(2, &chunks[1]).await, 0, "another sender");
        let other = SnapshotChunk { id: "two".to_owned(), ..chunks[1].clone() };
        assert_eq!(send(1, &other).await, 0, "another snapshot");
        assert_eq!(count_files(directory.path()), 2, "one from each node");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_failed_installation_is_reported_once_and_can_be_retried() {
        let (directory, mut chunks) = (tempfile::tempdir().expect("a directory"), chunks().await);
        let incoming =
            IncomingSnapshots { install_wait: TEST_TIMEOUT, ..IncomingSnapshots::default() };
        let whole: Vec<u8> = chunks.iter().flat_map(|chunk| chunk.data.to_vec()).collect();
        let chunk = SnapshotChunk { data: whole.into(), last: true, ..chunks.remove(0) };
        let corrupt = SnapshotChunk { data: chunk.data.slice(1..), ..chunk.clone() };
        let install = |_file| async { Ok(Bytes::from_static(b"installed")) };
        assert_eq!(
            incoming
                .receive(1, directory.path(), corrupt, never_install)
                .await
                .expect_err("an error")
                .kind,
            FaultKind::Corrupt
        );
        assert_eq!(
            incoming.receive(1, directory.path(), chunk, install).await.expect("a reply").response,
            "installed"
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_idle_transfer_is_deleted() {
        let (directory, chunks) = (tempfile::tempdir().expect("a directory"), chunks().await);
        let incoming = IncomingSnapshots {
            idle_timeout: Duration::from_millis(20),
            ..IncomingSnapshots::default()
        };
        incoming
            .receive(1, directory.path(), chunks[0].clone(), never_install)
            .await
            .expect("a reply");
        let removed = async {
            while count_files(directory.path()) > 0 {
                tokio::task::yield_now().await;
            }
        };
        timeout(TEST_TIMEOUT, removed).await.expect("the file is deleted");
    }
}

//! Snapshots on their way in, at most one from each node. Pieces go into a file, which is then judged and given to Raft.
//! That takes as long as it takes to load, so the last piece is answered like the others, and whoever sends asks on until it
//! is done. Any piece may come twice: each answer says where to go on.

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

/// How long a question waits for the end of an installation: well below what a sender waits for an answer.
const NEWS_WAIT: Duration = Duration::from_secs(3);
/// After how long of silence what a node has sent is removed: it has been broken off, or is no longer needed.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Raft's answer as it travels, once there is one.
type News = watch::Receiver<Option<Result<Bytes, Fault>>>;

/// What the nodes are sending.
#[derive(Clone)]
pub struct Arriving {
    slots: Arc<parking_lot::Mutex<BTreeMap<u64, Slot>>>,
    news_wait: Duration,
    silence_max: Duration,
}

/// Locked by threads that may wait for the disk.
type Slot = Arc<Mutex<Option<Arrival>>>;

/// One snapshot from one leader.
struct Arrival {
    id: String,
    meta: Bytes,
    heard: Instant,
    stage: Stage,
}

enum Stage {
    Pieces(Receiving),
    Whole { len: u64, news: News },
}

/// What a piece is answered.
enum Taken {
    GoOn(u64),
    Installing(u64, News),
}

impl Default for Arriving {
    fn default() -> Self {
        Self { slots: Arc::default(), news_wait: NEWS_WAIT, silence_max: SILENCE_MAX }
    }
}

impl Arriving {
    /// Takes a piece into a file of this folder. With the last one, `install` gets the file, on a task of its own.
    pub async fn take<F>(
        &self,
        from: u64,
        folder: &Path,
        chunk: SnapshotChunk,
        install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
    ) -> Result<ChunkAnswer, Fault>
    where
        F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
    {
        let (slot, folder) = (self.slot(from), folder.to_owned());
        let held = slot.clone();
        // What was taken stays taken, though the caller may go away.
        let taken = spawn_blocking(move || {
            let mut held = held.blocking_lock();
            let taken = step(&mut held, &chunk, &folder, install);
            if taken.is_err() {
                *held = None;
            }
            taken
        });
        let (next_offset, mut news) = match taken.await.map_err(ended)?? {
            Taken::GoOn(next_offset) => {
                return Ok(ChunkAnswer { next_offset, response: Bytes::new() });
            }
            Taken::Installing(len, news) => (len, news),
        };
        let told = match timeout(self.news_wait, news.wait_for(Option::is_some)).await {
            Ok(told) => told.map_err(ended)?.clone(),
            Err(_not_yet) => None,
        };
        if let Some(Err(fault)) = told {
            *slot.lock().await = None;
            return Err(fault);
        }
        Ok(ChunkAnswer { next_offset, response: told.and_then(Result::ok).unwrap_or_default() })
    }

    fn slot(&self, from: u64) -> Slot {
        let mut slots = self.slots.lock();
        let new = || {
            let slot = Slot::default();
            tokio::spawn(forget_the_silent(Arc::downgrade(&slot), self.silence_max));
            slot
        };
        slots.entry(from).or_insert_with(new).clone()
    }
}

fn ended(why: impl std::fmt::Display) -> Fault {
    Fault::new(FaultKind::Stopped, "snapshot", why)
}

fn step<F>(
    held: &mut Option<Arrival>,
    chunk: &SnapshotChunk,
    folder: &Path,
    install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
) -> Result<Taken, Fault>
where
    F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
{
    // Another one takes the place of what was there, whose room it may need.
    let known = held.take().filter(|known| known.id == chunk.id && known.meta == chunk.meta);
    let stage = match known {
        Some(known) => known.stage,
        None => {
            let receiving = Receiving::create(folder)?;
            receiving.expect(chunk.len)?;
            Stage::Pieces(receiving)
        }
    };
    let (stage, taken) = match stage {
        Stage::Pieces(receiving) if receiving.len() != chunk.offset => {
            let next = receiving.len();
            (Stage::Pieces(receiving), Taken::GoOn(next))
        }
        Stage::Pieces(mut receiving) => {
            receiving.write_chunk(chunk.offset, &chunk.data)?;
            let len = receiving.len();
            if chunk.last {
                let news = installing(receiving, install);
                (Stage::Whole { len, news: news.clone() }, Taken::Installing(len, news))
            } else {
                (Stage::Pieces(receiving), Taken::GoOn(len))
            }
        }
        Stage::Whole { len, news } => {
            (Stage::Whole { len, news: news.clone() }, Taken::Installing(len, news))
        }
    };
    *held = Some(Arrival {
        id: chunk.id.clone(),
        meta: chunk.meta.clone(),
        heard: Instant::now(),
        stage,
    });
    Ok(taken)
}

fn installing<F>(
    receiving: Receiving,
    install: impl FnOnce(SnapshotFile) -> F + Send + 'static,
) -> News
where
    F: Future<Output = Result<Bytes, Fault>> + Send + 'static,
{
    let (tell, news) = watch::channel(None);
    tokio::spawn(async move {
        let judged = spawn_blocking(move || receiving.finish()).await.map_err(ended).flatten();
        let installed = match judged {
            Ok(file) => install(file).await,
            Err(fault) => Err(fault),
        };
        tell.send_replace(Some(installed));
    });
    news
}

/// Removes what a node sends no more of.
async fn forget_the_silent(slot: Weak<Mutex<Option<Arrival>>>, silence_max: Duration) {
    loop {
        sleep(silence_max).await;
        let Some(slot) = slot.upgrade() else { return };
        // Whoever holds the lock is taking a piece.
        if let Ok(mut held) = slot.try_lock()
            && let Some(silent) = held.take_if(|arrival| arrival.heard.elapsed() >= silence_max)
        {
            spawn_blocking(move || drop(silent));
        }
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::{Storage, TypeConfig};
    use openraft::storage::{RaftSnapshotBuilder, RaftStateMachine};
    use tokio::sync::oneshot;

    use super::*;

    /// How long anything here may take on a busy machine.
    const BOUND: Duration = Duration::from_secs(20);

    /// A snapshot of an empty state, in two pieces and a half.
    async fn pieces() -> Vec<SnapshotChunk> {
        let mut store = Storage::open_memory().expect("a store");
        let mut builder =
            RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
        let file = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder)
            .await
            .expect("a snapshot")
            .snapshot;
        let (len, size) = (file.len(), file.len() * 2 / 5);
        let offsets = [0, size, 2 * size];
        let piece = |offset| {
            let data =
                file.read_at(offset, usize::try_from(size).expect("few bytes")).expect("a piece");
            SnapshotChunk {
                id: "one".to_owned(),
                offset,
                last: offset + data.len() as u64 == len,
                data,
                len,
                ..SnapshotChunk::default()
            }
        };
        offsets.map(piece).to_vec()
    }

    fn left(folder: &Path) -> usize {
        std::fs::read_dir(folder).expect("a folder").count()
    }

    async fn never(_file: SnapshotFile) -> Result<Bytes, Fault> {
        std::future::pending().await
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_installation_may_take_longer_than_an_answer() {
        let (folder, pieces) = (tempfile::tempdir().expect("a folder"), pieces().await);
        let arriving = Arriving { news_wait: Duration::from_millis(10), ..Arriving::default() };
        let (end, ended) = oneshot::channel::<()>();
        let install = |_file| async move {
            ended.await.expect("an end");
            Ok(Bytes::from_static(b"installed"))
        };
        for piece in &pieces[..2] {
            let answer =
                arriving.take(1, folder.path(), piece.clone(), never).await.expect("an answer");
            assert_eq!(
                (answer.next_offset, answer.response.len()),
                (piece.offset + piece.data.len() as u64, 0)
            );
        }
        let last =
            arriving.take(1, folder.path(), pieces[2].clone(), install).await.expect("an answer");
        assert_eq!(
            (last.next_offset, last.response.len()),
            (pieces[2].len, 0),
            "all is there, and not installed yet"
        );

        let question =
            SnapshotChunk { offset: last.next_offset, data: Bytes::new(), ..pieces[2].clone() };
        let ask = async || {
            arriving
                .take(1, folder.path(), question.clone(), never)
                .await
                .expect("an answer")
                .response
        };
        assert_eq!(ask().await, "");
        end.send(()).expect("it is waited for");
        let told = async { while ask().await != "installed" {} };
        timeout(BOUND, told).await.expect("it is told");
        assert_eq!(ask().await, "installed", "an answer may be lost");
        assert_eq!(left(folder.path()), 0);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_was_broken_off_goes_on_where_it_was() {
        let (folder, pieces) = (tempfile::tempdir().expect("a folder"), pieces().await);
        let arriving = Arriving::default();
        let take = async |from, piece: &SnapshotChunk| {
            arriving
                .take(from, folder.path(), piece.clone(), never)
                .await
                .expect("an answer")
                .next_offset
        };
        assert_eq!(take(1, &pieces[1]).await, 0, "it has the beginning no more");
        assert_eq!(take(1, &pieces[0]).await, pieces[1].offset);
        assert_eq!(take(1, &pieces[0]).await, pieces[1].offset);
        assert_eq!(take(2, &pieces[1]).await, 0, "another node's");
        let other = SnapshotChunk { id: "two".to_owned(), ..pieces[1].clone() };
        assert_eq!(take(1, &other).await, 0, "another snapshot");
        assert_eq!(left(folder.path()), 2, "one from each node");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_cannot_be_installed_is_told_once_and_may_be_sent_again() {
        let (folder, mut pieces) = (tempfile::tempdir().expect("a folder"), pieces().await);
        let arriving = Arriving { news_wait: BOUND, ..Arriving::default() };
        let whole: Vec<u8> = pieces.iter().flat_map(|piece| piece.data.to_vec()).collect();
        let piece = SnapshotChunk { data: whole.into(), last: true, ..pieces.remove(0) };
        let rotten = SnapshotChunk { data: piece.data.slice(1..), ..piece.clone() };
        let install = |_file| async { Ok(Bytes::from_static(b"installed")) };
        assert_eq!(
            arriving.take(1, folder.path(), rotten, never).await.expect_err("a fault").kind,
            FaultKind::Corrupt
        );
        assert_eq!(
            arriving.take(1, folder.path(), piece, install).await.expect("an answer").response,
            "installed"
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_nobody_sends_any_more_is_removed() {
        let (folder, pieces) = (tempfile::tempdir().expect("a folder"), pieces().await);
        let arriving = Arriving { silence_max: Duration::from_millis(20), ..Arriving::default() };
        arriving.take(1, folder.path(), pieces[0].clone(), never).await.expect("an answer");
        let removed = async {
            while left(folder.path()) > 0 {
                tokio::task::yield_now().await;
            }
        };
        timeout(BOUND, removed).await.expect("it is removed");
    }
}

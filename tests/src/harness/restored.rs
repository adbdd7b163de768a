//! A state as a node has it after a snapshot. Commands are committed to one storage; its snapshot
//! is written to a file, sent in chunks, and installed into an empty storage.

use std::sync::Arc;

use bailiwick_policy::command::Envelope;
use bailiwick_policy::effects::{EntryId, Position};
use bailiwick_policy::execute::Executed;
use bailiwick_policy::state::State;
use bailiwick_storage::codec::{EncodedStep, encode_effects};
use bailiwick_storage::{
    Driver, Entry, EntryPayload, LeaderId, LogId, MemoryDisk, Opened, Payload, Receiving, Storage,
    TypeConfig, View, content_hash, encode_envelope,
};
use openraft::storage::{RaftLogStorage, RaftLogStorageExt, RaftSnapshotBuilder, RaftStateMachine};

/// Bytes of a chunk: few, so that a small state has several too.
const CHUNK_BYTES: usize = 1_000;

/// A storage that commits commands without other nodes, and that others can be restored from.
pub struct Original {
    store: Opened,
    next: u64,
}

impl std::fmt::Debug for Original {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Original with {} entries", self.next)
    }
}

fn open() -> Opened {
    let disk = MemoryDisk::new().expect("a disk in memory");
    Storage::open_disk(&disk, Driver::Inline).expect("an empty storage opens")
}

/// Selects the implementation for `TypeConfig`, since the log implements the trait for any
/// configuration.
fn log(store: &mut Opened) -> &mut (impl RaftLogStorage<TypeConfig> + use<>) {
    &mut store.log
}

impl Default for Original {
    fn default() -> Self {
        Self { store: open(), next: 0 }
    }
}

impl Original {
    /// Does what Raft does with a committed entry: appends it, waits for the sync, saves that it is
    /// committed, and applies it.
    pub async fn commit(&mut self, envelope: &Envelope) {
        self.commit_payload(encode_envelope(envelope)).await;
    }

    /// Commits the effects of a command that was executed on `state`, as a leader does.
    pub async fn commit_effects(&mut self, executed: &Executed, state: &State) {
        let position = Position {
            id: EntryId(self.next.into()),
            follows: self.view().state.last_entry,
            version: state.cluster_version,
        };
        let step = EncodedStep::new(executed.step(state)).expect("the step fits");
        self.commit_payload(encode_effects(position, vec![step])).await;
    }

    /// The current view.
    pub fn view(&self) -> Arc<View> {
        self.store.views.load()
    }

    /// Like [`Self::commit`], for any payload.
    pub async fn commit_payload(&mut self, payload: Payload) {
        let log_id = LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index: self.next };
        self.next += 1;
        let entry = Entry { log_id, payload: EntryPayload::Normal(payload) };
        RaftLogStorageExt::<TypeConfig>::blocking_append(&mut self.store.log, [entry.clone()])
            .await
            .expect("appended");
        log(&mut self.store).save_committed(Some(log_id)).await.expect("noted");
        let entries = futures::stream::iter([Ok((entry, None))]);
        RaftStateMachine::<TypeConfig>::apply(&mut self.store.machine, entries)
            .await
            .expect("applied");
    }

    /// Restores a new storage from a snapshot of this one, and returns its view.
    pub async fn restored(&mut self) -> Arc<View> {
        let mut builder =
            RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut self.store.machine).await;
        let snapshot = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder)
            .await
            .expect("a snapshot");
        let mut to = open();
        let mut receiving =
            Receiving::create(to.storage.snapshot_directory()).expect("a file to receive");
        while receiving.len() < snapshot.snapshot.len() {
            let chunk = snapshot.snapshot.read_at(receiving.len(), CHUNK_BYTES).expect("a chunk");
            receiving.write_chunk(receiving.len(), &chunk).expect("the chunk is written");
        }
        let file = receiving.finish().expect("what was sent is whole");
        RaftStateMachine::<TypeConfig>::install_snapshot(&mut to.machine, &snapshot.meta, file)
            .await
            .expect("installed");
        let (sent, got) = (self.store.views.load(), to.views.load());
        assert_eq!((sent.revision, sent.applied_index()), (got.revision, got.applied_index()));
        assert_eq!(content_hash(&sent.state), content_hash(&got.state));
        got
    }
}

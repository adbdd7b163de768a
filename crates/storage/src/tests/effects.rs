//! Applying the entries of cluster version 2.

use bailiwick_model::effects::{Effects, EntryId, Position};
use bailiwick_model::state::State;
use bailiwick_model::version::ClusterVersion;

use super::*;
use crate::types::Payload;
use crate::{decode_envelope, offline, sample};

fn normal(index: u64, payload: Payload) -> Entry {
    Entry { log_id: log_id(1, 1, index), payload: EntryPayload::Normal(payload) }
}

fn upgrade(index: u64) -> Entry {
    let position = Position { id: EntryId(1), follows: None, version: ClusterVersion::V2 };
    normal(index, sample::effects_payload(&Effects { position, steps: Vec::new() }))
}

/// The command of `entry(number)`, planned on a state.
fn planned(state: &State, number: u64) -> Payload {
    let EntryPayload::Normal(command) = entry(number).payload else { unreachable!() };
    offline::payload_for(state, &decode_envelope(&command).unwrap()).unwrap()
}

/// A store with an organisation, which was upgraded by entry 2.
async fn upgraded() -> (MemoryDisk, Opened) {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..2).await;
    commit(&mut store, vec![upgrade(2)]).await;
    (disk, store)
}

#[tokio::test]
async fn effects_produce_the_same_state_and_history_as_commands() {
    let (_disk, mut commands) = memory();
    commit_range(&mut commands, 0..2).await;
    let blank = Entry { log_id: log_id(1, 1, 2), payload: EntryPayload::Blank };
    commit(&mut commands, vec![blank]).await;
    commit_range(&mut commands, 3..20).await;

    let (disk, mut effects) = upgraded().await;
    for index in 3..20 {
        let payload = planned(&view(&effects).state, index);
        commit(&mut effects, vec![normal(index, payload)]).await;
    }
    assert_eq!(print(&view(&effects)), print(&view(&commands)));

    let last_entry = view(&effects).state.last_entry;
    effects.storage.close();
    drop(effects);
    let reopened = view(&Storage::open_disk(&disk, Driver::Thread).unwrap());
    assert_eq!(print(&reopened), print(&view(&commands)));
    assert_eq!(reopened.state.cluster_version, ClusterVersion::V2);
    assert_eq!(reopened.state.last_entry, last_entry);
}

#[tokio::test]
async fn an_entry_that_follows_another_one_is_void() {
    let (_disk, mut store) = upgraded().await;
    let mut tip = view(&store).state.clone();
    let lost = planned(&tip, 3);
    offline::replay(&mut tip, &lost).unwrap();
    commit(&mut store, vec![normal(3, planned(&tip, 4))]).await;
    let state = &view(&store).state;
    assert_eq!((state.revision.0, state.requests.len()), (2, 2));

    commit(&mut store, vec![normal(4, lost.clone()), normal(5, lost)]).await;
    assert_eq!(view(&store).state.revision.0, 3, "an entry applies once");
}

#[tokio::test]
async fn a_command_behind_the_upgrade_is_void() {
    let (_disk, mut store) = upgraded().await;
    commit(&mut store, vec![entry(3)]).await;
    let state = &view(&store).state;
    assert_eq!((state.revision.0, state.requests.len()), (2, 2));
}

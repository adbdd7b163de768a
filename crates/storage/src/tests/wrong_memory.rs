//! A state in memory that differs from its database is found, and reaches nothing else.

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use bailiwick_model::ids::{ObjectId, Revision};
use bailiwick_model::object::{Object, Store};
use bailiwick_model::state::State;
use openraft::storage::RaftSnapshotBuilder;

use super::snapshots::{build, send};
use super::*;
use crate::engine::{Batch, Space};
use crate::fault::FaultKind;
use crate::{keys, offline, sample};

const ENTRIES: u64 = 6;

/// Makes a database differ from a state. Each row stays valid.
type Difference = fn(&State, &mut Batch);

const DIFFERENCES: [Difference; 5] = [
    other_object,
    |_, batch| batch.delete(Space::Objects, keys::object::key(&store_id())),
    |_, batch| put(batch, &sample::store("only-on-disk", "Store", true)),
    |_, batch| batch.delete(Space::Requests, keys::request::key(request(3))),
    |state, batch| {
        let other = keys::request::value(&state.requests[&request(2)]);
        batch.put(Space::Requests, keys::request::key(request(3)), other);
    },
];

fn store_id() -> ObjectId {
    ObjectId::Store(id("acme"), id("s3"))
}

fn put(batch: &mut Batch, object: &Object) {
    batch.put(Space::Objects, keys::object::key(&object.id()), keys::object::value(object));
}

fn other_object(state: &State, batch: &mut Batch) {
    let Some(Object::Store(store)) = state.get(&store_id()) else { panic!("no store") };
    put(batch, &Object::Store(Arc::new(Store { active: false, ..(*store).clone() })));
}

async fn store_with(difference: Difference) -> Opened {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..ENTRIES).await;
    store.storage.persisted_to(ENTRIES - 1).await.unwrap();
    store.storage.scrub().await.unwrap();

    let mut batch = Batch::default();
    difference(&view(&store).state, &mut batch);
    disk.state().unwrap().write(batch, true).unwrap();
    store
}

fn assert_failed(store: &Opened) {
    let fault = store.storage.health().fault().expect("a fault");
    assert_eq!(fault.kind, FaultKind::DamagedState, "{fault}");
    assert!(fault.cause.contains("does not match its database"), "{fault}");
}

fn suspension(store: &str) -> Envelope {
    Envelope {
        request_id: request(ENTRIES),
        actor: Actor::Credential(operator()),
        proposed_at: Tick(NOW + ENTRIES),
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Command::Suspend { target: ObjectId::Store(id("acme"), id(store)) },
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scrub_a_backup_and_a_snapshot_each_find_every_difference() {
    for difference in DIFFERENCES {
        let store = store_with(difference).await;
        store.storage.scrub().await.unwrap_err();
        assert_failed(&store);

        let store = store_with(difference).await;
        store.storage.backup().await.unwrap_err();
        assert_failed(&store);

        let mut store = store_with(difference).await;
        let mut builder =
            RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
        RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await.unwrap_err();
        assert_failed(&store);
        assert!(store.storage.snapshot().is_none());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_is_planned_from_a_wrong_object_is_refused() {
    let store = store_with(other_object).await;
    let plan = |code| offline::payload_for(&view(&store).state, &suspension(code)).unwrap();

    store.storage.verify_planned(&plan("s2")).unwrap();
    store.storage.verify_planned(&plan("s3")).unwrap_err();
    assert_failed(&store);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_a_wrong_object_does_not_reach_the_stored_history() {
    let mut store = store_with(other_object).await;
    let before = store.storage.stored_history().unwrap();

    let payload = EntryPayload::Normal(encode_envelope(&suspension("s3")));
    commit(&mut store, vec![Entry { payload, ..entry(ENTRIES) }]).await;

    store.storage.persisted_to(ENTRIES).await.unwrap_err();
    assert_failed(&store);
    assert_eq!(store.storage.stored_history().unwrap(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scrub_replaces_a_wrong_index() {
    let store = store_with(|_, _| {}).await;
    let right = view(&store);
    let wrong = PolicyView::with_index(Index::build(&State::default()), right.state.clone());
    store.views.publish(View { policy: Arc::new(wrong), ..View::clone(&right) }, 0);
    assert_eq!(view(&store).index.stores(), 0);

    store.storage.scrub().await.unwrap();
    assert_eq!(view(&store).index.stores(), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn scrubs_and_backups_among_changes_find_nothing_and_lose_no_change() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..2).await;
    let Opened { log, machine, views, storage, .. } = &mut store;

    let changes = async {
        for index in 2..300 {
            RaftLogStorageExt::<TypeConfig>::blocking_append(log, [entry(index)]).await.unwrap();
            let entries = futures::stream::iter([Ok((entry(index), None))]);
            RaftStateMachine::<TypeConfig>::apply(machine, entries).await.unwrap();
            assert_eq!(views.load().index.stores() as u64, index - 1);
        }
    };
    let checks = async {
        while views.load().revision < Revision(300) {
            storage.scrub().await.unwrap();
            let (scrubbed, backup) = tokio::join!(storage.scrub(), storage.backup());
            scrubbed.and(backup).unwrap();
        }
    };
    tokio::join!(changes, checks);
    assert_eq!(storage.health().fault(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_of_another_history_contradicts_the_stored_one() {
    let own = store_with(|_, _| {}).await;
    let shifted = |index| Entry { log_id: entry(index).log_id, ..entry(index + 1) };
    let blank = |index| Entry { payload: EntryPayload::Blank, ..entry(index) };
    let later: [(&dyn Fn(u64) -> Entry, bool); 3] =
        [(&entry, false), (&shifted, true), (&blank, true)];

    for (entry_at, is_contradiction) in later {
        let (_disk, mut peer) = memory();
        commit_range(&mut peer, 0..ENTRIES - 1).await;
        commit(&mut peer, (ENTRIES - 1..ENTRIES + 3).map(entry_at).collect()).await;

        let file = send(&build(&mut peer).await.snapshot, &own.storage, |_, chunk| chunk).unwrap();
        assert_eq!(own.storage.is_contradicted_by(&file), Ok(is_contradiction));
    }
}

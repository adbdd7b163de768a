//! What an older version wrote, under rules that have become stricter since: it opens, works, and
//! is never applied by rules that others didn't have.

use std::sync::Arc;

use bailiwick_model::access::{Class, Level};
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::object::{Endpoint, Group, GroupKind, Meta, Object};
use bailiwick_model::outcome::{Outcome, RejectionCode};
use bailiwick_model::request::{Reason, Request, Subject};
use bailiwick_model::state::State;
use bailiwick_model::version::RULES;
use bailiwick_plan::execute::execute;

use super::golden::golden;
use super::*;
use crate::engine::{Batch, Space};
use crate::fault::FaultKind;
use crate::keys;

fn group(id_: &str, name: &str) -> Object {
    Object::Group(Arc::new(Group {
        org: id("acme"),
        id: id(id_),
        name: id(name),
        description: "".into(),
        kind: GroupKind::Custom,
        active: true,
        wildcard: false,
        grants: Arc::default(),
        meta: Meta::default(),
    }))
}

/// Two groups that both show as `Kiosk`, one whose name shows nothing, and a template with text
/// beside its parameter: what the rules let through at first.
fn objects() -> Vec<(&'static str, Object)> {
    // At first, text beside a parameter was part of it.
    let endpoint = Endpoint {
        org: id("acme"),
        id: id("POST /v2/returns/{}"),
        method: "POST".into(),
        template: "/v2/returns/{id}:cancel".into(),
        matchable: true,
        name: None,
        resource: None,
        class: Class::Data,
        level: Level::Write,
        meta: Meta::default(),
        routes: None,
    };
    vec![
        ("object-access-group-v1-kiosk", group("kiosk", "Kiosk")),
        ("object-access-group-v1-kiosk-invisible", group("kiosk-2", "Kiosk\u{200b}")),
        ("object-access-group-v1-blank", group("group", "\u{3164}")),
        ("object-endpoint-v1-verb", Object::Endpoint(Arc::new(endpoint))),
    ]
}

/// A directory as the first version leaves it when it is stopped cleanly: with these objects, and
/// without a word of rules.
async fn old_disk() -> MemoryDisk {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..3).await;
    store.storage.close();
    let mut batch = Batch::default();
    for (name, object) in objects() {
        let key = keys::object::key(&object.id());
        batch.put(Space::Objects, key, golden(name, &keys::object::value(&object)));
    }
    batch.delete(Space::Watermark, keys::content::KEY.to_vec());
    disk.state().unwrap().write(batch, true).unwrap();
    forget_rules(&disk);
    disk
}

fn forget_rules(disk: &MemoryDisk) {
    let mut batch = Batch::default();
    batch.delete(Space::Marks, keys::rules::KEY.to_vec());
    disk.raft().write(batch, true).unwrap();
}

fn rules_of(disk: &MemoryDisk) -> Option<u32> {
    disk.raft()
        .get(Space::Marks, keys::rules::KEY)
        .unwrap()
        .map(|value| keys::rules::decode("rules", &value).unwrap())
}

fn run(state: &mut State, n: u64, command: Command) -> Outcome {
    let EntryPayload::Normal(bytes) =
        carrying(n, request(n), Actor::Credential(operator()), command).payload
    else {
        unreachable!("a command")
    };
    execute(state, &crate::decode_envelope(&bytes).unwrap()).outcome
}

#[tokio::test(flavor = "multi_thread")]
async fn what_todays_rules_would_refuse_opens_and_works() {
    let disk = old_disk().await;
    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    let mut state = view(&store).state.clone();
    let acme = state.orgs.get("acme").unwrap();
    for (reference, expected) in
        [("Kiosk", "kiosk"), ("Kiosk\u{200b}", "kiosk-2"), ("\u{3164}", "group")]
    {
        assert_eq!(
            acme.group(reference).map(|group| group.id.as_str()),
            Some(expected),
            "{reference:?}"
        );
    }
    let (_, Object::Endpoint(verb)) = objects().remove(3) else {
        unreachable!("the endpoint is the last")
    };
    assert_eq!(
        acme.endpoints.get(&verb.id).map(|endpoint| &*endpoint.template),
        Some("/v2/returns/{id}:cancel")
    );
    // It is answered about, by the index as by the state.
    let request = Request::call("acme", Subject::Store("s2"), "POST", "/v2/returns/7:cancel");
    let answer = bailiwick_decide::decide(&view(&store).index, &request);
    assert_eq!(answer, bailiwick_decide::evaluate::decide(&state, &request));
    assert_eq!(answer.reason, Reason::EndpointUnmapped, "it is found, and belongs to no resource");

    let edit = |group: &str, name: Option<&str>| Command::EditGroup {
        org: id("acme"),
        group: group.into(),
        name: name.map(id),
        description: Some("old".into()),
        cells: Vec::new(),
        widen: Vec::new(),
    };
    for (n, group) in (10..).zip(["kiosk", "kiosk-2", "group"]) {
        assert!(
            matches!(
                run(&mut state, n, edit(group, None)),
                Outcome::Committed { changed: true, .. }
            ),
            "{group}"
        );
    }
    let refused = run(&mut state, 20, edit("kiosk-2", Some("KIOSK")));
    assert!(
        matches!(&refused, Outcome::Rejected(no) if no.code == RejectionCode::NameTaken),
        "{refused:?}"
    );
    assert!(matches!(
        run(&mut state, 21, edit("kiosk-2", Some("Kiosk north"))),
        Outcome::Committed { changed: true, .. }
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clean_directory_takes_over_the_rules_of_this_version() {
    let disk = old_disk().await;
    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert!(store.log.has_other_rules().unwrap());
    assert_eq!(rules_of(&disk), None, "not before a snapshot has taken the place of its commands");
    store.log.adopt_rules().unwrap();
    drop(store);
    assert_eq!(rules_of(&disk), Some(RULES));
    assert!(!Storage::open_disk(&disk, Driver::Thread).unwrap().log.has_other_rules().unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_waits_to_be_applied_by_other_rules_is_refused_with_what_to_do() {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..3).await;
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(3)]).await.unwrap();
    store.storage.close();
    drop(store);
    drop(Storage::open_disk(&disk, Driver::Thread).unwrap());
    forget_rules(&disk);
    let fault = Storage::open_disk(&disk, Driver::Thread).err().unwrap();
    assert_eq!(fault.kind, FaultKind::Rules);
    let told = fault.to_string();
    assert!(
        told.contains("unapplied log entries (1) need")
            && told
                .starts_with("upgrade in two steps: 1. start all nodes with the previous version"),
        "{told}"
    );
    assert_eq!(rules_of(&disk), None, "nothing was changed");
}

/// What Raft writes of its own accord is the same by any rules: a node that led last may have such
/// an entry at its end.
#[tokio::test(flavor = "multi_thread")]
async fn a_blank_entry_at_the_end_keeps_no_version_out() {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..3).await;
    let blank = Entry { log_id: log_id(2, 1, 3), payload: EntryPayload::Blank };
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [blank]).await.unwrap();
    store.storage.close();
    drop(store);
    forget_rules(&disk);
    assert!(Storage::open_disk(&disk, Driver::Thread).is_ok());
}

/// Raft's shutdown doesn't wait for what it gave to be applied, so whoever stops a node does.
#[tokio::test(flavor = "multi_thread")]
async fn a_stop_waits_for_what_is_committed() {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..3).await;
    assert!(store.storage.applied_all().await.unwrap());
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(3)]).await.unwrap();
    log(&mut store).save_committed(Some(log_id(1, 1, 3))).await.unwrap();
    {
        let mut waiting = std::pin::pin!(store.storage.applied_all());
        assert!(futures::poll!(waiting.as_mut()).is_pending());
        let late = futures::stream::iter([Ok((entry(3), None))]);
        RaftStateMachine::<TypeConfig>::apply(&mut store.machine, late).await.unwrap();
        assert!(waiting.await.unwrap());
    }
    store.storage.close();
    forget_rules(&disk);
    assert!(Storage::open_disk(&disk, Driver::Thread).is_ok(), "another version may start on it");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_does_not_wait_for_entries_that_raft_never_hands_over() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..3).await;
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(3)]).await.unwrap();
    log(&mut store).save_committed(Some(log_id(1, 1, 3))).await.unwrap();

    let mut waiting = std::pin::pin!(store.storage.applied_all());
    assert!(futures::poll!(waiting.as_mut()).is_pending());

    drop(store.machine);
    assert!(matches!(futures::poll!(waiting), std::task::Poll::Ready(Ok(false))));
}

//! The table of one node: its answers, its limits and its stored form.

use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::command::PutMode;
use bailiwick_policy::object::Delta;

use super::table::CALL_BYTES_MAX;
use super::*;
use crate::testing::Memory;
use crate::usage::MarksReply;

const START: Tick = Tick(1_800_000_000_000);

/// The rows of a node's database.
type Disk = BTreeMap<Vec<u8>, Vec<u8>>;

fn day(number: u64) -> Tick {
    Tick(START.0 + number * DAY_MS)
}

/// The organisations `acme` and `rival`, each with the stores `s0` to `s199`.
fn chain() -> State {
    let mut memory = Memory::new();
    for org in ["acme", "rival"] {
        memory.stores(org, PutMode::Create, 0..200, "Store");
    }
    memory.view().state.clone()
}

fn store(number: usize) -> Caller {
    Caller::Store(format!("s{number}").parse().unwrap())
}

fn endpoint(number: usize) -> EndpointId {
    format!("GET /e{number}").parse().unwrap()
}

fn record(table: &mut CallTable, state: &State, caller: usize, endpoints: &[usize], at: Tick) {
    let endpoints = Vec::from_iter(endpoints.iter().copied().map(endpoint));
    table.record(&state.orgs["acme"], &store(caller), &endpoints, at);
}

fn ask(table: &CallTable, state: &State, org: &str, endpoints: &[usize], since: Tick) -> NodeCalls {
    let callers = (0..200).map(|number| Some(store(number))).collect();
    let query = NodeQuery { callers, endpoints: endpoints.iter().copied().map(endpoint).collect() };
    table.answer(
        1,
        state,
        &RecordsRequest { org: org.parse().unwrap(), since, queries: vec![query] },
    )
}

/// Each endpoint with the day of its last call, and the numbers of its stores.
fn summary(replies: Vec<NodeCalls>) -> Vec<String> {
    let describe = |calls: EndpointCalls| {
        let day = (calls.last.0 - START.0) / DAY_MS;
        format!("{} {day} {:?}", calls.endpoint, Vec::from_iter(calls.callers.iter()))
    };
    merge(1, replies, Tick(u64::MAX)).into_iter().flatten().map(describe).collect()
}

fn all_calls(table: &CallTable, state: &State) -> Vec<String> {
    summary(vec![ask(table, state, "acme", &[], START)])
}

/// Returns the number of rows that were written or deleted.
fn save(table: &mut CallTable, disk: &mut Disk, bytes_max: usize) -> usize {
    let changes = table.take_changes(bytes_max);
    let count = changes.len();
    for (key, value) in changes {
        match value {
            Some(value) => disk.insert(key, value),
            None => disk.remove(&key),
        };
    }
    count
}

fn load(disk: &Disk, now: Tick) -> CallTable {
    CallTable::load(disk.clone(), Tick(0), Tick(0), now).unwrap()
}

#[test]
fn answers_are_filtered_by_time_and_endpoint_and_merged_across_nodes() {
    let state = chain();
    let mut first = CallTable::new(START);
    record(&mut first, &state, 0, &[2, 1], day(5));
    record(&mut first, &state, 0, &[1], day(3));
    record(&mut first, &state, 70, &[1], day(1));
    let mut second = CallTable::new(START);
    record(&mut second, &state, 199, &[3, 1], day(9));

    let both = |endpoints: &[usize], since| {
        summary([&first, &second].map(|it| ask(it, &state, "acme", endpoints, since)).into())
    };
    assert_eq!(both(&[], START), ["GET /e1 9 [0, 70, 199]", "GET /e2 5 [0]", "GET /e3 9 [199]"]);
    assert_eq!(both(&[1, 7], day(5)), ["GET /e1 9 [0, 199]"]);
    assert!(summary(vec![ask(&first, &state, "rival", &[], START)]).is_empty());
}

#[test]
fn a_restored_store_keeps_its_calls_and_a_new_one_with_its_code_has_none() {
    let state = chain();
    let mut table = CallTable::new(START);
    record(&mut table, &state, 0, &[1], day(1));

    let mut object = state.get(&store(0).id(&"acme".parse().unwrap())).unwrap();
    let mut changed = state.clone();
    changed.apply(&Delta { before: Some(object.clone()), after: None });
    table.prune(&changed, day(20));
    assert_eq!(all_calls(&table, &state), ["GET /e1 1 [0]"]);

    let mut later = table.clone();
    later.prune(&changed, day(32));
    assert_eq!(later.bytes(), 0);

    object.meta_mut().created_at = day(20);
    changed.put(&object);
    assert!(all_calls(&table, &changed).is_empty());
    record(&mut table, &changed, 0, &[2], day(21));
    assert_eq!(all_calls(&table, &changed), ["GET /e2 21 [0]"]);
}

#[test]
fn expired_calls_leave_the_disk_before_their_numbers_are_reused() {
    let state = chain();
    let mut table = CallTable::new(START);
    let mut disk = Disk::new();
    record(&mut table, &state, 0, &[1], day(1));
    record(&mut table, &state, 0, &[2], day(300));
    save(&mut table, &mut disk, usize::MAX);

    table.prune(&state, day(402));
    record(&mut table, &state, 1, &[3], day(402));
    save(&mut table, &mut disk, 0);

    let crashed = load(&disk, day(403));
    assert_eq!(all_calls(&crashed, &state), ["GET /e2 300 [0]"]);
    assert_eq!(ask(&crashed, &state, "acme", &[], START).recorded_since, Some(day(2)));

    table.prune(&State::default(), day(403));
    save(&mut table, &mut disk, usize::MAX);
    assert_eq!((table.bytes(), disk.len()), (0, 1), "a removed organisation leaves nothing");
}

#[test]
fn a_full_organisation_reports_its_drops_and_leaves_room_for_others() {
    let state = chain();
    let mut table = CallTable::new(START);
    let endpoints = Vec::from_iter(0..300);
    for caller in 0..200 {
        record(&mut table, &state, caller, &endpoints, day(1));
    }
    assert!(table.bytes() <= CALL_BYTES_MAX / 2);

    record(&mut table, &state, 0, &[1], day(4));
    table.record(&state.orgs["rival"], &store(5), [&endpoint(1)], day(4));

    let full = ask(&table, &state, "acme", &[], day(2));
    assert_eq!(Vec::from_iter(full.gaps(day(1))), [Gap::Dropped { node: 1, at: day(1) }]);
    assert_eq!(full.gaps(day(2)).count(), 0, "the drop is older than this period");
    assert_eq!(summary(vec![full]), ["GET /e1 4 [0]"]);

    let other = ask(&table, &state, "rival", &[], START);
    assert_eq!(other.gaps(START).count(), 0);
    assert_eq!(summary(vec![other]), ["GET /e1 4 [5]"]);
}

#[test]
fn changed_callers_take_turns_at_being_saved() {
    let state = chain();
    let mut table = CallTable::new(START);
    let mut disk = Disk::new();

    for round in 1..=3 {
        (0..3).for_each(|caller| record(&mut table, &state, caller, &[1], day(round)));
        save(&mut table, &mut disk, 1);
    }
    assert_eq!(all_calls(&load(&disk, day(4)), &state), ["GET /e1 3 [0, 1, 2]"]);

    assert_eq!(save(&mut table, &mut disk, usize::MAX), 2);
    assert_eq!(save(&mut table, &mut disk, usize::MAX), 0);
}

#[test]
fn a_start_tells_a_clean_stop_from_a_crash_a_rollback_and_a_reset() {
    let state = chain();
    let mut table = CallTable::new(START);
    let mut disk = Disk::new();
    let window = |table: &CallTable| {
        let reply = ask(table, &state, "acme", &[], START);
        (reply.recorded_since.unwrap(), reply.interrupted_at)
    };

    save(&mut table, &mut disk, 0);
    assert_eq!(window(&load(&disk, day(3))), (START, Some(day(3))));

    record(&mut table, &state, 0, &[1], day(1));
    table.close(day(1));
    save(&mut table, &mut disk, 0);
    let mut restarted = load(&disk, day(3));
    assert_eq!(window(&restarted), (START, None));
    assert_eq!(all_calls(&restarted, &state), ["GET /e1 1 [0]"]);

    let start = |since, last_use| CallTable::load(disk.clone(), since, last_use, day(3)).unwrap();
    assert_eq!(window(&start(START, day(2))), (day(3), None));
    assert_eq!(window(&start(day(2), START)), (day(2), None));

    save(&mut restarted, &mut disk, 0);
    assert_eq!(window(&load(&disk, day(4))), (START, Some(day(4))));
}

#[test]
fn the_reply_of_a_release_without_calls_is_a_gap() {
    let old = rmp_serde::to_vec_named(&MarksReply::default()).unwrap();
    let reply = NodeCalls { node: 2, ..rmp_serde::from_slice(&old).unwrap() };
    assert_eq!(Vec::from_iter(reply.gaps(START)), [Gap::OldNode { node: 2 }]);
}

#[test]
fn callers_beyond_the_limit_are_a_gap() {
    let memory = Memory::new();
    let query = CallsQuery { callers: vec![store(0); CALLERS_MAX / 2 + 1], endpoints: Vec::new() };
    let org = "acme".parse().unwrap();

    let mut gaps = Vec::new();
    let queries = [query.clone(), query];
    let asked = restrict(&queries, &memory.operator(), &memory.view().state, &org, &mut gaps);

    assert_eq!(asked.iter().map(|it| it.callers.len()).sum::<usize>(), CALLERS_MAX);
    assert_eq!(gaps, [Gap::TooManyCallers]);
}

/// The golden file has a key and a value in each line, in hexadecimal.
#[test]
fn version_1_is_read_and_written_as_it_was_stored() {
    let decode = |line: &str| {
        let (key, value) = line.split_once(' ').unwrap();
        (hex::decode(key).unwrap(), hex::decode(value).unwrap())
    };
    let golden: Disk =
        include_str!("../../tests/golden/calls-v1.txt").lines().map(decode).collect();

    let mut state = chain();
    let mut object = state.get(&store(7).id(&"acme".parse().unwrap())).unwrap();
    object.meta_mut().created_at = START;
    state.put(&object);

    let mut table = load(&golden, day(9));
    let reply = ask(&table, &state, "acme", &[], START);
    assert_eq!((reply.interrupted_at, reply.dropped_at), (Some(day(1)), Some(day(2))));
    assert_eq!(reply.followers["shop"].reported_at, Some(day(5)));
    assert_eq!(summary(vec![reply]), ["GET /e1 3 [7]", "GET /e2 4 [7]"]);

    let mut written = Disk::new();
    table.mark_all_unsaved();
    table.close(day(6));
    save(&mut table, &mut written, 0);
    assert_eq!(written, golden);
}

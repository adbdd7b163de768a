//! Compares every message with the bytes that released nodes send. Golden files are never edited.

use std::collections::BTreeSet;
use std::fmt::Debug;

use bailiwick_storage::{Entry, EntryPayload, LeaderId, Payload};

use super::*;

fn golden(name: &str) -> Vec<u8> {
    let path = format!("{}/tests/golden/{name}-v1.bin", env!("CARGO_MANIFEST_DIR"));
    std::fs::read(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn assert_pinned<M: Message + PartialEq + Debug>(name: &str, message: M) {
    assert_eq!(message.encode().unwrap(), golden(name), "{name}");
    assert_eq!(M::decode(&golden(name)).unwrap(), message, "{name}");
}

fn log_id(index: u64) -> LogId {
    LogId { leader_id: LeaderId { term: 6, node_id: 3 }, index }
}

fn leader() -> Vote {
    Vote::new_committed(7, 2)
}

fn candidate() -> Vote {
    Vote::new(300, 1)
}

/// A joint consensus with a learner.
fn membership() -> Membership {
    let node = |id| PeerNode { peer: format!("n{id}:7400"), client: format!("n{id}:7410") };
    let nodes: BTreeMap<u64, PeerNode> = (1..=5).map(|id| (id, node(id))).collect();
    Membership::new(vec![BTreeSet::from([1, 2, 3]), BTreeSet::from([2, 3, 4])], nodes).unwrap()
}

fn append(payloads: Vec<EntryPayload>) -> AppendEntriesRequest<TypeConfig> {
    let entries =
        (70_001..).zip(payloads).map(|(index, payload)| Entry { log_id: log_id(index), payload });
    AppendEntriesRequest {
        vote: leader(),
        prev_log_id: Some(log_id(70_000)),
        entries: entries.collect(),
        leader_commit: Some(log_id(69_999)),
    }
}

fn normal(bytes: &[u8]) -> EntryPayload {
    EntryPayload::Normal(Payload::from_bytes(Bytes::copy_from_slice(bytes)))
}

#[test]
fn appends_match_their_golden_files() {
    let payloads =
        vec![EntryPayload::Blank, normal(b"payload"), EntryPayload::Membership(membership())];
    let heartbeat =
        AppendEntriesRequest { prev_log_id: None, leader_commit: None, ..append(Vec::new()) };
    for (name, request) in [("append", append(payloads)), ("append-empty", heartbeat)] {
        assert_eq!(encode_append(&request).unwrap(), (golden(name).into(), None), "{name}");
        let decoded = decode_append(&golden(name)).unwrap();
        assert_eq!(
            (decoded.vote, decoded.prev_log_id, decoded.leader_commit, decoded.entries),
            (request.vote, request.prev_log_id, request.leader_commit, request.entries),
            "{name}"
        );
    }
}

#[test]
fn append_results_match_their_golden_files() {
    let decode = |name| decode_append_result(&golden(name), Some(log_id(5)), Some(log_id(12)));
    for (name, result) in [
        ("append-success", Ok(Some(log_id(12)))),
        ("append-conflict", Err(AppendError::Conflict { log_id: log_id(5), hint: None })),
        ("append-higher-vote", Err(AppendError::HigherVote(candidate()))),
    ] {
        assert_eq!(encode_append_result(&result).unwrap(), golden(name), "{name}");
        assert_eq!(decode(name).unwrap(), result, "{name}");
    }

    assert_eq!(decode("append-partial-success").unwrap(), Ok(Some(log_id(9))));
    assert!(decode_append_result(&golden("append-conflict"), None, None).is_err());
}

#[test]
fn a_delayed_transfer_does_not_override_the_lease_of_a_later_leader() {
    let later_leader = Some(Vote::new_committed(300, 2));
    let request = decode_vote(&golden("vote-for-transfer"), later_leader).unwrap();
    assert_eq!(request.leadership_transfer_from, None);
}

#[test]
fn votes_match_their_golden_files() {
    let own_vote = Some(Vote::new_committed(299, 2));
    let ordinary = VoteRequest::<TypeConfig>::new(candidate(), Some(log_id(9)));
    let transfer =
        VoteRequest { last_log_id: None, leadership_transfer_from: own_vote, ..ordinary };
    for (name, request) in [("vote", ordinary), ("vote-for-transfer", transfer)] {
        assert_eq!(encode_vote(&request).unwrap(), golden(name), "{name}");
        assert_eq!(decode_vote(&golden(name), own_vote).unwrap(), request, "{name}");
    }

    type Response = VoteResponse<TypeConfig>;
    assert_pinned("vote-granted", Response::new(candidate(), None, true));
    assert_pinned("vote-refused", Response::new(leader(), Some(log_id(9)), false));
}

#[test]
fn leadership_transfers_match_their_golden_files() {
    let request = TransferLeaderRequest::<TypeConfig>::new(leader(), 3, Some(log_id(9)));
    assert_pinned("transfer", request);
    type Response = TransferLeaderResponse<TypeConfig>;
    assert_pinned("transfer-accepted", Response::Ok(()));
    let changed = TransferLeaderError::VoteChanged { expected: leader(), actual: candidate() };
    assert_pinned("transfer-vote-changed", Response::Err(changed));
    let behind = TransferLeaderError::LogNotFlushed { expected: Some(log_id(9)), actual: None };
    assert_pinned("transfer-log-not-flushed", Response::Err(behind));
}

#[test]
fn snapshot_messages_match_their_golden_files() {
    let meta = SnapshotMeta {
        last_log_id: Some(log_id(70_000)),
        last_membership: StoredMembership::new(Some(log_id(9)), membership()),
    };
    assert_pinned("snapshot-header", SnapshotHeader { vote: leader(), meta });
    assert_pinned("snapshot-response", SnapshotResponse::<TypeConfig>::new(leader()));
}

#[test]
fn an_oversized_append_is_cut_after_the_last_entry_that_fits() {
    let half = normal(&vec![0; APPEND_BYTES_MAX / 2]);
    let request = append(vec![EntryPayload::Blank, half.clone(), half]);
    let (bytes, truncated_at) = encode_append(&request).unwrap();
    assert_eq!(truncated_at, Some(log_id(70_002)));
    assert_eq!(decode_append(&bytes).unwrap().entries, request.entries[..2]);
}

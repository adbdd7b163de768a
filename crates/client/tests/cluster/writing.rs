//! Writes are committed, rejected or of unknown outcome, and nothing else. A write keeps its id,
//! however often it is sent.

use std::time::Duration;

use bailiwick_client::{Change, Client, ClientConfig, ClientError, WriteOutcome, new_request_id};
use bailiwick_model::command::Command;
use bailiwick_model::ids::RequestId;
use bailiwick_rpc::api::ApiError;

use crate::fake::*;

fn change(request_id: RequestId) -> Change {
    let command = Command::EditOrg { org: "demo".parse().unwrap(), name: "Demo".parse().unwrap() };
    Change {
        request_id: Some(request_id),
        timeout: Some(Duration::from_secs(10)),
        ..Change::new(command)
    }
}

fn assert_committed(outcome: WriteOutcome, id: RequestId, fakes: &Fakes) {
    match outcome {
        WriteOutcome::Committed(committed) => {
            assert_eq!((committed.request_id, committed.revision.0), (id, 1))
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(fakes.truth().revision, 1, "applied once");
}

#[tokio::test]
async fn a_write_returns_its_receipt() {
    let fakes = Fakes::start(3).await;
    let id = new_request_id();
    assert_committed(fakes.client().submit(change(id)).await.unwrap(), id, &fakes);
    assert_eq!(fakes.truth().sent[&id], 1);
}

#[tokio::test]
async fn a_time_limit_may_be_as_long_as_a_duration_can() {
    let fakes = Fakes::start(1).await;
    let most = Duration::MAX;
    let client = Client::connect(ClientConfig {
        read_timeout: most,
        attempt_timeout: most,
        write_timeout: most,
        ..fakes.config()
    })
    .unwrap();
    client.whoami().await.unwrap();
    let id = new_request_id();
    client.outcome(id).await.unwrap();
    assert_committed(
        client.submit(Change { timeout: Some(most), ..change(id) }).await.unwrap(),
        id,
        &fakes,
    );
}

#[tokio::test]
async fn an_answer_that_is_lost_is_asked_for_on_another_node() {
    let fakes = Fakes::start(3).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::AppliesMutely));
    let id = new_request_id();
    let change = Change { timeout: Some(Duration::from_secs(2)), ..change(id) };
    assert_committed(client.submit(change).await.unwrap(), id, &fakes);
    assert_eq!(fakes.truth().sent[&id], 1, "asked for, not sent again");
}

#[tokio::test]
async fn a_node_that_doesnt_know_is_not_the_last_word() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::AppliesUnsurely));
    let id = new_request_id();
    assert_committed(client.submit(change(id)).await.unwrap(), id, &fakes);
}

/// A retry without a pause would only add to the load of an overloaded node.
#[tokio::test]
async fn a_write_that_is_refused_as_too_many_waits_longer_each_time() {
    let fakes = Fakes::start(3).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::Overloaded));
    let id = new_request_id();
    let refused = client
        .submit(Change { timeout: Some(Duration::from_millis(1_500)), ..change(id) })
        .await
        .unwrap_err();
    assert_eq!(refused, ClientError::Api(ApiError::new(ApiError::OVERLOADED, "too many changes")));
    let sent = fakes.truth().sent[&id];
    assert!((2..=7).contains(&sent), "sent {sent} times");
    fakes.nodes.iter().for_each(|node| node.set(Mood::Well));
    assert_committed(client.submit(change(id)).await.unwrap(), id, &fakes);
}

#[tokio::test]
async fn a_write_that_was_swallowed_is_sent_again_with_the_same_id() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    let first = client.whoami().await.unwrap().node as usize - 1;
    fakes.nodes[first].set(Mood::SwallowsWrites);
    let id = new_request_id();
    let change = Change { timeout: Some(Duration::from_secs(4)), ..change(id) };
    assert_committed(client.submit(change).await.unwrap(), id, &fakes);
    assert!(fakes.truth().sent[&id] >= 2);
}

#[tokio::test]
async fn while_no_leader_is_there_it_is_tried_until_there_is_one() {
    let fakes = Fakes::start(3).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::Unavailable));
    let id = new_request_id();
    let submitted = tokio::spawn({
        let client = client.clone();
        async move { client.submit(change(id)).await }
    });
    // Each node has refused the write at least once.
    within(
        "it is tried",
        fakes.comes_to(|truth| truth.sent.get(&id).is_some_and(|times| *times >= 3)),
    )
    .await;
    fakes.nodes[1].set(Mood::Well);
    assert_committed(submitted.await.unwrap().unwrap(), id, &fakes);
}

#[tokio::test]
async fn what_nobody_took_is_an_error_and_certainly_not_made() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::UnavailableSlowly));

    // The retries have random pauses, so some of these writes are due shortly before the deadline.
    let writes = (0..16).map(|_| {
        client.submit(Change { timeout: Some(Duration::from_secs(6)), ..change(new_request_id()) })
    });

    for outcome in futures::future::join_all(writes).await {
        assert_eq!(
            outcome,
            Err(ClientError::Api(ApiError::new(ApiError::UNAVAILABLE, "no leader")))
        );
    }
    assert_eq!(fakes.truth().revision, 0);
}

#[tokio::test]
async fn what_cannot_be_known_is_unknown_with_its_id() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    fakes.nodes.iter().for_each(|node| node.set(Mood::Hangs));
    let id = new_request_id();
    let change = Change { timeout: Some(Duration::from_secs(1)), ..change(id) };
    match within("time is kept", client.submit(change)).await.unwrap() {
        WriteOutcome::Unknown { request_id, message } => {
            assert!(
                request_id == id && message.contains("timed out waiting for the outcome"),
                "{message}"
            )
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_node_that_dies_with_a_write_in_its_hands_loses_nothing() {
    let mut fakes = Fakes::start(3).await;
    let client = fakes.client();
    let first = client.whoami().await.unwrap().node as usize - 1;
    fakes.nodes[first].set(Mood::AppliesMutely);
    let id = new_request_id();
    let submitted = tokio::spawn({
        let client = client.clone();
        async move { client.submit(change(id)).await }
    });
    within("it is applied", fakes.comes_to(|truth| truth.revision > 0)).await;
    fakes.nodes[first].kill().await;
    assert_committed(within("another knows", submitted).await.unwrap().unwrap(), id, &fakes);
    assert_eq!(fakes.truth().sent[&id], 1);
}

const HOUR_MS: i64 = 3_600_000;

fn change_without_id() -> Change {
    Change { request_id: None, ..change(new_request_id()) }
}

#[tokio::test]
async fn a_write_is_committed_once_whatever_the_local_clock_says() {
    let fakes = Fakes::start(3).await;
    let client = fakes.client();
    for (round, offset_ms) in (1..).zip([-HOUR_MS, 48 * HOUR_MS, 0]) {
        fakes.set_clock(offset_ms);
        for _write in 0..2 {
            let outcome = client.submit(change_without_id()).await.unwrap();
            assert!(matches!(outcome, WriteOutcome::Committed(_)), "{offset_ms}: {outcome:?}");
        }
        assert_eq!(fakes.truth().revision, 2 * round);
        assert_eq!(fakes.truth().sent.len() as u64, 3 * round, "only the first id is rejected");
    }
}

#[tokio::test]
async fn an_id_that_the_caller_chose_is_never_replaced() {
    let fakes = Fakes::start(1).await;
    fakes.set_clock(-HOUR_MS);
    let client = fakes.client();
    let outcome = client.submit(change(new_request_id())).await.unwrap();
    assert!(matches!(&outcome, WriteOutcome::Rejected(no) if no.code == "request_ahead"));
    assert_eq!(fakes.truth().sent.len(), 1);

    client.whoami().await.unwrap();
    let id = client.new_request_id();
    assert_committed(client.submit(change(id)).await.unwrap(), id, &fakes);
}

//! Checks while nodes answer from their last known policy.

use std::time::Duration;

use bailiwick_client::{Client, ClientConfig};
use bailiwick_rpc::api::CheckRequest;

use crate::fake::*;

/// Returns the ID of the node whose permit the client chose, and whether it is stale.
async fn check(client: &Client) -> (u64, bool) {
    let reply = within("a check", client.check(CheckRequest::default())).await.unwrap();
    assert!(reply.permits_fully(), "{reply:?}");
    (reply.revision.0, client.is_stale(reply.staleness_ms))
}

fn patient_client(fakes: &Fakes) -> Client {
    Client::connect(ClientConfig { attempt_timeout: Duration::from_secs(5), ..fakes.config() })
        .unwrap()
}

#[tokio::test]
async fn a_fresh_answer_is_preferred_then_the_least_stale_one() {
    let fakes = Fakes::start(3).await;
    for (moods, expected) in [
        ([Mood::Stale, Mood::Stale, Mood::Well], (3, false)),
        ([Mood::Stale, Mood::Stale, Mood::Stale], (1, true)),
        ([Mood::CutOff, Mood::Stale, Mood::CutOff], (2, true)),
    ] {
        fakes.nodes.iter().zip(moods).for_each(|(node, mood)| node.set(mood));
        // Each client starts at a random node.
        for _ in 0..6 {
            assert_eq!(check(&patient_client(&fakes)).await, expected, "{moods:?}");
        }
    }
}

#[tokio::test]
async fn stale_checks_do_not_wait_for_a_failed_node_but_notice_its_return() {
    let fakes = Fakes::start(2).await;
    fakes.nodes[0].set(Mood::Stale);
    fakes.nodes[1].set(Mood::Hangs);
    let mut config = fakes.config();
    (config.failover.retry_ms_min, config.failover.retry_ms_max) = (1, 1);
    let client = Client::connect(config).unwrap();
    // After the first check, the node that hangs is known to have failed.
    check(&client).await;
    fakes.truth.send_modify(|truth| truth.check_timeouts.clear());
    for _ in 0..50 {
        assert_eq!(check(&client).await, (1, true));
    }
    assert!(!fakes.truth().check_timeouts.contains_key(&2), "checks were sent to the failed node");

    fakes.nodes[1].set(Mood::Well);
    within("a fresh answer", async { while check(&client).await != (2, false) {} }).await;
}

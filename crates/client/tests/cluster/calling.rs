//! What `Client::call` does for particular reads.

use std::time::Duration;

use bailiwick_client::{Change, Client, ClientConfig, ClientError};
use bailiwick_model::command::Command;
use bailiwick_model::ids::Tick;
use bailiwick_rpc::api::{ApiError, AuditFeedRequest, AuditQuery, CheckRequest};
use bailiwick_rpc::call::*;
use bailiwick_rpc::limits::FRAME_BYTES_MAX;

use crate::fake::Fakes;

#[tokio::test]
async fn a_call_skips_the_nodes_that_lack_the_read() {
    let fakes = Fakes::start(3).await;
    let client = fakes.client();
    assert_eq!(client.call(HistoryStartRequest::new()).await.unwrap(), Some(Tick(5)));

    let error = client.call(RetentionRequest::new()).await.unwrap_err();
    assert!(matches!(&error, ClientError::Api(it) if it.code == ApiError::UNSUPPORTED), "{error}");
    assert!(client.health().borrow().nodes.iter().all(|node| node.up != Some(false)));
}

#[tokio::test]
async fn a_check_goes_to_the_check_service() {
    let fakes = Fakes::start(1).await;
    let reply = fakes.client().call(CheckRequest::default()).await.unwrap();

    assert_eq!(reply.decision, "permit");
    assert!(fakes.truth().read_timeouts.is_empty());
}

#[tokio::test]
async fn the_audit_feed_comes_from_a_node_that_retains_the_entries() {
    let fakes = Fakes::start(3).await;
    // Each client starts at a random node.
    for _ in 0..8 {
        let config = ClientConfig { attempt_timeout: Duration::from_secs(5), ..fakes.config() };
        let reply = Client::connect(config).unwrap().call(AuditFeedRequest::default()).await;
        assert!(reply.unwrap().next.is_some());
    }
}

#[tokio::test]
async fn a_read_in_which_the_node_waits_gets_that_time_too() {
    let fakes = Fakes::start(1).await;
    let config = ClientConfig { read_timeout: Duration::from_secs(2), ..fakes.config() };
    let client = Client::connect(config).unwrap();

    client.call(AuditFeedRequest { wait_ms: 20_000, ..Default::default() }).await.unwrap();
    client.call(VerifyAuditRequest::new()).await.unwrap();

    let timeouts = fakes.truth().read_timeouts.clone();
    assert_eq!(timeouts.len(), 2);
    assert!(timeouts.iter().all(|timeout| *timeout > Duration::from_secs(20)), "{timeouts:?}");
}

#[tokio::test]
async fn the_status_tells_the_client_who_leads() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    let status = client.call(StatusRequest::new(false)).await.unwrap();

    let health = client.health().borrow().clone();
    assert_eq!(health.leader, Some(status.answered_by));
}

#[tokio::test]
async fn a_request_above_the_frame_limit_is_a_bad_request_that_names_the_limit() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    let text = "x".repeat(FRAME_BYTES_MAX);
    let command = Command::EditOrg { org: "demo".parse().unwrap(), name: "Demo".parse().unwrap() };

    let check = CheckRequest { resource: text.clone(), ..CheckRequest::default() };
    let query = AuditQuery { text: text.clone(), ..AuditQuery::default() };
    let change = Change { reason: Some(text), ..Change::new(command) };
    for error in [
        client.check(check).await.unwrap_err(),
        client.audit(query).await.unwrap_err(),
        client.submit(change).await.unwrap_err(),
    ] {
        let ClientError::Api(error) = error else { panic!("{error:?}") };
        assert_eq!(error.code, ApiError::BAD_REQUEST);
        assert!(error.message.contains("the limit is 8388608"), "{error}");
    }
    client.check(CheckRequest::default()).await.unwrap();
}

//! The generic call, against nodes of different ages.

use bailiwick_client::ClientError;
use bailiwick_rpc::api::{ApiError, CheckRequest};
use serde_bytes::ByteBuf;

use crate::fake::{Fakes, NODE_WITHOUT_CALLS};

#[tokio::test]
async fn a_call_skips_the_nodes_that_lack_the_service_or_the_read() {
    let fakes = Fakes::start(3).await;
    let (client, body) = (fakes.client(), ByteBuf::from(*b"body"));
    for name in ["echo-2", "echo-3", "echo-2"] {
        assert_eq!(client.call_encoded(name, body.clone()).await.unwrap(), body);
    }
    let error = client.call_encoded("unknown", body).await.unwrap_err();
    assert!(matches!(&error, ClientError::Api(it) if it.code == ApiError::UNSUPPORTED), "{error}");
    assert!(client.health().borrow().nodes.iter().all(|node| node.up != Some(false)));
}

#[tokio::test]
async fn a_released_read_works_on_a_node_without_the_call_service() {
    let fakes = Fakes::start(NODE_WITHOUT_CALLS).await;
    let reply = fakes.client().call(CheckRequest::default()).await.unwrap();
    assert_eq!((reply.decision.as_str(), reply.revision.0), ("permit", NODE_WITHOUT_CALLS));
}

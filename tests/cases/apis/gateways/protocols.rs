//! Details of HTTP and gRPC that gateways and probes rely on.

use bailiwick_pdp::http::envoy::CheckRequest;
use bailiwick_pdp::http::grpc::frame;
use bailiwick_pdp::http::health::{GRPC_PATH, HealthCheckRequest, HealthCheckResponse, SERVING};
use bailiwick_tests::harness::web::{Reply, Web};
use bailiwick_tests::harness::{Asked, Cluster, Gateway, Progress, seed};
use bytes::Bytes;
use prost::Message;

use super::{CUSTOMER, ORG, asked};
use crate::support::one_node;

const AUTHORIZE: &str = "/envoy.service.auth.v3.Authorization/Check";

fn grpc_status(reply: &Reply) -> &str {
    reply.trailers["grpc-status"].to_str().expect("a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn utf_8_in_a_query_and_the_conventions_of_grpc() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 1).await;
    let (key, _) = Gateway::credential(&node.caller, ORG).await;

    progress.phase("both protocols permit a query that is not percent-encoded");
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    let path = format!("{CUSTOMER}?name=Müller");
    let call =
        Asked { method: "GET", path: &path, subject: Some("till:s1/t1"), authorization: None };
    assert_eq!(asked(&gateway, call).await.status, 200);

    progress.phase("health checks need no credential");
    let web = Web::new(&node.web_addr, Some(&cluster.ca()));
    let send = async |path: &str, more: &[(&str, &str)], body: Bytes| {
        let headers = [&[("content-type", "application/grpc")], more].concat();
        web.send("POST", path, &headers, body).await.expect("a reply")
    };
    let health = |service: &str| frame(&HealthCheckRequest { service: service.to_owned() });
    let reply = send(GRPC_PATH, &[], health("")).await;
    assert_eq!(grpc_status(&reply), "0");
    assert_eq!(HealthCheckResponse::decode(&reply.body[5..]).expect("a message").status, SERVING);
    assert_eq!(grpc_status(&send(GRPC_PATH, &[], health("other")).await), "5");

    progress.phase("a compressed request is refused with the encodings that are accepted");
    let own = ("x-bailiwick-key", key.reveal());
    let compressed = Bytes::from_static(&[1, 0, 0, 0, 0]);
    let reply = send(AUTHORIZE, &[own, ("grpc-encoding", "gzip")], compressed).await;
    assert_eq!(grpc_status(&reply), "12");
    assert_eq!(reply.header("grpc-accept-encoding").as_deref(), Some("identity"));

    progress.phase("the timeout is read");
    for (timeout, status) in [("1S", "0"), ("99999999H", "0"), ("soon", "3")] {
        let request = frame(&CheckRequest::default());
        let reply = send(AUTHORIZE, &[own, ("grpc-timeout", timeout)], request).await;
        assert_eq!(grpc_status(&reply), status, "{timeout}");
    }
}

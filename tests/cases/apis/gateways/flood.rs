//! A node keeps serving a gateway while other clients send malformed requests, send slowly, or send
//! nothing. `scripts/bench http --idle` measures the effect on latency.

use bailiwick_tests::harness::{Asked, BOUND, Cluster, Gateway, Progress, seed, web};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::TlsConnector;

use super::{CUSTOMER, ORG};
use crate::support::one_node;

/// Far more than the node's limit of unauthenticated connections.
const IDLE_CONNECTIONS: usize = 10_000;

/// Sends `request` on a new connection, and returns all that the node sends before it closes it.
async fn exchange(address: &str, tls: &TlsConnector, request: &str) -> String {
    let mut stream = web::connect(address, tls).await.expect("the node accepts a connection");
    // The node may respond and reset the connection before it has read the whole request.
    drop(stream.write_all(request.as_bytes()).await);
    drop(stream.flush().await);
    let mut response = Vec::new();
    let closed = tokio::time::timeout(BOUND, stream.read_to_end(&mut response)).await.is_ok();
    let response = String::from_utf8_lossy(&response).into_owned();
    assert!(closed, "the node kept the connection open after: {response}");
    response
}

/// Returns the status of each HTTP/1.1 response in `text`.
fn statuses(text: &str) -> Vec<&str> {
    text.split("HTTP/1.1 ").skip(1).filter_map(|response| response.get(..3)).collect()
}

async fn assert_served(gateway: &Gateway, when: &str) {
    let call =
        Asked { method: "GET", path: CUSTOMER, subject: Some("till:s1/t1"), authorization: None };
    for answer in [gateway.nginx(call).await, gateway.envoy(call).await] {
        assert_eq!(answer.map(|answer| answer.status), Ok(200), "{when}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_clients_do_not_disturb_a_gateway() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 2).await;
    let (key, revision) = Gateway::credential(&node.caller, ORG).await;
    cluster.reached(revision).await;
    let address = &node.web_addr;
    let gateway = Gateway::new(address, &cluster.ca(), Some(&key));
    assert_served(&gateway, "at first").await;

    progress.phase("malformed and oversized requests are refused");
    let tls = web::tls(&cluster.ca(), false);
    // Without further headers, this request is permitted.
    let head = format!(
        "GET /authorize/original/trust=subject HTTP/1.1\r\nHost: n\r\n\
         X-Bailiwick-Key: {}\r\nX-Bailiwick-Subject: till:s1/t1\r\n\
         X-Original-Method: GET\r\nX-Original-URI: {CUSTOMER}\r\n",
        key.reveal()
    );
    let with_headers = |headers: &str| format!("{head}Connection: close\r\n{headers}\r\n");
    let cases = [
        ("a valid request", with_headers(""), "200"),
        ("garbage", "\u{0}\u{1}garbage\r\n\r\n".to_owned(), "400"),
        ("a huge header", with_headers(&format!("A: {}\r\n", "x".repeat(4 << 20))), "431"),
        ("ten thousand headers", with_headers(&"A: b\r\n".repeat(10_000)), "431"),
        // This is valid HTTP, so it gets a denial, which is a status that gateways understand.
        ("a duplicate header", with_headers("X-Original-URI: /b\r\n"), "403"),
    ];
    for (case, request, status) in cases {
        let response = exchange(address, &tls, &request).await;
        assert_eq!(statuses(&response), [status], "{case}: {response}");
        assert_served(&gateway, case).await;
    }

    progress.phase("a request with two lengths ends its connection, so nothing can be smuggled");
    let smuggling = format!(
        "{head}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n\
         0\r\n\r\nGET /livez HTTP/1.1\r\nHost: n\r\n\r\n"
    );
    let response = exchange(address, &tls, &smuggling).await;
    assert!(statuses(&response).len() == 1 && !response.contains("alive"), "{response}");

    progress.phase("ten thousand idle connections, and one with half a request");
    let idle = web::idle_connections(address, &tls, IDLE_CONNECTIONS).await;
    assert!(idle.len() > IDLE_CONNECTIONS * 9 / 10, "only {} handshakes succeeded", idle.len());
    let mut slow = web::connect(address, &tls).await.expect("an idle connection is evicted");
    slow.write_all(b"GET /authorize/original HTTP/1.1\r\nHo").await.expect("written");
    assert_served(&gateway, "on its existing connection").await;
    let newcomer = Gateway::new(address, &cluster.ca(), Some(&key));
    assert_served(&newcomer, "on a new connection").await;
}

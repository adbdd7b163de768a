//! Clients without credentials connect and send nothing, or send slowly, or send too much. A gateway of an org must not
//! notice.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_rpc::tls::server_name_of;
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::web;
use bailiwick_tests::harness::{Asked, Cluster, Gateway, Story, seed};
use futures::stream::{self, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::{CUSTOMER, ORG};
use crate::support::settings;

/// Connections that are opened and then say nothing.
const IDLE: usize = 10_000;
/// The number of questions for each measurement of the gateway, before and during the flood.
const QUESTIONS: usize = if cfg!(debug_assertions) { 500 } else { 2_000 };
/// Measurements during the flood. Other work of this machine can spoil some of them; what the connections cost would spoil each.
const ATTEMPTS: usize = 5;
/// An answer within this time is always good enough. Below it, the result depends on other work of this machine.
const FLOOR: Duration = Duration::from_millis(5);

async fn p99(gateway: &Gateway) -> Duration {
    let mut took = Vec::with_capacity(2 * QUESTIONS);
    let call =
        Asked { method: "GET", path: CUSTOMER, subject: Some("till:s1/t1"), authorization: None };
    for _ in 0..QUESTIONS {
        for envoy in [false, true] {
            let began = Instant::now();
            let answer = if envoy { gateway.envoy(call).await } else { gateway.nginx(call).await };
            took.push(began.elapsed());
            assert_eq!(answer.expect("an answer").status, 200);
        }
    }
    percentile(&mut took, 99.0)
}

/// Connects by TLS.
async fn connected(address: &str, tls: &TlsConnector) -> std::io::Result<TlsStream<TcpStream>> {
    let to: SocketAddr = address.parse().expect("an address");
    tls.connect(server_name_of(address).expect("a name"), TcpStream::connect(to).await?).await
}

/// Sends bytes, and reads until the node closes the connection or sends nothing more.
async fn said(address: &str, tls: &TlsConnector, bytes: &[u8]) -> String {
    let Ok(mut stream) = connected(address, tls).await else { return String::new() };
    // The node may close before all is written.
    drop(stream.write_all(bytes).await);
    let mut answer = vec![0; 64 * 1_024];
    let mut length = 0;
    while let Ok(Ok(more)) =
        tokio::time::timeout(Duration::from_secs(2), stream.read(&mut answer[length..])).await
    {
        length += more;
        if more == 0 || length == answer.len() {
            break;
        }
    }
    String::from_utf8_lossy(&answer[..length]).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_cost_a_gateway_nothing() {
    let story = Story::begin("gateways::flood::strangers_cost_a_gateway_nothing");
    // The other ends of the connections are held here.
    bailiwick_node::open_files::raise_limit();
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let node = cluster.node(1);
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    let call =
        Asked { method: "GET", path: CUSTOMER, subject: Some("till:s1/t1"), authorization: None };
    let before = p99(&gateway).await;

    story.phase("malformed and huge requests are refused, each by itself");
    let tls = web::tls(&cluster.ca(), false);
    let key = key.reveal();
    // Each is a question that would be answered by 200, with something that is wrong.
    let question = |wrong: &str, rest: &str| {
        let head = format!(
            "GET /authorize/original/trust=subject HTTP/1.1\r\nHost: n\r\nX-Bailiwick-Key: {key}\r\nX-Bailiwick-Subject: till:s1/t1\r\n"
        );
        format!("{head}X-Original-Method: GET\r\nX-Original-URI: {CUSTOMER}\r\n{wrong}\r\n{rest}")
    };
    let right = said(&node.web_addr, &tls, question("", "").as_bytes()).await;
    assert!(right.contains(" 200 "), "{right}");
    let wrong = [
        ("rubbish", "\u{0}\u{1}rubbish\r\n\r\n".to_owned()),
        ("a huge header", question(&format!("A: {}\r\n", "x".repeat(4 << 20)), "")),
        ("ten thousand headers", question(&"A: b\r\n".repeat(10_000), "")),
        ("a header twice", question("X-Original-URI: /b\r\n", "")),
    ];
    for (what, bytes) in wrong {
        let answer = said(&node.web_addr, &tls, bytes.as_bytes()).await;
        assert!(!answer.contains(" 200 "), "{what}: {answer}");
        assert_eq!(gateway.nginx(call).await.expect("an answer").status, 200, "{what}");
    }

    // By the one length another request follows, by the other it is a part of the first.
    let smuggled = question(
        "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n",
        "0\r\n\r\nGET /livez HTTP/1.1\r\nHost: n\r\n\r\n",
    );
    let answer = said(&node.web_addr, &tls, smuggled.as_bytes()).await;
    assert!(answer.matches("HTTP/1.1 ").count() == 1 && !answer.contains("alive"), "{answer}");

    story.phase("ten thousand connections that say nothing, and some that say it slowly");
    let tls = Arc::new(tls);
    let idle: Vec<_> = stream::iter(0..IDLE)
        .map(|_| connected(&node.web_addr, &tls))
        .buffer_unordered(64)
        .collect()
        .await;
    let stood = idle.iter().filter(|connection| connection.is_ok()).count();
    let mut slow = connected(&node.web_addr, &tls).await.expect("a place, since others give way");
    slow.write_all(b"GET /authorize/original HTTP/1.1\r\nHo").await.expect("written");
    assert!(stood > IDLE * 9 / 10, "{stood} of {IDLE} connections came to stand");
    let mut best = Duration::MAX;
    for _ in 0..ATTEMPTS {
        best = best.min(p99(&gateway).await);
        story.note(&format!(
            "p99 of {} questions {before:?}, beside {stood} idle connections {best:?}",
            2 * QUESTIONS
        ));
        if best <= (2 * before).max(FLOOR) {
            break;
        }
    }
    assert!(best <= (2 * before).max(FLOOR), "p99 was {before:?}, and is {best:?}");
    drop(idle);
}

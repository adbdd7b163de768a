//! Key sets that nodes find by OpenID Connect discovery through a proxy, and the alarm if they
//! fail.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{
    Asked, BOUND, Cluster, Gateway, Identity, Progress, Settings, code, seed, until,
};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::publisher::{PROXIED_HOST, Publisher};
use super::{CUSTOMER, ORG, asked};
use crate::support::settings;

/// An HTTP proxy that records the requested hosts, and connects all of them to one server.
async fn proxy(listener: TcpListener, server: String, hosts: Arc<Mutex<BTreeSet<String>>>) {
    let mut tunnels = JoinSet::new();
    while let Ok((client, _)) = listener.accept().await {
        let (server, hosts) = (server.clone(), hosts.clone());
        tunnels.spawn(async move {
            let (mut client, mut head) = (BufReader::new(client), String::new());
            while !head.ends_with("\r\n\r\n") && client.read_line(&mut head).await? > 0 {}
            hosts.lock().expect("the hosts").extend(head.split(' ').nth(1).map(str::to_owned));
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            copy_bidirectional(&mut client, &mut TcpStream::connect(server).await?).await
        });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_discovered_through_a_proxy_and_a_wrong_issuer_raises_an_alarm() {
    let progress = Progress::begin();
    let base = format!("https://{PROXIED_HOST}");
    let provider = Identity::new(&base, "k1");
    let publisher = Publisher::start(provider.jwks()).await;
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
    let issuer_proxy = Some(format!("http://{}", listener.local_addr().expect("an address")));
    let (hosts, mut tasks) = (Arc::new(Mutex::new(BTreeSet::new())), JoinSet::new());
    tasks.spawn(proxy(listener, publisher.host.clone(), hosts.clone()));
    let issuer_ca = Some(publisher.ca.clone());
    let cluster =
        Cluster::start(Settings { nodes: 1, issuer_ca, issuer_proxy, ..settings() }).await;
    let (node, cli) = (cluster.node(1), cluster.cli(ORG));
    seed::retailer(&node.caller, ORG, 2).await;
    let (key, _) = Gateway::credential(&node.caller, ORG).await;
    let run = |line: String| cli.expect(0, &Vec::from_iter(line.split(' ')));
    run(format!("cluster catalogue allow-host {PROXIED_HOST}"));
    let wrong = [
        ("alias", "is that of another issuer"),
        ("missing", "status 404"),
        ("moved", "not on an allowed host"),
    ];
    let rest = "--audience api --algorithm ES256 --till store,till";
    run(format!("org issuer set login --issuer {base} {rest}"));
    for (name, _) in wrong {
        run(format!("org issuer set {name} --issuer {base}/{name} {rest}"));
    }

    progress.phase("each wrong issuer raises an alarm before any token arrives");
    let alarms = async || {
        let mut alarms = node.caller.status(false).await.expect("a status").alarms;
        alarms.retain(|alarm| alarm.contains("signing keys"));
        alarms
    };
    let raised = until("three alarms", BOUND, async || match alarms().await {
        raised if raised.len() == wrong.len() => Ok(raised.join("\n")),
        raised => Err(format!("{raised:?}")),
    })
    .await;
    assert!(!raised.contains(ORG) && !raised.contains(".test"), "all users see these: {raised}");
    let findings = node.caller.lint(Some(code(ORG))).await.expect("findings").findings;
    for (name, cause) in wrong {
        assert!(raised.contains(cause), "{name}: {raised}");
        let finding = findings.iter().find(|finding| finding.place == format!("issuer:{name}"));
        assert!(finding.is_some_and(|finding| finding.text.contains(cause)), "{findings:?}");
        assert_eq!(finding.map(|finding| &*finding.code), Some("issuer_keys_unavailable"));
    }
    assert!(run("cluster status".to_owned()).stdout.contains("status 404"));
    let (web, bearer) = (Web::new(&node.web_addr, Some(&cluster.ca())), key.reveal());
    let authorization = format!("Bearer {bearer}");
    let metrics = web.send("GET", "/metrics", &[("authorization", &authorization)], "").await;
    let metrics = metrics.expect("metrics").text();
    for line in ["bailiwick_alarm{kind=\"issuer_keys\"} 3", "bailiwick_issuer_key_sets_failed 3"] {
        assert!(metrics.contains(line), "no `{line}` in:\n{metrics}");
    }

    progress.phase("only the issuer that its document names has keys");
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    let status = async |path: &str| {
        let claims = json!({"iss": format!("{base}{path}"), "store": "s1", "till": "t1"});
        let token = provider.bearer(600, claims);
        let call =
            Asked { method: "GET", path: CUSTOMER, authorization: Some(&token), subject: None };
        asked(&gateway, call).await.status
    };
    assert_eq!([status("").await, status("/alias").await, status("/moved").await], [200, 503, 503]);
    assert_eq!(*hosts.lock().expect("the hosts"), BTreeSet::from([format!("{PROXIED_HOST}:443")]));

    progress.phase("removing the wrong issuers clears the alarms");
    for (name, _) in wrong {
        run(format!("org issuer remove {name}"));
    }
    assert_eq!(alarms().await, [""; 0]);
}

//! Certificates that all nodes share, and a separate CA for peers.

use bailiwick_rpc::connect::{ConnectError, Connected, connect, connect_to_peer};
use bailiwick_rpc::discovery::NO_ID;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::preface::{ClientHello, NodeClaim};
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::Limits;
use bailiwick_rpc::tls::{NodeFiles, NodeSettings, PeerTls};

use crate::fixture::*;

fn shared(pki: &Pki, stem: &str, hosts: &[&str]) -> NodeFiles {
    NodeFiles { ca: pki.ca(), own: pki.keep(&pki.authority.issue_shared(hosts).unwrap(), stem) }
}

fn load(settings: impl Into<NodeSettings>, node: u64) -> NodeTls {
    NodeTls::load(settings, "demo", node).unwrap()
}

/// Every test server states that it is node 1 of the cluster `demo`.
async fn dial(server: &Open, from: &PeerTls, to: Option<u64>) -> Result<Connected, ConnectError> {
    connect_to_peer(&Tcp, &server.addr, from, to, &hello()).await
}

#[track_caller]
fn assert_fails(result: Result<Connected, ConnectError>, expected: &str) {
    let error = result.expect_err(expected).to_string();
    assert!(error.contains(expected), "{error}");
}

#[tokio::test]
async fn shared_and_per_node_certificates_work_together() {
    let pki = Pki::new("demo");
    let kinds = |node| [shared(&pki, "node", &[]), pki.node(node)].map(|files| load(files, node));
    for server in kinds(1) {
        let server = open_peers(server.peers().clone()).await;
        for caller in kinds(3) {
            for to in [Some(1), None] {
                let client = client(dial(&server, caller.peers(), to).await.unwrap());
                assert!(client.who(soon()).await.unwrap().contains("node: 3"));
            }
        }
    }
}

#[tokio::test]
async fn the_preface_identifies_both_ends_of_a_shared_certificate() {
    let pki = Pki::new("demo");
    let files = shared(&pki, "node", &[]);
    let server = open_peers(load(files.clone(), 1).peers().clone()).await;
    let (third, waiting) = (load(files.clone(), 3), load(files, NO_ID));
    assert_fails(dial(&server, third.peers(), Some(2)).await, "node 1 is running at this address");
    assert_fails(dial(&server, waiting.peers(), Some(1)).await, "must state its node ID");
}

#[tokio::test]
async fn a_per_node_certificate_allows_no_other_id() {
    let pki = Pki::new("demo");
    let server = open_peers(pki.peer_tls(1)).await;
    let claim = Some(NodeClaim { cluster: "demo".into(), node: 2 });
    let (tls, hello) = (pki.peer_tls(3), ClientHello { claim, ..hello() });
    let name = tls.server_name(1).unwrap();
    let result = connect(&Tcp, &server.addr, tls.client_config(), name, &hello).await;
    assert_fails(result, "claims to be node 2, but its certificate is for node 3");
    let error = NodeTls::load(pki.node(3), "demo", NO_ID).unwrap_err().to_string();
    assert!(error.contains("certs --shared"), "{error}");
}

#[tokio::test]
async fn a_chosen_name_must_appear_literally_and_does_not_join_clusters() {
    let pki = Pki::new("demo");
    let named = |files: &NodeFiles, name: &str| NodeSettings {
        peer_name: Some(name.to_owned()),
        ..files.clone().into()
    };
    let files = shared(&pki, "node", &["peer.corp.example"]);
    let member = load(named(&files, "Peer.Corp.Example"), 1);
    let server = open_peers(member.peers().clone()).await;
    dial(&server, member.peers(), Some(1)).await.unwrap();

    let wildcard = shared(&pki, "wildcard", &["*.corp.example", "web.corp.example"]);
    let web = load(named(&wildcard, "web.corp.example"), 1);
    let web_server = open_peers(web.peers().clone()).await;
    assert_fails(dial(&web_server, member.peers(), None).await, "failed the TLS handshake");
    let per_node_server =
        open_peers(load(named(&pki.node(1), "peer.corp.example"), 1).peers().clone()).await;
    assert_fails(dial(&per_node_server, web.peers(), Some(1)).await, "not a node certificate");

    let staging = NodeTls::load(named(&files, "peer.corp.example"), "staging", 2).unwrap();
    assert_fails(dial(&server, staging.peers(), Some(1)).await, "cluster mismatch");
    for invalid in ["*.corp.example", "10.0.0.1", "a b", "n1.demo.bailiwick.internal"] {
        let error = NodeTls::load(named(&files, invalid), "demo", 1).unwrap_err().to_string();
        assert!(error.contains("invalid `tls.peer_name`"), "{error}");
    }
}

#[tokio::test]
async fn peers_and_clients_each_have_their_own_ca_and_reload_it() {
    let (company, cluster, next) = (Pki::new("demo"), Pki::new("demo"), Pki::new("demo"));
    let (callers, peers) = (shared(&company, "web", &["127.0.0.1"]), shared(&cluster, "node", &[]));
    let tls = load(NodeSettings { callers, peers, peer_name: None }, 1);
    let peer_server = open_peers(tls.peers().clone()).await;
    let client_server = open(tls.callers().clone(), Limits::default(), |_| Ok(())).await;
    let (operator, _) = company.operator("alice");
    connect_as_caller(&client_server, &company.ca(), Some(&operator), hello()).await.unwrap();

    // Each caller trusts the server, so that only the server's decision counts.
    let caller_from = |pki: &Pki| {
        let ca = pki.directory.join("both.pem");
        let both = [pki, &cluster].map(|pki| pki.authority.certificate_pem()).concat();
        std::fs::write(&ca, both).unwrap();
        load(NodeFiles { ca, ..shared(pki, "caller", &[]) }, 2)
    };
    let (from_company, from_next) = (caller_from(&company), caller_from(&next));
    dial(&peer_server, caller_from(&cluster).peers(), Some(1)).await.unwrap();
    for caller in [&from_company, &from_next] {
        assert_fails(dial(&peer_server, caller.peers(), Some(1)).await, "failed the TLS handshake");
    }

    std::fs::copy(next.directory.join("both.pem"), cluster.ca()).unwrap();
    assert!(tls.renew().unwrap());
    dial(&peer_server, from_next.peers(), Some(1)).await.unwrap();
    assert!(dial(&peer_server, from_company.peers(), Some(1)).await.is_err());

    shared(&company, "web", &["127.0.0.1"]);
    assert!(tls.renew().unwrap(), "only the certificate for clients has changed");
    std::fs::copy(company.ca(), cluster.ca()).unwrap();
    let error = tls.renew().unwrap_err().to_string();
    assert!(error.contains("node.pem`: the certificate is not signed by a CA"), "{error}");
}

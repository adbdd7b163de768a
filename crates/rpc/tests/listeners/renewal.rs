//! Certificates are replaced while a node runs: by valid ones, by wrong ones, and by incomplete
//! files.

use std::fs;
use std::time::{Duration, SystemTime};

use bailiwick_rpc::certs::Issued;
use bailiwick_rpc::connect::connect;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::Limits;
use bailiwick_rpc::tls::{NodeFiles, ServerTls};

use crate::fixture::*;

const DAY: Duration = Duration::from_secs(24 * 3600);

fn load(files: &NodeFiles) -> NodeTls {
    NodeTls::load(files.clone(), "demo", 1).unwrap()
}

fn issued(pki: &Pki, from: SystemTime, to: SystemTime) -> Issued {
    pki.authority.issue_node_for(1, &["localhost", "127.0.0.1"], (from, to)).unwrap()
}

#[track_caller]
fn refused(tls: &NodeTls, told: &str) {
    let error = tls.renew().unwrap_err().to_string();
    assert!(error.contains(told), "{error}");
    assert_eq!(tls.fault().map(|fault| fault.to_string()), Some(error));
}

#[tokio::test]
async fn both_listeners_and_calls_to_other_nodes_take_the_new_certificate() {
    let (pki, other) = (Pki::new("demo"), Pki::new("demo"));
    let files = pki.node(1);
    let tls = load(&files);
    let callers = open(tls.callers().clone(), Limits::default(), |_| Ok(())).await;
    let peers = open_peers(tls.peers().clone()).await;
    let before = client(connect_as_caller(&callers, &pki.ca(), None, hello()).await.unwrap());
    assert!(!tls.renew().unwrap(), "nothing has changed");

    // Another authority takes over: the files change under the same names.
    let new = other.node(1);
    for (from, to) in [
        (&new.ca, &files.ca),
        (&new.own.certificate, &files.own.certificate),
        (&new.own.key, &files.own.key),
    ] {
        fs::copy(from, to).unwrap();
    }
    assert!(tls.renew().unwrap());
    connect_as_caller(&callers, &other.ca(), None, hello()).await.unwrap();
    let second = other.peer_tls(2);
    connect(&Tcp, &peers.addr, second.client_config(), second.server_name(1).unwrap(), &hello())
        .await
        .unwrap();
    let listener_of_second = open_peers(second.clone()).await;
    connect(
        &Tcp,
        &listener_of_second.addr,
        tls.peers().client_config(),
        second.server_name(2).unwrap(),
        &hello(),
    )
    .await
    .unwrap();
    assert_eq!(before.echo(soon(), "still here".into()).await.unwrap(), "still here");
    assert_eq!(tls.callers().server_config().send_tls13_tickets, 0);
}

#[tokio::test]
async fn wrong_files_change_nothing_and_are_told() {
    let (pki, other) = (Pki::new("demo"), Pki::new("demo"));
    let files = pki.node(1);
    let tls = load(&files);
    let listener = open(tls.callers().clone(), Limits::default(), |_| Ok(())).await;
    let now = SystemTime::now();

    fs::write(&files.own.certificate, "rubbish").unwrap();
    refused(&tls, "expected a PEM `CERTIFICATE` section");
    // The new certificate is there, its key isn't yet.
    let next = issued(&pki, now - DAY, now + 90 * DAY);
    fs::write(&files.own.certificate, &next.certificate_pem).unwrap();
    refused(&tls, "n1.key`: the key does not match the certificate");
    pki.keep(&issued(&pki, now - 2 * DAY, now - DAY), "n1");
    refused(&tls, "has expired");
    pki.keep(&issued(&pki, now + DAY, now + 2 * DAY), "n1");
    refused(&tls, "is not valid yet");
    pki.keep(&pki.authority.issue_node(2, &["127.0.0.1"]).unwrap(), "n1");
    refused(&tls, "is for `n2.demo.bailiwick.internal`");
    pki.keep(&other.authority.issue_node(1, &["127.0.0.1"]).unwrap(), "n1");
    refused(&tls, "not signed by a CA that this node trusts");
    connect_as_caller(&listener, &pki.ca(), None, hello()).await.unwrap();

    pki.keep(&next, "n1");
    assert!(tls.renew().unwrap());
    assert_eq!(tls.fault(), None);
    connect_as_caller(&listener, &pki.ca(), None, hello()).await.unwrap();
}

#[tokio::test]
async fn a_link_that_is_turned_to_another_directory_counts() {
    let pki = Pki::new("demo");
    let now = SystemTime::now();
    for (directory, days) in [("first", 10), ("second", 90)] {
        fs::create_dir(pki.directory.join(directory)).unwrap();
        issued(&pki, now - DAY, now + days * DAY)
            .write(&pki.directory.join(directory), "tls")
            .unwrap();
    }
    let (link, turned) = (pki.directory.join("now"), pki.directory.join("next"));
    std::os::unix::fs::symlink("first", &link).unwrap();
    let own = bailiwick_rpc::tls::KeyFiles {
        certificate: link.join("tls.pem"),
        key: link.join("tls.key"),
    };
    let tls = load(&NodeFiles { ca: pki.ca(), own });
    assert!(tls.expiry().notice(now).is_some_and(|told| told.contains("expires in ")));
    std::os::unix::fs::symlink("second", &turned).unwrap();
    fs::rename(&turned, &link).unwrap();
    assert!(tls.renew().unwrap());
    assert_eq!(tls.expiry().notice(now), None);
}

#[tokio::test]
async fn a_node_starts_with_a_certificate_that_has_ended_and_takes_the_next() {
    let pki = Pki::new("demo");
    let now = SystemTime::now();
    let own = pki.keep(&issued(&pki, now - 2 * DAY, now - DAY), "n1");
    let tls = load(&NodeFiles { ca: pki.ca(), own });
    assert!(tls.expiry().notice(now).is_some_and(|told| told.contains("n1.pem` expired on ")));
    let listener = open(tls.callers().clone(), Limits::default(), |_| Ok(())).await;
    assert!(connect_as_caller(&listener, &pki.ca(), None, hello()).await.is_err());
    pki.keep(&issued(&pki, now - DAY, now + 90 * DAY), "n1");
    assert!(tls.renew().unwrap());
    connect_as_caller(&listener, &pki.ca(), None, hello()).await.unwrap();
}

#[test]
fn the_authority_that_signed_a_certificate_is_the_one_whose_end_counts() {
    let pki = Pki::new("demo");
    let files = pki.node(1);
    let end = load(&files).authority_expiry().unwrap();
    // A certificate that ends later, and has signed nothing.
    let now = SystemTime::now();
    let other = issued(&pki, now - DAY, now + 5_000 * DAY).certificate_pem;
    fs::write(pki.ca(), format!("{other}{}", pki.authority.certificate_pem())).unwrap();
    assert_eq!(load(&files).authority_expiry(), Some(end));
}

#[tokio::test]
async fn an_authority_that_lasts_longer_is_the_same_to_those_it_has_signed_for() {
    let pki = Pki::new("demo");
    let files = pki.node(1);
    let tls = load(&files);
    let listener = open(tls.callers().clone(), Limits::default(), |_| Ok(())).await;
    let old = pki.directory.join("old.pem");
    fs::copy(pki.ca(), &old).unwrap();

    pki.authority.renew().unwrap().write(&pki.directory).unwrap();
    assert_ne!(fs::read(pki.ca()).unwrap(), fs::read(&old).unwrap());
    assert!(tls.renew().unwrap());
    for ca in [&old, &pki.ca()] {
        connect_as_caller(&listener, ca, None, hello()).await.unwrap();
    }
    let (before, _) = pki.operator("alice");
    connect_as_caller(&listener, &old, Some(&before), hello()).await.unwrap();
}

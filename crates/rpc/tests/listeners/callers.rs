//! Callers are let in by a valid certificate or token. Without one, or with one that is expired or
//! unknown, they are refused.

use bailiwick_rpc::connect::ConnectError;
use bailiwick_rpc::preface::{ClientHello, RefusalCode};
use bailiwick_rpc::server::Limits;
use bailiwick_rpc::token::Token;

use crate::fixture::*;

fn hex(bytes: &[u8]) -> String {
    bytes.iter().take(4).map(|b| format!("{b:02x}")).collect()
}

#[tokio::test]
async fn a_certificate_lets_in_and_names_its_bearer() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let (alice, fingerprint) = pki.operator("alice");
    let connected = connect_as_caller(&listener, &pki.ca(), Some(&alice), hello()).await.unwrap();
    assert_eq!(
        (connected.hello.node, connected.hello.cluster.as_str(), connected.hello.protocol),
        (1, "demo", 1)
    );
    let client = client(connected);
    assert_eq!(client.echo(soon(), "hello".into()).await.unwrap(), "hello");
    assert!(client.who(soon()).await.unwrap().contains(&hex(&fingerprint)));
}

#[tokio::test]
async fn a_token_lets_in_and_only_its_hash_is_known() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let token = Token::generate();
    let client = client(
        connect_as_caller(&listener, &pki.ca(), None, hello().with_token(Some(token.clone())))
            .await
            .unwrap(),
    );
    let who = client.who(soon()).await.unwrap();
    assert!(who.contains(&hex(&token.hash())) && !who.contains(token.reveal()), "{who}");
}

#[tokio::test]
async fn who_proves_nothing_is_refused_and_told_so() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    match connect_as_caller(&listener, &pki.ca(), None, hello()).await {
        Err(ConnectError::Refused { refusal, .. }) => {
            assert_eq!(refusal.code, RefusalCode::CREDENTIAL)
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_certificate_that_has_expired_or_is_of_another_authority_is_not_believed() {
    let (pki, other) = (Pki::new("demo"), Pki::new("demo"));
    let listener = open_callers(&pki, Limits::default()).await;
    for own in [pki.expired_operator(), other.operator("mallory").0] {
        match connect_as_caller(&listener, &pki.ca(), Some(&own), hello()).await {
            Err(ConnectError::Tls { .. }) => {}
            other => panic!("{other:?}"),
        }
    }
    // The client doesn't trust a node of another authority either.
    match connect_as_caller(&listener, &other.ca(), None, hello().with_token(token())).await {
        Err(ConnectError::Tls { cause, .. }) => {
            assert!(cause.contains("UnknownIssuer") || cause.contains("BadSignature"), "{cause}")
        }
        other => panic!("{other:?}"),
    }
    within(
        "only failures are counted",
        until("failures", || {
            listener.stats.failed_total.load(std::sync::atomic::Ordering::Relaxed) == 3
        }),
    )
    .await;
}

#[tokio::test]
async fn an_unknown_service_is_refused_with_those_there_are() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    match connect_as_caller(
        &listener,
        &pki.ca(),
        None,
        ClientHello::new("sampel", "test").with_token(token()),
    )
    .await
    {
        Err(ConnectError::Refused { refusal, .. }) => {
            assert_eq!(
                (refusal.code, refusal.services),
                (RefusalCode::SERVICE, vec!["sample".to_owned(), "game".to_owned()])
            );
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_newer_client_is_told_to_wait_for_the_node() {
    let pki = Pki::new("demo");
    let listener = open_callers(&pki, Limits::default()).await;
    let hello = ClientHello { protocol_min: 2, protocol_max: 7, ..hello() };
    match connect_as_caller(&listener, &pki.ca(), None, hello.with_token(token())).await {
        Err(ConnectError::Refused { refusal, .. }) => {
            assert!(refusal.message.ends_with("upgrade the node"), "{refusal}")
        }
        other => panic!("{other:?}"),
    }
}

//! Reads while a node dies, hangs or can't answer. They are delayed, and nothing more.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_client::failover::Settings;
use bailiwick_client::health::ClusterHealth;
use bailiwick_client::{Client, ClientConfig, ClientError, Credential};
use bailiwick_model::ids::Revision;
use bailiwick_rpc::api::{ApiError, At, CheckRequest, Receipt, WatchRequest};
use bailiwick_rpc::call::LintRequest;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::net::{BoxIo, Listener, Net, Tcp};
use bailiwick_rpc::token::Token;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::fake::*;

/// A read timeout far beyond [`PATIENCE`]: a call that waits for it fails its test.
const NEVER: Duration = Duration::from_secs(3_600);

#[tokio::test]
async fn reads_stay_with_one_node_and_go_on_with_another_when_it_dies() {
    let mut fakes = Fakes::start(3).await;
    let client = fakes.client();
    // Establish: one node answers, and the client stays with it.
    let first = client.whoami().await.unwrap().node;
    for _ in 0..5 {
        assert_eq!(client.whoami().await.unwrap().node, first);
    }
    // Break.
    fakes.nodes[first as usize - 1].kill().await;
    let second = client.whoami().await.unwrap().node;
    assert_ne!(second, first);
    let health = client.health().borrow().clone();
    assert_eq!(health.reading_from, Some(second as usize - 1));
    assert_eq!(health.nodes[first as usize - 1].up, Some(false));
    assert!(health.nodes[first as usize - 1].trouble.is_some());
    assert!(!health.failing_over);
    // Heal: once the others are gone too, the client finds the first node at its old address.
    fakes.restart(first as usize - 1).await;
    for (place, node) in fakes.nodes.iter_mut().enumerate() {
        if place != first as usize - 1 {
            node.kill().await;
        }
    }
    assert_eq!(within("the first is found again", client.whoami()).await.unwrap().node, first);
}

/// Otherwise all clients would end up on one node when the nodes are restarted one after the other.
#[tokio::test]
async fn reads_return_to_a_restarted_node_and_calls_under_way_are_answered() {
    let mut fakes = Fakes::start(2).await;
    let failover = Settings { return_ms: 100, nearer_us_min: u64::MAX, ..Settings::default() };
    let client = Client::connect(ClientConfig { failover, ..fakes.config() }).unwrap();
    let first = client.whoami().await.unwrap().node;
    fakes.nodes[first as usize - 1].kill().await;
    assert_ne!(client.whoami().await.unwrap().node, first);
    fakes.restart(first as usize - 1).await;
    let poll = client.watch(WatchRequest { wait_ms: 1_000, max: 10, ..WatchRequest::default() });
    let returned = async { while client.whoami().await.unwrap().node != first {} };
    let (polled, ()) = tokio::join!(poll, within("reads return", returned));
    polled.unwrap();
}

#[tokio::test]
async fn a_node_that_hangs_is_left_after_its_time() {
    let fakes = Fakes::start(2).await;
    let client = Client::connect(ClientConfig { read_timeout: NEVER, ..fakes.config() }).unwrap();
    let first = client.whoami().await.unwrap().node;
    fakes.nodes[first as usize - 1].set(Mood::Hangs);
    assert_ne!(within("the attempt times out", client.whoami()).await.unwrap().node, first);
}

#[tokio::test]
async fn a_silent_node_is_left_when_its_callers_give_up_before_the_client_does() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    let check = || client.check(CheckRequest::default());
    let first = check().await.unwrap().revision.0 as usize - 1;
    let is_up = || client.health().borrow().nodes[first].up == Some(true);
    fakes.nodes[first].set(Mood::Hangs);
    timeout(Duration::from_millis(10), check()).await.unwrap_err();
    assert!(is_up(), "10 ms say nothing about a node");
    timeout(Duration::from_millis(250), client.whoami()).await.unwrap_err();
    assert!(is_up(), "people cancel reads");
    timeout(Duration::from_millis(250), check()).await.unwrap_err();
    assert!(!is_up());
}

#[tokio::test]
async fn a_node_that_answers_others_is_not_left_when_a_caller_gives_up() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    let check = || client.check(CheckRequest::default());
    check().await.unwrap();
    fakes.nodes[0].set(Mood::Hangs);
    let mut held = Box::pin(check());
    timeout(Duration::from_millis(50), &mut held).await.unwrap_err();
    fakes.nodes[0].set(Mood::Well);
    check().await.unwrap();
    timeout(Duration::from_millis(150), &mut held).await.unwrap_err();
    drop(held);
    assert_eq!(client.health().borrow().nodes[0].up, Some(true));
}

#[tokio::test]
async fn a_short_time_limit_leaves_time_for_another_node() {
    let fakes = Fakes::start(2).await;
    let time = Duration::from_secs(2);
    let client = Client::connect(ClientConfig {
        read_timeout: time,
        attempt_timeout: time,
        ..fakes.config()
    })
    .unwrap();
    let first = client.whoami().await.unwrap().node;
    fakes.nodes[first as usize - 1].set(Mood::Hangs);
    assert_ne!(client.whoami().await.unwrap().node, first);
}

/// A node may wait for a fresh state longer than a service waits for an answer.
#[tokio::test]
async fn a_check_of_the_freshest_state_leaves_time_for_another_node() {
    let fakes = Fakes::start(2).await;
    let client =
        Client::connect(ClientConfig { read_timeout: Duration::from_secs(2), ..fakes.config() })
            .unwrap();
    let check = |at| client.check(CheckRequest { at, ..CheckRequest::default() });
    let first = check(At::Local).await.unwrap().revision;
    fakes.nodes[first.0 as usize - 1].set(Mood::Hangs);
    assert_ne!(check(At::Linearizable).await.unwrap().revision, first);
}

#[tokio::test]
async fn a_service_leaves_a_node_that_answers_slowly() {
    let fakes = Fakes::start(2).await;
    fakes.nodes[0].set(Mood::Slow);
    let ClientConfig { nodes, ca, credential, .. } = fakes.config();
    let client = Client::connect(ClientConfig::for_service(nodes, ca, credential)).unwrap();
    let mut health = client.health();
    let is_left =
        health.wait_for(|h| h.reading_from == Some(1) && h.nodes[0].round_trip_us.is_some());
    within("the faster node is found", is_left).await.unwrap();
}

#[tokio::test]
async fn a_check_with_a_receipt_is_not_held_for_long_by_a_node_that_is_behind() {
    let fakes = Fakes::start(2).await;
    // Shorter than the two seconds that other reads allow a node for catching up.
    let attempt_timeout = Duration::from_secs(1);
    let client = Client::connect(ClientConfig { attempt_timeout, ..fakes.config() }).unwrap();
    let behind = client.check(CheckRequest::default()).await.unwrap().revision;
    fakes.nodes[behind.0 as usize - 1].set(Mood::Behind);
    fakes.truth.send_modify(|truth| truth.check_timeouts.clear());

    let at = At::AtLeast(Receipt::new("demo", 1, Revision(1)));
    let reply = client.check(CheckRequest { at, ..CheckRequest::default() }).await.unwrap();

    assert_eq!(reply.decision, "permit");
    assert_ne!(reply.revision, behind);
    let timeouts = fakes.truth().check_timeouts[&behind.0].clone();
    assert!(matches!(timeouts[..], [only] if only <= attempt_timeout), "{timeouts:?}");
}

#[tokio::test]
async fn a_node_that_cannot_say_is_not_dead_and_another_is_asked() {
    let fakes = Fakes::start(2).await;
    let client = fakes.client();
    let first = client.whoami().await.unwrap().node;
    fakes.nodes[first as usize - 1].set(Mood::Unavailable);
    assert_ne!(client.whoami().await.unwrap().node, first);
    assert_eq!(client.health().borrow().nodes[first as usize - 1].up, Some(true));
}

/// The revision in a fake's answer is its id.
#[tokio::test]
async fn a_check_is_decided_by_a_node_that_can_tell() {
    let fakes = Fakes::start(3).await;
    let config = ClientConfig { read_timeout: NEVER, attempt_timeout: NEVER, ..fakes.config() };
    let client = Client::connect(config).unwrap();
    let check = || within("a check is answered", client.check(CheckRequest::default()));
    let first = check().await.unwrap().revision;
    fakes.nodes[first.0 as usize - 1].set(Mood::CutOff);
    let other = check().await.unwrap();
    assert_eq!(other.decision, "permit");
    assert_ne!(other.revision, first);
    fakes.nodes[first.0 as usize - 1].set(Mood::Well);
    assert_eq!(check().await.unwrap().revision, other.revision, "the client stays with it");

    fakes.nodes.iter().for_each(|node| node.set(Mood::CutOff));
    fakes.truth.send_modify(|truth| truth.check_timeouts.clear());
    assert_eq!(check().await.unwrap().decision, "indeterminate");
    // The first node may still be in its backoff.
    let asked = fakes.truth().check_timeouts.clone();
    assert!(asked.len() >= 2, "the other nodes are asked: {asked:?}");
    assert!(asked.values().all(|checks| checks.len() == 1), "none is asked twice: {asked:?}");
}

#[tokio::test]
async fn a_node_that_had_failed_is_asked_again_beside_one_that_cannot_tell() {
    let mut fakes = Fakes::start(2).await;
    let client = fakes.client();
    let check = async || client.check(CheckRequest::default()).await.unwrap();
    let first = check().await.revision.0 as usize;
    fakes.nodes[first - 1].kill().await;
    let second = check().await.revision.0 as usize;
    fakes.restart(first - 1).await;
    fakes.nodes[second - 1].set(Mood::CutOff);
    let told = async { while check().await.decision != "permit" {} };
    tokio::time::timeout(PATIENCE, told).await.expect("once it may be tried again");
}

#[tokio::test]
async fn when_nobody_can_say_their_words_come_back() {
    let fakes = Fakes::start(2).await;
    fakes.nodes.iter().for_each(|node| node.set(Mood::Unavailable));
    let client =
        Client::connect(ClientConfig { read_timeout: Duration::from_secs(2), ..fakes.config() })
            .unwrap();
    assert_eq!(
        client.whoami().await.unwrap_err(),
        ClientError::Api(ApiError::new(ApiError::UNAVAILABLE, "no leader"))
    );
}

#[tokio::test]
async fn when_nobody_can_be_reached_each_is_named_with_its_cause() {
    let mut fakes = Fakes::start(2).await;
    for node in &mut fakes.nodes {
        node.kill().await;
    }
    let client = Client::connect(ClientConfig {
        read_timeout: Duration::from_millis(300),
        ..fakes.config()
    })
    .unwrap();
    let told = client.whoami().await.unwrap_err().to_string();
    assert!(
        fakes.nodes.iter().all(|node| told.contains(&node.addr)) && told.contains("refused"),
        "{told}"
    );
}

#[tokio::test]
async fn a_refused_credential_is_told_at_once_and_not_tried_for_long() {
    let fakes = Fakes::start(3).await;
    let bad = Credential::Token(Token::parse("bw_bad").unwrap());
    let config = ClientConfig { credential: bad, read_timeout: NEVER, ..fakes.config() };
    let client = Client::connect(config).unwrap();
    match within("the client stops retrying", client.whoami()).await.unwrap_err() {
        ClientError::Refused { tried } => {
            assert!(tried.len() == 3 && tried[0].contains("unknown or revoked"), "{tried:?}")
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_new_token_is_taken_by_new_connections() {
    let fakes = Fakes::start(1).await;
    let bad = Credential::Token(Token::parse("bw_bad").unwrap());
    let client = Client::connect(ClientConfig { credential: bad, ..fakes.config() }).unwrap();
    assert!(matches!(client.whoami().await, Err(ClientError::Refused { .. })));
    client.authenticate(fakes.config().credential).unwrap();
    client.whoami().await.unwrap();
}

#[tokio::test]
async fn renewed_files_are_read_when_the_old_ones_are_refused_and_kept() {
    let mut fakes = Fakes::start(1).await;
    let ca = fakes.directory.join("renewed.pem");
    std::fs::write(&ca, Authority::create("other").unwrap().certificate_pem()).unwrap();
    let client = Client::connect(ClientConfig { ca: ca.clone(), ..fakes.config() }).unwrap();
    assert!(matches!(client.whoami().await, Err(ClientError::Refused { .. })));
    std::fs::copy(fakes.directory.join("ca.pem"), &ca).unwrap();
    let connected = async {
        while client.whoami().await.is_err() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    within("the new file is read", connected).await;
    std::fs::remove_file(&ca).unwrap();
    fakes.nodes[0].kill().await;
    fakes.restart(0).await;
    within("what was read is used again", client.whoami()).await.unwrap();
}

#[tokio::test]
async fn an_authority_that_is_taken_out_of_the_file_is_trusted_no_more() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    client.whoami().await.unwrap();
    std::fs::write(
        fakes.directory.join("ca.pem"),
        Authority::create("other").unwrap().certificate_pem(),
    )
    .unwrap();
    // Checks have a connection of their own, which isn't made yet.
    assert!(matches!(
        client.check(CheckRequest::default()).await,
        Err(ClientError::Refused { .. })
    ));
}

#[tokio::test]
async fn once_a_client_is_closed_its_clones_connect_no_more() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    client.whoami().await.unwrap();
    within("everything ends", client.clone().close()).await;
    let told = within("the call ends", client.whoami()).await.unwrap_err().to_string();
    assert!(told.contains("the client is closed"), "{told}");
    within("nothing is left", client.close()).await;
}

/// A network in which nobody answers.
#[derive(Debug)]
struct Silent;

impl Net for Silent {
    fn connect<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(std::future::pending())
    }

    fn bind<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        unreachable!("a client listens nowhere")
    }
}

#[tokio::test]
async fn a_client_that_is_closed_gives_up_connecting() {
    let fakes = Fakes::start(1).await;
    tokio::time::pause();
    let client = Client::connect(ClientConfig {
        net: Arc::new(Silent),
        read_timeout: Duration::from_millis(100),
        ..fakes.config()
    })
    .unwrap();
    client.whoami().await.unwrap_err();
    timeout(Duration::from_secs(2), client.close()).await.unwrap();
}

/// A connection that delivers 5,000 bytes a second.
#[derive(Debug)]
struct Slow;

impl Net for Slow {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(async move {
            let (mut from, mut to) = tokio::io::split(Tcp.connect(addr).await?);
            let (near, far) = tokio::io::duplex(1_000);
            let (mut sent, mut received) = tokio::io::split(far);
            tokio::spawn(async move { tokio::io::copy(&mut sent, &mut to).await });
            tokio::spawn(async move {
                let mut piece = [0; 50];
                while let Ok(length @ 1..) = from.read(&mut piece).await {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                    received.write_all(&piece[..length]).await?;
                }
                io::Result::Ok(())
            });
            Ok(Box::new(near) as BoxIo)
        })
    }

    fn bind<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        unreachable!("a client listens nowhere")
    }
}

#[tokio::test]
async fn a_node_at_the_end_of_a_slow_line_is_not_silent() {
    let fakes = Fakes::start(1).await;
    let attempt_timeout = Duration::from_millis(100);
    let client =
        Client::connect(ClientConfig { net: Arc::new(Slow), attempt_timeout, ..fakes.config() })
            .unwrap();
    let asked = Instant::now();
    assert_eq!(client.whoami().await.unwrap().node, 1);
    assert!(
        asked.elapsed() > attempt_timeout,
        "the line is too fast to show anything: {:?}",
        asked.elapsed()
    );
    assert_eq!(client.health().borrow().nodes[0].trouble, None);
}

#[tokio::test]
async fn a_read_that_is_too_slow_for_a_healthy_node_is_not_repeated_with_less_time() {
    let fakes = Fakes::start(2).await;
    let config = ClientConfig { read_timeout: Duration::from_secs(2), ..fakes.config() };
    let client = Client::connect(config).unwrap();
    client.node_status(0, false).await.unwrap();
    client.node_status(1, false).await.unwrap();

    let error = client.call(LintRequest::new(None)).await.unwrap_err().to_string();
    assert!(error.contains("the node is responsive"), "{error}");
    assert_eq!(fakes.truth().read_timeouts.len(), 1);
}

#[tokio::test]
async fn a_long_poll_outlives_the_usual_patience() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    let request = WatchRequest { wait_ms: 900, max: 10, ..WatchRequest::default() };
    client.watch(request).await.unwrap();
    assert_eq!(
        client.health().borrow().nodes[0].round_trip_us,
        None,
        "waiting says nothing about nearness"
    );
}

/// A call that failed at one node and waits for an answer from another isn't looking for a node any
/// more.
#[tokio::test]
async fn a_long_poll_that_has_found_another_node_is_not_failing_over() {
    let mut fakes = Fakes::start(2).await;
    let client = fakes.client();
    let first = client.whoami().await.unwrap().node;
    fakes.nodes[first as usize - 1].kill().await;
    let poll = tokio::spawn({
        let client = client.clone();
        async move {
            client
                .watch(WatchRequest { wait_ms: 600_000, max: 10, ..WatchRequest::default() })
                .await
        }
    });
    let mut health = client.health();
    within(
        "the other node",
        health.wait_for(|h| h.reading_from.is_some_and(|place| place != first as usize - 1)),
    )
    .await
    .unwrap();
    assert!(!health.borrow().failing_over && !poll.is_finished());
    poll.abort();
}

#[tokio::test]
async fn probes_find_out_who_is_there_and_who_leads_and_who_is_not() {
    let mut fakes = Fakes::start(3).await;
    let client = Client::connect(ClientConfig {
        probe_every: Some(Duration::from_millis(50)),
        ..fakes.config()
    })
    .unwrap();
    let mut health = client.health();
    let all_up = health.wait_for(|h| {
        h.leader == Some(2)
            && h.nodes.iter().all(|n| n.up == Some(true) && n.round_trip_us.is_some())
    });
    within("all are found", all_up).await.unwrap();
    fakes.nodes[1].kill().await;
    within("its loss is seen", health.wait_for(|h| h.nodes[1].up == Some(false))).await.unwrap();
    fakes.restart(1).await;
    within("its return is seen", health.wait_for(|h| h.nodes[1].up == Some(true))).await.unwrap();
    within("everything ends", client.close()).await;
}

#[tokio::test]
async fn a_probe_without_an_answer_says_nothing_while_checks_are_answered() {
    let fakes = Fakes::start(1).await;
    fakes.nodes[0].set(Mood::HidesStatus);
    let client = Client::connect(ClientConfig {
        probe_every: Some(Duration::from_millis(50)),
        ..fakes.config()
    })
    .unwrap();
    let is_left = |health: &ClusterHealth| health.nodes[0].up == Some(false);
    let mut health = client.health();
    let checks = async {
        let began = Instant::now();
        while began.elapsed() < Duration::from_secs(2) {
            client.check(CheckRequest::default()).await.unwrap();
            sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        _ = health.wait_for(is_left) => panic!("it answers checks"),
        () = checks => {}
    }
    within("nobody asks it anything else", health.wait_for(is_left)).await.unwrap();
}

#[tokio::test]
async fn a_hundred_calls_at_once_share_one_connection() {
    let fakes = Fakes::start(1).await;
    let client = fakes.client();
    let calls = (0..100).map(|_| client.whoami());
    let answers = within("all are answered", futures::future::join_all(calls)).await;
    assert!(answers.iter().all(Result::is_ok));
}

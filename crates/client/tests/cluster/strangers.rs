//! Listed nodes that belong to different clusters. A client uses one cluster, or none.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bailiwick_client::{Client, ClientConfig, ClientError};
use bailiwick_model::ids::Tick;
use bailiwick_rpc::api::{ApiError, CheckRequest};
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::net::{BoxIo, Listener, Net, Tcp};
use futures::future::BoxFuture;

use crate::fake::*;

const STRANGER: ClusterId = ClusterId { created_at: Tick(5_000), incarnation: 1 };
const RESTORED: ClusterId = ClusterId { incarnation: 9, ..OURS };

/// Each new client starts at a random node, so this many try every node first.
const NEW_CLIENTS: usize = 30;

/// A client that waits for nodes which a busy machine delays, but gives up soon on a refused call.
fn client(fakes: &Fakes) -> Client {
    let read_timeout = Duration::from_secs(3);
    Client::connect(ClientConfig { read_timeout, attempt_timeout: PATIENCE, ..fakes.config() })
        .unwrap()
}

/// The ID of the node that answers a check.
async fn check(client: &Client) -> Result<u64, ClientError> {
    Ok(client.check(CheckRequest::default()).await?.revision.0)
}

fn checks_on(fakes: &Fakes, node: u64) -> usize {
    fakes.truth().check_timeouts.get(&node).map_or(0, Vec::len)
}

#[tokio::test]
async fn new_clients_use_only_the_cluster_of_the_majority() {
    let mut fakes = Fakes::start(3).await;

    for other in [STRANGER, RESTORED] {
        fakes.restart_in(2, Some(other)).await;
        for _ in 0..NEW_CLIENTS {
            check(&client(&fakes)).await.unwrap();
        }
    }
    assert_eq!(checks_on(&fakes, 3), 0);
}

#[tokio::test]
async fn a_client_that_its_cluster_refuses_does_not_turn_to_a_stranger() {
    let mut fakes = Fakes::start(3).await;
    fakes.restart_in(2, Some(STRANGER)).await;
    fakes.nodes[..2].iter().for_each(|node| node.set(Mood::Revoked));

    let error = check(&client(&fakes)).await.unwrap_err().to_string();

    assert!(error.contains("revoked") && error.contains("belongs to another cluster"), "{error}");
    assert_eq!(checks_on(&fakes, 3), 0);
}

#[tokio::test]
async fn a_running_client_keeps_its_cluster_where_a_new_one_cannot_tell() {
    let mut fakes = Fakes::start(3).await;
    let running = client(&fakes);
    check(&running).await.unwrap();
    fakes.nodes[1].kill().await;
    fakes.restart_in(2, Some(STRANGER)).await;
    let before = checks_on(&fakes, 3);

    assert_eq!(check(&running).await, Ok(1));
    let new = client(&fakes);
    let Err(ClientError::Api(error)) = check(&new).await else { panic!("a cluster was chosen") };
    assert_eq!(error.code, ApiError::UNAVAILABLE);
    assert!(error.message.contains(&format!("`{}`: {STRANGER}", fakes.nodes[2].addr)), "{error}");

    fakes.nodes[0].kill().await;
    check(&running).await.unwrap_err();

    fakes.restart(0).await;
    fakes.restart(1).await;
    check(&new).await.unwrap();
    assert_eq!(checks_on(&fakes, 3), before);
}

#[tokio::test]
async fn a_client_that_started_with_the_stranger_stops_when_it_sees_the_majority() {
    let mut fakes = Fakes::start(3).await;
    fakes.nodes[0].kill().await;
    fakes.nodes[1].kill().await;
    fakes.restart_in(2, Some(STRANGER)).await;
    let client = client(&fakes);
    assert_eq!(check(&client).await, Ok(3));

    fakes.restart(0).await;
    fakes.restart(1).await;
    client.node_status(0, false).await.unwrap_err();

    let error = check(&client).await.unwrap_err().to_string();
    assert!(error.contains("restart the client"), "{error}");
    assert_eq!(fakes.truth().checks.len(), 1);
}

#[tokio::test]
async fn a_client_follows_a_restore_and_never_returns() {
    let mut fakes = Fakes::start(3).await;
    let client = client(&fakes);
    check(&client).await.unwrap();

    fakes.nodes[0].kill().await;
    fakes.nodes[1].kill().await;
    fakes.restart_in(2, Some(RESTORED)).await;
    assert_eq!(check(&client).await, Ok(3));

    fakes.restart(0).await;
    fakes.restart(1).await;
    client.node_status(0, false).await.unwrap_err();
    assert_eq!(check(&client).await, Ok(3));
}

#[tokio::test]
async fn one_node_is_enough_while_the_others_are_down_or_silent() {
    let mut fakes = Fakes::start(3).await;
    fakes.nodes[0].kill().await;
    fakes.nodes[1].kill().await;
    let _silent = Tcp.bind(&fakes.nodes[1].addr).await.unwrap();

    assert_eq!(check(&fakes.client()).await, Ok(3));
}

#[tokio::test]
async fn a_client_works_throughout_an_upgrade_from_nodes_that_state_no_cluster() {
    let mut fakes = Fakes::start(3).await;
    for place in 0..3 {
        fakes.restart_in(place, None).await;
    }
    let running = client(&fakes);

    for place in 0..3 {
        check(&running).await.unwrap();
        fakes.nodes[place].kill().await;
        for index in (0..3).filter(|index| *index != place) {
            running.node_status(index, false).await.unwrap();
        }
        check(&client(&fakes)).await.unwrap();

        fakes.restart(place).await;
        check(&client(&fakes)).await.unwrap();
    }
}

#[tokio::test]
async fn a_stranger_of_another_release_is_not_used() {
    for (ours, stranger) in [(None, Some(STRANGER)), (Some(OURS), None)] {
        let mut fakes = Fakes::start(3).await;
        for (place, cluster) in [ours, ours, stranger].into_iter().enumerate() {
            fakes.restart_in(place, cluster).await;
        }

        let client = client(&fakes);
        let error = client.node_status(2, false).await.unwrap_err().to_string();
        assert!(error.contains("most nodes run another release"), "{error}");
        assert_ne!(check(&client).await.unwrap(), 3);
    }
}

/// A network that counts its connections.
#[derive(Debug, Default)]
struct Counting(AtomicUsize);

impl Net for Counting {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Tcp.connect(addr)
    }

    fn bind<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Tcp.bind(addr)
    }
}

#[tokio::test]
async fn confirming_the_cluster_takes_one_handshake_with_each_node() {
    let fakes = Fakes::start(3).await;
    let net = Arc::new(Counting::default());
    let never = Duration::from_secs(3_600);
    let config = ClientConfig { read_timeout: never, attempt_timeout: never, ..fakes.config() };
    let client = Client::connect(ClientConfig { net: net.clone(), ..config }).unwrap();

    for _ in 0..20 {
        within("a status", client.node_status(0, false)).await.unwrap();
    }
    assert_eq!(net.0.load(Ordering::Relaxed), 3);
}

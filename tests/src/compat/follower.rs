//! Records and checks a release's follower: its stored copy and blocks, its answers and its protocol.
//!
//! A follower runs in a sandbox of its own, the *shop*, on the HTTP addresses of node 1. Its cluster
//! starts from the release's stopped data directory.

use std::cell::RefCell;
use std::fs;
use std::time::UNIX_EPOCH;

use bailiwick_node::lease::{FORMAT, Lease, POLL_PATH, Packed, Update};
use bailiwick_pdp::freshness::{Timestamp, boot_id};
use bailiwick_storage::codec::{frame, strict};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::sandbox::Node;
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, Step, Transcript, commands, data, proxy, read, shape};
use crate::harness::web::Web;
use crate::harness::{BOUND, until};

/// The transcript of requests to the follower, if the release has followers.
pub const FOLLOWER: &str = "follower.txt";
/// The transcript of the follower's requests to a node, with the bytes of both directions.
const POLLS: &str = "polls.txt";
/// The transcript that blocks users at the follower, if the release has blocks.
const BLOCKS: &str = "blocks.txt";
/// The transcript of what the cluster reports after [`POLLS`].
const FLEET: &str = "fleet.txt";
/// The archive of the follower's data directory, with its blocks, and uses that it has not reported.
const COPY: &str = "copy.tar.gz";
const CONFIG: &str = "follower.toml";
/// The cluster's CA. It is archived with the copy, whose signature is verified as of its signing.
const CA: &str = "exported/upstream-ca.pem";

/// Records the follower's copy, its answers while it is offline, and its polls and report.
pub async fn record(release: &Release, programs: &Programs) {
    let cluster = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&cluster, data::STOPPED).await;
    let shop = create_shop(&cluster, programs).await;
    let upstream = &shop.addresses[0].peer;

    let (follower, mut steps) = tokio::join!(start(&shop, upstream), relay(&cluster, upstream, 1));
    record_transcript(&shop, BLOCKS).await;
    commands::run(&shop, FOLLOWER, Detail::Shape).await;
    follower.stop().await;
    shop.pack(COPY, "copy").await;

    let _follower = start(&shop, upstream).await;
    commands::run(&shop, FOLLOWER, Detail::Shape).await.write(&release.directory);
    steps.extend(relay(&cluster, upstream, 2).await);
    Transcript { name: POLLS.to_owned(), steps }.write(&release.directory);
    record_transcript(&cluster, FLEET).await;
}

/// Asserts that a follower without a cluster answers from the release's copy as recorded.
pub async fn check_copy(release: &Release, programs: &Programs) {
    let shop = Sandbox::new(release, programs, 1).await;
    shop.unpack(COPY).await;
    reset_age(&shop);
    let follower = start(&shop, &shop.addresses[0].peer).await;
    release.assert_compatible(&commands::run(&shop, FOLLOWER, Detail::Shape).await);

    // These steps come last, so that they cannot replace a stored block that was ignored.
    check_if_present(&shop, BLOCKS).await;
    follower.stop().await;
}

/// Asserts that a node accepts the recorded requests, that its updates have the recorded shape, and
/// that today's code decodes the recorded updates.
pub async fn check_protocol(release: &Release, programs: &Programs) {
    let cluster = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&cluster, data::STOPPED).await;
    for Step { input: path, result, .. } in release.transcript(POLLS).steps {
        let [request, recorded] = ["request", "reply"].map(|field| {
            BASE64_STANDARD.decode(result[field].as_str().expect("a string")).expect("base64")
        });
        let observed = post(&cluster, &path, request.into()).await;
        if path == POLL_PATH {
            let recorded = describe_update(&recorded);
            let observed = describe_update(&observed);
            release.assert_no_differences(shape::differences(&recorded, &observed));
            // A follower refuses a lease with a field that it does not know.
            assert_eq!(observed["lease"], recorded["lease"]);
        }
    }

    // A node ignores unknown fields of a poll, so only its reports show that it has read them.
    check_if_present(&cluster, FLEET).await;
}

/// Asserts that a follower downloads a copy from a node, answers as recorded, reports its denials,
/// and learns of its revocation.
pub async fn check_live(release: &Release, node: &Programs, follower: &Programs) {
    let cluster = Sandbox::new(release, node, 1).await;
    let _node = data::start_from(&cluster, data::STOPPED).await;
    let shop = create_shop(&cluster, follower).await;
    let follower = start(&shop, &cluster.addresses[0].web).await;
    check_if_present(&shop, BLOCKS).await;
    release.assert_compatible(&commands::run(&shop, FOLLOWER, Detail::Shape).await);

    let mut shell = Shell::new(&cluster, Detail::Shape);
    for command in [
        // The follower reports after it has received a change.
        "till suspend north-7/t1",
        "audit denies until:/rows/0/observed=false",
        "follower revoke north --yes",
    ] {
        assert_eq!(shell.run(&format!("bailiwick {command}")).await["exit"], 0, "{command}");
    }
    wait_for_readiness(&shop, &follower, 503).await;
}

/// Asserts that an old follower keeps receiving changes after the cluster version has been raised,
/// although its stores have trials, which it could not decode.
pub async fn check_after_upgrade(release: &Release, new: &Programs, old: &Programs) {
    let cluster = Sandbox::new(release, new, 1).await;
    let _node = data::start_from(&cluster, data::STOPPED).await;
    let shop = create_shop(&cluster, old).await;
    let _follower = start(&shop, &cluster.addresses[0].web).await;

    let mut shell = Shell::new(&cluster, Detail::Shape);
    for command in [
        "cluster upgrade --yes",
        "access-group create Trial",
        "access-group default set POS --yes",
        "access-group default set Trial --observe --yes",
        "store allocate --group Trial north-7 --observe --yes",
        "till suspend north-7/t1",
    ] {
        assert_eq!(shell.run(&format!("bailiwick {command}")).await["exit"], 0, "{command}");
    }

    let check = "GET plain:/authorize/original/trust=subject x-bailiwick-key=$gateway \
                 x-bailiwick-subject=till:north-7/t1 x-original-method=GET \
                 x-original-uri=/v2/customers/42 until:/reason=till_suspended";
    assert_eq!(Shell::new(&shop, Detail::Shape).run(check).await["status"], 403);
}

async fn record_transcript(sandbox: &Sandbox, transcript: &str) {
    commands::run(sandbox, transcript, Detail::Shape).await.write(&sandbox.release.directory);
}

async fn check_if_present(sandbox: &Sandbox, transcript: &str) {
    if sandbox.release.has(transcript) {
        sandbox.release.assert_compatible(&commands::run(sandbox, transcript, Detail::Shape).await);
    }
}

/// Prepares a sandbox with the cluster's tokens and CA.
async fn create_shop(cluster: &Sandbox, programs: &Programs) -> Sandbox {
    let shop = Sandbox::new(&cluster.release, programs, 1).await;
    super::copy_directory(&cluster.path("secrets"), &shop.path("secrets"));
    fs::copy(cluster.path("certs/ca.pem"), shop.path(CA)).expect("a copy");
    shop
}

/// Starts a follower, and waits until it has a copy.
async fn start(shop: &Sandbox, upstream: &str) -> Node {
    let config = read(&shop.release.directory.join(CONFIG))
        .replace("$UPSTREAM", upstream)
        .replace("$WEB", &shop.addresses[0].web)
        .replace("$PLAIN", &shop.addresses[0].plain);
    fs::write(shop.path(CONFIG), config).expect("a configuration");
    let follower = shop.spawn_with(&shop.programs.node, 1, &["follow", "--config", CONFIG]);
    wait_for_readiness(shop, &follower, 200).await;
    follower
}

async fn wait_for_readiness(shop: &Sandbox, follower: &Node, status: u16) {
    let web = Web::new(&shop.addresses[0].plain, None);
    until(&format!("the follower's `/readyz` answers {status}"), BOUND, async || {
        match web.send("GET", "/readyz", &[], "").await {
            Ok(reply) if reply.status == status => Ok(()),
            other => Err(format!("{other:?}\n{}", follower.log())),
        }
    })
    .await;
}

/// Makes the copy look as if it was saved a second ago, in this boot, because a copy lasts at
/// most 30 days. The lease, the parts and all other bytes stay as recorded.
fn reset_age(shop: &Sandbox) {
    let path = shop.path("copy/bailiwick-copy-lease");
    let file = fs::read(&path).expect("the lease");
    let (version, record) = frame::unwrap("lease", u16::MAX, &file).expect("a frame");
    let mut record = record.to_vec();

    let now = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs();
    let saved = u32::try_from(now - 1).expect("a time before 2106").to_be_bytes();
    let boot_id = boot_id().expect("a boot ID");
    // Each key ends with the MessagePack marker of its value.
    for (key, value) in [
        (&b"\xa4wall\x82\xa4secs\xce"[..], &saved[..]),
        (b"\xabsteady_wall\x82\xa4secs\xce", &saved[..]),
        (b"\xa7boot_id\xd9\x25", boot_id.as_bytes()),
    ] {
        let start = position_of(key, &record) + key.len();
        record[start..][..value.len()].copy_from_slice(value);
    }

    // The length of this number varies.
    let key = b"\xaasince_boot\x82\xa4secs";
    let start = position_of(key, &record) + key.len();
    let end = start + position_of(b"\xa5nanos", &record[start..]);
    record.splice(start..end, strict::to_named(&Timestamp::now().boot.as_secs()));

    fs::write(path, frame::wrap(version, &record)).expect("the lease is written");
}

fn position_of(key: &[u8], record: &[u8]) -> usize {
    record.windows(key.len()).position(|bytes| bytes == key).expect("the key")
}

/// Forwards `count` requests of a follower to the cluster, and returns them with their replies.
async fn relay(cluster: &Sandbox, address: &str, count: usize) -> Vec<Step> {
    let steps = RefCell::new(Vec::new());
    let forward = async |request: Request<Incoming>| {
        let input = request.uri().path().to_owned();
        let request = request.collect().await.expect("a body").to_bytes();
        let reply = post(cluster, &input, request.clone()).await;
        let result = json!({
            "request": BASE64_STANDARD.encode(request),
            "reply": BASE64_STANDARD.encode(&reply),
        });
        steps.borrow_mut().push(Step { input, result, ..Step::default() });
        Response::builder().header("connection", "close").body(Full::new(reply))
    };

    let listener = TcpListener::bind(address).await.expect("a free port");
    while steps.borrow().len() < count {
        let accepted = timeout(BOUND, listener.accept()).await.expect("the follower connects");
        let stream = proxy::acceptor(cluster).accept(accepted.expect("a connection").0).await;
        let stream = TokioIo::new(stream.expect("a handshake"));
        let served = http1::Builder::new().serve_connection(stream, service_fn(&forward)).await;
        served.expect("the request is answered");
    }
    steps.into_inner()
}

/// Sends a request to the cluster as the follower, and asserts that it succeeds.
async fn post(cluster: &Sandbox, path: &str, body: Bytes) -> Bytes {
    let bearer = format!("Bearer {}", read(&cluster.path("secrets/follower.token")).trim());
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/msgpack")];
    let web = Web::new(&cluster.addresses[0].web, Some(&cluster.path("certs/ca.pem")));
    let reply = web.send("POST", path, &headers, body).await.expect("a response");
    assert_eq!(reply.status, 200, "{path}: {}", reply.text());
    reply.body
}

/// Decodes an update as today's follower does, and returns its shape.
fn describe_update(bytes: &[u8]) -> Value {
    let update: Update = rmp_serde::from_slice(bytes).expect("an update");
    let lease: Lease = strict::from_slice("lease", &update.lease.message).expect("a lease");
    assert_eq!(lease.format, FORMAT);
    let mut parts = Vec::new();
    for part in update.parts {
        parts.push(shape::decode(&shape::inflate(&part)));
        Packed::from(part).unpack().expect("a part");
    }
    let lease = shape::decode(&update.lease.message);
    shape::of(&json!({"update": shape::decode(bytes), "lease": lease, "parts": parts}))
}

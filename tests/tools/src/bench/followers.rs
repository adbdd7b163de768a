//! `scripts/bench followers`: simulated followers against three nodes, and one real follower.
//!
//! A simulated follower has a connection of its own and downloads every update, but neither verifies
//! nor installs it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::{Lease, POLL_WAIT, Poll};
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::Secret;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::strict;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, Cluster, Settings, code, ports, seed, until};
use clap::Args;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::write::load::{self, Load};

const ORG: &str = "bench";
const STAFF: usize = 10;

/// Measure followers beside the write load
#[derive(Args)]
pub struct Options {
    /// Numbers of followers, comma-separated
    #[arg(long, value_delimiter = ',', default_value = "100,1000")]
    followers: Vec<usize>,
    /// Duration of each load in seconds
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Number of stores without a follower, which the load changes
    #[arg(long, default_value_t = 4_000)]
    stores: usize,
    /// Number of interleaved runs
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

pub async fn run(options: Options) -> Result<(), String> {
    bailiwick_node::process::raise_open_file_limit();
    let program =
        std::env::current_exe().map_err(|it| it.to_string())?.with_file_name("bailiwick-node");
    let settings = || Settings::shipped(program.clone(), program.with_file_name("bailiwick"));
    let cluster = Cluster::start(settings()).await;
    let shops = options.followers.iter().copied().max().unwrap_or(1);
    seed::retailer(&cluster.node(1).caller, ORG, options.stores + shops).await;
    hire(&cluster, options.stores + 1, shops).await;
    let print = |row: Value| match row.as_object().filter(|_| !options.json) {
        Some(row) => println!(
            "{}",
            Vec::from_iter(row.iter().map(|(name, it)| format!("{name} {it}"))).join(" · ")
        ),
        None => println!("{row}"),
    };
    for _ in 0..options.runs {
        for count in [0].iter().chain(&options.followers) {
            print(measure(&cluster, &options, *count).await?);
        }
    }
    let keys = enrol(&cluster, options.stores + 1, 1).await;
    for key in keys.values() {
        print(sizes(&cluster, key).await);
        print(real_follower(&cluster, &Shell::new(&cluster, &settings()), key).await);
    }
    Ok(())
}

async fn hire(cluster: &Cluster, first: usize, shops: usize) {
    let row = |nth: usize| UserRow {
        name: Some(code("Cashier")),
        places: Field::To(vec![code(&format!("store:s{}", first + nth / STAFF))]),
        ..UserRow::new(code(&format!("u{nth}")))
    };
    for rows in Vec::from_iter((0..shops * STAFF).map(row)).chunks(500) {
        change(
            cluster,
            Command::PutUsers { org: code(ORG), mode: PutMode::Create, rows: rows.to_vec() },
        )
        .await;
    }
}

async fn change(cluster: &Cluster, command: Command) -> Revision {
    cluster.node(1).caller.change(&command).await.1
}

async fn enrol(cluster: &Cluster, first: usize, count: usize) -> BTreeMap<String, Token> {
    let keys = BTreeMap::from_iter(
        (0..count).map(|_| (format!("f{:x}", rand::random::<u64>()), Token::generate())),
    );
    let followers = keys.iter().zip(first..).map(|((id, key), store)| {
        (code(id), Secret::TokenHash(key.hash()), Follower::new(code(&format!("store:s{store}"))))
    });
    if count > 0 {
        cluster.reached(change(cluster, create(&code(ORG), followers).into_command()).await).await;
    }
    keys
}

fn upstream(cluster: &Cluster, key: &Token) -> Upstream {
    let addresses = cluster.nodes().iter().map(|node| node.web_addr.clone()).collect();
    Upstream::new(Arc::new(Tcp), addresses, cluster.ca(), key.clone()).expect("a CA")
}

/// Polls once. Returns the size of both bodies.
async fn exchange(upstream: &mut Upstream, poll: &mut Poll) -> Option<usize> {
    let update = upstream.poll(poll).await.ok()?;
    let lease: Lease = strict::from_slice("lease", &update.lease.message).expect("a lease");
    (poll.position, poll.terms) = (lease.position, lease.terms);
    Some(strict::to_named(poll).len() + strict::to_named(&update).len())
}

async fn follow(mut upstream: Upstream, reached: watch::Sender<Revision>) {
    let mut poll = Poll { waits: true, age_ms: Some(0), ..Poll::default() };
    loop {
        if exchange(&mut upstream, &mut poll).await.is_none() {
            upstream.fail_over();
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        reached.send_replace(poll.position.revision);
    }
}

/// Runs the load twice: alone, and with a suspension of the organisation, which changes every copy.
async fn measure(cluster: &Cluster, options: &Options, count: usize) -> Result<Value, String> {
    let keys = enrol(cluster, options.stores + 1, count).await;
    let (mut tasks, mut progress) = (JoinSet::new(), Vec::new());
    for key in keys.values() {
        let (sender, receiver) = watch::channel(Revision(0));
        tasks.spawn(follow(upstream(cluster, key), sender));
        progress.push(receiver);
    }
    let mut all_reach = async |revision| {
        for follower in &mut progress {
            let reached =
                tokio::time::timeout(BOUND, follower.wait_for(|it| *it >= revision)).await;
            assert!(matches!(reached, Ok(Ok(_))), "a follower did not reach revision {revision}");
        }
    };
    all_reach(Revision(1)).await;
    let (leader, time) = (cluster.leader().await, Duration::from_secs(options.seconds));
    let write =
        || load::run(cluster, leader, ORG, Load { clients: 64, stores: options.stores, time });
    let row = write().await.map_err(|it| it.to_string())?;
    let revoke = async {
        tokio::time::sleep(time / 3).await;
        let revision = change(cluster, Command::Suspend { target: ObjectId::Org(code(ORG)) }).await;
        let committed = Instant::now();
        all_reach(revision).await;
        committed.elapsed()
    };
    let (loaded, delay) = tokio::join!(write(), revoke);
    let failed = row.failed + loaded.map_err(|it| it.to_string())?.failed;
    drop(tasks);
    change(cluster, Command::Resume { target: ObjectId::Org(code(ORG)) }).await;
    // A node keeps a copy up to date for a minute, unless its follower is revoked.
    for id in keys.keys() {
        change(cluster, Command::RevokeCredential { id: code(id) }).await;
    }
    Ok(json!({
        "followers": count, "writes_per_s": row.writes_per_s.round(), "failed": failed,
        "cpu_us_per_write": row.processor_us_per_write.round(), "revocation_ms": delay.as_millis(),
    }))
}

async fn sizes(cluster: &Cluster, key: &Token) -> Value {
    let (mut upstream, mut poll) = (upstream(cluster, key), Poll::default());
    let copy = exchange(&mut upstream, &mut poll).await.expect("a copy");
    let lease = exchange(&mut upstream, &mut poll).await.expect("a lease");
    change(cluster, Command::Suspend { target: ObjectId::User(code(ORG), code("u0")) }).await;
    poll.waits = true;
    let local = exchange(&mut upstream, &mut poll).await.expect("an update");
    let idle = lease as u64 * 86_400 / POLL_WAIT.as_secs();
    json!({"copy_bytes": copy, "local_change_bytes": local, "idle_bytes_per_day": idle})
}

/// Starts a follower without a copy, and then with one.
async fn real_follower(cluster: &Cluster, shell: &Shell, key: &Token) -> Value {
    std::fs::write(cluster.folder().join("shop.token"), key.reveal()).expect("a file");
    let address = format!("127.0.0.1:{}", ports::free(1).pop().expect("a port"));
    let start = async || {
        let (started, process) = (Instant::now(), shell.follow(cluster, &address));
        until("the follower is ready", BOUND, async || {
            let reply = Web::new(&address, None).send("GET", "/readyz", &[], "").await?;
            if reply.status == 200 { Ok(()) } else { Err(reply.text()) }
        })
        .await;
        let took = started.elapsed().as_millis();
        (
            took,
            shell
                .output(&format!("awk '/VmHWM/ {{ print $2 }}' /proc/{}/status", process.pid()))
                .parse::<u64>()
                .ok(),
        )
    };
    let (first, second) = (start().await, start().await);
    json!({"first_start_ms": first.0, "restart_ms": second.0, "peak_resident_kib": first.1.max(second.1)})
}

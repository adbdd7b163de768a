//! `scripts/bench scim`: measures a directory's first synchronisation with three node processes on
//! this machine.

use std::ops::Range;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bailiwick_tests::harness::scim::{Scim, patch};
use bailiwick_tests::harness::{Cluster, Settings, seed};
use clap::Args;
use futures::future::join_all;
use serde_json::{Value, json};

const ORG: &str = "bench";
/// The users are provisioned in this many steps, each of which is measured.
const STEPS: usize = 10;
/// Members per PATCH request.
const PATCH_MEMBERS: usize = 100;
/// How often a throttled request is sent.
const ATTEMPTS: usize = 30;

/// Measure the provisioning of users and of a large group over SCIM, on three local nodes
#[derive(Args)]
pub struct Options {
    /// Number of users. A fifth of them join the group
    #[arg(long, default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(10..))]
    users: u32,
    /// Number of connections, spread over the nodes, each with one request at a time
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u8).range(1..))]
    connections: u8,
    /// The nodes' `quotas.changes_per_s` [default: the nodes' default]
    #[arg(long)]
    changes_per_s: Option<u32>,
    /// Directory that contains `bailiwick-node` and `bailiwick` [default: the directory of this
    /// binary]
    #[arg(long)]
    programs: Option<PathBuf>,
    /// Parent directory for the nodes' data [default: the system's temporary directory]
    #[arg(long)]
    data: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

pub async fn run(options: Options) -> Result<(), String> {
    let mut settings = Settings::from_directory(options.programs.as_deref())?;
    settings.under = options.data.clone();
    if let Some(rate) = options.changes_per_s {
        settings.shares.changes_per_s = rate;
        settings.shares.requests_per_s =
            settings.shares.requests_per_s.max(rate.saturating_mul(10));
    }

    measure(&options, &Cluster::start(settings).await).await;
    Ok(())
}

async fn measure(options: &Options, cluster: &Cluster) {
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 1).await).await;
    let key = Scim::create_directory(cluster, ORG).await;
    let nodes = cluster.nodes().iter().cycle().take(options.connections.into());
    let clients: Vec<Scim> = nodes.map(|node| Scim::new(cluster, node.id, &key)).collect();
    let cpu = || cluster.nodes().iter().map(|node| node.process.processor_time()).sum::<Duration>();
    let (count, start) = (options.users as usize, Instant::now());

    let mut users = Vec::new();
    for step in 1..=STEPS {
        let numbers = users.len()..count * step / STEPS;
        let (size, step_start, cpu_before) = (numbers.len() as f64, Instant::now(), cpu());
        users.extend(provision(&clients, numbers).await);
        let per_user = |time: Duration| time.as_secs_f64() * 1e3 / size;
        let range = format!("up to {} users", users.len());
        print(options, &format!("time per user, {range}"), per_user(step_start.elapsed()), "ms");
        print(options, &format!("node CPU per user, {range}"), per_user(cpu() - cpu_before), "ms");
    }
    print(options, &format!("{count} users"), start.elapsed().as_secs_f64(), "s");

    let (client, members, group_start) = (&clients[0], &users[..count / 5], Instant::now());
    let group = client.create("Groups", &json!({"displayName": "All stores"})).await;
    cluster.cli(ORG).expect(0, &["user-group", "controls", "add", &group, "Orders Viewer"]);
    let path = format!("Groups/{group}");
    for batch in members.chunks(PATCH_MEMBERS) {
        request(client, 204, "PATCH", &path, &patch("Add", "members", values(batch))).await;
    }
    let figure = format!("group of {}, by PATCH", members.len());
    print(options, &figure, group_start.elapsed().as_secs_f64(), "s");
    print(options, "total", start.elapsed().as_secs_f64(), "s");

    let listed = request(client, 200, "GET", "Users?count=0", &Value::Null).await;
    assert_eq!(listed["totalResults"], count);
    let read = request(client, 200, "GET", &path, &Value::Null).await;
    assert_eq!(read["members"].as_array().map(Vec::len), Some(members.len()));
    cluster.equal().await;
}

/// Looks each user up and then creates them, as Entra ID does. Returns their IDs.
async fn provision(clients: &[Scim], numbers: Range<usize>) -> Vec<String> {
    let work = async |(offset, client): (usize, &Scim)| {
        let mut ids = Vec::new();
        for number in numbers.clone().skip(offset).step_by(clients.len()) {
            let name = format!("user{number}@example.com");
            let search = format!("Users?filter=userName+eq+%22{name}%22");
            assert_eq!(request(client, 200, "GET", &search, &Value::Null).await["totalResults"], 0);
            let user = json!({
                "schemas": ["urn:ietf:params:scim:schemas:core:2.0:User"],
                "externalId": format!("00000000-0000-4000-8000-{number:012}"),
                "userName": name,
                "active": true,
                "displayName": format!("User {number}"),
                "name": {"givenName": "User", "familyName": number.to_string()},
                "emails": [{"primary": true, "type": "work", "value": name}],
            });
            let created = request(client, 201, "POST", "Users", &user).await;
            ids.push(created["id"].as_str().expect("an ID").to_owned());
        }
        ids
    };
    join_all(clients.iter().enumerate().map(work)).await.concat()
}

/// Sends a request, again after a second while it is throttled, and asserts its status.
async fn request(client: &Scim, status: u16, method: &str, path: &str, body: &Value) -> Value {
    for _ in 1..ATTEMPTS {
        let (actual, reply) = client.send(method, path, body).await;
        if actual != 429 {
            assert_eq!(actual, status, "{method} {path}: {reply}");
            return reply;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    client.expect(status, method, path, body).await
}

fn values(ids: &[String]) -> Value {
    ids.iter().map(|id| json!({"value": id})).collect()
}

fn print(options: &Options, figure: &str, value: f64, unit: &str) {
    if options.json {
        println!("{}", json!({"figure": figure, "value": value, "unit": unit}));
    } else {
        println!("{figure:<44} {value:>10.2} {unit}");
    }
}

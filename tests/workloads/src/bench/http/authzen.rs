//! Compares one node's AuthZEN evaluations with Cerbos and with a static nginx. All three get the
//! same request, and use the same certificate, cipher suite and version of HTTP.

use std::fmt;

use serde::Serialize;
use serde_json::{Value, json};

use super::cerbos::Cerbos;
use super::h2load::{CONNECTIONS, Load, median};
use super::static_nginx::StaticNginx;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{Authzen, Cluster, Settings};

const POLICY: &str = concat!(
    include_str!("../../../../data/authzen/interop.sh"),
    include_str!("../../../../data/authzen/refunds.sh")
);
const CASES: &str = include_str!("../../../../data/authzen/todo/decisions.json");

/// The start of each subject's ID, with the address and the role that Cerbos needs in a request.
const USERS: [(&str, &str, &str); 5] = [
    ("CiRmZDA2", "rick@the-citadel.com", "admin"),
    ("CiRmZDE2", "morty@the-citadel.com", "editor"),
    ("CiRmZDI2", "summer@the-smiths.com", "editor"),
    ("CiRmZDM2", "beth@the-smiths.com", "viewer"),
    ("CiRmZDQ2", "jerry@the-smiths.com", "viewer"),
];

/// The medians of all rounds at one number of connections. Latencies are in microseconds.
#[derive(Clone, Debug, Serialize)]
pub struct Comparison {
    pub connections: usize,
    /// The name of the API.
    pub of: &'static str,
    pub per_s: f64,
    pub p99_us: f64,
    pub cerbos_per_s: f64,
    pub cerbos_p99_us: f64,
    pub nginx_per_s: f64,
    pub nginx_p99_us: f64,
    /// The node's throughput as a multiple of Cerbos's.
    pub times_cerbos: f64,
    /// The node's throughput as a multiple of nginx's.
    pub share: f64,
}

impl fmt::Display for Comparison {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { connections, of, times_cerbos, share, .. } = self;
        write!(formatter, "{connections:>2} connections:")?;
        for (name, per_s, p99_us) in [
            ("nginx", self.nginx_per_s, self.nginx_p99_us),
            ("Cerbos", self.cerbos_per_s, self.cerbos_p99_us),
            (*of, self.per_s, self.p99_us),
        ] {
            write!(formatter, " {name} {per_s:.0}/s (p99 {p99_us:.0} µs),")?;
        }
        write!(formatter, " {share:.2} × nginx, {times_cerbos:.1} × Cerbos")
    }
}

/// Creates the policy in the cluster, verifies the decisions of both decision points, and measures
/// the three servers in turn.
pub async fn compare(
    cluster: &Cluster,
    settings: &Settings,
    nginx: &StaticNginx,
    seconds: u64,
    rounds: usize,
) -> Result<Vec<Comparison>, String> {
    let shell = Shell::new(cluster, settings);
    shell.output(POLICY);
    let key = shell.output("cat todo-app.key");
    let (ca, node) = (cluster.ca(), &cluster.node(1).web_addr);
    let cerbos = Cerbos::start(&ca.with_file_name("n1.pem"), &ca).await?;

    let mut cases = cases();
    cases.extend([
        (refund(50, "rick"), true),
        (refund(51, "rick"), false),
        (refund(50, "morty"), false),
    ]);
    for (name, address) in [("Bailiwick", node), ("Cerbos", &cerbos.address)] {
        let client = Authzen::new(address, &ca, &key);
        for (request, expected) in &cases {
            let answer = client.json("evaluation", &[], request).await;
            if answer["decision"] != *expected {
                return Err(format!("{name} answered {answer}, not {expected}, to {request}"));
            }
        }
    }

    let body = cluster.directory().join("evaluation.json");
    let loads = [node, &cerbos.address, &nginx.address].map(|address| {
        Load::new(format!("https://{address}/access/v1/evaluation"))
            .http1()
            .header("content-type", "application/json")
            .header("authorization", &format!("Bearer {key}"))
            .body(&body)
    });
    let mut results = Vec::new();
    for (name, request) in [("AuthZEN", measured(&cases)), ("AuthZEN refund", &refund(50, "rick"))]
    {
        std::fs::write(&body, request.to_string()).map_err(|error| error.to_string())?;
        for connections in CONNECTIONS {
            results.push(measure(name, &loads, connections, seconds, rounds)?);
        }
    }
    Ok(results)
}

/// An editor refunds a sale.
fn refund(amount: u32, seller: &str) -> Value {
    let properties = json!({"place": "store:dover", "amount": amount, "soldBy": seller});
    json!({
        "subject": {"type": "user", "id": "morty", "properties": {"cerbos.roles": ["editor"]}},
        "action": {"name": "issue"},
        "resource": {"type": "refund", "id": "7", "properties": properties},
    })
}

/// The single evaluations of the todo cases with their expected decisions. Bailiwick ignores the
/// subject's properties, which are added for Cerbos.
fn cases() -> Vec<(Value, bool)> {
    let file: Value = serde_json::from_str(CASES).expect("JSON");
    let case = |case: &Value| {
        let mut request = case["request"].clone();
        let id = request["subject"]["id"].as_str().expect("an ID");
        let (_, email, role) = USERS.iter().find(|user| id.starts_with(user.0)).expect("a user");
        request["subject"]["properties"] = json!({"email": email, "cerbos.roles": [role]});
        (request, case["expected"].as_bool().expect("a decision"))
    };
    file["evaluation"].as_array().expect("an array").iter().map(case).collect()
}

/// The request that is measured: an editor updates their own todo.
fn measured(cases: &[(Value, bool)]) -> &Value {
    let mut permitted = cases.iter().filter(|(_, expected)| *expected).map(|(request, _)| request);
    let found = permitted.find(|request| {
        request["action"]["name"] == "can_update_todo"
            && request["subject"]["properties"]["cerbos.roles"][0] == "editor"
    });
    found.expect("such a case")
}

/// `loads` are those of the node, of Cerbos and of nginx.
fn measure(
    of: &'static str,
    loads: &[Load; 3],
    connections: usize,
    seconds: u64,
    rounds: usize,
) -> Result<Comparison, String> {
    let (mut rates, mut tails): ([Vec<f64>; 3], [Vec<f64>; 3]) = Default::default();
    for _ in 0..rounds {
        for (load, rates) in loads.iter().zip(&mut rates) {
            rates.push(load.rate(connections, seconds)?);
        }
        for (load, tails) in loads.iter().zip(&mut tails) {
            let mut latencies = load.latencies(connections, seconds)?;
            tails.push(percentile(&mut latencies, 99.0).as_micros() as f64);
        }
    }
    let [per_s, cerbos_per_s, nginx_per_s] = rates.map(median);
    let [p99_us, cerbos_p99_us, nginx_p99_us] = tails.map(median);
    Ok(Comparison {
        connections,
        of,
        per_s,
        p99_us,
        cerbos_per_s,
        cerbos_p99_us,
        nginx_per_s,
        nginx_p99_us,
        times_cerbos: per_s / cerbos_per_s,
        share: per_s / nginx_per_s,
    })
}

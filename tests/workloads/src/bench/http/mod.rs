//! `scripts/bench http`: measures one node's throughput of gateway requests and of AuthZEN
//! evaluations. The baselines are an nginx that returns 200 for every request and, for AuthZEN,
//! Cerbos. All use TLS, and `h2load` drives them in interleaved runs.

mod authzen;
mod cerbos;
mod h2load;
mod idle;
mod static_nginx;

use std::io::Write;
use std::path::PathBuf;

use bailiwick_pdp::http::envoy::{AttributeContext, CheckRequest, HttpRequest, Request};
use bailiwick_pdp::http::grpc::frame;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{Asked, Cluster, Gateway, Settings, seed};
use clap::{Args, ValueEnum};
use serde_json::{Value, json};

use h2load::{CONNECTIONS, Load, median};
use static_nginx::StaticNginx;

/// Measure gateway requests and AuthZEN evaluations, compared with nginx and Cerbos
#[derive(Args)]
pub struct Options {
    /// Duration of each measurement in seconds
    #[arg(long, default_value_t = 3)]
    seconds: u64,
    /// Number of rounds; the median is reported
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Run only one of the comparisons
    #[arg(long, value_name = "COMPARISON", conflicts_with = "idle")]
    only: Option<Comparison>,
    /// Measure latency with this many idle, unauthenticated connections open, instead of throughput
    #[arg(long, value_name = "COUNT")]
    idle: Option<usize>,
    /// Node binary, for comparing versions [default: `bailiwick-node` in the directory of this
    /// binary]
    #[arg(long)]
    node: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Comparison {
    /// Forward-auth and `ext_authz`, with nginx
    Gateways,
    /// AuthZEN, with Cerbos and nginx
    Authzen,
    /// Forward-auth with every decision logged, with the same node without a log
    DecisionLog,
}

/// One result, as text and as JSON.
type Row = (String, Value);

const ORG: &str = "bench";
const CALL: Asked<'static> = Asked {
    method: "GET",
    path: "/v2/customers/42",
    subject: Some("till:s1/t1"),
    authorization: None,
};

pub async fn run(options: Options) -> Result<(), String> {
    let mut settings = Settings { nodes: 1, ..Settings::from_directory(None)? };
    if let Some(node) = &options.node {
        settings.node_program = node.clone();
    }
    let cluster = Cluster::start(settings.clone()).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 4_000).await;
    let (key, _) = Gateway::credential(&node.caller, ORG).await;
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    if let Some(count) = options.idle {
        let report = idle::measure(&gateway, CALL, &node.web_addr, &cluster.ca(), count).await?;
        let text = if options.json {
            json!(report).to_string()
        } else {
            format!(
                "p99 {} µs alone, {} µs after opening {} idle connections",
                report.p99_before_us, report.p99_during_us, report.idle_connections
            )
        };
        return writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string());
    }

    let nginx = StaticNginx::start(&cluster.ca().with_file_name("n1.pem")).await?;
    let mut rows = Vec::new();
    let runs = |comparison| options.only.is_none_or(|only| only == comparison);
    if runs(Comparison::Gateways) {
        // Make sure that the answers are right before they are measured.
        for answer in [gateway.nginx(CALL).await?, gateway.envoy(CALL).await?] {
            assert_eq!(answer.reply.reason, "permit_default_group", "{answer:?}");
        }
        rows.extend(compare_gateways(&options, &cluster, &key, &nginx)?);
    }
    if runs(Comparison::Authzen) {
        let results =
            authzen::compare(&cluster, &settings, &nginx, options.seconds, options.rounds).await?;
        rows.extend(results.iter().map(|result| (result.to_string(), json!(result))));
    }
    if runs(Comparison::DecisionLog) {
        rows.push(compare_logging(&options, &cluster, &key).await?);
    }
    let (lines, values): (Vec<String>, Vec<Value>) = rows.into_iter().unzip();
    let text = if options.json { Value::from(values).to_string() } else { lines.join("\n") };
    writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string())
}

fn forward_auth(node: &str, key: &Token) -> Load {
    Load::new(format!("https://{node}/authorize/original/trust=subject"))
        .http1()
        .header("x-original-method", CALL.method)
        .header("x-original-uri", CALL.path)
        .header("x-bailiwick-subject", CALL.subject.unwrap_or_default())
        .header("x-bailiwick-key", key.reveal())
}

/// Restarts the node for each measurement, in turn without and with the log.
async fn compare_logging(options: &Options, cluster: &Cluster, key: &Token) -> Result<Row, String> {
    let text = |why: std::io::Error| why.to_string();
    let (config, file) = (cluster.config(1), cluster.directory().join("decisions.json"));
    let plain = std::fs::read_to_string(&config).map_err(text)?;
    let logging =
        format!("{plain}[decision_log]\nfile = {file:?}\nidentities = true\none_in = 1\n");
    let node = &cluster.node(1).web_addr;
    let load = forward_auth(node, key).header("x-request-id", "5f0c1e9a7b3d4c2e8a6f1b0d9c7e5a3b");
    let (mut rates, mut dropped): ([Vec<f64>; 2], f64) = Default::default();
    for _ in 0..options.rounds {
        for (settings, rates) in [&plain, &logging].into_iter().zip(&mut rates) {
            cluster.stop(1);
            std::fs::write(&config, settings).map_err(text)?;
            std::fs::write(&file, "").map_err(text)?;
            cluster.start_node(1).await;
            cluster.fresh().await;
            rates.push(load.rate(CONNECTIONS[2], options.seconds)?);
        }
        let bearer = format!("Bearer {}", key.reveal());
        let web = Web::new(node, Some(&cluster.ca()));
        let metrics =
            web.send("GET", "/metrics", &[("authorization", bearer.as_str())], "").await?.text();
        let count =
            metrics.lines().find_map(|it| it.strip_prefix("bailiwick_decision_log_dropped_total "));
        dropped +=
            count.and_then(|it| it.parse::<f64>().ok()).ok_or("no count of dropped lines")?;
    }
    let [without, with] = rates.map(median);
    let share = with / without;
    let line = format!(
        "forward-auth without a decision log {without:.0}/s, with it {with:.0}/s: {share:.2} ×, \
         {dropped} lines dropped"
    );
    Ok((
        line,
        json!({"of": "decision-log", "per_s": with, "unlogged_per_s": without, "share": share, "dropped": dropped}),
    ))
}

fn compare_gateways(
    options: &Options,
    cluster: &Cluster,
    key: &Token,
    nginx: &StaticNginx,
) -> Result<Vec<Row>, String> {
    let node = &cluster.node(1).web_addr;
    let subject = CALL.subject.unwrap_or_default();
    let request = HttpRequest {
        method: CALL.method.to_owned(),
        path: CALL.path.to_owned(),
        ..HttpRequest::default()
    };
    let request = Some(Request { http: Some(request) });
    let context_extensions = [("subject".to_owned(), subject.to_owned())].into();
    let message = CheckRequest {
        attributes: Some(AttributeContext { request, context_extensions, source: None }),
    };
    let body = cluster.directory().join("check.grpc");
    std::fs::write(&body, frame(&message)).map_err(|why| why.to_string())?;
    let ext_authz = Load::new(format!("https://{node}/envoy.service.auth.v3.Authorization/Check"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .header("x-bailiwick-key", key.reveal())
        .body(&body);

    let baseline = Load::new(format!("https://{}/", nginx.address));
    let pairs = [
        ("forward-auth", "HTTP/1.1", [baseline.clone().http1(), forward_auth(node, key)]),
        ("ext_authz", "HTTP/2", [baseline, ext_authz]),
    ];
    let mut rows = Vec::new();
    for connections in CONNECTIONS {
        let mut rates: [[Vec<f64>; 2]; 2] = Default::default();
        for _ in 0..options.rounds {
            let loads = pairs.iter().flat_map(|(.., loads)| loads);
            for (load, rates) in loads.zip(rates.iter_mut().flatten()) {
                rates.push(load.rate(connections, options.seconds)?);
            }
        }
        for ((name, protocol, _), rates) in pairs.iter().zip(rates) {
            let [nginx_per_s, per_s] = rates.map(median);
            let share = per_s / nginx_per_s;
            let line = format!(
                "{connections:>2} connections: nginx, {protocol} {nginx_per_s:.0}/s, {name} \
                 {per_s:.0}/s: {share:.2} ×"
            );
            let value = json!({
                "connections": connections,
                "of": name,
                "per_s": per_s,
                "nginx_per_s": nginx_per_s,
                "share": share,
            });
            rows.push((line, value));
        }
    }
    Ok(rows)
}

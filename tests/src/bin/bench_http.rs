//! `scripts/bench http`: measures one node's throughput of gateway requests over HTTP and gRPC. The
//! baseline is an nginx that returns 200 for every request. Both use TLS, and `h2load` drives them
//! in interleaved runs.

use std::fmt::Write as _;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};

use bailiwick_pdp::http::envoy::{AttributeContext, CheckRequest, HttpRequest, Request};
use bailiwick_pdp::http::grpc::frame;
use bailiwick_tests::bench::idle;
use bailiwick_tests::harness::{Asked, BOUND, Cluster, Gateway, Settings, ports, seed, until};
use clap::Parser;

/// Measure the throughput of gateway requests, compared with an nginx that always returns 200
#[derive(Parser)]
#[command(name = "bench_http")]
struct Options {
    /// Duration of each measurement in seconds
    #[arg(long, default_value_t = 3)]
    seconds: u64,
    /// Number of rounds; the median is reported
    #[arg(long, default_value_t = 5)]
    rounds: usize,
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

const ORG: &str = "bench";
const CALL: Asked<'static> = Asked {
    method: "GET",
    path: "/v2/customers/42",
    subject: Some("till:s1/t1"),
    authorization: None,
};
const CONNECTIONS: [usize; 2] = [1, 64];

#[tokio::main]
async fn main() -> ExitCode {
    match run(Options::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("bench_http: {why}");
            ExitCode::FAILURE
        }
    }
}

/// An nginx process, which is stopped on drop.
struct Nginx(Child);

impl Drop for Nginx {
    fn drop(&mut self) {
        bailiwick_tests::harness::process::signal(self.0.id(), libc::SIGTERM);
        drop(self.0.wait());
    }
}

/// nginx with a node's certificate, which answers 200 to everything.
fn nginx(folder: &Path, certificate: &Path, port: u16) -> Result<Nginx, String> {
    let at = |name: &str| certificate.with_extension(name).display().to_string();
    let config = format!(
        "worker_processes 2;\npid nginx.pid;\nerror_log nginx.log;\nevents {{ worker_connections 1024; }}\nhttp {{\n  access_log off;\n  keepalive_requests 1000000000;\n  \
         server {{\n    listen 127.0.0.1:{port} ssl http2;\n    ssl_certificate {};\n    ssl_certificate_key {};\n    location / {{ return 200; }}\n  }}\n}}\n",
        at("pem"),
        at("key")
    );
    std::fs::write(folder.join("nginx.conf"), config).map_err(|why| why.to_string())?;
    let mut command = Command::new("nginx");
    command
        .arg("-p")
        .arg(folder)
        .args(["-c", "nginx.conf", "-g", "daemon off;"])
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.spawn().map(Nginx).map_err(|why| format!("nginx: {why}"))
}

/// Runs `h2load`, and returns the number of answers per second.
fn load(connections: usize, seconds: u64, more: &[String], address: &str) -> Result<f64, String> {
    let mut command = Command::new("h2load");
    command
        .args([
            "-t",
            "1",
            "-c",
            &connections.to_string(),
            "-m",
            "1",
            "-D",
            &seconds.to_string(),
            "--warm-up-time",
            "1",
        ])
        .args(more)
        .arg(address);
    let run = command
        .output()
        .map_err(|why| format!("cannot run h2load (Debian package nghttp2-client): {why}"))?;
    let text = String::from_utf8_lossy(&run.stdout).into_owned();
    let line = |begins: &str| {
        text.lines()
            .find(|line| line.starts_with(begins))
            .ok_or_else(|| format!("unexpected h2load output: {text}"))
    };
    if !line("status codes:")?.contains(" 0 3xx, 0 4xx, 0 5xx") {
        return Err(format!("some responses were not 200: {text}"));
    }
    let rate = line("finished in")?
        .split(", ")
        .nth(1)
        .and_then(|rate| rate.strip_suffix(" req/s")?.parse().ok());
    rate.ok_or_else(|| format!("unexpected h2load output: {text}"))
}

fn median(mut rates: Vec<f64>) -> f64 {
    rates.sort_by(f64::total_cmp);
    rates.get(rates.len() / 2).copied().unwrap_or(0.0)
}

async fn run(options: Options) -> Result<(), String> {
    let mut settings = Settings { nodes: 1, ..Settings::of_folder(None)? };
    if let Some(node) = &options.node {
        settings.node_program = node.clone();
    }
    let cluster = Cluster::start(settings).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 4_000).await;
    let (key, _) = Gateway::credential(&node.caller, ORG).await;
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    if let Some(count) = options.idle {
        let report = idle::measure(&gateway, CALL, &node.web_addr, &cluster.ca(), count).await?;
        let text = if options.json {
            serde_json::json!(report).to_string()
        } else {
            format!(
                "p99 {} µs alone, {} µs after opening {} idle connections",
                report.p99_before_us, report.p99_during_us, report.idle_connections
            )
        };
        return writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string());
    }
    let port = ports::free(1)[0];
    let folder = tempfile::tempdir().map_err(|why| why.to_string())?;
    let _nginx = nginx(folder.path(), &cluster.ca().with_file_name("n1.pem"), port)?;
    until("nginx to listen", BOUND, async || {
        std::net::TcpStream::connect(("127.0.0.1", port)).map(drop).map_err(|why| why.to_string())
    })
    .await;
    // Make sure that the answers are right before they are measured.
    for answer in [gateway.nginx(CALL).await?, gateway.envoy(CALL).await?] {
        assert_eq!(answer.reply.reason, "permit_default_group", "{answer:?}");
    }

    let header = |name: &str, value: &str| ["-H".to_owned(), format!("{name}: {value}")];
    let subject = CALL.subject.unwrap_or_default();
    let asked = [
        ("x-original-method", CALL.method),
        ("x-original-uri", CALL.path),
        ("x-bailiwick-subject", subject),
        ("x-bailiwick-key", key.reveal()),
    ];
    let http: Vec<String> = asked
        .iter()
        .flat_map(|(name, value)| header(name, value))
        .chain(["--h1".to_owned()])
        .collect();
    let request = HttpRequest {
        method: CALL.method.to_owned(),
        path: CALL.path.to_owned(),
        ..HttpRequest::default()
    };
    let request = Some(Request { http: Some(request) });
    let context_extensions = [("subject".to_owned(), subject.to_owned())].into();
    let question = CheckRequest {
        attributes: Some(AttributeContext { request, context_extensions, source: None }),
    };
    let body = folder.path().join("question");
    std::fs::write(&body, frame(&question)).map_err(|why| why.to_string())?;
    let envoy = [
        ("content-type", "application/grpc"),
        ("te", "trailers"),
        ("x-bailiwick-key", key.reveal()),
    ];
    let envoy: Vec<String> = envoy
        .iter()
        .flat_map(|(name, value)| header(name, value))
        .chain(["-d".to_owned(), body.display().to_string()])
        .collect();

    let plain = format!("https://127.0.0.1:{port}/");
    let addresses = [
        ("nginx, HTTP/1.1", vec!["--h1".to_owned()], plain.clone()),
        (
            "forward-auth",
            http,
            format!("https://{}/authorize/original/trust=subject", node.web_addr),
        ),
        ("nginx, HTTP/2", Vec::new(), plain),
        (
            "ext_authz",
            envoy,
            format!("https://{}/envoy.service.auth.v3.Authorization/Check", node.web_addr),
        ),
    ];
    let mut text = String::new();
    let mut all = Vec::new();
    for connections in CONNECTIONS {
        let mut rates = vec![Vec::new(); addresses.len()];
        for _ in 0..options.rounds {
            for ((_, more, address), rates) in addresses.iter().zip(&mut rates) {
                rates.push(load(connections, options.seconds, more, address)?);
            }
        }
        let rates: Vec<f64> = rates.into_iter().map(median).collect();
        for (pair, names) in rates.chunks(2).zip(addresses.chunks(2)) {
            let share = pair[1] / pair[0];
            writeln!(
                text,
                "{connections:>2} connections: {} {:.0}/s, {} {:.0}/s: {share:.2} ×",
                names[0].0, pair[0], names[1].0, pair[1]
            )
            .map_err(|why| why.to_string())?;
            all.push(serde_json::json!({"connections": connections, "of": names[1].0, "per_s": pair[1], "nginx_per_s": pair[0], "share": share}));
        }
    }
    if options.json {
        text = serde_json::Value::from(all).to_string();
    }
    writeln!(std::io::stdout(), "{}", text.trim_end()).map_err(|why| why.to_string())
}

//! `scripts/bench calls`: measures the preview of a loss when each of three nodes has recorded
//! every endpoint for every store, and the memory for those records.
//!
//! A node keeps only the last call of each pair, so one round of calls is as much as 30 days.

use std::error::Error;
use std::io::Write;
use std::path::PathBuf;
use std::time::Instant;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::access::{Class, Levels};
use bailiwick_policy::command::{Actor, Command, Envelope, PutMode};
use bailiwick_policy::execute::execute;
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::object::Secret;
use bailiwick_policy::report::calls::Caller;
use bailiwick_policy::state::State;
use bailiwick_reads::calls::CallTable;
use bailiwick_rpc::api::{CheckManyRequest, PreviewRequest, encode_command};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{Cluster, Node, Settings, code, new_id, seed};
use clap::Args;

/// Measure a preview with recorded calls on three local nodes, and the memory for the records
#[derive(Args)]
pub struct Options {
    /// Number of stores
    #[arg(long, default_value_t = 5_000)]
    stores: usize,
    /// Number of previews
    #[arg(long, default_value_t = 20)]
    rounds: usize,
    /// Directory that contains `bailiwick-node` and `bailiwick` [default: the directory of this
    /// binary]
    #[arg(long)]
    programs: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

const ORG: &str = "bench";
const ENDPOINTS: usize = 300;
const RESOURCES: usize = 30;

type Outcome<T> = Result<T, Box<dyn Error>>;

pub async fn run(options: Options) -> Result<(), String> {
    measure(options).await.map_err(|error| error.to_string())
}

async fn measure(options: Options) -> Outcome<()> {
    let bytes_per_pair = measure_memory(options.stores)?;

    let cluster = Cluster::start(Settings::from_directory(options.programs.as_deref())?).await;
    for command in setup(options.stores) {
        cluster.node(1).caller.change(&command).await;
    }
    cluster.equal().await;
    for node in cluster.nodes() {
        call_everything(node, options.stores).await?;
    }

    // The first preview also collects the calls that the nodes have not processed yet.
    let first_ms = preview(cluster.node(1), options.stores).await?.as_secs_f64() * 1e3;
    let mut times = Vec::new();
    for _ in 0..options.rounds {
        times.push(preview(cluster.node(1), options.stores).await?);
    }
    let [median_ms, max_ms] =
        [50.0, 100.0].map(|it| percentile(&mut times, it).as_secs_f64() * 1e3);

    let text = if options.json {
        let figures = serde_json::json!({
            "stores": options.stores,
            "preview_first_ms": first_ms,
            "preview_median_ms": median_ms,
            "preview_max_ms": max_ms,
            "bytes_per_pair": bytes_per_pair,
        });
        figures.to_string()
    } else {
        format!(
            "{} stores × {ENDPOINTS} endpoints\n\
             preview: median {median_ms:.0} ms, maximum {max_ms:.0} ms, first {first_ms:.0} ms\n\
             resident memory for each pair: {bytes_per_pair:.1} bytes",
            options.stores
        )
    };
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

/// Stores whose default group permits every endpoint, and the group `Lean` with half of them.
fn setup(stores: usize) -> Vec<Command> {
    let resources = Vec::from_iter((0..RESOURCES).map(|number| format!("R{number}")));
    let cells = Vec::from_iter(resources.iter().map(|name| (name.as_str(), Levels::R)));
    let endpoint = |number: usize| {
        let resource = Some(resources[number % RESOURCES].as_str());
        seed::endpoint("GET", &format!("/v2/e{number}/{{id}}"), resource, Class::Data, None)
    };
    let rows = (0..ENDPOINTS).map(endpoint).collect();

    let mut commands = vec![
        seed::org(ORG),
        Command::PutEndpoints { org: code(ORG), mode: PutMode::Import, rows },
        seed::group(ORG, "Broad", &cells),
        seed::group(ORG, "Lean", &cells[..RESOURCES / 2]),
        seed::default(ORG, Some("Broad")),
    ];
    commands.extend(seed::codes(stores).chunks(IMPORT_ROWS_MAX).map(|it| seed::stores(ORG, it)));
    commands
}

async fn call_everything(node: &Node, stores: usize) -> Outcome<()> {
    for store in seed::codes(stores) {
        let call = |number| (format!("store:{store}"), "GET".into(), format!("/v2/e{number}/7"));
        let checks = (0..ENDPOINTS).map(call).collect();
        let request = CheckManyRequest { org: Some(ORG.into()), checks, ..Default::default() };

        let reply = node.caller.check_many(request).await.map_err(|error| error.to_string())?;
        assert!(reply.answers.iter().all(|(verdict, _)| verdict == "permit"), "{reply:?}");
    }
    Ok(())
}

/// Times the preview of `Lean` as the default, which must find each loss in use at every store.
async fn preview(node: &Node, stores: usize) -> Outcome<std::time::Duration> {
    let command = encode_command(&seed::default(ORG, Some("Lean"))).map_err(|it| it.to_string())?;
    let request = PreviewRequest { commands: vec![command], without_impact: false, at_least: None };

    let began = Instant::now();
    let reply = node.caller.preview(request).await.map_err(|error| error.to_string())?;
    let took = began.elapsed();

    let losses = reply.usage.ok_or("the preview has no usage")?.losses;
    let in_use = losses.iter().filter(|loss| loss.subjects == stores as u64).count();
    assert_eq!(in_use, RESOURCES / 2, "{losses:?}");
    Ok(took)
}

/// Fills a node's table in this process, where nothing else changes the resident memory meanwhile.
fn measure_memory(stores: usize) -> Outcome<f64> {
    let state = build_state(stores);
    let org = &state.orgs[ORG];
    let now = wall_clock();

    let before = resident_bytes()?;
    let mut table = CallTable::new(now);
    for endpoint in org.endpoints.keys() {
        for store in org.stores.keys() {
            table.record(org, &Caller::Store(store.clone()), [endpoint], now);
        }
    }
    let after = resident_bytes()?;

    assert!(table.bytes() > stores * ENDPOINTS * 8, "some calls were not recorded");
    Ok(after.saturating_sub(before) as f64 / (stores * ENDPOINTS) as f64)
}

fn build_state(stores: usize) -> State {
    let init =
        Command::InitCluster { cluster: "bench".into(), operator: Secret::TokenHash([1; 32]) };
    let mut state = State::default();

    for command in [init].into_iter().chain(setup(stores)) {
        let operator = state.credentials.keys().next().cloned();
        let envelope = Envelope {
            request_id: new_id(),
            actor: operator.map_or(Actor::System, Actor::Credential),
            proposed_at: wall_clock(),
            reads: Vec::new(),
            reason: None,
            job: None,
            command,
        };
        let executed = execute(&mut state, &envelope);
        assert!(executed.row.is_some(), "{:?}", executed.outcome);
    }
    state
}

fn resident_bytes() -> Outcome<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).ok_or("no VmRSS")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<u64>()? * 1_024)
}

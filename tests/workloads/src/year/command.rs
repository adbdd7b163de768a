//! `scripts/year`: simulates a year of a retailer's changes on three local node processes, and
//! compares the result with the same changes applied in memory.

use std::io::Write;
use std::path::PathBuf;
use std::time::Instant;

use bailiwick_testkit::year::retailer::{ORG, Size};
use bailiwick_tests::harness::{Cluster, Settings};
use clap::Args;
use serde_json::{Value, json};

use super::{FILE_MAX, MirroredYear, made_anew, options};

/// Build a retailer, apply random valid changes, and verify that the audit log has every change,
/// that undoing them all restores the initial content hash, and that export, wipe and apply
/// reproduces the final hash
#[derive(Args)]
#[command(
    after_help = "Example:\n  scripts/year --changes 1000 --stores stores.csv --map code=store_id --map name=address"
)]
pub struct Options {
    /// Number of sequential changes
    #[arg(long, default_value_t = 10_000)]
    changes: usize,
    /// Numbers of stores, tills, users, applications and bundles (of four kinds)
    #[arg(long, value_parser = options::size, default_value = "5000,20000,3000,200,300", value_name = "S,T,U,A,B")]
    size: Size,
    /// CSV file of store codes and names; any further stores are generated [default: generate all]
    #[arg(long, value_name = "FILE")]
    stores: Option<PathBuf>,
    /// Read `code` or `name` from a differently named header in that file
    #[arg(long = "map", value_parser = options::mapping, value_name = "COLUMN=HEADER", requires = "stores")]
    maps: Vec<(String, String)>,
    /// Random seed; the same seed produces the same changes
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Directory that contains `bailiwick-node` and `bailiwick` [default: the directory of this
    /// binary]
    #[arg(long)]
    programs: Option<PathBuf>,
    /// Parent directory for the nodes' data [default: the system's temporary directory]
    #[arg(long)]
    data: Option<PathBuf>,
    /// Print one line of JSON per phase
    #[arg(long)]
    json: bool,
}

pub async fn run(options: Options) -> Result<(), String> {
    let settings = Settings {
        under: options.data.clone(),
        ..Settings::from_directory(options.programs.as_deref())?
    };
    let listed = match &options.stores {
        Some(file) => options::listed(file, &options.maps)?,
        None => Vec::new(),
    };
    let told = |part: &str, began: Instant, of: Value| print_result(options.json, part, began, &of);

    let cluster = Cluster::start(settings).await;
    let began = Instant::now();
    let (mut year, commands) =
        MirroredYear::build(&cluster, options.size, &listed, options.seed).await?;
    let first = year.agreed("before the changes").await;
    told(
        "build",
        began,
        json!({"size": format!("{:?}", options.size), "commands": commands, "content": first}),
    )?;

    let began = Instant::now();
    let refused = year.live(options.changes).await?;
    let last = year.agreed("after the changes").await;
    told(
        "changes",
        began,
        json!({"seed": options.seed, "changes": options.changes, "draws_refused": refused, "content": last}),
    )?;

    let began = Instant::now();
    let audited = year.audited().await?;
    told(
        "audit",
        began,
        json!({"entries_of_changes": audited.changes, "entries_of_time": audited.ticks}),
    )?;

    let began = Instant::now();
    let file = cluster.directory().join("retailer.yaml").display().to_string();
    let ran = cluster.cli(ORG).within(FILE_MAX).run(&["export", "org", &file]);
    if ran.code != 0 {
        return Err(ran.to_string());
    }
    let bytes = std::fs::metadata(&file).map_err(|why| why.to_string())?.len();
    told("export", began, json!({"bytes": bytes}))?;

    let began = Instant::now();
    let undone = year.undo().await?;
    let back = year.agreed("after undoing all changes").await;
    if back != first {
        return Err(format!("content hash after undo is {back}, expected {first}"));
    }
    told("undo", began, json!({"undone": undone.undone, "content": back}))?;
    for ((command, why), times) in &undone.refused {
        told("not undone", began, json!({"command": command, "times": times, "why": why}))?;
    }

    let began = Instant::now();
    let anew = made_anew(&cluster, &file).await?;
    if anew != last {
        return Err(format!(
            "content hash after export, wipe and apply is {anew}, expected {last}"
        ));
    }
    told("wipe and apply", began, json!({"content": anew}))
}

fn print_result(as_json: bool, part: &str, began: Instant, of: &Value) -> Result<(), String> {
    let seconds = began.elapsed().as_secs_f64();
    let line = if as_json {
        json!({"part": part, "seconds": seconds, "of": of}).to_string()
    } else {
        let fields: Vec<String> = of
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, value)| {
                format!(
                    "{name} {}",
                    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
                )
            })
            .collect();
        format!("{part:<14} {seconds:>7.1} s  {}", fields.join(", "))
    };
    writeln!(std::io::stdout(), "{line}").map_err(|why| why.to_string())
}

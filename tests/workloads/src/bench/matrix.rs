//! `scripts/bench matrix`: measures `import matrix` for an export of access groups in which one cell
//! in a hundred was edited, at two sizes that differ tenfold.

use std::error::Error;
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bailiwick_policy::access::{Class, Levels};
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_tests::harness::{Cluster, Settings, code, seed};
use clap::Args;

/// Measure the import of an edited permission matrix on one local node
#[derive(Args)]
pub struct Options {
    /// Number of imports at each size
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Directory that contains `bailiwick-node` and `bailiwick` [default: the directory of this
    /// binary]
    #[arg(long)]
    programs: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

/// An organisation, its number of groups, and its number of resources.
type Size = (&'static str, usize, usize);

const SIZES: [Size; 2] = [("small", 160, 625), ("large", 500, 2_000)];
const CELLS_PER_GRANT: usize = 10;
const CELLS_PER_EDIT: usize = 100;
const COMMAND_WITHIN: Duration = Duration::from_secs(300);

pub async fn run(options: Options) -> Result<(), String> {
    let settings = Settings { nodes: 1, ..Settings::from_directory(options.programs.as_deref())? };
    let cluster = Cluster::start(settings).await;
    for size in SIZES {
        populate(&cluster, size).await;
    }

    for round in 0..options.rounds {
        let [small, large] = SIZES.map(|size| import(&cluster, size, round));
        let small = small.map_err(|error| error.to_string())?;
        let large = large.map_err(|error| error.to_string())?;

        let ratio = large / small;
        let line = if options.json {
            serde_json::json!({"small_s": small, "large_s": large, "ratio": ratio}).to_string()
        } else {
            format!("100,000 cells {small:.2} s   1,000,000 cells {large:.2} s   ratio {ratio:.1}")
        };
        writeln!(std::io::stdout(), "{line}").map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Creates resources with two endpoints each, and groups that read a tenth of them.
async fn populate(cluster: &Cluster, (org, groups, resources): Size) {
    let node = &cluster.node(1).caller;
    node.change(&seed::org(org)).await;

    let names = Vec::from_iter((0..resources).map(|number| format!("Resource {number}")));
    for method in ["GET", "POST"] {
        let rows = names.iter().enumerate().map(|(number, name)| {
            seed::endpoint(method, &format!("/r{number}"), Some(name), Class::Data, None)
        });
        let rows = rows.collect();
        node.change(&Command::PutEndpoints { org: code(org), mode: PutMode::Import, rows }).await;
    }

    for group in 0..groups {
        let granted = names.iter().skip(group % CELLS_PER_GRANT).step_by(CELLS_PER_GRANT);
        let cells = Vec::from_iter(granted.map(|name| (name.as_str(), Levels::R)));
        node.change(&seed::group(org, &format!("Group {group}"), &cells)).await;
    }
}

/// Exports the matrix, edits it, and returns the seconds that its import takes.
fn import(cluster: &Cluster, (org, ..): Size, round: usize) -> Result<f64, Box<dyn Error>> {
    let cli = cluster.cli(org).within(COMMAND_WITHIN);
    let path = cluster.directory().join("matrix.csv").display().to_string();
    let export = || -> std::io::Result<String> {
        cli.expect(0, &["export", "matrix", "access-groups", &path]);
        let text = fs::read_to_string(&path)?;
        fs::remove_file(&path).map(|()| text)
    };

    let edited = edit(&export()?, round);
    fs::write(&path, &edited)?;
    let started = Instant::now();
    cli.expect(0, &["import", "matrix", &path, "--yes"]);
    let seconds = started.elapsed().as_secs_f64();
    fs::remove_file(&path)?;

    // The last line records the revision.
    if !export()?.lines().rev().skip(1).eq(edited.lines().rev().skip(1)) {
        return Err("the matrix differs from the imported file".into());
    }
    Ok(seconds)
}

/// Revokes or grants one cell in a hundred, spread over all groups and resources.
fn edit(export: &str, round: usize) -> String {
    let titles = Vec::from_iter(export.lines().take(1).flat_map(|header| header.split(',')));
    let edit_line = |(number, line): (usize, &str)| {
        let cells = line.split(',').zip(&titles).enumerate().map(|(column, (cell, title))| {
            let is_edited = (column + 7 * number + round).is_multiple_of(CELLS_PER_EDIT)
                && title.starts_with("Group ")
                && line.starts_with(",Resource ");
            match (is_edited, cell) {
                (false, _) => cell,
                (true, "") => "Read+Write",
                (true, _) => "",
            }
        });
        Vec::from_iter(cells).join(",") + "\n"
    };
    export.lines().enumerate().map(edit_line).collect()
}

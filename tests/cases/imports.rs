//! Imports files into a running cluster by the command line. Files as retailers have them are
//! accepted, faulty ones are refused as a whole, and thousands of stores take seconds (AG-40,
//! AG-26).

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::At;
use bailiwick_tests::harness::*;
use serde_json::Value;

use crate::support::{example, one_node};

const ORG: &str = "acme";
/// Stores of the large file.
const STORES: usize = 4_640;
/// How long the import may take.
const IMPORT_MAX: Duration = promised(Duration::from_secs(5));

#[tokio::test(flavor = "multi_thread")]
async fn examples_are_imported_and_faulty_files_are_refused() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(one_node()).await;
    let caller = &cluster.node(1).caller;
    for command in [
        seed::org(ORG),
        seed::zones(ORG, &["north", "east", "south", "west", "scotland", "ireland"]),
        seed::concepts(ORG, &["quayside"]),
    ] {
        caller.change(&command).await;
    }
    let cli = cluster.cli(ORG);

    progress.phase("endpoints with all the oddities of such lists");
    import_endpoints_twice(&cluster, &cli).await;

    import_stores(&progress, &cluster, &cli).await;

    progress.phase("five faults, each named by line, column and cause; nothing is applied");
    faulty_file_is_refused(&cluster, &cli).await;
}

async fn import_endpoints_twice(cluster: &Cluster, cli: &Cli) {
    let file = example("endpoints.tsv");
    let ran = cli.expect(
        0,
        &[
            "import",
            "endpoints",
            &file,
            "--map",
            "path=path",
            "--map",
            "resource=access_group_resource",
            "--map",
            "name=title",
            "--json",
        ],
    );
    let notes = &ran.field("notes");
    assert_eq!(
        counts(notes, &["rows", "keys", "repeats", "repeats_exact", "unmapped"]),
        [61, 52, 9, 3, 15],
        "{ran}"
    );
    let revision = Revision(ran.field("revision").as_u64().expect("a revision"));

    let again = cli.expect(
        0,
        &[
            "import",
            "endpoints",
            &file,
            "--map",
            "resource=access_group_resource",
            "--map",
            "name=title",
            "--json",
        ],
    );
    assert_eq!(again.field("changed"), false, "an equal row changes nothing: {again}");
    cluster.reached(revision).await;
}

async fn import_stores(progress: &Progress, cluster: &Cluster, cli: &Cli) {
    progress.phase("AG-26: several new stores need a default group first");
    let file = example("stores.csv");
    let stores = [
        "import",
        "stores",
        file.as_str(),
        "--map",
        "code=store_id",
        "--map",
        "name=address",
        "--json",
    ];
    let ran = cli.expect(1, &stores);
    assert!(ran.stdout.contains("default_group_required"), "{ran}");
    cli.expect(0, &["access-group", "default", "set", "POS"]);

    progress.phase("a dry run changes nothing, the run imports");
    let (before, _, _) = cluster.equal().await;
    let ran = cli.expect(0, &[&stores[..], &["--dry-run"]].concat());
    assert_eq!(cluster.equal().await.0, before, "{ran}");
    let ran = cli.expect(0, &stores);
    assert_eq!(ran.field("outcome"), "committed", "{ran}");
    assert_eq!(count_stores(cluster).await, 50);
}

async fn faulty_file_is_refused(cluster: &Cluster, cli: &Cli) {
    let (before, _, _) = cluster.equal().await;
    let file = example("stores-faulty.csv");
    let ran = cli.expect(1, &["import", "stores", &file, "--json"]);

    let faults = ran.field("faults");
    let found: Vec<(u64, String, String)> = faults
        .as_array()
        .expect("faults")
        .iter()
        .map(|f| (f["line"].as_u64().unwrap_or(0), text(&f["column"]), text(&f["cause"])))
        .collect();
    let wanted = [
        (4, "code", "Pop 3"),
        (6, "zone", "nrth"),
        (8, "code", "pop-2"),
        (9, "concept", ""),
        (11, "latitude", "505.925"),
    ];
    for (line, column, part) in wanted {
        assert!(
            found.iter().any(|(l, c, cause)| *l == line && c == column && cause.contains(part)),
            "line {line}, {column}, `{part}`: {found:#?}"
        );
    }
    let lines: BTreeSet<u64> = found.iter().map(|(line, _, _)| *line).collect();
    assert_eq!(
        lines,
        wanted.iter().map(|(line, _, _)| *line).collect(),
        "no other line is faulty: {found:#?}"
    );
    assert_eq!(cluster.equal().await.0, before, "nothing is applied");

    // Without `--json`, the same positions are printed with the file's name.
    let ran = cli.expect(1, &["import", "stores", &file]);
    for (line, column, _) in wanted {
        assert!(
            ran.stderr.contains(&format!("{file}:{line}: {column}: "))
                || ran.stderr.contains(&format!("stores-faulty.csv:{line}: {column}: ")),
            "{ran}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn thousands_of_stores_take_seconds() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(one_node()).await;
    let caller = &cluster.node(1).caller;
    for command in [seed::org(ORG), seed::default(ORG, Some("POS"))] {
        caller.change(&command).await;
    }
    let file = cluster.directory().join("stores.csv");
    std::fs::write(&file, generated(STORES)).expect("written");
    let file = file.display().to_string();

    progress.phase("import");
    let ran = cluster.cli(ORG).expect(
        0,
        &["import", "stores", &file, "--map", "code=store_id", "--map", "name=address", "--json"],
    );
    let notes = ran.field("notes");
    assert_eq!(counts(&notes, &["rows", "keys"]), [STORES as u64; 2], "{ran}");
    let revision = Revision(ran.field("revision").as_u64().expect("a revision"));
    cluster.reached(revision).await;
    assert_eq!(count_stores(&cluster).await, STORES as u64);

    let batches = ran.field("batches");
    println!("imports: stores={STORES} batches={batches} took_ms={}", ran.took.as_millis(),);
    assert!(ran.took <= IMPORT_MAX, "{STORES} stores took {:?}", ran.took);

    progress.phase("the same file again changes nothing");
    let again = cluster.cli(ORG).expect(
        0,
        &["import", "stores", &file, "--map", "code=store_id", "--map", "name=address", "--json"],
    );
    assert_eq!(again.field("changed"), false, "{again}");
    cluster.equal().await;
}

/// A list of stores as chains publish them: a number, a postal code, and an address, which is
/// quoted if it has commas.
fn generated(count: usize) -> String {
    const STREETS: [&str; 6] = [
        "County Road",
        "Windmill Way",
        "Old Ferry Rd",
        "Orchard Line Dr",
        "Commerce Blvd",
        "Mill Pond Ln",
    ];
    const TOWNS: [&str; 5] = [
        "Marrow Bend, KS",
        "Dry Sparrow, AZ",
        "Lower Tamarack, MN",
        "Saltbox, ME",
        "Three Alders, OR",
    ];
    let mut text = String::from("store_id,postal_code,address\n");
    for n in 0..count {
        let (street, town, code) = (STREETS[n % 6], TOWNS[n % 5], 10_000 + (n * 17) % 89_999);
        writeln!(
            text,
            "{},{code:05},\"{} {street} {}, {town} {code:05}\"",
            n + 1,
            100 + n,
            n % 200
        )
        .expect("a text grows");
    }
    text
}

async fn count_stores(cluster: &Cluster) -> u64 {
    let list = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let reply = cluster.node(1).caller.rows(ORG, list, At::Linearizable).await.expect("a list");
    reply.window.total.expect("an unfiltered list is counted")
}

fn counts<const N: usize>(notes: &Value, names: &[&str; N]) -> [u64; N] {
    names.map(|name| notes[name].as_u64().unwrap_or_else(|| panic!("no count `{name}` in {notes}")))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

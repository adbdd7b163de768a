//! The command line as scripts use it: its output, and every exit code in a real case.

use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";

fn question<'a>(subject: &'a str, action: &'a str, resource: &'a str) -> [&'a str; 3] {
    [subject, action, resource]
}

fn check<'a>(question: [&'a str; 3], options: &[&'a str]) -> Vec<&'a str> {
    [&["check"], &question[..], options].concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_exit_code_and_what_is_printed() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 3).await;
    cluster.equal().await;
    let cli = cluster.cli(ORG);

    progress.phase("0: yes, and the JSON of a check");
    permit_exits_with_0(&cli);

    progress.phase("0: done");
    commit_exits_with_0(&cluster, &cli);

    progress.phase("3: no (AG-34), and the nearest miss");
    denial_exits_with_3(&cli);

    progress.phase("paths that could be read in two ways never permit");
    ambiguous_paths_are_denied(&cli);

    progress.phase("1: rejected");
    let ran = cli.expect(1, &["store", "allocate", "--group", "Instore", "s99", "--json"]);
    assert_eq!(
        (ran.field("outcome"), ran.field("code")),
        ("rejected".into(), "store_unknown".into()),
        "{ran}"
    );

    progress.phase("2: usage");
    cli.expect(2, &["check", "till:s1/t1"]);
    cli.expect(2, &["store", "allocate", "s1"]);
    cli.expect(2, &check(question("nobody", "GET", "/"), &[]));
    cli.expect(2, &["check", "--at", "yesterday"]);

    progress.phase("4: indeterminate (AG-35)");
    indeterminate_exits_with_4(&cli);

    unknown_outcome_exits_with_5_until_retried(&progress, &cluster, &cli).await;
}

fn permit_exits_with_0(cli: &Cli) {
    let ran =
        cli.expect(0, &check(question("till:s1/t1", "POST", "/v2/customers/42"), &["--json"]));

    let json = ran.json();
    let names: Vec<&str> =
        json.as_object().expect("an object").keys().map(String::as_str).collect();
    for name in ["decision", "code", "reason", "obligations", "revision", "staleness_ms"] {
        assert!(names.contains(&name), "{name}: {ran}");
    }
    assert_eq!(
        (json["decision"].as_str(), json["code"].as_u64(), json["reason"].as_str()),
        (Some("permit"), Some(0), Some("permit_default_group"))
    );
    assert!(
        json["revision"].as_u64().is_some_and(|r| r > 0)
            && json["staleness_ms"].as_u64().is_some_and(|ms| ms <= 5_000),
        "{ran}"
    );
}

fn commit_exits_with_0(cluster: &Cluster, cli: &Cli) {
    let ran = cli.expect(0, &["store", "allocate", "--group", "Instore", "s2", "--json"]);
    assert_eq!(
        (ran.field("outcome"), ran.field("changed")),
        ("committed".into(), true.into()),
        "{ran}"
    );

    let receipt = ran.field("receipt").as_str().expect("a receipt").to_owned();
    for address in cluster.addresses() {
        let at = format!("at_least={receipt}");
        let asked = question("till:s2/t1", "GET", "/v2/tasks");
        let ran = cli
            .at(&[address])
            .expect(0, &[&["check"], &asked[..], &["--at", &at, "--json"]].concat());
        assert_eq!(ran.field("reason"), "permit_group", "{ran}");
    }
}

fn denial_exits_with_3(cli: &Cli) {
    let ran = cli.expect(3, &check(question("till:s1/t1", "GET", "/v2/tasks"), &["--json"]));
    assert_eq!(
        (ran.field("decision"), ran.field("code"), ran.field("reason")),
        ("deny".into(), 4000.into(), "resource_none".into()),
        "{ran}"
    );

    let ran = cli.expect(
        3,
        &[&["explain"], &question("till:s1/t1", "GET", "/v2/tasks")[..], &["--json"]].concat(),
    );
    let (miss, chain) = (ran.field("nearest_miss"), ran.field("chain"));
    assert!(miss.to_string().contains("Task"), "the resource that is missing: {ran}");
    assert!(
        chain.as_array().is_some_and(|steps| steps.iter().any(|step| step["group"] == "POS")),
        "the group in force: {ran}"
    );

    let ran =
        cli.expect(3, &[&["explain"], &question("till:s1/t1", "GET", "/v2/tasks")[..]].concat());
    assert!(ran.stdout.contains("POS") && ran.stdout.contains("Task"), "for people, too: {ran}");
}

fn ambiguous_paths_are_denied(cli: &Cli) {
    cli.expect(0, &["store", "allocate", "--group", "Admin", "s3"]);
    for path in [
        "/v2/customers/%2e%2e/customers/42",
        "/v2/customers/..",
        "/v2//customers/42",
        "/v2/customers%2F42",
        "/v2/customers%2f42",
        "/v2/./customers/42",
        "/v2/customers/%2E%2E%2Fcustomers/42",
        "/v2/customers/42%00",
        "//v2/customers/42",
        "/v2/customers/%zz",
    ] {
        let asked = question("till:s3/t1", "GET", path);
        let ran = cli.expect(3, &[&["check"], &asked[..], &["--json"]].concat());
        assert_eq!(ran.field("reason"), "path_malformed", "{path}: {ran}");
    }

    // These paths are valid: one slash at the end is dropped, and an escaped letter is decoded.
    for path in ["/v2/customers/42/", "/v2/custom%65rs/42"] {
        let asked = question("till:s3/t1", "GET", path);
        cli.expect(0, &[&["check"], &asked[..]].concat());
    }
}

fn indeterminate_exits_with_4(cli: &Cli) {
    let ran = cli.expect(
        4,
        &check(
            question("till:s1/t1", "GET", "/v2/tasks"),
            &["--at", "at_exactly=1000000", "--json", "--deadline", "5s"],
        ),
    );
    assert_eq!(
        (ran.field("decision"), ran.field("code"), ran.field("reason")),
        ("indeterminate".into(), 4001.into(), "behind".into()),
        "{ran}"
    );

    let nowhere = ports::free(1)[0];
    let ran = cli.at(&[format!("127.0.0.1:{nowhere}")]).expect(
        4,
        &check(question("till:s1/t1", "GET", "/v2/tasks"), &["--json", "--deadline", "1s"]),
    );
    assert_eq!(
        (ran.field("code"), ran.field("reason")),
        (4001.into(), "unavailable".into()),
        "{ran}"
    );
}

async fn unknown_outcome_exits_with_5_until_retried(
    progress: &Progress,
    cluster: &Cluster,
    cli: &Cli,
) {
    progress.phase("5: unknown, when the majority is gone while the leader takes the write");
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    followers.iter().for_each(|node| node.process.pause());
    let own = cluster.addresses()[usize::try_from(leader - 1).expect("small")].clone();
    let given = new_id().to_string();
    let allocate = ["store", "allocate", "--group", "Instore", "s1", "--json", "--request-id"];
    let ran =
        cli.at(&[own]).expect(5, &[&allocate[..], &[given.as_str(), "--deadline", "3s"]].concat());
    assert_eq!(ran.field("outcome"), "unknown", "{ran}");
    let id = ran.field("request_id").as_str().expect("an id").to_owned();

    progress.phase("a retry with the printed request ID commits, once the majority is back");
    followers.iter().for_each(|node| node.process.resume());
    cluster.fresh().await;
    let ran = cli.expect(0, &[&allocate[..], &[id.as_str()]].concat());
    assert_eq!(
        (ran.field("outcome"), ran.field("request_id")),
        ("committed".into(), id.as_str().into()),
        "{ran}"
    );
    cluster.equal().await;
    let ran = cli.expect(0, &["cluster", "status", "--hashes", "--json"]);
    assert_eq!(ran.field("nodes").as_array().map(Vec::len), Some(3), "{ran}");
}

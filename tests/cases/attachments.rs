//! Attachments on a real node: reading them page by page, and finding their changes.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use serde_json::{Value, json};

use crate::support::one_node;

/// 501 users with two attachments each, which is more than a page.
const POLICY: &str = r#"
    operator org create acme --name Acme --owner ada
    echo users: >users.yaml
    for n in $(seq 501); do
        echo "  u$n: {name: U$n, type: standard, places: [org], external-id: id-$n, service-account: true}"
    done >>users.yaml
    operator --org acme policy apply users.yaml"#;

#[tokio::test(flavor = "multi_thread")]
async fn attachments_are_exported_completely_and_audited_under_their_target() {
    let progress = Progress::begin();
    let settings = one_node();
    let cluster = Cluster::start(settings.clone()).await;
    let shell = Shell::new(&cluster, &settings);
    shell.output(POLICY);
    let json = |line: &str| -> Value {
        let output = shell.output(&format!("operator --org acme --json {line}"));
        serde_json::from_str(&output).expect("JSON")
    };

    progress.phase("an export has every page");
    let export = shell.output("operator --org acme export org | tee all.yaml");
    let count = |field: &str| export.matches(field).count();
    assert_eq!((count("external-id: id-"), count("service-account: true")), (501, 501));
    assert_eq!(json("policy apply all.yaml --prune")["changed"], false);

    progress.phase("a change of an attachment alone belongs to its user");
    let revision = json("user edit u7 --external-id other")["revision"].as_u64().expect("a number");
    let latest = &json("audit list --object user:u7")["entries"][0];
    assert_eq!(latest["revision"], revision);
    assert_eq!(latest["changes"][0]["target"], "user:u7");
    assert_eq!(json("audit list --object user:u8")["entries"][0]["command"], "apply");
    let before = revision - 1;
    assert_eq!(
        json(&format!("audit watch --from {before} --count 1"))["objects"],
        json!(["user:u7"])
    );
    assert_eq!(json(&format!("user show u7 --at at_exactly={before}"))["external_id"], "id-7");
}

//! The tools of a running node's operator: checking and reloading settings, and the support report.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::{settings, until_printed};

const CHECK: &str = "operator --org acme check till:s1/t1 GET \
                     /v2/customers/1 --deadline 2s --json | jq -r .decision";

#[tokio::test(flavor = "multi_thread")]
async fn settings_are_checked_reloaded_and_reported() {
    let progress = Progress::begin();
    let env = vec![(2, "BAILIWICK_LOG", "warning")];
    let cluster = Cluster::start(Settings { staleness_bound_ms: 1_000, env, ..settings() }).await;
    let shell = Shell::new(&cluster, &settings());
    seed::retailer(&cluster.node(1).caller, "acme", 1).await;
    cluster.equal().await;
    let reload = format!("kill -HUP {}", cluster.node(1).process.pid().expect("a process"));

    progress.phase("a misspelt log level is reported");
    assert!(cluster.node(2).process.log_text().contains("warning"));

    progress.phase("check-config runs beside the node, and locates each fault");
    shell.output("bailiwick-node check-config --config n1.toml; cp n1.toml good.toml");
    for (edit, message) in [
        ("1i serve_stael_ms = 1", "serve_stael_ms"),
        ("s/^node = 1/node =\u{a0}1/", "no-break"),
        ("s/^node = 1/node = 2/", "belongs to node 1"),
        ("s/n1.key/n2.key/", "n2.key"),
        ("$a [decision_log]\\nfile = \"missing/log\"", "decision_log.file"),
    ] {
        let script = format!(
            "sed '{edit}' good.toml >bad.toml; bailiwick-node check-config --config bad.toml"
        );
        let ran = shell.expect(1, &script);
        assert!(ran.stderr.contains(message), "{edit}: {ran}");
    }

    progress.phase("an invalid file changes nothing, and a valid one takes effect");
    shell.output(&format!("sed '1i serve_stale_ms = 1' good.toml >n1.toml; {reload}"));
    until_printed(&shell, "grep -c 'keeping the old one' n1.log", "1").await;
    shell.output(&format!(
        "(printf 'log = \"debug\"\\nrequest_threads = 1\\n'; sed '/^.quotas/a changes_per_s = 77' good.toml) \
         >n1.toml; {reload}"
    ));
    until_printed(&shell, "grep 'only after a restart' n1.log | grep -c request_threads", "1")
        .await;
    until_printed(&shell, "grep -c -m1 DEBUG n1.log", "1").await;

    progress.phase("the report has the settings in force, and no key");
    shell.output("operator cluster report report.json");
    let nodes = r#"jq -c '[.nodes[] | [.node, (.settings | test("changes_per_s = 77")),
        (.metrics | test("bailiwick_ready"))]] | sort' report.json"#;
    assert_eq!(shell.output(nodes), "[[1,true,true],[2,false,true],[3,false,true]]");
    shell.expect(1, "grep 'PRIVATE KEY' report.json");
    shell.output("operator credential create metrics scraper --token-out token");
    shell.expect(1, "bailiwick --token-file token cluster report other.json");

    progress.phase("without a quorum, a backup gives up and stale answers can be turned on");
    [2, 3].into_iter().for_each(|id| cluster.stop(id));
    until_printed(&shell, &format!("exec 2>/dev/null; {CHECK} | grep -c permit"), "0").await;
    let ran = shell.expect(1, "operator --deadline 1s cluster backup file");
    assert!(ran.stderr.contains("bailiwick-node backup create"), "{ran}");
    shell.output(&format!("sed -i '1i serve_stale_ms = 3600000' n1.toml; {reload}"));
    until_printed(&shell, &format!("exec 2>/dev/null; {CHECK}"), "permit").await;
}

//! What the decision log tells a security team, and what it withholds by default.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::{one_node, settings, until_printed};

/// Asks about a call as a gateway does. The arguments are the key, the subject and the path.
const ASK: &str = r#"ask() {
    curl -s -o /dev/null -w '%{http_code}' --cacert "$BAILIWICK_CA" -H "X-Bailiwick-Key: $1" \
        -H "X-Bailiwick-Subject: $2" -H 'X-Original-Method: GET' -H "X-Original-URI: $3" \
        -H 'X-Request-ID: r-"7' -H 'traceparent: 00-ab-cd-01' \
        "https://$(cat web)/authorize/original/trust=subject"
}"#;
const CHECK_ADA: &str = "operator --org acme check user:ada GET \
                         '/v2/gift-cards/4711?pin=1' || true";

/// Starts one node with these lines in its `[decision_log]` table.
async fn start(table: &str) -> (Cluster, Shell) {
    let cluster = Cluster::start(one_node()).await;
    let shell = Shell::new(&cluster, &settings());
    seed::retailer(&cluster.node(1).caller, "acme", 2).await;
    shell.output("operator --org acme credential create enforcement-point gate --token-out key");
    cluster.stop(1);
    shell.output(&format!(
        "printf '[decision_log]\n{table}' >>n1.toml; echo {} >web",
        cluster.node(1).web_addr
    ));
    cluster.start_node(1).await;
    cluster.fresh().await;
    (cluster, shell)
}

#[tokio::test(flavor = "multi_thread")]
async fn jq_tells_who_was_denied_what_at_one_store() {
    let table = "file = \"-\"\nidentities = true\nall_denials = true\none_in = 1000\n";
    let (_cluster, shell) = start(table).await;
    let revision = shell.output("operator --org acme store suspend s1 --json | jq .revision");
    let calls = "for i in 1 2 3 4 5; do ask $(cat key) till:s2/t1 /v2/customers/1; done
        ask $(cat key) till:s1/t1 '/v2/customers/42?token=x'
        ask $(cat key) till:s2/t1 /v2/unknown
        ask wrong till:s1/t1 /v2/customers/42";
    assert_eq!(shell.output(&format!("{ASK}\n{calls}")), "200200200200200403403403");
    shell.output(CHECK_ADA);

    // The node's standard output and standard error go to the same file.
    let select = |filter: &str| format!("grep '^{{' n1.log | jq -rc 'select({filter}'");
    let users = select(r#".subject == "user:ada") | [.resource, .endpoint, .credential]"#);
    until_printed(&shell, &users, r#"["/v2/gift-cards/4711","/v2/gift-cards/{id}","operator-1"]"#)
        .await;
    let denied = select(
        r#".decision == "deny" and .place == "store:s1" and .at_ms > (now - 3600) * 1000)
        | [.subject, .action, .resource, .reason, .credential, .request_id, .traceparent, .source[:10]]
        | join(" ")"#,
    );
    assert_eq!(
        shell.output(&denied),
        "till:s1/t1 GET /v2/customers/42 store_inactive gate r-\"7 00-ab-cd-01 127.0.0.1:"
    );
    let permits = shell.output(&select(r#".decision == "permit") | .subject"#));
    assert!(permits.lines().count() <= 1, "{permits}");
    let failures = select(r#".event == "authentication_failure") | [.reason, .source[:10]]"#);
    assert_eq!(shell.output(&failures), r#"["gateway_refused","127.0.0.1:"]"#);
    let changes = select(r#".event == "change") | [.credential, .revision, .source[:10]]"#);
    assert_eq!(shell.output(&changes), format!(r#"["operator-1",{revision},"127.0.0.1:"]"#));
}

#[tokio::test(flavor = "multi_thread")]
async fn by_default_it_names_no_user_path_or_caller() {
    let (_cluster, shell) = start("file = \"'$PWD'/decisions.json\"\none_in = 0\n").await;
    shell.output(&format!(
        "operator --org acme store suspend s1\n{ASK}\nask wrong till:s1/t1 /x\n{CHECK_ADA}"
    ));
    let lines = "jq -c '[.subject, .resource, .credential, .source, .event]' decisions.json";
    until_printed(&shell, lines, r#"["user:*","/v2/gift-cards/{id}",null,null,null]"#).await;
}

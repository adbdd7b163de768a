//! Three shops behind HAProxy, and a dismissal that cannot reach one of them.

use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;

use crate::monitoring::{metrics_token, scrape};
use crate::offline::enrolment::{Computer, PERMIT, enrol, retailer};
use crate::support::{settings, until_printed};

const SUSPENDED: &str = "subject_inactive";
const TEMPLATE: &str = "
    [decision_log]
    file = 'data/decisions.json'
    one_in = 1
    identities = true
    properties = ['resource.amount']";

#[tokio::test(flavor = "multi_thread")]
async fn a_dismissed_cashier_is_blocked_in_an_offline_shop_and_found_in_its_log() {
    let progress = Progress::begin();
    let (cluster, shell) = retailer(settings()).await;
    let ports = ports::free(2);
    let [office, router] = [0, 1].map(|index| format!("127.0.0.1:{}", ports[index]));
    let _balancer = start_balancer(&cluster, &shell, &office);
    let link_config = format!("mode tcp\nbind {router}\nserver office {office}");
    let link = start_haproxy(&cluster, &shell, "link", &link_config);

    progress.phase("one command enrols three shops");
    std::fs::write(cluster.directory().join("template.toml"), TEMPLATE).expect("a file");
    shell.output("for it in s1 s2 s3; do operator --org acme store edit $it --label wave=1; done");
    let options = "--where wave:1 --template template.toml --upstream-ca balancer/ca.pem";
    shell.output(&enrol(&office, options));

    let shops = ["s1", "s2", "s3"].map(|store| Computer::install(&shell, store));
    let [remote, second, third] = &shops;
    let _followers =
        [remote.start(&format!("--upstream https://{router}")), second.start(""), third.start("")];
    for shop in &shops {
        shop.until_reason("lee", 10, PERMIT).await;
    }
    remote.until_reason("kim", 20, PERMIT).await;
    let current = "operator --org acme follower list | grep -cw current";
    until_printed(&shell, current, "3").await;

    progress.phase("the dismissal names the shop whose link is cut");
    drop(link);
    let dismissal = shell.expect(7, "operator --org acme user suspend kim --wait-for-followers 3s");
    assert!(dismissal.stderr.contains("shop-s1"), "{}", dismissal.stderr);
    second.until_reason("kim", 30, SUSPENDED).await;
    third.until_reason("kim", 30, SUSPENDED).await;

    remote.until_reason("kim", 45, PERMIT).await;
    let shown = shell.output("operator --org acme follower show shop-s1");
    assert!(shown.contains("kim"), "{shown}");

    progress.phase("the shop blocks the cashier");
    shell.output("bailiwick-node block --data s1/data user:kim");
    // This amount is over the limit, so no attempt before the block takes effect is a refund.
    remote.until_reason("kim", 900, SUSPENDED).await;
    remote.until_reason("kim", 50, SUSPENDED).await;
    remote.until_reason("lee", 10, PERMIT).await;

    let strict =
        |user| format!("{} -H 'X-Bailiwick-Consistency: linearizable'", remote.refund(user, 50));
    assert!(shell.output(&strict("kim")).contains(SUSPENDED));
    assert!(!shell.output(&strict("lee")).contains("decision"), "only a node can decide this");

    progress.phase("a block without a suspension raises an alarm");
    shell.output("bailiwick-node block --data s2/data user:lee");
    let alarms = "operator cluster status --json | grep -c 'a shop has blocked a user'";
    until_printed(&shell, alarms, "1").await;
    metrics_token(&cluster).await;
    let mut raised = 0.0;
    for node in cluster.nodes() {
        raised += scrape(&cluster, node.id).await[r#"bailiwick_alarm{kind="follower_block"}"#];
    }
    assert!(raised > 0.0, "no node exports the alarm");
    shell.output("bailiwick-node unblock --data s2/data user:lee");

    progress.phase("the link returns, and changes reach every shop again");
    let _link = start_haproxy(&cluster, &shell, "link", &link_config);
    let blocks = "operator --org acme follower list | grep -c 'blocked in the shop: user:kim'";
    until_printed(&shell, blocks, "1").await;
    shell.output("operator --org acme user suspend lee --wait-for-followers 30s");
    for shop in &shops {
        assert!(shell.output(&shop.refund("lee", 10)).contains(SUSPENDED));
    }

    progress.phase("the shop's log has the cashier's refunds");
    let refunds = r#"jq -c 'select(.subject == "user:kim" and .decision == "permit")
        | [.resource_id, .properties["resource.amount"]]' s1/data/decisions.json"#;
    until_printed(&shell, refunds, "[\"receipt-20\",20]\n[\"receipt-45\",45]").await;
}

/// Terminates TLS under a CA of its own, and sends each request to the next node. Like some cloud
/// load balancers, it lacks TLS 1.3 and requires a `User-Agent`.
fn start_balancer(cluster: &Cluster, shell: &Shell, address: &str) -> Background {
    shell.output(
        "bailiwick-node certs --dir balancer --cluster balancer --shared 127.0.0.1
        cat balancer/node.pem balancer/node.key >balancer/both.pem",
    );

    let mut lines = vec![
        "mode http".to_owned(),
        "balance roundrobin".to_owned(),
        format!("bind {address} ssl crt balancer/both.pem ssl-max-ver TLSv1.2"),
        "http-request deny unless { hdr(user-agent) -m found }".to_owned(),
        format!("default-server ssl verify required ca-file '{}'", cluster.ca().display()),
    ];
    for (index, node) in cluster.nodes().iter().enumerate() {
        lines.push(format!("server node{index} {}", node.web_addr));
    }
    start_haproxy(cluster, shell, "balancer", &lines.join("\n"))
}

fn start_haproxy(cluster: &Cluster, shell: &Shell, name: &str, section: &str) -> Background {
    let config = format!(
        "global
            maxconn 100
        listen {name}
            timeout connect 5s
            timeout client 60s
            timeout server 60s
            {section}\n"
    );
    std::fs::write(cluster.directory().join(format!("{name}.cfg")), config).expect("a file");

    shell.output(&format!("haproxy -c -f {name}.cfg"));
    shell.spawn(&format!("haproxy -db -f {name}.cfg"))
}

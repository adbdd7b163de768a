//! SCIM on a real cluster. Its wire format is tested in `node/src/api/scim/tests`.

use bailiwick_tests::harness::scim::{Scim, patch};
use bailiwick_tests::harness::*;
use serde_json::{Value, json};

use crate::support::settings;

const ORG: &str = "acme";

#[tokio::test(flavor = "multi_thread")]
async fn a_deactivation_denies_on_every_node_and_signs_the_console_out() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 1).await).await;
    let key = Scim::create_directory(&cluster, ORG).await;
    let leader = cluster.leader().await;
    let scim = Scim::new(&cluster, cluster.others(leader)[0].id, &key);
    let cli = cluster.cli(ORG);

    progress.phase("a joiner gets access through a group, and opens the console");
    let eve = scim.create("Users", &json!({"userName": "eve", "displayName": "Eve Hart"})).await;
    let desk = json!({"displayName": "Order desk", "members": [{"value": eve}]});
    let desk = scim.create("Groups", &desk).await;
    cli.expect(0, &["user-group", "controls", "add", &desk, "Orders Viewer"]);
    let token = cluster.directory().join("eve.key").display().to_string();
    cli.expect(0, &["credential", "create", "user", "eve", "--user", &eve, "--token-out", &token]);
    cluster.equal().await;
    let subject = format!("user:{eve}");
    let decisions = || {
        let check = ["check", &subject, "order.order_read"];
        let arguments =
            [&check[..], &["--place", "store:s1", "--at", "linearizable", "--json"]].concat();
        let ask = |node: String| cli.at(&[node]).run(&arguments).field("decision");
        cluster.addresses().into_iter().map(ask).collect::<Vec<Value>>()
    };
    assert_eq!(decisions(), ["permit"; 3]);
    let flags = [
        format!("--nodes={}", cluster.addresses().join(",")),
        format!("--ca={}", cluster.ca().display()),
        format!("--token-file={token}"),
    ];
    let home = [("HOME".to_owned(), cluster.directory().display().to_string())];
    let program = settings().console_program.display().to_string();
    let console = Terminal::start(&program, &flags, &home, (120, 40));
    console.expect("order.order_read");

    progress.phase("the directory deactivates the user through a follower");
    let path = format!("Users/{eve}");
    scim.expect(200, "PATCH", &path, &patch("Replace", "active", json!("False"))).await;
    assert_eq!(decisions(), ["deny"; 3]);
    for node in cluster.nodes() {
        let user = Scim::new(&cluster, node.id, &key).expect(200, "GET", &path, &Value::Null).await;
        assert_eq!(user["active"], false);
    }
    console.expect("Signed out");
    console.expect_gone("order.order_read");
}

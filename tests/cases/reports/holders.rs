//! `who-can` on a cluster, now and at an earlier time.

use bailiwick_policy::moment::moment;
use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::one_node;

const ORG: &str = "acme";
const WHO_CAN: [&str; 3] = ["who-can", "Member Care/Requests Goodwill Points=approve", "--json"];

#[tokio::test(flavor = "multi_thread")]
async fn an_approver_of_one_store_is_listed_as_of_the_time_of_the_assignment() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 3).await;
    let cli = cluster.cli(ORG);

    progress.phase("a user approves at one store");
    cli.expect(0, &["user", "create", "kit", "--name", "Kit", "--place", "org"]);
    cli.expect(0, &["user", "sets", "add", "kit", "membercare-authorise", "--place", "store:s2"]);
    let (assigned, ..) = cluster.equal().await;
    let now = cli.expect(0, &WHO_CAN).json();
    assert_eq!(now["rows"][1]["grants"][0]["places"], json!(["store:s2"]), "{now}");

    progress.phase("the user is suspended, and is still listed for the earlier time");
    cli.expect(0, &["user", "suspend", "kit"]);
    cluster.equal().await;
    assert_eq!(cli.expect(0, &WHO_CAN).json()["totals"]["user"], 1);
    let time = operator.audit_entry(assigned).await.expect("the entry").at;
    let time = moment(time).replace('Z', &format!(".{:03}Z", time.0 % 1_000));
    let then = cli.expect(0, &[&WHO_CAN[..], &["--as-of", &time]].concat()).json();
    assert_eq!((&then["revision"], &then["rows"]), (&json!(assigned), &now["rows"]));
}

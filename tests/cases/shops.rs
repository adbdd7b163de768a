//! A follower process in an ordinary shop: its network, its clock, its blocks and its log.

use std::sync::Arc;

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::Report;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::usage::Used;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;

use crate::support::{one_node, settings, until_printed};

const ENROL: &str = "
    for user in kim lee; do operator --org acme user create $user --place store:s1; done
    operator --org acme user-group create Cashiers
    operator --org acme user-group members add Cashiers kim lee
    operator --org acme rule set till --group Cashiers --allow refund/issue \
        --if 'resource.amount in 0..50'
    operator --org acme credential create enforcement-point gate --token-out gate.token
    operator --org acme follower create shop --place store:s1 --enforcement-point gate \
        --token-out shop.token";

/// One node, and the keys of a follower at a store where `kim` and `lee` refund up to 50.
struct Shop {
    cluster: Cluster,
    shell: Shell,
}

impl Shop {
    async fn enrol() -> Self {
        let cluster = Cluster::start(one_node()).await;
        seed::retailer(&cluster.node(1).caller, "acme", 2).await;

        let shell = Shell::new(&cluster, &settings());
        shell.output(ENROL);
        Self { cluster, shell }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_never_polled_takes_a_report() {
    let shop = Shop::enrol().await;
    let addresses = vec![shop.cluster.node(1).web_addr.clone()];
    let key = Token::parse(&shop.shell.output("cat shop.token")).expect("a key");
    let mut upstream =
        Upstream::new(Arc::new(Tcp), addresses, shop.cluster.ca(), key).expect("a CA");

    let marks = [(Used::Credential(code("gate")).key(), (wall_clock(), wall_clock()))].into();
    upstream.report(&Report { marks, ..Report::default() }).await.expect("an accepted report");

    until_printed(
        &shop.shell,
        "operator --org acme usage 2>/dev/null | grep -v ^never | grep -cw gate",
        "1",
    )
    .await;
}

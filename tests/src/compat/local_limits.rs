//! Checks local limits across a rolling upgrade from cluster version 4, and that the release's
//! follower and CLI then decide as the nodes do.

use std::time::UNIX_EPOCH;

use serde_json::json;

use super::sandbox::Node;
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, follower};

/// The only release whose CLI plans temporary limits itself.
pub const RELEASE: &str = "6c001bde";

const NODES: usize = 3;
const STORES: [&str; 3] = ["york", "leeds", "hull"];
const DAY_S: u64 = 24 * 60 * 60;

/// The release plans these limits as unlinked copies, and the end of York's as a schedule.
const AT_VERSION_4: &[&str] = &[
    "--profile certificate credential create operator compat --token-out secrets/operator.token",
    "org create harbour --name Harbour --owner ada",
    "credential create enforcement-point gateway --token-out secrets/gateway.token",
    "zone create north --name North",
    "store create york --name York --zone north",
    "store create leeds --name Leeds --zone north",
    "store create hull --name Hull --zone north",
    "follower create north --place zone:north --enforcement-point gateway \
     --token-out secrets/follower.token",
    "user-group create Cashiers",
    "user create lou --name Lou --place zone:north --group Cashiers",
    "rule create till-refund --group Cashiers --allow refund/issue --if 'resource.amount in 0..50'",
    "rule limit till-refund --place store:leeds --up-to 80",
    "rule limit till-refund --place store:york --up-to 20 --until 20d",
];

const AT_VERSION_5: &[&str] = &[
    "cluster upgrade",
    "rule create till-void --group Cashiers --allow void/issue --if 'resource.amount in 0..50'",
    "rule limit till-void --place zone:north --up-to 90",
    "rule limit till-void --place store:leeds --up-to 30",
    "rule limit till-void --place store:york --up-to 10 --until 20d",
];

/// A type of resource, and the highest amount at each of [`STORES`].
type Limits = (&'static str, [u32; 3]);

const REFUNDS: Limits = ("refund", [20, 80, 50]);
const VOIDS: Limits = ("void", [10, 30, 90]);
const LATER_REFUNDS: Limits = ("refund", [50, 80, 50]);
const LATER_VOIDS: Limits = ("void", [90, 30, 90]);

/// Asserts that every program permits exactly the amounts that were asked for, at every step.
pub async fn check_upgrade(release: &Release, old: &Programs, new: &Programs) {
    let mut cluster = Sandbox::new(release, old, NODES).await;
    let mut nodes = spawn_all(&cluster);
    for node in &mut nodes {
        cluster.ready(node).await;
    }
    run_all(&cluster, AT_VERSION_4).await;
    assert_on_nodes(&cluster, &[REFUNDS]).await;

    for id in 1..=NODES {
        nodes.remove(0).stop().await;
        let mut upgraded = cluster.spawn(&new.node, id, &[]);
        cluster.ready(&mut upgraded).await;
        nodes.push(upgraded);
        assert_on_nodes(&cluster, &[REFUNDS]).await;
    }

    cluster.programs = new.clone();
    run_all(&cluster, AT_VERSION_5).await;
    assert_on_nodes(&cluster, &[REFUNDS, VOIDS]).await;
    assert_on_follower(&cluster, old, &[REFUNDS, VOIDS]).await;

    cluster.programs = old.clone();
    assert_on_nodes(&cluster, &[REFUNDS, VOIDS]).await;
    run(&cluster, "no-json bailiwick export org old.yaml", 0).await;
    assert_checks(&cluster, "--policy old.yaml", &[REFUNDS, VOIDS]).await;

    cluster.programs = new.clone();
    let _nodes = restart_after_the_end(&mut cluster, nodes).await;
    assert_on_nodes(&cluster, &[LATER_REFUNDS, LATER_VOIDS]).await;
}

fn spawn_all(cluster: &Sandbox) -> Vec<Node> {
    (1..=NODES).map(|id| cluster.spawn(&cluster.programs.node, id, &[])).collect()
}

/// Restarts the nodes a day after the temporary limits end, and waits until both have ended.
async fn restart_after_the_end(cluster: &mut Sandbox, nodes: Vec<Node>) -> Vec<Node> {
    for node in nodes {
        node.stop().await;
    }

    let now = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs();
    cluster.set_clock(Some(now + 21 * DAY_S)).await;
    let nodes = spawn_all(cluster);

    for kind in ["refund", "void"] {
        let step = format!("bailiwick check lou {kind}/issue amount=50 --place york");
        run(cluster, &format!("{step} until:/decision=permit"), 0).await;
    }
    nodes
}

async fn assert_on_nodes(cluster: &Sandbox, all: &[Limits]) {
    for node in &cluster.addresses {
        assert_checks(cluster, &format!("--nodes {}", node.client), all).await;
    }
}

async fn assert_checks(cluster: &Sandbox, flags: &str, all: &[Limits]) {
    for (kind, store, amount, is_permitted) in probes(all) {
        let step =
            format!("bailiwick {flags} check lou {kind}/issue amount={amount} --place {store}");
        run(cluster, &step, if is_permitted { 0 } else { 3 }).await;
    }
}

async fn assert_on_follower(cluster: &Sandbox, programs: &Programs, all: &[Limits]) {
    let shop = follower::create_shop(cluster, programs).await;
    let _follower = follower::start(&shop, &cluster.addresses[0].web).await;

    for (kind, store, amount, is_permitted) in probes(all) {
        let properties = json!({"place": format!("store:{store}"), "amount": amount});
        let request = json!({
            "subject": {"type": "user", "id": "lou"},
            "action": {"name": "issue"},
            "resource": {"type": kind, "id": "1", "properties": properties},
        });
        let step = format!("POST plain:/access/v1/evaluation as=gateway 'json={request}'");
        let step = format!("{step} until:/decision={is_permitted}");
        Shell::new(&shop, Detail::Values).run(&step).await;
    }
}

/// Each store's highest amount, which is permitted, and the next one, which is not.
fn probes(all: &[Limits]) -> Vec<(&str, &str, u32, bool)> {
    let mut probes = Vec::new();
    for &(kind, amounts) in all {
        for (store, amount) in STORES.into_iter().zip(amounts) {
            probes.extend([(kind, store, amount, true), (kind, store, amount + 1, false)]);
        }
    }
    probes
}

async fn run_all(cluster: &Sandbox, commands: &[&str]) {
    for command in commands {
        run(cluster, &format!("bailiwick --yes {command}"), 0).await;
    }
}

async fn run(cluster: &Sandbox, step: &str, exit: i32) {
    let result = Shell::new(cluster, Detail::Values).run(step).await;
    assert_eq!(result["exit"], exit, "{step}: {result}");
}

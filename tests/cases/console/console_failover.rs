//! The leader is killed while the console reads from it. The console stays usable, goes on with
//! another node, and keeps what was typed and staged. Then the preview and the commit succeed.

use std::time::Duration;

use bailiwick_policy::access::Levels;
use bailiwick_tests::harness::*;

use crate::support::{answers, settings};

const ORG: &str = "acme";
/// Columns and rows of the terminal.
const SIZE: (u16, u16) = (120, 40);
/// How soon a key must have an effect on the screen, whatever the state of the cluster.
const ANSWERED: Duration = promised(Duration::from_millis(500));
/// The number of consoles that are opened at most until one reads from the leader. Each console
/// chooses its first node by itself.
const OPENED_MAX: usize = 60;

#[tokio::test(flavor = "multi_thread")]
async fn nothing_typed_or_staged_is_lost_when_the_leader_is_killed() {
    let progress = Progress::begin();

    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 20).await;
    caller.change(&seed::group(ORG, "Kiosk", &[("Customer", Levels::R)])).await;
    caller.change(&seed::allocate(ORG, &["s1", "s2"], Some("Kiosk"))).await;
    cluster.equal().await;
    answers(&cluster, ORG, "till:s1/t1", "POST", "/v2/customers/42", "needs_write").await;
    let mut console = on_the_leader(&cluster);

    progress.phase("an edit is staged, and another is being typed");
    stage_one_edit_and_type_another(&console);

    progress.phase("break: the leader is killed");
    let leader = cluster.leader().await;
    let was = console.wait("node and leader", BOUND, |screen| {
        named(screen).ok_or_else(|| "they aren't named".to_owned())
    });
    cluster.node(leader).process.kill();

    progress
        .phase("observe: keys are answered, what is there stays there, another node takes over");
    let slowest = typed(&console, "Night shift", " tills");
    console.expect("± 1 pending");
    let now = another(&console, leader);
    progress.note(&format!(
        "node {leader} killed; read from node {} before, node {} after; slowest key {slowest:?}",
        was.0, now.0
    ));
    console.expect("Night shift tills");
    console.press("enter enter");
    console.expect("Night shift tills (new)");

    progress.phase("both are previewed and committed");
    commit_both_edits(&cluster, &console).await;

    progress.phase("heal");
    cluster.start_node(leader).await;
    cluster.fresh_node(leader).await;

    progress.phase("once more, while a filter is typed");
    stage_an_allocation_and_type_a_filter(&console);
    let leader = cluster.leader().await;
    cluster.node(leader).process.kill();
    let slowest = typed(&console, "/s", "14");
    console.expect("s14 Store s14");
    console.expect_gone("s13 Store s13");
    console.expect("± 1 pending");
    let now = another(&console, leader);
    progress.note(&format!(
        "node {leader} killed; read from node {} after; slowest key {slowest:?}",
        now.0
    ));
    commit_the_allocation(&cluster, &console).await;

    progress.phase("judge: it ends in order, and all nodes are the same");
    console.press("q");
    assert!(console.ended(BOUND).success());
    cluster.start_node(leader).await;
    cluster.fresh_node(leader).await;
    cluster.equal().await;
}

fn stage_one_edit_and_type_another(console: &Terminal) {
    console.press("4 /");
    console.type_text("kiosk");
    console.press("enter");
    console.expect("Kiosk active first operator");
    console.press("enter");
    console.expect("Kiosk (custom)");
    console.press("/");
    console.type_text("customer");
    console.press("enter");
    console.expect("│ [ R· ]");
    console.press("b");
    console.expect("±RW");

    console.press("4 n");
    console.type_text("Night shift");
    console.expect("Night shift");
}

async fn commit_both_edits(cluster: &Cluster, console: &Terminal) {
    console.press("p");
    console.expect("previewed Create access group Night shift tills, and change 1 grant");
    console.expect("2 tills gain Write on Customer (Data)");
    console.press("enter");
    console.expect_gone("1 pending");
    console.expect_gone("in flight");

    answers(cluster, ORG, "till:s1/t1", "POST", "/v2/customers/42", "permit_group").await;
    console.press("4 esc");
    console.expect("Night shift tills active first operator");
}

fn stage_an_allocation_and_type_a_filter(console: &Terminal) {
    console.press("2 /");
    console.type_text("s12");
    console.press("enter");
    console.expect("s12 Store s12");
    console.press("a");
    console.expect("Select a group to allocate");
    console.type_text("instore");
    console.press("enter");
    console.expect("± 1 pending");

    console.press("/ ctrl-u");
    console.type_text("s");
    console.expect("s13 Store s13");
}

async fn commit_the_allocation(cluster: &Cluster, console: &Terminal) {
    console.press("enter p");
    console.expect("Allocate Instore to 1 store");
    console.expect("1 till gains");
    console.press("enter");
    console.expect_gone("1 pending");
    console.expect_gone("in flight");
    answers(cluster, ORG, "till:s12/t1", "GET", "/v2/tasks", "permit_group").await;
}

/// The node that the console reads from, and the leader, as the header shows them. `None` if it
/// doesn't.
fn named(screen: &vt100::Screen) -> Option<(u64, u64)> {
    let header = screen.rows(0, SIZE.0).next()?;
    let (before, after) = header.split_once(" · leader ")?;
    let number =
        |text: &str| text.chars().take_while(char::is_ascii_digit).collect::<String>().parse().ok();
    Some((number(before.rsplit_once(' ')?.1)?, number(after)?))
}

/// A console that reads from the leader: the worst place to be when the leader dies.
fn on_the_leader(cluster: &Cluster) -> Terminal {
    for _ in 0..OPENED_MAX {
        let console = cluster.cli(ORG).console(SIZE);
        let (node, leader) = console.wait("node and leader", BOUND, |screen| {
            named(screen).ok_or_else(|| "they aren't named".to_owned())
        });
        if node == leader {
            return console;
        }
    }
    panic!("of {OPENED_MAX} consoles none reads from the leader");
}

/// Types one character after the other; each must be on the screen in time. Returns the longest
/// time.
fn typed(console: &Terminal, before: &str, text: &str) -> Duration {
    let mut shown = before.to_owned();
    let times = text.chars().map(|character| {
        console.type_text(&character.to_string());
        shown.push(character);
        console.expect_within(ANSWERED, shown.trim_end())
    });
    times.max().unwrap_or_default()
}

/// Waits until the header shows another node and another leader than the killed one.
fn another(console: &Terminal, dead: u64) -> (u64, u64) {
    console.wait("another node, another leader", BOUND, |screen| {
        let named = named(screen);
        named
            .filter(|(node, leader)| *node != dead && *leader != dead)
            .ok_or_else(|| format!("named are {named:?}"))
    })
}

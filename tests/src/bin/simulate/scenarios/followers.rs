//! What a shop is promised.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_node::recovery::{Renewal, apply_committed, renew};
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::report::fleet::FollowerStatus;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::FollowersRequest;
use bailiwick_storage::{Driver, PeerNode, Storage};
use bailiwick_tests::harness::code;
use rand::random_range;
use tokio::time::sleep;

use crate::faults::Fault;
use crate::follower::{ID, Shop};
use crate::network;
use crate::node::{Crash, Node};
use crate::random::ensure_writes_resume;
use crate::scheduler::now;
use crate::workload::{ORG, Workload};
use crate::world::{World, addresses, eventually};

const HOUR_MS: i64 = 3_600_000;

pub async fn faults(world: &'static World, workload: &'static Workload) {
    let mut shop = Shop::open(world, workload).await;
    workload.start();
    let (mut latest, mut torn) = (Revision(0), 0);
    for round in 1..=100 {
        let (fault, lasts) = (Fault::draw(world, 1), Duration::from_millis(random_range(0..3_000)));
        let power_loss = async {
            let deadline = now() + Duration::from_secs(2);
            while !shop.is_writing() && now() < deadline {
                sleep(Duration::from_millis(2)).await;
            }
            sleep(Duration::from_millis(random_range(0..12))).await;
            for reboots in [false, true] {
                if reboots {
                    torn += u32::from(shop.is_writing());
                    shop.reboot();
                }
                let read = shop.read().await.expect("the follower decides");
                assert!(read.revision >= latest, "the follower went back from {latest}: {read:?}");
                latest = read.revision;
                world.history.borrow_mut().reads.push(read);
            }
        };
        tokio::join!(fault.inject(world, lasts), power_loss);
        ensure_writes_resume(world, workload).await;
        if round >= 12 && torn > 0 {
            break;
        }
    }
    assert!(torn > 0, "no power loss hit an update");
    world.converge().await;
    shop.reaches(world.newest_view().expect("a view").revision).await;
}

/// Days pass while the machine is off, which its clock alone tells it.
pub async fn offline(world: &'static World, workload: &Workload) {
    let mut shop = Shop::open(world, workload).await;
    let clock = &shop.machine.clock_error_ms;
    let lent = async |shop: &Shop| {
        Some(shop.read().await?.reasons.iter().filter(|it| *it == "permit_group").count())
    };
    for (store, lasts_ms) in [("s1", 15_000), ("s2", 48 * HOUR_MS as u64)] {
        let command = Command::BreakGlass {
            org: code(ORG),
            stores: vec![code(store)],
            group: "Admin".into(),
            lasts_ms,
        };
        let submitted = now();
        shop.reaches(change(world, workload, command).await).await;
        assert!(now() - submitted < Duration::from_secs(1), "a change took over a second");
    }
    network::cut(&shop.links(&[1, 2, 3]));
    clock.store(100 * HOUR_MS, SeqCst);
    assert_eq!(lent(&shop).await, None, "the machine may have been paused");
    clock.store(HOUR_MS, SeqCst);
    assert_eq!(lent(&shop).await, Some(1));
    clock.store(0, SeqCst);
    assert_eq!(lent(&shop).await, Some(2), "a jump that is corrected ends nothing");
    clock.store(-9_000 * HOUR_MS, SeqCst);
    sleep(Duration::from_secs(16)).await;
    assert_eq!(lent(&shop).await, Some(1), "a clock that is set back extends nothing");
    clock.store(0, SeqCst);
    assert_eq!(lent(&shop).await, Some(1), "and correcting it ends nothing");
    sleep(Duration::from_secs(12)).await;

    for (hours, expected) in [
        (24, Some(1)),
        (12, None),
        (2_000, None),
        (50, Some(0)),
        (70, Some(0)),
        (73, None),
        (-9_000, None),
    ] {
        clock.store(hours * HOUR_MS, SeqCst);
        shop.reboot();
        assert_eq!(lent(&shop).await, expected, "after {hours} hours");
        let age_ms = shop.read().await.map(|read| read.staleness.as_millis() as i64);
        assert!(age_ms.is_none_or(|age| age >= hours * HOUR_MS), "{age_ms:?}");
    }
    network::restore(&shop.links(&[1, 2, 3]));
    shop.reaches(Revision(0)).await;
    assert_eq!(lent(&shop).await, Some(1), "online, only the cluster's time counts");

    reboot_without_a_clock(&mut shop).await;
    lose_the_node_that_served_it(world, workload, &shop).await;
}

async fn lose_the_node_that_served_it(world: &'static World, workload: &Workload, shop: &Shop) {
    network::cut(&shop.links(&[1, 2, 3]));
    sleep(Duration::from_secs(62)).await;

    // One of these nodes has had the last contact. No list was read that could have spread it.
    for node in [1, 2, 3] {
        world.crash(node, Crash::Kill);
        sleep(Duration::from_secs(5)).await;

        let request = FollowersRequest::new(Some(code(ORG)), At::Linearizable);
        let row = world.operator.call(request).await.expect("a list").followers.remove(0);
        assert_eq!(row.status, FollowerStatus::Late, "without node {node}");
        assert!(row.contact.is_some_and(|it| it.revision.is_some()), "without node {node}");

        ensure_writes_resume(world, workload).await;
        world.converge().await;
        sleep(Duration::from_secs(6)).await;
    }
}

/// The machine resumes from the time at which it was switched off.
async fn reboot_without_a_clock(shop: &mut Shop) {
    let stale_after = Duration::from_secs(60);
    network::cut(&shop.links(&[1, 2, 3]));
    shop.reboot();
    assert!(shop.read().await.expect("the follower decides").staleness > stale_after);

    shop.config.require_hardware_clock = None;
    shop.reboot();
    let reasons = shop.read().await.expect("the follower decides").reasons;
    assert!(reasons.iter().all(|it| it != "permit_group"), "emergency access may have ended");

    shop.config.require_hardware_clock = Some(true);
    shop.reboot();
    assert!(shop.read().await.is_none(), "the follower trusts its clock");

    network::restore(&shop.links(&[1, 2, 3]));
    assert!(shop.reaches(Revision(0)).await.staleness < stale_after);
}

pub async fn erasure(world: &'static World, workload: &Workload) {
    let mut shop = Shop::open(world, workload).await;
    world.crash(1, Crash::Kill);
    let backup = world.node(1).expect("a node").copy_disk();
    ensure_writes_resume(world, workload).await;
    world.converge().await;

    let row = UserRow {
        name: Some(code("Leaver")),
        places: Field::To(vec![code("store:s1")]),
        ..UserRow::new(code("leaver"))
    };
    let hire = Command::PutUsers { org: code(ORG), mode: PutMode::Create, rows: vec![row] };
    shop.reaches(change(world, workload, hire).await).await;
    network::cut(&shop.links(&[1, 2, 3]));
    change(world, workload, Command::Suspend { target: ObjectId::User(code(ORG), code("leaver")) })
        .await;
    let erased = change(
        world,
        workload,
        Mutation::EraseUser { org: code(ORG), id: code("leaver") }.into_command(),
    )
    .await;
    let is_pending = async || {
        let reply =
            world.operator.call(FollowersRequest::new(Some(code(ORG)), At::Linearizable)).await;
        reply.expect("a list").followers[0].is_erasure_pending
    };
    assert!(shop.disk_has("leaver") && is_pending().await);
    network::restore(&shop.links(&[1, 2, 3]));
    eventually("the erasure is confirmed", async || {
        (!is_pending().await).then_some(()).ok_or(String::new())
    })
    .await;
    assert!(!shop.disk_has("leaver") && shop.disk_has("planted"));

    // The restored node forms a cluster of its own, beside the old one.
    let mut restored = Node::new(world.machine(1), world.node(1).expect("a node").config.clone());
    world.uninstall(1);
    network::cut(&[(1, 2), (2, 1), (1, 3), (3, 1)].into());
    network::cut(&shop.links(&[2, 3]));
    restored.lose_data(Some(backup));
    restore(&restored).await;
    restored.start();
    let is_restored = async |shop: &Shop| shop.read().await.is_some_and(|it| it.revision < erased);
    eventually("the follower has the restored policy", async || {
        is_restored(&shop).await.then_some(()).ok_or(String::new())
    })
    .await;
    network::cut(&shop.links(&[1]));
    network::restore(&shop.links(&[2, 3]));
    shop.reboot();
    eventually("the old cluster's copy is refused", async || {
        let reply = world.direct(2).call(FollowersRequest::new(Some(code(ORG)), At::Local)).await;
        let text = format!("{reply:?}");
        if text.contains("is older than") { Ok(()) } else { Err(text) }
    })
    .await;
    assert!(is_restored(&shop).await);

    let revoke = Change::new(Command::RevokeCredential { id: code(ID) });
    world.direct(1).submit(revoke).await.expect("a revocation");
    network::restore(&shop.links(&[1]));
    eventually("the follower stops", async || {
        shop.read().await.map_or(Ok(()), |it| Err(format!("{it:?}")))
    })
    .await;
    sleep(Duration::from_secs(5)).await;
    assert!(!shop.disk_has("planted") && shop.read().await.is_none(), "the copy came back");
    restored.crash(Crash::Kill);
}

async fn restore(node: &Node) {
    let mut opened = Storage::open_disk(&node.disk, Driver::Thread).expect("the backup opens");
    let (peer, client) = addresses(1);
    let voters = [(1, PeerNode { peer, client })].into();
    let renewal = Renewal {
        node: 1,
        voters,
        retired: vec![2, 3],
        operator: None,
        reason: "restore".to_owned(),
    };
    apply_committed(&mut opened, 1).await.expect("the log applies");
    renew(&mut opened, renewal).await.expect("a new incarnation");
}

async fn change(world: &World, workload: &Workload, command: Command) -> Revision {
    let change = Change { reason: Some("shop".to_owned()), ..Change::new(command) };
    workload.submit(&world.operator, change).await.revision().expect("a change")
}

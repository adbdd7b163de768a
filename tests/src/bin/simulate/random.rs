//! A run in which the seed chooses the cluster, the faults and the operator's work.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_policy::version::WRITABLE_MIN;
use bailiwick_storage::engine::Database;
use futures::FutureExt;
use futures::future::{join_all, select_all};
use rand::seq::IndexedRandom;
use rand::{random_range, random_ratio, rng};
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use crate::faults::Fault;
use crate::invariants::{Invariant, ensure};
use crate::operator::{self, DataLoss};
use crate::scenarios::lost_data::{self, Outsider};
use crate::scheduler::now;
use crate::trace;
use crate::workload::{Workload, allocation};
use crate::world::{Settings, World, eventually};

/// How often a run injects faults and then repairs all of them.
const ROUNDS: usize = 8;
/// The most faults in one round.
const FAULTS_MAX: usize = 12;
/// How soon after the last repair a change must succeed.
const RESUME_WITHIN: Duration = Duration::from_secs(5);

pub fn settings() -> Settings {
    let mut config = format!(
        "raft = {{ snapshot_log_bytes = {}, log_keep_entries = {} }}\n",
        [2_000, 2_000, 20_000, 1_000_000][random_range(0..4)],
        [0, 0, 10, 1_000][random_range(0..4)],
    );
    if random_ratio(1, 3) {
        config += "serve_stale_ms = 60000\n";
    }
    // Idle nodes spend most of their time on read barriers, so fewer of them make a run faster.
    if random_ratio(3, 4) {
        config += "freshness_interval_ms = 500\n";
    }
    // Such a cluster has an upgrade ahead of it.
    if random_ratio(2, 3) {
        config += &format!("initial_version = {WRITABLE_MIN}\n");
    }

    let nodes = if random_ratio(1, 3) { 5 } else { 3 };
    Settings { nodes, config }
}

pub async fn run(world: &'static World, workload: &'static Workload) {
    for machine in &world.machines {
        machine.clock_error_ms.store(random_range(-300..300), SeqCst);
    }
    workload.start();
    for _ in 0..ROUNDS {
        if random_ratio(1, 10) {
            let outsider = if random_ratio(1, 2) { Outsider::Voter } else { Outsider::Leader };
            lost_data::beside(outsider, world, workload).await;
        }
        round(world, workload).await;
    }
}

/// Starts the nodes that have exited, and checks that a change succeeds soon on some node.
pub async fn ensure_writes_resume(world: &'static World, workload: &Workload) {
    let restart_all = || world.installed().into_iter().for_each(|it| world.start_node(it));
    restart_all();
    trace::event("all faults are repaired");
    let repaired = now();
    let attempts = world.installed().into_iter().map(|machine| {
        let until_committed = async move {
            let attempt =
                || Change { timeout: Some(Duration::from_secs(1)), ..Change::new(allocation()) };
            while workload.submit(world.direct(machine), attempt()).await.revision().is_none() {
                sleep(Duration::from_millis(50)).await;
                // A node may exit only now because of a fault that has ended.
                restart_all();
            }
        };
        until_committed.boxed_local()
    });
    let has_resumed = timeout(RESUME_WITHIN, select_all(attempts)).await.is_ok();
    ensure(Invariant::Recovery, has_resumed, format_args!("no change within {RESUME_WITHIN:?}"));
    trace::event(format_args!("writes have resumed after {:?}", now() - repaired));
}

/// In some rounds, makes an object wrong in the memory of one node, which is often the leader.
async fn corrupt_memory(world: &'static World) {
    if !random_ratio(1, 3) {
        return;
    }
    sleep(Duration::from_millis(random_range(0..6_000))).await;

    let any = *world.installed().choose(&mut rng()).expect("a node");
    let machine = world.leader().filter(|_| random_ratio(1, 2)).unwrap_or(any);
    Fault::WrongObject(machine).inject(world, Duration::from_secs(3)).await;
}

async fn round(world: &'static World, workload: &Workload) {
    let any = || *world.installed().choose(&mut rng()).expect("a node");
    let (machine, wrong_clock) = (any(), any());
    let replacement = match random_range(0..12) {
        kind @ (0 | 1) => {
            operator::lose_data(world, machine, [DataLoss::Wiped, DataLoss::Restored][kind]).await;
            Some(spawn_local(operator::replace(world, machine, true)))
        }
        2 | 3 => Some(spawn_local(operator::replace(world, machine, random_ratio(1, 3)))),
        _ => None,
    };
    let faults = (0..random_range(1..=FAULTS_MAX)).map(async |_| {
        sleep(Duration::from_millis(random_range(0..6_000))).await;
        let longest = match random_range(0..200) {
            0 => 40_000,
            1..20 => 8_000,
            20..120 => 3_000,
            _ => 300,
        };
        let fault = Fault::draw(world, wrong_clock);
        let shortest = match &fault {
            // A purge follows its snapshot by a second or more.
            Fault::HungDatabase(_, Database::State) => 2_000,
            // The other nodes need this long to elect a second leader and commit a change.
            Fault::Partition(side) if side == world.leader().as_slice() && random_ratio(2, 3) => {
                6_000
            }
            _other => 0,
        };
        fault.inject(world, Duration::from_millis(shortest + random_range(0..longest))).await;
    });
    tokio::join!(join_all(faults), corrupt_memory(world));
    ensure_writes_resume(world, workload).await;
    eventually("the node is replaced", async || {
        world.installed().into_iter().for_each(|machine| world.start_node(machine));
        let is_done = replacement.as_ref().is_none_or(|task| task.is_finished());
        is_done.then_some(()).ok_or("see the timeline".to_owned())
    })
    .await;
    world.converge().await;
}

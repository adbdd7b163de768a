//! A cluster that starts from a log of version 1, and loses its leader during the raise.

use std::time::Duration;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_storage::{Driver, Storage};
use bailiwick_tests::harness::old_log::OldLog;
use bailiwick_tests::harness::seed;
use bailiwick_tests::harness::upgrade::UPGRADE_EVENT;
use rand::{random_range, random_ratio};
use tokio::time::sleep;

use super::change;
use crate::faults::Fault;
use crate::workload::Workload;
use crate::world::{World, eventually};

const MACHINES: [usize; 3] = [1, 2, 3];
/// The organisation that the old log creates.
const OLD_ORG: &str = "old";
/// The delay of every sync, which keeps an entry in flight for longer than a poll takes.
const SYNC_DELAY: Duration = Duration::from_millis(200);

/// Starts the nodes on an old log, and crashes the leader that has the raise in flight. The seed
/// decides whether its entry survives.
pub async fn form_cluster(world: &'static World) {
    let old_end = install_old_logs(world).await;
    let slow_disks = Fault::SlowDisk(MACHINES.to_vec(), SYNC_DELAY);
    slow_disks.begin(world).await;
    MACHINES.into_iter().for_each(|machine| world.start_node(machine));

    let leader = eventually("the raise is in flight", async || {
        let leader = world.leader().ok_or("no entry is applied")?;
        let status = world.status(leader).await?;
        // The leader's blank entry is applied, so the next one is the raise.
        let is_in_flight = status.applied > old_end && status.last_log > status.applied;
        if is_in_flight { Ok(leader) } else { Err(format!("{status:?}")) }
    })
    .await;

    sleep(random_range(Duration::ZERO..SYNC_DELAY)).await;
    let victims = if random_ratio(1, 2) { vec![leader] } else { MACHINES.to_vec() };
    Fault::PowerLoss(victims).inject(world, Duration::from_secs(2)).await;
    slow_disks.end(world).await;
    world.converge().await;
}

/// Asserts that the raise follows the old commands, and has one audit entry.
pub async fn took_effect_once(world: &'static World, workload: &Workload) {
    for machine in MACHINES {
        change(world, workload, machine).await;

        let run = world.run(machine).expect("a running node");
        let storage = run.storage().expect("an open storage");
        let state = &storage.views.load().state;
        assert_eq!(state.cluster_version, ClusterVersion::V5);
        assert!(state.orgs[OLD_ORG].stores.contains_key("in-flight"));

        let rows = storage.audit.rows(Revision(1), usize::MAX).expect("the audit log");
        let raises = rows.iter().filter(|row| &*row.command == UPGRADE_EVENT);
        assert_eq!(raises.map(|row| row.revision).collect::<Vec<_>>(), [Revision(5)]);
    }
}

/// Gives each node a log of four commands, of which the last is in flight. Returns its last index.
async fn install_old_logs(world: &World) -> u64 {
    for machine in MACHINES {
        world.install_stopped(machine);
    }

    let config = world.node(1).expect("a node").config.clone();
    let mut log = OldLog::new(&config, ClusterVersion::V1);
    log.append(seed::org(OLD_ORG));
    log.append(seed::default(OLD_ORG, Some("POS")));
    log.commit();
    log.append(seed::stores(OLD_ORG, ["in-flight"]));

    for machine in MACHINES {
        let disk = world.node(machine).expect("a node").disk.clone();
        log.write(Storage::open_disk(&disk, Driver::Thread).expect("an empty disk")).await;
    }
    log.last_index()
}

//! Scheduled changes across a leader change.

use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_policy::command::{Command, PutMode, UserRow};
use bailiwick_policy::object::UserType;
use bailiwick_policy::schedule::{ScheduleCommand, ScheduleId};
use bailiwick_tests::harness::code;
use tokio::time::sleep;

use super::{has_alarm, roles};
use crate::faults::Fault;
use crate::workload::{ORG, Workload};
use crate::world::World;

const ALARM: &str = "a scheduled change has failed";
const SCHEDULES: u64 = 8;

pub async fn across_a_leader_change(world: &'static World, workload: &Workload) {
    let operator = &world.operator;
    let refused = workload.schedule(&workload.owners[1], 4_000).await.1.revision();
    let rows = vec![UserRow { user_type: Some(UserType::Standard), ..UserRow::new(code("bob")) }];
    let demote = Command::PutUsers { org: code(ORG), mode: PutMode::Edit, rows };
    workload.submit(operator, Change::new(demote)).await;
    for nth in 0..SCHEDULES {
        workload.schedule(operator, 4_000 + nth * 100).await;
    }

    // Some schedules have run by now, and one may be in flight.
    sleep(Duration::from_millis(4_300)).await;
    Fault::Kill(vec![roles(world)[0]]).inject(world, Duration::from_secs(5)).await;
    world.converge().await;
    let state = &world.newest_view().expect("a view").state;
    assert_eq!(state.orgs[ORG].zones.len() as u64, SCHEDULES, "each creates a zone");
    assert_eq!((state.pending_schedules.len(), state.failed_schedules.len()), (0, 1));
    for machine in world.installed() {
        has_alarm(world, machine, ALARM).await.expect("every node has the alarm");
    }

    let id = ScheduleId(refused.expect("it was scheduled").0);
    let cancel = ScheduleCommand::Cancel { id }.into_command(&code(ORG));
    workload.submit(world.direct(1), Change::new(cancel)).await;
    sleep(Duration::from_secs(1)).await;
    has_alarm(world, 1, ALARM).await.expect_err("the alarm ends with the schedule");
}

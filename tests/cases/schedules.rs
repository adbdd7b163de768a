//! Scheduled changes on three nodes.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bailiwick_policy::command::{Command, PutMode, UserRow};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::UserType;
use bailiwick_policy::schedule::{NewSchedule, ScheduleCommand, ScheduleId};
use bailiwick_rpc::api::{At, AuditEntry, AuditQuery};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;

use crate::proposals::{credential, user};
use crate::support::settings;

const ORG: &str = "acme";
/// The time from the first request until the first change is due. All requests must fit in it.
const LEAD_MS: u64 = 4_000;
/// The changes are due this far apart, so that the kill finds some done, and perhaps one in flight.
const SPACING_MS: u64 = 100;
const STORES: usize = 8;
const BOUND: Duration = Duration::from_secs(30);

fn now_ms() -> u64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time after 1970");
    u64::try_from(elapsed.as_millis()).expect("a time that fits")
}

async fn schedule(author: &Caller, due: u64, command: Command) -> ScheduleId {
    let new = NewSchedule { due: Tick(due), time_zone: None, command: Box::new(command) };
    let (_, revision) = author.change(&ScheduleCommand::Create(new).into_command(&code(ORG))).await;
    ScheduleId(revision.0)
}

async fn entries(caller: &Caller, command: &str) -> Result<Vec<AuditEntry>, String> {
    let query = AuditQuery { at: At::Linearizable, oldest_first: true, ..AuditQuery::default() };
    let page = caller.audit(query).await.map_err(|why| why.to_string())?;
    Ok(page.entries.into_iter().filter(|entry| entry.command == command).collect())
}

async fn has_alarm(caller: &Caller) -> bool {
    let status = caller.status(false).await.expect("a status");
    status.alarms.iter().any(|alarm| alarm.contains("a scheduled change has failed"))
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_run_once_across_a_leader_change_unless_the_author_lost_the_right() {
    let story = Story::begin(
        "schedules::changes_run_once_across_a_leader_change_unless_the_author_lost_the_right",
    );
    let cluster = Cluster::start(settings()).await;
    let leader = cluster.leader().await;
    let survivor = cluster.others(leader)[0];
    let operator = &survivor.caller;
    seed::retailer(operator, ORG, STORES).await;
    let token = Token::generate();
    operator.change(&user(ORG, "bob", UserType::Owner)).await;
    cluster.reached(operator.change(&credential(ORG, "bob", &token)).await.1).await;
    let bob = cluster.caller(leader, &Credential::Token(token));

    story.phase("schedule suspensions, and one change by an owner who is then demoted");
    let first_due = now_ms() + LEAD_MS;
    let refused = schedule(&bob, first_due, seed::zones(ORG, &["never"])).await;
    let rows = vec![UserRow { user_type: Some(UserType::Standard), ..UserRow::new(code("bob")) }];
    operator.change(&Command::PutUsers { org: code(ORG), mode: PutMode::Edit, rows }).await;
    let dues: Vec<u64> = (first_due..).step_by(SPACING_MS as usize).take(STORES).collect();
    for (store, due) in seed::codes(STORES).iter().zip(&dues) {
        schedule(operator, *due, Command::Suspend { target: seed::store_id(ORG, store) }).await;
    }

    story.phase("kill the leader while the changes are due");
    tokio::time::sleep(Duration::from_millis(dues[STORES / 2].saturating_sub(now_ms()))).await;
    cluster.node(leader).process.kill();
    until("every change has run", BOUND, async || {
        enough(entries(operator, "schedule run").await?.len(), STORES)
    })
    .await;

    story.phase("restart the old leader: each change has run once, and not early");
    cluster.start_node(leader).await;
    cluster.equal().await;
    let runs = entries(operator, "schedule run").await.expect("the audit log");
    assert_eq!(runs.len(), STORES, "{runs:?}");
    assert!(runs.iter().zip(&dues).all(|(run, due)| run.at.0 >= *due), "{runs:?}");
    for store in seed::codes(STORES) {
        let check = check_of(ORG, &format!("store:{store}"), "GET", "/v2/customers/1", At::Local);
        assert_eq!(operator.check(check).await.expect("an answer").reason, "store_inactive");
    }

    story.phase("the refused change raises an alarm on every node until it is cancelled");
    assert_eq!(entries(operator, "schedule fail").await.map(|all| all.len()), Ok(1));
    assert!(runs.iter().all(|run| run.user.is_none()), "{runs:?}");
    for node in cluster.nodes() {
        assert!(has_alarm(&node.caller).await);
    }
    let cancel = ScheduleCommand::Cancel { id: refused }.into_command(&code(ORG));
    cluster.reached(operator.change(&cancel).await.1).await;
    assert!(!has_alarm(operator).await);
}

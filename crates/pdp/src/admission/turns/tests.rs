//! The clock is paused and the runtime has one thread, so each organisation has one turn and the
//! order of polls is deterministic.

use std::future::{pending, ready};

use futures::future::join_all;
use futures::poll;
use tokio::time::{advance, sleep, timeout};

use super::*;

const MILLISECOND: Duration = Duration::from_millis(1);

fn connect(scheduler: &Scheduler, org: &str) -> Turns {
    let org: OrgCode = org.parse().unwrap();
    let turns = Turns::default();
    scheduler.assign(&turns, Some(&org));
    turns
}

/// Connections of two organisations, both of which have just sent a request.
fn contending() -> (Turns, Turns) {
    let scheduler = Scheduler::new();
    let acme = connect(&scheduler, "acme");
    let rival = connect(&scheduler, "rival");
    acme.record_request();
    rival.record_request();
    (acme, rival)
}

/// Lets time pass within a poll, as a computation does.
fn compute(duration: Duration) {
    assert!(advance(duration).now_or_never().is_none());
}

/// Takes the organisation's only turn.
async fn occupy(turns: &Turns) -> Turn {
    turns.queue.load_full().unwrap().next_turn().await
}

fn runs_at_once(turns: &Turns) -> bool {
    turns.run(ready(())).now_or_never().is_some()
}

/// Starts tasks that each compute for a millisecond, and returns how many of them run before a
/// request that arrives after five. The request is a timer, which needs the driver as a socket does.
async fn polls_before_request(requester: &Turns, flooder: &Turns, tasks: u64) -> u64 {
    let polls = Arc::new(AtomicU64::new(0));

    let observed = polls.clone();
    let request = tokio::spawn(requester.run(Box::pin(async move {
        sleep(5 * MILLISECOND).await;
        observed.load(Ordering::Relaxed)
    })));
    let flood = (0..tasks).map(|_| {
        let polls = polls.clone();
        tokio::spawn(flooder.run(Box::pin(async move {
            compute(MILLISECOND);
            polls.fetch_add(1, Ordering::Relaxed);
        })))
    });
    join_all(flood).await;

    assert_eq!(polls.load(Ordering::Relaxed), tasks);
    request.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_request_overtakes_any_number_of_another_organisations_tasks() {
    let unscheduled = Turns::default();
    assert_eq!(polls_before_request(&unscheduled, &unscheduled, 32).await, 32);

    for tasks in [32, 500] {
        let (acme, rival) = contending();
        let polls = polls_before_request(&acme, &rival, tasks).await;
        assert!((5..=6).contains(&polls), "{polls} of {tasks} tasks ran first");
    }
}

#[tokio::test(start_paused = true)]
async fn an_organisations_tasks_take_turns_in_order_of_arrival() {
    let (acme, rival) = contending();
    let turn = occupy(&acme).await;
    let mut first = acme.run(ready(()));
    let mut second = acme.run(ready(()));
    assert!(poll!(&mut first).is_pending());
    assert!(poll!(&mut second).is_pending());
    assert!(runs_at_once(&rival));

    drop(turn);
    assert!(!runs_at_once(&acme));
    assert!(poll!(&mut second).is_pending());
    assert!(poll!(&mut first).is_ready());
    assert!(poll!(&mut second).is_ready());
}

#[tokio::test(start_paused = true)]
async fn a_task_holds_no_turn_while_it_waits() {
    let (acme, _) = contending();
    let mut idle = acme.run(pending::<()>());

    assert!(poll!(&mut idle).is_pending());
    assert!(runs_at_once(&acme));
}

#[tokio::test(start_paused = true)]
async fn a_dropped_task_passes_its_turn_on() {
    let (acme, _) = contending();
    let turn = occupy(&acme).await;
    let mut granted = acme.run(ready(()));
    let mut yielding = acme.run(ready(()));
    let mut last = acme.run(ready(()));
    for task in [&mut granted, &mut yielding, &mut last] {
        assert!(poll!(task).is_pending());
    }

    compute(TIME_SLICE);
    drop(turn);
    drop(granted);
    assert!(poll!(&mut yielding).is_pending());
    drop(yielding);

    timeout(MILLISECOND, last).await.expect("the turn is free");
}

#[tokio::test(start_paused = true)]
async fn nested_wrappers_share_one_turn() {
    let (acme, rival) = contending();
    let _turn = occupy(&rival).await;

    let nested = acme.run(rival.run(acme.run(ready(7))));
    assert_eq!(nested.now_or_never(), Some(7));
}

#[tokio::test(start_paused = true)]
async fn turns_apply_only_while_another_organisation_is_active() {
    let scheduler = Scheduler::new();
    let acme = connect(&scheduler, "acme");
    let rival = connect(&scheduler, "rival");
    let _turn = occupy(&acme).await;

    acme.record_request();
    connect(&scheduler, "acme").record_request();
    Turns::default().record_request();
    assert!(runs_at_once(&acme));

    rival.record_request();
    assert!(!runs_at_once(&acme));

    advance(CONTENTION_WINDOW).await;
    assert!(runs_at_once(&acme));
    assert!(!acme.should_yield());
}

#[tokio::test(start_paused = true)]
async fn only_a_busy_organisation_yields() {
    let (acme, _) = contending();
    let busy = acme.run(Box::pin(async {
        assert!(!acme.should_yield());
        compute(TIME_SLICE);
        assert!(acme.should_yield());
    }));
    busy.await;
    assert!(!runs_at_once(&acme));

    advance(TIME_SLICE).await;
    assert!(runs_at_once(&acme));
}

#[tokio::test(start_paused = true)]
async fn a_queue_lasts_as_long_as_its_connections() {
    let scheduler = Scheduler::new();
    let acme = connect(&scheduler, "acme");
    drop(connect(&scheduler, "rival"));

    scheduler.evict_unused();
    assert_eq!(scheduler.queues.len(), 1);

    scheduler.assign(&acme, None);
    scheduler.evict_unused();
    assert!(scheduler.queues.is_empty());
}

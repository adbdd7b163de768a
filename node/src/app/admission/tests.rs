use std::cell::Cell;
use std::task::Poll;

use super::*;

fn admission() -> Admission {
    let threads = PatientThreads { questions: Handle::current(), messages: Handle::current() };
    Admission::new(
        Shares {
            memory_mib: 32,
            questions: 2,
            changes_per_s: 100,
            large_mib_per_s: 32,
            ..Shares::default()
        },
        threads,
        Arc::default(),
    )
}

fn viewer(org: &str, credential: &str) -> Viewer {
    let kind = CredentialKind::EnforcementPoint { org: org.parse().expect("a code") };
    Viewer { credential: credential.parse().expect("an id"), label: credential.into(), kind }
}

#[tokio::test]
async fn each_org_has_its_own_memory_and_a_credential_half_of_it() {
    let (admission, large) = (admission(), 8 << 20);
    let (mine, others) = (viewer("acme", "a"), viewer("acme", "b"));
    let first = admission.hold(&mine, large).expect("8 of 16 MiB");
    let refused =
        admission.hold(&mine, large).expect_err("16 MiB and what a call holds beside them");
    assert_eq!(refused.code, ApiError::OVERLOADED);
    assert!(admission.alarm().is_some_and(|told| !told.contains("acme")));
    let _second = admission.hold(&others, large).expect("another credential has its own half");
    drop(first);
    let _again = admission.hold(&mine, large).expect("what has ended holds nothing");
    let _elsewhere = admission.hold(&viewer("beta", "c"), large).expect("another org");
    let operator = Viewer { kind: CredentialKind::Operator, ..mine };
    let _all: Vec<Place> = (0..100)
        .map(|_| admission.hold(&operator, large).expect("operators are not bound"))
        .collect();
}

#[tokio::test]
async fn a_credential_leaves_its_org_half_of_the_connections() {
    let (admission, leaked, owner) =
        (admission(), viewer("acme", "leaked"), viewer("acme", "owner"));
    let mut held: Vec<Place> = std::iter::from_fn(|| admission.stand(&leaked)).collect();
    assert_eq!(held.len(), CONNECTIONS_MAX / 2);
    held.extend(std::iter::from_fn(|| admission.stand(&owner)));
    assert_eq!(held.len(), CONNECTIONS_MAX);
    assert!(admission.stand(&viewer("beta", "b")).is_some(), "another org");
    drop(held);
    assert!(admission.stand(&leaked).is_some(), "what has ended holds nothing");
}

fn is_throttled(admission: &Admission, viewer: &Viewer) -> bool {
    admission.throttle(viewer).is_some_and(|throttle| throttle.ends().is_some())
}

/// Makes calls that are refused, for two seconds.
async fn insist(call: impl Fn()) {
    for _ in 0..200 {
        call();
        tokio::time::advance(Duration::from_millis(10)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_credential_that_goes_on_asking_is_throttled_and_told_so() {
    let (admission, [mine, others]) = (admission(), [viewer("acme", "a"), viewer("acme", "b")]);
    insist(|| drop(admission.hold(&mine, 1 << 30))).await;
    assert!(
        is_throttled(&admission, &mine)
            && admission.alarm().is_some_and(|told| told.contains("throttled"))
    );
    let first = admission.enter(&mine, 0, Work::Question).await.expect("a turn");
    tokio::time::advance(Duration::from_millis(100)).await;
    drop(first);
    let refused = admission.enter(&mine, 0, Work::Change(0)).await.expect_err("ten seconds' pause");
    assert!(
        refused.code == ApiError::OVERLOADED
            && refused.message.contains("throttled on this node for 58 s"),
        "{refused}"
    );
    admission.enter(&others, 0, Work::Change(0)).await.expect("another credential of its org");
}

#[tokio::test(start_paused = true)]
async fn very_many_other_credentials_end_no_throttle() {
    let (admission, mine) = (admission(), viewer("acme", "a"));
    insist(|| drop(admission.hold(&mine, 1 << 30))).await;
    lock(&admission.accounts)
        .values()
        .for_each(|account| *lock(&account.next_change) -= Duration::from_secs(2));
    (0..=ACCOUNTS_MAX)
        .for_each(|number| drop(admission.hold(&viewer("beta", &format!("b{number}")), 0)));
    assert!(is_throttled(&admission, &mine));
}

#[tokio::test(start_paused = true)]
async fn nobody_is_throttled_for_what_others_of_the_org_have_taken() {
    let (admission, large) = (admission(), (16 << 20) - 1_024 * CALL_KIB as usize);
    let [first, second, owner] = ["a", "b", "owner"].map(|credential| viewer("acme", credential));
    let _all = [&first, &second]
        .map(|viewer| admission.hold(viewer, large).expect("half of the org's share"));
    insist(|| {
        assert_eq!(
            admission.hold(&owner, LARGE_BYTES).expect_err("the org has no more").code,
            ApiError::OVERLOADED
        );
        admission.hold(&first, LARGE_BYTES).expect_err("it has no more itself");
    })
    .await;
    assert!(!is_throttled(&admission, &owner) && is_throttled(&admission, &first));
}

/// Checks pile up like this while no leader is known, and anybody can make a gateway wait for the keys of an identity provider.
#[tokio::test(start_paused = true)]
async fn nobody_is_throttled_for_calls_that_wait_for_others() {
    let (admission, gateway) = (admission(), viewer("acme", "a"));
    for _ in 0..5 {
        let calls = futures::future::join_all(
            (0..2_000).map(|_| admission.enter(&gateway, 100, Work::Remote)),
        )
        .await;
        assert_eq!(calls.iter().filter(|call| call.is_ok()).count(), REMOTE_MAX / 2);
    }
    assert!(!is_throttled(&admission, &gateway));
}

/// Whether a credential is throttled that asks 100 questions a second while its first one doesn't end.
async fn is_throttled_for_questions(admission: &Admission, viewer: &Viewer) -> bool {
    let _first = admission.enter(viewer, 0, Work::Question).await.expect("a turn");
    for _ in 0..5 {
        futures::future::join_all((0..100).map(|_| admission.enter(viewer, 0, Work::Question)))
            .await;
    }
    is_throttled(admission, viewer)
}

#[tokio::test(start_paused = true)]
async fn late_turns_throttle_only_users_and_not_while_questions_wait_for_other_orgs() {
    let admission = admission();
    let user = |credential| Viewer {
        kind: CredentialKind::User {
            org: "acme".parse().expect("a code"),
            user: "ada".parse().expect("an id"),
        },
        ..viewer("acme", credential)
    };
    assert!(is_throttled_for_questions(&admission, &user("a")).await);
    assert!(!is_throttled_for_questions(&admission, &viewer("acme", "tills")).await);
    let (taken, user) = (Arc::new(Semaphore::new(0)), user("b"));
    tokio::select! {
        _never = admission.shared_turn(&taken) => unreachable!("there is no turn"),
        is_throttled = is_throttled_for_questions(&admission, &user) => assert!(!is_throttled),
    }
}

#[tokio::test(start_paused = true)]
async fn a_throttle_counts_no_time_that_is_spent_waiting_for_others() {
    let (admission, [mine, second, third]) =
        (admission(), ["a", "b", "c"].map(|credential| viewer("acme", credential)));
    insist(|| drop(admission.hold(&mine, 1 << 30))).await;
    let enter = async |viewer, work| admission.enter(viewer, 0, work).await;
    let all_of_the_org =
        [enter(&second, Work::Question).await, enter(&third, Work::Question).await];
    let _remote = enter(&mine, Work::Remote).await.expect("a question to other nodes");
    enter(&mine, Work::Question).await.expect_err("the org has no turn left");
    drop(all_of_the_org);
    let _question = enter(&mine, Work::Question).await.expect("a turn without a pause");
    enter(&mine, Work::Remote).await.expect("another question to other nodes");
}

#[tokio::test(start_paused = true)]
async fn nobody_is_throttled_while_the_node_hears_no_leader() {
    let (admission, mine) = (admission(), viewer("acme", "a"));
    admission.fresh.note(crate::app::freshness::Moment::ago(2 * TURN_WAIT), Duration::ZERO);
    insist(|| drop(admission.hold(&mine, 1 << 30))).await;
    assert!(!is_throttled(&admission, &mine));
}

#[tokio::test(start_paused = true)]
async fn large_messages_are_read_at_the_rate_of_the_credential_and_of_its_org() {
    const MIB: usize = (1 << 20) - 1_024 * CALL_KIB as usize;
    let admission = admission();
    let pacer = |org, credential| {
        admission.message_memory(&viewer(org, credential)).pacer.expect("a pacer")
    };
    let seconds = async |senders: &[Arc<dyn Pacer>]| {
        let began = tokio::time::Instant::now();
        futures::future::join_all(
            senders.iter().flat_map(|sender| (0..32).filter_map(|_| sender.pause(MIB))),
        )
        .await;
        began.elapsed().as_secs_f64().round()
    };
    assert_eq!(
        seconds(&[pacer("acme", "a"), pacer("beta", "b")]).await,
        2.0,
        "32 MiB each, at 16 a second"
    );
    assert_eq!(
        seconds(&["c", "d", "e", "f"].map(|credential| pacer("gamma", credential))).await,
        4.0,
        "128 MiB, at 32 a second"
    );
    assert_eq!(
        seconds(&[pacer("acme", "a")]).await,
        1.0,
        "after a while without any, 16 MiB pass at once"
    );
    // Messages whose connections end while they wait.
    let dropped = (0..1_000)
        .filter_map(|_| pacer("acme", "a").pause(MIB))
        .map(futures::FutureExt::now_or_never)
        .filter(Option::is_none)
        .count();
    assert!(dropped > 900);
    assert_eq!(seconds(&[pacer("acme", "a")]).await, 5.0, "nothing waits longer");
    assert!(pacer("acme", "a").pause(PACED_BYTES - 1).is_none());
}

#[tokio::test]
async fn turns_are_waited_for_and_then_refused() {
    let admission = admission();
    let (mine, others) = (viewer("acme", "a"), viewer("acme", "b"));
    let first = admission.enter(&mine, 0, Work::Question).await.expect("a turn");
    let refused = admission
        .enter(&mine, 0, Work::Question)
        .await
        .expect_err("no second turn of this credential");
    assert_eq!(refused.code, ApiError::OVERLOADED);
    let _other = admission.enter(&others, 0, Work::Question).await.expect("another credential's");
    let (next, ()) = tokio::join!(admission.enter(&mine, 0, Work::Question), async { drop(first) });
    assert!(next.is_ok(), "{next:?}");
}

#[tokio::test(start_paused = true)]
async fn who_waits_for_a_turn_is_refused_before_their_deadline() {
    let (admission, mine, time) = (admission(), viewer("acme", "a"), Duration::from_millis(500));
    let _first = admission.enter(&mine, 0, Work::Question).await.expect("a turn");
    let asked = tokio::time::Instant::now();
    let (org, left) = (mine.org().expect("an org"), time_left(Instant::now() + time));
    assert!(
        admission.turn(org, &mine.credential, Work::Question, left).await.is_err(),
        "no second turn"
    );
    assert!(asked.elapsed() < time, "{:?}", asked.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_long_change_has_all_places_of_its_credential() {
    let (admission, [mine, others]) = (admission(), [viewer("acme", "a"), viewer("acme", "b")]);
    let turn = async |viewer: &Viewer, bytes| admission.enter(viewer, 0, Work::Change(bytes)).await;
    let small: Vec<Place> =
        futures::future::try_join_all((0..CHANGES_MAX / 2).map(|_| turn(&mine, 100)))
            .await
            .expect("small ones");
    assert_eq!(turn(&mine, 100).await.expect_err("one more").code, ApiError::OVERLOADED);
    drop(small);
    let _long = turn(&mine, 1 << 20).await.expect("a long one");
    assert_eq!(
        turn(&mine, 100).await.expect_err("a short one beside it").code,
        ApiError::OVERLOADED
    );
    let _theirs = turn(&others, 1 << 20).await.expect("another credential's");
}

#[test]
fn changes_come_at_their_pace_after_those_that_a_second_left_over() {
    let shares = Shares { changes_per_s: 10, ..Shares::default() };
    let (account, began) =
        (Account::new(&shares, &("acme".parse().expect("a code"), None)), Instant::now());
    let now = began + Duration::from_secs(5);
    let at: Vec<Instant> = std::iter::from_fn(|| account.change_at(now, 1)).take(100).collect();
    assert_eq!(at.len(), 21, "ten of the last second, one now, ten that wait for a second at most");
    assert_eq!(at.iter().filter(|at| **at <= now).count(), 11);
    assert!(
        account.change_at(now + Duration::from_millis(100), 50).is_some(),
        "one that counts for many is let in"
    );
    assert_eq!(
        account.change_at(now + Duration::from_secs(3), 1),
        None,
        "and keeps the others out for as long"
    );
}

#[tokio::test]
async fn a_change_that_grows_in_the_log_keeps_the_next_one_of_its_org_out() {
    let (admission, [mine, others]) = (admission(), [viewer("acme", "a"), viewer("beta", "b")]);
    let pace = async |viewer: &Viewer| admission.pace(viewer.org(), &viewer.credential, 0).await;
    pace(&mine).await.expect("the first");
    admission.charge(mine.org(), &mine.credential, 200 * CHANGE_BYTES);
    assert_eq!(
        pace(&mine).await.expect_err("four seconds' worth of changes").code,
        ApiError::OVERLOADED
    );
    pace(&others).await.expect("another org");
}

#[tokio::test]
async fn of_very_many_refused_changes_of_an_org_some_are_logged() {
    let (admission, [mine, others]) = (admission(), [viewer("acme", "a"), viewer("beta", "b")]);
    let logged = (0..1_000).filter(|_| admission.logs_refusal(mine.org())).count();
    assert_eq!(logged, REFUSALS_LOGGED_MAX as usize);
    assert!(admission.logs_refusal(others.org()), "another org's are");
}

/// A connection that always has something to do, and counts its turns.
async fn busy(turns: &Cell<usize>, until: impl Fn() -> bool) {
    poll_fn(|cx| {
        turns.set(turns.get() + 1);
        cx.waker().wake_by_ref();
        if until() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

#[tokio::test]
async fn one_connection_has_its_turn_beside_hundreds_of_another_org() {
    const ROUNDS: usize = 100;
    let (admission, flood, mine) = (admission(), Cell::new(0), Cell::new(0));
    let viewers = [viewer("beta", "b"), viewer("acme", "a")];
    let done = || mine.get() >= ROUNDS;
    let _stand: Vec<Place> = (0..300).filter_map(|_| admission.stand(&viewers[0])).collect();
    let floods = (0..300).map(|_| admission.in_turn(viewers[0].org(), false, busy(&flood, done)));
    // Each is polled when it was woken, in the order of waking, as a runtime does it.
    let all =
        futures::stream::FuturesUnordered::from_iter(floods.map(futures::FutureExt::boxed_local));
    all.push(futures::FutureExt::boxed_local(admission.in_turn(
        viewers[1].org(),
        false,
        busy(&mine, done),
    )));
    futures::StreamExt::collect::<Vec<()>>(all).await;
    let each = flood.get() / ROUNDS;
    assert!(each <= 2 * SERVED_MAX, "{each} turns of the others between two of its own");
}

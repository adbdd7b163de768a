//! Tests the planner against a log whose entries the test commits, refuses or leaves in flight.

use std::collections::VecDeque;

use bailiwick_policy::command::{Actor, Command, EndpointRow, Field, PutMode, StoreRow, TillRow};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{ObjectId, RequestId, Tick};
use bailiwick_policy::mutation::{Mutation, Submission};
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::{Outcome, RejectionCode};
use bailiwick_policy::plan::{Plan, plan_submission};
use bailiwick_policy::preview::preview;
use bailiwick_reads::preview::preview_digest;
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::limits::DEADLINE_MAX;
use bailiwick_storage::codec::{Logged, STEP_BYTES_MAX, decode_payload};
use bailiwick_storage::{encode_envelope, offline};
use futures::FutureExt;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::sleep;

use super::batch::{Answer, Batch};
use super::expect::RESTARTING_MAX;
use super::pipeline::{COMPARISONS_MAX, DELAY_MAX};
use super::*;
use crate::cluster::new_request_id;

const NOW: Tick = Tick(1_780_000_000_000);
const MS: Duration = Duration::from_millis(1);
const WAIT: Duration = Duration::from_secs(5);

fn parse<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn envelope(command: Command) -> Envelope {
    let is_internal = matches!(command, Command::InitCluster { .. });
    Envelope {
        request_id: new_request_id(NOW),
        actor: if is_internal { Actor::System } else { Actor::Credential(parse("operator-1")) },
        proposed_at: NOW,
        reads: Vec::new(),
        reason: None,
        job: None,
        command,
    }
}

/// A cluster with the organisations `acme` and `rival`.
fn initial_state() -> State {
    let mut state = State { cluster_version: ClusterVersion::V5, ..State::default() };
    let operator = Secret::CertificateFingerprint([7; 32]);
    execute(&mut state, &envelope(Command::InitCluster { cluster: "c1".into(), operator }));
    for org in ["acme", "rival"] {
        let (name, owner, owner_name) = (parse(org), parse("ann"), parse("Ann"));
        let create = Command::CreateOrg { org: parse(org), name, owner, owner_name };
        execute(&mut state, &envelope(create));
        execute(&mut state, &envelope(set_default(org, "Admin")));
    }
    assert_eq!(state.revision.0, 5);
    state
}

fn set_default(org: &str, group: &str) -> Command {
    Command::SetDefault { org: parse(org), group: Some(group.into()), observe: false }
}

fn create_store(org: &str, code: &str) -> Command {
    let rows = vec![StoreRow { name: Some(parse(code)), ..StoreRow::new(parse(code)) }];
    Command::PutStores { org: parse(org), mode: PutMode::Create, rows }
}

fn create_till(code: &str) -> Command {
    let rows = vec![TillRow { store: parse("a"), code: parse(code), name: Field::Keep }];
    Command::PutTills { org: parse("acme"), mode: PutMode::Create, rows }
}

fn create_group(name: &str) -> Command {
    let (org, name, description) = (parse("acme"), parse(name), "".into());
    Command::CreateGroup { org, name, description, grants: Vec::new() }
}

fn digest(state: &State, command: &Command) -> String {
    let (commands, actor) = (std::slice::from_ref(command), envelope(command.clone()).actor);
    preview_digest(state, commands, &preview(state, &actor, commands, NOW, true))
}

#[derive(Clone)]
struct FakeLog(Arc<Mutex<Inner>>);

struct Inner {
    state: State,
    in_flight: VecDeque<(Payload, oneshot::Sender<Appended>)>,
}

impl Log for FakeLog {
    fn applied(&self) -> State {
        self.0.lock().state.clone()
    }

    async fn append(&self, payload: Payload) -> BoxFuture<'static, Appended> {
        let (sender, result) = oneshot::channel();
        self.0.lock().in_flight.push_back((payload, sender));
        result.map(Result::unwrap).boxed()
    }
}

struct Fixture {
    planner: Planner,
    log: FakeLog,
}

impl Fixture {
    fn submit(&self, envelope: Envelope, expect: Option<String>) -> JoinHandle<Proposed> {
        let is_revocation = self.log.applied().is_revocation(&Mutation::from(&envelope.command));
        let request = Request::Command {
            envelope: Arc::new(envelope),
            expect: expect.map(Arc::from),
            redactor: None,
            is_revocation,
        };
        self.request(request)
    }

    fn request(&self, request: Request) -> JoinHandle<Proposed> {
        let planner = self.planner.clone();
        tokio::spawn(async move { planner.submit(request, WAIT, Permit::default()).await.unwrap() })
    }

    /// Submits a command, and lets the planner run. The paused clock advances only when no task and
    /// no blocking thread has work left.
    async fn send(&self, command: Command) -> JoinHandle<Proposed> {
        let answer = self.submit(envelope(command), None);
        sleep(MS).await;
        answer
    }

    /// The number of steps in each entry in flight.
    fn in_flight(&self) -> Vec<usize> {
        let steps = |(payload, _): &(Payload, _)| match decode_payload(payload).unwrap() {
            Logged::Effects(effects) => effects.steps.len(),
            Logged::Command(_) => unreachable!(),
        };
        self.log.0.lock().in_flight.iter().map(steps).collect()
    }

    /// Commits the oldest entry in flight, and returns whether it was applied.
    async fn commit(&self) -> bool {
        let is_applied = {
            let inner = &mut *self.log.0.lock();
            let (payload, result) = inner.in_flight.pop_front().unwrap();
            let before = inner.state.last_entry;
            offline::replay(&mut inner.state, &payload).unwrap();
            let is_applied = inner.state.last_entry != before;
            let applied = Appended::Applied { revision: inner.state.revision, costs: Vec::new() };
            result.send(if is_applied { applied } else { Appended::Void }).unwrap();
            is_applied
        };
        sleep(MS).await;
        is_applied
    }

    async fn commit_all(&self) {
        while !self.in_flight().is_empty() {
            self.commit().await;
        }
    }

    /// Ends the oldest entry in flight without applying it.
    async fn lose(&self, appended: Appended) {
        let (_, result) = self.log.0.lock().in_flight.pop_front().unwrap();
        result.send(appended).unwrap();
        sleep(MS).await;
    }

    /// Applies a command that another leader has planned.
    fn commit_elsewhere(&self, command: Command) {
        let state = &mut self.log.0.lock().state;
        let payload = offline::payload_for(state, &envelope(command)).unwrap();
        offline::replay(state, &payload).unwrap();
    }

    fn stores(&self, org: &str) -> Vec<String> {
        self.log.applied().orgs[org].stores.keys().map(ToString::to_string).collect()
    }
}

async fn with_planner(state: State, test: impl AsyncFnOnce(Fixture)) {
    with_pool(state, BackgroundPool::new(Handle::current()), test).await;
}

async fn with_pool(state: State, pool: BackgroundPool, test: impl AsyncFnOnce(Fixture)) {
    let log = FakeLog(Arc::new(Mutex::new(Inner { state, in_flight: VecDeque::new() })));
    let (planner, inbox) = Planner::channel();
    let tasks = LocalSet::new();
    tasks.spawn_local(Pipeline::new(log.clone(), pool).run(inbox));
    tasks.run_until(test(Fixture { planner, log })).await;
}

/// Summarises an answer that has arrived.
async fn answer(handle: JoinHandle<Proposed>) -> String {
    assert!(handle.is_finished(), "the request has no answer");
    summary(&handle.await.unwrap())
}

fn summary(proposed: &Proposed) -> String {
    match proposed {
        Proposed::Applied { outcome: Outcome::Committed { revision, .. }, .. } => {
            format!("revision {revision}")
        }
        Proposed::Applied { outcome: Outcome::Rejected(rejection), .. } => {
            rejection.code_name().to_owned()
        }
        Proposed::PreviewOutdated => "outdated".to_owned(),
        Proposed::Failed(error) => error.code.clone(),
        Proposed::NotLeader => "not leader".to_owned(),
        Proposed::Unknown(_) => "unknown".to_owned(),
    }
}

#[tokio::test(start_paused = true)]
async fn requests_behind_two_entries_share_the_next_one() {
    with_planner(initial_state(), async |fixture| {
        let mut answers = Vec::new();
        for code in ["a", "b", "c", "d", "e"] {
            answers.push(fixture.send(create_store("acme", code)).await);
        }
        assert_eq!(fixture.in_flight(), [1, 1]);
        fixture.commit().await;
        assert_eq!(fixture.in_flight(), [1, 3]);
        fixture.commit_all().await;
        for (handle, revision) in answers.into_iter().zip(6..) {
            assert_eq!(answer(handle).await, format!("revision {revision}"));
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn slow_entries_delay_the_next_only_briefly_and_cancelled_requests_are_skipped() {
    with_planner(initial_state(), async |fixture| {
        fixture.send(create_store("acme", "a")).await;
        fixture.send(create_store("acme", "b")).await.abort();
        fixture.send(create_store("acme", "c")).await.abort();
        fixture.send(create_store("acme", "d")).await;
        sleep(DELAY_MAX).await;
        assert_eq!(fixture.in_flight(), [1, 1, 1]);
        fixture.commit_all().await;
        assert_eq!(fixture.stores("acme"), ["a", "b", "d"], "`b` was planned before it gave up");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_entry_behind_a_refused_one_is_void_and_both_requests_apply_once() {
    with_planner(initial_state(), async |fixture| {
        let first = envelope(create_store("acme", "a"));
        let refused = fixture.submit(first.clone(), None);
        sleep(MS).await;
        let second = fixture.send(create_store("acme", "b")).await;
        fixture.lose(Appended::Refused).await;
        assert_eq!(answer(refused).await, "not leader");
        assert!(!fixture.commit().await && !second.is_finished());

        let retried = fixture.submit(first, None);
        sleep(MS).await;
        fixture.commit_all().await;
        assert_eq!(answer(second).await, "revision 6");
        assert_eq!(answer(retried).await, "revision 7");
        assert_eq!(fixture.log.applied().revision.0, 7);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn nothing_is_answered_from_the_tip() {
    with_planner(initial_state(), async |fixture| {
        let create = envelope(create_store("acme", "a"));
        let lost = fixture.submit(create.clone(), None);
        sleep(MS).await;
        // On the tip, the first is rejected because the store exists, and the second is a retry.
        let duplicate = fixture.submit(envelope(create_store("acme", "a")), None);
        let retry = fixture.submit(create, None);
        sleep(2 * DELAY_MAX).await;
        assert!(!lost.is_finished() && !duplicate.is_finished() && !retry.is_finished());

        // Another leader overwrites the first entry, and then this node is elected again.
        fixture.commit_elsewhere(create_store("acme", "elsewhere"));
        fixture.lose(Appended::Unknown("discarded".to_owned())).await;
        fixture.commit_all().await;
        assert_eq!(answer(lost).await, "unknown");
        assert_eq!(answer(duplicate).await, "revision 7");
        assert_eq!(answer(retry).await, "store_exists");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_preview_is_compared_with_the_changes_in_flight() {
    let mut state = initial_state();
    execute(&mut state, &envelope(create_store("acme", "a")));
    execute(&mut state, &envelope(create_group("Empty")));
    execute(&mut state, &envelope(create_till("t1")));
    let endpoint =
        EndpointRow { resource: Field::To(parse("Tasks")), ..EndpointRow::new("GET", "/tasks") };
    let (org, mode, rows) = (parse("acme"), PutMode::Import, vec![endpoint]);
    execute(&mut state, &envelope(Command::PutEndpoints { org, mode, rows }));
    let command = set_default("acme", "Empty");
    let expected = digest(&state, &command);
    with_planner(state, async |fixture| {
        fixture.send(create_till("t2")).await;
        let outdated = fixture.submit(envelope(command.clone()), Some(expected));
        sleep(MS).await;
        assert!(!outdated.is_finished(), "the conflict rests on an entry in flight");
        fixture.commit_all().await;
        assert_eq!(answer(outdated).await, "outdated");

        let expected = digest(&fixture.log.applied(), &command);
        let current = envelope(command);
        let matching = fixture.submit(current.clone(), Some(expected.clone()));
        sleep(MS).await;
        fixture.commit_all().await;
        assert_eq!(answer(matching).await, "revision 11");

        let retry = fixture.submit(current, Some(expected));
        sleep(MS).await;
        fixture.commit_all().await;
        assert_eq!(answer(retry).await, "revision 11", "a retry is not compared again");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_change_that_only_an_entry_in_flight_makes_valid_is_compared_too() {
    with_planner(initial_state(), async |fixture| {
        let submit = || fixture.submit(envelope(set_default("acme", "Late")), Some("0".to_owned()));
        let invalid = submit();
        sleep(MS).await;
        fixture.commit_all().await;
        assert_eq!(answer(invalid).await, "group_unknown");

        fixture.send(create_group("Late")).await;
        let unseen = submit();
        sleep(MS).await;
        fixture.commit_all().await;
        assert_eq!(answer(unseen).await, "outdated");
    })
    .await;
}

/// A pool that runs one job each time the test calls the returned function.
fn gated_pool() -> (BackgroundPool, impl AsyncFn(), tokio::runtime::Runtime) {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.max_blocking_threads(1).build().unwrap();
    let handle = runtime.handle().clone();
    // The pool's only thread waits at a gate, and a new gate is queued behind the waiting job.
    let close = move || {
        let (open, gate) = std::sync::mpsc::channel::<()>();
        let (arrive, arrived) = std::sync::mpsc::channel();
        handle.spawn_blocking(move || (arrive.send(()), gate.recv()));
        (open, arrived)
    };
    let gate = Mutex::new(close().0);
    let run_one = async move || {
        let (open, arrived) = close();
        drop(std::mem::replace(&mut *gate.lock(), open));
        arrived.recv().unwrap();
        sleep(MS).await;
    };
    (BackgroundPool::new(runtime.handle().clone()), run_one, runtime)
}

#[tokio::test(start_paused = true)]
async fn a_comparison_holds_back_its_own_organisation_only() {
    let (state, (pool, run_one, runtime)) = (initial_state(), gated_pool());
    let command = create_store("acme", "previewed");
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        let own = fixture.send(create_store("acme", "later")).await;
        let other = fixture.send(create_store("rival", "a")).await;
        fixture.commit_all().await;
        assert_eq!(answer(other).await, "revision 6");
        assert!(!previewed.is_finished() && !own.is_finished());

        run_one().await;
        fixture.commit_all().await;
        assert_eq!(answer(previewed).await, "revision 7");
        assert_eq!(answer(own).await, "revision 8");
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn a_comparison_is_repeated_if_the_state_changes_but_not_for_ever() {
    let (state, (pool, run_one, runtime)) = (initial_state(), gated_pool());
    let command = create_store("acme", "previewed");
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        sleep(MS).await;
        for attempt in 0..COMPARISONS_MAX {
            assert!(!previewed.is_finished());
            fixture.commit_elsewhere(create_group(&format!("Group {attempt}")));
            run_one().await;
        }
        assert_eq!(answer(previewed).await, ApiError::UNAVAILABLE);
        assert!(fixture.in_flight().is_empty());
    })
    .await;
    runtime.shutdown_background();
}

fn suspend(store: &str) -> Command {
    Command::Suspend { target: ObjectId::Store(parse("acme"), parse(store)) }
}

/// A state with these stores, and a change that takes an endpoint from those that are active.
fn state_and_lockout(stores: &[&str]) -> (State, Command) {
    let mut state = initial_state();
    for code in stores {
        execute(&mut state, &envelope(create_store("acme", code)));
    }
    execute(&mut state, &envelope(create_till("t1")));
    execute(&mut state, &envelope(create_group("Empty")));
    let endpoint =
        EndpointRow { resource: Field::To(parse("Tasks")), ..EndpointRow::new("GET", "/tasks") };
    let rows = vec![endpoint];
    let import = Command::PutEndpoints { org: parse("acme"), mode: PutMode::Import, rows };
    execute(&mut state, &envelope(import));
    (state, set_default("acme", "Empty"))
}

async fn is_committed(handle: JoinHandle<Proposed>) -> bool {
    answer(handle).await.starts_with("revision")
}

/// The message of a request that has failed without changing anything.
async fn failure(handle: JoinHandle<Proposed>) -> String {
    assert!(handle.is_finished(), "the request has no answer");
    match handle.await.unwrap() {
        Proposed::Failed(error) if error.code == ApiError::UNAVAILABLE => error.message,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn revocations_overtake_a_confirmation_which_commits_if_its_impact_is_the_same() {
    let stores = ["a", "b", "c", "d", "e"];
    let (state, _) = state_and_lockout(&stores);
    let (pool, run_one, runtime) = gated_pool();
    let command = create_group("Previewed");
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        let ordinary = fixture.send(create_store("acme", "later")).await;
        for code in stores {
            let revocation = fixture.send(suspend(code)).await;
            fixture.commit_all().await;
            assert!(is_committed(revocation).await);
        }
        assert!(!previewed.is_finished() && !ordinary.is_finished());

        run_one().await;
        fixture.commit_all().await;
        assert!(is_committed(previewed).await);
        assert!(is_committed(ordinary).await);
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn a_confirmation_that_revocations_keep_overtaking_fails_with_that_cause() {
    let stores = ["a", "b", "c"];
    let (state, command) = state_and_lockout(&stores);
    let (pool, _never_run, runtime) = gated_pool();
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        for code in stores {
            sleep(RESTARTING_MAX / 2).await;
            assert!(!previewed.is_finished());
            let revocation = fixture.send(suspend(code)).await;
            fixture.commit_all().await;
            assert!(is_committed(revocation).await);
        }
        assert!(failure(previewed).await.contains("revocations, kept overtaking"));
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn an_overtaken_confirmation_conflicts_if_its_impact_has_changed() {
    let (state, command) = state_and_lockout(&["a", "b"]);
    let (pool, run_one, runtime) = gated_pool();
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        let revocation = fixture.send(suspend("a")).await;
        fixture.commit_all().await;
        assert!(is_committed(revocation).await);

        run_one().await;
        fixture.commit_all().await;
        assert_eq!(answer(previewed).await, "outdated");
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn a_revocation_does_not_wait_for_the_digest_of_another_revocation() {
    let (state, _) = state_and_lockout(&["a", "b"]);
    let (pool, run_one, runtime) = gated_pool();
    let command = create_group("Previewed");
    let expected = digest(&state, &command);
    let expected_revocation = digest(&state, &suspend("a"));
    with_pool(state, pool, async |fixture| {
        let revocation = fixture.submit(envelope(suspend("a")), Some(expected_revocation));
        sleep(MS).await;
        let previewed = fixture.submit(envelope(command), Some(expected));
        let other = fixture.send(suspend("b")).await;
        fixture.commit_all().await;
        assert!(is_committed(other).await);

        run_one().await;
        fixture.commit_all().await;
        assert!(is_committed(revocation).await);
        assert!(!previewed.is_finished());

        run_one().await;
        fixture.commit_all().await;
        assert!(is_committed(previewed).await);
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn a_confirmation_gets_the_time_of_a_preview_and_its_retry_repeats_no_work() {
    let (state, command) = state_and_lockout(&["a"]);
    let (pool, run_one, runtime) = gated_pool();
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let confirmation = envelope(command);
        let first = fixture.submit(confirmation.clone(), Some(expected.clone()));
        sleep(DEADLINE_MAX - WAIT / 2).await;
        let retry = fixture.submit(confirmation, Some(expected));
        sleep(MS).await;

        run_one().await;
        // The entry has its own time for a quorum.
        sleep(WAIT * 3 / 4).await;
        fixture.commit_all().await;
        let first = answer(first).await;
        assert!(first.starts_with("revision"), "{first}");
        assert_eq!(answer(retry).await, first);
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn a_timeout_names_the_comparison_and_changes_nothing() {
    let state = initial_state();
    let (pool, _never_run, runtime) = gated_pool();
    let command = create_store("acme", "previewed");
    let expected = digest(&state, &command);
    with_pool(state, pool, async |fixture| {
        let previewed = fixture.submit(envelope(command), Some(expected));
        let held_back = fixture.send(create_store("acme", "held")).await;
        sleep(WAIT).await;
        assert!(failure(held_back).await.contains("an earlier change was still being compared"));

        sleep(DEADLINE_MAX).await;
        assert!(failure(previewed).await.contains("the change was still being compared"));

        // The abandoned comparison holds nothing back.
        fixture.send(create_store("acme", "later")).await;
        fixture.commit_all().await;
        assert_eq!(fixture.stores("acme"), ["later"]);
    })
    .await;
    runtime.shutdown_background();
}

#[tokio::test(start_paused = true)]
async fn the_upgrade_and_membership_changes_are_audited_once() {
    let state = State { cluster_version: ClusterVersion::V1, ..initial_state() };
    with_planner(state, async |fixture| {
        let event = |description: &str| ClusterEvent {
            request_id: new_request_id(NOW),
            actor: Actor::Credential(parse("operator-1")),
            at: NOW,
            description: description.into(),
            reason: None,
        };
        let upgrades = [0, 1].map(|_| {
            let event = Some(event("upgrade"));
            fixture.request(Request::RaiseVersion { to: ClusterVersion::V5, event })
        });
        sleep(MS).await;
        // A command of version 1, with a later timestamp, is ahead of the upgrade in the log.
        let command =
            Envelope { proposed_at: Tick(NOW.0 + 1), ..envelope(create_store("acme", "a")) };
        offline::replay(&mut fixture.log.0.lock().state, &encode_envelope(&command)).unwrap();
        fixture.commit_all().await;
        let state = fixture.log.applied();
        assert_eq!((state.cluster_version, state.revision.0), (ClusterVersion::V5, 7));
        assert_eq!(state.tick.0, NOW.0 + 1);
        for upgrade in upgrades {
            assert_eq!(answer(upgrade).await, "revision 7");
        }

        let added = event("cluster add 4");
        for _ in 0..2 {
            let recorded = fixture.request(Request::Event(added.clone()));
            sleep(MS).await;
            fixture.commit_all().await;
            assert_eq!(answer(recorded).await, "revision 8");
        }
        let duplicate = fixture.send(create_store("acme", "a")).await;
        fixture.commit_all().await;
        assert_eq!(answer(duplicate).await, "store_exists");
    })
    .await;
}

/// Plans `middle` between two valid commands, and checks that the entry reproduces the tip.
fn plan_between(middle: impl FnOnce(&mut Batch, &Envelope) -> Answer) -> (String, State) {
    let mut state = initial_state();
    let mut batch = Batch::new(state.clone());
    batch.add_command(&envelope(create_store("acme", "before")), Verdict::Matches);
    let answer = middle(&mut batch, &envelope(create_store("acme", "middle")));
    batch.add_command(&envelope(create_store("acme", "after")), Verdict::Matches);
    let entry = batch.finish();
    offline::replay(&mut state, &entry.payload).unwrap();
    assert_eq!(format!("{state:?}"), format!("{:?}", entry.tip.unwrap()));
    assert_eq!(state.orgs["acme"].stores.len(), 2);
    (summary(&answer.complete(state.revision, &[])), state)
}

#[test]
fn a_panic_while_planning_costs_one_request() {
    let (answer, state) = plan_between(|batch, envelope| {
        batch.add_command_with(envelope, Verdict::Matches, |_, _, _| panic!("injected")).0
    });
    assert_eq!(answer, ApiError::BAD_REQUEST);
    assert_eq!(state.requests.len(), initial_state().requests.len() + 2);
}

#[test]
fn an_oversized_step_is_rejected_and_the_rejection_is_recorded() {
    let (answer, state) = plan_between(|batch, envelope| {
        let oversized = |state: &State, submission: Submission<'_>, now| {
            let noise = (0..STEP_BYTES_MAX / 15).map(|_| RequestId(rand::random()).to_string());
            let actor_label = noise.collect::<String>().into();
            plan_submission(state, submission, now).map(|plan| Plan { actor_label, ..plan })
        };
        batch.add_command_with(envelope, Verdict::Matches, oversized).0
    });
    assert_eq!(answer, RejectionCode::TooMany.as_str());
    assert_eq!(state.requests.len(), initial_state().requests.len() + 3);
}

#[test]
fn a_change_whose_preview_was_rejected_cannot_take_effect() {
    let (answer, _) =
        plan_between(|batch, envelope| batch.add_command(envelope, Verdict::Rejected).0);
    assert_eq!(answer, RejectionCode::Conflict.as_str());
}

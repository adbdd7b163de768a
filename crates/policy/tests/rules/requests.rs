//! Requests: a repeated request is applied once, ids expire, and a change is refused if what it was
//! based on has changed.

use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::Class;
use bailiwick_policy::command::Envelope;
use bailiwick_policy::execute::{Known, execute, outcome_of};
use bailiwick_policy::ids::*;
use bailiwick_policy::limits::{REQUEST_AHEAD_MS, REQUEST_KEPT_MS, REQUESTS_OF_ORG_MAX};
use bailiwick_policy::outcome::{Code, Outcome, RejectionCode};
use bailiwick_policy::preview::preview;

fn code(outcome: &Outcome) -> Option<Code> {
    match outcome {
        Outcome::Rejected(rejection) => Some(rejection.code.clone()),
        Outcome::Committed { .. } => None,
    }
}

#[test]
fn a_repeat_applies_once_and_gets_the_first_answer() {
    let mut world = World::acme();
    for command in [create_group("Once", &[]), create_group("POS", &[]), default(Some("POS"))] {
        world.now += 1_000;
        let first = envelope(request(world.now, 1), operator(), world.now, command);
        let outcome = world.execute(&first).outcome;
        world.ok(suspend(store_id("north-1")));
        world.ok(resume(store_id("north-1")));
        let before = world.state.revision;
        let again = world.execute(&Envelope { proposed_at: Tick(world.now + 60_000), ..first });
        assert!(
            again.repeated
                && again.row.is_none()
                && again.changes.is_empty()
                && again.recorded.is_none()
        );
        assert_eq!((again.outcome, world.state.revision), (outcome, before));
    }
}

#[test]
fn another_actors_request_id_is_refused_and_says_nothing() {
    let mut world = World::acme();
    let id = request(world.now, 50);
    world.execute(&envelope(id, by("acme-ann"), world.now, create_group("Once", &[])));
    let taken = world.execute(&envelope(id, by("beta-ann"), world.now, create_group("Once", &[])));
    assert_eq!(code(&taken.outcome), Some(RejectionCode::RequestIdTaken.into()));
    assert!(!taken.repeated);
    assert_eq!(outcome_of(&world.state, &by("beta-ann"), id), Known::NotApplied);
    assert!(matches!(
        outcome_of(&world.state, &by("acme-ann"), id),
        Known::Applied(Outcome::Committed { .. })
    ));
}

#[test]
fn an_outcome_is_kept_for_a_day_of_replicated_time() {
    let mut world = World::acme();
    let id = request(world.now, 50);
    let first = envelope(id, operator(), world.now, create_group("Once", &[]));
    let last_moment = world.now + REQUEST_KEPT_MS;
    world.execute(&first);
    let again = world.execute(&Envelope { proposed_at: Tick(last_moment), ..first.clone() });
    assert!(again.repeated);
    let others = envelope(request(last_moment, 51), operator(), last_moment + 1, default(None));
    let evicted = world.execute(&others).evicted;
    assert!(evicted.contains(&id) && evicted.is_sorted());
    assert_eq!(world.state.requests_floor, id);
    let expired = world.execute(&first).outcome;
    assert_eq!(code(&expired), Some(RejectionCode::RequestExpired.into()));
    assert!(
        matches!(&expired, Outcome::Rejected(no) if no.message.contains("correct the client's clock")),
        "its maker's may be a day behind: {expired:?}"
    );
    assert_eq!(outcome_of(&world.state, &operator(), id), Known::Expired);
    assert_eq!(world.state.requests.len(), 1, "expired ids are not recorded");
}

#[test]
fn an_id_from_the_future_is_refused_until_its_time_comes() {
    let mut world = World::acme();
    let now = world.now;
    let early =
        envelope(request(now + REQUEST_AHEAD_MS + 1, 1), operator(), now, default(Some("Admin")));
    let refused = world.execute(&early);
    assert_eq!(
        (code(&refused.outcome), refused.recorded),
        (Some(RejectionCode::RequestAhead.into()), None)
    );
    assert_eq!(
        code(&world.execute(&Envelope { proposed_at: Tick(now + 1), ..early }).outcome),
        None
    );
}

/// One credential of one org sends as many requests as it can, with ids as far ahead as may be.
#[test]
fn nobody_pushes_out_the_outcomes_of_another_org() {
    let mut world = World::acme();
    let now = world.now;
    let honest = envelope(request(now, 50), by("acme-ann"), now, create_group("Once", &[]));
    let own_first = envelope(request(now, 51), by("beta-ann"), now, default(None));
    let committed = world.execute(&honest).outcome;
    world.execute(&own_first);
    let flood = |number: usize| {
        envelope(
            request(now + REQUEST_AHEAD_MS, 1_000 + number as u64),
            by("beta-gate"),
            now,
            default(None),
        )
    };
    for number in 0..REQUESTS_OF_ORG_MAX + 10 {
        world.execute(&flood(number));
    }

    let again = world.execute(&honest);
    assert!(again.repeated && again.changes.is_empty());
    assert_eq!(again.outcome, committed);
    assert_eq!(
        outcome_of(&world.state, &by("acme-ann"), honest.request_id),
        Known::Applied(committed)
    );
    let late = envelope(request(now, 52), by("acme-ann"), now, create_group("Late", &[]));
    assert_eq!(code(&world.execute(&late).outcome), None, "a slower clock is no reason to refuse");

    // The org that sent so many keeps its latest outcomes. Requests whose outcomes it lost aren't
    // applied again.
    assert_eq!(outcome_of(&world.state, &by("beta-ann"), own_first.request_id), Known::Expired);
    let expired = world.execute(&own_first);
    assert_eq!(
        (code(&expired.outcome), expired.recorded),
        (Some(RejectionCode::RequestExpired.into()), None)
    );
    assert!(world.execute(&flood(REQUESTS_OF_ORG_MAX)).repeated);
    assert_eq!(
        world.state.org_requests.get(&Some(id("beta"))).map(|own| own.len()),
        Some(REQUESTS_OF_ORG_MAX)
    );
}

#[test]
fn a_user_who_floods_loses_only_their_own_outcomes() {
    let mut world = two_owners();
    let now = world.now + 1_000;
    let send = |user: &str, number: usize| {
        envelope(request(now, number as u64), by(user), now, create_group("Once", &[]))
    };
    let (honest, first) = (send("acme-ann", 1), send("acme-sid", 2));
    world.execute(&honest);
    for number in 2..REQUESTS_OF_ORG_MAX + 10 {
        execute(&mut world.state, &send("acme-sid", number));
    }
    assert!(world.execute(&honest).repeated);
    assert_eq!(code(&world.execute(&first).outcome), Some(RejectionCode::RequestExpired.into()));
}

/// Data that is derived from outcomes is the same after they were loaded from a disk or a snapshot.
#[test]
fn shares_are_the_same_after_loading() {
    let mut world = World::acme();
    for credential in ["acme-ann", "beta-gate", "beta-ann"] {
        world.try_as(by(credential), default(Some("Admin")));
    }
    let mut loaded = world.state.clone();
    (loaded.requests, loaded.org_requests) = Default::default();
    world.state.requests.iter().for_each(|(id, recorded)| loaded.remember(*id, recorded.clone()));
    assert_eq!(loaded.org_requests, world.state.org_requests);
    assert_eq!(loaded.org_requests.len(), 3, "two orgs and the platform");
    let all: Vec<RequestId> = loaded.requests.keys().copied().collect();
    all.into_iter().for_each(|id| loaded.forget(id));
    assert!(loaded.requests.is_empty() && loaded.org_requests.is_empty());
}

#[test]
fn a_stamp_that_is_a_little_late_takes_time_nowhere() {
    let mut world = World::acme();
    let tick = world.state.tick;
    let late =
        envelope(request(world.now, 70), operator(), tick.0 - 60_000, create_group("Late", &[]));
    world.execute(&late);
    assert_eq!(world.state.tick, tick);
    assert_eq!(world.group("Late").meta.created_at, tick);
}

/// One entry stamped by a wrong clock must not have all requests refused until real time has caught
/// up.
#[test]
fn a_clock_that_was_days_ahead_stops_nobody_after_it() {
    let mut world = World::acme();
    let (now, ahead) = (world.now, world.now + 2 * REQUEST_KEPT_MS);
    let first = envelope(request(now, 71), operator(), now, create_group("Before", &[]));
    world.execute(&first);
    let wrong =
        world.execute(&envelope(request(now, 72), operator(), ahead, default(Some("Admin"))));
    assert_eq!(code(&wrong.outcome), Some(RejectionCode::RequestExpired.into()));
    let after =
        envelope(request(now + 1_000, 73), operator(), now + 1_000, create_group("After", &[]));
    assert_eq!(code(&world.execute(&after).outcome), None);
    assert_eq!(world.state.tick, Tick(now + 1_000));
    // An earlier request is still applied only once, or refused.
    let again = world.execute(&first);
    assert!(
        again.changes.is_empty()
            && (again.repeated
                || code(&again.outcome) == Some(RejectionCode::RequestExpired.into()))
    );
}

/// The second wrong entry removes the outcomes of the first, so that all ids up to those of the
/// wrong time count as forgotten.
#[test]
fn clocks_that_were_days_ahead_for_days_stop_nobody_after_them() {
    let mut world = World::acme();
    let now = world.now;
    let made = |world: &mut World, at: u64, number: u64| {
        let envelope = envelope(
            request(at, number),
            operator(),
            at + 5,
            create_group(&format!("g{number}"), &[]),
        );
        (code(&world.execute(&envelope).outcome), envelope)
    };
    let (_, before) = made(&mut world, now, 1);
    for (day, number) in (3..6).zip(2..) {
        assert_eq!(made(&mut world, now + day * 26 * 3_600_000, number).0, None);
    }
    let set_right = now + 27 * 3_600_000;
    // One that was on its way may be refused, and none after it.
    made(&mut world, set_right, 10);
    for (second, number) in (1..5).zip(11..) {
        let (refused, envelope) = made(&mut world, set_right + second * 1_000, number);
        assert_eq!(refused, None);
        assert!(world.execute(&envelope).repeated);
    }
    assert!(world.execute(&before).changes.is_empty(), "it isn't made twice");
}

/// A wildly wrong clock must not stop the replicas: an entry can be applied whatever its time.
#[test]
fn any_stamp_can_be_applied() {
    let mut world = World::acme();
    for stamp in [u64::MAX - 1, u64::MAX, u64::MAX / 2] {
        let outcome = world
            .execute(&envelope(request(world.now, stamp), operator(), stamp, default(None)))
            .outcome;
        assert_eq!(code(&outcome), Some(RejectionCode::RequestExpired.into()));
    }
}

#[test]
fn a_change_conflicts_only_if_what_it_read_has_changed() {
    let mut world = World::acme();
    let read = |world: &World, target: &ObjectId| {
        let revision = world.state.get(target).map_or(Revision(0), |object| object.meta().revision);
        vec![(target.clone(), revision)]
    };
    let absent = store_id("late-1");
    for (target, other, same) in [
        (
            store_id("north-1"),
            allocate(&["north-2"], Some("Admin")),
            allocate(&["north-1"], Some("Instore")),
        ),
        (absent.clone(), stores(&["late-2"]), stores(&["late-1"])),
    ] {
        let reads = read(&world, &target);
        world.ok(other);
        let try_with = |world: &mut World, number| {
            let mut envelope = envelope(
                request(world.now, number),
                operator(),
                world.now,
                create_group(&format!("g{number}"), &[]),
            );
            envelope.reads = reads.clone();
            world.execute(&envelope).outcome
        };
        let number = 100 + u64::from(target == absent);
        assert_eq!(
            code(&try_with(&mut world, number)),
            None,
            "another object's change is none of ours"
        );
        world.ok(same);
        match try_with(&mut world, number + 10) {
            Outcome::Rejected(rejection) => {
                assert_eq!(rejection.code, RejectionCode::Conflict);
                assert_eq!(*rejection.examples[0], target.to_string());
            }
            Outcome::Committed { .. } => unreachable!("{target} has changed"),
        }
    }
}

/// The reads of a preview are what the state held, without the effects of earlier commands in the
/// batch.
#[test]
fn a_batch_reads_what_was_there_before_it() {
    let world = World::acme();
    let endpoint = ObjectId::Endpoint(id("acme"), id("GET /v2/stores"));
    let again = endpoints(&[("GET", "/v2/stores", "Store", Class::Data)]);
    let batch = [
        remove(endpoint.clone()),
        again,
        stores(&["late-1"]),
        allocate(&["late-1"], Some("Admin")),
    ];
    let previewed = preview(&world.state, &operator(), &batch, Tick(world.now), false);
    assert_eq!(previewed.rejected, None);
    for (id, revision) in &previewed.reads {
        let there = world.state.get(id).map_or(Revision(0), |object| object.meta().revision);
        assert_eq!(*revision, there, "{id}");
    }
    let mut ids: Vec<&ObjectId> = previewed.reads.iter().map(|(id, _)| id).collect();
    let all = ids.len();
    ids.dedup();
    assert_eq!(ids.len(), all, "each once");
    assert!(ids.contains(&&endpoint));
}

#[test]
fn a_reason_given_is_text_and_goes_into_the_audit() {
    let mut world = World::acme();
    let mut envelope =
        envelope(request(world.now, 60), operator(), world.now, create_group("Why", &[]));
    envelope.reason = Some("a\u{202e}b".into());
    assert_eq!(code(&world.execute(&envelope).outcome), Some(RejectionCode::TextInvalid.into()));
    envelope.request_id = request(world.now, 61);
    envelope.reason = Some("ticket 7,\nasked by Ann".into());
    envelope.job = Some(request(1, 2));
    let row = world.execute(&envelope).row.expect("a row");
    assert_eq!((row.reason, row.job), (envelope.reason, envelope.job));
}

//! The recorded calls are exactly the permitted calls of stores and applications.

use std::collections::BTreeSet;

use bailiwick_decide::decide_noting;
use bailiwick_decide::evaluate::{codes, evaluate};
use bailiwick_decide::index::Index;
use bailiwick_decide::recent_uses::RecentUses;
use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::{World, empty_state, endpoints, id};
use bailiwick_model::access::{Class, Level};
use bailiwick_model::ids::{EndpointId, OrgCode};
use bailiwick_model::report::calls::Caller;
use bailiwick_model::request::{Request, Subject, Verdict};
use bailiwick_model::state::State;
use itertools::iproduct;
use proptest::collection::vec;
use proptest::prelude::*;

type Call = (OrgCode, Caller, EndpointId);

fn take(recent: &RecentUses) -> BTreeSet<Call> {
    let mut calls = BTreeSet::new();
    let dropped = recent.calls().take(|org, caller, endpoints| {
        calls.extend(endpoints.iter().map(|&it| (org.clone(), caller.clone(), it.clone())));
    });
    assert!(dropped.is_empty());
    calls
}

/// The record that a request should leave, according to the reference evaluator.
fn expected_call(state: &State, request: &Request<'_>) -> Option<Call> {
    let (decision, trace) = evaluate(state, request);
    let org = trace.org.filter(|_| decision.verdict() == Verdict::Permit)?;

    let caller = match request.subject {
        Subject::Store(_) | Subject::Till(_) => {
            Caller::Store(org.stores.get(codes(request.subject)?.0)?.code.clone())
        }
        Subject::Application(application) => Caller::Application(id(application)),
        Subject::User(_) => return None,
    };
    Some((org.org.org.clone(), caller, trace.endpoint?.id().clone()))
}

proptest! {
    #[test]
    fn permitted_calls_are_recorded_across_changes_and_collections(
        mut state in state(),
        steps in vec((vec(act(), 0..6), any::<bool>()), 1..6),
        questions in vec(question(), 4..24),
        inquiries in vec(inquiry(), 4..24),
    ) {
        let subjects = subjects();
        let mut requests = Vec::from_iter(inquiries.iter().map(Inquiry::request));
        for request in inquiries.iter().map(Inquiry::request) {
            requests.extend(APPLICATIONS.map(|it| Request { subject: Subject::Application(it), ..request }));
        }
        for request in questions.iter().map(Question::request) {
            let subjects = subjects.iter().filter_map(|it| Subject::parse(it).ok());
            requests.extend(subjects.map(|subject| Request { subject, ..request }));
        }

        let recent = RecentUses::new(5);
        let mut index = Index::build(&state);
        let mut expected = BTreeSet::new();
        for (acts, collects) in &steps {
            let changes = play(&mut state, acts);
            index.apply(&state, &changes);
            for request in &requests {
                decide_noting(&index, request, &recent);
                expected.extend(expected_call(&state, request));
            }

            if *collects {
                recent.forget();
                prop_assert_eq!(take(&recent), std::mem::take(&mut expected));
            }
        }
        prop_assert_eq!(take(&recent), expected);
    }
}

#[test]
fn uncollected_calls_keep_their_endpoint_when_endpoints_are_renumbered() {
    let mut world = World::acme();
    let recent = RecentUses::new(5);
    let call = |state: &State, path: &str| {
        let request = Request::call("acme", Subject::Till("north-1/t1"), "GET", path);
        decide_noting(&Index::build(state), &request, &recent);
    };

    // The new endpoint sorts just before the called one, and so takes its number.
    call(&world.state, "/v2/customers");
    world.ok(endpoints(&[("GET", "/v2/cards", "Customer", Class::Data)]));
    call(&world.state, "/v2/cards");

    let expected = ["GET /v2/cards", "GET /v2/customers"]
        .map(|endpoint| (id("acme"), Caller::Store(id("north-1")), id(endpoint)));
    assert_eq!(take(&recent), BTreeSet::from(expected));
}

#[test]
fn no_call_is_lost_while_callers_are_collected_and_released() {
    let stores = Vec::from_iter((0..300).map(|number| format!("s{number}")));
    let paths = Vec::from_iter((0..100).map(|number| format!("/p{number}")));

    let mut state = empty_state();
    state.put(&org("acme", true, Some("Admin")));
    state.put(&group("acme", "Admin", true, true, &[]));
    state.put(&resource("acme", "Points"));
    stores.iter().for_each(|code| state.put(&store("acme", code, true, None)));
    for path in &paths {
        state.put(&endpoint("acme", "GET", path, Some("Points"), Class::Data, Level::Read));
    }

    // Each call is made only once, and both threads write to the lines of all stores.
    let index = Index::build(&state);
    let recent = RecentUses::new(5);
    let call_everywhere = |paths: &[String]| {
        for (path, code) in iproduct!(paths, &stores) {
            let request = Request::call("acme", Subject::Store(code), "GET", path);
            decide_noting(&index, &request, &recent);
        }
    };

    let mut collected = BTreeSet::new();
    std::thread::scope(|scope| {
        let halves = paths.chunks(paths.len() / 2);
        let threads = Vec::from_iter(halves.map(|half| scope.spawn(move || call_everywhere(half))));
        while !threads.iter().all(|thread| thread.is_finished()) {
            recent.forget();
            collected.extend(take(&recent));
        }
    });
    collected.extend(take(&recent));

    assert_eq!(collected.len(), stores.len() * paths.len());
}

//! The recorded calls are exactly the permitted calls of stores and applications.

use std::collections::BTreeSet;

use bailiwick_decide::decide_noting;
use bailiwick_decide::evaluate::{codes, evaluate};
use bailiwick_decide::index::Index;
use bailiwick_decide::recent_uses::RecentUses;
use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::{World, endpoints, id};
use bailiwick_model::access::Class;
use bailiwick_model::ids::{EndpointId, OrgCode};
use bailiwick_model::report::calls::Caller;
use bailiwick_model::request::{Request, Subject, Verdict};
use bailiwick_model::state::State;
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

//! The index marks the same calls as the reference evaluator, for every combination of a store's
//! and the default's group, trial and open mode (AG-33).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::index::Index;
use bailiwick_decide::{decide, evaluate};
use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::{empty_state, id};
use bailiwick_model::access::{Class, Level, Levels, Narrow};
use bailiwick_model::ids::GroupId;
use bailiwick_model::object::{Object, Routes};
use bailiwick_model::request::{Reason, Request, Subject};
use bailiwick_model::state::State;
use itertools::iproduct;

const CHOICES: [Option<&str>; 4] = [None, Some("POS"), Some("Instore"), Some("Admin")];
const CALLS: [(&str, &str); 6] = [
    ("GET", "/customers"),
    ("GET", "/excluded"),
    ("POST", "/customers"),
    ("GET", "/points"),
    ("GET", "/scoped"),
    ("GET", "/open"),
];

/// A group, whether it is open, and a trial.
type Allocation = (Option<&'static str>, bool, Option<&'static str>);

fn catalogue() -> State {
    let mapped = |method, path, resource, level| {
        endpoint("acme", method, path, Some(resource), Class::Data, level)
    };
    let routed = |path, routes: Routes| {
        let mut object = endpoint("acme", "GET", path, None, Class::Data, Level::Read);
        if let Object::Endpoint(endpoint) = &mut object {
            Arc::make_mut(endpoint).routes = Some(routes.into());
        }
        object
    };
    let customers =
        |name, levels| group("acme", name, true, false, &[("Customer", Class::Data, levels)]);
    let except = Narrow::Except(vec![id("GET /excluded")]);

    let mut state = empty_state();
    for object in [
        org("acme", true, None),
        resource("acme", "Customer"),
        resource("acme", "Points"),
        mapped("GET", "/customers", "Customer", Level::Read),
        mapped("GET", "/excluded", "Customer", Level::Read),
        mapped("POST", "/customers", "Customer", Level::Write),
        mapped("GET", "/points", "Points", Level::Read),
        routed("/scoped", Routes { scopes: vec![id("order.order_read")], ..Routes::default() }),
        routed("/open", Routes { open: true, ..Routes::default() }),
        narrowing(customers("POS", Levels::R), &[Some(except)]),
        customers("Instore", Levels::W),
        group("acme", "Admin", true, true, &[]),
    ] {
        state.put(&object);
    }
    state
}

/// The org or store with a trial, and open if that is asked for.
fn allocated(mut object: Object, (_, is_open, trial): Allocation) -> Act {
    let trial: Option<GroupId> = trial.map(id);
    match &mut object {
        Object::Org(org) => Arc::make_mut(org).default_trial = trial,
        Object::Store(store) => Arc::make_mut(store).trial = trial,
        _other => {}
    }
    Act::Put(if is_open { observing(object) } else { object })
}

#[test]
fn the_index_marks_what_a_trial_would_deny() {
    let allocations: Vec<Allocation> = iproduct!(CHOICES, [false, true], CHOICES).collect();
    let stores = Vec::from_iter((0..allocations.len()).map(|number| format!("s{number}")));
    let mut state = catalogue();
    let mut advanced = Index::build(&state);
    let mut marks = BTreeSet::new();

    for (round, default) in allocations.iter().enumerate() {
        // Every store gets another allocation in each round, and its till is rewritten afterwards.
        let mut acts = vec![allocated(org("acme", true, default.0), *default)];
        for (code, own) in stores.iter().zip(allocations.iter().cycle().skip(round)) {
            acts.push(allocated(store("acme", code, true, own.0), *own));
            acts.push(Act::Put(till("acme", code, &format!("t{round}"), true)));
        }
        let changes = play(&mut state, &acts);
        advanced.apply(&state, &changes);
        let built = Index::build(&state);

        for (code, (method, path)) in iproduct!(&stores, CALLS) {
            let subject = format!("{code}/t{round}");
            let request = Request::call("acme", Subject::Till(&subject), method, path);
            let expected = evaluate::decide(&state, &request);

            let answers = [decide(&advanced, &request), decide(&built, &request)];
            assert_eq!(answers, [expected; 2], "{request:?} with the default {default:?}");
            marks.extend(expected.would_deny);
        }
    }

    let reasons =
        [Reason::ResourceNone, Reason::NeedsRead, Reason::NeedsWrite, Reason::EndpointExcluded];
    assert_eq!(marks, BTreeSet::from(reasons));
}

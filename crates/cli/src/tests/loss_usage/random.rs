//! Random traffic and random changes. The oracle knows nothing of records or classes: it keeps every
//! permitted call as it was made, and replays it on the policy that a change would lead to.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_fixtures::people::{create_set, give, put_users, user_row};
use bailiwick_fixtures::sequences::{command, parsed, world_of_own_endpoints};
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::Narrow;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::decide::evaluate::{MatchedEndpoint, decide};
use bailiwick_policy::decide::request::{Request, Subject, Verdict};
use bailiwick_policy::ids::{EndpointId, ObjectId, StoreCode, Tick};
use bailiwick_policy::impact::{Evidence, Loss, LossUsage};
use bailiwick_policy::object::{CredentialKind, Delta, Object};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::report::calls::Caller;
use bailiwick_policy::state::State;
use bailiwick_reads::calls::CallTable;
use bailiwick_rpc::api::{PreviewReply, PreviewRequest, encode_command};
use futures::FutureExt;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, TestRunner};

use super::MINUTE_MS;
use crate::api::Api;
use crate::testing::Fake;

const STORES: [&str; 3] = ["a", "north-1", "north-2"];
const TILLS: [&str; 2] = ["t1", "9"];
const GROUPS: [&str; 4] = ["Admin", "POS", "Kiosk", "Lobby"];
const RESOURCES: [&str; 3] = ["Customer", "Points", "Store"];
const TEMPLATES: [&str; 5] = ["/v2/a", "/v2/{x}", "/v2/{x}/b", "/v2/c/b", "/v2/{x+}"];
const PATHS: [&str; 4] = ["/v2/a", "/v2/c", "/v2/a/b", "/v2/c/b"];
const OPERATOR: &str = "operator-1";
/// The credential of a user who administers access groups, but sees only [`OWN_STORE`].
const STORE_ADMIN: &str = "acme-lee";
const OWN_STORE: &str = "a";

/// A call as it was made.
#[derive(Clone, Debug)]
struct Call {
    store: StoreCode,
    till: Option<&'static str>,
    method: &'static str,
    path: &'static str,
}

/// Some traffic, perhaps a restart, and then a change.
#[derive(Clone, Debug)]
struct Step {
    traffic: Vec<Call>,
    restarts: bool,
    change: Vec<Command>,
}

/// A permitted call, with its template and its time.
struct Made {
    call: Call,
    template: EndpointId,
    at: Tick,
}

/// One node, with the rows that it has saved.
struct Node {
    table: CallTable,
    disk: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// A change, and what came before it.
struct Case<'a> {
    before: &'a State,
    after: &'a State,
    calls: Vec<&'a Made>,
    /// Whether no template has changed so far, and the change is about no till.
    is_plain: bool,
}

/// How often each kind of evidence was given to each viewer.
type Tally = BTreeMap<(&'static str, Evidence), usize>;

impl Call {
    fn is_permitted(&self, state: &State) -> bool {
        let subject = match self.till {
            Some(till) => format!("till:{}/{till}", self.store),
            None => format!("store:{}", self.store),
        };
        let subject = Subject::parse(&subject).unwrap();
        let request = Request::call("acme", subject, self.method, self.path);
        decide(state, &request).verdict() == Verdict::Permit
    }

    fn template(&self, state: &State) -> EndpointId {
        let org = &state.orgs["acme"];
        MatchedEndpoint::find(&state.platform, org, self.method, self.path).unwrap().id().clone()
    }
}

impl Node {
    fn new(since: Tick) -> Self {
        Self { table: CallTable::new(since), disk: BTreeMap::new() }
    }

    fn record(&mut self, state: &State, made: &Made) {
        let caller = Caller::Store(made.call.store.clone());
        self.table.record(&state.orgs["acme"], &caller, [&made.template], made.at);
    }

    fn restart(&mut self, now: Tick) {
        self.table.close(now);
        for (key, value) in self.table.take_changes(usize::MAX) {
            match value {
                Some(value) => self.disk.insert(key, value),
                None => self.disk.remove(&key),
            };
        }
        self.table = CallTable::load(self.disk.clone(), Tick(0), Tick(0), now).unwrap();
    }
}

fn call() -> impl Strategy<Value = Call> {
    let till = proptest::option::weighted(0.8, select(&TILLS[..]));
    let method = select(&["GET", "GET", "POST", "POST", "HEAD"][..]);
    (parsed(&STORES), till, method, select(&PATHS[..]))
        .prop_map(|(store, till, method, path)| Call { store, till, method, path })
}

fn add_endpoint() -> impl Strategy<Value = Command> {
    (select(&["GET", "POST"][..]), select(&TEMPLATES[..]), select(&RESOURCES[..])).prop_map(
        |(method, path, resource)| {
            put_endpoints(PutMode::Import, vec![endpoint_row(method, path, resource)])
        },
    )
}

/// Any command, but mostly one that can take access away.
fn change() -> impl Strategy<Value = Vec<Command>> {
    let store = || select(&STORES[..]);
    let group = || select(&GROUPS[..]);
    let template =
        || parsed::<EndpointId>(&["GET /v2/a", "POST /v2/a", "POST /v2/{}", "GET /v2/{}/b"]);
    let removal = || {
        template().prop_map(|it| Command::Remove {
            target: ObjectId::Endpoint(id("acme"), it),
            force: true,
        })
    };
    let own_group = || select(&["Kiosk", "Lobby"][..]);
    let cell = (own_group(), select(&RESOURCES[..]), select(&["R", "W", "RW"][..]));

    let single = prop_oneof![
        4 => command(),
        4 => (vec(store(), 1..3), group()).prop_map(|(stores, it)| allocate(&stores, Some(it))),
        1 => group().prop_map(|it| default(Some(it))),
        3 => cell.prop_map(|(group, resource, levels)| edit_group(group, &[(resource, levels)])),
        1 => (own_group(), template())
            .prop_map(|(group, it)| narrowed(group, "Customer", "RW", Narrow::Except(vec![it]))),
        2 => (store(), select(&TILLS[..]), store()).prop_map(|(a, till, b)| move_till(a, till, b)),
        1 => store().prop_map(|store| suspend(till_id(store, "t1"))),
        1 => add_endpoint(),
        1 => removal(),
    ];
    prop_oneof![
        10 => single.prop_map(|command| vec![command]),
        1 => (removal(), add_endpoint()).prop_map(|(old, new)| vec![old, new]),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    (vec(call(), 0..12), prop::bool::weighted(0.2), change())
        .prop_map(|(traffic, restarts, change)| Step { traffic, restarts, change })
}

fn world() -> World {
    let mut world = world_of_own_endpoints();
    let everything = RESOURCES.map(|resource| (resource, "RW"));
    let lee = CredentialKind::User { org: id("acme"), user: id("lee") };
    for command in [
        stores(&["north-2"]),
        tills(&[("north-2", "9"), ("a", "9")]),
        create_group("Kiosk", &everything),
        create_group("Lobby", &[("Customer", "R")]),
        default(Some("Kiosk")),
        create_set("Groups", &[("Administration/Access groups", "VCED")]),
        create_set("Shop", &[("Administration/Stores", "VCED")]),
        put_users(PutMode::Create, vec![user_row("lee", &["org"])]),
        give("lee", "Groups", "org"),
        give("lee", "Shop", &format!("store:{OWN_STORE}")),
        credential(STORE_ADMIN, lee, 90),
    ] {
        world.ok(command);
    }
    world
}

/// Previews a change through the read that nodes serve.
fn preview(world: &World, node: &Node, viewer: &str, change: &[Command]) -> PreviewReply {
    let fake = Fake::at(world.now).acting_as(id(viewer));
    fake.state.set(world.state.clone());
    fake.calls.set(node.table.clone());

    let commands = change.iter().map(|command| encode_command(command).unwrap()).collect();
    let request = PreviewRequest { commands, without_impact: false, at_least: None };
    let api: &dyn Api = &fake;
    api.call(request).now_or_never().expect("nothing waits").unwrap()
}

impl Case<'_> {
    fn check(&self, usage: Option<&LossUsage>) -> Result<(), TestCaseError> {
        let losses = usage.iter().flat_map(|usage| &usage.losses);
        let losses = Vec::from_iter(losses.filter(|loss| loss.endpoints > 0));

        self.check_none_is_missed(&losses)?;
        self.check_none_is_invented(&losses)?;
        if self.is_plain { self.check_exactly(&losses) } else { Ok(()) }
    }

    /// Every call that stops working is reported as in use, or as possibly so.
    fn check_none_is_missed(&self, losses: &[&Loss]) -> Result<(), TestCaseError> {
        for Made { call, template: recorded, at } in &self.calls {
            if !call.is_permitted(self.before) || call.is_permitted(self.after) {
                continue;
            }

            // A template that is created again hides what its predecessor has matched.
            let present = self.before.orgs["acme"].endpoints.get(recorded);
            let is_hidden = present.is_some_and(|it| it.meta.created_at > *at);
            let template = call.template(self.before);
            let mut naming = losses.iter().filter(|it| it.endpoint_examples.contains(&template));
            let is_reported = naming.any(|it| it.last.is_some() || (is_hidden && it.since > *at));
            prop_assert!(is_reported, "{:?} breaks unannounced: {:#?}", call, losses);
        }
        Ok(())
    }

    /// For every endpoint that is reported as in use, a recorded call is denied.
    fn check_none_is_invented(&self, losses: &[&Loss]) -> Result<(), TestCaseError> {
        let used = losses.iter().filter(|loss| loss.evidence == Evidence::Used);
        for template in used.flat_map(|loss| &loss.endpoint_examples) {
            let mut calls = self.calls.iter().filter(|made| made.template == *template);
            prop_assert!(calls.any(|it| !it.call.is_permitted(self.after)), "{}", template);
        }
        Ok(())
    }

    /// Where the records are as good as the calls, there is no doubt, and every figure is exact.
    fn check_exactly(&self, losses: &[&Loss]) -> Result<(), TestCaseError> {
        let broken = Vec::from_iter(self.calls.iter().filter(|made| {
            let by_store = Call { till: None, ..made.call.clone() };
            by_store.is_permitted(self.before) && !by_store.is_permitted(self.after)
        }));

        for loss in losses {
            let calls = broken.iter().filter(|it| loss.endpoint_examples.contains(&it.template));
            let stores = calls.clone().map(|made| format!("store:{}", made.call.store));
            let stores = BTreeSet::from_iter(stores);
            let last = calls.map(|made| Tick(made.at.0 - made.at.0 % MINUTE_MS)).max();

            let named = BTreeSet::from_iter(loss.examples.iter().map(ToString::to_string));
            prop_assert_eq!((loss.subjects, loss.last), (stores.len() as u64, last), "{:?}", loss);
            prop_assert_eq!(named, stores);
            prop_assert_eq!(loss.evidence == Evidence::Used, last.is_some(), "{:?}", loss);
        }
        Ok(())
    }
}

/// Applies a change as the operator. Returns `None` if any part of it is rejected.
fn applied(world: &World, change: &[Command]) -> Option<(World, Vec<Delta>)> {
    let mut world = world.clone();
    let mut deltas = Vec::new();
    for command in change {
        let executed = world.try_as(operator(), command.clone());
        let Outcome::Committed { .. } = executed.outcome else { return None };
        deltas.extend(executed.changes);
    }
    Some((world, deltas))
}

fn play(mut world: World, steps: &[Step], tally: &mut Tally) -> Result<(), TestCaseError> {
    let mut node = Node::new(Tick(world.now));
    // The node as it would be if only the admin's own store had ever called.
    let mut own_node = Node::new(Tick(world.now));
    let mut made = Vec::new();
    let mut has_same_templates = true;

    for Step { traffic, restarts, change } in steps {
        world.now += 2 * MINUTE_MS;
        for call in traffic.iter().filter(|call| call.is_permitted(&world.state)) {
            let template = call.template(&world.state);
            let new = Made { call: call.clone(), template, at: Tick(world.now) };
            node.record(&world.state, &new);
            if call.store.as_str() == OWN_STORE {
                own_node.record(&world.state, &new);
            }
            made.push(new);
        }

        world.now += 2 * MINUTE_MS;
        if *restarts {
            node.restart(Tick(world.now));
        }

        // A store that does not exist makes no records, although it can call public endpoints.
        made.retain(|it| world.acme_state().stores.contains_key(&it.call.store));
        let Some((next, deltas)) = applied(&world, change) else { continue };
        let objects = || deltas.iter().filter_map(Delta::object);
        if deltas.iter().filter_map(Delta::org).any(|org| org.as_str() != "acme") {
            continue;
        }
        has_same_templates &= !objects().any(|it| matches!(it, Object::Endpoint(_)));
        let org = world.acme_state();
        let is_plain = has_same_templates
            && !objects().any(|it| matches!(it, Object::Till(_)))
            && made.iter().all(|it| org.is_open(&org.stores[&it.call.store]));

        let can_sign_in = |it: &&str| Viewer::of_credential(&world.state, &id(it)).is_some();
        for viewer in [OPERATOR, STORE_ADMIN].into_iter().filter(can_sign_in) {
            let reply = preview(&world, &node, viewer, change);
            if reply.rejected.is_some() {
                continue;
            }

            let mut calls = Vec::from_iter(&made);
            if viewer == STORE_ADMIN {
                calls.retain(|it| it.call.store.as_str() == OWN_STORE);
                prop_assert_eq!(&reply, &preview(&world, &own_node, viewer, change));
            }
            let case = Case { before: &world.state, after: &next.state, calls, is_plain };
            case.check(reply.usage.as_deref())?;

            for loss in reply.usage.iter().flat_map(|usage| &usage.losses) {
                *tally.entry((viewer, loss.evidence)).or_default() +=
                    usize::from(loss.endpoints > 0);
            }
        }
        world = next;
    }
    Ok(())
}

#[test]
fn the_losses_called_used_are_those_whose_recorded_calls_the_new_policy_denies() {
    let world = world();
    let tally = RefCell::new(Tally::new());

    let config = Config { cases: 60, failure_persistence: None, ..Config::default() };
    let result = TestRunner::new(config)
        .run(&vec(step(), 8..16), |steps| play(world.clone(), &steps, &mut tally.borrow_mut()));
    if let Err(failure) = result {
        panic!("{failure}");
    }

    let tally = tally.into_inner();
    for key in [
        (OPERATOR, Evidence::Used),
        (OPERATOR, Evidence::OtherTemplate),
        (OPERATOR, Evidence::PartlyLost),
        (OPERATOR, Evidence::NotUsed),
        (STORE_ADMIN, Evidence::Used),
        (STORE_ADMIN, Evidence::Incomplete),
    ] {
        assert!(tally.get(&key).is_some_and(|count| *count > 0), "no {key:?} in {tally:?}");
    }
}

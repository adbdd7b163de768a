//! The reports equal the reference evaluator, after random changes of rules, hours, memberships and
//! places.

use std::collections::BTreeSet;

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::places;
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::command::{Actor, Command, PutMode, Verb};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::entitlements::Entitlement;
use bailiwick_policy::impact::{Impact, impact};
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::place::{Bounds, Place, cover};
use bailiwick_policy::report::actions;
use bailiwick_policy::report::holders::period::PeriodSearch;
use bailiwick_policy::report::holders::{NamedPlace, RequestedAccess, Source};
use bailiwick_policy::report::who_can::PageOf;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::json;

use super::{holders, previewed, requested};
use crate::conditions::apply;

const ACTION: &str = "action:pay/issue";
const USERS: [&str; 5] = ["ann", "joe", "kim", "lee", "nor"];
const GROUPS: [&str; 2] = ["cashiers", "managers"];
/// The places that changes name.
const NAMED: [&str; 6] =
    ["zone:coast", "zone:north", "zone:south", "concept:outlet", "store:nice", "store:york"];
/// No change names these stores, so each place keeps a store that nothing else covers.
const FIXED: [&str; 5] = ["store:bay", "store:deal", "store:pau", "store:mall", "store:web"];
const WINDOWS: [&str; 3] = ["Mon 08:00-12:00", "Mon 10:00-16:00", "Mon 08:00-16:00"];
const HOLIDAY: &str = "2025-06-23";
/// In London and in Paris, these lie in every window, in some, in none, and on the holiday.
const TIMES: [&str; 5] = [
    "2025-06-16T09:30:00Z",
    "2025-06-16T07:30:00Z",
    "2025-06-16T12:30:00Z",
    "2025-06-16T19:30:00Z",
    "2025-06-23T09:30:00Z",
];

/// The chain with a nested zone, a concept, hours, a rule, a loan, and a table for the managers.
fn retailer(history: Vec<Command>) -> World {
    let store = |name: &str, zone: Option<&str>, concept: Option<&str>| json!({"name": name, "zone": zone, "concept": concept, "details": {"time_zone": "Europe/London"}});
    let tests = ["resource.amount >= 0", "resource.amount <= 30"];
    let row = json!({"action": "issue", "require": tests, "scopes": ["pay.small"]});
    let file = json!({
        "zones": {"coast": {"name": "Coast", "parent": "north"}},
        "concepts": {"outlet": {"name": "Outlet"}},
        "stores": {
            "bay": store("Bay", Some("coast"), None),
            "pau": store("Pau", Some("south"), None),
            "mall": store("Mall", None, Some("outlet")),
            "web": store("Web", None, None),
            "york": store("York", Some("north"), Some("outlet")),
        },
        "entities": {"pay": "Pay"},
        "scopes": {"pay.small": {}},
        "action-tables": {"pay": {"properties": {"resource.amount": "number"}, "rows": [row]}},
        "access-controls": {"till": {"name": "Till", "scopes": ["pay.small"]}},
        "user-groups": {"managers": {"name": "Managers", "controls": [{"id": "till"}]}},
    });

    let mut world = chain();
    world.ok(apply(&world, file));
    world.ok(weekly_hours("org", &[WINDOWS[0]]));
    world.ok(rule("a", "cashiers", "pay/issue", &["store is open", "resource.amount in 0..50"]));
    world.ok(rule("unrelated", "cashiers", "sale/void", &[]));
    world.ok(loan("joe", "managers", "store:nice", days(0, 1)));

    // Some random changes are refused, such as an exception outside its rule's places.
    for command in history {
        world.try_as(operator(), command);
    }
    world
}

fn period() -> impl Strategy<Value = Bounds> {
    select(vec![Bounds::ALWAYS, Bounds::ALWAYS, Bounds::ALWAYS, days(0, 1), days(1, 2)])
}

fn any_rule() -> impl Strategy<Value = Command> {
    let limit = select(&["resource.amount in 0..30", "resource.amount in 0..50"]);
    let tests = (limit, subsequence(&["store is open"], 0..=1));
    let extent = (subsequence(&NAMED, 0..=1), subsequence(&NAMED, 0..=2), period());
    (select(&["a", "b", "c"]), select(&GROUPS), tests, extent).prop_map(
        |(name, group, (limit, mut tests), (at, except, bounds))| {
            tests.push(limit);
            let unlimited = terms(group, "pay/issue", &tests);
            set_rule(
                name,
                RuleTerms { at: places(&at), except: places(&except), bounds, ..unlimited },
            )
        },
    )
}

fn any_hours() -> impl Strategy<Value = Command> {
    let place = || select(&["zone:coast", "zone:north", "zone:south", "store:york"]);
    prop_oneof![
        4 => (place(), select(&WINDOWS)).prop_map(|(at, window)| weekly_hours(at, &[window])),
        1 => select(&WINDOWS).prop_map(|window| weekly_hours("org", &[window])),
        1 => place().prop_map(|at| dated_hours(at, HOLIDAY, &[])),
        1 => place().prop_map(|at| remove_hours(at, None)),
    ]
}

fn any_change() -> impl Strategy<Value = Command> {
    let member = || (select(&USERS[1..]), select(&GROUPS));
    let lend = |((user, group), at, bounds)| loan(user, group, at, bounds);
    let assign = |((user, group), verb)| staff(group, verb, &[user]);
    let relocate = |(store, zone)| move_store(store, zone);
    let nest = |parent| put_zones(PutMode::Edit, &[("coast", parent)]);
    prop_oneof![
        6 => any_rule(),
        1 => select(&["a", "b"]).prop_map(remove_rule),
        2 => subsequence(&NAMED, 0..=2).prop_map(|except| rule_except("a", &except)),
        4 => any_hours(),
        4 => (member(), select(&NAMED), period()).prop_map(lend),
        1 => (member(), select(&[Verb::Add, Verb::Remove])).prop_map(assign),
        3 => (select(&["nice", "york"]), select(&["coast", "north", "south"])).prop_map(relocate),
        1 => select(&["north", "south"]).prop_map(nest),
    ]
}

/// Changes after which some places may be suspended.
fn history() -> impl Strategy<Value = Vec<Command>> {
    let closing =
        select(vec![suspend(store_id("york")), resume(store_id("york")), suspend(user_id("lee"))]);
    vec(prop_oneof![15 => any_change(), 1 => closing], 12..24)
}

/// Every request that a user is permitted, as its place, the day of the clock, its time and amount.
fn permitted(world: &World, user: &str) -> BTreeSet<(&'static str, u64, &'static str, u8)> {
    let mut world = world.clone();
    let mut all = BTreeSet::new();
    for (number, time) in (0..3).flat_map(|number| TIMES.map(|time| (number, time))) {
        world.state.clock = day(number);
        world.now = parse_time(time).expect("a time").0;
        for place in NAMED.into_iter().chain(FIXED).chain(["org"]) {
            for amount in [30, 50] {
                if world.allows(&format!("{user} pay/issue {place} resource.amount={amount}")) {
                    all.insert((place, number, time, amount));
                }
            }
        }
    }
    all
}

/// The stores within a place at which a user is permitted any request at present.
fn permitted_stores(world: &World, user: &str, within: &Place) -> Vec<&'static str> {
    let mut world = world.clone();
    world.now = parse_time(TIMES[0]).expect("a time").0;

    let mut stores = open_stores(&world, std::slice::from_ref(within));
    stores.retain(|store| world.allows(&format!("{user} pay/issue {store} resource.amount=1")));
    stores
}

fn open_stores(world: &World, within: &[Place]) -> Vec<&'static str> {
    let org = world.acme_state();
    let stores = NAMED.into_iter().chain(FIXED).filter(|place| place.starts_with("store:"));
    stores.filter(|it| org.is_place_open(&id(it)) && cover(within, org, &id(it))).collect()
}

/// The actions that an impact lists as a user's gains or else losses, and whether it lists all.
fn listed<'a>(found: &'a Impact, user: &str, is_gain: bool) -> (Vec<&'a Entitlement>, bool) {
    let subject = format!("user:{user}").into();
    let mut all = Vec::new();
    let mut is_complete = true;
    for row in found.people.iter().filter(|row| row.examples.contains(&subject)) {
        let (examples, count) = if is_gain {
            (&row.gained_examples, row.gained)
        } else {
            (&row.lost_examples, row.lost)
        };
        all.extend(examples.iter().filter(|it| it.to_string().starts_with("action pay/")));
        is_complete &= examples.len() as u64 == count;
    }
    (all, is_complete)
}

fn describe(subject: &str, place: &NamedPlace, through: &[Source], tests: &[String]) -> String {
    format!("{subject} {} {through:?} {tests:?}", place.id)
}

fn grants(world: &World, requested: &RequestedAccess<'_>) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for row in holders(world, requested).expect("holders") {
        for grant in &row.grants {
            let at = |place| describe(&row.subject, place, &grant.through, &grant.obligations);
            all.extend(grant.places.iter().map(at));
        }
    }
    all
}

fn any_place() -> impl Strategy<Value = &'static str> {
    prop_oneof![Just("org"), select(&NAMED)]
}

proptest! {
    #[test]
    fn a_preview_names_exactly_the_places_at_which_checks_change(
        history in history(),
        commands in vec(any_change(), 1..3),
    ) {
        let before = retailer(history);
        let mut after = before.clone();
        let mut changes = Vec::new();
        for command in commands {
            changes.extend(after.try_as(operator(), command).changes);
        }
        let found = impact(&before.state, &after.state, &changes);

        for user in USERS {
            let [could, can] = [&before, &after].map(|world| permitted(world, user));
            for (is_gain, world, changed) in [(false, &before, &could - &can), (true, &after, &can - &could)] {
                let (shown, is_complete) = listed(&found, user, is_gain);
                let covers = |one: &Entitlement, place| one.place.covers(world.acme_state(), &id(place));
                for request in changed.iter().filter(|_| is_complete) {
                    let is_shown = shown.iter().any(|one| covers(one, request.0));
                    prop_assert!(is_shown, "{} {} {:?} {:#?}", user, is_gain, request, found.lines());
                }
                for one in shown {
                    let occurs = changed.iter().any(|request| covers(one, request.0));
                    prop_assert!(occurs, "{} {} {}", user, is_gain, one);
                }
            }
        }
    }

    #[test]
    fn a_narrowed_impact_equals_that_of_comparing_everybody(
        history in history(),
        commands in vec(any_change(), 4),
    ) {
        let world = retailer(history);
        for command in commands {
            let mut planned = previewed(&world, command);
            let mut after = world.state.clone();
            planned.changes.iter().for_each(|change| after.apply(change));

            // A user who is among the changes is compared in full.
            for user in world.acme_state().users.values() {
                let object = Some(Object::User(user.clone()));
                planned.changes.push(Delta { before: object.clone(), after: object });
            }
            prop_assert_eq!(planned.impact, impact(&world.state, &after, &planned.changes));
        }
    }

    #[test]
    fn who_can_and_what_can_list_exactly_the_permitted_stores(history in history(), within in any_place()) {
        let world = retailer(history);
        let rows = holders(&world, &requested(ACTION, Some(within))).unwrap();

        for user in USERS {
            let expected = permitted_stores(&world, user, &id(within));
            let row = rows.iter().find(|row| row.subject == format!("user:{user}"));
            let named = row.into_iter().flat_map(|row| &row.grants).flat_map(|grant| &grant.places);
            let named = Vec::from_iter(named.map(|place| id(&place.id)));
            prop_assert_eq!(row.is_some(), !expected.is_empty(), "{} {:?}", user, row);
            prop_assert_eq!(open_stores(&world, &named), expected, "{} {:?}", user, row);

            let rights = actions::of_subject(&world.state, world.acme_state(), Subject::User(user), None, true);
            let of_action = rights.into_iter().filter(|right| right.entity.as_str() == "pay");
            let named = Vec::from_iter(of_action.flat_map(|right| right.places));
            prop_assert_eq!(open_stores(&world, &named), permitted_stores(&world, user, &Place::Org));
        }
    }

    #[test]
    fn a_search_over_a_period_equals_who_can_at_each_revision(history in history(), within in any_place()) {
        let requested = requested(ACTION, Some(within));
        let ticks = [1, 2].map(|number| (Actor::System, Command::Tick { to: day(number) }));

        let mut world = retailer(Vec::new());
        let mut expected = vec![(world.state.revision, grants(&world, &requested))];
        let mut log = Vec::new();
        for (actor, command) in history.into_iter().map(|it| (operator(), it)).chain(ticks) {
            if let Command::Tick { to } = command {
                world.now = to.0;
            }
            log.extend(world.try_as(actor, command).row);
            expected.push((world.state.revision, grants(&world, &requested)));
        }

        let page = PageOf { kind: None, after: None, rows: 10_000 };
        let mut search = PeriodSearch::new(&PolicyView::new(world.state), &requested, &page).unwrap();
        log.iter().rev().for_each(|row| search.undo(row, true));
        let (tenures, _) = search.finish();

        for (revision, grants) in expected {
            let held = tenures.iter().filter(|it| {
                it.granted.as_ref().is_none_or(|cause| cause.revision <= revision)
                    && it.ended.as_ref().is_none_or(|cause| cause.revision > revision)
            });
            let held = held.map(|it| describe(&it.subject, &it.place, &it.through, &it.obligations));
            prop_assert_eq!(BTreeSet::from_iter(held), grants, "at {}", revision);
        }
    }
}

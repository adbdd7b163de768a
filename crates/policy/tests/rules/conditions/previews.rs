//! A preview evaluates only the users and places that a change can affect, and misses nothing.

use bailiwick_fixtures::world::{World, operator};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::impact::{Impact, impact};
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::{Value as Json, json};

use super::{PLACES, USERS, apply, build, cases, group, shop, table};

/// Previews a policy file. Returns the state after it, its changes and their impact.
fn previewed(world: &World, file: Json) -> (State, Vec<Delta>, Impact) {
    let command = apply(world, file);
    let planned = preview(&world.state, &operator(), &[command], world.state.tick, true);
    assert!(planned.rejected.is_none(), "{:?}", planned.rejected);

    let mut after = world.state.clone();
    planned.changes.iter().for_each(|change| after.apply(change));
    (after, planned.changes, planned.impact)
}

/// A user with some memberships, of which each may start or end later.
fn user() -> impl Strategy<Value = Json> {
    let memberships = vec![
        json!({"id": "staff"}),
        json!({"id": "seasonal", "until": "2031-01-01T00:00:00Z"}),
        json!({"id": "trainees", "from": "2030-01-01T00:00:00Z"}),
    ];
    (select(&PLACES), subsequence(memberships, 0..=3)).prop_map(
        |(place, groups)| json!({"name": "User", "type": "standard", "places": [place], "groups": groups}),
    )
}

/// A shop with more user groups, and enough users for some to be alike.
fn staffed_shop() -> impl Strategy<Value = Json> {
    (shop(), group(), group(), vec(user(), 8)).prop_map(|(mut file, seasonal, trainees, users)| {
        for (id, mut group) in [("seasonal", seasonal), ("trainees", trainees)] {
            group["name"] = json!(id);
            file["user-groups"][id] = group;
        }
        for (number, user) in users.into_iter().enumerate() {
            file["users"][format!("w{number}")] = user;
        }
        file
    })
}

/// Moves of stores and zones, each as the path of a field in the file and its new value.
fn moves() -> impl Strategy<Value = Vec<([&'static str; 3], &'static str)>> {
    let all = vec![
        (["stores", "s0", "zone"], "west"),
        (["stores", "s1", "concept"], "outlet"),
        (["stores", "s4", "zone"], "east"),
        (["zones", "east", "parent"], "west"),
    ];
    subsequence(all, 0..=2)
}

fn edited(mut file: Json, table: Option<Json>, moves: &[([&str; 3], &str)]) -> Json {
    if let Some(table) = table {
        file["action-tables"]["pay"] = table;
    }
    for &([section, id, field], value) in moves {
        file[section][id][field] = json!(value);
    }
    file
}

proptest! {
    #[test]
    fn a_narrowed_impact_equals_that_of_comparing_everybody(
        file in staffed_shop(),
        table in option::weighted(0.7, table()),
        moves in moves(),
        closes_a_store in any::<bool>(),
    ) {
        let mut next = edited(file.clone(), table, &moves);
        // By itself, a closed store is reported as a place and for no user.
        if next == file {
            return Ok(());
        }
        next["stores"]["s2"]["suspended"] = json!(closes_a_store);
        let (world, _) = build(file);
        let (after, mut changes, narrowed) = previewed(&world, next);

        // A user who is among the changes is compared in full.
        for user in world.acme_state().users.values() {
            let object = Some(Object::User(user.clone()));
            changes.push(Delta { before: object.clone(), after: object });
        }
        prop_assert_eq!(narrowed, impact(&world.state, &after, &changes));
    }

    #[test]
    fn a_preview_of_moves_omits_no_check_that_changes(
        file in shop(),
        table in option::of(table()),
        moves in moves(),
    ) {
        let next = edited(file.clone(), table, &moves);
        if next == file {
            return Ok(());
        }
        let (world, before) = build(file);
        let (after, _, found) = previewed(&world, next);
        let after = PolicyView::new(after);

        for user in USERS {
            let name = format!("user:{user}");
            let row = found.people.iter().find(|row| row.examples.iter().any(|it| **it == *name));
            let (gained, lost) = row.map_or((0, 0), |row| (row.gained, row.lost));
            for case in cases(user) {
                let could = case.is_permitted(&before, user);
                let can = case.is_permitted(&after, user);
                let is_shown = could == can || (can && gained > 0) || (could && lost > 0);
                prop_assert!(is_shown, "{} {:?} {:?}", user, case, found.lines());
            }
        }
    }
}

/// Two actions with as many rows, scopes, tests and values as a table may have.
fn largest_table(limit: usize) -> Json {
    let scopes = Vec::from_iter((0..20).map(|number| format!("pay.s{number}")));
    let mut properties = json!({"resource.amount": "number"});
    for test in 1..8 {
        properties[format!("resource.p{test}")] = json!("text");
    }

    let mut rows = Vec::new();
    for action in ["issue", "void"] {
        for row in 0..12 {
            let values = Vec::from_iter((row..row + 32).map(|value| format!("v{value}"))).join("|");
            let mut tests = vec![format!("resource.amount >= {}", 200 + row - limit)];
            tests.extend((1..8).map(|test| format!("resource.p{test} in {values}")));
            rows.push(json!({"action": action, "require": tests, "scopes": scopes}));
        }
    }
    json!({
        "entities": {"pay": "Pay"},
        "scopes": Json::from_iter(scopes.iter().map(|scope| (scope.clone(), json!({})))),
        "action-tables": {"pay": {"properties": properties, "rows": rows}},
    })
}

#[test]
fn new_limits_in_a_table_of_the_largest_size_are_compared_exactly() {
    let (world, _) = build(largest_table(50));
    for (limit, expected) in [(100, (24, 0)), (20, (0, 24))] {
        let (_, _, found) = previewed(&world, largest_table(limit));
        let counts = Vec::from_iter(found.people.iter().map(|row| (row.gained, row.lost)));
        assert_eq!(counts, [expected], "the owner, with a limit of {limit}");
    }
}

#[test]
fn moving_a_large_zone_affects_only_those_who_act_in_its_new_parent() {
    let member = |place: String| json!({"name": "User", "type": "standard", "places": [place], "groups": [{"id": "staff"}]});
    let mut file = json!({
        "zones": {"east": {"name": "East"}, "west": {"name": "West"}},
        "scopes": {"pay.small": {}},
        "access-controls": {"till": {"name": "Till", "scopes": ["pay.small"]}},
        "user-groups": {"staff": {"name": "Staff", "controls": [{"id": "till"}]}},
        "users": {"boss": member("zone:west".to_owned())},
    });
    for number in 0..500 {
        file["stores"][format!("s{number}")] =
            json!({"name": format!("S{number}"), "zone": "east"});
        file["users"][format!("u{number}")] = member(format!("store:s{number}"));
    }
    let (world, _) = build(file);

    let moved = json!({"zones": {"east": {"name": "East", "parent": "west"}}});
    let (_, _, found) = previewed(&world, moved);

    let [row] = found.people.as_slice() else { panic!("{:?}", found.lines()) };
    assert_eq!((row.subjects, &*row.examples[0], row.lost), (1, "user:boss", 0));
    assert!(row.gained > 500, "the scope in the zone and in each store: {}", row.gained);
}

//! A suggested group, and the used part of a group (AG-33).

use std::collections::BTreeSet;
use std::sync::LazyLock;

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use bailiwick_fixtures::world::*;
use bailiwick_model::access::{Class, Grant, Level, Levels, Narrow};
use bailiwick_model::command::{Command, EndpointRow, PutMode};
use bailiwick_model::ids::{EndpointId, Tick};
use bailiwick_model::limits::NARROW_ENDPOINTS_MAX;
use bailiwick_model::report::calls::{CallerSet, EndpointCalls};
use bailiwick_model::request::Reason;
use bailiwick_report::suggest::{
    CellChange, Comparison, Suggestion, UsageSuggestion, from_usage, suggest, used_part,
};
use proptest::prelude::*;
use proptest::sample::subsequence;

/// The endpoints that a group can permit.
const GRANTABLE: [&str; 12] = [
    "GET /v2/customers",
    "POST /v2/customers",
    "POST /v2/customers/search",
    "GET /v2/customers/{}",
    "GET /v2/points/{}",
    "POST /v2/points",
    "GET /v2/stores",
    "GET /v2/stores/config",
    "PUT /v2/stores/config",
    "GET /v2/webhooks",
    "DELETE /v2/webhooks/{}",
    "DELETE /v2/customers/{}",
];
/// An endpoint without a resource, and one that has been removed.
const UNGRANTABLE: [&str; 2] = ["GET /v2/health", "GET /v1/gone/{}"];

fn world() -> World {
    static WORLD: LazyLock<World> = LazyLock::new(|| {
        let mut world = World::acme();
        world.ok(endpoint_of_level("POST", "/v2/customers/search", "Customer", Level::Read));
        let rows = vec![
            endpoint_row("GET", "/v2/customers/{id}", "Customer"),
            endpoint_row("DELETE", "/v2/customers/{id}", "Customer"),
            EndpointRow::new("GET", "/v2/health"),
        ];
        world.ok(put_endpoints(PutMode::Import, rows));
        world
    });
    WORLD.clone()
}

fn from_log(world: &World, calls: &[(&str, &str)], narrow: bool) -> Suggestion {
    suggest(&Index::build(&world.state), world.acme_state(), calls.iter().copied(), narrow)
}

fn recorded(endpoints: &[&str]) -> Vec<EndpointCalls> {
    let calls = |endpoint: &&str| EndpointCalls {
        endpoint: id(endpoint),
        last: Tick(60_000),
        callers: CallerSet::from_iter([0]),
    };
    endpoints.iter().map(calls).collect()
}

fn from_records(world: &World, endpoints: &[&str], narrow: bool, group: &str) -> UsageSuggestion {
    let view = PolicyView::new(world.state.clone());
    let comparison = Comparison { present: Some(&**world.group(group)), sees_catalogue: true };
    from_usage(&view, world.acme_state(), &recorded(endpoints), narrow, comparison)
}

fn cells(grants: &[Grant]) -> Vec<String> {
    grants.iter().map(|it| format!("{} {} {}", it.resource, it.class, it.levels)).collect()
}

fn with_group(world: &World, grants: &[Grant]) -> World {
    let mut world = world.clone();
    let grants = grants.to_vec();
    world.ok(Command::CreateGroup {
        org: id("acme"),
        name: id("Derived"),
        description: "".into(),
        grants,
    });
    world.ok(allocate(&["north-1"], Some("Derived")));
    world
}

/// The endpoints that a till may call with these grants.
fn permitted(world: &World, grants: &[Grant]) -> Vec<&'static str> {
    let world = with_group(world, grants);
    let is_permitted = |endpoint: &&str| {
        let line = format!("till:north-1/t1 {}", endpoint.replace("{}", "7"));
        world.check(&line) == Reason::PermitGroup
    };
    GRANTABLE.into_iter().filter(is_permitted).collect()
}

#[test]
fn ag_33_suggest_derives_the_smallest_group_from_a_log() {
    let world = world();
    let calls = [
        ("GET", "/v2/points/7"),
        ("post", "/v2/customers/search"),
        ("GET", "/nowhere"),
        ("GET", "/v2//x"),
        ("GET", "/v2/health"),
        ("HEAD", "/v2/stores/config"),
    ];

    let found = from_log(&world, &calls, false);
    assert_eq!(
        cells(&found.grants),
        ["Customer Data Read", "Points Data Read", "Store Config Read"],
        "a POST that searches needs no more than Read"
    );
    let reasons = [Reason::EndpointUnknown, Reason::PathMalformed, Reason::EndpointUnmapped];
    assert_eq!(found.left, [&[None, None][..], &reasons.map(Some), &[None]].concat());

    let narrow = from_log(&world, &calls, true);
    assert_eq!(narrow.grants[0].narrow, Some(Narrow::Only(vec![id("POST /v2/customers/search")])));
    assert_eq!(narrow.grants[1].narrow, None, "all that Read opens was called");
}

#[test]
fn a_template_in_a_log_means_its_own_endpoint() {
    let mut world = world();
    world.ok(endpoints(&[("GET", "/v2/points/{rest+}", "Webhooks", Class::Data)]));

    for method in ["GET", "HEAD"] {
        let found = from_log(&world, &[(method, "/v2/points/{rest+}")], false);
        assert_eq!(cells(&found.grants), ["Webhooks Data Read"]);
    }
}

#[test]
fn a_cell_with_too_many_called_endpoints_lists_the_others() {
    let mut world = world();
    let paths = Vec::from_iter((0..=NARROW_ENDPOINTS_MAX).map(|number| format!("/many/{number}")));
    let rows = paths.iter().map(|path| endpoint_row("GET", path, "Points"));
    world.ok(put_endpoints(PutMode::Import, rows.collect()));

    let calls = Vec::from_iter(paths.iter().map(|path| ("GET", path.as_str())));
    let found = from_log(&world, &calls, true);
    assert_eq!(found.grants[0].narrow, Some(Narrow::Except(vec![id("GET /v2/points/{}")])));
}

#[test]
fn a_suggestion_is_compared_with_the_present_group() {
    let mut world = world();
    world.ok(create_group("Wide", &[("Customer", "RW"), ("Points", "R"), ("Webhooks", "RW")]));
    // The endpoint with a parameter gets the calls of the removed `GET /v2/points/total`.
    let called = ["GET /v2/customers", "GET /v2/points/total", "GET /v2/stores"];

    let found = from_records(&world, &called, true, "Wide");
    let changes = Vec::from_iter(found.cells.iter().map(|it| (it.resource.as_str(), it.change)));
    assert_eq!(
        changes,
        [
            ("Customer", CellChange::Narrowed),
            ("Points", CellChange::Kept),
            ("Store", CellChange::Widened),
            ("Webhooks", CellChange::Removed)
        ]
    );
    assert_eq!(found.cells[0].suggested.endpoints.map(|it| (it.count, it.of)), Some((1, 5)));

    let from_admin = from_records(&world, &called, true, "Admin");
    assert_eq!(from_admin.cells.len(), 5);
    assert!(from_admin.cells.iter().all(|cell| cell.change != CellChange::Widened));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// The group permits every recorded call that a group can permit. Without any one of its levels
    /// it denies one, and narrowed it permits nothing else. A log of the calls gives the same group.
    #[test]
    fn ag_33_a_suggested_group_is_sufficient_and_minimal(
        called in subsequence(GRANTABLE.to_vec(), 1..=GRANTABLE.len()),
        others in subsequence(UNGRANTABLE.to_vec(), 0..=UNGRANTABLE.len()),
        narrow: bool,
    ) {
        let world = world();
        let found = from_records(&world, &[called.clone(), others.clone()].concat(), narrow, "POS");
        let left = Vec::from_iter(found.left.iter().map(|(calls, _)| calls.endpoint.as_str()));
        prop_assert_eq!(left, others);

        let permits = permitted(&world, &found.grants);
        prop_assert!(called.iter().all(|endpoint| permits.contains(endpoint)));
        prop_assert!(!narrow || permits == called);

        for at in 0..found.grants.len() {
            for level in found.grants[at].levels.iter() {
                let mut grants = found.grants.clone();
                grants[at].levels -= level;
                grants.retain(|grant| !grant.levels.is_empty());

                let permits = permitted(&world, &grants);
                prop_assert!(called.iter().any(|it| !permits.contains(it)), "{:?}", grants);
            }
        }

        let lines = Vec::from_iter(called.iter().map(|endpoint| endpoint.replace("{}", "7")));
        let calls = Vec::from_iter(lines.iter().filter_map(|line| line.split_once(' ')));
        prop_assert_eq!(from_log(&world, &calls, narrow).grants, found.grants);
    }

    /// Removing all that is unused from a group denies no recorded call, and grants nothing new.
    #[test]
    fn the_used_part_of_a_group_permits_the_same_recorded_calls(
        called in subsequence(GRANTABLE.to_vec(), 0..=GRANTABLE.len()),
        levels in [1u8..4, 1u8..4],
    ) {
        let cell = |resource, bits| Grant::whole(id(resource), Class::Data, Levels::from_bits_truncate(bits));
        let grants = [cell("Customer", levels[0]), cell("Webhooks", levels[1])];
        let granted = with_group(&world(), &grants);

        let view = PolicyView::new(granted.state.clone());
        let used = used_part(&view, granted.acme_state(), granted.group("Derived"), &recorded(&called), Tick(u64::MAX));

        let before = permitted(&world(), &grants);
        let after = permitted(&world(), &used.cells);
        let needed = Vec::from_iter(called.iter().filter(|it| before.contains(it)));
        prop_assert!(needed.iter().all(|it| after.contains(it)));
        prop_assert!(after.iter().all(|it| before.contains(it)));
        prop_assert_eq!(used.endpoints, needed.iter().map(|it| id::<EndpointId>(it)).collect::<BTreeSet<_>>());
    }
}

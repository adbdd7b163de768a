//! The Denials screen: groups, their tills, the filter, repairs, and the way to a past decision.

use bailiwick_policy::command::Command;

use super::driver::{Driver, event_of};
use super::reports::apply;
use super::trials::{PILOTS, trying};
use super::who_can::assert_shows;
use super::world::{ORG, WALL_MS, retailer};
use crate::console::effect::Msg;
use crate::console::screens::denies;

const HOUR_MS: u64 = 3_600_000;

/// Denials at 80 × 24, where Pop-up is on trial and lacks an endpoint that its stores call.
pub fn with_omission() -> Driver {
    let mut driver = trying("Pop-up");
    for (store, customer) in PILOTS.into_iter().zip(1..) {
        let path = format!("/v2/customers/{customer}");
        driver.world.call_endpoint(ORG, &format!("{store}/t1"), "PUT", &path, 120);
    }
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.press("6");
    driver
}

fn permits(driver: &Driver, group: &str, endpoint: &str) -> bool {
    let org = driver.world.org(ORG);
    let group = org.groups.get(group).expect("the group");
    let endpoint = org.endpoints.get(endpoint).expect("the endpoint");
    group.grants.iter().any(|cell| {
        endpoint.is_of(cell)
            && cell.levels.intersects(endpoint.needed())
            && cell.admits(&endpoint.id)
    })
}

#[test]
fn denials_are_grouped_and_a_group_opens_to_its_tills_and_paths() {
    let mut driver = with_omission();
    let groups = [
        "▸ PUT /v2/customers/{id} 360 3 ◑ trial Pop-up",
        "POST /v2/points/{id}/redeem 41 1 ✗ Self-checkout",
        "Permitted, but Pop-up would deny",
        "a Allow E Enforce",
    ];
    assert_shows(&driver, &groups, &["/v2/customers/1"]);

    driver.press("enter");
    assert_shows(&driver, &["till:east-1/t1", "PUT /v2/customers/3 120"], &["points"]);
    assert_eq!(denies::row_count(&driver.model), PILOTS.len());

    driver.press("esc down enter esc");
    assert_shows(&driver, &["▸ POST /v2/points", "Denied by Self-checkout"], &["E Enforce"]);
}

#[test]
fn the_filter_takes_selectors_and_shows_the_error_of_an_unknown_key() {
    let mut driver = with_omission();
    driver.press("/").type_text("zone:north").press("enter");
    assert_shows(&driver, &["POST /v2/points"], &["PUT /v2/customers"]);

    driver.press("/").type_text("store:east-5").press("enter");
    assert_shows(&driver, &["PUT /v2/customers/{id} 120 1"], &["POST /v2/points"]);

    driver.press("/").type_text("colour:red").press("enter");
    assert_shows(&driver, &["✗", "`colour", "Press esc to clear"], &["No rows", "/v2/"]);
}

#[test]
fn one_key_adds_only_the_denied_endpoint_to_the_trial_group() {
    let mut driver = with_omission();
    apply(driver.press("a"));

    assert!(permits(&driver, "pop-up", "PUT /v2/customers/{}"));
    assert!(!permits(&driver, "pop-up", "POST /v2/customers"));
    assert_shows(driver.press("a"), &["nothing to add"], &["pending"]);
}

#[test]
fn two_staged_repairs_of_one_cell_keep_each_other() {
    let mut driver = with_omission();
    driver.world.call_endpoint(ORG, "east-1/t1", "GET", "/v2/customers/9", 100);
    driver.seconds(2).press("a down a");
    assert_eq!(driver.model.stage.edits.len(), 1);
    apply(&mut driver);

    for (endpoint, is_permitted) in [
        ("PUT /v2/customers/{}", true),
        ("GET /v2/customers/{}", true),
        ("POST /v2/customers", false),
    ] {
        assert_eq!(permits(&driver, "pop-up", endpoint), is_permitted, "{endpoint}");
    }
}

#[test]
fn a_repair_is_staged_although_the_preview_was_opened_before_its_answer() {
    let mut driver = with_omission();
    driver.press("down");
    for key in ["a", "p"] {
        driver.send(Msg::Input(event_of(key)));
    }
    driver.settle();
    assert_shows(
        &driver,
        &["previewed", "Allow POST /v2/points/{id}/redeem in Self-checkout"],
        &[],
    );
}

#[test]
fn a_trial_is_enforced_or_dropped_from_its_denials() {
    for (key, group) in [("E", Some("pop-up")), ("O", None)] {
        let mut driver = with_omission();
        apply(driver.press(key));

        let org = driver.world.org(ORG);
        let store = org.stores.get("east-9").expect("the store");
        assert_eq!((store.group.as_ref().map(|id| id.as_str()), &store.trial), (group, &None));
    }
}

#[test]
fn explain_goes_back_to_a_time_and_names_the_change_that_caused_the_denial() {
    let allocate = |group: &str| Command::Allocate {
        org: ORG.parse().expect("a code"),
        stores: vec!["east-1".parse().expect("a code")],
        tills: Vec::new(),
        group: Some(group.into()),
        observe: false,
    };

    // Pop-up is allocated at 05:59 and replaced a day later.
    let world = retailer().later(HOUR_MS);
    world.given(allocate("Pop-up"));
    let caused = format!("denied since r{}", world.revision());
    let world = world.later(24 * HOUR_MS);
    world.given(allocate("POS"));

    let mut driver = Driver::over(world);
    driver.size(80, 24);
    driver.send(Msg::Clock { mono_ms: driver.now_ms, wall_ms: WALL_MS + 26 * HOUR_MS });
    driver.press("x").type_text("till:east-1/t1").press("enter").type_text("GET").press("enter");
    driver.type_text("/v2/customers/7").press("enter");
    assert_shows(&driver, &["✓ PERMIT"], &["DENY"]);

    driver.press("@").type_text("yesterday 14:02").press("enter");
    let past =
        ["✗ DENY at r", "22 Nov 2026 14:02 UTC", &caused, "allocated Pop-up", "permitted since"];
    assert_shows(&driver, &past, &[]);

    driver.press("@").type_text("2020-01-01").press("enter");
    assert_shows(&driver, &["✓ PERMIT", "showing the current decision"], &["DENY"]);
}

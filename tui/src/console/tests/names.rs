//! Names in place of IDs, in diffs and in columns, and last days in place of midnights.

use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Bounds;

use super::driver::Driver;
use super::records::id;
use super::who_can::{assert_shows, hire};
use super::world::{ORG, WALL_MS, retailer};
use crate::console::effect::Msg;
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

/// Kit approves goodwill points at two stores.
fn with_approver(not_after: Option<Tick>) -> Fake {
    let world = retailer();
    hire(&world, "kit", "Kit Arden", UserType::Standard, "zone:north");

    let set =
        Assign::new("membercare-authorise").at(vec![id("store:north-4"), id("store:north-8")]);
    world.given(Command::AssignSets {
        org: id(ORG),
        user: id("kit"),
        verb: Verb::Add,
        sets: vec![Assign { bounds: Bounds { not_before: None, not_after }, ..set }],
        permissions: Vec::new(),
    });
    world
}

#[test]
fn an_audit_diff_names_its_objects_and_their_groups() {
    let mut driver = Driver::settled();
    driver.size(160, 45);
    driver.press("7 down");

    let shown = ["~ Norwich Church Street (north-4)", "group: none → Self-checkout"];
    assert_shows(&driver, &shown, &["store:north", "self-checkout"]);
}

#[test]
fn every_listed_user_has_a_named_store_on_each_page() {
    let world = retailer();
    for number in 1..=53 {
        for (zone, code) in [("north", 4 * number), ("east", 4 * number - 3)] {
            let user = format!("{zone}{number}");
            hire(&world, &user, &user, UserType::Standard, &format!("store:{zone}-{code}"));
        }
    }
    let mut driver = Driver::over(world);
    driver.size(140, 50);

    for keys in ["3", "pgdn", "end"] {
        assert_shows(driver.press(keys), &["standard"], &["north-", "east-"]);
    }
    assert_shows(&driver, &["Church Street"], &[]);
}

#[test]
fn rights_and_denials_name_their_stores() {
    let world = with_approver(None);
    world.call_endpoint(ORG, "north-4/t1", "GET", "/v2/nothing", 1);
    world.call_endpoint(ORG, "west-999/t1", "GET", "/v2/nothing", 1);
    let mut driver = Driver::over(world);
    driver.size(200, 50);

    // A store that does not exist has only its code.
    driver.press("6 /").type_text("north-4").press("enter enter");
    assert_shows(&driver, &["t1 Norwich Church Street"], &["store:"]);
    driver.press("6 /").type_text("west-999").press("enter enter");
    assert_shows(&driver, &["t1 west-999"], &["store:"]);

    driver.press("3 /").type_text("kit").press("enter Q");
    assert_shows(&driver, &["Norwich Church Street, Cardiff Church Street"], &["north-4,"]);
}

#[test]
fn an_expiry_at_midnight_is_shown_as_the_last_valid_day() {
    let midnight = (WALL_MS + 3 * DAY_MS).next_multiple_of(DAY_MS);
    let world = with_approver(Some(Tick(midnight)));
    let next_day = ["2026-11-26", "26 Nov"];

    let mut driver = Driver::over(world.copy());
    driver.size(160, 45);
    driver.press("W").type_text("approve goodwill points").press("enter");
    driver.press("/").type_text("kit").press("enter");
    assert_shows(&driver, &["2026-11-25", "until 25 Nov 2026"], &next_day);
    driver.press("3 /").type_text("kit").press("enter Q down down");
    assert_shows(&driver, &["until 25 Nov 2026"], &next_day);

    let world = world.later(midnight - WALL_MS + 61_000);
    world.apply_time_limits();
    let mut driver = Driver::over(world.later(17 * DAY_MS));
    driver.size(160, 45);
    driver.send(Msg::Clock { mono_ms: driver.now_ms, wall_ms: WALL_MS + 20 * DAY_MS });
    driver.press("W").type_text("approve goodwill points").press("enter");
    driver.press("@").type_text("November").press("enter");
    assert_shows(&driver, &["Kit Arden", "2026-11-22 2026-11-25"], &[]);
}

//! The matrix of limits, and exclusions.

use bailiwick_admin::policy_file::{ApplyOptions, load, plan};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::api::Denial;

use super::driver::Driver;
use super::records::id;
use super::reports::apply;
use super::who_can::assert_shows;
use super::world::{ORG, WALL_MS};

pub(super) fn shop() -> Driver {
    with_policy(include_bytes!("../../../../tests/data/refund-table.yaml"))
}

pub(super) fn with_policy(policy: &[u8]) -> Driver {
    let world = Driver::settled().world.copy();
    let file = load(policy, Budget::LOCAL).unwrap();
    let commands = plan(file, &world.state.borrow(), &id(ORG), ApplyOptions::default()).unwrap();
    commands.into_iter().for_each(|command| world.given(command));
    Driver::over(world)
}

#[test]
fn a_limit_is_edited_in_its_cell() {
    let mut driver = shop();
    driver.press(":").type_text("limits").press("enter down");
    assert_shows(
        &driver,
        &[
            "up to 50",
            "up to 500",
            "no limit, if…",
            "Cashiers may issue payback: up to 20",
            "Also: not their own · Fri-Sat 22:00-06:00",
        ],
        &[],
    );
    driver.press("e tab ctrl-u").type_text("resource.amount <= thirty").press("enter");
    assert_shows(&driver, &["invalid test"], &[]);
    driver.press("backtab ctrl-u").type_text("resource.amount <= 30").press("enter enter enter");
    apply(&mut driver);
    assert_shows(&driver, &["up to 50", "up to 30"], &["up to 20"]);
    driver.press("enter");
    assert_shows(&driver, &["Cashier", "up to 30"], &[]);
}

#[test]
fn an_action_table_limit_can_be_raised_for_a_zone_but_not_lowered() {
    let table = include_bytes!("../../../../tests/data/refund-table.yaml");
    let mut driver = with_policy(table);
    driver.press("5 backtab f").type_text("coast").press("enter").type_text("40").press("enter");
    assert_shows(&driver, &["a row of an action table permits more"], &[]);

    driver.press("ctrl-u").type_text("75").press("enter");
    apply(&mut driver);
    assert_shows(&driver, &["Coast │ up to 75"], &[]);
}

#[test]
fn each_place_shows_the_limits_that_apply_there() {
    let mut driver = with_policy(include_bytes!("../../../../examples/refunds.yaml"));
    driver.press("5 backtab");
    assert_shows(
        &driver,
        &[
            "Coast │ up to 60 EUR (up to 500) or │ (up to 50 GBP) ·",
            "North │ up to 30 GBP (up to 500) Override refund",
            "Rule till-refund · everywhere",
        ],
        &[],
    );
}

#[test]
fn a_denial_by_a_condition_is_explained_by_its_recorded_test() {
    let mut driver = shop();
    let revision = driver.world.revision();
    driver.world.refused.borrow_mut().push(Denial {
        subject: "user:cashier".to_owned(),
        method: "use".to_owned(),
        path: "action:payback/issue#creator != subject".to_owned(),
        place: Some("store:dover".to_owned()),
        reason: "condition_failed".to_owned(),
        count: 1,
        first: Tick(WALL_MS),
        last: Tick(WALL_MS),
        revision: Some(revision),
        ..Denial::default()
    });
    driver.press("6");
    assert_shows(&driver, &["condition_failed"], &["scope_missing"]);
    driver.press("x");
    assert_shows(&driver, &["failed \"not their own\""], &["is missing"]);
}

#[test]
fn an_exclusion_is_created_and_deleted() {
    let mut driver = shop();
    driver.press(":exclusions n").type_text("tills").press("enter enter");
    driver.type_text("cashiers,managers").press("enter enter p");
    assert_shows(&driver, &["already violated"], &[]);
    driver.press("esc");
    apply(&mut driver);
    assert_shows(&driver, &["tills", "Dover managers"], &["user-group:"]);
    driver.press("d");
    apply(&mut driver);
    assert_shows(&driver, &["No exclusions"], &[]);
}

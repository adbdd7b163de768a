//! The group that is suggested from recorded calls, and the unused cells of the matrix.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::calls::Caller;

use super::driver::Driver;
use super::few_rights::admin_of;
use super::records::id;
use super::who_can::assert_shows;
use super::world::{ORG, WALL_MS};
use crate::console::screen::View;

/// Records calls of two stores that have the group Self-checkout.
fn record_calls(driver: &mut Driver) {
    for (store, endpoint) in [
        ("north-4", "GET /v2/customers/{}"),
        ("north-4", "POST /v2/transactions"),
        ("north-24", "GET /v2/coupons/{}"),
    ] {
        driver.world.record_call(ORG, &Caller::Store(id(store)), endpoint, Tick(WALL_MS));
    }
    driver.size(80, 24);
}

fn with_calls() -> Driver {
    let mut driver = Driver::settled();
    driver.world.dead.borrow_mut().clear();
    record_calls(&mut driver);
    driver
}

fn select(driver: &mut Driver, section: &str, filter: &str) {
    driver.press(section).press("/").type_text(filter).press("enter").seconds(1);
}

#[test]
fn one_key_on_a_group_shows_the_suggestion_and_enter_stages_it() {
    let mut driver = with_calls();
    select(&mut driver, "4", "Self-checkout");

    driver.press("H");
    let shown = [
        "Suggested from Self-checkout, by endpoint",
        "calls of 11 stores in less than a minute need 3 endpoints",
        "Coupon Read+Write Read narrowed",
        "Product Read · removed",
        "GET /v2/coupons/{code}",
    ];
    assert_shows(&driver, &shown, &[]);

    driver.press("~");
    assert_shows(&driver, &["by cell"], &["by endpoint"]);

    driver.press("enter enter p enter");
    let state = driver.world.state.borrow();
    let group = state.orgs[ORG].group("Self-checkout lean").expect("the group is created");
    let cells = group.grants.iter().map(|it| format!("{} {}", it.resource, it.levels));
    assert_eq!(Vec::from_iter(cells), ["Coupon Read", "Customer Read", "Transaction Write"]);
}

#[test]
fn marked_stores_and_a_period_limit_the_calls() {
    let mut driver = with_calls();
    select(&mut driver, "2", "store:north-24,north-44");

    driver.press("* H");
    assert_shows(&driver, &["Suggested from 2 stores", "need 1 endpoint"], &[]);

    driver.press("@").type_text("soon").press("enter");
    assert!(driver.model.overlay.is_some(), "an invalid period keeps the form open");

    driver.press("esc esc");
    assert_eq!(driver.model.view, View::Allocate);
    assert_eq!(driver.model.marks(View::Allocate).len(), 2, "the stores stay marked for a trial");
}

#[test]
fn without_recorded_calls_nothing_can_be_staged() {
    let mut driver = with_calls();
    select(&mut driver, "4", "Admin");

    driver.press("H");
    assert_shows(&driver, &["Nothing to suggest", "No call is recorded"], &["not_found"]);

    driver.press("enter");
    assert!(driver.model.overlay.is_none() && driver.model.stage.edits.is_empty());
}

#[test]
fn an_admin_gets_a_suggestion_from_their_own_stores_only() {
    let mut driver = admin_of("zone:dales");
    record_calls(&mut driver);
    select(&mut driver, "4", "Self-checkout");

    driver.press("H");
    assert_shows(
        &driver,
        &["calls of 1 store", "need 2 endpoints", "you cannot see"],
        &["/v2/coupons"],
    );
}

#[test]
fn the_matrix_says_unused_only_if_the_records_are_complete() {
    let mut driver = with_calls();
    select(&mut driver, "5", "Coupon");

    driver.press("|").type_text("Self-checkout").press("enter H");
    assert_shows(&driver, &["×Rw", "Write unused", "not called in"], &[]);

    driver.world.dead.borrow_mut().push(3);
    driver.press("R");
    assert_shows(&driver, &["?Rw", "Write unrecorded", "node 3"], &["unused"]);

    driver.press("H");
    assert_shows(&driver, &["RW"], &["Rw"]);
}

#[test]
fn the_palette_finds_both_by_their_usual_names() {
    for (typed, found) in [("usage", "Suggest"), ("suggest", "Suggest"), ("unused", "Mark the")] {
        let mut driver = Driver::settled();
        driver.press(":").type_text(typed);
        assert_shows(&driver, &[found], &["No matches"]);
    }
}

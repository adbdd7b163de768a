//! The matrix of zones and access groups.

use super::driver::Driver;
use super::few_rights::admin_of;
use super::reports::apply;
use super::who_can::assert_shows;
use crate::console::screen::View;

#[test]
fn job_stores_that_differ_from_their_zone_return_to_the_default() {
    let mut driver = Driver::settled();
    driver.press(":matrix-zones");
    assert_eq!(driver.model.view, View::ZoneMatrix);
    assert_shows(&driver, &["Zones × Access groups", "POS ★", "▲"], &[]);
    driver.press("down right right");
    assert_shows(&driver, &["North of England × Self-checkout: 11 of 53 stores"], &[]);
    driver.press("enter");
    assert_eq!(driver.model.view, View::Allocate);
    driver.press("* C");
    apply(&mut driver);
    driver.press(":matrix-zones");
    assert_shows(&driver, &["Zones × Access groups"], &["Self-checkout"]);
}

#[test]
fn a_zone_admin_sees_only_their_zones() {
    let mut driver = admin_of("zone:north");
    driver.press(":matrix-zones");
    assert_shows(&driver, &["North of England", "The Dales"], &["Eastern Counties"]);
}

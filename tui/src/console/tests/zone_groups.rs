//! The matrix of zones and access groups.

use super::few_rights::admin_of;
use super::who_can::assert_shows;

#[test]
fn a_zone_admin_sees_only_their_zones() {
    let mut driver = admin_of("zone:north");
    driver.press(":matrix-zones");
    assert_shows(&driver, &["North of England", "The Dales"], &["Eastern Counties"]);
}

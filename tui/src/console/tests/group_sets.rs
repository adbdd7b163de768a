//! Permission sets of user groups in details and forms.

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::{id, staffed};
use super::world::ORG;
use crate::console::screen::{View, open_tab};
use crate::testing::Fake;

fn at(world: Fake, view: View, text: &str) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(100, 30);
    open_tab(&mut driver.model, view);
    driver.press("/").type_text(text).press("enter").seconds(1);
    driver
}

#[test]
fn a_set_is_assigned_to_a_group_shown_with_its_source_and_removed() {
    let world = staffed();
    let count =
        |driver: &Driver| driver.world.org(ORG).attachments.group_sets(&id("pickers")).len();

    let mut driver = at(world, View::UserGroups, "pickers");
    driver.press("I").type_text("store desk").seconds(1).press("enter");
    driver.type_text("org").press("enter enter").press("p enter").seconds(1);
    assert_eq!(count(&driver), 1, "{}", driver.screen());

    for (view, filter, expected) in [
        (View::UserGroups, "pickers", "Store desk · "),
        (View::Users, "mia", "Store desk through Pickers"),
    ] {
        let mut driver = at(driver.world.copy(), view, filter);
        driver.press("enter").seconds(1);
        assert_shows(&driver, &[expected]);
    }

    let mut driver = at(driver.world.copy(), View::UserGroups, "pickers");
    driver.press("ctrl-t").press("enter enter").press("p enter").seconds(1);
    assert_eq!(count(&driver), 0, "{}", driver.screen());
}

#[test]
fn cards_show_rules_and_placed_memberships() {
    let world = staffed();
    let mut driver = Driver::over(world);
    for line in [
        "user-group create Cover",
        "rule create till --group Cover --allow refund/issue",
        "user-group members add Cover mia --place zone:north",
        "user-group may-assign add Pickers Cover",
    ] {
        super::reports::apply(driver.press("!").type_text(line).press("enter").seconds(1));
        driver.seconds(1);
    }

    for (view, filter, expected) in [
        (View::UserGroups, "cover", &["cover may refund/issue", "Members at places", "Mia"][..]),
        (View::UserGroups, "pickers", &["Its admins may assign", "Cover"]),
        (View::Users, "mia", &["Cover · "]),
    ] {
        assert_shows(at(driver.world.copy(), view, filter).press("enter").seconds(1), expected);
    }
}

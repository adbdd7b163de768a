//! The fleet of followers.

use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::object::Secret;

use super::driver::Driver;
use super::limits::shop;
use super::records::id;
use super::reports::apply;
use super::who_can::assert_shows;
use super::world::ORG;
use crate::console::screen::{View, open_tab};

#[test]
fn a_follower_without_contact_is_reported_on_home_and_can_be_revoked() {
    let world = shop().world.copy();
    let new = (id("dover-pc"), Secret::TokenHash([77; 32]), Follower::new(id("store:dover")));
    world.given(create(&id(ORG), [new]).into_command());
    let mut driver = Driver::over(world);
    assert_shows(&driver, &["no contact with 1 follower"], &[]);
    driver.press("2 backtab");
    assert_shows(&driver, &["dover-pc", "Dover", "never"], &[]);
    driver.press("d");
    apply(&mut driver);
    driver.seconds(4);
    assert_shows(&driver, &["No followers"], &[]);
}

#[test]
fn the_credential_of_a_follower_is_not_shown_as_a_gateway() {
    let world = shop().world.copy();
    let new = (id("dover-pc"), Secret::TokenHash([77; 32]), Follower::new(id("store:dover")));
    world.given(create(&id(ORG), [new]).into_command());
    let mut driver = Driver::over(world);
    open_tab(&mut driver.model, View::Credentials);
    driver.press("/").type_text("dover-pc").press("enter").seconds(1);
    assert_shows(&driver, &["dover-pc follower"], &["dover-pc gateway"]);
}

#[test]
fn followers_are_filtered_by_store_name() {
    let world = shop().world.copy();
    let new = (id("shop-pc"), Secret::TokenHash([77; 32]), Follower::new(id("store:east-1")));
    world.given(create(&id(ORG), [new]).into_command());
    let mut driver = Driver::over(world);

    assert_shows(driver.press("2 backtab /").type_text("scarborough"), &["shop-pc"], &[]);
    assert_shows(driver.press("ctrl-u").type_text("whitby"), &[], &["shop-pc"]);
}

//! Copying an access group to another brand.

use std::sync::Arc;

use bailiwick_admin::policy_file::{ApplyOptions, load, plan};
use bailiwick_admin::yaml::Budget;

use crate::console::screen::View;
use crate::console::tests::driver::Driver;
use crate::console::tests::records::{id, staffed};
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::ORG;
use crate::testing::Fake;

fn copy_group<'a>(driver: &'a mut Driver, destination: &str) -> &'a mut Driver {
    driver.size(80, 24);
    driver.open(View::Groups).press("/").type_text("pop-up").press("enter Y");
    driver.type_text(destination).press("enter")
}

fn has_group(cluster: &Fake) -> bool {
    cluster.org("quay").group("Pop-up").is_some()
}

#[test]
fn a_group_is_previewed_and_applied_in_another_organisation() {
    let mut driver = Driver::over(staffed());
    assert_shows(copy_group(&mut driver, "quay"), &["Quay Books", "Copy access group"], &[]);
    assert!(driver.model.view == View::Pending && !has_group(&driver.world));

    apply(&mut driver);
    assert!(has_group(&driver.world) && driver.world.org("quay").stores.is_empty());

    driver.press(&format!(":{ORG}"));
    assert_shows(copy_group(&mut driver, "quay"), &["othing to change"], &[]);
}

#[test]
fn the_preview_at_another_cluster_says_what_is_replaced() {
    let other = Arc::new(staffed());
    let world = staffed();
    world.save_profile("books", "quay", other.clone());

    let file = load(b"access-groups: {stall: {name: Pop-up}}", Budget::LOCAL).unwrap();
    let commands = plan(file, &other.state.borrow(), &id("quay"), ApplyOptions::default()).unwrap();
    commands.into_iter().for_each(|command| other.given(command));

    let mut driver = Driver::over(world);
    assert_shows(copy_group(&mut driver, "books"), &["BOOKS", "copy replaces access group"], &[]);
    apply(&mut driver);
    assert!(!other.org("quay").group("Pop-up").unwrap().grants.is_empty());
    assert!(!has_group(&driver.world));
}

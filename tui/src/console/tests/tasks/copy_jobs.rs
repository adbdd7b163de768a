//! Copying an access group to another brand.

use std::sync::Arc;

use crate::console::screen::View;
use crate::console::tests::driver::Driver;
use crate::console::tests::records::staffed;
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

    let mut driver = Driver::over(world);
    driver.press(":books !").type_text("access-group create Pop-up").press("enter");
    apply(&mut driver);
    driver.press("ctrl-o").type_text("dev").press("enter");

    assert_shows(copy_group(&mut driver, "books"), &["BOOKS", "copy replaces access group"], &[]);
    apply(&mut driver);
    assert!(!other.org("quay").group("Pop-up").unwrap().grants.is_empty());
    assert!(!has_group(&driver.world));
}

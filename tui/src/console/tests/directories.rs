//! The Directories screen, and linked users on the other screens.

use bailiwick_admin::directories::{DirectoryRef, NewLink};
use bailiwick_policy::command::NewKey;
use bailiwick_policy::directory::{DirectoryUser, Provision};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{Profile, Secret};

use super::changes::{assert_shows, title};
use super::driver::Driver;
use super::records::{id, staffed};
use super::world::ORG;
use crate::console::screen::{View, open_tab};
use crate::testing::Fake;

fn mia() -> ObjectId {
    ObjectId::User(id(ORG), id("mia"))
}

/// The directory `okta`, which manages Mia, and has created and deactivated Noor.
fn world() -> Fake {
    let (world, okta) = (staffed(), DirectoryRef { org: id(ORG), id: id("okta") });
    let key = NewKey { id: id("okta-1"), secret: Secret::TokenHash([77; 32]), lasts_ms: None };
    world.given(okta.create(id("Okta"), vec![id("zone:north")], key));
    world.given(okta.link(&[NewLink { user_name: Some("m.hart".into()), ..mia().into() }]));
    let user = Box::new(DirectoryUser {
        user_name: "n.aziz".into(),
        external_id: Some(id("00u7")),
        display_name: Some(id("Noor Aziz")),
        email: None,
        profile: Profile::default(),
        active: false,
        ..DirectoryUser::default()
    });
    world.provision(ORG, "okta", Provision::CreateUser { id: id("noor"), user });
    world
}

fn at(world: Fake, view: View) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(80, 24);
    open_tab(&mut driver.model, view);
    driver.seconds(2);
    driver
}

#[test]
fn a_directory_shows_its_links_its_fields_and_its_last_change() {
    let mut driver = at(world(), View::Directories);
    insta::assert_snapshot!("list", driver.screen());
    driver.size(120, 30);
    driver.press("enter").seconds(1);
    assert_shows(&driver, &["Okta · directory", "Last change", "name, members", "okta-1"]);
    insta::assert_snapshot!("open", driver.screen());
    assert_shows(&at(world(), View::Applications), &["directory"]);
}

#[test]
fn a_directory_is_created_linked_and_removed_by_keys() {
    let mut driver = at(staffed(), View::Directories);
    assert_shows(&driver, &["No directories"]);
    driver.press("n").type_text("okta").press("enter enter").type_text("org").press("enter enter");
    assert_eq!(title(&driver), "Create directory okta");
    driver.press("p enter y").seconds(1);

    let mut driver = at(driver.world.copy(), View::Directories);
    driver.press("+").type_text("mia").press("enter").type_text("m.hart").press("enter");
    assert_eq!(title(&driver), "Link user Mia Hart to directory okta");
    driver.press("p enter y").seconds(1);
    assert!(driver.world.org(ORG).attachments.link(&mia()).is_some(), "{}", driver.screen());

    let mut driver = at(driver.world.copy(), View::Directories);
    driver.press("d");
    assert_shows(&driver, &["unlink the directory's users"]);
    driver.press("ctrl-t");
    assert_eq!(title(&driver), "Unlink user Mia Hart");
    driver.press("p enter y").seconds(1);
    assert!(driver.world.org(ORG).attachments.link(&mia()).is_none(), "{}", driver.screen());
}

#[test]
fn the_edit_form_starts_with_the_places() {
    let mut driver = at(world(), View::Directories);
    driver.press("e");
    assert_shows(&driver, &["Edit: Okta", "Existing users keep their places"]);
    insta::assert_snapshot!("edit", driver.screen());
}

#[test]
fn a_linked_user_names_the_directory_and_the_form_omits_its_fields() {
    let mut driver = at(world(), View::Users);
    driver.press("/").type_text("noor").press("enter").seconds(1).press("enter");
    assert_shows(&driver, &["standard user · deactivated", "Managed by", "n.aziz"]);
    insta::assert_snapshot!("linked-user", driver.screen());
    driver.press("d");
    assert_shows(&driver, &["a directory manages this"]);
    driver.press("e");
    assert_shows(&driver, &["A directory manages the name"]);
    assert!(!driver.screen().contains("Email"), "{}", driver.screen());
}

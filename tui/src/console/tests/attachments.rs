//! External IDs, service accounts, action tables and search rights in details and forms.

use bailiwick_admin::action_table::parse_row;
use bailiwick_policy::action_table::Table;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};

use super::changes::{assert_shows, title};
use super::driver::Driver;
use super::records::{id, staffed};
use super::world::ORG;
use crate::console::screen::{View, open_tab};
use crate::testing::Fake;

fn attach(world: &Fake, target: ObjectId, value: AttachmentValue) {
    let attachments = vec![AttachmentEdit::Set { target, value }];
    world.given(Compound { org: id(ORG), commands: Vec::new(), attachments }.into_command());
}

fn mia() -> ObjectId {
    ObjectId::User(id(ORG), id("mia"))
}

/// A console of 80×24 on a view, filtered by `text`.
fn at(world: Fake, view: View, text: &str) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(80, 24);
    open_tab(&mut driver.model, view);
    driver.press("/").type_text(text).press("enter").seconds(1);
    driver
}

#[test]
fn an_open_user_shows_attachments_as_they_change_and_in_its_history() {
    let mut driver = at(staffed(), View::Users, "mia");
    driver.press("enter");
    assert!(!driver.screen().contains("External ID"), "{}", driver.screen());
    attach(&driver.world, mia(), AttachmentValue::ExternalId(id("00u4f2k9")));
    attach(&driver.world, mia(), AttachmentValue::ServiceAccount);
    driver.wake();
    driver.seconds(2);
    assert_shows(&driver, &["standard user · service account", "00u4f2k9"]);
    insta::assert_snapshot!("user", driver.screen());
    driver.size(140, 24);
    driver.press("right right right").seconds(1);
    assert_shows(&driver, &["external_id: none → 00u4f2k9", "service_account: no → yes"]);
}

#[test]
fn an_entity_shows_its_action_table() {
    let world = staffed();
    let rows = [
        "redeem[resource.locked=true]=loyalty.loyalty_manage",
        "redeem=loyalty.loyalty_manage,loyalty.loyalty_manageOwn",
    ];
    let rows = rows.iter().map(|row| parse_row(row).expect("a row")).collect();
    let table = Table { creator_property: Some("ownerID".into()), rows, ..Table::default() };
    attach(&world, ObjectId::Entity(id(ORG), id("loyalty")), AttachmentValue::ActionTable(table));
    let mut driver = at(world, View::Entities, "loyalty");
    driver.press("enter");
    assert_shows(&driver, &["Action table", "if resource.locked=true: loyalty.loyalty_manage"]);
    insta::assert_snapshot!("entity", driver.screen());
}

#[test]
fn the_user_form_starts_with_the_attachments_and_sends_only_what_changed() {
    let world = staffed();
    attach(&world, mia(), AttachmentValue::ExternalId(id("00u4f2k9")));
    let mut driver = at(world, View::Users, "mia");
    driver.press("e");
    assert_shows(&driver, &["00u4f2k9"]);
    insta::assert_snapshot!("user-form", driver.screen());
    driver.press("up").type_text("on").press("enter");
    assert_eq!(title(&driver), "Make user Mia Hart a service account");
    driver.press("p enter").seconds(1);
    let org = driver.world.org(ORG);
    assert!(org.attachments.is_service_account(&id(ORG), &id("mia")), "{}", driver.screen());
    assert_eq!(org.attachments.external_id(&mia()), Some(&id("00u4f2k9")));
}

#[test]
fn a_gateways_search_right_is_granted_at_creation_and_can_be_revoked() {
    let mut driver = at(staffed(), View::Credentials, "portal");
    driver.press("n").type_text("portal").press("tab tab tab").type_text("on");
    driver.press("enter enter");
    driver.press("p enter y").seconds(1).press("y esc esc");
    let may_search = |driver: &Driver| driver.world.org(ORG).attachments.may_search(&id("portal"));
    assert!(may_search(&driver), "{}", driver.screen());

    let mut driver = at(driver.world.copy(), View::Credentials, "portal");
    driver.press("right");
    assert_shows(&driver, &["Searches      allowed"]);
    driver.press("e").type_text("off").press("enter");
    assert_eq!(title(&driver), "Forbid credential portal to search");
    driver.press("p enter").seconds(1);
    assert!(!may_search(&driver), "{}", driver.screen());
}

//! Switching to another organisation or profile.

use std::sync::Arc;

use bailiwick_rpc::token::Token;

use crate::api::CallError;
use crate::console::effect::Msg;
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::console::tests::driver::{Driver, event_of};
use crate::console::tests::records::{id, staffed};
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::{ORG, bare};
use crate::testing::Fake;

/// A console at 80 × 24, and the cluster that its profile `books` leads to.
fn with_profile() -> (Driver, Arc<Fake>) {
    let world = staffed();
    let other = Arc::new(staffed());
    world.save_profile("books", "quay", other.clone());

    let mut driver = Driver::over(world);
    driver.size(80, 24);
    (driver, other)
}

fn header(driver: &Driver) -> String {
    driver.screen().lines().next().unwrap_or_default().to_owned()
}

/// Selects the profile, and leaves the request for its connection unanswered.
fn start_switching(driver: &mut Driver) {
    driver.press("ctrl-o").type_text("books");
    driver.send(Msg::Input(event_of("enter")));
}

#[test]
fn the_palette_switches_to_an_organisation_by_its_code_or_name() {
    let (mut driver, _) = with_profile();
    assert!(header(driver.press(":quay")).contains("Quay Books  DEV"), "{}", driver.screen());
    assert!(header(driver.press(":vale")).contains("Harbour & Vale"), "{}", driver.screen());
}

#[test]
fn the_switch_key_lists_profiles_and_organisations() {
    let (mut driver, _) = with_profile();
    let listed = ["books (quay) profile", "(Harbour & Vale) current organisation", "Sign in with"];
    assert_shows(driver.press("ctrl-o"), &listed, &[]);

    assert!(header(driver.press("enter")).contains("Quay Books  BOOKS"), "{}", driver.screen());
    assert_shows(driver.press("ctrl-o"), &["dev cluster"], &[]);
}

#[test]
fn marks_undo_and_late_replies_stay_behind() {
    let (mut driver, _) = with_profile();
    apply(driver.press("2 A"));
    driver.press("space");
    driver.send(Msg::Input(event_of("R")));
    let late = std::mem::take(&mut driver.waiting);

    driver.press(":books 2");
    driver.waiting.extend(late);
    driver.settle();

    let model = &driver.model;
    assert!(model.marks(View::Allocate).is_empty());
    assert!(model.last_commit.is_none() && model.receipt.is_none());
    assert_shows(&driver, &["BOOKS", "No stores"], &[]);
}

#[test]
fn staged_changes_prevent_a_switch() {
    for destination in [":books", ":quay"] {
        let (mut driver, _) = with_profile();
        driver.press("2 A").press(destination);

        assert_shows(&driver, &["Harbour & Vale DEV", "cannot switch: apply or discard"], &[]);
        assert_eq!(driver.model.stage.edits.len(), 1);
    }
}

#[test]
fn a_switch_that_fails_leaves_the_console_as_it_was() {
    let (mut driver, other) = with_profile();
    other.down.set(Some(CallError::NoNode("no node answered".to_owned())));
    driver.press("2 space :books");

    assert_shows(&driver, &["Harbour & Vale DEV", "not switched: no node answered"], &[]);
    assert_eq!(driver.model.marks(View::Allocate).len(), 1);

    other.down.set(None);
    assert_shows(driver.seconds(6), &[], &["BOOKS"]);
    assert_shows(driver.press(":books"), &["BOOKS"], &[]);
}

#[test]
fn while_connecting_only_esc_has_an_effect() {
    let (mut driver, _) = with_profile();
    start_switching(driver.press("2"));
    let connecting = driver.hold(QueryKey::Switch);
    assert_eq!(connecting.len(), 1);

    assert!(driver.press("A").model.stage.edits.is_empty());
    driver.press("esc").waiting.extend(connecting);
    driver.settle();
    assert_shows(&driver, &["Harbour & Vale DEV", "not switched: cancelled"], &[]);
}

#[test]
fn a_read_only_console_stays_read_only() {
    let (mut driver, _) = with_profile();
    driver.model.target.common.read_only = true;
    assert_shows(driver.press(":books"), &["BOOKS READ-ONLY"], &[]);
}

#[test]
fn an_invitation_code_goes_to_the_cluster_in_the_header() {
    let (mut driver, _) = with_profile();
    driver.press(":books :sign-in-with").type_text(Token::generate().reveal()).press("enter");
    driver.type_text("kit").press("enter");

    let submitted = driver.model.sign_in.submitted.expect("a sign-in");
    assert_eq!(submitted.common.profile.as_deref(), Some("books"));
}

#[test]
fn the_header_names_organisation_profile_and_environment_however_long() {
    let (mut driver, _) = with_profile();
    driver.model.target.profile = Some("harbour-and-vale-head-office-owner".to_owned());
    driver.model.target.environment = "production".to_owned();

    let header = header(driver.press("2 A ?"));
    let expected = "Harbour & Vale  HARBOUR-AND-VALE-HE… · PRODUCTION";
    assert!(header.contains(expected), "{header}");
}

#[test]
fn the_header_names_another_organisation_that_a_staged_change_would_go_to() {
    let (mut driver, _) = with_profile();
    assert!(!header(driver.press("2 A")).contains("± in"), "{}", driver.screen());

    driver.press("!").type_text("--org quay zone create west --name West").press("enter");
    assert!(header(&driver).contains("DEV  ± in quay"), "{}", driver.screen());
}

#[test]
fn a_development_cluster_without_the_demo_opens_its_first_organisation() {
    let mut driver = Driver::new(bare(), false);
    driver.model.target.common.dev = true;
    driver.settle();
    assert_shows(&driver, &["This cluster has no organisation"], &[ORG]);

    driver.press("n").type_text("shop").press("enter").type_text("Shop");
    apply(driver.press("enter enter enter"));

    assert_shows(driver.seconds(2), &["Getting started"], &[]);
    assert_eq!(driver.model.org, Some(id("shop")));
}

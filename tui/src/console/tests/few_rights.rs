//! The console of people who see a part of their org, or nothing of the one that they ask for.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, UserRow, ZoneRow};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_rpc::api::OverviewPart;

use super::driver::Driver;
use super::records::id;
use super::who_can::assert_shows;
use super::world::{ORG, retailer};
use crate::console::abilities::may_open;
use crate::console::effect::{Effect, Read};
use crate::console::screen::View;

/// The console of somebody who administers a place. In zone `north` lies zone `dales`, with the
/// store `north-4`.
pub fn admin_of(place: &str) -> Driver {
    let (world, org) = (retailer(), || id::<OrgCode>(ORG));
    let zone =
        ZoneRow { code: id("dales"), name: Some(id("The Dales")), parent: Field::To(id("north")) };
    let store = StoreRow { zone: Field::To(id("dales")), ..StoreRow::new(id("north-4")) };
    let user = UserRow {
        name: Some(id("Nell Dale")),
        user_type: Some(UserType::Admin),
        places: Field::To(vec![id(place)]),
        ..UserRow::new(id("nell"))
    };
    let kind = CredentialKind::User { org: org(), user: id("nell") };
    world.given(Command::PutZones { org: org(), mode: PutMode::Create, rows: vec![zone] });
    world.given(Command::PutStores { org: org(), mode: PutMode::Edit, rows: vec![store] });
    world.given(Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![user] });
    world.given(Command::CreateCredential {
        id: id("nell-1"),
        label: id("nell"),
        kind,
        secret: Secret::TokenHash([3; 32]),
    });
    Driver::over(world.acting_as(id("nell-1")))
}

#[test]
fn the_tree_shows_a_place_whose_parent_is_hidden() {
    for (place, named) in [("zone:dales", "The Dales"), ("store:north-4", "not in a visible zone")]
    {
        let mut driver = admin_of(place);
        driver.press("2 tab down enter").seconds(1);
        let screen = driver.screen();
        assert!(screen.contains(named) && screen.contains("north-4"), "{screen}");
    }
}

#[test]
fn home_does_not_request_owner_only_reports_for_a_zone_admin() {
    let mut driver = admin_of("zone:dales");
    driver.seconds(1);
    assert!(driver.screen().contains("in your scope"), "{}", driver.screen());
    driver.wait(60_000);
    let asks_as_owner = |effect: &Effect| match effect {
        Effect::Read { read: Read::Overview(request), .. } => request.part != OverviewPart::Summary,
        Effect::Read { read: Read::InUse(read), .. } => matches!(**read, Read::Lint(_)),
        _ => false,
    };
    assert!(!driver.waiting.is_empty() && !driver.waiting.iter().any(asks_as_owner));
}

#[test]
fn home_hides_the_cluster_wide_denial_chart_from_a_zone_admin() {
    let mut driver = admin_of("zone:dales");
    driver.seconds(3);
    assert!(
        driver.screen().contains("Most denied") && !driver.screen().contains("Denials"),
        "{}",
        driver.screen()
    );
}

#[test]
fn explain_does_not_report_hidden_holders_as_none() {
    let mut driver = admin_of("zone:dales");
    driver
        .press("x")
        .type_text("store:north-4")
        .press("enter")
        .type_text("GET")
        .press("enter")
        .type_text("/v2/customers/1")
        .press("enter")
        .seconds(1);
    let screen = driver.screen();
    assert!(screen.contains("PERMIT") && !screen.contains("with this access: none"), "{screen}");
}

#[test]
fn an_empty_list_tells_a_zone_admin_that_no_items_are_visible() {
    let mut driver = admin_of("zone:dales");
    driver.press(":concepts").seconds(1);
    assert!(driver.screen().contains("No items are visible to you"), "{}", driver.screen());
}

#[test]
fn opening_another_org_names_the_org_that_the_user_belongs_to() {
    let mut driver = admin_of("zone:dales");
    driver.model.enter(id("quay"));
    driver.seconds(1).press("2").seconds(1);
    assert!(
        driver.screen().contains("You belong to organisation `harbour`, not `quay`"),
        "{}",
        driver.screen()
    );
}

#[test]
fn an_admin_is_offered_no_screen_that_they_may_not_open() {
    let mut driver = admin_of("zone:dales");
    assert_shows(driver.press("3"), &["7 Changes", "[Users]"], &["Cluster", "Applications"]);
    assert_eq!(driver.press("8").model.view, View::Users);
    assert_eq!(driver.press("tab tab").model.view, View::Users);

    for title in ["Lint", "Directories", "Resources", "Cluster"] {
        driver.press(":").type_text(&title.to_lowercase());
        assert_shows(&driver, &[], &[title]);
        driver.press("esc");
    }
}

#[test]
fn every_screen_offered_to_an_admin_loads_without_errors() {
    let mut driver = admin_of("zone:dales");
    for &view in View::ALL {
        if view.section().is_some() && may_open(&driver.model, view) {
            let model = &driver.open(view).model;
            let error = model.shown.iter().find_map(|key| model.requests.error(*key));
            assert_eq!(error, None, "{view:?}");
        }
    }
}

#[test]
fn an_admin_without_roles_is_not_offered_to_assign_one() {
    let mut driver = admin_of("zone:dales");
    let screen = driver.press("3 I").screen();
    assert!(screen.contains("you have no permission"), "{screen}");
}

#[test]
fn a_screen_without_access_offers_none_of_its_actions() {
    let mut driver = admin_of("zone:dales");
    driver.model.enter(id("quay"));
    for section in ["2", "3", "5", "6"] {
        let screen = driver.seconds(1).press(section).screen();
        let bar = screen.lines().last().expect("a key bar");
        let offers = |label: &&str| bar.contains(*label);
        assert!(!["Mark", "Export", "Save", "Explain", "Filter"].iter().any(offers), "{screen}");
        assert!(screen.contains("You belong to") && bar.contains("Quit"), "{screen}");
    }
}

//! The Who can screen, and the explanation of past denials.

use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::place::Bounds;

use super::driver::Driver;
use super::world::{ORG, WALL_MS, retailer};
use crate::console::effect::Msg;
use crate::console::screen::View;
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().expect("a valid value")
}

pub fn hire(world: &Fake, user: &str, name: &str, user_type: UserType, place: &str) {
    let row = UserRow {
        name: Some(id(name)),
        user_type: Some(user_type),
        places: Field::To(vec![id(place)]),
        ..UserRow::new(id(user))
    };
    world.given(Command::PutUsers { org: id(ORG), mode: PutMode::Create, rows: vec![row] });
}

fn authorise(world: &Fake, user: &str, places: &[&str], until: Option<u64>) {
    let bounds = Bounds { not_before: None, not_after: until.map(Tick) };
    let places = places.iter().map(|place| id(place)).collect();
    world.given(Command::AssignSets {
        org: id(ORG),
        user: id(user),
        verb: Verb::Add,
        sets: vec![Assign { bounds, ..Assign::new("membercare-authorise").at(places) }],
        permissions: Vec::new(),
    });
}

/// Kit approves at two northern stores for three days, Nora in the north, and Sid in the south.
fn approvers() -> Fake {
    let world = retailer();
    hire(&world, "kit", "Kit Arden", UserType::Standard, "zone:north");
    hire(&world, "nora", "Nora Vale", UserType::Admin, "zone:north");
    hire(&world, "sid", "Sid Marsh", UserType::Standard, "zone:south");
    authorise(&world, "kit", &["store:north-4", "store:north-8"], Some(WALL_MS + 3 * DAY_MS));
    authorise(&world, "nora", &["zone:north"], None);
    authorise(&world, "sid", &["zone:south"], None);
    world
}

pub fn as_nora(world: Fake) -> Fake {
    let kind = CredentialKind::User { org: id(ORG), user: id("nora") };
    let secret = Secret::TokenHash([9; 32]);
    world.given(Command::CreateCredential { id: id("nora"), label: id("nora"), kind, secret });
    world.acting_as(id("nora"))
}

fn ask_for_approvers(driver: &mut Driver) {
    driver.press("W").type_text("approve goodwill points").press("enter");
}

#[track_caller]
pub fn assert_shows(driver: &Driver, present: &[&str], absent: &[&str]) {
    let screen = driver.screen();
    println!("{screen}");
    let text = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    for wanted in present {
        assert!(text.contains(wanted), "`{wanted}` is missing");
    }
    for unwanted in absent {
        assert!(!text.contains(unwanted), "`{unwanted}` is shown");
    }
}

#[test]
fn the_approvers_of_a_zone_are_listed_with_place_source_and_end_and_saved() {
    let mut driver = Driver::over(approvers());
    driver.size(160, 45);
    ask_for_approvers(&mut driver);
    assert_shows(
        &driver,
        &["4 users", "Ines Marlow user:ines everywhere · owner", "user:sid"],
        &[],
    );
    driver.press("f").type_text("north").press("enter");
    let kit = "Kit Arden user:kit Norwich Church Street, Cardiff Church Street · MemberCare \
        Authorise (permission set) 2026-11-25";
    assert_shows(&driver, &["3 users", "within zone North of England", kit], &["user:sid"]);
    for size in [(80, 24), (60, 15)] {
        driver.size(size.0, size.1);
        assert_shows(&driver, &["Kit Arden", "2026-11-25"], &[]);
    }

    let file = driver.world.jobs.path().join("approvers.csv");
    driver.press("X").type_text(&file.display().to_string()).press("enter");
    let csv = std::fs::read_to_string(&file).expect("the file");
    assert_eq!(csv.lines().count(), 5, "{csv}");
    assert!(csv.contains("user:kit,Kit Arden,store:north-8,"), "{csv}");
    assert_eq!(driver.model.view, View::WhoCan);

    driver.size(160, 45);
    driver.press("X").type_text(&file.display().to_string()).press("enter");
    assert_shows(&driver, &["exists"], &[]);
}

#[test]
fn a_row_is_explained_at_its_place() {
    let mut driver = Driver::over(approvers());
    ask_for_approvers(&mut driver);
    driver.press("/").type_text("arden").press("enter enter");
    let title = "Can user:kit approve Member Care/Requests Goodwill Points at store:north-4?";
    assert_shows(&driver, &[title, "✓ PERMIT"], &[]);
    driver.press("d");
    assert_shows(&driver, &["✗ DENY · not granted at this place"], &[": out_of_scope"]);
    driver.press("esc");
    assert_shows(&driver, &["Kit Arden"], &["Nora Vale"]);
}

#[test]
fn an_earlier_date_lists_a_grant_that_has_since_expired() {
    let world = approvers().later(5 * DAY_MS);
    world.apply_time_limits();
    let mut driver = Driver::over(world);
    driver.cluster_clock = Some(Tick(WALL_MS + 5 * DAY_MS));
    driver.press("R").seconds(1);
    ask_for_approvers(&mut driver);
    assert_shows(&driver, &["as of now", "user:nora"], &["user:kit"]);
    driver.press("@");
    assert_shows(&driver, &["Yesterday, Thursday 2026-11-26", "End of last month 2026-10-31"], &[]);
    driver.type_text("2027-01-01").press("enter");
    assert_shows(&driver, &["is in the future"], &[]);
    driver.press("esc @").type_text("last monday").press("enter");
    assert_shows(&driver, &["as of 2026-11-23", "user:kit"], &[]);
    driver.press("down enter");
    assert_shows(&driver, &["✓ PERMIT at r", "✗ denied since r", "a time limit took effect"], &[]);
    driver.press("esc @").type_text("2020-01-01").press("enter");
    assert_shows(&driver, &["before the cluster was created"], &["user:kit"]);
}

#[test]
fn further_pages_load_as_the_cursor_nears_the_end() {
    let mut driver = Driver::settled();
    driver.world.page.set(200);
    driver.press("W").type_text("get /v2/customers").press("enter");
    assert_shows(&driver, &["1 user, 212 stores, 636 tills"], &[]);
    driver.press("end end end end end end");
    assert_shows(&driver, &["till:west-99/t3"], &[]);
    driver.press("~");
    assert_shows(&driver, &["showing users", "user:ines"], &["till:"]);
}

#[test]
fn keys_typed_ahead_wait_for_the_lists() {
    let mut driver = Driver::over(approvers());
    let keys = "W a p p r o v e space g o o d w i l l space p o i enter f n o r t h enter";
    for key in keys.split(' ') {
        driver.send(Msg::Input(super::driver::event_of(key)));
    }
    driver.settle();
    assert_shows(&driver, &["within zone North of England", "user:kit"], &["user:sid"]);
}

#[test]
fn a_past_denial_is_explained_at_its_revision_with_the_change_since() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    let denied = driver.world.revision();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.press("6 enter");
    assert_shows(&driver, &["▸ till:north-4/t1"], &[]);
    driver.press("enter");
    assert_shows(&driver, &[&format!("✗ DENY at r{denied}"), "Suggested fixes"], &["Since then"]);

    driver.world.given(Command::Allocate {
        org: id(ORG),
        stores: vec![id("north-4")],
        tills: Vec::new(),
        group: Some("POS".into()),
        observe: false,
    });
    let since = format!("✓ permitted since r{}", driver.world.revision());
    driver.press("6 x");
    let shown = [&format!("✗ DENY at r{denied}"), &since, "allocate store:north-4, by"];
    assert_shows(&driver, &shown, &["Suggested fix"]);
}

#[test]
fn a_zone_admin_sees_their_own_denials_holders_and_audit_entries() {
    let world = approvers();
    world.call_endpoint(ORG, "north-4/t1", "GET", "/v2/nothing", 1);
    world.call_endpoint(ORG, "south-2/t1", "GET", "/v2/nothing", 1);
    let mut driver = Driver::over(as_nora(world));
    driver.press("6");
    assert_shows(&driver, &["Denials in your scope", "till:north-4/t1"], &["south-2"]);
    driver.press("W");
    assert_shows(&driver, &["Nobody whom you see"], &["user:"]);
    driver.press("e").type_text("approve goodwill points").press("enter");
    assert_shows(&driver, &["2 subjects in your scope", "user:kit"], &["user:sid", "user:ines"]);
    driver.press("7 down");
    assert_shows(
        &driver,
        &["created Kit Arden", "allocated Self-checkout"],
        &["user:sid", "Sid", "south", "South"],
    );
}

#[test]
fn a_period_lists_a_grant_that_has_ended_and_leads_to_its_changes() {
    // Kit's three days in November are over.
    let world = approvers().later(3 * DAY_MS + 61_000);
    world.apply_time_limits();
    let mut driver = Driver::over(world.later(17 * DAY_MS));
    driver.size(160, 45);
    driver.send(Msg::Clock { mono_ms: driver.now_ms, wall_ms: WALL_MS + 20 * DAY_MS });
    ask_for_approvers(&mut driver);
    assert_shows(&driver, &["3 users"], &["Kit Arden"]);
    driver.press("@").type_text("November").press("enter");
    assert_shows(&driver, &["4 subjects", "Kit Arden", "2026-11-22 2026-11-25"], &[]);

    let file = driver.world.jobs.path().join("november.csv");
    driver.press("X").type_text(&file.display().to_string()).press("enter");
    assert!(std::fs::read_to_string(&file).expect("the file").contains("user:kit,Kit Arden"));

    driver.press("enter");
    assert_eq!(driver.model.view, View::Audit);
    assert_shows(&driver, &["Kit Arden got it at", "Sid Marsh got it at"], &[]);
}

#[test]
fn a_zone_admin_is_told_that_periods_are_for_owners() {
    let mut driver = Driver::over(as_nora(approvers()));
    ask_for_approvers(&mut driver);
    driver.press("@").type_text("October");
    assert_shows(&driver, &["only owners can ask about a period"], &["invalid", "1 May..5 May"]);
}

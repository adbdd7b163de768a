//! Joiners, movers and leavers. Each `job_` test is a job of the console guide.

use bailiwick_policy::command::{Assign, Command, Verb};

use super::driver::Driver;
use super::records::{id, staffed};
use super::reports::apply;
use super::tasks::preview_jobs::apply_all;
use super::who_can::{as_nora, assert_shows, hire};
use super::world::ORG;
use crate::console::screen::View;
use crate::testing::Fake;

/// Tess has the set Store desk at `north-4`, and Mia in the north, which Nora administers.
fn shop() -> Fake {
    let world = staffed();
    hire(&world, "nora", "Nora Vale", id("admin"), "zone:north");
    for (user, place) in [("tess", "store:north-4"), ("nora", "zone:north")] {
        world.given(Command::AssignSets {
            org: id(ORG),
            user: id(user),
            verb: Verb::Add,
            sets: vec![Assign::new("store-desk").at(vec![id(place)])],
            permissions: Vec::new(),
        });
    }
    world
}

fn owner_and_zone_admin() -> [Driver; 2] {
    [shop(), as_nora(shop())].map(Driver::over)
}

fn find(driver: &mut Driver, filter: &str) {
    driver.press("3 / ctrl-u").type_text(filter).press("enter");
}

/// A user's permission sets, as `SET@PLACE`.
fn sets(driver: &Driver, user: &str) -> Vec<String> {
    let org = driver.world.org(ORG);
    let user = org.users.get(user).unwrap_or_else(|| panic!("{}", driver.screen()));
    let grants = user.more().sets.iter();
    grants.flat_map(|it| it.places.iter().map(|place| format!("{}@{place}", it.set))).collect()
}

#[test]
fn a_set_outside_a_users_new_places_is_flagged_in_preview_list_and_lint() {
    let mut driver = Driver::over(shop());
    driver.press("!").type_text("user edit tess --place store:east-1").press("enter p");
    assert_shows(&driver, &["▲", "move the user instead"], &[]);
    apply(&mut driver);
    find(&mut driver, "inactive:*");
    assert_shows(&driver, &["Tess Lowe", "▲ Store desk"], &["Mia Hart"]);
    driver.press(":").type_text("lint").press("enter");
    assert_eq!(driver.model.view, View::Lint);
    assert_shows(&driver, &["tess", "store-desk"], &["set_inactive"]);

    driver.press("3 m enter").type_text("east-1").press("enter");
    apply(&mut driver);
    assert_eq!(sets(&driver, "tess"), ["store-desk@store:east-1"]);
}

#[test]
fn job_a_successor_gets_the_rights_of_a_leaver() {
    for mut driver in owner_and_zone_admin() {
        let mut others = driver.world.org(ORG).users.clone();
        others.remove("tess");

        find(&mut driver, "tess");
        driver.press("N").type_text("cleo").press("enter").type_text("Cleo Reed");
        driver.press("enter enter enter");
        find(&mut driver, "tess");
        driver.press("d p");
        assert_shows(&driver, &["- Tess Lowe (tess) loses Store desk"], &[]);
        apply_all(&mut driver);

        assert_eq!(sets(&driver, "cleo"), ["store-desk@store:north-4"]);
        let mut users = driver.world.org(ORG).users.clone();
        users.remove("cleo");
        assert!(users == others, "only the leaver is gone:\n{}", driver.screen());
    }
}

#[test]
fn users_are_found_by_place_set_group_and_visible_text() {
    let mut driver = Driver::over(shop());
    for (filter, found, other) in [
        ("north-4", "Tess Lowe", "Mia Hart"),
        ("zone:north", "Tess Lowe", "Ravi Sharma"),
        ("store desk", "Mia Hart", "Ravi Sharma"),
        ("!set:store-desk", "Ravi Sharma", "Mia Hart"),
        ("group:pickers", "Mia Hart", "Tess Lowe"),
    ] {
        find(&mut driver, filter);
        assert_shows(&driver, &[found], &[other]);
    }
}

#[test]
fn marked_users_are_changed_together() {
    let mut driver = Driver::over(shop());
    find(&mut driver, "set:store-desk type:standard");
    driver.press("*");
    assert_shows(&driver, &["2 marked"], &[]);
    driver.press("t enter enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
    apply(&mut driver);
    assert!(sets(&driver, "mia").is_empty() && sets(&driver, "tess").is_empty());

    find(&mut driver, "type:standard");
    driver.press("* A");
    apply(&mut driver);
    let org = driver.world.org(ORG);
    assert_eq!(["mia", "tess", "nora"].map(|user| org.users[user].active), [false, false, true]);
}

#[test]
fn the_first_fix_for_a_denied_till_allocates_a_new_group_to_its_store_only() {
    let mut driver = Driver::over(shop());
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 3);
    driver.press("6 x");
    let fixes = ["▸ create group `Self-checkout with Points`", "also grants 5 other endpoints"];
    assert_shows(&driver, &fixes, &[]);
    driver.press("a");
    apply(&mut driver);
    let org = driver.world.org(ORG);
    let groups =
        ["north-4", "north-24"].map(|store| org.stores[store].group.as_ref().map(|it| it.as_str()));
    assert_eq!(groups, [Some("self-checkout-with-points"), Some("self-checkout")]);
}

#[test]
fn the_palette_finds_actions_by_their_key_bar_labels() {
    let mut driver = Driver::over(shop());
    driver.press("3 :").type_text("clone");
    assert_shows(&driver, &["same rights"], &["No matches"]);
}

#[test]
fn previews_and_cards_show_names_instead_of_typed_ids() {
    let mut driver = Driver::over(shop());
    find(&mut driver, "tess");
    driver.press("enter");
    assert_shows(&driver, &["Places Norwich Church Street (north-4)"], &["store:"]);
    driver.press("m enter").type_text("north-8").press("enter p");
    let named = ["Tess Lowe (tess)", "+ Store desk at Cardiff Church Street (north-8)"];
    assert_shows(&driver, &named, &["user:", "store:", "store-desk", "permission "]);
}

#[test]
fn a_zone_admin_requests_a_move_of_rights_that_they_lack() {
    let world = shop();
    let (sets, permissions) = (vec![Assign::new("store-desk")], Vec::new());
    world.given(Command::AssignSets {
        org: id(ORG),
        user: id("nora"),
        verb: Verb::Remove,
        sets,
        permissions,
    });
    let mut driver = Driver::over(as_nora(world));
    find(&mut driver, "tess");
    driver.press("m enter").type_text("north-8").press("enter p").seconds(1);
    assert_shows(&driver, &["request"], &["0000000", "delegation_exceeds_own"]);
}

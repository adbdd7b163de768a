//! The screens of access reviews.

use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::permission::ModuleGrant;

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::id;
use super::world::{ORG, retailer};

/// The console of the admin of zone `north`, where `kit` and `lee` have a permission set.
fn zone_admin() -> Driver {
    let world = retailer();
    world.is_usage_complete.set(true);
    let row = |user: &str, user_type| UserRow {
        name: Some(id(user)),
        user_type: Some(user_type),
        places: Field::To(vec![id("zone:north")]),
        ..UserRow::new(id(user))
    };
    let standard = UserType::Standard;
    let rows = vec![row("nell", UserType::Admin), row("kit", standard), row("lee", standard)];
    world.given(Command::PutUsers { org: id(ORG), mode: PutMode::Create, rows });
    world.given(Command::CreateSet {
        org: id(ORG),
        name: id("Care"),
        description: "".into(),
        grants: vec![ModuleGrant { module: id("Member Care/Customer Profile"), actions: id("V") }],
        clone_of: None,
    });
    for user in ["kit", "lee"] {
        world.given(Command::AssignSets {
            org: id(ORG),
            user: id(user),
            verb: Verb::Add,
            sets: vec![Assign::new("Care").at(vec![id("zone:north")])],
            permissions: Vec::new(),
        });
    }
    world.given(Command::CreateCredential {
        id: id("nell-1"),
        label: id("nell"),
        kind: CredentialKind::User { org: id(ORG), user: id("nell") },
        secret: Secret::TokenHash([3; 32]),
    });
    Driver::over(world.acting_as(id("nell-1")))
}

fn apply(driver: &mut Driver) {
    super::reports::apply(driver.seconds(1));
    driver.seconds(2);
}

#[test]
fn a_zone_admin_runs_a_review_at_80_columns() {
    let mut driver = zone_admin();
    driver.size(80, 24);
    driver.press("7 backtab").seconds(1).press("n").type_text("q4");
    driver.press("enter enter enter enter");
    apply(&mut driver);
    driver.press("1").seconds(2);
    assert_shows(&driver, &["review q4 is open"]);
    driver.press("7 backtab").seconds(2);
    assert_shows(&driver, &["Progress by place", "zone North of England (north)"]);
    driver.press("enter").seconds(1);
    assert_shows(&driver, &["0 of 2 decided", "set Care", "none in", "undecided"]);
    assert_shows(&driver, &["q4 · zone North of England · open"]);
    assert!(!driver.screen().contains("zone north"), "{}", driver.screen());

    driver.press("space");
    assert_shows(&driver, &["1 marked"]);
    driver.press("t").type_text("moved on").press("enter");
    apply(&mut driver);
    let sets = |driver: &Driver, user: &str| driver.world.org(ORG).users[user].more().sets.len();
    assert_eq!([sets(&driver, "kit"), sets(&driver, "lee")], [0, 1], "{}", driver.screen());
    driver.press("7 backtab").seconds(1).press("enter").seconds(1).press("Y enter");
    apply(&mut driver);
    driver.press("7 backtab").seconds(1).press("enter").seconds(1).press("ctrl-e");
    apply(&mut driver);
    driver.press("7 backtab").seconds(1).press("enter").seconds(1);
    assert_shows(&driver, &["closed", "2 of 2 decided", "✗ revoked", "✓ confirmed"]);
    driver.press("t");
    assert_shows(&driver, &["the review is closed"]);
}

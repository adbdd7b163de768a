//! An owner's jobs with permission sets, and questions about who has which limit.

use std::collections::BTreeSet;

use bailiwick_admin::policy_file::{ApplyOptions, load, plan};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::outcome::Outcome;

use crate::console::effect::Msg;
use crate::console::tests::driver::Driver;
use crate::console::tests::records::{id, staffed};
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::{ORG, WALL_MS};
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

fn with_policy(policy: &[u8]) -> Fake {
    let world = staffed();
    let file = load(policy, Budget::LOCAL).unwrap();
    let commands = plan(file, &world.state.borrow(), &id(ORG), ApplyOptions::default()).unwrap();
    commands.into_iter().for_each(|command| world.given(command));
    world
}

fn refunds() -> Fake {
    with_policy(include_bytes!("../../../../../examples/refunds.yaml"))
}

/// Mia both creates and approves requests, and Tess only creates them.
fn goodwill() -> Fake {
    let world = refunds();
    world.given(assign("mia", "membercare-create"));
    world.given(assign("mia", "membercare-authorise"));
    world.given(assign("tess", "membercare-create"));
    world
}

fn assign(user: &str, set: &str) -> Command {
    Command::AssignSets {
        org: id(ORG),
        user: id(user),
        verb: Verb::Add,
        sets: vec![Assign::new(set).at(vec![id("store:north-4")])],
        permissions: Vec::new(),
    }
}

fn signed_in(world: Fake, user: &str) -> Driver {
    let kind = CredentialKind::User { org: id(ORG), user: id(user) };
    let secret = Secret::TokenHash([11; 32]);
    world.given(Command::CreateCredential { id: id("desk"), label: id("Desk"), kind, secret });
    Driver::over(world.acting_as(id("desk")))
}

/// Everybody's permission sets, as `USER SET PLACE`.
fn assignments(driver: &Driver) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for user in driver.world.org(ORG).users.values() {
        for grant in &user.more().sets {
            all.extend(grant.places.iter().map(|at| format!("{} {} {at}", user.id, grant.set)));
        }
    }
    all
}

fn forbid_creating_and_approving(driver: &mut Driver) {
    driver.press(":exclusions n").type_text("duties").press("enter");
    driver.type_text("membercare-create,membercare-authorise").press("enter enter enter");
    apply(driver);
}

#[test]
fn job_an_exclusion_forbids_holding_two_conflicting_sets() {
    let mut driver = signed_in(goodwill(), "ines");
    let before = assignments(&driver);

    forbid_creating_and_approving(&mut driver);
    driver.press("enter");
    assert_shows(&driver, &["mia", "forbids holding both"], &["tess"]);

    let outcome = driver.world.run(assign("tess", "membercare-authorise"));
    assert!(matches!(outcome, Outcome::Rejected(_)), "{outcome:?}");
    assert_eq!(assignments(&driver), before);
}

#[test]
fn job_a_set_is_cloned_and_its_holders_move() {
    let mut driver = signed_in(goodwill(), "ines");
    forbid_creating_and_approving(&mut driver);
    let before = assignments(&driver);

    driver.press("4 tab /").type_text("membercare authorise").press("enter N");
    driver.type_text("Approvers").press("enter enter");
    apply(&mut driver);

    driver.press("4 tab right tab");
    assert_shows(&driver, &["Holders", "Mia Hart"], &["Tess Lowe"]);
    driver.press("m").type_text("approvers").seconds(1).press("enter p");
    assert_shows(&driver, &["duties", "no longer restricts"], &[]);
    driver.press("esc");
    apply(&mut driver);

    let expected = before.iter().map(|held| held.replace("membercare-authorise", "approvers"));
    assert_eq!(assignments(&driver), BTreeSet::from_iter(expected));
    let org = driver.world.org(ORG);
    let platform = driver.world.state.borrow().platform.clone();
    let original = platform.set("membercare-authorise").unwrap();
    assert_eq!(*org.sets["approvers"].grants, original.grants);
}

#[test]
fn job_list_who_could_refund_during_a_month() {
    let world = refunds().later(DAY_MS);
    world.given(Command::AssignMembers {
        org: id(ORG),
        group: "cashiers".into(),
        verb: Verb::Remove,
        users: vec![id("cashier")],
        bounds: Default::default(),
        applications: Vec::new(),
    });
    let mut driver = signed_in(world.later(19 * DAY_MS), "ines");
    driver.size(80, 24);
    driver.send(Msg::Clock { mono_ms: driver.now_ms, wall_ms: WALL_MS + 20 * DAY_MS });

    driver.press("W").type_text("issue refund").press("enter");
    assert_shows(&driver, &["Ines Marlow", "up to 50 GBP", "up to 500"], &["Cashier "]);

    driver.press("@").type_text("November").press("enter");
    assert_shows(&driver, &["Cashier Dover up to 50 GBP", "2026-11-22 2026-11-23"], &["Mia Hart"]);
    assert!(driver.sent.is_empty());
}

#[test]
fn rights_show_the_limits_of_rules_and_loans() {
    let mut owner = signed_in(refunds(), "ines");
    owner.press("3 /").type_text("id:cashier").press("enter Q");

    for mut driver in [owner, signed_in(refunds(), "cashier")] {
        driver.size(80, 24);
        let shown = ["issue refund up to 50 GBP", "On loan to", "from 22 Mar until 28 Mar"];
        assert_shows(&driver, &shown, &["resource.amount"]);
    }
}

#[test]
fn rights_show_the_limits_of_action_tables() {
    let world = with_policy(include_bytes!("../../../../../tests/data/refund-table.yaml"));
    assert_shows(&signed_in(world, "cashier"), &["issue payback up to 50"], &[]);
}

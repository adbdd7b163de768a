//! Everyday jobs, each done by keys in the role that has it.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};

use super::limit_jobs::permits;
use crate::console::tests::driver::Driver;
use crate::console::tests::records::id;
use crate::console::tests::reports::apply;
use crate::console::tests::roles::signed_in;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::ORG;

const DAY_MS: u64 = 86_400_000;

/// Types each text into a field, and confirms it.
fn fill<'a>(driver: &'a mut Driver, texts: &[&str]) -> &'a mut Driver {
    for text in texts {
        driver.type_text(text).press("enter");
    }
    driver
}

fn find<'a>(driver: &'a mut Driver, section: &str, text: &str) -> &'a mut Driver {
    fill(driver.press(section).press("/"), &[text])
}

/// The owner's console on a copy of the cluster.
fn as_owner(driver: &Driver) -> Driver {
    let world = driver.world.copy().acting_as(id("operator-1"));
    let kind = CredentialKind::User { org: id(ORG), user: id("ines") };
    let secret = Secret::TokenHash([9; 32]);

    world.given(Command::CreateCredential { id: id("ines"), label: id("ines"), kind, secret });
    Driver::over(world.acting_as(id("ines")))
}

fn approved(requester: &Driver) -> Driver {
    let mut owner = as_owner(requester);

    apply(owner.press(":proposals a"));
    assert!(owner.world.org(ORG).proposals.is_empty(), "{}", owner.screen());
    owner
}

fn days_later(driver: &Driver, days: u64) -> Driver {
    let world = driver.world.copy().acting_as(id("operator-1")).later(days * DAY_MS);
    world.apply_time_limits();
    Driver::new(world, true)
}

fn may_refund(driver: &Driver, user: &str, store: &str, amount: u32) -> bool {
    permits(driver, (user, store), &format!("refund/issue?resource.amount={amount}"), "another")
}

#[test]
fn the_help_desk_finds_a_caller_reads_her_rights_and_has_her_name_corrected() {
    let mut desk = signed_in("nell");
    assert_shows(find(&mut desk, "3", "cashiers reed"), &["Ruth Reed"], &["Noel Pike"]);
    assert_shows(desk.press("Q"), &["Rights of Ruth Reed", "up to 50"], &[]);

    fill(desk.press("esc e ctrl-u"), &["Ruth Read"]);
    assert_shows(desk.press("p"), &["Press enter to request it"], &["owner_only"]);
    desk.press("enter enter y");
    assert_eq!(desk.world.org(ORG).users["ruth"].name.as_str(), "Ruth Reed");

    assert_eq!(approved(&desk).world.org(ORG).users["ruth"].name.as_str(), "Ruth Read");
}

#[test]
fn the_help_desk_lends_a_cashier_and_corrects_the_dates_before_applying() {
    let mut desk = signed_in("nell");
    fill(find(&mut desk, "3", "ruth").press("+"), &["Cashiers", "north-4"]);
    desk.type_text("2d").press("tab").type_text("5d").press("enter");
    assert!(desk.model.stage.edits.is_empty(), "a period must not end before it starts");

    assert_shows(&desk, &["Until"], &[]);
    desk.press("esc +");
    fill(&mut desk, &["Cashiers", "north-4"])
        .type_text("2d")
        .press("tab")
        .type_text("1d")
        .press("enter");
    desk.press("p E tab ctrl-u").type_text("4d").press("enter");
    assert_eq!(desk.model.stage.edits.len(), 1, "{}", desk.screen());
    desk.press("enter");

    let is_lent = |days| may_refund(&days_later(&desk, days), "ruth", "north-4", 5);
    assert_eq!([0, 3, 5].map(is_lent), [false, true, false]);
}

#[test]
fn the_help_desk_edits_a_till_on_its_stores_tab() {
    let mut desk = signed_in("nell");
    find(&mut desk, "2", "code:north-4").press("enter right right e ctrl-u");
    apply(fill(&mut desk, &["Spare"]));

    assert_shows(&desk, &["Edit till north-4/t1"], &[]);
    assert_eq!(desk.world.org(ORG).stores["north-4"].name.as_str(), "Norwich Church Street");
}

#[test]
fn a_manager_hires_a_cashier_with_one_form_and_one_change() {
    let mut manager = signed_in("mona");
    apply(fill(manager.press("3 n"), &["zoe", "Zoe Lin", "", "Cashiers", "30d"]));

    assert_eq!(manager.sent.len(), 1);
    assert!(may_refund(&manager, "zoe", "north-4", 50));
    assert!(!may_refund(&days_later(&manager, 31), "zoe", "north-4", 50));
    assert_shows(manager.press("3 Q"), &["Rights of Zoe Lin"], &[]);
}

#[test]
fn a_managers_hire_with_an_email_address_needs_approval_to_take_effect() {
    let mut manager = signed_in("mona");
    fill(manager.press("3 n"), &["zoe", "Zoe Lin", "", "Cashiers"]);
    fill(manager.press("tab tab"), &["zoe@harbour.example", "", "", ""]);

    assert_shows(manager.press("p"), &["create the user now"], &["delegation_exceeds_own"]);
    manager.press("enter enter y").press("p enter y");
    assert!(!may_refund(&as_owner(&manager), "zoe", "north-4", 50));

    assert!(may_refund(&approved(&manager), "zoe", "north-4", 50));
}

#[test]
fn a_zones_admin_is_not_offered_the_whole_zone_for_a_new_user() {
    assert_shows(signed_in("nell").press("3 n"), &["User groups"], &["zone:north"]);
}

#[test]
fn who_can_counts_the_people_whom_the_help_desk_may_not_see() {
    let mut desk = signed_in("nell");
    fill(desk.press("W"), &["refund"]).seconds(1);

    assert_shows(&desk, &["Noel Pike", "whom you may not see"], &["Mona Hart"]);
}

#[test]
fn a_manager_without_rights_requests_holiday_cover() {
    let mut manager = signed_in("victor");
    apply(fill(manager.press(":proposals n"), &["ruth", "Cashiers", "", "7d"]));
    assert_shows(manager.press(":proposals"), &["ruth"], &["rejected", "No change in access"]);
    assert!(!may_refund(&as_owner(&manager), "ruth", "north-4", 5));

    assert!(may_refund(&approved(&manager), "ruth", "north-4", 5));
}

#[test]
fn a_manager_requests_sunday_hours() {
    let mut manager = signed_in("nell");
    fill(manager.press(":opening-hours n ctrl-u"), &["north-4", "", "Sun 10:00-16:00"]);
    manager.press("p enter enter y");

    assert_shows(approved(&manager).press(":opening-hours"), &["Sun 10:00-16:00"], &[]);
}

#[test]
fn an_owner_raises_one_zones_discount_for_a_sale_week() {
    let mut owner = signed_in("ines");
    fill(fill(owner.press("5 backtab /"), &["discount"]).press("f"), &["north"]);
    owner.type_text("25").press("tab").type_text("9d").press("tab").type_text("2d").press("enter");
    apply(&mut owner);

    let sale = "discount/apply?resource.percent=25";
    let is_on = |days| permits(&days_later(&owner, days), ("noel", "north-4"), sale, "another");
    assert_eq!([0, 3, 10].map(is_on), [false, true, false]);
    assert_shows(owner.press(":rules"), &["up to 25"], &[]);
}

#[test]
fn removing_a_lower_limit_restores_the_general_one() {
    let mut owner = signed_in("ines");
    fill(fill(owner.press("5 backtab /"), &["refund"]).press("f"), &["north", "40"]);
    apply(&mut owner);
    assert!(!may_refund(&owner, "noel", "north-4", 50));

    assert_shows(owner.press("down d p"), &["raises the amount there to 50"], &[]);
    apply(owner.press("esc"));
    assert!(may_refund(&owner, "noel", "north-4", 50));
}

#[test]
fn the_limits_are_saved_as_csv() {
    let mut auditor = signed_in("aldo");
    let file = auditor.world.jobs.path().join("limits.csv");
    fill(auditor.press(":limits X ctrl-u"), &[&file.display().to_string()]);

    let csv = std::fs::read_to_string(file).unwrap();
    assert!(csv.contains("action,place,Cashiers,Managers") && csv.contains("up to 500"), "{csv}");
}

#[test]
fn explain_shows_a_conditional_permit_until_the_amount_exceeds_the_limit() {
    let mut owner = signed_in("ines");
    fill(owner.press("x"), &["noel", "issue", "refund"]).seconds(1);
    assert_shows(&owner, &["Yes, if: up to 50", "not their own"], &["DENY", "scope"]);

    fill(owner.press("enter"), &["20"]).seconds(1);
    assert_shows(&owner, &["Yes, if: not their own"], &["DENY", "bad_request"]);

    fill(owner.press("enter"), &["80"]).seconds(1);
    assert_shows(&owner, &["DENY", "Victor Petit"], &["Yes, if"]);
}

#[test]
fn a_filter_with_a_list_of_store_codes_reports_the_unknown_ones() {
    let mut owner = signed_in("ines");

    assert_shows(find(&mut owner, "2", "store:north-4,nroth-8"), &["no store: nroth-8"], &[]);
}

#[test]
fn a_preview_describes_the_same_gain_at_several_stores_once() {
    let mut owner = signed_in("ines");
    fill(owner.press(":rules n"), &["Cashiers", "sale/void", "", ""]);

    assert_shows(owner.press("p"), &["likewise, at their own places"], &[]);
}

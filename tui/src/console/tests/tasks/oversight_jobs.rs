//! Jobs of those who oversee the system, done by keys from Home.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};

use crate::console::tests::driver::Driver;
use crate::console::tests::home::{busy, console};
use crate::console::tests::records::id;
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::ORG;

/// Saves what the screen shows, and returns the file's content.
fn export(driver: &mut Driver, name: &str) -> String {
    let file = driver.world.jobs.path().join(name);
    driver.press("X ctrl-u").type_text(&file.display().to_string()).press("enter");
    std::fs::read_to_string(&file).unwrap_or_else(|error| panic!("{error}:\n{}", driver.screen()))
}

#[test]
fn job_export_holders_and_audit_entries_for_an_auditor() {
    let world = busy();
    let kind = CredentialKind::User { org: id(ORG), user: id("ines") };
    let secret = Secret::TokenHash([9; 32]);
    world.given(Command::CreateCredential { id: id("ines-1"), label: id("ines"), kind, secret });
    let mut driver = console(world.acting_as(id("ines-1")), (80, 24));

    driver.press("W").type_text("approve goodwill points").press("enter");
    driver.press("@").type_text("November").press("enter");
    let holders = export(&mut driver, "holders.csv");
    assert!(holders.contains("Kit Arden") && !holders.contains("Sam Downs"), "{holders}");

    driver.press("7 /").type_text("object:user:kit since:30d").press("enter");
    let log = export(&mut driver, "kit.jsonl");
    assert_eq!(log.lines().count(), 2, "Kit's creation and assignment: {log}");
    assert!(log.contains("membercare-authorise"), "{log}");
    assert!(driver.sent.is_empty());
}

#[test]
fn an_audit_export_takes_the_text_of_the_filter_and_the_format_of_its_extension() {
    let mut driver = console(busy(), (80, 24));
    driver.press("7 /").type_text("kit").press("enter");

    let log = export(&mut driver, "kit.csv");
    assert!(log.starts_with("\u{feff}revision,") && log.contains("kit"), "{log}");
    assert!(log.lines().count() < export(driver.press("esc"), "all.csv").lines().count());
}

#[test]
fn an_audit_export_contains_only_the_entries_that_the_user_may_see() {
    let mut driver = console(busy().acting_as(id("nell-1")), (80, 24));
    let log = export(driver.press("7"), "north.jsonl");
    assert!(log.contains("Kit Arden") && !log.contains("Sam Downs"), "{log}");
}

#[test]
fn only_an_operator_is_offered_to_verify_the_audit_log() {
    let mut operator = console(busy(), (160, 45));
    assert_shows(operator.press("7 :").type_text("hash chain"), &["Verify the hash"], &[]);

    let mut admin = console(busy().acting_as(id("nell-1")), (160, 45));
    assert_shows(admin.press("7 :").type_text("hash chain"), &[], &["Verify the hash"]);
    assert_shows(admin.press("esc X"), &["operator", "verify"], &[]);
}

#[test]
fn job_a_node_failure_is_reported_and_access_can_still_be_removed() {
    let mut operator = console(busy(), (160, 45));
    assert_shows(&operator, &[], &["unreachable"]);
    operator.world.dead.set(vec![3]);
    assert_shows(operator.seconds(2), &["node 3 is unreachable"], &[]);
    assert_shows(operator.press("8 end"), &["Node 3 · unreachable", "data lost: run"], &[]);
    assert!(operator.sent.is_empty());

    // A zone admin is warned too, and can still take access away.
    let mut admin = console(busy().acting_as(id("nell-1")), (160, 45));
    admin.world.dead.set(vec![3]);
    assert_shows(admin.seconds(2), &["a server is down"], &[]);
    apply(admin.press("3 /").type_text("kit").press("enter t enter enter"));
    assert!(admin.world.org(ORG).users["kit"].more().sets.is_empty(), "{}", admin.screen());
    assert_eq!(admin.sent.len(), 1);
}

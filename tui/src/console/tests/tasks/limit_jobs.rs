//! Jobs with limits, by keys from Home: a zone's own limit, a new rule, and a denied refund.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{CheckContext, CheckRequest, Denial};

use super::preview_jobs::apply_all;
use crate::console::tests::driver::{Driver, now};
use crate::console::tests::limits::with_policy;
use crate::console::tests::records::id;
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::{ORG, WALL_MS};

const POLICY: &str = r#"
user-groups:
  cashiers: { name: Cashiers }
  managers: { name: Managers, may-assign: [cashiers] }
rules:
  till: { group: cashiers, allow: refund/issue, if: [resource.amount in 0..50, creator != subject] }
  office: { group: managers, allow: refund/issue, if: [resource.amount in 0..500] }
users:
  noel: { name: Noel Pike, type: standard, places: ["store:north-4"], groups: [{ id: cashiers }] }
  ruth: { name: Ruth Reed, type: standard, places: ["store:north-212"], groups: [{ id: cashiers }] }
  sam: { name: Sam Hale, type: standard, places: ["store:south-2"], groups: [{ id: cashiers }] }
  tess: { name: Tess Vane, type: standard, places: ["store:north-4"], groups: [{ id: cashiers }] }
  daisy: { name: Daisy Okoro, type: standard, places: ["store:north-4"], groups: [{ id: managers }] }
  nell: { name: Nell Dale, type: admin, places: ["zone:north"], groups: [{ id: managers }] }
"#;
const STAFF: [(&str, &str); 4] =
    [("noel", "north-4"), ("ruth", "north-212"), ("sam", "south-2"), ("daisy", "north-4")];

fn signed_in(user: &str) -> Driver {
    signed_in_with(POLICY, user)
}

pub(crate) fn signed_in_with(policy: &str, user: &str) -> Driver {
    let world = with_policy(policy.as_bytes()).world;
    world.given(Command::CreateCredential {
        id: id("console"),
        label: id("Console"),
        kind: CredentialKind::User { org: id(ORG), user: id(user) },
        secret: Secret::TokenHash([3; 32]),
    });

    let mut driver = Driver::over(world.acting_as(id("console")));
    driver.size(80, 24);
    driver
}

pub(crate) fn permits(
    driver: &Driver,
    (user, store): (&str, &str),
    action: &str,
    seller: &str,
) -> bool {
    let request = CheckRequest {
        org: Some(ORG.to_owned()),
        subject: format!("user:{user}"),
        action: "use".to_owned(),
        resource: format!("action:{action}&resource.created_by={seller}"),
        context: CheckContext { place: Some(format!("store:{store}")), ..CheckContext::default() },
        ..CheckRequest::default()
    };
    now(driver.world.call(request)).unwrap().unwrap().decision == "permit"
}

/// Checks that each of `STAFF` may refund exactly up to an amount.
#[track_caller]
fn assert_limits(driver: &Driver, limits: [i32; 4]) {
    for (member, limit) in STAFF.into_iter().zip(limits) {
        let decisions = [-1, limit, limit + 1].map(|amount| {
            permits(driver, member, &format!("refund/issue?resource.amount={amount}"), "tess")
        });
        assert_eq!(decisions, [false, true, false], "{member:?} up to {limit}");
    }
}

/// Stages the cashiers' limit for a place. `keys` open the list that has the place.
fn stage_limit(driver: &mut Driver, keys: &str, place: &str, amount: i32) {
    driver.press(keys).type_text(place).press("enter");
    driver.type_text(&amount.to_string()).press("enter");
}

#[test]
fn one_zone_gets_a_higher_or_lower_limit_as_one_change() {
    for amount in [75, 30] {
        let mut driver = signed_in("ines");
        stage_limit(&mut driver, "5 backtab f", "north", amount);
        assert_shows(&driver, &[&format!("50 → {amount}")], &[]);
        apply(&mut driver);

        assert_eq!(driver.sent.len(), 1);
        assert_limits(&driver, [amount, amount, 50, 500]);
        assert!(!permits(&driver, STAFF[0], "refund/issue?resource.amount=5", "noel"));
        assert_shows(&driver, &[&format!("North of England │ up to {amount} (up to 500)")], &[]);
    }
}

#[test]
fn a_store_keeps_its_lower_limit_while_that_of_its_zone_changes() {
    let mut driver = signed_in("ines");
    stage_limit(&mut driver, "5 backtab f tab", "north-212", 10);
    apply(&mut driver);
    stage_limit(&mut driver, "f", "north", 75);
    apply(&mut driver);
    assert_limits(&driver, [75, 10, 50, 500]);

    driver.press("down e").type_text("30").press("enter");
    apply(&mut driver);
    assert_limits(&driver, [30, 10, 50, 500]);
}

#[test]
fn a_store_is_excepted_from_every_higher_limit_above_it() {
    let mut driver = signed_in("ines");
    stage_limit(&mut driver, "5 backtab f", "north", 75);
    apply(&mut driver);
    stage_limit(&mut driver, "f tab", "north-212", 10);
    apply(&mut driver);

    assert_limits(&driver, [75, 10, 50, 500]);
}

#[test]
fn limits_that_are_staged_together_or_set_meanwhile_all_apply() {
    let mut driver = signed_in("ines");
    stage_limit(&mut driver, "5 backtab f", "north", 30);
    stage_limit(&mut driver, "f", "south", 20);

    let mut other = signed_in("ines");
    stage_limit(&mut other, "5 backtab f tab", "north-212", 10);
    driver.world.given(other.model.stage.edits[0].command.clone());

    apply_all(&mut driver);
    assert_limits(&driver, [30, 10, 20, 500]);
}

#[test]
fn deleting_a_local_limit_restores_the_general_one() {
    let mut driver = signed_in("ines");
    stage_limit(&mut driver, "5 backtab f", "north", 30);
    apply(&mut driver);

    apply(driver.press("down d"));
    assert_limits(&driver, [50, 50, 50, 500]);
}

#[test]
fn a_rule_is_created_edited_and_deleted() {
    let mut driver = signed_in("ines");
    let may_void = |driver: &Driver, seller: &str| {
        STAFF.map(|member| permits(driver, member, "sale/void?resource.amount=20", seller))
    };

    driver.press("5 backtab n").type_text("Cashiers").press("enter").type_text("sale/void");
    driver.press("enter").type_text("£20").press("enter").type_text("creator != subject");
    assert_shows(driver.press("enter"), &["expected a number"], &[]);
    driver.type_text("20").press("enter enter");
    apply(&mut driver);
    assert_eq!(may_void(&driver, "ruth"), [true, false, true, false]);

    driver.press("down E tab").type_text("north").press("enter enter enter enter");
    apply(&mut driver);
    assert_eq!(may_void(&driver, "ruth"), [true, false, false, false]);

    apply(driver.press("down d"));
    assert_eq!(may_void(&driver, "tess"), [false; 4]);
    assert_limits(&driver, [50, 50, 50, 500]);
}

/// Records that a refund exceeded Noel's limit.
fn deny_refund(driver: &Driver) {
    let revision = driver.world.revision();
    driver.world.refused.borrow_mut().push(Denial {
        subject: "user:noel".to_owned(),
        method: "use".to_owned(),
        path: "action:refund/issue#rule till: resource.amount in 0..50".to_owned(),
        place: Some("store:north-4".to_owned()),
        reason: "condition_failed".to_owned(),
        count: 1,
        first: Tick(WALL_MS),
        last: Tick(WALL_MS),
        revision: Some(revision),
        ..Denial::default()
    });
}

#[test]
fn a_zone_admin_learns_why_a_refund_was_denied_and_who_could_approve_it() {
    let mut driver = signed_in("nell");
    let revision = driver.world.revision();
    deny_refund(&driver);

    driver.press("6 x");
    let misleading = ["missing", "not granted", "Suggested fix", "Tess Vane"];
    assert_shows(&driver, &["Noel Pike", "failed \"up to 50\"", "Daisy Okoro"], &misleading);

    driver.press("enter").type_text("80").press("enter");
    assert_shows(&driver, &["80 is outside: up to 50", "Daisy Okoro"], &misleading);

    driver.press("enter").type_text("40").press("enter");
    assert_shows(&driver, &["40 is within", "Tess Vane · not their own"], &["Ruth Reed"]);
    assert_eq!(driver.world.revision(), revision);
}

#[test]
fn a_denied_refund_names_the_holders_of_the_other_actions_for_that_amount() {
    let additions = r#"
  leads: { name: Leads }
rules:
  second: { group: leads, allow: refund/override, if: [resource.amount in 0..100] }
  void: { group: leads, allow: sale/void }
"#;
    let leads = r#"
  lou: { name: Lou Finch, type: standard, places: ["store:north-4"], groups: [{ id: leads }] }
  max: { name: Max Reid, type: standard, places: ["store:north-212"], groups: [{ id: leads }] }
"#;
    let mut driver = signed_in_with(&(POLICY.replace("\nrules:\n", additions) + leads), "ines");
    deny_refund(&driver);

    driver.press("6 x enter").type_text("80").press("enter");
    let shown = ["Daisy Okoro", "Who can do refund/override for 80 here", "Lou Finch"];
    assert_shows(&driver, &shown, &["Max Reid", "void"]);

    driver.press("enter").type_text("120").press("enter");
    assert_shows(&driver, &["Daisy Okoro", "refund/override for 120"], &["Lou Finch"]);
}

//! Several operators at once: the console neither reverts nor hides the changes that others have
//! made in the meantime.

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::ObjectId;
use bailiwick_rpc::api::SubmitRequest;

use crate::api::{Api, SubmitOutcome};
use crate::console::effect::Effect;
use crate::console::stage::Phase;
use crate::console::tests::driver::{Driver, SHEET, now};
use crate::console::tests::limits::with_policy;
use crate::console::tests::records::{id, staffed};
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::ORG;
use crate::console::widgets::dialog::Overlay;

/// Others change something, and the console learns of it.
fn others(driver: &mut Driver, command: Command) {
    driver.world.given(command);
    driver.wake();
    driver.seconds(2);
}

fn edit_self_checkout(description: Option<&str>, cells: Vec<Grant>) -> Command {
    Command::EditGroup {
        org: id(ORG),
        group: "self-checkout".into(),
        name: None,
        description: description.map(Into::into),
        cells,
        widen: Vec::new(),
    }
}

#[test]
fn a_change_can_be_unstaged_after_someone_else_has_made_it() {
    let mut driver = Driver::settled();
    driver.press("2 A");
    let store = driver.model.item().expect("a store").key();
    others(&mut driver, Command::Suspend { target: ObjectId::Store(id(ORG), id(&store)) });
    driver.press("A");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
    driver.press("4 /").type_text("pop").press("enter A");
    others(&mut driver, Command::DeactivateGroup { org: id(ORG), group: "pop-up".into() });
    driver.press("A");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
}

#[test]
fn an_allocation_can_skip_a_concurrently_deleted_store() {
    let mut driver = Driver::settled();
    driver.press("2 space space a").type_text("click").press("enter");
    others(
        &mut driver,
        Command::Remove { target: ObjectId::Store(id(ORG), id("east-1")), force: true },
    );
    driver.press("p");
    let screen = driver.screen();
    assert!(
        screen.contains("store `east-1` not found")
            && screen.contains("Press m to continue without the deleted stores"),
        "{screen}"
    );
    driver.press("m");
    assert!(driver.screen().contains("skipped deleted stores: east-1"), "{}", driver.screen());
    apply(&mut driver);
    let org = driver.world.org(ORG);
    let group = org.stores.get("east-5").and_then(|store| store.group.as_ref());
    assert_eq!(group.map(|group| group.as_str()), Some("click-and-collect"), "{}", driver.screen());
}

#[test]
fn a_suspension_or_move_can_skip_a_concurrently_deleted_store() {
    for (key, picked) in [("A", ""), ("m", "west")] {
        let mut driver = Driver::settled();
        driver.press("2 space space").press(key);
        if !picked.is_empty() {
            driver.type_text(picked).press("enter");
        }
        others(
            &mut driver,
            Command::Remove { target: ObjectId::Store(id(ORG), id("east-1")), force: true },
        );
        driver.press("p m");
        let title =
            driver.model.stage.edits.first().map(|staged| staged.title()).unwrap_or_default();
        assert!(
            title.contains(" 1 store")
                && driver.screen().contains("skipped deleted stores: east-1"),
            "{}",
            driver.screen()
        );
        apply(&mut driver);
        let org = driver.world.org(ORG);
        let store = org.stores.get("east-5").expect("the other store");
        assert!(
            if key == "A" { !store.active } else { store.zone == Some(id("west")) },
            "{}",
            driver.screen()
        );
    }
}

#[test]
fn a_form_does_not_overwrite_a_concurrently_changed_list() {
    let mut driver = Driver::over(staffed());
    driver.press("3 /").type_text("mia").press("enter e tab tab tab").type_text("zone:east");
    let row = UserRow {
        places: Field::To(vec![id("zone:north"), id("zone:west")]),
        ..UserRow::new(id("mia"))
    };
    others(&mut driver, Command::PutUsers { org: id(ORG), mode: PutMode::Edit, rows: vec![row] });
    driver.press("enter");
    assert!(
        driver.model.stage.edits.is_empty()
            && driver.screen().contains("this item has changed since you opened the form"),
        "{}",
        driver.screen()
    );
    driver.press("esc e tab tab tab").type_text("zone:east").press("enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
}

#[test]
fn undo_after_a_proposal_does_not_revert_an_older_change() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    apply(&mut driver);
    driver.press("2 A");
    driver.model.stage.edits[0].propose = true;
    driver.press("p");
    apply(&mut driver);
    driver.press("z");
    assert!(driver.screen().contains("press 7 for the audit log"), "{}", driver.screen());
}

#[test]
fn a_late_outcome_of_an_earlier_change_does_not_replace_the_undo_target() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    driver.press("enter");
    driver.write_fate = None;
    let staged = driver.model.stage.edits[0].clone();
    let Phase::Sent { sent, .. } = staged.phase else { panic!("{}", driver.screen()) };
    let request = SubmitRequest {
        request_id: sent.id,
        command: sent.command.clone(),
        reads: Vec::new(),
        expect: None,
        reason: None,
        job: None,
    };
    let _written = now(driver.world.submit(request));
    driver.press("2 A p down");
    apply(&mut driver);
    let last = driver.model.last_commit.clone();
    driver.waiting.push_back(Effect::AskOutcome { id: sent.id, delay_ms: 0 });
    driver.settle();
    assert!(last.is_some() && driver.model.stage.edits.is_empty(), "{}", driver.screen());
    assert_eq!(driver.model.last_commit, last);
}

#[test]
fn an_edit_that_someone_else_already_made_changes_nothing() {
    let mut driver = Driver::settled();
    driver.press("4 end enter /").type_text("points").press("enter r 1");
    driver
        .world
        .given(edit_self_checkout(None, vec![Grant::whole(id("Points"), Class::Data, Levels::R)]));
    driver.press("p");
    assert_shows(&driver, &["the policy is already in this state"], &["conflict"]);

    driver.press("4 enter").seconds(1);
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
}

#[test]
fn a_late_reply_does_not_cancel_an_open_confirmation() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b").wait(6_000);
    let is_late =
        |effect: &Effect| matches!(effect, Effect::Read { ticket, .. } if ticket.key == SHEET);
    let (late, rest): (Vec<Effect>, Vec<Effect>) =
        std::mem::take(&mut driver.waiting).into_iter().partition(is_late);
    assert_eq!(late.len(), 1);
    driver.waiting.extend(rest);
    driver.type_ahead("p enter");
    assert!(matches!(driver.model.overlay, Some(Overlay::Confirm(_))), "{}", driver.screen());
    driver.world.given(edit_self_checkout(Some("Theirs."), Vec::new()));
    driver.waiting.extend(late);
    driver.press("y");
    assert_eq!(driver.sent.len(), 1, "{}", driver.screen());
}

#[test]
fn confirming_an_outdated_change_reports_that_it_was_not_sent() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b").type_ahead("p enter");
    driver.model.stage.edits[0].phase = Phase::Staged;
    driver.press("enter");
    assert!(
        driver.sent.is_empty()
            && driver.screen().contains("the change was not sent because it is out of date"),
        "{}",
        driver.screen()
    );
}

#[test]
fn the_break_glass_form_warns_if_break_glass_is_already_active() {
    let mut driver = Driver::settled();
    driver
        .press("2 enter L")
        .type_text("pop-up")
        .press("enter enter")
        .type_text("a till broke")
        .press("enter");
    apply(&mut driver);
    driver.press("2 enter L");
    assert!(driver.screen().contains("Break-glass is already active"), "{}", driver.screen());
}

#[test]
fn a_refresh_stops_proposing_a_change_that_needs_no_approval() {
    let mut driver = Driver::settled();
    driver.press("2 A");
    driver.model.stage.edits[0].propose = true;
    driver.press("p");
    assert!(driver.screen().contains("Propose: Suspend"), "{}", driver.screen());
    driver.press("R");
    assert!(!driver.screen().contains("Propose: Suspend"), "{}", driver.screen());
}

/// A console on Limits, with a rule for refunds.
fn with_rule() -> Driver {
    let policy = "user-groups: { cashiers: { name: Cashiers } }
rules: { till: { group: cashiers, allow: refund/issue, if: [resource.amount in 0..50] } }";

    let mut driver = with_policy(policy.as_bytes());
    driver.press("5 backtab");
    driver
}

fn stage_limit(driver: &mut Driver, place: &str, amount: &str) {
    driver.press("f").type_text(place).press("enter").type_text(amount).press("enter");
}

#[test]
fn a_new_rule_never_overwrites_a_concurrently_created_rule_with_the_same_id() {
    let stage_rule = |driver: &mut Driver, amount: &str| {
        driver.press("n").type_text("Cashiers").press("enter").type_text("sale/void");
        driver.press("enter").type_text(amount).press("enter enter enter enter");
    };

    for (before, after) in [("", "p enter"), ("p", "enter")] {
        let (mut driver, mut other) = (with_rule(), with_rule());
        stage_rule(&mut driver, "90");
        stage_rule(&mut other, "60");

        driver.press(before);
        others(&mut driver, other.model.stage.edits[0].command.clone());
        let revision = driver.world.revision();
        driver.press(after).seconds(2);

        assert_eq!(driver.world.revision(), revision, "{}", driver.screen());
        assert_shows(&driver, &["already exists"], &[]);
    }
}

#[test]
fn a_limit_never_overwrites_one_that_was_set_after_its_preview() {
    let (mut driver, mut other) = (with_rule(), with_rule());
    stage_limit(&mut driver, "north", "90");
    stage_limit(&mut other, "north", "60");

    driver.press("p");
    driver.world.given(other.model.stage.edits[0].command.clone());
    let revision = driver.world.revision();
    driver.press("enter").seconds(2);

    assert_eq!(driver.world.revision(), revision, "{}", driver.screen());
}

//! Several operators at once: the console neither reverts nor hides the changes that others have
//! made in the meantime.

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::{SubmitRequest, decode_command};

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
fn an_edit_of_ticks_names_only_those_that_it_changes() {
    let mut driver = Driver::over(staffed());
    let mut named = |keys: &str, text: &str, then: &str| {
        driver.press(keys).type_text(text).press(then);
        apply(&mut driver);
        match driver.sent.last().map(|sent| decode_command(&sent.command)) {
            Some(Ok(Command::EditControl { verb, scopes, .. })) => (verb, scopes.len()),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(
        named("4 tab tab / o r d e r s enter enter /", "notes.mine", "enter space p"),
        (Verb::Add, 1)
    );
    assert_eq!(named("4 tab tab e", "Orders and notes", "enter enter p"), (Verb::Add, 0));
    assert_eq!(named("4 tab tab enter /", "notes.mine", "enter space p"), (Verb::Remove, 1));
}

#[test]
fn what_is_staged_is_taken_back_though_others_have_done_it_meanwhile() {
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
fn an_allocation_goes_on_without_a_store_that_others_have_removed() {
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
fn stores_are_suspended_or_moved_without_one_that_others_have_removed() {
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
fn a_list_that_others_have_changed_is_not_written_back() {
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
fn after_a_proposal_z_undoes_nothing_older() {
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
fn z_undoes_the_last_change_though_the_outcome_of_an_earlier_one_comes_later() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter");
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
fn an_edit_that_others_have_made_already_does_not_vanish_without_a_word() {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("self")
        .press("enter enter /")
        .type_text("points")
        .press("enter r 1");
    driver
        .world
        .given(edit_self_checkout(None, vec![Grant::whole(id("Points"), Class::Data, Levels::R)]));
    driver.press("p");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
    assert!(
        driver.screen().contains(
            "this change has already been made: Set Points (Data) to Read in Self-checkout"
        ),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_late_answer_cancels_no_confirmation() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b").wait(6_000);
    let is_late =
        |effect: &Effect| matches!(effect, Effect::Read { ticket, .. } if ticket.key == SHEET);
    let (late, rest): (Vec<Effect>, Vec<Effect>) =
        std::mem::take(&mut driver.waiting).into_iter().partition(is_late);
    assert_eq!(late.len(), 1);
    driver.waiting.extend(rest);
    driver.press("p enter");
    assert!(matches!(driver.model.overlay, Some(Overlay::Confirm(_))), "{}", driver.screen());
    driver.world.given(edit_self_checkout(Some("Theirs."), Vec::new()));
    driver.waiting.extend(late);
    driver.press("y");
    assert_eq!(driver.sent.len(), 1, "{}", driver.screen());
}

#[test]
fn a_confirmation_that_sends_nothing_says_so() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter");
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
fn a_store_that_is_lent_already_is_said_to_be_so() {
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
fn an_edit_is_proposed_only_while_the_org_wants_that() {
    let mut driver = Driver::settled();
    driver.press("2 A");
    driver.model.stage.edits[0].propose = true;
    driver.press("p");
    assert!(driver.screen().contains("Propose: Suspend"), "{}", driver.screen());
    driver.press("R");
    assert!(!driver.screen().contains("Propose: Suspend"), "{}", driver.screen());
}

/// A console on Limits, with a rule for refunds that follows `more` other rules in their list.
fn with_rules(more: usize) -> Driver {
    let mut policy = "user-groups: { cashiers: { name: Cashiers } }\nrules:\n".to_owned();
    policy += "  till: { group: cashiers, allow: refund/issue, if: [resource.amount in 0..50] }\n";
    for n in 0..more {
        policy += &format!("  a{n}: {{ group: cashiers, allow: stock/count{} }}\n", n / 100);
    }

    let mut driver = with_policy(ClusterVersion::V4, policy.as_bytes());
    driver.press("5 tab");
    driver
}

fn stage_limit(driver: &mut Driver, place: &str, amount: &str) {
    driver.press("f").type_text(place).press("enter").type_text(amount).press("enter");
}

#[test]
fn a_new_rule_never_replaces_one_that_others_have_created_with_its_id() {
    let new_rule: fn(&mut Driver, &str) = |driver, amount| {
        driver.press("n").type_text("Cashiers").press("enter").type_text("sale/void");
        driver.press("enter").type_text(amount).press("enter enter enter enter");
    };
    let for_a_place: fn(&mut Driver, &str) = |driver, amount| stage_limit(driver, "north", amount);

    for stage in [new_rule, for_a_place] {
        for (before, after) in [("", "p enter y"), ("p enter", "y")] {
            let mut driver = with_rules(0);
            let mut other = with_rules(0);
            stage(&mut driver, "90");
            stage(&mut other, "60");

            driver.press(before);
            others(&mut driver, other.model.stage.edits[0].command.clone());
            let revision = driver.world.revision();
            driver.press(after).seconds(2);

            assert_eq!(driver.world.revision(), revision, "{}", driver.screen());
            assert_shows(&driver, &["already exists"], &[]);
        }
    }
}

#[test]
fn a_conflict_is_noticed_beyond_the_first_page_of_rules() {
    let mut driver = with_rules(bailiwick_policy::limits::PAGE_ROWS_MAX);
    let mut other = with_rules(0);
    stage_limit(&mut driver, "north", "30");
    stage_limit(&mut other, "south", "20");

    driver.world.given(other.model.stage.edits[0].command.clone());

    assert_shows(driver.press("p"), &["conflict"], &[]);
}

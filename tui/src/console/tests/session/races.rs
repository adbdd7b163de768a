//! What happens while an answer is on its way, or while others change the same: nothing is done to
//! an object other than the one that the screen shows.

use bailiwick_policy::command::*;
use bailiwick_policy::ids::{ObjectId, Revision, ScopeId, StoreCode, Tick};
use bailiwick_rpc::api::{ApiError, AuditReply};

use crate::api::CallError;
use crate::console::effect::{Effect, Msg, Read, Response};
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::console::screens::{answers, audit, home};
use crate::console::stage::{Staged, pipeline};
use crate::console::tests::driver::{Driver, GROUPS, STORES, event_of};
use crate::console::tests::records::{id, staffed};
use crate::console::tests::reports::{apply, cell};
use crate::console::tests::screens::narrowed;
use crate::console::tests::world::{ORG, WALL_MS};
use crate::console::update::update;
use crate::console::widgets::dialog::Overlay;

/// Presses a key without waiting for what it asks.
fn quickly(driver: &mut Driver, keys: &str) {
    keys.split_whitespace().for_each(|key| driver.send(Msg::Input(event_of(key))));
}

fn open(driver: &mut Driver, view: View) {
    (view.screen().open)(&mut driver.model, view);
    driver.seconds(1);
}

#[test]
fn a_cloned_group_keeps_narrowed_cells_and_a_grant_of_all_resources_is_not_cloned() {
    let mut driver = Driver::settled();
    narrowed(&mut driver);
    driver
        .press("4 N")
        .type_text("Night")
        .press("enter enter /")
        .type_text("coupon")
        .press("enter left r p enter");
    assert!(
        cell(&driver, "night", "Coupon").expect("a cell").narrow.is_some(),
        "it reaches what the sheet said"
    );
    // No group but a built-in one grants what is still to come.
    driver.press("4 esc home N");
    assert!(
        driver.model.overlay.is_none() && driver.screen().contains("grants all resources"),
        "{}",
        driver.screen()
    );
}

#[test]
fn reusing_the_name_of_a_staged_group_shows_its_staged_grants() {
    let mut driver = Driver::settled();
    driver
        .press("4 end N")
        .type_text("Night")
        .press("enter enter esc n")
        .type_text("night")
        .press("enter enter");
    let screen = driver.screen();
    assert_eq!(driver.model.matrices.draft.columns.len(), 1);
    assert!(screen.contains("Night (new)") && screen.contains("RW"), "{screen}");
}

#[test]
fn discarding_a_new_group_closes_its_grants_screen() {
    let mut driver = Driver::settled();
    driver.press("4 n").type_text("Ghost").press("enter enter b p d");
    assert_eq!(
        (driver.model.view, &driver.model.matrices.grants.open),
        (View::Groups, &None),
        "{}",
        driver.screen()
    );
}

/// Begins to describe Pop-up, while somebody else changes it.
fn described_while(change: Command) -> Driver {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("status:active").press("enter home");
    let at =
        driver.model.rows(GROUPS).iter().position(|row| row.key() == "pop-up").expect("the group");
    for _ in 0..at {
        driver.press("down");
    }
    driver.press("e tab");
    driver.world.given(change);
    driver.wake();
    driver.seconds(2).type_text("In summer.").press("enter");
    driver
}

#[test]
fn an_edit_form_stays_with_its_group_after_that_has_left_the_list() {
    let driver = described_while(Command::DeactivateGroup {
        org: ORG.parse().expect("a code"),
        group: "pop-up".into(),
    });
    let targets =
        Vec::from_iter(driver.model.stage.edits.iter().map(|staged| staged.target.clone()));
    assert_eq!(targets, [Some(ObjectId::Group(id(ORG), id("pop-up")))], "{}", driver.screen());
}

#[test]
fn editing_a_description_keeps_a_concurrent_rename() {
    let name = Some("Weekend stalls".parse().expect("a name"));
    let (org, group) = (ORG.parse().expect("a code"), "pop-up".into());
    let mut driver = described_while(Command::EditGroup {
        org,
        group,
        name,
        description: None,
        cells: Vec::new(),
        widen: Vec::new(),
    });
    driver.press("p");
    apply(&mut driver);
    let org = driver.world.org(ORG);
    let group = org.groups.get("pop-up").expect("the group");
    assert_eq!((group.name.as_str(), &*group.description), ("Weekend stalls", "In summer."));
}

#[test]
fn a_cloned_role_has_the_rights_of_the_original() {
    let mut driver = Driver::over(staffed());
    open(&mut driver, View::Roles);
    driver.press("/").type_text("sites").press("enter N").type_text("Night").press("enter enter p");
    apply(&mut driver);
    let org = driver.world.org(ORG);
    assert_eq!(
        org.roles.get("night").expect("the role").rights,
        org.roles.get("sites").expect("the other").rights
    );
}

fn widen(control: &str, scope: &str) -> Command {
    Command::EditControl {
        org: ORG.parse().expect("a code"),
        control: control.into(),
        name: None,
        description: None,
        audience: None,
        verb: Verb::Add,
        scopes: vec![scope.parse().expect("a scope")],
    }
}

#[test]
fn adding_a_scope_keeps_concurrently_added_scopes() {
    let scopes = |driver: &Driver| -> Vec<ScopeId> {
        driver.world.org(ORG).controls.get("orders").expect("the control").scopes.to_vec()
    };
    let mut driver = Driver::over(staffed());
    open(&mut driver, View::Controls);
    driver
        .press("/")
        .type_text("orders")
        .press("enter enter /")
        .type_text("notes.mine")
        .press("enter space 1");
    driver.world.given(widen("orders", "loyalty.loyalty_read"));
    driver.wake();
    driver.press("p");
    apply(&mut driver);
    assert_eq!(scopes(&driver).len(), 4, "{}", driver.screen());
    // Likewise on top of a conflict.
    open(&mut driver, View::Controls);
    driver.press("enter esc /").type_text("loyalty_readOwn").press("enter space p");
    driver.world.given(widen("orders", "loyalty.loyalty_manageOwn"));
    driver.press("enter");
    assert!(driver.screen().contains("Rebase your change on theirs"), "{}", driver.screen());
    driver.press("m");
    apply(&mut driver);
    assert_eq!(scopes(&driver).len(), 6, "{}", driver.screen());
}

#[test]
fn mark_all_uses_the_filter_at_the_time_of_the_key_press() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("zone:north").press("enter");
    quickly(&mut driver, "* a esc");
    assert!(driver.model.overlay.is_none(), "nothing is allocated before the marks are there");
    driver.settle();
    assert_eq!(driver.model.marks(View::Allocate).len(), 53);
}

#[test]
fn the_group_picker_stages_nothing_once_its_store_has_left_the_list() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("group:=self-checkout").press("enter a");
    let store = driver.model.row(STORES).expect("a store").key();
    // Somebody else gives it another group, so that it leaves the list.
    let store: StoreCode = store.parse().expect("a code");
    let org = ORG.parse().expect("a code");
    driver.world.given(Command::Allocate {
        org,
        stores: vec![store],
        tills: Vec::new(),
        group: Some("Instore".into()),
        observe: false,
    });
    driver.wake();
    driver.seconds(2);
    driver.press("enter");
    assert!(
        driver.model.stage.edits.is_empty() && driver.screen().contains("no longer in the list"),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_late_result_does_not_interrupt_typing_on_another_screen() {
    let mut driver = Driver::over(staffed());
    driver.press("3");
    answers::what_can(&mut driver.model);
    driver.wait(0);
    let late = driver.hold(answers::ANSWER);
    driver.press("2 /").type_text("zone:east");
    driver.waiting.extend(late);
    driver.settle();
    assert!(
        driver.model.view == View::Allocate && driver.model.is_filtering,
        "{}",
        driver.screen()
    );
    assert!(driver.screen().contains("open Results (`:results`)"), "{}", driver.screen());
    driver.press("enter :").type_text("results").press("enter");
    assert!(
        driver.screen().contains("What user:") && !driver.model.answers.lines.is_empty(),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_second_query_supersedes_the_first() {
    let mut driver = Driver::over(staffed());
    driver.press("3");
    answers::what_can(&mut driver.model);
    driver.wait(0);
    let first = driver.hold(answers::ANSWER);
    driver.press("3 down");
    let second = driver.model.item().expect("a user").key();
    answers::what_can(&mut driver.model);
    driver.wait(0).settle();
    driver.waiting.extend(first);
    driver.settle();
    assert!(driver.screen().contains(&format!("What user:{second} can do")), "{}", driver.screen());
}

#[test]
fn a_failed_who_can_query_shows_its_error() {
    let mut driver = Driver::settled();
    driver.press("3");
    driver.world.down.set(Some(CallError::new("invalid", "the node won't")));
    driver.press("W").seconds(20);
    assert!(driver.screen().contains("invalid: the node won't"), "{}", driver.screen());
}

#[test]
fn explain_hides_the_previous_decision_while_a_new_request_loads() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.press("6 x");
    assert!(driver.screen().contains("DENY"), "{}", driver.screen());
    driver.press("2 /").type_text("east-1").press("enter");
    quickly(&mut driver, "x");
    assert!(!driver.screen().contains("DENY"), "{}", driver.screen());
    quickly(&mut driver, "a");
    assert!(driver.model.stage.edits.is_empty(), "no remedy of the question before");
    driver.settle();
    assert!(driver.screen().contains("Can store:east-1"), "{}", driver.screen());
}

#[test]
fn the_cursor_stays_on_its_pending_change_when_another_is_applied() {
    let mut driver = Driver::settled();
    driver.press("2 A down A down A p up up enter");
    quickly(&mut driver, "y down");
    driver.settle();
    let second = driver.model.stage.edits.first().expect("two are left").title();
    driver.press("d");
    let left: Vec<String> = driver.model.stage.edits.iter().map(|staged| staged.title()).collect();
    assert!(
        left.len() == 1 && left.first() != Some(&second),
        "{second} was under the cursor; left: {left:?}"
    );
}

#[test]
fn the_cursor_stays_on_its_store_when_another_is_inserted_above() {
    let mut driver = Driver::settled();
    driver.press("2 tab down right down down");
    let here = driver.model.item().expect("a store").key();
    let zone = here.split('-').next().expect("a zone").to_owned();
    let mut row = StoreRow::new(format!("{zone}-0").parse::<StoreCode>().expect("a code"));
    row.name = Some("Harbour Street".parse().expect("a name"));
    row.zone = Field::To(zone.parse().expect("a zone"));
    driver.world.given(Command::PutStores {
        org: ORG.parse().expect("a code"),
        mode: PutMode::Create,
        rows: vec![row],
    });
    driver.wake();
    driver.seconds(6);
    assert!(driver.screen().contains(&format!("{zone}-0 ")), "{}", driver.screen());
    assert_eq!(driver.model.item().expect("a store").key(), here);
}

#[test]
fn the_cursor_goes_to_the_next_row_when_its_own_leaves_the_list() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("status:active").press("enter down down");
    let suspended = |driver: &mut Driver| {
        let store = driver.model.item().expect("a store").key();
        let target = ObjectId::Store(ORG.parse().expect("a code"), store.parse().expect("a code"));
        driver.world.given(Command::Suspend { target });
        driver.wake();
        driver.seconds(2);
        driver.model.item().expect("a store").key()
    };
    let rows: Vec<String> = driver.model.rows(STORES).iter().map(|row| row.key()).collect();
    assert_eq!(Some(&suspended(&mut driver)), rows.get(3), "{}", driver.screen());
    driver.press("end");
    assert_eq!(
        Some(&suspended(&mut driver)),
        rows.get(rows.len() - 2),
        "the last one hands it back: {}",
        driver.screen()
    );
}

#[test]
fn the_grants_key_on_a_till_opens_the_effective_group_of_its_store() {
    let mut driver = Driver::settled();
    driver.press("4 end enter");
    assert_eq!(driver.sheet().as_deref(), Some("self-checkout"));
    open(&mut driver, View::Tills);
    driver.press("g");
    assert_eq!(driver.sheet().as_deref(), Some("POS"), "{}", driver.screen());
}

#[test]
fn switching_orgs_clears_the_recent_changes() {
    let mut driver = Driver::over(staffed());
    assert!(!home::changes(&driver.model).is_empty());
    driver.press("8 tab end");
    quickly(&mut driver, "J");
    assert!(home::changes(&driver.model).is_empty());
}

/// Others change something so many times.
fn busy(driver: &Driver, times: usize) {
    for n in 0..times {
        let target = ObjectId::Store(id(ORG), id("north-4"));
        driver.world.given(if n % 2 == 0 {
            Command::Suspend { target }
        } else {
            Command::Resume { target }
        });
    }
}

/// Carries out all that waits, and returns the reads among it.
fn reads(driver: &mut Driver) -> Vec<Read> {
    let mut reads = Vec::new();
    while let Some(effect) = driver.waiting.pop_front() {
        if let Effect::Read { read, .. } = &effect {
            reads.push(read.clone());
        }
        driver.carry_out(effect);
    }
    reads
}

#[test]
fn home_keeps_watched_changes_without_reading_the_audit_log() {
    let mut driver = Driver::settled();
    busy(&driver, 1);
    driver.wake();
    driver.wait(6_000);
    assert!(!reads(&mut driver).iter().any(|read| matches!(read, Read::Audit(_))));
    driver.cut();
    driver.settle();
    let latest = home::changes(&driver.model).first().map(|change| change.revision);
    assert!(
        latest == Some(driver.world.revision()) && driver.screen().contains("disconnected"),
        "{}",
        driver.screen()
    );
}

#[test]
fn unfreezing_skips_to_the_latest_changes_without_paging_through_the_backlog() {
    let mut driver = Driver::settled();
    driver.press("F");
    busy(&driver, 450);
    driver.wait(100_000);
    quickly(&mut driver, "F");
    let receipts = reads(&mut driver).into_iter().filter_map(|read| {
        if let Read::Watch(request) = read { Some(request.receipt.is_some()) } else { None }
    });
    assert_eq!(
        Vec::from_iter(receipts),
        [false, true, true],
        "for the present revision, for the latest changes, and for the next one"
    );
    assert_eq!(
        home::changes(&driver.model).first().map(|change| change.revision),
        Some(driver.world.revision())
    );
}

#[test]
fn home_reports_loading_failed_and_forbidden_queries() {
    for (error, told) in [
        (CallError::NoNode("no node answered in time".to_owned()), "some queries failed"),
        // What only the org's owners are told is no fault.
        (CallError::new(ApiError::FORBIDDEN, "its owners may"), "in your scope"),
    ] {
        let mut driver = Driver::settled();
        driver.model.requests = Default::default();
        assert!(driver.screen().contains("loading"), "{}", driver.screen());
        for effect in update(&mut driver.model, Msg::Input(event_of("R"))) {
            if let Effect::Read { ticket, .. } = effect
                && matches!(ticket.key, QueryKey::Data(View::Home, _))
            {
                driver.send(Msg::Reply { ticket, result: Err(error.clone()) });
            }
        }
        assert!(driver.screen().contains(told), "{}", driver.screen());
    }
}

#[test]
fn a_tab_that_was_left_while_loading_loads_on_return() {
    let mut driver = Driver::over(staffed());
    driver.press("3 tab");
    quickly(&mut driver, "tab tab");
    driver.settle();
    driver.press("backtab").seconds(30);
    assert!(!driver.screen().contains("Loading"), "{}", driver.screen());
}

#[test]
fn a_tabs_refresh_error_keeps_its_rows_and_is_not_shown_for_another_record() {
    let mut driver = Driver::settled();
    let managers = QueryKey::Data(View::Allocate, 4);
    driver.press("2 enter tab tab tab").wait(6_000);
    while let Some(effect) = driver.waiting.pop_front() {
        match effect {
            Effect::Read { ticket, read, .. } if ticket.key == managers => {
                assert!(
                    matches!(&read, Read::WhoCan(request) if request.max == 100),
                    "not everybody is read: {read:?}"
                );
                driver.send(Msg::Reply {
                    ticket,
                    result: Err(CallError::NoNode("no node answered".to_owned())),
                });
            }
            other => driver.carry_out(other),
        }
    }
    let screen = driver.screen();
    assert!(
        screen.contains("ines") && screen.contains("▲ refresh failed: no node answered"),
        "{screen}"
    );
    quickly(&mut driver, "esc down enter tab tab tab");
    assert!(!driver.screen().contains("no node answered"), "{}", driver.screen());
}

#[test]
fn opening_another_groups_grants_clears_the_refresh_error() {
    let mut driver = Driver::settled();
    driver.press("4 end enter");
    driver.world.down.set(Some(CallError::NoNode("no node answered".to_owned())));
    driver.press("R");
    assert!(driver.screen().contains("may be out of date"), "{}", driver.screen());
    driver.world.down.set(None);
    driver.press("g").type_text("pop").press("enter");
    assert!(
        driver.sheet().as_deref() == Some("pop-up")
            && !driver.screen().contains("may be out of date"),
        "{}",
        driver.screen()
    );
}

#[test]
fn the_since_filter_excludes_older_audit_entries() {
    let mut driver = Driver::settled();
    // All but two entries are some days old.
    driver
        .world
        .rows
        .borrow_mut()
        .iter_mut()
        .rev()
        .skip(2)
        .for_each(|row| row.at = Tick(row.at.0 - 3 * 86_400_000));
    driver.press("7 /").type_text("since:2h").press("enter");
    assert_eq!(audit::rows(&driver.model).len(), 2);
    driver.press("esc /").type_text("since:9d").press("enter");
    assert!(audit::rows(&driver.model).len() > 2);
}

#[test]
fn audit_entries_outside_the_filter_are_neither_shown_nor_undone() {
    let mut driver = Driver::settled();
    driver.press("7 /");
    let typed: String = "object:store:north-8".chars().flat_map(|letter| [letter, ' ']).collect();
    quickly(&mut driver, &typed);
    assert!(
        !audit::rows(&driver.model).is_empty(),
        "the list doesn't flicker at each letter: {}",
        driver.screen()
    );
    quickly(&mut driver, "enter z");
    assert!(
        driver.model.asked.is_empty() && audit::rows(&driver.model).is_empty(),
        "{}",
        driver.screen()
    );
    driver.settle();
    let title = driver.model.stage.edits.first().map(|staged| staged.title()).unwrap_or_default();
    driver.press("7");
    let newest =
        audit::rows(&driver.model).first().map(|entry| format!("Undo r{}:", entry.revision));
    assert!(
        newest.is_some_and(|newest| title.starts_with(&newest)),
        "{title}: {}",
        driver.screen()
    );
    driver.world.down.set(Some(CallError::new("invalid", "there is no such user")));
    driver.press("/").type_text("by:nils").press("enter");
    assert!(
        audit::rows(&driver.model).is_empty() && driver.screen().contains("there is no such user"),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_key_typed_after_an_audit_filter_waits_for_the_matching_entries() {
    let mut driver = Driver::settled();
    let suspend = |store| {
        driver.world.given(Command::Suspend { target: ObjectId::Store(id(ORG), id(store)) })
    };
    suspend("north-8");
    let wanted = driver.world.revision();
    suspend("north-4");
    driver.press("7 /");
    quickly(&mut driver, "o b j e c t : s t o r e : n o r t h - 8 enter z");
    driver.settle();
    let title = driver.model.stage.edits.first().map(|staged| staged.title()).unwrap_or_default();
    assert!(title.starts_with(&format!("Undo r{wanted}:")), "{title}: {}", driver.screen());
}

#[test]
fn keys_typed_ahead_are_discarded_if_the_audit_log_fails_to_load() {
    let mut driver = Driver::settled();
    driver.press("2 A");
    driver.world.down.set(Some(CallError::NoNode("no node answered in time".to_owned())));
    quickly(&mut driver, "7 z p enter");
    driver.settle();
    assert!(
        driver.model.view == View::Audit
            && driver.screen().contains("buffered keys were discarded"),
        "{}",
        driver.screen()
    );
}

#[test]
fn keys_typed_after_an_undo_wait_until_it_is_staged() {
    let mut driver = Driver::settled();
    driver.press("2 A 7");
    quickly(&mut driver, "z p enter");
    driver.settle();
    let Some(Overlay::Confirm(confirm)) = &driver.model.overlay else {
        panic!("a confirmation:\n{}", driver.screen())
    };
    assert_eq!(confirm.staged(), driver.model.stage.edits.get(1).map(|staged| staged.id));
}

#[test]
fn keys_typed_after_a_denials_filter_wait_for_the_rows_and_the_explanation() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "west-7/t2", "GET", "/v2/nothing", 2);
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.press("6 /");
    quickly(&mut driver, "n o r t h enter x a");
    driver.settle();
    assert_eq!(driver.model.explain.question().subject, "till:north-4/t1");
    assert!(!driver.model.stage.edits.is_empty(), "its remedy is staged: {}", driver.screen());
}

#[test]
fn a_key_typed_after_opening_grants_waits_until_they_load() {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("pop")
        .press("enter enter 2 /")
        .type_text("group:=self-checkout")
        .press("enter");
    quickly(&mut driver, "g r");
    driver.settle();
    assert_eq!(
        (driver.sheet().as_deref(), driver.model.stage.edits.len()),
        (Some("self-checkout"), 1),
        "{}",
        driver.screen()
    );
}

#[test]
fn keys_typed_after_expanding_a_zone_wait_for_its_stores() {
    let mut driver = Driver::settled();
    driver.press("2 tab down");
    quickly(&mut driver, "right down down");
    driver.settle();
    assert_eq!(
        driver.model.item().map(|store| store.key()).as_deref(),
        Some("east-5"),
        "{}",
        driver.screen()
    );
}

#[test]
fn keys_in_the_tree_wait_only_for_the_selected_branch_and_time_out() {
    let mut driver = Driver::settled();
    let state =
        |driver: &Driver| (driver.model.cursor(View::Tree).at, driver.model.typeahead.len());
    driver.press("2 tab down");
    quickly(&mut driver, "right");
    driver.model.cursors.remove(&View::Tree);
    quickly(&mut driver, "down");
    assert_eq!(state(&driver), (1, 0), "the org above doesn't wait for the stores of a zone");
    quickly(&mut driver, "down");
    assert_eq!(state(&driver), (1, 1), "the zone does");
    driver.wait(1_500);
    quickly(&mut driver, "down");
    assert_eq!(state(&driver), (2, 0), "{}", driver.screen());
}

#[test]
fn only_visible_branches_are_refreshed() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    // Opens all four zones, the last one first.
    driver.press("2 tab end enter up enter up enter up enter");
    driver.wait(6_000);
    let is_branch = |effect: &&Effect| matches!(effect, Effect::Read { ticket, .. } if matches!(ticket.key, QueryKey::Branch(_)));
    assert_eq!(driver.waiting.iter().filter(is_branch).count(), 1, "{}", driver.screen());
}

#[test]
fn keys_on_the_pending_screen_wait_for_a_change_being_staged_but_not_for_an_export() {
    let mut driver = Driver::settled();
    let directory = tempfile::tempdir().expect("a folder");
    driver
        .press("2 A p !")
        .type_text(&format!("export stores {}", directory.path().join("all.csv").display()));
    quickly(&mut driver, "enter d");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
    driver.settle();
    driver.press("2 A p !").type_text("store suspend north-8");
    quickly(&mut driver, "enter d");
    assert_eq!(driver.model.stage.edits.len(), 1, "the key may be for the other one");
    driver.wait(1_500);
    quickly(&mut driver, "d");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
}

/// Answers the questions for entries with `nowhere` in them as a node does that has looked through
/// some thousand and found none. Returns the number of questions, at most 100.
fn find_nothing(driver: &mut Driver) -> u64 {
    let mut asked = 0;
    while asked < 100
        && let Some(effect) = driver.waiting.pop_front()
    {
        match effect {
            Effect::Read { ticket, read: Read::Audit(query), .. } if query.text == "nowhere" => {
                asked += 1;
                let next = query.cursor.map_or(5_000, |cursor| cursor.0 - 1);
                let reply = AuditReply {
                    next: Some(Revision(next)),
                    revision: Revision(9_000),
                    ..AuditReply::default()
                };
                driver.send(Msg::Reply { ticket, result: Ok(Response::Audit(reply)) });
            }
            other => driver.carry_out(other),
        }
    }
    asked
}

#[test]
fn a_long_audit_search_without_matches_pauses_until_enter() {
    let mut driver = Driver::settled();
    driver.press("7 /");
    quickly(&mut driver, "n o w h e r e enter");
    assert!((2..100).contains(&find_nothing(&mut driver)));
    assert!(driver.screen().contains("Press enter to continue"), "{}", driver.screen());
    assert_eq!(find_nothing(&mut driver), 0);
    quickly(&mut driver, "enter");
    assert!((1..100).contains(&find_nothing(&mut driver)), "{}", driver.screen());
}

#[test]
fn the_until_filter_excludes_newer_audit_entries() {
    let mut driver = Driver::settled();
    // All but two entries are some days old.
    driver
        .world
        .rows
        .borrow_mut()
        .iter_mut()
        .rev()
        .skip(2)
        .for_each(|row| row.at = Tick(row.at.0 - 3 * 86_400_000));
    driver.press("7");
    let all = audit::rows(&driver.model).len();
    driver.press("/").type_text("until:2d").press("enter");
    assert_eq!(audit::rows(&driver.model).len(), all - 2, "{}", driver.screen());
}

#[test]
fn the_until_filter_includes_audit_entries_just_before_its_limit() {
    let mut driver = Driver::settled();
    driver.seconds(30);
    // That is 75 seconds ago.
    driver.world.rows.borrow_mut().iter_mut().for_each(|row| row.at = Tick(WALL_MS - 45_000));
    driver.press("7");
    let all = audit::rows(&driver.model).len();
    driver.press("/").type_text("until:1m").press("enter");
    assert!(all > 0 && audit::rows(&driver.model).len() == all, "{}", driver.screen());
}

#[test]
fn a_till_in_a_suspended_zone_is_shown_as_closed_and_can_still_be_suspended() {
    let mut driver = Driver::settled();
    driver.world.given(Command::Suspend { target: ObjectId::Zone(id(ORG), id("north")) });
    driver.press(":tills /").type_text("status:inactive north-4/t1").press("enter");
    assert!(
        driver.screen().lines().any(|line| line.contains("north-4/t1 ") && line.contains("closed")),
        "{}",
        driver.screen()
    );
    driver.press("A");
    assert!(driver.screen().contains("→ suspend"), "it is active by itself: {}", driver.screen());
}

#[test]
fn home_reports_a_suspended_zone_but_not_its_child_zones() {
    let mut driver = Driver::settled();
    let isles =
        ZoneRow { code: id("isles"), name: Some(id("Isles")), parent: Field::To(id("north")) };
    driver.world.given(Command::PutZones {
        org: id(ORG),
        mode: PutMode::Create,
        rows: vec![isles],
    });
    driver.world.given(Command::Suspend { target: ObjectId::Zone(id(ORG), id("north")) });
    open(&mut driver, View::Home);
    driver.seconds(11);
    assert!(
        driver.screen().contains("zone north is suspended")
            && !driver.screen().contains("zone isles"),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_new_filter_ends_a_range() {
    let mut driver = Driver::settled();
    driver.press("4 end enter home v /").type_text("points").press("enter r");
    assert_eq!(driver.staged_rows(), ["Points (Data)"], "{}", driver.screen());
}

#[test]
fn the_cursor_stays_on_its_audit_entry_while_new_entries_arrive() {
    let mut driver = Driver::settled();
    driver.press("7 down down");
    let read = |driver: &Driver| {
        audit::rows(&driver.model)
            .get(driver.model.cursor(View::Audit).at)
            .map(|entry| entry.revision)
    };
    let before = read(&driver);
    busy(&driver, 150);
    driver.wake();
    driver.seconds(6);
    assert!(before.is_some() && read(&driver) == before, "{}", driver.screen());
    driver.press("home").seconds(6);
    assert_eq!(
        audit::rows(&driver.model).first().map(|entry| entry.revision),
        driver.world.rows.borrow().last().map(|row| row.revision)
    );
}

#[test]
fn loading_older_audit_entries_does_not_reload_the_first_page() {
    let mut driver = Driver::settled();
    busy(&driver, 150);
    driver.press("7");
    quickly(&mut driver, "end");
    let reads = reads(&mut driver);
    let pages: Vec<bool> = reads
        .iter()
        .filter_map(
            |read| if let Read::Audit(query) = read { Some(query.cursor.is_some()) } else { None },
        )
        .collect();
    assert_eq!((pages, audit::rows(&driver.model).len()), (vec![true], 162), "{}", driver.screen());
}

#[test]
fn the_changes_of_an_audit_entry_are_read_once_and_truncated() {
    let mut driver = Driver::settled();
    driver.press("7");
    let tills = audit::rows(&driver.model)
        .iter()
        .position(|entry| entry.command == "till create")
        .expect("636 tills");
    (0..tills).for_each(|_| quickly(&mut driver, "down"));
    let is_entry = |read: &Read| matches!(read, Read::AuditEntry(_));
    assert!(reads(&mut driver).iter().any(is_entry));
    driver.wait(6_000);
    assert!(!reads(&mut driver).iter().any(is_entry), "what was written never changes");
    driver.press("right end");
    assert!(driver.screen().contains("and 336 more"), "{}", driver.screen());
}

#[test]
fn staging_several_steps_selects_the_first() {
    let mut driver = Driver::settled();
    let suspend = |store: &str| {
        Staged::new(store, Command::Suspend { target: ObjectId::Store(id(ORG), id(store)) })
    };
    pipeline::stage(&mut driver.model, ["north-4", "north-8"].map(suspend));
    driver.seconds(1);
    assert_eq!((driver.model.stage.edits.len(), driver.model.cursor(View::Pending).at), (2, 0));
}

#[test]
fn apply_all_is_limited_to_the_first_64_changes() {
    let mut driver = Driver::settled();
    for n in 1..=65 {
        let target = ObjectId::Store(
            id(ORG),
            id(&format!("{}-{n}", ["north", "east", "south", "west"][n % 4])),
        );
        driver
            .model
            .stage
            .put(Staged {
                target: Some(target.clone()),
                ..Staged::new(format!("suspend {n}"), Command::Suspend { target })
            })
            .expect("staged");
    }
    driver.press("p *");
    assert!(driver.screen().contains("Apply the first 64 changes"), "{}", driver.screen());
}

#[test]
fn a_slow_list_is_refreshed_less_often() {
    let mut driver = Driver::settled();
    driver.press("3");
    let asks = |driver: &Driver| {
        driver.waiting.iter().any(|effect| matches!(effect, Effect::Read { ticket, .. } if ticket.key == QueryKey::Rows(View::Users, 0)))
    };
    driver.wait(6_000);
    assert!(asks(&driver));
    driver.wait(2_000).settle();
    driver.wait(6_000);
    assert!(!asks(&driver), "an answer that takes two seconds isn't asked for every five");
    driver.wait(13_000);
    assert!(asks(&driver));
}

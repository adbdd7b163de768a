//! An operator's workflows, from key presses to the submitted change.

use bailiwick_policy::access::{Class, Levels};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, ResourceId};
use bailiwick_rpc::api::decode_command;
use crossterm::event::Event;

use crate::api::{Api, Health, SubmitOutcome};
use crate::console::effect::{Effect, Msg, Read, Response};
use crate::console::query::{QueryKey, REST_MS};
use crate::console::screen::View;
use crate::console::screens::home;
use crate::console::screens::stores::marks_hidden;
use crate::console::stage::Phase;
use crate::console::tests::driver::{Driver, GROUPS, STORES, event_of, now};
use crate::console::tests::reports::apply;
use crate::console::tests::world::{ORG, retailer};
use crate::console::update::update;
use crate::console::widgets::dialog::Overlay;
use crate::testing::Fake;

fn group(id: &str) -> GroupId {
    id.parse().expect("an id")
}

fn resource(id: &str) -> ResourceId {
    id.parse().expect("a resource")
}

fn levels(driver: &Driver, id: &str, of: &str, class: Class) -> Levels {
    let org = driver.world.org(ORG);
    org.groups.get(id).expect("the group").levels(&resource(of), class)
}

#[test]
fn a_group_is_found_by_name_its_matrix_edited_previewed_and_committed() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("self").press("enter");
    assert_eq!(driver.model.rows(GROUPS).len(), 1);
    driver.press("enter");
    assert_eq!(
        (driver.model.view, driver.sheet()),
        (View::Grants, Some("self-checkout".to_owned()))
    );
    driver.press("/").type_text("points").press("enter b");
    assert!(driver.screen().contains("±RW"), "{}", driver.screen());
    driver.press("p");
    assert!(driver.screen().contains("gain Read+Write on Points (Data)"), "{}", driver.screen());
    // Nobody loses anything, so there is no confirmation.
    driver.press("enter");
    assert_eq!(driver.sent.len(), 1);
    assert_eq!(levels(&driver, "self-checkout", "Points", Class::Data), Levels::all());
    assert!(driver.model.stage.edits.is_empty());
    let toast = driver.model.toast.clone().expect("it is told");
    assert!(
        toast.text.starts_with(&format!("revision {}", driver.world.revision())),
        "{}",
        toast.text
    );
}

#[test]
fn ag_16_ten_marked_stores_of_one_zone_are_one_change() {
    let mut driver = Driver::settled();
    driver.press("2 f").type_text("north").press("enter");
    assert_eq!(driver.model.filter_text(View::Allocate), "zone:north");
    assert!(driver.model.rows(STORES).iter().all(|row| row.key().starts_with("north-")));
    for _ in 0..10 {
        driver.press("space");
    }
    driver.press("a").type_text("click").press("enter");
    assert_eq!(driver.model.stage.edits.len(), 1);
    driver.press("p enter y");
    let sent = driver.sent.first().expect("it was sent");
    match decode_command(&sent.command).expect("it decodes") {
        Command::Allocate { stores, group: Some(to), .. } => {
            assert_eq!((stores.len(), &*to.0), (10, "click-and-collect"))
        }
        other => panic!("{other:?}"),
    }
    let org = driver.world.org(ORG);
    assert_eq!(org.stores_explicit(&group("click-and-collect")), 10);
}

#[test]
fn the_submitted_command_reads_and_digest_match_the_preview() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    let staged = driver.model.stage.edits.first().expect("staged").clone();
    let Phase::Previewed(previewed) = staged.phase else { panic!("{:?}", staged.phase) };
    driver.press("enter");
    let sent = driver.sent.first().expect("sent");
    assert_eq!((&sent.command, &sent.reads), (&previewed.command, &previewed.reply.reads));
    assert_eq!(sent.expect.as_ref(), Some(&previewed.reply.digest));
}

#[test]
fn an_edit_after_the_preview_is_previewed_again_before_it_can_be_sent() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.press("- end r");
    assert!(matches!(driver.model.stage.edits.first().map(|s| &s.phase), Some(Phase::Staged)));
    driver.type_ahead("p enter");
    assert!(matches!(driver.model.overlay, Some(Overlay::Confirm(_))));
}

#[test]
fn enter_typed_ahead_opens_the_confirmation_once_the_preview_loads() {
    for (then, confirms) in [("", true), ("down", false)] {
        let mut driver = Driver::settled();
        driver.press("4 end enter down b");
        ["p", "enter", then]
            .iter()
            .filter(|key| !key.is_empty())
            .for_each(|key| driver.send(Msg::Input(event_of(key))));
        assert!(driver.model.overlay.is_none(), "there is no preview yet");
        driver.settle();
        assert_eq!(
            matches!(driver.model.overlay, Some(Overlay::Confirm(_))),
            confirms,
            "another key was pressed: {then:?}"
        );
    }
}

#[test]
fn confirming_a_loss_of_access_defaults_to_cancel() {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("self")
        .press("enter enter /")
        .type_text("coupon")
        .press("enter d p enter");
    driver.press("enter");
    assert!(driver.sent.is_empty(), "Enter is on Cancel");
    driver.press("enter y");
    assert_eq!(driver.sent.len(), 1);
}

#[test]
fn ag_21_changing_the_default_group_requires_typing_the_org_code() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("self").press("enter = p enter");
    driver.type_text("harb").press("enter");
    assert!(driver.sent.is_empty(), "half a code is none");
    driver.press("enter").type_text(ORG).press("enter");
    assert_eq!(driver.sent.len(), 1);
    let org = driver.world.org(ORG);
    assert_eq!(org.org.default_group, Some(group("self-checkout")));
}

#[test]
fn ag_11_editing_a_built_in_group_is_refused_with_a_reason() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("pos").press("enter enter w");
    assert!(driver.model.stage.edits.is_empty());
    assert!(driver.screen().contains("built-in groups are read-only"), "{}", driver.screen());
}

#[test]
fn nothing_is_sent_from_a_read_only_console() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b").type_ahead("p enter");
    // Even a confirmation that was open already stops at the boundary.
    driver.model.read_only = true;
    driver.press("enter");
    assert!(driver.sent.is_empty());
    assert_eq!(driver.model.stage.edits.len(), 1, "it stays staged");
    assert!(driver.screen().contains("READ-ONLY"));
}

#[test]
fn a_conflicting_change_stays_staged_and_can_be_previewed_again() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    let other = Command::EditGroup {
        widen: Vec::new(),
        org: ORG.parse().expect("a code"),
        group: "Self-checkout".into(),
        name: None,
        description: Some("changed by somebody else".into()),
        cells: Vec::new(),
    };
    driver.world.given(other);
    driver.press("enter");
    assert_eq!(driver.sent.len(), 1);
    let staged = driver.model.stage.edits.first().expect("it stays staged");
    assert!(matches!(staged.phase, Phase::Conflict { .. }), "{:?}", staged.phase);
    driver.press("R");
    assert!(matches!(
        driver.model.stage.edits.first().map(|s| &s.phase),
        Some(Phase::Previewed(_))
    ));
}

#[test]
fn an_unknown_outcome_is_polled_until_it_is_resolved() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    driver.press("enter");
    let staged = driver.model.stage.edits.first().expect("it isn't forgotten").clone();
    let Phase::Sent { not_applied, sent, unknown, .. } = staged.phase else {
        panic!("{:?}", staged.phase)
    };
    assert!(not_applied, "a node has said that it isn't applied so far");
    assert_eq!(unknown.as_deref(), Some("the connection broke"), "the cause stays visible");
    assert!(driver.screen().contains("outcome unknown, checking"), "{}", driver.screen());
    driver.press("d");
    assert_eq!(driver.model.stage.edits.len(), 1, "what was sent can't be discarded");
    // It did arrive after all.
    let request = bailiwick_rpc::api::SubmitRequest {
        request_id: sent.id,
        command: sent.command.clone(),
        reads: Vec::new(),
        expect: None,
        reason: None,
        job: None,
    };
    let _written = now(driver.world.submit(request));
    driver.write_fate = None;
    driver.waiting.push_back(Effect::AskOutcome { id: sent.id, delay_ms: 0 });
    driver.settle();
    assert!(driver.model.stage.edits.is_empty(), "now it is known");
}

#[test]
fn a_change_with_an_unknown_outcome_is_retried_with_the_same_request_id() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    driver.press("enter");
    let id = driver
        .model
        .stage
        .edits
        .first()
        .and_then(|staged| staged.phase.request())
        .expect("it was sent");
    driver.write_fate = None;
    driver.press("ctrl-r");
    assert_eq!(driver.sent.iter().map(|r| r.request_id).collect::<Vec<_>>(), [id]);
    assert!(driver.model.stage.edits.is_empty());
}

#[test]
fn stale_answers_are_dropped() {
    let mut driver = Driver::settled();
    driver.press("4 /");
    let mut asked = Vec::new();
    for key in ["s", "e"] {
        let effects = update(&mut driver.model, Msg::Input(event_of(key)));
        asked.extend(effects.into_iter().filter_map(|effect| match effect {
            Effect::Read { ticket, read, delay_ms } if ticket.key == GROUPS => {
                Some((ticket, read, delay_ms))
            }
            _ => None,
        }));
    }
    assert_eq!(asked.len(), 2);
    assert!(asked.iter().all(|(.., delay)| *delay == REST_MS), "filters wait for the next key");
    // The second comes back first; the first, late, changes nothing.
    for (ticket, read, _) in asked.iter().rev() {
        let result = driver.answer(read).expect("an answer");
        driver.send(Msg::Reply { ticket: *ticket, result });
    }
    let Read::List(last, _) = &asked.last().expect("two").1 else { panic!("a list") };
    assert_eq!(driver.model.lists.get(&GROUPS).expect("the groups").query.text, last.text);
    assert_eq!(driver.model.rows(GROUPS).len(), 1, "those with `se` in them: Self-checkout");
}

#[test]
fn keys_typed_ahead_of_a_list_wait_for_it() {
    let mut driver = Driver::settled();
    driver.press("2");
    // The filter's answer is still on its way when the first mark is typed: it must not hit a row
    // of the old list.
    for key in ["/", "z", "o", "n", "e", ":", "w", "e", "s", "t", "enter", "space", "space", "a"] {
        driver.send(Msg::Input(event_of(key)));
    }
    assert!(driver.model.marks(View::Allocate).is_empty() && driver.model.typeahead.len() == 3);
    driver.settle();
    assert!(driver.model.typeahead.is_empty());
    assert_eq!(
        driver
            .model
            .marks(View::Allocate)
            .keys()
            .filter(|code| code.as_str().starts_with("west-"))
            .count(),
        2
    );
    assert!(matches!(driver.model.overlay, Some(Overlay::Picker { .. })));
}

#[test]
fn keys_typed_ahead_of_marks_wait_for_them() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("zone:west").press("enter");
    for key in ["*", "a"] {
        driver.send(Msg::Input(event_of(key)));
    }
    driver.settle();
    assert!(
        matches!(driver.model.overlay, Some(Overlay::Picker { .. }))
            && driver.model.marks(View::Allocate).len() > 1,
        "{}",
        driver.screen()
    );
}

#[test]
fn keys_typed_ahead_of_the_audit_wait_for_it() {
    let mut driver = Driver::settled();
    for key in ["7", "down"] {
        driver.send(Msg::Input(event_of(key)));
    }
    assert_eq!((driver.model.cursor(View::Audit).at, driver.model.typeahead.len()), (0, 1));
    driver.settle();
    assert_eq!((driver.model.cursor(View::Audit).at, driver.model.typeahead.len()), (1, 0));
}

#[test]
fn enter_typed_ahead_in_a_picker_chooses_what_was_typed() {
    let mut driver = Driver::settled();
    driver.press("2 a");
    for key in ["i", "n", "s", "t", "o", "enter", "p"] {
        driver.send(Msg::Input(event_of(key)));
    }
    assert!(driver.model.stage.edits.is_empty(), "the list still has every group, Admin on top");
    driver.settle();
    assert_eq!(driver.model.view, View::Pending, "what was typed behind it came behind it");
    assert!(driver.screen().contains("Allocate Instore to 1 store"), "{}", driver.screen());
    // Esc gives up waiting, and nothing is chosen later.
    driver.press("2 a");
    for key in ["p", "o", "s", "enter", "esc"] {
        driver.send(Msg::Input(event_of(key)));
    }
    driver.settle();
    assert!(driver.model.overlay.is_none() && driver.model.stage.edits.len() == 1);
}

#[test]
fn a_paste_waits_behind_the_keys_typed_before_it() {
    let mut driver = Driver::settled();
    ["2", "a"].iter().for_each(|key| driver.send(Msg::Input(event_of(key))));
    driver.send(Msg::Input(Event::Paste("self-checkout".into())));
    driver.send(Msg::Input(event_of("enter")));
    driver.settle();
    let title = driver.model.stage.edits.first().map(|staged| staged.title());
    assert!(title.is_some_and(|title| title.contains("Self-checkout")), "{}", driver.screen());
}

#[test]
fn marks_hidden_by_a_filter_are_counted() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("zone:east").press("enter space space");
    driver.press("esc /").type_text("zone:west").press("enter space");
    assert_eq!((driver.model.marks(View::Allocate).len(), marks_hidden(&driver.model)), (3, 2));
    assert!(driver.screen().contains("2 hidden by the filter"), "{}", driver.screen());
    driver.press("*");
    assert_eq!(driver.model.marks(View::Allocate).len(), 2 + 53);
}

#[test]
fn stores_are_filtered_by_the_name_of_a_group_too() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("group:Self-checkout").press("enter space");
    assert_eq!(
        (driver.model.rows(STORES).len(), marks_hidden(&driver.model)),
        (11, 0),
        "{}",
        driver.screen()
    );
}

#[test]
fn only_active_groups_are_offered_and_a_staged_one_is_shown_by_its_name() {
    let world = retailer();
    world.given(Command::DeactivateGroup {
        org: ORG.parse().expect("a code"),
        group: "pop-up".into(),
    });
    let mut driver = Driver::over(world);
    driver.size(200, 50);
    driver.press("2 a");
    let offered: Vec<String> =
        driver.model.rows(QueryKey::Picker).iter().map(|row| row.key()).collect();
    assert!(offered.len() == 5 && !offered.contains(&"pop-up".to_owned()), "{offered:?}");
    driver.type_text("self").press("enter");
    assert!(driver.screen().contains("POS → Self-checkout"), "{}", driver.screen());
}

#[test]
fn a_range_marks_both_ends_and_what_lies_between() {
    let mut driver = Driver::settled();
    driver.press("2 down down space up up v down down down up esc");
    assert_eq!(
        driver.model.marks(View::Allocate).len(),
        1,
        "what was marked before the range stays"
    );
    driver.press("u home down v down down down v");
    assert_eq!(driver.model.marks(View::Allocate).len(), 4);
    driver.press("u");
    assert!(driver.model.marks(View::Allocate).is_empty());
}

#[test]
fn one_key_sets_every_cell_of_a_selected_column_or_row() {
    let mut driver = Driver::settled();
    driver.size(80, 15);
    driver.press("4 end enter | w");
    assert_eq!(driver.staged_rows().len(), 6, "one of seven has it already: {}", driver.screen());
    driver.press("| u");
    assert!(driver.model.stage.edits.is_empty());

    driver.press("right | r");
    assert!(driver.staged_rows().iter().all(|row| row.ends_with("(Config)")));
    driver.press("U 5 V w");
    assert_eq!(driver.staged_rows(), ["Coupon (Data)"; 3], "built-in groups are skipped");
}

#[test]
fn setting_a_cell_back_unstages_it() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down w");
    assert_eq!(driver.model.stage.edits.len(), 1);
    driver.press("u");
    assert!(driver.model.stage.edits.is_empty());
}

#[test]
fn a_failover_is_shown_and_preserves_form_input_and_staged_changes() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b").press("4 n").type_text("Night shift");
    driver.cut();
    driver.settle();
    assert!(driver.screen().contains("not connected"), "{}", driver.screen());
    driver.type_text(" tills");
    driver.world.down.set(None);
    driver.send(Msg::Health(Health {
        node: Some(3),
        connected: true,
        leader: Some(3),
        down: vec![1],
        ..Health::default()
    }));
    driver.settle();
    assert!(driver.screen().contains("Night shift tills"), "{}", driver.screen());
    assert_eq!(driver.model.stage.edits.len(), 1);
    driver.press("enter enter");
    assert_eq!(driver.model.matrices.draft.columns.len(), 2);
}

#[test]
fn esc_cancels_a_read_that_takes_over_a_second() {
    let mut driver = Driver::settled();
    driver.send(Msg::Input(event_of("4")));
    driver.drop_reads(GROUPS);
    driver.settle();
    driver.wait(1_500);
    assert!(driver.screen().contains("esc cancels"), "{}", driver.screen());
    let effects = update(&mut driver.model, Msg::Input(event_of("esc")));
    assert!(
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Cancel(ticket) if ticket.key == GROUPS))
    );
}

#[test]
fn other_users_changes_appear_unless_the_console_is_frozen() {
    let mut driver = Driver::settled();
    driver.press("4").seconds(2);
    let rename = |name: &str| Command::EditGroup {
        widen: Vec::new(),
        org: ORG.parse().expect("a code"),
        group: "pop-up".into(),
        name: Some(name.parse().expect("a name")),
        description: None,
        cells: Vec::new(),
    };
    driver.world.given(rename("Weekend stalls"));
    driver.wake();
    driver.settle();
    assert!(driver.screen().contains("Weekend stalls"), "{}", driver.screen());
    driver.press("F").seconds(1);
    let latest =
        |driver: &Driver| home::changes(&driver.model).first().map(|change| change.revision);
    let frozen = latest(&driver);
    driver.world.given(rename("Market stalls"));
    driver.wake();
    driver.seconds(3);
    assert!(!driver.screen().contains("Market stalls") && driver.screen().contains("FROZEN"));
    assert_eq!(latest(&driver), frozen, "nor does it come into Home");
    driver.press("F");
    assert!(driver.screen().contains("Market stalls"));
    assert_eq!(latest(&driver), Some(driver.world.revision()));
}

#[test]
fn resources_are_filtered_by_endpoint_and_open_on_the_matching_one() {
    let mut driver = Driver::settled();
    driver.press("4 end enter /").type_text("redeem").press("enter");
    let screen = driver.screen();
    assert!(
        screen.contains("row 1 of 4") && screen.contains("POST /v2/points/{id}/redeem"),
        "{screen}"
    );

    driver.press("end W");
    assert!(driver.screen().contains("/v2/points/{id}/redeem"), "{}", driver.screen());
}

#[test]
fn ag_10_a_resource_missing_from_the_catalogue_is_shown_as_having_no_effect() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("pos").press("enter enter");
    assert!(driver.screen().contains("no effect"), "{}", driver.screen());
}

#[test]
fn the_suspend_key_stages_and_unstages_a_suspension() {
    let mut driver = Driver::settled();
    driver.press("2 A");
    assert_eq!(driver.model.stage.edits.len(), 1);
    driver.press("A");
    assert!(driver.model.stage.edits.is_empty());
    driver.press("A p enter y");
    assert_eq!(driver.sent.len(), 1);
}

#[test]
fn a_staged_suspension_is_shown_in_its_row() {
    for view in ["2", ":tills", "3"] {
        let mut driver = Driver::settled();
        driver.press(view).press("A");
        let screen = driver.screen();
        assert!(
            screen.contains("→ suspend") && screen.contains("; press p to preview"),
            "{screen}"
        );
    }
}

#[test]
fn a_staged_move_is_shown_in_the_stores_row() {
    let mut driver = Driver::settled();
    driver.press("2 m").type_text("west").press("enter");
    let row = |driver: &Driver| {
        driver.screen().lines().find(|line| line.contains("± east-1 ")).map(str::to_owned)
    };
    assert!(row(&driver).is_some_and(|row| row.contains("→ west")), "{}", driver.screen());
}

#[test]
fn marked_stores_are_suspended_or_moved_as_one_change() {
    let mut driver = Driver::settled();
    let sent = |driver: &Driver| driver.sent.last().map(|sent| decode_command(&sent.command));
    driver.press("2 space space up A");
    assert!(driver.model.marks(View::Allocate).is_empty(), "{}", driver.screen());
    driver.press("A");
    assert_eq!(
        driver.model.stage.edits.len(),
        1,
        "one of them alone isn't taken back: {}",
        driver.screen()
    );
    driver.press("p");
    apply(&mut driver);
    assert!(
        matches!(sent(&driver), Some(Ok(Command::SetStoresActive { active: false, stores, .. })) if stores.len() == 2),
        "{:?}",
        sent(&driver)
    );
    driver.press("2 home space space m").type_text("west").press("enter p");
    apply(&mut driver);
    assert!(
        matches!(sent(&driver), Some(Ok(Command::PutStores { rows, .. })) if rows.len() == 2),
        "{:?}",
        sent(&driver)
    );
    let org = driver.world.org(ORG);
    assert_eq!(
        org.stores
            .get("east-1")
            .and_then(|store| store.zone.clone())
            .map(|zone| zone.to_string())
            .as_deref(),
        Some("west")
    );
}

#[test]
fn the_pending_screen_opens_on_the_most_recently_edited_change() {
    let mut driver = Driver::settled();
    driver.press("2 a").type_text("pop-up").press("enter A p");
    assert_eq!(driver.model.cursor(View::Pending).at, 1, "{}", driver.screen());
    driver.press("2 down a").type_text("pop-up").press("enter p");
    assert_eq!(
        (driver.model.stage.edits.len(), driver.model.cursor(View::Pending).at),
        (2, 0),
        "{}",
        driver.screen()
    );
}

#[test]
fn quitting_requires_confirmation_while_changes_are_staged() {
    let mut driver = Driver::settled();
    driver.press("2 A q");
    assert!(!driver.model.quit);
    driver.press("enter");
    assert!(!driver.model.quit, "Cancel has the focus");
    driver.press("q y");
    assert!(driver.model.quit);
}

/// The retailer, with so many more stores.
fn with_stores(count: u32) -> Fake {
    let world = retailer();
    let rows = (0..count).map(|n| {
        let mut row = bailiwick_policy::command::StoreRow::new(
            format!("bulk-{n:05}").parse().expect("a code"),
        );
        row.name = Some(format!("Bulk {n}").parse().expect("a name"));
        row
    });
    for rows in rows.collect::<Vec<_>>().chunks(2_000) {
        let mode = bailiwick_policy::command::PutMode::Create;
        world.given(Command::PutStores {
            org: ORG.parse().expect("a code"),
            mode,
            rows: rows.to_vec(),
        });
    }
    world
}

#[test]
fn a_long_list_keeps_only_a_window_of_rows_loaded() {
    let mut driver = Driver::over(with_stores(1_900));
    driver.press("2");
    for _ in 0..60 {
        driver.press("pgdn");
        let list = driver.model.lists.get(&STORES).expect("the stores");
        assert!(list.rows.len() <= 600 && list.cursor < list.rows.len());
    }
    let list = driver.model.lists.get(&STORES).expect("the stores");
    assert_eq!((list.position(), list.total), (Some(60 * 31 + 1), Some(2_112)));
    let here = list.current().map(|row| row.key());
    driver.press("end");
    assert_eq!(driver.model.lists.get(&STORES).and_then(|list| list.position()), Some(2_112));
    driver.send(Msg::Input(event_of("home")));
    let asked = |effect: &Effect| matches!(effect, Effect::Read { read: Read::List(query, _), ticket, .. } if ticket.key == STORES && query.limit == 100);
    assert!(driver.waiting.iter().any(asked), "no more rows are asked for than are kept");
    driver.settle();
    assert_eq!(driver.model.lists.get(&STORES).and_then(|list| list.position()), Some(1));
    for _ in 0..60 {
        driver.press("pgdn");
    }
    assert_eq!(driver.model.row(STORES).map(|row| row.key()), here);
}

#[test]
fn a_long_list_pages_through_numbers_by_their_values() {
    let mut driver = Driver::over(with_stores(900));
    let loaded = |driver: &Driver| {
        let keys = Vec::from_iter(driver.model.rows(STORES).iter().map(|row| row.key()));
        assert!(keys.is_sorted_by_key(|key| bailiwick_policy::name::sort_key(key)), "{keys:?}");
        keys
    };

    driver.press("2 end");
    let last_page = loaded(&driver);
    assert!(!last_page.is_sorted(), "byte order differs: {last_page:?}");
    driver.press("pgup pgup pgup pgup");
    let both_pages = loaded(&driver);
    assert!(both_pages.len() > last_page.len() && both_pages.ends_with(&last_page));
}

#[test]
fn a_long_branch_of_the_tree_loads_page_by_page() {
    let mut driver = Driver::over(with_stores(3_000));
    let here = |driver: &Driver| driver.model.item().map(|row| row.key());
    // The stores in no zone.
    driver.press("2 tab end enter down");
    for (key, times, store) in [("pgdn", 90, "bulk-02790"), ("pgup", 45, "bulk-01395")] {
        for _ in 0..times {
            driver.press(key);
        }
        assert_eq!(here(&driver).as_deref(), Some(store), "{}", driver.screen());
    }
    driver.press("home");
    assert!(
        driver.screen().contains("bulk-00000 "),
        "no store is left out below the heading: {}",
        driver.screen()
    );
    // Those behind the last one lie in zones.
    driver.press("end");
    for _ in 0..6 {
        assert!(driver.screen().contains("Press enter to load more"), "{}", driver.screen());
        driver.press("enter");
    }
    assert_eq!(here(&driver).as_deref(), Some("bulk-02999"), "{}", driver.screen());
}

#[test]
fn a_range_longer_than_the_loaded_rows_is_refused() {
    let world = with_stores(1_900);
    for key in ["space", "a", "C", "o", "A", "m"] {
        let mut driver = Driver::over(world.copy());
        driver.press("2 space v end").press(key);
        assert!(driver.screen().contains("the range is too long"), "{key}: {}", driver.screen());
        assert!(
            driver.model.stage.edits.is_empty()
                && driver.model.overlay.is_none()
                && driver.model.marks(View::Allocate).len() == 1,
            "{key}"
        );
        driver.press("v");
        assert!(driver.screen().contains("no range was marked"), "{key}: {}", driver.screen());
        driver.press("space");
        assert_eq!(
            driver.model.marks(View::Allocate).len(),
            2,
            "{key}: marks are set one by one again"
        );
    }
}

#[test]
fn a_key_typed_after_a_jump_waits_for_the_target_rows() {
    let mut driver = Driver::over(with_stores(1_900));
    driver.press("2");
    ["end", "space"].iter().for_each(|key| driver.send(Msg::Input(event_of(key))));
    assert!(driver.model.marks(View::Allocate).is_empty(), "the last row isn't there yet");
    driver.settle();
    let marked = |driver: &Driver| {
        driver.model.marks(View::Allocate).keys().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(
        marked(&driver),
        driver.model.row(STORES).map(|row| row.key()).into_iter().collect::<Vec<_>>()
    );
    assert_eq!(driver.model.lists.get(&STORES).and_then(|list| list.position()), Some(2_112));
    // The first row never comes: the key behind the jump is dropped, and Esc gives the keys back to
    // the rows that are there.
    ["home", "space"].iter().for_each(|key| driver.send(Msg::Input(event_of(key))));
    driver.drop_reads(STORES);
    driver.wait(1_500);
    assert!(
        driver.model.typeahead.is_empty() && driver.screen().contains("is loading too slowly"),
        "{}",
        driver.screen()
    );
    driver.press("esc up space");
    assert_eq!(marked(&driver).len(), 2, "{}", driver.screen());
}

#[test]
fn a_paste_is_sanitised_and_is_ignored_if_too_long_or_outside_a_text_field() {
    let mut driver = Driver::settled();
    driver.send(Msg::Input(Event::Paste("q".into())));
    assert!(!driver.model.quit);
    driver.press("4 /");
    driver.send(Msg::Input(Event::Paste("self\u{1b}[31m\n".into())));
    assert_eq!(driver.model.filter_text(View::Groups), "self [31m");
    driver.send(Msg::Input(Event::Paste("north-12 ".repeat(500))));
    assert!(
        driver.model.filter_text(View::Groups) == "self [31m"
            && driver.screen().contains("cannot paste"),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_typed_command_does_not_overwrite_an_existing_file() {
    let directory = tempfile::tempdir().expect("a folder");
    let [old, list] = ["old", "stores.csv"].map(|name| directory.path().join(name));
    [&old, &list].iter().for_each(|file| std::fs::write(file, "code,name\n").expect("written"));
    for line in [
        format!("audit export {}", old.display()),
        format!("import stores {} --dry-run --errors {}", list.display(), old.display()),
    ] {
        let mut driver = Driver::settled();
        driver.press("!").type_text(&line).press("enter");
        assert!(driver.screen().contains("already exists"), "{line}: {}", driver.screen());
    }
    assert_eq!(std::fs::read_to_string(old).expect("there"), "code,name\n");
}

#[test]
fn command_lines_that_the_console_cannot_run_are_refused() {
    let refused = [
        (
            "bailiwick --profile staging access-group default set Instore",
            "--profile cannot be used here",
        ),
        (
            "access-group default set Instore --request-id 01HF7YAT00ABCDEFGHJKMNPQRS",
            "--request-id cannot be used here",
        ),
        ("audit watch", "streaming commands cannot run in the console"),
        ("audit denies --follow", "streaming commands cannot run in the console"),
        ("audit list --follow", "streaming commands cannot run in the console"),
        ("policy apply -", "cannot read from standard input"),
    ];
    for (line, said) in refused {
        let mut driver = Driver::settled();
        driver.press("!").type_text(line).press("enter");
        assert!(
            driver.model.stage.edits.is_empty() && driver.screen().contains(said),
            "{line}: {}",
            driver.screen()
        );
    }
}

#[test]
fn a_group_suggested_from_a_log_reports_the_calls_that_it_cannot_permit() {
    let directory = tempfile::tempdir().expect("a folder");
    let log = directory.path().join("calls.csv");
    std::fs::write(&log, "method,path\nGET,/v2/customers/1\nGET,/v9/nothing\n").expect("written");
    let mut driver = Driver::settled();
    driver
        .press("!")
        .type_text(&format!("access-group suggest --log {} --name Hut --create", log.display()))
        .press("enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
    let told = driver.model.toast.as_ref().map(|toast| toast.text.as_str());
    assert!(
        told.is_some_and(|told| told.starts_with("no access group can permit 1 distinct call")),
        "{told:?}"
    );
}

#[test]
fn a_rejected_receipt_is_dropped_by_error_code_not_by_message() {
    let keeps_receipt = |code: &str, message: &str| {
        let mut driver = Driver::settled();
        driver.press("4 end enter down b p enter");
        assert!(driver.model.receipt.is_some());
        driver.world.down.set(Some(crate::api::CallError::new(code, message)));
        driver.press("3");
        driver.model.receipt.is_some()
    };
    assert!(!keeps_receipt("bad_request", "a backup was restored"));
    assert!(keeps_receipt("behind", "receipt `test.1.9` is ahead of this node"));
}

#[test]
fn reads_after_a_commit_carry_its_receipt() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter");
    let receipt = driver.model.receipt.clone().expect("a receipt");
    let effects = update(&mut driver.model, Msg::Input(event_of("2")));
    let mut lists = effects.iter().filter_map(|effect| match effect {
        Effect::Read { read: Read::List(_, at), .. } => Some(at),
        _ => None,
    });
    assert!(lists.all(|at| *at == bailiwick_rpc::api::At::AtLeast(receipt.clone())));
}

#[test]
fn a_reply_of_an_unexpected_type_does_not_crash_the_console() {
    let mut driver = Driver::settled();
    let effects = update(&mut driver.model, Msg::Input(event_of("4")));
    for effect in effects {
        if let Effect::Read { ticket, .. } = effect {
            driver.send(Msg::Reply { ticket, result: Ok(Response::ListAll(Vec::new(), false)) });
        }
    }
    driver.settle();
    assert_eq!(driver.model.view, View::Groups);
}

#[test]
fn lists_use_natural_order_and_can_be_sorted_by_column() {
    let mut driver = Driver::settled();
    driver.press("2");
    let keys =
        |driver: &Driver| driver.model.rows(STORES).iter().map(|row| row.key()).collect::<Vec<_>>();
    let plain = keys(&driver);
    assert_eq!(
        plain.get(..4),
        Some(&["east-1", "east-5", "east-9", "east-13"].map(str::to_owned)[..])
    );
    driver.press("down s");
    assert!(driver.screen().contains("name↑"), "{}", driver.screen());
    let sorted = keys(&driver);
    assert!(sorted != plain && sorted.len() == plain.len());
    assert_eq!(
        driver.model.row(STORES).map(|row| row.key()).as_deref(),
        Some("east-5"),
        "the cursor stays on its row"
    );
    driver.press("S");
    assert!(driver.screen().contains("name↓") && keys(&driver) != sorted, "{}", driver.screen());
}

#[test]
fn a_partly_loaded_list_must_be_filtered_before_it_is_sorted() {
    let mut driver = Driver::over(with_stores(900));
    driver.press("2 s");
    assert!(driver.screen().contains("too long to sort; filter it first"), "{}", driver.screen());
    driver.press("/").type_text("zone:east").press("enter s");
    assert!(driver.screen().contains("name↑"), "{}", driver.screen());
}

#[test]
fn a_stores_record_shows_its_group_tills_and_managers() {
    let mut driver = Driver::settled();
    driver.press("2 /").type_text("group:=self-checkout").press("enter enter");
    assert_eq!(driver.model.view, View::Allocate);
    assert!(
        driver.screen().contains("Access group  Self-checkout")
            && driver.screen().contains("explicit allocation"),
        "{}",
        driver.screen()
    );
    driver.press("right tab");
    assert!(driver.screen().contains("Front till 1"), "{}", driver.screen());
    driver.press("tab");
    assert!(driver.screen().contains("ines"), "the owner may manage it: {}", driver.screen());
}

#[test]
fn enter_goes_from_a_group_to_the_tills_of_its_store() {
    let mut driver = Driver::settled();
    driver.press("4 end right tab enter");
    assert!(
        driver.model.view == View::Groups && driver.screen().contains("Self-checkout › north-4"),
        "{}",
        driver.screen()
    );
}

#[test]
fn the_create_key_on_a_stores_tills_tab_creates_a_till() {
    let mut driver = Driver::settled();
    driver
        .press("2 enter right tab n")
        .type_text("t9")
        .press("enter")
        .type_text("Back till")
        .press("enter");
    let title = driver.model.stage.edits.first().map(|staged| staged.title()).unwrap_or_default();
    assert!(
        title.starts_with("Create till") && title.contains("east-1/t9"),
        "{title}: {}",
        driver.screen()
    );
}

#[test]
fn a_typed_who_can_command_answers_for_an_exact_past_revision() {
    let mut driver = Driver::settled();
    let who_can = "who-can GET /v2/customers/42 --place store:west-7";
    driver.press("1 !").type_text(&format!("{who_can} --at at_exactly=12")).press("enter");
    assert!(driver.screen().contains("POS (default group)"), "{}", driver.screen());
    driver.press("!").type_text(who_can).press("enter");
    assert!(driver.screen().contains("Admin (access group)"), "{}", driver.screen());
}

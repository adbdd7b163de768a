//! Making a change: its title, its preview and confirmation, conflicts, and what is offered to
//! whom.

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::report::list::Item;

use super::driver::Driver;
use super::records::{id, staffed};
use super::reports::{apply, cell};
use super::shell::click;
use super::world::ORG;
use crate::api::CallError;
use crate::console::effect::{Effect, Msg, Read};
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::console::stage::{Phase, Risk, Staged, pipeline};
use crate::console::widgets::dialog::Overlay;

fn org() -> OrgCode {
    id(ORG)
}

#[track_caller]
pub fn assert_shows(driver: &Driver, texts: &[&str]) {
    let screen = driver.screen();
    for text in texts {
        assert!(screen.contains(text), "no `{text}`:\n{screen}");
    }
}

/// The title of the change that was staged last.
#[track_caller]
pub fn title(driver: &Driver) -> String {
    let staged = driver.model.stage.edits.last();
    staged.unwrap_or_else(|| panic!("nothing is staged:\n{}", driver.screen())).title()
}

/// Stages a command line.
fn stage(driver: &mut Driver, line: &str) {
    driver.press("! ctrl-u").type_text(line).press("enter");
}

/// A console over a cluster in which the application `erp` has a key.
fn with_key() -> Driver {
    let world = staffed();
    let key = NewKey { id: id("erp-1"), secret: Secret::TokenHash([34; 32]), lasts_ms: None };
    world.given(Command::RotateKey { org: org(), application: id("erp"), key, overlap_ms: None });
    Driver::over(world)
}

/// The confirmation that a change needs after its preview, if any.
fn risk_of(line: &str) -> Option<Risk> {
    let mut driver = with_key();
    stage(&mut driver, line);
    driver.press("p enter");
    match &driver.model.overlay {
        Some(Overlay::Confirm(confirm)) => Some(confirm.risk.clone()),
        _ if driver.sent.len() == 1 => None,
        _ => panic!("{line}:\n{}", driver.screen()),
    }
}

#[test]
fn the_confirmation_gets_stricter_as_more_access_is_lost() {
    let typed = |name: &str| Some(Risk::Typed(name.to_owned()));
    for (line, risk) in [
        ("access-group default set Admin", None),
        ("application rotate-key erp --overlap 2h", Some(Risk::Plain)),
        ("user invite mia", Some(Risk::Plain)),
        ("user edit tess --type owner", Some(Risk::Plain)),
        ("user create boss --type admin --place org", Some(Risk::Plain)),
        ("user edit tess --email eve@acme.example", Some(Risk::Plain)),
        ("store allocate --group Pop-up north-8", Some(Risk::Loss)),
        (
            "access-group break-glass north-8 --group Pop-up --for 2h --reason test",
            Some(Risk::Loss),
        ),
        ("user sets remove mia store-desk", Some(Risk::Loss)),
        ("access-group default set Pop-up", typed(ORG)),
        ("zone suspend north", typed("north")),
        ("application rotate-key erp", typed("erp")),
    ] {
        assert_eq!(risk_of(line), risk, "{line}");
    }
}

#[test]
fn the_confirmation_of_an_appointment_names_it() {
    let mut driver = Driver::over(staffed());
    stage(&mut driver, "user edit tess --type owner");
    assert_shows(driver.press("p enter"), &["│ ▲ Tess Lowe (tess) becomes an owner"]);
}

#[test]
fn the_preview_of_a_node_that_assesses_no_risk_is_not_harmless() {
    let mut driver = Driver::settled();
    stage(&mut driver, "store allocate --group Admin north-8");
    let Phase::Previewed(previewed) = &mut driver.press("p").model.stage.edits[0].phase else {
        panic!("no preview");
    };
    previewed.reply.risk = None;

    driver.type_ahead("enter");
    assert_shows(&driver, &["Confirm change", "too old to assess the risk"]);
    assert!(driver.press("enter").sent.is_empty(), "the dialog starts on Cancel");
}

#[test]
fn confirmations_of_gains_and_losses_differ_only_in_their_default_button() {
    type Answer = fn(&mut Driver);
    let answers: [(Answer, [bool; 2]); 7] = [
        (|driver| _ = driver.press("y"), [true, true]),
        (|driver| _ = driver.press("n"), [false, false]),
        (|driver| _ = driver.press("esc"), [false, false]),
        (|driver| _ = driver.press("enter"), [true, false]),
        (|driver| _ = driver.press("tab enter"), [false, true]),
        (|driver| click(driver, "Apply (y)"), [true, true]),
        (|driver| click(driver, "Cancel (n)"), [false, false]),
    ];
    for (at, (answer, expected)) in answers.into_iter().enumerate() {
        let applied = ["Admin", "Pop-up"].map(|group| {
            let mut driver = Driver::settled();
            stage(&mut driver, &format!("store allocate --group {group} north-8"));
            // A gain is confirmed only if its preview has not been on the screen.
            driver.press("p").model.stage.edits[0].phase = Phase::Staged;
            driver.type_ahead("enter");
            answer(&mut driver);
            assert!(driver.model.overlay.is_none(), "answer {at}:\n{}", driver.screen());
            !driver.sent.is_empty()
        });
        assert_eq!(applied, expected, "answer {at}");
    }
}

#[test]
fn staging_stays_on_the_screen_and_applying_or_discarding_returns_to_it() {
    let mut driver = Driver::over(staffed());
    driver.press("3 /").type_text("tess").press("enter d");
    assert_eq!(driver.model.view, View::Users);
    driver.press("p");
    assert_eq!(title(&driver), "Delete user Tess Lowe");
    driver.press("d");
    assert_eq!(driver.model.view, View::Users);
    driver.press("A A 2 A p enter y");
    assert_eq!((driver.model.view, driver.sent.len()), (View::Allocate, 1));
    assert_shows(&driver, &["press z to undo"]);
}

#[test]
fn the_confirmation_repeats_a_warning_with_its_fix_even_on_a_small_screen() {
    let mut driver = Driver::over(staffed());
    stage(&mut driver, "user sets add tess store-desk --place store:north-4,store:north-8");
    driver.size(80, 24);
    driver.press("p enter");
    let Some(Overlay::Confirm(_)) = driver.model.overlay else { panic!("{}", driver.screen()) };
    assert_shows(
        &driver,
        &[
            "│ ▲ The assignment gives Tess Lowe (tess) no access at",
            "│   ↳ Fix: assign the set again",
        ],
    );
    driver.size(60, 15);
    driver.press("pgdn");
    assert_shows(&driver, &["│   ↳ Fix: assign the set again", "Apply (y)"]);
}

#[test]
fn the_preview_of_twelve_stores_fits_a_small_screen_and_can_be_expanded() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    driver.press("2");
    for _ in 0..12 {
        driver.press("space");
        if driver
            .model
            .item()
            .is_some_and(|row| driver.model.marks(View::Allocate).contains_key(&row.key()))
        {
            driver.press("down");
        }
    }
    driver.press("A p");
    assert_shows(&driver, &["✗ 12 stores and 36 tills lose access", "unused for", "and 11 more"]);

    // Only the changed fields are below the first page.
    driver.size(80, 28);
    assert_shows(&driver, &["active: yes → no"]);
    assert!(!driver.screen().contains("more lines"), "{}", driver.screen());
    driver.press("T");
    assert_shows(&driver, &["more lines"]);
}

#[test]
fn a_change_is_titled_by_a_sentence() {
    let mut driver = Driver::over(staffed());
    for (line, sentence) in [
        (
            "user sets add mia store-desk --place store:north-4,store:north-8 --until 2027-03-26",
            "Give Mia Hart Store desk at Norwich Church Street and Cardiff Church Street until 26 March",
        ),
        ("user sets remove mia store-desk", "Take Store desk away from Mia Hart"),
        ("user-group members add pickers tess", "Add Tess Lowe to Pickers"),
        (
            "user create zoe --name Zoe --place zone:north",
            "Create user Zoe (zoe) in zone North of England",
        ),
        ("user invite mia", "Invite Mia Hart with a sign-in code that is valid for 7 days"),
        ("store allocate --group pop-up north-8", "Allocate Pop-up to Cardiff Church Street"),
        ("zone suspend north", "Suspend zone North of England"),
        ("till move north-8/t1 --to north-4", "Move till north-8/t1 to Norwich Church Street"),
    ] {
        stage(&mut driver, line);
        assert_eq!(title(&driver), sentence, "{line}");
    }
}

fn set_cell(resource: &str, levels: Levels) -> Command {
    Command::EditGroup {
        org: org(),
        group: "self-checkout".into(),
        name: None,
        description: None,
        cells: vec![Grant::whole(id(resource), Class::Data, levels)],
        widen: Vec::new(),
    }
}

fn with_points_staged() -> Driver {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("self")
        .press("enter enter /")
        .type_text("points")
        .press("enter w");
    driver
}

#[test]
fn a_colleagues_edit_is_a_conflict_before_the_preview_and_after_it() {
    for (before, after) in [("", "p"), ("p", "")] {
        let mut driver = with_points_staged();
        driver.press(before);
        driver.world.given(set_cell("Points", Levels::R));
        driver.wake();
        driver.seconds(1).press(after);
        assert_shows(&driver, &["Press m to overwrite them all"]);
        let levels =
            |driver: &Driver| cell(driver, "self-checkout", "Points").map(|cell| cell.levels);
        assert_eq!(levels(&driver), Some(Levels::R), "{before}: nothing is overwritten");
        driver.press("m");
        apply(&mut driver);
        assert_eq!(levels(&driver), Some(Levels::W), "{before}");
    }
}

#[test]
fn concurrent_allocations_of_one_store_conflict() {
    let mut driver = Driver::settled();
    driver.press("2 a").type_text("pop-up").press("enter");
    driver.world.given(Command::Allocate {
        org: org(),
        stores: vec![id("east-1")],
        tills: Vec::new(),
        group: Some("Admin".into()),
        observe: false,
    });
    driver.press("p");
    assert_shows(&driver, &["group  ▲ both", "mine    pop-up", "theirs  Admin"]);
}

#[test]
fn the_users_own_earlier_change_causes_no_conflict() {
    let mut driver = Driver::over(staffed());
    driver.press("3 /").type_text("mia").press("enter");
    for name in ["Mia One", "Mia Two"] {
        driver.press("e").type_text(name).press("enter enter enter enter");
    }
    apply(&mut driver);
    let phase = driver.model.stage.edits.first().map(|staged| &staged.phase);
    assert!(matches!(phase, Some(Phase::Previewed(_))), "{}", driver.screen());
}

#[test]
fn rotating_a_key_needs_an_explicit_choice_about_the_old_keys() {
    let mut driver = with_key();
    driver.press("3 tab tab K enter enter");
    assert_shows(&driver, &["Old keys is required", "Revoke now", "keep them valid for 2 hours"]);
    assert!(driver.model.stage.edits.is_empty());
    driver.press("down enter enter enter");
    assert!(title(&driver).ends_with("and revoke the old keys now"), "{}", title(&driver));
    driver.press("p");
    assert_shows(&driver, &["✗ The old keys stop working at once"]);
    apply(&mut driver);
    let state = driver.world.state.borrow().clone();
    let keys = state
        .credentials
        .values()
        .filter(|key| matches!(key.kind, CredentialKind::Application { .. }));
    assert_eq!(keys.filter(|key| !key.revoked).count(), 1);

    assert_shows(&driver, &["bw_", "M to select it with the mouse", "esc twice"]);
    driver.press("M");
    assert!(driver.model.mouse_released);
    driver.press("esc");
    assert_shows(&driver, &["bw_", "esc again"]);
    driver.press("esc");
    assert!(driver.model.overlay.is_none());
}

/// A cluster as seen by Nell, an admin of zone `north` who holds the set Store desk there.
fn zone_admin() -> crate::testing::Fake {
    let world = staffed();
    let user = UserRow {
        name: Some(id("Nell Dale")),
        user_type: Some(UserType::Admin),
        places: Field::To(vec![id("zone:north")]),
        ..UserRow::new(id("nell"))
    };
    world.given(Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![user] });
    world.given(Command::AssignSets {
        org: org(),
        user: id("nell"),
        verb: Verb::Add,
        sets: vec![Assign::new("store-desk").at(vec![id("zone:north")])],
        permissions: Vec::new(),
    });
    world.given(Command::CreateCredential {
        id: id("nell-1"),
        label: id("nell"),
        kind: CredentialKind::User { org: org(), user: id("nell") },
        secret: Secret::TokenHash([33; 32]),
    });
    world.acting_as(id("nell-1"))
}

#[test]
fn a_zone_admin_is_offered_only_permitted_actions() {
    let mut driver = Driver::over(zone_admin());
    driver.press("2 a");
    assert!(driver.model.overlay.is_none() && driver.model.stage.edits.is_empty());
    assert!(!driver.screen().contains("a Allocate"), "{}", driver.screen());

    driver.press("3 /").type_text("tess").press("enter");
    assert_shows(&driver, &["n Create", "a Assign set"]);
    assert_shows(driver.press("e"), &["You can request it"]);
    driver.press("esc a");
    let sets: Vec<String> = driver.model.rows(QueryKey::Picker).iter().map(Item::key).collect();
    assert_eq!(sets, ["store-desk"]);
    driver.press("enter enter enter");
    apply(&mut driver);

    driver.press("n").type_text("zoe").press("enter enter").type_text("north").press("enter");
    assert!(!driver.screen().contains("has every right"), "{}", driver.screen());
    driver.press("enter enter");
    assert!(title(&driver).ends_with("in zone North of England"), "{}", title(&driver));
    apply(&mut driver);
    assert!(driver.model.stage.edits.is_empty() && driver.sent.len() == 2, "{}", driver.screen());

    driver.press("/").type_text("tess").press("enter A");
    assert!(title(&driver).to_lowercase().starts_with("suspend"), "{}", driver.screen());

    let mut driver = Driver::over(zone_admin());
    driver.press("3 /").type_text("nell").press("enter a");
    assert_shows(&driver, &["only an owner may manage admins"]);
}

#[test]
fn everything_is_offered_if_the_nodes_do_not_report_abilities() {
    let mut driver = Driver::new(zone_admin(), false);
    while let Some(effect) = driver.waiting.pop_front() {
        match effect {
            Effect::Read { ticket, read: Read::Abilities(_), .. } => {
                let result = Err(CallError::new("unsupported", "unknown service"));
                driver.send(Msg::Reply { ticket, result });
            }
            other => driver.carry_out(other),
        }
    }
    driver.press("2 a");
    assert!(matches!(driver.model.overlay, Some(Overlay::Picker(_))), "{}", driver.screen());
}

#[test]
fn enter_on_a_rejected_change_suggests_discarding_it() {
    let mut driver = Driver::settled();
    let target = ObjectId::Store(id(ORG), id("nowhere"));
    let staged = Staged::new("suspend".to_owned(), Command::Suspend { target });
    pipeline::stage(&mut driver.model, [staged]);
    let screen = driver.press("p enter").screen();
    assert!(screen.contains("the change was rejected; press d to discard it"), "{screen}");
}

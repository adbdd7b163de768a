//! Problems that the first users of the console had. Each test is one story.

use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::decode_command;
use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};

use crate::api::{CallError, SubmitOutcome};
use crate::cli::args::Cli;
use crate::console::effect::{Effect, Msg};
use crate::console::model::Model;
use crate::console::screen::View;
use crate::console::screens::{audit, denies};
use crate::console::stage::{Phase, Risk};
use crate::console::start::left_open;
use crate::console::tests::driver::{Driver, GROUPS, STORES, event_of};
use crate::console::tests::reports::apply;
use crate::console::tests::world::{ORG, WALL_MS, bare, retailer};
use crate::console::update::update;
use crate::console::widgets::dialog::Overlay;

fn org() -> OrgCode {
    ORG.parse().expect("a code")
}

/// The command line that asks the same as the screen.
fn words(model: &Model) -> Option<Vec<String>> {
    let words = (model.view.screen().command_line)(model)?;
    Some(std::iter::once("bailiwick".to_owned()).chain(words).collect())
}

fn user(id: &str, user_type: UserType) -> Command {
    let row = UserRow {
        id: id.parse().expect("an id"),
        name: Some(id.parse().expect("a name")),
        user_type: Some(user_type),
        audience: None,
        email: Field::Keep,
        places: Field::To(vec![Place::Org]),
        designation: Field::Keep,
        profile: None,
    };
    Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![row] }
}

fn risk(driver: &Driver) -> Option<Risk> {
    match &driver.model.overlay {
        Some(Overlay::Confirm(confirm)) => Some(confirm.risk.clone()),
        _ => None,
    }
}

#[test]
fn a_confirmation_counts_the_users_who_lose_access_and_defaults_to_cancel() {
    let mut driver = Driver::settled();
    driver.world.given(user("mia", UserType::Standard));
    driver.world.given(Command::CreateUserGroup {
        org: org(),
        name: "Crew".parse().expect("a name"),
        description: "".into(),
        audience: Default::default(),
    });
    let members = |verb| Command::AssignMembers {
        org: org(),
        group: "crew".into(),
        verb,
        users: vec!["mia".parse().expect("an id")],
        bounds: Default::default(),
        applications: Vec::new(),
    };
    driver.world.given(Command::CreateControl {
        org: org(),
        name: "Orders".parse().expect("a name"),
        description: "".into(),
        audience: None,
        scopes: vec!["order.order_read".parse().expect("a scope")],
    });
    driver.world.given(Command::AssignControls {
        org: org(),
        group: "crew".into(),
        verb: Verb::Add,
        controls: vec![Assign::new("orders")],
        users: Vec::new(),
    });
    driver.world.given(members(Verb::Add));
    driver.press("7 z p enter");
    assert!(driver.screen().contains("✗ 1 user loses access"), "{}", driver.screen());
    assert_eq!(risk(&driver), Some(Risk::Loss), "{}", driver.screen());
}

/// A credential is created, and its token comes while Pending is left.
fn with_token() -> Driver {
    let mut driver = Driver::settled();
    driver.press(":credentials n").type_text("edge-1").press("enter enter enter p enter y");
    assert!(driver.screen().contains("bw_"), "{}", driver.screen());
    driver
}

#[test]
fn dismissing_a_new_token_requires_a_second_key_press() {
    // `y` makes no difference: many terminals ignore what is sent to their clipboard.
    for keys in ["esc", "y esc", "esc y esc"] {
        let mut driver = with_token();
        driver.press(keys);
        let screen = driver.screen();
        assert!(
            screen.contains("bw_") && screen.contains("Have you saved it?"),
            "{keys}: {screen}"
        );
        driver.press("esc");
        assert!(!driver.screen().contains("bw_"));
    }
    let mut driver = with_token();
    driver.press("ctrl-c");
    assert!(
        !driver.model.quit && driver.screen().contains("Have you saved it?"),
        "{}",
        driver.screen()
    );
    driver.press("ctrl-c");
    assert!(driver.model.quit);
}

#[test]
fn undo_is_not_offered_after_creating_a_credential() {
    let driver = with_token();
    assert!(
        driver.model.last_commit.is_none() && !driver.screen().contains("to undo"),
        "{}",
        driver.screen()
    );
}

#[test]
fn undo_is_not_offered_after_undoing_the_creation_of_a_user() {
    let mut driver = Driver::settled();
    let Command::PutUsers { org, mut rows, .. } = user("mia", UserType::Standard) else {
        panic!("a list of users")
    };
    rows.push(UserRow {
        name: "Ines".parse().ok(),
        ..UserRow::new("ines".parse().expect("an id"))
    });
    driver.world.given(Command::PutUsers { org, mode: PutMode::Import, rows });
    driver.press("7 z");
    apply(&mut driver);
    assert!(driver.sent.len() == 1 && driver.model.stage.edits.is_empty(), "{}", driver.screen());
    assert!(
        driver.model.last_commit.is_none() && !driver.screen().contains("to undo"),
        "{}",
        driver.screen()
    );
}

#[test]
fn undo_is_not_offered_but_still_stages_after_a_truncated_preview() {
    let mut driver = Driver::settled();
    let stores = driver.world.org(ORG).stores.keys().cloned().collect();
    driver.world.given(Command::Allocate {
        org: org(),
        stores,
        tills: Vec::new(),
        group: Some("Pop-up".into()),
        observe: false,
    });
    driver.press("7 z");
    apply(&mut driver);
    assert!(driver.sent.len() == 1 && driver.model.stage.edits.is_empty(), "{}", driver.screen());
    assert!(!driver.screen().contains("to undo"), "{}", driver.screen());
    driver.press("z");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
}

#[test]
fn cancelling_quit_shows_the_new_token_again() {
    let mut driver = Driver::settled();
    driver
        .press("2 A :credentials n")
        .type_text("edge-1")
        .press("enter enter enter p enter y esc ctrl-c");
    assert!(driver.screen().contains("Quit?"), "{}", driver.screen());
    driver.press("enter");
    assert!(!driver.model.quit && driver.screen().contains("bw_"), "{}", driver.screen());
}

#[test]
fn a_new_token_is_printed_if_the_console_exits_before_it_is_dismissed() {
    let told = |driver: &Driver| left_open(&driver.model).concat();
    let mut driver = with_token();
    assert!(told(&driver).contains("edge-1: bw_"), "{}", told(&driver));
    driver.press("esc esc");
    assert_eq!(told(&driver), "");
    // It may have come into force.
    let mut driver = Driver::settled();
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    driver.press(":credentials n").type_text("edge-1").press("enter enter enter p enter y");
    assert!(
        told(&driver).contains(" is unknown: ") && told(&driver).contains("edge-1: bw_"),
        "{}",
        told(&driver)
    );
}

#[test]
fn creating_an_operator_credential_warns_of_its_full_access() {
    let mut driver = Driver::settled();
    driver.press(":credentials N").type_text("night").press("enter enter enter p");
    assert!(driver.screen().contains("full access to every organisation"), "{}", driver.screen());
}

#[test]
fn a_staged_name_stays_when_the_description_is_edited() {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("pop")
        .press("enter e")
        .type_text("Stalls")
        .press("enter enter e tab")
        .type_text("In summer.")
        .press("enter");
    driver.press("p enter enter");
    let org = driver.world.org(ORG);
    let group = org.groups.get("pop-up").expect("the group");
    assert_eq!((group.name.as_str(), &*group.description), ("Stalls", "In summer."));
}

#[test]
fn submitting_an_unchanged_form_keeps_the_staged_change() {
    let mut driver = Driver::settled();
    driver
        .press("4 /")
        .type_text("pop")
        .press("enter e")
        .type_text("Stalls")
        .press("enter enter e enter enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
}

#[test]
fn the_form_of_a_rejected_change_reopens_with_its_input() {
    let mut driver = Driver::settled();
    let texts = |driver: &Driver| match &driver.model.overlay {
        Some(Overlay::Form(form)) => [0, 1].map(|at| form.text(at).to_owned()),
        _ => panic!("a form: {}", driver.screen()),
    };
    driver
        .press("3 n")
        .type_text("ines")
        .press("enter")
        .type_text("Ines Vale")
        .press("enter")
        .type_text("org")
        .press("enter enter enter p");
    assert!(
        matches!(
            driver.model.stage.edits.first().map(|staged| &staged.phase),
            Some(Phase::Refused(_))
        ),
        "{}",
        driver.screen()
    );
    driver.press("d 3 n");
    assert_eq!(texts(&driver), ["ines", "Ines Vale"]);
    driver.type_text("vale").press("enter enter enter enter enter p enter 3 n");
    assert_eq!(texts(&driver), ["", ""], "it is in force: {}", driver.screen());
    // A form about another user is another form.
    driver
        .press("esc home e end")
        .type_text(" Marlow")
        .press("tab tab tab")
        .type_text("zone:nowhere")
        .press("enter p 3 down e");
    assert!(!texts(&driver)[0].ends_with("Marlow Marlow"), "{}", driver.screen());
    driver.press("esc up e");
    assert!(texts(&driver)[0].ends_with("Marlow Marlow"), "{}", driver.screen());
}

#[test]
fn a_form_keeps_its_input_until_its_change_is_applied() {
    let mut driver = Driver::settled();
    let first = |driver: &Driver| match &driver.model.overlay {
        Some(Overlay::Form(form)) => form.text(0).to_owned(),
        _ => panic!("a form: {}", driver.screen()),
    };
    driver.press("3 n").type_text("nell").press("esc n");
    assert_eq!(first(&driver), "nell");
    driver.press("enter").type_text("Nell Dale").press("enter").type_text("org");
    driver.press("enter enter enter p d 3 n");
    assert_eq!(first(&driver), "nell", "it was discarded");
    driver.press("enter enter enter enter enter");
    apply(&mut driver);
    driver.press("3 n");
    assert_eq!(first(&driver), "", "it is in force");
    driver
        .press("esc 8 n")
        .type_text("4")
        .press("enter")
        .type_text("10.0.0.4:7100")
        .press("enter")
        .type_text("10.0.0.4:7000");
    driver
        .world
        .down
        .set(Some(CallError::new("quorum_at_risk", "too few voters were heard lately")));
    driver.press("enter");
    driver.world.down.set(None);
    driver.press("n");
    assert_eq!(first(&driver), "4", "it was refused");
}

#[test]
fn a_corrected_change_replaces_the_rejected_one() {
    let mut driver = Driver::settled();
    driver.press("3 n").type_text("ines").press("enter enter").type_text("org");
    driver.press("enter enter enter p");
    assert!(
        matches!(
            driver.model.stage.edits.first().map(|staged| &staged.phase),
            Some(Phase::Refused(_))
        ),
        "{}",
        driver.screen()
    );
    driver.press("3 n").type_text("vale").press("enter enter enter enter enter p");
    let phases: Vec<&Phase> = driver.model.stage.edits.iter().map(|staged| &staged.phase).collect();
    assert!(matches!(phases.as_slice(), [Phase::Previewed(_)]), "{}", driver.screen());
}

/// Adds the second owner that approvals need, and turns them on.
pub(crate) fn require_approval(driver: &Driver) {
    driver.world.given(user("omar", UserType::Owner));
    for id in ["ines", "omar"] {
        driver.world.given(Command::CreateCredential {
            id: format!("{id}-key").parse().expect("an id"),
            label: id.parse().expect("a name"),
            kind: CredentialKind::User { org: org(), user: id.parse().expect("an id") },
            secret: Secret::TokenHash([id.len() as u8 + id.as_bytes()[0]; 32]),
        });
    }
    driver.world.given(Command::EditSettings {
        org: org(),
        contact: Field::Keep,
        least_privilege_registration: None,
        approval_required: Some(true),
    });
}

#[test]
fn the_apply_key_proposes_the_change_if_the_org_requires_approval() {
    let mut driver = Driver::settled();
    require_approval(&driver);
    driver.model.target.common.dev = true;
    driver.press("4 end enter down b p");
    let screen = driver.screen();
    assert!(screen.contains("Propose: Set "), "{screen}");
    driver.press("enter");
    let sent = driver.sent.first().map(|sent| decode_command(&sent.command));
    assert!(
        matches!(&sent, Some(Ok(Command::Propose { command, .. })) if matches!(Mutation::from(&**command), Mutation::EditCells { .. })),
        "{sent:?}"
    );
    let screen = driver.screen();
    assert!(
        screen.contains("awaiting approval: ") && !screen.contains("bailiwick proposal approve"),
        "{screen}"
    );
}

#[test]
fn the_scroll_position_stops_at_the_end_of_the_text() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    driver.press("2 * C p");
    let top = driver.screen();
    driver.press("end");
    let end = driver.screen();
    driver.press("pgdn pgdn pgdn");
    assert_eq!(driver.screen(), end);
    driver.press("pgup");
    assert_ne!(driver.screen(), end, "one page back is seen at once");
    driver.press("home");
    assert_eq!(driver.screen(), top);
    driver.press("?").press("pgdn pgdn pgdn pgdn pgdn pgdn pgdn pgdn pgdn pgdn");
    let end = driver.screen();
    driver.press("up");
    assert_ne!(driver.screen(), end);
}

#[test]
fn esc_cancels_the_reads_of_home_until_a_manual_refresh() {
    let mut driver = Driver::new(retailer(), false);
    driver.waiting.clear();
    driver.wait(1_500);
    assert!(driver.screen().contains("esc cancels"), "{}", driver.screen());
    driver.waiting.clear();
    driver.press("esc");
    assert!(!driver.screen().contains("esc cancels"), "{}", driver.screen());
    driver.seconds(10);
    assert!(driver.model.who.is_none(), "R asks again, and nothing else does");
    driver.press("R").seconds(1);
    assert!(driver.model.who.is_some());
}

#[test]
fn esc_cancels_a_slow_read_without_changing_the_filter_or_view() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("self").press("enter");
    driver.send(Msg::Input(event_of("R")));
    driver.drop_reads(GROUPS);
    driver.settle();
    driver.wait(1_500);
    driver.press("esc");
    assert_eq!((driver.model.view, driver.model.filter_text(View::Groups)), (View::Groups, "self"));
    driver.seconds(8);
    assert!(driver.screen().contains("cancelled"), "{}", driver.screen());
    driver.press("R");
    assert!(!driver.screen().contains("cancelled"), "{}", driver.screen());
}

#[test]
fn suspensions_of_a_zone_and_of_a_store_in_it_are_staged_separately() {
    let mut driver = Driver::settled();
    driver.press("2 tab down A right down A");
    assert_eq!(driver.model.stage.edits.len(), 2, "{}", driver.screen());
    let titles: Vec<String> =
        driver.model.stage.edits.iter().map(|staged| staged.title()).collect();
    assert!(titles.iter().all(|title| title.starts_with("Suspend ")), "{titles:?}");
    driver.press("A");
    assert_eq!(driver.model.stage.edits.len(), 1);
}

#[test]
fn alt_with_a_letter_neither_discards_nor_applies_a_change() {
    let mut driver = Driver::settled();
    driver.press("2 A p");
    let alt = |c| Msg::Input(Event::Key(KeyEvent::new(KeyCode::Char(c), KeyModifiers::ALT)));
    driver.send(alt('d'));
    assert_eq!(driver.model.stage.edits.len(), 1, "nothing was discarded");
    driver.press("enter");
    driver.send(alt('y'));
    driver.settle();
    assert!(driver.sent.is_empty(), "and nothing was sent");
}

#[test]
fn alt_enter_does_not_apply_a_change() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.send(Msg::Input(Event::Key(KeyEvent::new(KeyCode::Enter, KeyModifiers::ALT))));
    driver.settle();
    assert!(driver.sent.is_empty(), "{}", driver.screen());
}

#[test]
fn an_arrow_escape_sequence_split_into_keys_stages_nothing() {
    let mut driver = Driver::settled();
    driver.press("2 esc [ A");
    assert!(driver.model.stage.edits.is_empty(), "{}", driver.screen());
    driver.press("2 esc").wait(2).press("[").wait(2).press("A");
    assert!(driver.model.stage.edits.is_empty(), "each in a turn of its own: {}", driver.screen());
    driver.press("2 esc").seconds(1).press("[ A");
    assert_eq!(
        driver.model.stage.edits.len(),
        1,
        "one after the other, each is a key: {}",
        driver.screen()
    );
}

#[test]
fn function_and_shifted_key_sequences_split_into_keys_stage_nothing() {
    // F1, Shift and an arrow, and F1 on the console of Linux.
    for keys in ["1 esc O A", "4 end esc [ 1 ; 2 A", "2 ? esc [ [ A"] {
        let mut driver = Driver::settled();
        driver.press(keys);
        assert!(driver.model.stage.edits.is_empty(), "{keys}: {}", driver.screen());
        driver.press("1 2 A");
        assert_eq!(
            driver.model.stage.edits.len(),
            1,
            "{keys}: the next keys count: {}",
            driver.screen()
        );
    }
    let mut driver = Driver::settled();
    driver.press("1 esc").seconds(1).press("A");
    assert_eq!(
        driver.model.stage.edits.len(),
        1,
        "one after the other, each is a key: {}",
        driver.screen()
    );
}

#[test]
fn relative_times_use_the_cluster_clock() {
    let mut driver = Driver::settled();
    // This machine's is an hour behind.
    driver.cluster_clock = Some(Tick(WALL_MS + 3_600_000));
    driver.press("R").seconds(1).press("7");
    assert!(driver.screen().contains("61 min ago"), "{}", driver.screen());
}

#[test]
fn a_picker_scrolls_only_at_its_edges() {
    let mut driver = Driver::settled();
    for n in 0..30 {
        let name = format!("Group {n:02}").parse().expect("a name");
        driver.world.given(Command::CreateGroup {
            org: org(),
            name,
            description: "".into(),
            grants: Vec::new(),
        });
    }
    driver.press("2 a pgdn pgdn");
    let first_row = |driver: &Driver| {
        driver.screen().lines().find(|line| line.contains("Group ")).map(str::to_owned)
    };
    let before = first_row(&driver);
    driver.press("up up up");
    assert_eq!(first_row(&driver), before, "{}", driver.screen());
}

#[test]
fn an_audit_entry_shows_its_first_changes_until_the_rest_load() {
    let mut driver = Driver::settled();
    driver.press("7");
    driver.world.down.set(Some(CallError::NoNode("no node answered in time".into())));
    let next = &audit::rows(&driver.model)[1];
    assert!(next.changes_total > 3);
    let told = format!("r{}: {}", next.revision, next.command);
    driver.press("down");
    let is_told =
        |driver: &Driver, parts: &[&str]| parts.iter().all(|part| driver.screen().contains(*part));
    assert!(
        is_told(&driver, &[&told, "~ store north-4", "cannot load the remaining changes"]),
        "{}",
        driver.screen()
    );
    driver.world.down.set(None);
    driver.seconds(3);
    assert!(
        is_told(&driver, &[&told, "Street (north-4)", "Street (north-64)"]),
        "{}",
        driver.screen()
    );
    assert!(!is_told(&driver, &["cannot load the remaining changes"]), "{}", driver.screen());
}

#[test]
fn the_audit_log_refreshes_when_no_org_is_selected() {
    let mut driver = Driver::new(bare(), false);
    driver.model.org = None;
    driver.settle();
    driver.press("7").seconds(1);
    driver.world.given(Command::CreateOrg {
        org: "acme".parse().expect("a code"),
        name: "Acme".parse().expect("a name"),
        owner: "ines".parse().expect("an id"),
        owner_name: "Ines".parse().expect("a name"),
    });
    let created = |driver: &Driver| {
        audit::rows(&driver.model).iter().any(|entry| entry.command == "org create")
    };
    assert!(!created(&driver));
    driver.model.org = None;
    driver.press("R");
    assert!(created(&driver), "{}", driver.screen());
}

#[test]
fn an_invalid_filter_shows_and_marks_no_rows() {
    let mut driver = Driver::settled();
    driver
        .press("2 /")
        .type_text("north-4")
        .press("enter /")
        .type_text("zone:north")
        .press("enter");
    assert_eq!(
        driver.model.filter_text(View::Allocate),
        "zone:north",
        "what is typed takes the place of the old filter"
    );
    driver.press("/ end").type_text("zone:east").press("enter");
    assert_eq!(driver.model.filter_text(View::Allocate), "zone:northzone:east");
    driver.press("/").type_text("colour:").press("enter");
    assert!(driver.model.rows(STORES).is_empty(), "{}", driver.screen());
    driver.press("*").seconds(12);
    assert!(
        driver.model.marks(View::Allocate).is_empty() && driver.model.rows(STORES).is_empty(),
        "{}",
        driver.screen()
    );
    assert!(driver.screen().contains("missing value after `colour:`"), "{}", driver.screen());
    driver.press("esc");
    assert!(!driver.model.rows(STORES).is_empty(), "{}", driver.screen());
    for view in ["6", "7", "4"] {
        driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
        driver.press(view).press("/").type_text("status:nonsense colour:red").press("enter");
        let shown = denies::row_count(&driver.model)
            + audit::rows(&driver.model).len()
            + driver.model.rows(GROUPS).len();
        assert_eq!(shown, 0, "{view}: {}", driver.screen());
        driver.press("esc 1");
        driver.model.requests.forget_all();
        driver.model.audit = Default::default();
        driver.model.lists.clear();
    }
}

#[test]
fn a_filter_column_without_a_value_marks_no_rows() {
    for rest in ["", " west"] {
        let mut driver = Driver::settled();
        driver.press("2 /").type_text("zone:");
        assert!(!driver.model.rows(STORES).is_empty(), "its value is still to be typed");
        driver.type_text(rest).press("enter *");
        assert!(
            driver.model.marks(View::Allocate).is_empty()
                && driver.screen().contains("missing value after `zone:`"),
            "{}",
            driver.screen()
        );
    }
}

#[test]
fn the_grants_key_opens_the_effective_group_of_a_store_or_till() {
    for keys in ["g", "enter g"] {
        let mut driver = Driver::settled();
        driver.press("2 /").type_text("group:=self-checkout").press("enter").press(keys);
        assert_eq!(driver.sheet(), Some("self-checkout".to_owned()), "{}", driver.screen());
        driver.press("2 tab down right down down right down g");
        assert_eq!(driver.sheet(), Some("POS".to_owned()), "of a till: {}", driver.screen());
    }
}

#[test]
fn esc_returns_from_the_pending_screen_to_the_previous_one() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p esc");
    assert_eq!(driver.model.view, View::Grants);
    driver.press("esc esc");
    assert_eq!(driver.model.view, View::Home);
}

#[test]
fn slash_opens_the_palette_on_a_screen_without_a_filter() {
    let mut driver = Driver::settled();
    driver.press("8 /").type_text("north-7");
    assert_eq!(driver.model.view, View::Cluster);
    assert!(matches!(driver.model.overlay, Some(Overlay::Palette(_))), "{}", driver.screen());
}

#[test]
fn the_palette_opens_the_screen_whose_name_starts_with_the_search_text() {
    let mut driver = Driver::settled();
    driver.press(":").type_text("user").press("enter");
    assert_eq!(driver.model.view, View::Users, "{}", driver.screen());
    driver.press("esc :").type_text("clus").press("enter");
    assert_eq!(driver.model.view, View::Cluster);
}

#[test]
fn the_cursor_stays_on_the_matching_row_when_the_filter_is_cleared() {
    let mut driver = Driver::settled();
    driver.press("4 end enter /").type_text("point").press("enter");
    driver.press("esc");
    let screen = driver.screen();
    assert!(screen.contains("┃▸ Points") && screen.contains("Coupon"), "{screen}");
}

#[test]
fn a_mistyped_confirmation_keeps_the_dialog_open() {
    let mut driver = Driver::settled();
    driver.press("4 end = p enter").type_text("no").press("enter");
    assert!(
        driver.screen().contains("exactly to confirm") && risk(&driver).is_some(),
        "{}",
        driver.screen()
    );
}

#[test]
fn reopening_a_view_refreshes_it_immediately() {
    let mut driver = Driver::settled();
    driver.press("2 1").seconds(60);
    let effects = update(&mut driver.model, Msg::Input(event_of("2")));
    let asks =
        |effect: &Effect| matches!(effect, Effect::Read { ticket, .. } if ticket.key == STORES);
    assert!(effects.iter().any(asks));
}

#[test]
fn the_equivalent_command_of_each_screen_parses() {
    let ways = [
        "1",
        "4",
        "2 tab",
        ":resources",
        "4",
        "2",
        "4 end enter",
        ":resources enter",
        "2 tab",
        "2 tab down",
        "2 tab down right down down",
        "5",
        "6",
        "8",
        "7",
        "7 tab",
        ":jobs",
        ":resources",
        "2",
        ":tills",
        ":zones",
        "3",
        "3 tab",
        "3 tab",
        "3 tab tab",
        ":credentials",
        "4 tab",
        "4 tab enter",
        "4 tab tab",
        "4 tab tab enter",
        "4 backtab",
        ":scopes",
        "2 A p",
        "2 a enter p",
        "4 end = p",
        "4 C p",
        "4 end A p",
        "7 z p",
    ];
    let filters = [
        ("4", "status:inactive till"),
        ("2", "zone:north group:=pos status:act market street"),
        ("2", "group:inherited -odd"),
        ("2", "concept:outlet group:pos"),
        ("7", "actor:ops object:store:north-4 since:2h"),
        ("6", "till:north-4 redeem"),
        (":credentials", "edge"),
        ("3", "kind:admin mia"),
        (":resources enter", "coupons"),
    ];
    let check = |driver: &Driver, way: &str| {
        if let Some(line) = words(&driver.model) {
            let parsed = Cli::from_args(&Vec::from_iter(line.iter().map(Into::into)));
            assert_eq!(parsed.err().map(|error| error.to_string()), None, "{way}: {line:?}");
        }
    };
    for way in ways {
        let mut driver = Driver::settled();
        driver.press(way);
        check(&driver, way);
        assert!(words(&driver.model).is_some() || way == "5", "{way}");
    }
    for (way, filter) in filters {
        let mut driver = Driver::settled();
        driver.press(way).press("/").type_text(filter).press("enter");
        check(&driver, filter);
    }
    let target = ObjectId::Org(org());
    assert_eq!(
        crate::cli::to_words(&Command::Suspend { target }),
        Some(["org", "suspend", ORG].map(str::to_owned).to_vec())
    );
}

#[test]
fn a_copied_command_includes_the_profile_and_also_runs_in_the_console() {
    let mut driver = Driver::settled();
    driver.model.target.common.profile = Some("shop-test".to_owned());
    driver.press("4 ? y esc");
    let line = driver.copied.pop().expect("a command line");
    assert!(
        line.starts_with(&format!("bailiwick --profile shop-test --org {ORG} access-group list")),
        "{line}"
    );
    let told = driver.model.toast.as_ref().map(|toast| toast.text.clone());
    assert_eq!(told, Some(format!("copied to the clipboard: {line}")));
    driver.press("!").type_text(&line).press("enter");
    assert!(
        driver.model.answers.words.iter().any(|word| word == "access-group"),
        "{}",
        driver.screen()
    );
    driver.model.enter("quay".parse().expect("a code"));
    assert_eq!(driver.model.target.common.flags().len(), 2);
}

#[test]
fn case_magento2_25881_a_user_without_rights_sees_their_own_rights_and_a_contact() {
    let world = retailer();
    world.given(user("tess", UserType::Standard));
    world.given(Command::EditSettings {
        org: org(),
        contact: Field::To("Ines, 0191 555 0100".into()),
        least_privilege_registration: None,
        approval_required: None,
    });
    let kind = CredentialKind::User { org: org(), user: "tess".parse().expect("an id") };
    world.given(Command::CreateCredential {
        id: "tess-1".parse().expect("an id"),
        label: "tess".parse().expect("a name"),
        kind,
        secret: Secret::TokenHash([2; 32]),
    });
    let mut driver = Driver::new(world.acting_as("tess-1".parse().expect("an id")), false);
    driver.model.org = None;
    driver.settle();
    driver.seconds(2);
    let screen = driver.screen();
    assert!(screen.contains("tess") && screen.contains("Ines, 0191 555 0100"), "{screen}");
    assert!(!screen.contains("Create an organisation"), "{screen}");
    assert!(screen.contains("1 Home  6 Checks  7 Changes"), "{screen}");
    for view in ["1", "3"] {
        driver.press(view);
        let screen = driver.screen();
        assert!(
            !screen.contains("Press n to create one") && !screen.contains("Create an organisation"),
            "{screen}"
        );
        assert!(screen.contains("Your rights") && screen.contains("For more access"), "{screen}");
    }
    driver.press("Q");
    assert!(driver.screen().contains("Ines, 0191 555 0100"), "{}", driver.screen());
}

//! What surrounds every screen: sections and tabs, the key bar, help, the palette and the mouse.

use crossterm::event::{Event, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};

use super::driver::{Driver, STORES};
use super::home::busy;
use super::reports::apply;
use super::who_can::assert_shows;
use super::world::ORG;
use crate::console::effect::Msg;
use crate::console::model::Tone;
use crate::console::screen::{Focus, View};
use crate::console::screens::records;
use crate::console::widgets::dialog::Overlay;

fn mouse(driver: &mut Driver, kind: MouseEventKind, (column, row): (u16, u16)) {
    let event = MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE };
    driver.send(Msg::Input(Event::Mouse(event)));
    driver.settle();
}

/// Clicks the first occurrence of a text on the screen.
pub fn click(driver: &mut Driver, text: &str) {
    let screen = driver.screen();
    let found = screen.lines().enumerate().find_map(|(row, line)| {
        let (before, _) = line.split_once(text)?;
        Some((before.chars().count() as u16, row as u16))
    });
    let at = found.unwrap_or_else(|| panic!("no `{text}` on the screen:\n{screen}"));
    mouse(driver, MouseEventKind::Down(MouseButton::Left), at);
}

fn key_bar(driver: &Driver) -> String {
    driver.screen().lines().last().unwrap_or_default().to_owned()
}

#[test]
fn a_digit_always_opens_the_same_view_and_tab_visits_the_others() {
    let mut driver = Driver::settled();
    for section in View::SECTIONS {
        driver.press(section.digit).press(section.digit);
        for view in section.views.iter().chain(section.views.first()) {
            assert_eq!(driver.model.view, *view);
            assert!(driver.model.overlay.is_none(), "{view:?} opened a dialog");
            assert!(
                driver.screen().contains(&format!("[{}]", view.title())),
                "{}",
                driver.screen()
            );
            driver.press("tab");
        }
    }
}

#[test]
fn every_section_is_named_at_80_columns() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    let screen = driver.screen();
    for section in View::SECTIONS {
        assert!(screen.contains(&format!("{} {}", section.digit, section.name)), "{screen}");
    }
}

#[test]
fn the_key_bar_keeps_filter_help_and_quit_and_omits_what_is_unavailable() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    driver.press("2");
    let bar = key_bar(&driver);
    assert!(["/ Filter", "? Help", "q Quit"].iter().all(|hint| bar.contains(hint)), "{bar}");
    assert!(!bar.contains("Pending") && !bar.contains('('), "{bar}");
    driver.press("A");
    assert!(key_bar(&driver).contains("p Pending"), "{}", key_bar(&driver));
}

#[test]
fn help_wraps_its_lines() {
    for size in [(60, 15), (80, 24), (160, 45)] {
        let mut driver = Driver::settled();
        driver.size(size.0, size.1);
        driver.press("3 ?");
        for _ in 0..12 {
            let screen = driver.screen();
            assert!(!screen.contains("… │") && !screen.contains("…│"), "{screen}");
            driver.press("pgdn");
        }
    }
}

#[test]
fn switching_screens_clears_the_message() {
    let mut driver = Driver::settled();
    driver.model.notify(Tone::Good, "all is well");
    assert!(driver.press("down").screen().contains("all is well"));
    assert!(!driver.press("3").screen().contains("all is well"));
}

#[test]
fn the_palette_finds_the_actions_of_other_screens() {
    for text in ["import", "export", "invite", "revoke", "settings"] {
        let mut driver = Driver::settled();
        driver.press("8 :").type_text(text).press("enter");
        assert_ne!(driver.model.view, View::Cluster, "{text}: {}", driver.screen());
        assert!(driver.model.stage.edits.is_empty(), "{text} was applied to an arbitrary row");
        let shown = driver.screen().to_lowercase();
        assert!(shown.contains(text), "{text}: {shown}");
    }
}

#[test]
fn the_palette_finds_screens_by_their_current_and_released_names() {
    let names = [
        (":home", View::Home),
        (":access-groups", View::Groups),
        (":places", View::Tree),
        (":resources", View::Resources),
        (":endpoints", View::Endpoints),
        (":allocate", View::Allocate),
        (":stores", View::Allocate),
        (":tills", View::Tills),
        (":zones", View::Zones),
        (":concepts", View::Concepts),
        (":users", View::Users),
        (":user-groups", View::UserGroups),
        (":applications", View::Applications),
        (":credentials", View::Credentials),
        (":directories", View::Directories),
        (":permission-sets", View::Sets),
        (":access-controls", View::Controls),
        (":roles", View::Roles),
        (":scopes", View::Scopes),
        (":entities", View::Entities),
        (":exclusions", View::Exclusions),
        (":matrix-access-groups", View::GroupMatrix),
        (":matrix-permission-sets", View::SetMatrix),
        (":matrix-users", View::UserMatrix),
        (":matrix-access-controls", View::ControlMatrix),
        (":matrix-roles", View::RoleMatrix),
        (":limits", View::LimitMatrix),
        (":matrix-zones", View::ZoneMatrix),
        (":denials", View::Denies),
        (":explain", View::Explain),
        (":who-can", View::WhoCan),
        (":results", View::Answers),
        (":lint", View::Lint),
        (":cluster", View::Cluster),
        (":organisations", View::Orgs),
        (":followers", View::Followers),
        (":offline", View::Followers),
        (":audit", View::Audit),
        (":proposals", View::Proposals),
        (":jobs", View::Jobs),
        (":schedules", View::Schedules),
        (":reviews", View::Reviews),
    ];
    let mut driver = Driver::settled();
    for (name, view) in names {
        driver.press("1").press(name);
        assert_eq!(driver.model.view, view, "{name}: {}", driver.screen());
        assert!(!driver.screen().contains("select a row"), "{name} was taken for an action");
        driver.model.overlay = None;
    }
}

#[test]
fn the_palette_finds_objects_of_every_kind() {
    for (text, view) in
        [("north-4/t1", View::Tills), ("flagship", View::Concepts), ("POS", View::Grants)]
    {
        let mut driver = Driver::settled();
        driver.press("8 :").type_text(text).press("enter");
        assert_eq!(driver.model.view, view, "{text}: {}", driver.screen());
    }
}

#[test]
fn the_palette_omits_unused_built_in_roles() {
    let mut driver = Driver::settled();
    assert_shows(driver.press(":roles B"), &["CS Agent"], &[]);
    assert_shows(driver.press("1 :").type_text("cs agent"), &[], &["CS Agent"]);
}

#[test]
fn with_marks_no_action_changes_the_unmarked_row_under_the_cursor() {
    for (screen, keys) in [(":stores", "e d # L"), (":users", "e d")] {
        let mut driver = Driver::over(busy());
        driver.press(screen).press("space");

        for key in keys.split(' ') {
            assert_shows(driver.press(key), &["press u to clear the marks"], &[]);
            assert!(driver.model.overlay.is_none() && driver.model.stage.edits.is_empty(), "{key}");
        }
    }
}

#[test]
fn an_application_is_registered_with_an_access_group_and_no_role() {
    let mut driver = Driver::settled();
    driver.press("3 tab tab n").type_text("erp").press("enter enter enter enter");
    apply(driver.type_text("pop-up").press("enter enter"));

    let org = driver.world.org(ORG);
    let application = org.applications.get("erp").expect("the application");
    assert!(application.roles.is_empty());
    assert_eq!(application.group, "pop-up".parse().ok());
}

#[test]
fn the_mouse_switches_sections_and_tabs() {
    let mut driver = Driver::settled();
    click(&mut driver, "2 Stores");
    assert_eq!(driver.model.view, View::Allocate);
    click(&mut driver, "Places");
    assert_eq!(driver.model.view, View::Tree);
    click(&mut driver, "? Help");
    assert!(matches!(driver.model.overlay, Some(Overlay::Help { .. })));
    click(&mut driver, "3 People");
    assert_eq!(driver.model.view, View::Tree, "a dialog takes all clicks");
}

#[test]
fn the_mouse_selects_scrolls_and_opens_rows() {
    let mut driver = Driver::settled();
    let selected = |driver: &Driver| driver.model.row(STORES).map(|store| store.key());
    driver.press("2");
    click(&mut driver, "east-17 ");
    assert_eq!(selected(&driver).as_deref(), Some("east-17"));
    mouse(&mut driver, MouseEventKind::ScrollUp, (10, 10));
    assert_eq!(selected(&driver).as_deref(), Some("east-5"));
    click(&mut driver, "east-5 ");
    assert_eq!(records::pane(&driver.model), 1, "a click opens the selected row");
}

#[test]
fn the_mouse_runs_a_palette_entry() {
    let mut driver = Driver::settled();
    driver.press(":").type_text("access");
    click(&mut driver, "Matrix › Access groups");
    click(&mut driver, "Matrix › Access groups");
    assert_eq!(driver.model.view, View::GroupMatrix);
}

#[test]
fn an_audit_search_finds_recipients_and_names() {
    let mut driver = Driver::over(busy());
    driver.size(240, 45);
    driver.press("7 /").type_text("membercare").press("enter");
    assert_shows(&driver, &["Kit Arden", "Nell Dale"], &["212 stores"]);

    driver.press("/").type_text("kit arden").press("enter");
    assert_shows(&driver, &["gave MemberCare", "created 3 users"], &["Nell Dale"]);
}

#[test]
fn enter_has_an_effect_in_every_list() {
    let world = busy();
    let mut dead_ends = Vec::new();
    for &view in View::ALL.iter().filter(|view| view.section().is_some()) {
        let mut driver = Driver::over(world.copy());
        driver.size(80, 24);
        let model = &driver.open(view).model;
        let has_rows = match (view.screen().focus)(model) {
            Focus::Text => continue,
            Focus::List(key) => model.row(key).is_some(),
            Focus::Rows(rows) | Focus::RowsOverText(rows) => rows > 0,
        };
        let is_bound = model.keymap.binding(view, "enter").is_some();

        let before = driver.screen();
        driver.press("enter").model.toast = None;
        if !is_bound || has_rows && driver.screen() == before {
            dead_ends.push(view);
        }
    }
    assert!(dead_ends.is_empty(), "{dead_ends:?}");
}

#[test]
fn the_list_of_proposals_shows_the_impact_of_the_selected_one() {
    let mut driver = Driver::over(busy());
    driver.size(80, 24);
    assert_shows(driver.press("7 tab"), &["If approved", "3 tills lose"], &[]);
}

#[test]
fn enter_on_a_row_in_a_records_tab_opens_what_it_refers_to() {
    let mut driver = Driver::over(busy());
    driver.press("3 /").type_text("kit").press("enter enter backtab enter");
    assert_shows(&driver, &["[Audit]", "MemberCare Authorise"], &["212 stores"]);

    driver.press("4 tab /").type_text("membercare authorise").press("enter right tab enter");
    assert_shows(&driver, &["Users › Kit Arden"], &["Sam Downs"]);
}

#[test]
fn ag_41_deleting_an_endpoint_that_protects_calls_names_the_command_that_forces_it() {
    let mut driver = Driver::settled();
    for endpoint in ["GET /v2/parcels/{parcel} --open", "GET /v2/parcels/export"] {
        driver.press("!").type_text(&format!("endpoint create {endpoint}")).press("enter");
        apply(&mut driver);
    }

    driver.press(":lint /").type_text("parcels/export").press("enter enter d p").seconds(1);
    assert_shows(&driver, &["To force it, press !", "would fall to"], &[]);
}

#[test]
fn a_lint_finding_opens_an_endpoint_that_has_no_resource() {
    let mut driver = Driver::settled();
    driver.press("!").type_text("endpoint create GET /v2/parcels/{parcel}").press("enter");
    apply(&mut driver);

    driver.press(":lint /").type_text("parcels").press("enter enter");
    assert_eq!(driver.model.view, View::Endpoints);
    assert_shows(&driver, &["/v2/parcels/{parcel}", "e Edit"], &["/v2/customers"]);
}

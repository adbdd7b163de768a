//! The matrix screens: what they show, how they load, and how their cells are edited.

use bailiwick_policy::access::{Class, Grant, Levels, Narrow};
use bailiwick_policy::command::{Assign, Command, EndpointRow, Field, PutMode, Verb};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::object::{CredentialKind, Meta, Object, Secret};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::Bounds;

use super::driver::{Driver, event_of};
use super::records::{id, staffed};
use super::screens::SIZES;
use super::shell::click;
use super::world::{ORG, WALL_MS, retailer};
use crate::api::SubmitOutcome;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::effect::{Effect, Msg, Read};
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::console::stage::pipeline;
use crate::testing::Fake;

const WINDOW: QueryKey = QueryKey::Data(View::GroupMatrix, 0);

/// The keys that open each matrix.
const MATRICES: [&str; 10] = [
    "5",
    "5 ~",
    "5 tab",
    "5 tab tab",
    "5 tab tab ~",
    ":matrix-controls",
    ":matrix-controls ~",
    ":matrix-roles",
    ":matrix-roles ~",
    ":matrix-roles ~ ~",
];

pub(super) fn opened(world: Fake, keys: &str) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(120, 24);
    driver.press(keys);
    driver
}

/// Filters both axes.
fn select<'a>(driver: &'a mut Driver, columns: &str, rows: &str) -> &'a mut Driver {
    driver.press("|").type_text(columns).press("enter /").type_text(rows).press("enter")
}

/// The screen, with each run of spaces as one.
fn text(driver: &Driver) -> String {
    let squeezed = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    driver.screen().lines().map(squeezed).collect::<Vec<_>>().join("\n")
}

#[track_caller]
pub(super) fn assert_shows(driver: &Driver, expected: &str) {
    assert!(text(driver).contains(expected), "no `{expected}`:\n{}", driver.screen());
}

#[track_caller]
pub(super) fn assert_hides(driver: &Driver, unexpected: &str) {
    assert!(!text(driver).contains(unexpected), "`{unexpected}`:\n{}", driver.screen());
}

pub(super) fn titles(driver: &Driver) -> Vec<&str> {
    driver.model.stage.edits.iter().map(|staged| staged.title.as_str()).collect()
}

/// Previews the selected pending change and sends it.
pub(super) fn apply(driver: &mut Driver) {
    driver.press("p");
    let mut effects = Vec::new();
    let staged = pipeline::current(&driver.model).expect("a pending change").id;
    pipeline::send(&mut driver.model, staged, &mut effects);
    assert_eq!(effects.len(), 1, "{}", driver.screen());
    driver.waiting.extend(effects);
    driver.seconds(1);
}

pub(super) fn levels(world: &Fake, group: &str, resource: &str) -> Levels {
    world.org(ORG).groups.get(group).expect("a group").levels(&id(resource), Class::Data)
}

pub(super) fn edit_group(world: &Fake, group: &str, grant: Grant) {
    world.given(Command::EditGroup {
        org: id(ORG),
        group: group.into(),
        name: None,
        description: None,
        cells: vec![grant],
        widen: Vec::new(),
    });
}

pub(super) fn grant(resource: &str, levels: Levels) -> Grant {
    Grant::whole(id(resource), Class::Data, levels)
}

/// Limits Self-checkout's access to Coupon to one of its two endpoints.
fn narrow_coupon(world: &Fake) -> Option<Narrow> {
    let org = world.org(ORG);
    let endpoint =
        org.endpoints.values().find(|endpoint| endpoint.template.ends_with("{code}/redeem"));
    let narrow = Some(Narrow::Only(vec![endpoint.expect("an endpoint").id.clone()]));
    let narrowed = Grant { narrow: narrow.clone(), ..grant("Coupon", Levels::all()) };
    edit_group(world, "self-checkout", narrowed);
    narrow
}

/// A retailer with 60 more groups and 300 more resources.
fn large() -> Fake {
    let world = retailer();
    let row = |number: usize| EndpointRow {
        resource: Field::To(id(&format!("Zeta {number:03}"))),
        ..EndpointRow::new("GET", format!("/bulk/r{number}"))
    };
    let rows = (0..300).map(row).collect();
    world.given(Command::PutEndpoints { org: id(ORG), mode: PutMode::Import, rows });
    for number in 0..60 {
        world.given(Command::CreateGroup {
            org: id(ORG),
            name: id(&format!("Zone tills {number:02}")),
            description: "".into(),
            grants: vec![grant("Zeta 299", Levels::W)],
        });
    }
    world
}

#[test]
fn every_matrix_is_drawn_and_explained_at_every_size() {
    let world = staffed();
    for keys in MATRICES {
        let mut driver = opened(world.copy(), keys);
        if keys == "5 tab tab ~" {
            // Enter would unfold a module instead of explaining it.
            driver.press("Z");
        }
        for (columns, rows) in SIZES {
            driver.size(columns, rows);
            driver.press("end $");
            assert_shows(&driver, " · column ");
            driver.press("enter");
            assert_shows(&driver, "│ Access ");
            driver.press("esc");
        }
    }
}

#[test]
fn the_group_matrix_shows_each_groups_access_to_each_resource() {
    let world = retailer();
    narrow_coupon(&world);
    let mut driver = opened(world, "5");
    driver.size(80, 24);
    driver.press("$");
    insta::assert_snapshot!("matrix-groups", driver.screen());
    select(&mut driver, "Admin,Pop-up,Self", "=Coupon").press("$");
    assert_shows(&driver, "Coupon 2 │ RW ·· [ RW◑]");
    assert_shows(&driver, "Read+Write, limited to 1 of 2 endpoints");
    driver.press("~");
    assert_shows(&driver, "Coupon 2 │ RW R· [ ·· ]");
}

#[test]
fn toggles_hide_equal_and_empty_rows_until_esc() {
    let mut driver = opened(retailer(), "5 |");
    driver.type_text("Click,Self").press("enter T");
    assert_shows(&driver, "Customer 3 │");
    assert_hides(&driver, "Points");
    driver.press("c");
    assert_shows(&driver, "columns: Click,Self · granted only · differences only");
    assert_hides(&driver, "Customer 3 │");
    driver.press("esc");
    assert_shows(&driver, "Points 2 │");
    assert_shows(&driver, "Admin");
    assert_eq!(driver.model.view, View::GroupMatrix);
}

#[test]
fn folding_keeps_the_cursor_on_its_row() {
    let mut driver = opened(retailer(), "5 down .");
    assert_shows(&driver, "/v2/customers/{id}");
    driver.press("down .");
    assert_hides(&driver, "▾");
    assert_shows(&driver, "┃▸ Customer");
    driver.press("Z");
    assert_shows(&driver, "▾ Coupon");
    assert_shows(&driver, "┃▾ Customer");
    driver.press("Z");
    assert_hides(&driver, "▾");
}

#[test]
fn a_large_matrix_loads_in_windows_and_indicates_off_screen_cells() {
    let mut driver = opened(large(), "5");
    assert_shows(&driver, "more →");
    assert_shows(&driver, "↓ ");
    driver.send(Msg::Input(event_of("down")));
    driver.send(Msg::Input(event_of("right")));
    assert!(driver.hold(WINDOW).is_empty(), "the margin covers a step");

    driver.press("$").send(Msg::Input(event_of("end")));
    let held = driver.hold(WINDOW);
    let Some(Effect::Read { read: Read::InUse(read), .. }) = held.back() else {
        panic!("{held:?}")
    };
    let Read::Matrix(request) = &**read else { panic!("{read:?}") };
    assert!(request.query.rows.count < 60 && request.query.columns.count < 40, "{request:?}");
    assert_shows(&driver, "◌ loading…");
    assert_hides(&driver, "··");
    driver.waiting.extend(held);
    driver.settle();
    assert_shows(&driver, "Zone tills 59 × Zeta 299: Write");
    assert_shows(&driver, "← ");
    assert_shows(&driver, "↑ ");
}

#[test]
fn an_edit_waits_until_the_cells_of_a_new_variant_have_loaded() {
    let mut driver = opened(retailer(), "5");
    select(&mut driver, "Pop-up", "=Coupon").send(Msg::Input(event_of("~")));
    let held = driver.hold(WINDOW);
    assert_hides(&driver, "updating");
    driver.wait(200);
    assert_shows(&driver, "◌ updating…");
    driver.press("w");
    assert!(titles(&driver).is_empty());
    driver.waiting.extend(held);
    driver.settle();
    assert_eq!(titles(&driver), ["Set Coupon (Config) to Write in Pop-up"]);
}

#[test]
fn a_failed_refresh_marks_the_cells_as_out_of_date() {
    let mut driver = opened(retailer(), "5");
    driver.cut();
    driver.seconds(6);
    assert_shows(&driver, "▲ these cells may be out of date");
    driver.press("~");
    assert_hides(&driver, "RW");
    assert_shows(&driver, "no node answered");
}

#[test]
fn a_click_selects_a_cell_and_a_second_one_explains_it() {
    let world = retailer();
    narrow_coupon(&world);
    let mut driver = opened(world, "5");
    click(&mut driver, "RW◑");
    assert_shows(&driver, "Self-checkout × Coupon");
    click(&mut driver, "RW◑");
    assert_shows(&driver, "Endpoints: 1 of 2 granted");
    click(&mut driver, "Endpoints: 1");
    assert_hides(&driver, "╭");
}

#[test]
fn a_cell_explanation_shows_access_place_expiry_and_source() {
    let world = staffed();
    let bounds = Bounds { not_before: None, not_after: Some(Tick(WALL_MS + 86_400_000)) };
    world.given(Command::AssignSets {
        org: id(ORG),
        user: id("tess"),
        verb: Verb::Add,
        sets: vec![Assign { bounds, ..Assign::new("store-desk").at(vec![id("store:north-4")]) }],
        permissions: Vec::new(),
    });
    let mut driver = opened(world, "5 tab tab % ~");
    select(&mut driver, "tess", "Customer Profile").press("down enter");
    for fact in [
        "Access View, Edit",
        "Where Norwich Church Street",
        "Until 23 November",
        "Through Store desk",
        "Read-only effective rights follow from the assigned sets",
    ] {
        assert_shows(&driver, fact);
    }
}

#[test]
fn the_explanation_of_a_group_cell_has_its_last_use() {
    let world = retailer();
    let used = "Read on Customer (Data) in group `POS`".to_owned();
    world.used.borrow_mut().push((used, Tick(WALL_MS - 180_000)));
    let mut driver = opened(world, "5");
    select(&mut driver, "=POS", "=Customer").press("enter");
    assert_shows(&driver, "Last used 3 min ago");
}

#[test]
fn a_matrix_is_limited_to_a_place() {
    let mut driver = opened(staffed(), "5 tab tab");
    assert_shows(&driver, "Mia Hart");
    driver.press("f").type_text("south").press("enter");
    assert_shows(&driver, "at South and London");
    assert_hides(&driver, "Mia Hart");
    driver.press("f");
    assert_shows(&driver, "Mia Hart");
}

#[test]
fn a_matrix_is_limited_to_a_store_by_its_code() {
    let mut driver = opened(staffed(), "5 f");
    driver.type_text("nowhere").press("enter");
    assert_shows(&driver, "no store, zone or concept has the code");
    driver.press("esc f").type_text("north-4").press("enter");
    assert_shows(&driver, "at Norwich Church Street");
}

#[test]
fn a_set_that_a_user_lacks_is_described_as_not_assigned() {
    let driver = opened(staffed(), "5 tab tab down");
    assert_shows(&driver, "Not assigned");
    assert_hides(&driver, "No access");
}

#[test]
fn a_sparse_matrix_shows_empty_rows_only_when_filtered_or_toggled() {
    let mut driver = opened(staffed(), "5 tab");
    assert_shows(&driver, "Customer Profile");
    assert_hides(&driver, "Customer Cards │");

    driver.press("/").type_text("cards").press("enter");
    assert_shows(&driver, "Customer Cards │");

    // Without a pause, these keys would start an escape sequence.
    driver.press("esc").seconds(1).press("T");
    assert_shows(&driver, "Customer Cards │");
}

#[test]
fn every_matrix_opens_on_a_grant() {
    let world = staffed();
    // By name, the last control has the first scope.
    world.given(Command::CreateControl {
        org: id(ORG),
        name: id("Stock"),
        description: "".into(),
        audience: None,
        scopes: vec![id("availability.availability_read")],
    });

    for keys in MATRICES {
        let mut driver = opened(world.copy(), keys);
        driver.size(80, 24);
        assert_shows(&driver, "row 1 of ");
        assert_hides(&driver, "[ · ]");
    }
}

#[test]
fn differences_from_an_earlier_revision_are_marked() {
    let world = retailer();
    let before = world.revision();
    edit_group(&world, "pop-up", grant("Points", Levels::R));
    edit_group(&world, "pop-up", grant("Transaction", Levels::empty()));
    let mut driver = opened(world, "5 @ enter c");
    assert_shows(&driver, "[-·· ]");
    assert_shows(&driver, "Before Write");
    assert_hides(&driver, "Points");
    driver.press("@").type_text("r9999").press("enter");
    assert_shows(&driver, "revision 9999 does not exist");
    driver.press("esc @").type_text(&before.to_string()).press("enter");
    assert_shows(&driver, &format!("compared with r{before}"));
    assert_shows(&driver, "+R·");
}

#[test]
fn cells_of_two_groups_are_one_change_with_one_undo() {
    let world = retailer();
    let narrow = narrow_coupon(&world);
    let before = world.revision();
    let mut driver = opened(world, "5 |");
    driver.type_text("Pop-up,Self").press("enter r right w down b");
    assert_shows(&driver, "± 3 cells staged");
    assert_shows(&driver, "±R· ±·W◑");
    assert_eq!(titles(&driver), ["Change 3 grants of Pop-up and Self-checkout"]);

    apply(&mut driver);
    let cells = |world: &Fake| {
        [("pop-up", "Coupon"), ("self-checkout", "Coupon"), ("self-checkout", "Customer")]
            .map(|(group, resource)| levels(world, group, resource))
    };
    assert_eq!(driver.world.revision().0, before.0 + 1);
    assert_eq!(cells(&driver.world), [Levels::R, Levels::W, Levels::all()]);
    let group = driver.world.org(ORG).groups["self-checkout"].clone();
    assert_eq!(group.cell(&id("Coupon"), Class::Data).expect("a cell").narrow, narrow);
    driver.press("5");
    assert_hides(&driver, "±");

    driver.press("z").seconds(1);
    apply(&mut driver);
    assert_eq!(cells(&driver.world), [Levels::empty(), Levels::all(), Levels::R]);
}

#[test]
fn cells_are_unstaged_singly_or_with_their_pending_change() {
    let mut driver = opened(retailer(), "5 |");
    driver.type_text("Pop-up,Self").press("enter v down right w");
    assert_shows(&driver, "± 4 cells staged");
    driver.press("u up b");
    assert_eq!(titles(&driver), ["Change 2 grants of Pop-up"]);
    driver.press("p d 5");
    assert_hides(&driver, "±");
    driver.press("d U");
    assert!(titles(&driver).is_empty());
}

#[test]
fn built_in_and_derived_cells_say_why_they_cannot_be_edited() {
    let mut driver = opened(staffed(), "5 space");
    assert_shows(&driver, "change: built-in groups are read-only");
    driver.press("tab tab ~ end space");
    assert_shows(&driver, "change: effective rights follow from the assigned sets");
    assert!(titles(&driver).is_empty());
}

#[test]
fn a_colleagues_change_to_another_cell_is_kept() {
    let mut driver = opened(retailer(), "5 |");
    driver.type_text("Pop-up,Self").press("enter r right w");
    edit_group(&driver.world, "pop-up", grant("Points", Levels::W));
    driver.press("p").seconds(2);
    assert_eq!(titles(&driver), ["Change 2 grants of Pop-up and Self-checkout"]);
    apply(&mut driver);
    assert_eq!(levels(&driver.world, "pop-up", "Points"), Levels::W);
    assert_eq!(levels(&driver.world, "pop-up", "Coupon"), Levels::R);
}

#[test]
fn the_node_refuses_a_staged_cell_that_has_changed_until_it_is_overwritten() {
    let mut driver = opened(retailer(), "5");
    select(&mut driver, "Pop-up", "=Coupon").press("F r");
    edit_group(&driver.world, "pop-up", grant("Coupon", Levels::W));
    driver.press("p enter");
    assert_shows(&driver, "Press m to overwrite them all");
    assert!(driver.sent.is_empty());

    driver.press("m");
    apply(&mut driver);
    assert_eq!(levels(&driver.world, "pop-up", "Coupon"), Levels::R);
}

#[test]
fn a_conflict_shows_both_values_and_is_kept_or_overwritten() {
    for (keys, expected) in
        [("", Levels::W), ("u", Levels::W), ("o", Levels::R), ("+ o", Levels::R)]
    {
        let mut driver = opened(retailer(), "5 |");
        driver.type_text("Pop-up").press("enter down r up r");
        edit_group(&driver.world, "pop-up", grant("Coupon", Levels::W));
        driver.wake();
        driver.seconds(1);
        assert_shows(&driver, "[▲R· ]");
        assert_shows(&driver, "Read, in conflict");

        apply(driver.press(keys));
        assert_eq!(levels(&driver.world, "pop-up", "Coupon"), expected, "{keys}");
        assert_eq!(levels(&driver.world, "pop-up", "Customer"), Levels::R);
    }
}

#[test]
fn two_bundles_are_compared_side_by_side() {
    let mut driver = opened(retailer(), "4 end enter c");
    driver.type_text("pop").press("enter end right r");
    assert_shows(&driver, "Self-checkout Pop-up");
    assert_eq!(titles(&driver), ["Set Transaction (Data) to Read in Pop-up"]);
}

#[test]
fn a_new_group_keeps_its_cells_when_it_is_renamed_and_cannot_take_a_name_in_use() {
    let mut driver = opened(retailer(), "4 n");
    driver.type_text("Pop-up").press("enter enter w p");
    assert_shows(&driver, "rejected");

    driver.press("esc e").type_text("Night").press("enter enter");
    apply(&mut driver);
    assert_eq!(levels(&driver.world, "night", "Coupon"), Levels::W);
    assert_eq!(driver.model.view, View::Groups);
}

#[test]
fn an_edit_of_one_action_of_a_set_merges_with_a_concurrent_edit() {
    let mut driver = opened(staffed(), "5 tab");
    select(&mut driver, "Store desk", "Customer Profile").press("down e right right space");
    assert_shows(&driver, "[· Edit]");
    assert_eq!(titles(&driver), ["Set Customer Profile to View in Store desk"]);
    let module = || id("Member Care/Customer Profile");
    driver.world.given(Command::EditSet {
        org: id(ORG),
        set: "store-desk".into(),
        name: None,
        description: None,
        grants: vec![ModuleGrant { module: module(), actions: id("VCE") }],
    });
    driver.wake();
    driver.seconds(2);
    apply(&mut driver);
    let expected = [ModuleGrant { module: module(), actions: id("VC") }];
    assert_eq!(**driver.world.org(ORG).sets["store-desk"].grants, expected);
}

#[test]
fn cells_in_flight_cannot_be_edited() {
    let mut driver = opened(retailer(), "5");
    select(&mut driver, "Pop-up", "=Coupon").press("r");
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    apply(&mut driver);
    driver.press("5 w");
    assert_shows(&driver, "in flight");
    assert_eq!(titles(&driver), ["Set Coupon (Data) to Read in Pop-up"]);
}

/// A direct grant of each kind: the keys to its matrix, its column and row, the keys that edit it,
/// and the title of the edit.
const EDITS: [[&str; 5]; 9] = [
    ["5", "Pop-up", "=Points", "space", "Set Points (Data) to Read in Pop-up"],
    [
        "5 tab",
        "Store desk",
        "Customer Profile",
        "down d",
        "Remove Customer Profile from Store desk",
    ],
    ["5 tab tab", "Store desk", "mia", "space", "Take Store desk away from Mia Hart"],
    ["5 tab tab", "Store desk", "tess", "space", "Give Tess Lowe Store desk"],
    [":matrix-controls", "=orders", "=notes.mine", "down space", "Add notes.mine to Orders"],
    [":matrix-controls ~", "pickers", "=orders", "space", "Take Orders away from Pickers"],
    [":matrix-controls ~", "pickers", "=ORDERS_EDITOR", "space", "Give Pickers "],
    [":matrix-roles", "=sites", "ccadmin", "down down space", "Add "],
    [":matrix-roles ~ ~", "=erp", "=sites", "space", " Sites"],
];

/// The objects that the edits change, without their timestamps.
fn edited_objects(world: &Fake) -> Vec<Object> {
    let ids = [
        ObjectId::Group(id(ORG), id("pop-up")),
        ObjectId::Set(id(ORG), id("store-desk")),
        ObjectId::User(id(ORG), id("mia")),
        ObjectId::User(id(ORG), id("tess")),
        ObjectId::Control(id(ORG), id("orders")),
        ObjectId::UserGroup(id(ORG), id("pickers")),
        ObjectId::Role(id(ORG), id("sites")),
        ObjectId::Application(id(ORG), id("erp")),
    ];
    let read = |id: &ObjectId| {
        let mut object = world.state.borrow().get(id).expect("an object");
        *object.meta_mut() = Meta::default();
        object
    };
    ids.iter().map(read).collect()
}

#[test]
fn one_change_across_all_matrices_equals_separate_changes() {
    let original = staffed();
    let (mut separate, mut together) = (original.copy(), Driver::over(original.copy()));
    for [keys, column, row, edit, title] in EDITS {
        let mut driver = opened(separate, keys);
        select(&mut driver, column, row).press(edit);
        assert!(
            titles(&driver).concat().contains(title),
            "{:?}\n{}",
            titles(&driver),
            driver.screen()
        );
        apply(&mut driver);
        separate = driver.world;

        // The second edit of a variant finds it selected already.
        let keys = if row == "=ORDERS_EDITOR" { ":matrix-controls" } else { keys };
        select(together.press(keys), column, row).press(edit);
    }
    assert_eq!(titles(&together).len(), 1);
    apply(&mut together);
    assert_eq!(together.world.revision().0, original.revision().0 + 1);
    assert_eq!(edited_objects(&together.world), edited_objects(&separate));
    for (before, after) in edited_objects(&original).iter().zip(edited_objects(&separate)) {
        assert_ne!(*before, after);
    }
}

#[test]
fn a_matrix_limited_to_a_place_can_assign_a_set_but_not_remove_it() {
    let mut driver = opened(staffed(), "5 tab tab % f");
    driver.type_text("north").press("enter");
    select(&mut driver, "mia,ravi", "Store desk").press("space");
    assert_shows(&driver, "remove the limit to a place first");
    driver.press("right space");
    assert_eq!(titles(&driver), ["Give Ravi Sharma Store desk at North of England"]);
}

#[test]
fn owners_and_admins_stage_several_objects_as_one_change() {
    for user in ["ines", "ravi"] {
        let world = staffed();
        world.given(Command::AssignSets {
            org: id(ORG),
            user: id("ravi"),
            verb: Verb::Add,
            sets: vec![Assign::new("store-desk").at(vec![id("org")])],
            permissions: Vec::new(),
        });
        world.given(Command::CreateCredential {
            id: id("editor"),
            label: id("Editor"),
            kind: CredentialKind::User { org: id(ORG), user: id(user) },
            secret: Secret::TokenHash([42; 32]),
        });
        let mut driver = opened(world.acting_as(id("editor")), "5 tab tab %");
        select(&mut driver, "mia,tess", "Store desk").press("space right space");
        apply(&mut driver);
        let org = driver.world.org(ORG);
        assert_eq!(["mia", "tess"].map(|user| org.users[user].more().sets.len()), [0, 1]);
        assert!(titles(&driver).is_empty());
    }
}

#[test]
fn a_csv_export_has_only_the_displayed_rows_and_columns() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("matrix.csv");
    let mut driver = opened(retailer(), "5 |");
    driver.type_text("Click,Self").press("enter c X");
    driver.type_text(file.to_str().expect("UTF-8")).press("enter");
    let saved = std::fs::read_to_string(&file).unwrap_or_else(|_| panic!("{}", driver.screen()));
    assert!(saved.contains("Self-checkout") && saved.contains("Coupon"), "{saved}");
    assert!(!saved.contains("Admin") && !saved.contains("Customer"), "{saved}");
}

#[test]
fn every_matrix_has_an_equivalent_command() {
    let world = staffed();
    for keys in MATRICES {
        let mut driver = opened(world.copy(), keys);
        driver.press("Z T c @ enter f").type_text("north").press("enter");
        select(&mut driver, "-a,b", "-c");
        let words = (driver.model.view.screen().command_line)(&driver.model).expect("a command");
        assert!(matches!(Invocation::parse(words.clone()), Ok(Parsed::Command(_))), "{words:?}");
    }
}

#[test]
fn a_matrix_is_compared_with_its_state_at_an_earlier_time() {
    let world = retailer().later(50_000);
    let before = world.revision();
    edit_group(&world, "pop-up", grant("Points", Levels::R));
    let mut driver = opened(world, "5 @");
    driver.type_text("30s").press("enter c");
    assert_shows(&driver, &format!("compared with r{before}"));
    assert_shows(&driver, "[+R· ]");
    driver.press("@").type_text("last monday").press("enter");
    assert_shows(&driver, "cannot compare: ");
    assert_hides(&driver, "compared with");
}

#[test]
fn an_admin_is_not_offered_cells_that_would_be_refused() {
    let world = staffed();
    world.given(Command::CreateCredential {
        id: id("editor"),
        label: id("Editor"),
        kind: CredentialKind::User { org: id(ORG), user: id("ravi") },
        secret: Secret::TokenHash([42; 32]),
    });
    let mut driver = opened(world.acting_as(id("editor")), "5 tab tab %");
    select(&mut driver, "ravi,tess", "Data Import").press("space");
    assert_shows(&driver, "only owners can change admins and owners");
    driver.press("right space");
    assert_shows(&driver, "you can give only what you hold yourself");
    assert!(titles(&driver).is_empty());
}

#[test]
fn keys_typed_ahead_wait_until_the_preview_has_all_staged_cells() {
    let mut driver = opened(retailer(), "5 |");
    driver.type_text("Pop-up,Self").press("enter down r right");
    for key in ["w", "p", "enter"] {
        driver.send(Msg::Input(event_of(key)));
    }
    driver.settle();
    assert_shows(&driver, "│ Change 2 grants of Pop-up and Self-checkout");
}

#[test]
fn users_are_rows_until_the_matrix_is_transposed() {
    let mut driver = opened(staffed(), "5 tab tab B down");
    assert_shows(&driver, "row 2 of 4 · column 1 of 18");
    driver.press("%");
    assert_shows(&driver, "row 1 of 18 · column 2 of 4");
    assert_shows(&driver, "Ines Marlow × Store desk");
}

#[test]
fn the_plus_key_of_a_list_opens_its_matrix() {
    for (keys, matrix) in [
        ("4 tab tab +", View::ControlMatrix),
        ("4 tab tab tab +", View::RoleMatrix),
        ("2 +", View::ZoneMatrix),
    ] {
        assert_eq!(opened(staffed(), keys).model.view, matrix, "{keys}");
    }
}

//! Open records, the rights grid, the sheet of a bundle, and the summaries of the lists.

use bailiwick_policy::command::{Actor, Assign, Command, Envelope, Field, PutMode, UserRow, Verb};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::rights::Rights;
use bailiwick_rpc::api::{ApiError, RightsRequest};
use bailiwick_rpc::call::WhoAmIRequest;

use super::driver::{Driver, event_of, now};
use super::records::{id, staffed};
use super::shell::click;
use super::world::{ORG, WALL_MS};
use crate::api::{Api, CallError};
use crate::console::effect::Msg;
use crate::console::screen::{View, open_tab};
use crate::console::screens::records;
use crate::testing::Fake;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Mia also approves at two stores for 90 days, and gets another set next month. Nell administers
/// zone `north`.
fn world() -> Fake {
    let world = staffed();
    let in_days = |days: u64| Some(Tick(WALL_MS + days * DAY_MS));
    let approving = Assign {
        bounds: Bounds { not_before: None, not_after: in_days(90) },
        ..Assign::new("membercare-authorise").at(vec![id("store:north-4"), id("store:north-8")])
    };
    let later = Assign {
        bounds: Bounds { not_before: in_days(30), not_after: None },
        ..Assign::new("membercare-explore").at(vec![id("zone:north")])
    };
    world.given(Command::AssignSets {
        org: id(ORG),
        user: id("mia"),
        verb: Verb::Add,
        sets: vec![approving, later],
        permissions: Vec::new(),
    });
    let nell = UserRow {
        name: Some(id("Nell Dale")),
        user_type: Some(UserType::Admin),
        places: Field::To(vec![id("zone:north")]),
        ..UserRow::new(id("nell"))
    };
    world.given(Command::PutUsers { org: id(ORG), mode: PutMode::Create, rows: vec![nell] });
    for (user, secret) in [("mia", 7), ("nell", 8)] {
        world.given(Command::CreateCredential {
            id: id(&format!("{user}-1")),
            label: id(user),
            kind: CredentialKind::User { org: id(ORG), user: id(user) },
            secret: Secret::TokenHash([secret; 32]),
        });
    }
    world
}

/// A console of 80×24 on a view, filtered by `text`.
fn at(world: Fake, view: View, text: &str) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(80, 24);
    open_tab(&mut driver.model, view);
    driver.press("/").type_text(text).press("enter");
    driver
}

/// Asserts that the screen has a text, ignoring the number of spaces between words.
#[track_caller]
fn assert_shows(driver: &Driver, text: &str) {
    assert!(shows(driver, text), "no `{text}` in:\n{}", driver.screen());
}

#[track_caller]
fn assert_hides(driver: &Driver, text: &str) {
    assert!(!shows(driver, text), "`{text}` in:\n{}", driver.screen());
}

fn shows(driver: &Driver, text: &str) -> bool {
    let squeeze = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    driver.screen().lines().any(|line| squeeze(line).contains(text))
}

fn rights_of(world: &Fake, subject: &str) -> Result<Rights, CallError> {
    let request =
        RightsRequest { org: Some(id(ORG)), subject: subject.to_owned(), ..Default::default() };
    now(world.call(request)).expect("it answers at once").map(|reply| reply.rights)
}

#[test]
fn a_record_opens_with_a_heading_and_clickable_tabs() {
    let mut driver = at(world(), View::Users, "mia");
    assert_shows(&driver, "permission sets");
    driver.press("enter");
    assert_shows(&driver, "Mia Hart · standard user · active");
    assert_shows(&driver, "[Overview] Rights Usage History");
    let screen = driver.screen();
    assert!(
        screen.find("Permission sets").expect("sets") < screen.find("Created").expect("a time")
    );
    click(&mut driver, "History");
    assert_shows(&driver, "sets: + membercare-authorise");
    assert_shows(&driver, "created");
    click(&mut driver, "Usage");
    assert_shows(&driver, "never");
    driver.press("esc");
    assert_eq!((driver.model.view, records::pane(&driver.model)), (View::Users, 0));
}

#[test]
fn every_tab_of_every_record_loads_at_every_size() {
    let mut tabs = 0;
    for view in View::ALL.iter().filter(|view| !view.screen().tabs.is_empty()) {
        let mut driver = at(world(), *view, "");
        for _ in view.screen().tabs {
            driver.press("right end");
            for (columns, rows) in [(60, 15), (80, 24), (160, 45)] {
                driver.size(columns, rows);
                assert_hides(&driver, "Loading");
                assert_hides(&driver, "Press R to retry");
            }
            tabs += 1;
        }
    }
    assert!(tabs >= 50, "{tabs} tabs were opened");
}

#[test]
fn a_key_typed_ahead_waits_for_the_record_that_opens() {
    let mut driver = at(world(), View::Allocate, "");
    driver.press("2 down down");
    let store = driver.model.item().expect("a store").key();
    driver.send(Msg::Input(event_of("enter")));
    driver.send(Msg::Input(event_of("y")));
    driver.settle();
    assert_eq!(driver.copied, [store]);
    assert_shows(&driver, "[Overview]");
}

#[test]
fn each_granted_action_is_listed_with_its_places_and_dates() {
    let world = world();
    let sets = vec![Assign::new("membercare-create").at(vec![id("store:north-12")])];
    let (org, user) = (id(ORG), id("mia"));
    world.given(Command::AssignSets { org, user, verb: Verb::Add, sets, permissions: Vec::new() });
    let mut driver = at(world, View::Users, "mia");
    driver.size(160, 45);
    driver.press("Q");
    assert_shows(&driver, "View Create Edit Delete Approve Where Until Through");
    assert_shows(
        &driver,
        "Requests Goodwill Points ✓ ✓ · · · York Church Street · MemberCare Create",
    );
    assert_shows(
        &driver,
        "↳ also · · · · ✓ Norwich Church Street, Cardiff Church Street 20 Feb MemberCare Authorise",
    );
    assert_shows(&driver, "order.order_manage zone North of England · Pickers › Orders");
    driver.press("end");
    assert_shows(&driver, "from 22 Dec 2026 05:00 UTC zone North of England · permission set");
    driver.press("esc");
    assert_eq!(driver.model.view, View::Users);
}

#[test]
fn rights_can_be_folded_filtered_and_listed_in_full() {
    let mut driver = at(world(), View::Users, "mia");
    driver.press("enter tab");
    assert_shows(&driver, "Customer Profile");
    assert_hides(&driver, "Administration");
    driver.press("down down enter");
    assert_shows(&driver, "▸ Member Care");
    assert_hides(&driver, "Customer Profile");
    driver.press("T");
    assert_shows(&driver, "Administration 0 of 12");
    driver.press("Q /").type_text("order_manage").press("enter");
    assert_shows(&driver, "order.order_manage");
    assert_hides(&driver, "Modules");
    driver.press("/").type_text("no such right");
    assert_shows(&driver, "No rows match the filter");
}

#[test]
fn a_store_and_its_till_show_how_their_group_applies() {
    let mut driver = at(world(), View::Allocate, "north-4");
    driver.press("Q");
    assert_shows(&driver, "Access group: Self-checkout · allocated");
    assert_shows(&driver, "Coupon RW ·· Norwich Church Street · Self-checkout");
    let world = world();
    let mut driver = at(world.copy(), View::Tills, "north-8/t1");
    driver.press("Q");
    assert_shows(&driver, "Access group: POS · inherited");
    let (stores, group) = (vec![id("north-8")], "Pop-up".into());
    let command = Command::BreakGlass { org: id(ORG), stores, group, lasts_ms: 2 * 3_600_000 };
    let operator = now(world.call(WhoAmIRequest::new()))
        .expect("it answers at once")
        .expect("a caller")
        .credential;
    let envelope = Envelope {
        request_id: world.new_request_id(),
        actor: Actor::Credential(id(&operator)),
        proposed_at: Tick(WALL_MS - 60_000),
        reads: Vec::new(),
        reason: Some("an outage".into()),
        job: None,
        command,
    };
    execute(&mut world.state.borrow_mut(), &envelope);
    let mut driver = at(world.copy(), View::Tills, "north-8/t1");
    driver.press("Q");
    assert_shows(&driver, "Pop-up · break-glass until 22 Nov 2026 06:59 UTC");
    world.given(Command::Suspend { target: ObjectId::Zone(id(ORG), id("north")) });
    let mut driver = at(world, View::Tills, "north-8/t1");
    driver.press("Q");
    assert_shows(&driver, "Access is denied: store or place suspended");
    assert_hides(&driver, "Transaction");
}

#[test]
fn an_application_shows_its_roles_privileges_and_endpoints() {
    let mut driver = at(world(), View::Applications, "erp");
    driver.size(160, 45);
    driver.press("enter tab");
    assert_shows(&driver, "Sites everywhere · direct assignment");
    assert_shows(&driver, "endpoint.ccadmin.getSites");
    assert_shows(&driver, "GET /ccadmin/v1/sites without card data everywhere · Sites");
}

#[test]
fn a_standard_user_starts_on_their_own_rights() {
    let mut driver = Driver::over(world().acting_as(id("mia-1")));
    assert_eq!(driver.model.view, View::Rights);
    assert_shows(&driver, "Your rights, Mia Hart");
    assert_shows(&driver, "MemberCare Authorise");
    driver.press("3 Q");
    assert_shows(&driver, "Your rights, Mia Hart");
}

#[test]
fn rights_reveal_nothing_that_the_viewer_may_not_see() {
    let not_found = |world: &Fake, subject| {
        rights_of(world, subject).is_err_and(|error| error.code() == ApiError::NOT_FOUND)
    };
    let mia = world().acting_as(id("mia-1"));
    assert!(not_found(&mia, "user:tess") && not_found(&mia, "store:north-4"));
    let own = rights_of(&mia, "user:mia").expect("her own rights");
    assert!(own.modules.iter().all(|module| !module.grants.is_empty()), "the catalogue is hidden");
    assert!(own.sources.iter().any(|source| source.through == "pickers › orders"), "{own:?}");

    let nell = world().acting_as(id("nell-1"));
    for hidden in ["user:ravi", "user:nobody", "store:east-1", "till:east-1/t1", "application:erp"]
    {
        assert!(not_found(&nell, hidden), "{hidden}");
    }
    let store = rights_of(&nell, "store:north-4").expect("a store of her zone");
    let resources: Vec<&str> = store.resources.iter().map(|row| row.resource.as_str()).collect();
    assert_eq!(resources, ["Coupon", "Customer", "Product", "Transaction"]);
}

#[test]
fn rights_that_fail_to_load_show_the_error() {
    let mut driver = at(world(), View::Users, "mia");
    driver.world.down.set(Some(CallError::Refused("the nodes need an upgrade".to_owned())));
    driver.press("Q");
    assert_shows(&driver, "the nodes need an upgrade");
}

#[test]
fn a_permission_set_opens_on_its_grants() {
    let mut driver = at(world(), View::Sets, "membercare authorise");
    driver.press("enter");
    assert_shows(&driver, "› Grants");
    assert_shows(&driver, "▾ Member Care");
    assert_shows(&driver, "┃ Customer PII │ [ ····A ]");
    assert_hides(&driver, "Customer Cards");

    driver.press("T /").type_text("cards");
    assert_shows(&driver, "Customer Cards");
}

#[test]
fn editing_a_grant_tree_changes_only_visible_cells() {
    let mut driver = at(world(), View::Sets, "store desk");
    driver.press("enter home space");
    assert!(driver.staged_rows().is_empty(), "a section has no cells");

    driver.press("| d");
    assert_eq!(driver.staged_rows(), ["Member Care/Customer Profile"]);
    driver.press("/").type_text("segments").press("enter space");
    assert_eq!(driver.staged_rows(), ["Insights+/Segments", "Member Care/Customer Profile"]);
}

#[test]
fn scopes_stay_distinguishable_at_80_columns() {
    let mut driver = at(world(), View::Controls, "orders");
    driver.press("enter /").type_text("availability").press("enter");
    assert_shows(&driver, "availability_manage");
    assert_shows(&driver, "availability_read");
}

#[test]
fn the_group_list_summarises_grants_and_stores() {
    let mut driver = at(world(), View::Groups, "");
    driver.press("end");
    assert_shows(&driver, "Self-checkout active 3 R 2 W 11 ·");
    assert_shows(&driver, "Coupon Data RW Config ··");
    driver.press("=");
    assert_shows(&driver, "Self-checkout active ± new default");
    assert_shows(&driver, "POS active ± old default");
    driver.press("/").type_text("status:inactive");
    assert_shows(&driver, "No rows match the filter");
}

#[test]
fn the_tree_finds_zones_and_stores() {
    let mut driver = at(world(), View::Tree, "eastern");
    assert_shows(&driver, "east Eastern Counties");
    assert_hides(&driver, "North of England");
    driver.press("/").type_text("north-212").press("enter enter");
    assert_shows(&driver, "Front till 3");
    driver.press("/").type_text("atlantis");
    assert_shows(&driver, "No rows match the filter");
    driver.press("esc");
    assert_shows(&driver, "North of England");
}

#[test]
fn tills_show_the_current_group_of_their_store() {
    let mut driver = at(world(), View::Tills, "");
    assert_shows(&driver, "east-1/t1 Front till 1 POS inherited");
    driver.world.given(Command::SetDefault {
        org: id(ORG),
        group: Some("Pop-up".into()),
        observe: false,
    });
    driver.wake();
    driver.seconds(2);
    assert_shows(&driver, "east-1/t1 Front till 1 Pop-up inherited");
    driver.press("end");
    assert_hides(&driver, "…");
}

#[test]
fn space_marks_consecutive_stores() {
    let mut driver = at(world(), View::Allocate, "");
    driver.press("space space space");
    assert_shows(&driver, "● 3 marked");
    assert_shows(&driver, "a Allocate");
}

#[test]
fn lists_export_and_import_their_own_kind() {
    let directory = tempfile::tempdir().expect("a directory");
    let lists = [
        (View::Allocate, "stores"),
        (View::Tills, "tills"),
        (View::Zones, "zones"),
        (View::Concepts, "concepts"),
        (View::Users, "users"),
        (View::Resources, "endpoints"),
    ];
    for (view, kind) in lists {
        let file = directory.path().join(format!("{kind}.csv")).display().to_string();
        let mut driver = at(world(), view, "");
        driver.press("X ctrl-u").type_text(&file).press("enter");
        assert!(std::path::Path::new(&file).is_file(), "{}", driver.screen());
        open_tab(&mut driver.model, view);
        driver.press("i").type_text(&file).press("enter enter");
        let screen = driver.screen();
        assert!(
            screen.contains(&format!("Import {kind} ›")) && screen.contains("✓ No errors"),
            "{screen}"
        );
    }
}

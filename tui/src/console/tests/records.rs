//! The screens of records: with data at four sizes, and for a user who may see little. Also the
//! screen of organisations.

use bailiwick_policy::command::*;
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object::{ApplicationType, CredentialKind, Secret, UserType};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::Place;

use super::driver::{Driver, event_of};
use super::screens::SIZES;
use super::world::{ORG, retailer};
use crate::cli::answer::{Answer, Request};
use crate::cli::exit::Exit;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::built_ins;
use crate::console::effect::{Effect, Msg, Read, Response};
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::show;
use crate::testing::Fake;

fn org() -> OrgCode {
    ORG.parse().expect("a code")
}

pub fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().expect("an id or a name")
}

/// A retailer with people, what they hold, a program, and a change that waits for somebody.
pub fn staffed() -> Fake {
    let world = retailer();
    add_users(&world);
    add_user_rights(&world);
    add_application(&world);

    world.given(Command::CreateOrg {
        org: id("quay"),
        name: id("Quay Books"),
        owner: id("lena"),
        owner_name: id("Lena Quay"),
    });
    world.given(Command::CreateCredential {
        id: id("tess-1"),
        label: id("tess"),
        kind: CredentialKind::User { org: org(), user: id("tess") },
        secret: Secret::TokenHash([2; 32]),
    });
    world.given(Command::Propose {
        org: org(),
        command: Command::Suspend { target: ObjectId::Store(org(), id("north-4")) }.into(),
        lasts_ms: None,
    });
    world
}

fn add_users(world: &Fake) {
    let people = [
        ("mia", "Mia Hart", UserType::Standard, "zone:north"),
        ("ravi", "Ravi Sharma", UserType::Admin, "org"),
        ("tess", "Tess Lowe", UserType::Standard, "store:north-4"),
    ];
    let row = |(user, name, user_type, place): &(&str, &str, UserType, &str)| UserRow {
        name: Some(id(name)),
        user_type: Some(*user_type),
        places: Field::To(vec![id::<Place>(place)]),
        ..UserRow::new(id(user))
    };
    world.given(Command::PutUsers {
        org: org(),
        mode: PutMode::Create,
        rows: people.iter().map(row).collect(),
    });
}

fn add_user_rights(world: &Fake) {
    let grant =
        |module: &str, actions: &str| ModuleGrant { module: id(module), actions: id(actions) };
    for command in [
        Command::CreateScope {
            org: org(),
            id: id("notes.mine"),
            description: "Notes of the caller's own.".into(),
            own: true,
        },
        Command::CreateEntity { org: org(), id: id("loyalty"), name: id("Loyalty programme") },
        Command::CreateControl {
            org: org(),
            name: id("Orders"),
            description: "Reads and manages orders.".into(),
            audience: None,
            scopes: vec![id("order.order_read"), id("order.order_manage")],
        },
        Command::CreateUserGroup {
            org: org(),
            name: id("Pickers"),
            description: "Who hands orders over.".into(),
            audience: Default::default(),
        },
        Command::AssignControls {
            org: org(),
            group: "pickers".into(),
            verb: Verb::Add,
            controls: vec![Assign::new("orders").at(vec![id("zone:north")])],
            users: Vec::new(),
        },
        Command::AssignMembers {
            org: org(),
            group: "pickers".into(),
            verb: Verb::Add,
            users: vec![id("mia")],
            bounds: Default::default(),
            applications: Vec::new(),
        },
        Command::CreateSet {
            org: org(),
            name: id("Store desk"),
            description: "Looks customers up.".into(),
            grants: vec![grant("Member Care/Customer Profile", "VE")],
            clone_of: None,
        },
        Command::AssignSets {
            org: org(),
            user: id("mia"),
            verb: Verb::Add,
            sets: vec![Assign::new("store-desk").at(vec![id("zone:north")])],
            permissions: Vec::new(),
        },
    ] {
        world.given(command);
    }
}

fn add_application(world: &Fake) {
    for command in [
        Command::CreateRole {
            org: org(),
            id: id("sites"),
            name: id("Sites"),
            description: "Reads sites.".into(),
            rights: vec![id("endpoint.ccadmin.getSites")],
        },
        Command::RegisterApplication {
            org: org(),
            id: id("erp"),
            name: id("Warehouse"),
            kind: ApplicationType::Application,
            roles: Some(vec![Assign::new("sites")]),
            scopes: Vec::new(),
            group: None,
            source: None,
            external: false,
            key: None,
        },
    ] {
        world.given(command);
    }
}

/// Screens whose pictures aren't among those of `screens`.
const RECORDS: [View; 18] = [
    View::Resources,
    View::Zones,
    View::Concepts,
    View::Tills,
    View::Users,
    View::UserGroups,
    View::Applications,
    View::Directories,
    View::Sets,
    View::Controls,
    View::Roles,
    View::Scopes,
    View::Entities,
    View::Answers,
    View::Explain,
    View::Orgs,
    View::Proposals,
    View::Jobs,
];

fn render(world: Fake, view: View, columns: u16, rows: u16) -> String {
    let mut driver = Driver::over(world);
    driver.size(columns, rows);
    driver.seconds(1);
    (view.screen().open)(&mut driver.model, view);
    driver.seconds(2);
    driver.screen()
}

#[test]
fn record_screens_match_their_snapshots_at_four_sizes() {
    let world = staffed();
    for view in RECORDS {
        for (columns, rows) in SIZES {
            insta::assert_snapshot!(
                format!("{view:?}-{columns}x{rows}").to_lowercase(),
                render(world.copy(), view, columns, rows)
            );
        }
    }
}

#[test]
fn no_view_shows_a_refusal_or_a_create_hint_to_a_user_without_rights() {
    let world = staffed();
    for view in View::ALL {
        let screen = render(world.copy().acting_as(id("tess-1")), *view, 80, 24);
        let dead_ends = ["to create one", "No access", "no permission"];
        assert!(!dead_ends.iter().any(|text| screen.contains(text)), "{view:?}: {screen}");
    }
}

#[test]
fn switching_orgs_requires_that_nothing_is_staged() {
    let mut driver = Driver::over(staffed());
    driver.press("2 space").seconds(1);
    driver.press("A 8 tab end J");
    assert!(driver.screen().contains("discard the pending changes first"), "{}", driver.screen());
    assert_eq!(driver.model.org.as_ref().map(OrgCode::as_str), Some(ORG));
    driver.press("p d 2 space 8 tab end J").seconds(2);
    assert_eq!(driver.model.org.as_ref().map(OrgCode::as_str), Some("quay"));
    driver.press("2").seconds(1);
    let screen = driver.screen();
    assert!(screen.contains("Quay Books") && !screen.contains("north-4"), "{screen}");
}

#[test]
fn case_openclaw_104824_late_replies_are_dropped_after_switching_orgs() {
    let mut driver = Driver::over(staffed());
    driver.send(Msg::Input(event_of("2")));
    let late = std::mem::take(&mut driver.waiting);
    assert!(
        late.iter().any(|effect| matches!(effect, Effect::Read { read: Read::List(..), .. })),
        "{late:?}"
    );
    driver.model.enter(id("quay"));
    driver.press("2");
    driver.waiting.extend(late);
    driver.settle();
    let screen = driver.screen();
    assert!(
        screen.contains("Quay Books")
            && screen.contains("No stores")
            && !screen.contains("Scarborough"),
        "{screen}"
    );
}

#[test]
fn the_settings_of_another_org_are_edited_from_its_row() {
    let mut driver = Driver::over(staffed());
    driver
        .press("8 tab end ,")
        .type_text("Lena, 0191 555 0199")
        .press("enter enter enter p enter")
        .seconds(1);
    driver.size(160, 40);
    driver.press("8 tab end right tab").seconds(1);
    assert!(driver.screen().contains("Lena, 0191 555 0199"), "{}", driver.screen());
    assert!(driver.world.org(ORG).settings.is_none(), "the org that is looked at keeps its own");
}

/// The loaded rows of a view's main list. Checks that the command line which the console offers for
/// the view prints the same number of rows, with these among them. None for a view whose command
/// shows one record.
fn listed_both_ways(driver: &Driver, view: View) -> Option<Vec<serde_json::Value>> {
    let list = driver.model.lists.get(&QueryKey::Rows(view, 0))?;
    let mut words = (view.screen().command_line)(&driver.model)?;
    words.push("--json".to_owned());
    let Ok(Parsed::Command(command)) = Invocation::parse(words.clone()) else {
        panic!("{words:?} is no command")
    };
    let asking =
        Request { command, org: driver.model.org.clone(), at: driver.model.at(), columns: 200 };
    let Some(Ok(Response::Answer(Answer::Lines(lines, Exit::Done)))) =
        driver.answer(&Read::Answer(asking))
    else {
        panic!("{words:?} answers nothing")
    };
    let printed: serde_json::Value = serde_json::from_str(&lines.concat()).expect("JSON");
    let printed = printed["items"].as_array()?;
    assert_eq!(list.total, Some(printed.len() as u64), "{words:?}");
    let shown: Vec<_> = list.rows.iter().map(show::item).collect();
    let called = |row: &serde_json::Value| {
        ["org", "store", "code", "id", "name"].map(|field| row[field].clone())
    };
    shown.iter().for_each(|row| {
        assert!(
            printed.iter().any(|other| called(other) == called(row)),
            "{words:?} doesn't print {row}"
        )
    });
    Some(shown)
}

#[test]
fn the_equivalent_command_lists_the_same_rows_as_the_screen() {
    let (world, mut lists) = (staffed(), 0);
    for view in View::ALL {
        let mut driver = Driver::over(world.copy());
        (view.screen().open)(&mut driver.model, *view);
        driver.seconds(1);
        // JSON output includes unused built-in objects.
        if built_ins::are_hidden(&driver.model) {
            driver.press("B").seconds(1);
        }
        let Some(all) = listed_both_ways(&driver, *view) else { continue };
        // Few endpoints have a name.
        let words = |row: &serde_json::Value| {
            ["name", "id"]
                .map(|field| show::word(&row[field]))
                .into_iter()
                .find(|word| !word.is_empty())
        };
        let wanted = all.last().and_then(words).expect("a row");
        driver.press("/").type_text(&wanted).press("enter").seconds(1);
        let found = listed_both_ways(&driver, *view).expect("the list is still there");
        assert!(
            !found.is_empty() && (found.len() < all.len() || all.len() == 1),
            "{view:?} filtered by {wanted}"
        );
        lists += 1;
    }
    assert!(lists >= 17, "{lists} lists were compared");
}

#[test]
fn a_proposal_shows_its_impact_to_the_proposer_and_the_approver() {
    let world = retailer();
    let kind = CredentialKind::User { org: org(), user: id("ines") };
    let secret = Secret::TokenHash([9; 32]);
    world.given(Command::CreateCredential { id: id("ines-1"), label: id("ines"), kind, secret });
    let (stores, group) = (vec![id("north-8")], Some("Pop-up".into()));
    let command =
        Command::Allocate { org: org(), stores, tills: Vec::new(), group, observe: false };
    world.given(Command::Propose { org: org(), command: Box::new(command), lasts_ms: None });
    // The proposer, and an owner who may approve.
    for world in [world.copy(), world.copy().acting_as(id("ines-1"))] {
        let mut driver = Driver::over(world);
        let list = driver.press("7 tab").screen();
        assert!(list.contains("allocate Pop-up to Cardiff Church Street"), "{list}");
        let preview = driver.press("enter").screen();
        assert!(
            preview.contains("wants to allocate") && preview.contains("3 tills lose"),
            "{preview}"
        );
        assert!(!preview.contains("digest") && !preview.contains("proposal:"), "{preview}");
    }
}
